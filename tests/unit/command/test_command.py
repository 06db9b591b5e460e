"""The command and `video_poses`, on bright spots that stand in for people."""

import json
import logging
import os
import re
import shlex
import shutil
import subprocess
import sys
from collections import Counter
from pathlib import Path

import cv2
import h5py
import numpy as np
import pytest
import yaml
from click.testing import CliRunner
from fake_mediapipe import BODY, FakeMediaPipe
from glb_reader import Glb
from page_content import read_data
from spot_clips import pretend_version, write_clip
from video_files import count_decodings, write_raw_video, write_video

import flowpose
from flowpose.__main__ import command
from flowpose.command.version import VERSION
from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.result_folder import Entry, ResultFolder

OUT = Path("results/two")
# One spot rests. A second one enters 2.6 m to its right, in frame 6.
IMAGES = np.zeros((24, 240, 320, 3), np.uint8)
IMAGES[:, 100:112, 80:92] = IMAGES[6:, 100:112, 236:248] = 255
# The pose of the person on the right is larger by a tenth.
MODEL = """
import numpy as np
from sizes import right

def build(device):
    body = np.load("body.npy")
    return lambda frames, boxes=[[0]]: [body * (right() if boxes[-1][0] > 160 else 1)] * len(frames)

def keypoints(device):
    rows = 60 * np.load("body.npy")[:, :2] + [[[242, 106]], [[86, 106]]]
    return lambda frames, *boxes: (rows for _ in frames)
"""
POSE = {"model": "mine.py:build", "skeleton": "mediapipe33", "axes": "camera", "boxes": True}
KEYPOINTS = {"model": "mine.py:keypoints", "skeleton": "mediapipe33"}


@pytest.fixture(autouse=True)
def searches(tmp_path, monkeypatch, caplog):
    """A folder with a video and a model. The list gets an item for each tracking."""
    calls = []
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("FLOWPOSE_COMMAND", "flowpose")
    monkeypatch.setattr(
        "flowpose.api.clip.MediaPipe", lambda *_: calls.append(1) or FakeMediaPipe()
    )
    monkeypatch.setattr("flowpose.api.clip.locate_file", lambda _: __file__)
    caplog.set_level(logging.INFO, "flowpose.status")
    write_raw_video(Path("two.mkv"), IMAGES, fps=30)
    np.save("body.npy", BODY)
    Path("mine.py").write_text(MODEL)
    Path("sizes.py").write_text("right = lambda: 1.1")
    return calls


def run(options="", video="two.mkv", status=0, **config):
    """Run the command, by default without the page. Return its errors."""
    Path("config.yaml").write_text(yaml.safe_dump({"page": False} | config))
    arguments = [video, "--config", "config.yaml", *shlex.split(options)]
    result = CliRunner().invoke(command, arguments, standalone_mode=False, catch_exceptions=False)
    assert result.return_value == status, result.output
    return result.stderr


@pytest.fixture(scope="module")
def finished_folder(tmp_path_factory):
    return tmp_path_factory.mktemp("finished-command") / "two"


@pytest.fixture
def after_short_run(finished_folder):
    """The results of `run("--end 0.2")`. Only the first test computes them."""
    if finished_folder.exists():
        shutil.copytree(finished_folder, OUT)
    else:
        run("--end 0.2")
        shutil.copytree(OUT, finished_folder)


def list_dates():
    files = (path for path in OUT.rglob("*") if path.is_file() and ".flowpose" not in path.parts)
    return {str(path.relative_to(OUT)): path.stat().st_mtime_ns for path in files}


def test_all_exports_show_both_people_and_the_poses_come_first(caplog):
    names = "bvh trc c3d openpose coco overlay flo kitti"
    run("--page", exports=names.split())
    assert "2 people" in (OUT / "page.html").read_text()
    annotations = json.loads((OUT / "pose.coco.json").read_text())["annotations"]
    assert [item["track_id"] for item in annotations] == [1] * 24 + [2] * 18
    for suffix, columns in (("bvh", slice(0, 3)), ("trc", slice(8, 11))):
        texts = [(OUT / f"people/{n}/pose.{suffix}").read_text() for n in (1, 2)]
        hips = np.array([text.splitlines()[-1].split()[columns] for text in texts], float)
        assert np.linalg.norm(hips[0] - hips[1]) == pytest.approx(2.6, abs=0.3)
    flows = sorted(OUT.glob("flo/*.flo"))
    assert len(flows) == 23 and cv2.readOpticalFlow(str(flows[0])).shape == (240, 320, 2)
    # The people that `load` restores give the same files, also the one who enters later.
    people = flowpose.load(OUT)
    for name in "pose.bvh", "pose.trc", "pose.csv", "angles.csv":
        people[2].save(name)
        assert Path(name).read_text() == (OUT / "people/2" / name).read_text(), name
    people.save("pose.coco.json")
    assert Path("pose.coco.json").read_text() == (OUT / "pose.coco.json").read_text()
    dates = list_dates()
    assert dates["people/2/pose.bvh"] < dates["flow.h5"] < dates["page.html"]
    assert "preview.h5" not in dates and read_data(OUT / "page.html")["flowStep"] == 1
    size_mb = sum((OUT / name).stat().st_size for name in dates) / 1e6
    assert size_mb < float(re.search(rf"{OUT}: .*?(\d+) MB", caplog.text)[1]) < 2 * size_mb
    with h5py.File(OUT / "flow.h5") as h5:
        version, settings = h5.attrs["code"].decode(), json.loads(h5.attrs["parameters"])
    assert (version, settings["flow"]) == (VERSION, "dis")
    run("--page", exports=names.split()[::-1])
    run("--export bvh")
    assert list_dates() == dates and "c3d, flo," in caplog.text


@pytest.mark.slow
def test_a_large_video_is_decoded_twice_and_its_preview_flow_is_right(monkeypatch):
    texture = cv2.resize(np.random.default_rng(0).integers(0, 90, (20, 80), np.uint8), (1280, 320))
    images = np.array([np.roll(texture, 8 * t, 1) for t in range(40)])[..., None].repeat(3, -1)
    images[:, 100:112, 80:92] = 255
    write_video(Path("two.mp4"), images, "libx264", fps=30, options={"g": "12"})
    decoded = count_decodings(monkeypatch)
    run("--page", video="two.mp4")
    # Each pass begins with the first frame, and so does the check of the end.
    assert sorted(Counter(decoded).values()) == [2] * 39 + [3]
    with open_flows(OUT / "preview.h5") as flows:
        np.testing.assert_allclose(np.median(flows[0], (0, 1)), [2, 0], atol=0.1)


@pytest.mark.slow
def test_an_unchanged_command_only_repeats_its_warnings(monkeypatch, caplog):
    def rerun(options="--page", **keys):
        """Return the warnings of a run, or None if the run has not been skipped."""
        caplog.clear()
        run(options, estimator={"pose": POSE}, heights=[1.7, 1.7, 1.7], **keys)
        warnings = [item.message for item in caplog.records if item.levelname == "WARNING"]
        return warnings if f"all results in {OUT}" in caplog.text else None

    assert rerun() is None
    expected = [item.message for item in caplog.records if item.levelname == "WARNING"]
    decoded = count_decodings(monkeypatch)
    assert rerun() == expected and "height of person 3" in caplog.text and not decoded
    changes = [
        (OUT / "people/1/pose.csv").unlink,
        lambda: Path("sizes.py").write_text("right = lambda: 1.2"),
        lambda: write_raw_video(Path("two.mkv"), IMAGES[:20], fps=30),
        lambda: pretend_version(monkeypatch, "2"),
    ]
    for change in changes:
        change()
        assert rerun() is None and rerun() == expected
    assert rerun("--page --overwrite") is None
    # A setting without an effect, and an edited result, are still refused.
    assert rerun(status=2, bound=20) is None
    (OUT / "page.html").write_text("mine")
    assert rerun(status=1) is None


@pytest.mark.slow
def test_a_finished_video_is_recognised_without_the_slow_libraries():
    code = "import sys, flowpose.__main__; from flowpose.steps import list_videos, report_finished"
    code += "; assert not {'numpy', 'av'} & set(sys.modules)"
    subprocess.run([sys.executable, "-c", code], check=True)


@pytest.mark.slow
def test_the_page_links_the_exports_that_are_in_its_folder_after_any_run():
    def list_links(options):
        run(f"--end 0.4 --cuts 4 {options}")
        links = read_data(OUT / "page.html")["links"]
        files = {re.sub(r"(flo|kitti)/.*", r"\1/", name) for name in list_dates()}
        assert set(links) == {name for name in files if not re.search(r"\.h5|\.html", name)}
        return set(links)

    assert {"shot_2.glb", "people/2/pose.bvh"} < list_links("--page --export bvh --export glb")
    assert {"people/2/pose.bvh", "overlay.mp4"} < list_links("--page --export overlay")
    # The runs without a page keep the earlier one.
    assert {"kitti/", "people/2/pose.trc"} < list_links("--export kitti --export trc")
    (OUT / "people/2/pose.trc").unlink()
    assert "kitti/" not in list_links("--export flo --max-side 64 --overwrite --page")
    assert (OUT / "page.html.mp4").exists()


@pytest.mark.slow
def test_each_shot_has_a_glb_with_its_people_at_their_times():
    run("--export glb --cuts 4")
    assert sorted(path.name for path in OUT.rglob("*.glb")) == ["shot_1.glb", "shot_2.glb"]
    for shot, n_people in (1, 1), (2, 2):
        glb = Glb(OUT / f"shot_{shot}.glb")
        poses = [np.load(file) for file in sorted(OUT.glob("people/*/pose.npz"))]
        expected = [pose["time_s"][[0, -1]] for pose in poses if pose["shot"] == shot]
        keys = [times for (_, path), (times, _) in glb.channels.items() if path == "translation"]
        assert len(keys) == n_people
        np.testing.assert_allclose([times[[0, -1]] for times in keys], expected, atol=0.002)
    hips = [glb.joints(0.5, skin)["Hips"] for skin in (0, 1)]
    assert np.linalg.norm(hips[0] - hips[1]) == pytest.approx(2.6, abs=0.3)


@pytest.mark.slow
def test_new_settings_delete_only_our_own_outdated_files_and_track_nobody(searches, caplog):
    run("--export bvh --export flo")
    mine = {"notes.txt", "people/2/my.blend", "flo/my.flo", "people/2/pose.bvh"}
    for name in mine:
        (OUT / name).write_text("mine")
    before = list_dates()
    run("--export trc --export kitti")
    assert before.items() < list_dates().items()
    before = list_dates()
    assert re.search("flo.*--export kitti.*--overwrite", run("--height 1.5 --people 1", status=1))
    assert list_dates() == before
    for name in "flow.h5", *(name for name in before if re.match(r"(flo|kitti)/(?!my)", name)):
        (OUT / name).unlink()
    (OUT / "kitti").rmdir()
    run("--height 1.5 --people 1")
    ours = {"shots.csv", "tracks.h5", "people.png", "people/1/pose.npz", "people/1/pose.csv"}
    ours |= {"people/1/angles.csv", "people/1/peaks.csv"}
    ours |= {f"refined/1/{name}.h5" for name in ("pose_0", "keypoints", "pose_1")}
    assert list_dates().keys() == mine | ours
    assert len(searches) == 1 and "bvh, flo, flow.h5, kitti, trc" in caplog.text
    assert "--people 2" in caplog.text and re.search(r"WARNING.*people/2/pose.bvh", caplog.text)
    run("--height 1.5 --people 1 --overwrite")
    assert len(searches) == 2 and {(OUT / name).read_text() for name in mine} == {"mine"}


@pytest.mark.slow
@pytest.mark.parametrize("name", ["tracks.h5", "people/1/pose.csv", "people"])
def test_a_file_in_the_way_is_an_error_also_with_overwrite(name):
    (OUT / name).parent.mkdir(parents=True)
    (OUT / name).write_text("mine")
    assert re.search(f"{name}: .*flowpose", run("--overwrite --end 0.2", status=1))
    assert (OUT / name).read_text() == "mine"


@pytest.mark.slow
def test_a_run_that_must_fail_does_not_cost_the_flow():
    run("--end 0.2 --export flo")
    dates = list_dates()
    run("--end 0.3 --page --export flo", status=1, flow={"model": "mine.py:missing"})
    assert list_dates() == dates
    (OUT / "people/1/pose.csv").write_text("mine")
    run("--end 0.3 --export flo", status=1)
    assert list_dates().keys() == dates.keys()


@pytest.mark.slow
def test_a_further_export_refines_nothing_and_equals_that_of_a_first_run(searches, monkeypatch):
    keys = {"heights": [1.5], "people": 2, "page": False}
    exports = {"exports": ["bvh", "glb", "trc", "c3d", "coco", "openpose"]}
    first = flowpose.steps.extract_video("two.mkv", "first", keys | exports)
    flowpose.steps.extract_video("two.mkv", "later", keys)
    monkeypatch.setattr("flowpose.api.poses.refine_pose", None)
    # The table of shots would import pandas.
    monkeypatch.setattr("flowpose.api.pose_result.tabulate_shots", None)
    later = flowpose.steps.extract_video("two.mkv", "later", keys | exports)
    files = [file for file in Path("first").rglob("[!.]*.*") if ".flowpose" not in file.parts]
    for file in (file for file in files if file.suffix != ".h5"):
        assert file.read_bytes() == Path("later", *file.parts[1:]).read_bytes(), file
    assert len(files) > 20 and list(first) == list(later) == [1, 2]
    assert (first.warnings, first.doubts) == (later.warnings, later.doubts)
    for one, other in zip(first.values(), later.values(), strict=True):
        assert (one.pose.origin, one.pose.terms) == (other.pose.origin, other.pose.terms)
        np.testing.assert_array_equal(one.pose.loss, other.pose.loss)
        np.testing.assert_array_equal(one.joints_world, other.joints_world)


@pytest.mark.slow
def test_a_flow_stays_until_a_run_has_another_value_of_one_of_its_inputs(searches):
    def list_changed(options):
        before = list_dates()
        run(f"--end 0.2 {options}")
        return {name.split("/")[0] for name, _ in before.items() - list_dates().items()}

    run("--end 0.2 --export flo --export denseflow --max-side 64 --bound 5")
    # Neither of these runs could be given the earlier value of --bound.
    assert not list_changed("--export bvh") | list_changed("--export kitti --max-side 64")
    assert list_changed("--export denseflow --max-side 64") == {"denseflow"}
    assert "--export denseflow" in run("--end 0.2 --export flo --export kitti", status=1)
    changed = list_changed("--export flo --export kitti --export denseflow")
    assert changed == {"flow.h5", "flo", "kitti", "denseflow"}
    assert len(searches) == 1


@pytest.mark.slow
@pytest.mark.parametrize("options", ["", "--overwrite", "copy.mkv"])
def test_a_folder_of_a_newer_flowpose_is_refused_and_stays_as_it_is(after_short_run, options):
    entry = OUT / ".flowpose/tracks.h5.json"
    entry.write_text(json.dumps(json.loads(entry.read_text()) | {"format_version": 99}))
    before = list_dates()
    shutil.copy("two.mkv", "copy.mkv")
    assert re.search(f"{entry}: .*newer.*format 99", run(f"--end 0.3 {options}", status=1))
    assert list_dates() == before


@pytest.mark.slow
def test_the_files_of_another_tool_count_with_their_names():
    run("-o 12:30 --end 0.2 --export openpose --export overlay")
    files = sorted(Path("12:30/two/people/1/openpose").iterdir())
    keypoints = {"format": "openpose", "folder": "12:30/{sequence}/people/1/openpose"}
    run("--end 0.2", estimator={"keypoints": keypoints})
    date = list_dates()["people/1/pose.npz"]
    for file in files:
        file.rename(file.with_name(f"my_{file.name}"))
    run("--end 0.2", estimator={"keypoints": keypoints})
    assert list_dates()["people/1/pose.npz"] > date


def test_no_result_replaces_its_video():
    people = flowpose.video_poses(write_video(Path("a.mp4"), IMAGES[:6], "libx264"))
    for result in people, flowpose.video_flow("a.mp4", people=people):
        with pytest.raises(flowpose.InputError, match=r"a\.mp4: .*video"):
            result.save("a.mp4")


@pytest.mark.parametrize("file", ["../a.png", "..\\a.png", "C:a.png", "\\a.png"])
def test_an_entry_cannot_name_a_file_outside_its_folder_on_any_system(file):
    """On Linux, the last three are only odd names in the folder."""
    OUT.mkdir(parents=True)
    (OUT / file).write_text("mine")
    listed = [4, (OUT / file).stat().st_mtime_ns, ""]
    results = ResultFolder(OUT)
    results.entries["a"] = Entry({}, {file: listed})
    results.delete("a")
    assert (OUT / file).exists()


@pytest.mark.slow
def test_an_entry_cannot_delete_a_file_outside_its_folder(after_short_run):
    shutil.copy2(OUT / "people.png", "results/people.png")
    entry = OUT / ".flowpose/people.png.json"
    entry.write_text(entry.read_text().replace('"people.png"', '"../people.png"'))
    (OUT / "people.png").unlink()
    run("--end 0.3")
    assert Path("results/people.png").exists()


@pytest.mark.slow
def test_the_tracks_belong_to_the_videos_content_and_the_version(searches, monkeypatch, caplog):
    run("--end 0.2")
    shutil.copytree(OUT, "copy/two", copy_function=shutil.copy)
    run("--end 0.2 -o copy", shutil.copy("two.mkv", "copy"))
    assert len(searches) == 1
    write_raw_video(Path("copy/two.mkv"), IMAGES[::-1].copy(), fps=30)
    assert "--overwrite" in run("--end 0.2", "copy/two.mkv", status=1)
    run("--end 0.2", shutil.copy("copy/two.mkv", "."))
    pretend_version(monkeypatch, "9")
    run("--end 0.2")
    assert len(searches) == 3 and "updated" in caplog.text


@pytest.mark.slow
def test_an_update_keeps_an_exported_flow_and_says_so(searches, monkeypatch, caplog):
    def list_flows():
        return {name: date for name, date in list_dates().items() if name.startswith("flo")}

    run("--end 0.2 --export flo")
    flows = list_flows()
    pretend_version(monkeypatch, "9")
    for options in "--export flo", "--export bvh", "--export kitti":
        caplog.clear()
        run(f"--end 0.2 {options}")
        assert list_flows() == flows and len(searches) == 2
        assert re.search(r"WARNING.*version.*flow\.h5, flo\b.*--overwrite", caplog.text)
    # It is converted from the old flow.
    assert "flo, kitti" in caplog.text
    for options in "--end 0.2 --overwrite", "--end 0.3", "--end 0.3 --height 1.5":
        pretend_version(monkeypatch, options)
        caplog.clear()
        run(f"--export flo {options}")
        assert not list_flows().items() & flows.items() and "--overwrite" not in caplog.text
        flows = list_flows()


def test_null_is_not_the_default_of_a_key():
    """The video is wider than the default of max_side."""
    write_raw_video(Path("two.mkv"), np.tile(IMAGES[:3, 60:156], (1, 1, 4, 1)), fps=30)
    run("--people 1 --export denseflow", max_side=None)
    assert cv2.imread(f"{OUT}/denseflow/flow_x_00000.jpg").shape[1] == 1280
    date = list_dates()["denseflow/pixels.csv"]
    run("--people 1 --export denseflow", max_side=None, frames={"rate": None})
    assert list_dates()["denseflow/pixels.csv"] == date
    run("--people 1 --export denseflow")
    assert {cv2.imread(file).shape[1] for file in OUT.glob("denseflow/*.jpg")} == {1024}


@pytest.mark.slow
def test_an_open_result_is_refused_before_anything_is_deleted(after_short_run, monkeypatch):
    """As on Windows, the file can neither be renamed nor deleted."""

    def refuse(function):
        def call(path, *arguments, **options):
            if Path(path).name == "angles.csv" and ".flowpose" not in str(path):
                raise PermissionError(13, "used by another process", path)
            return function(path, *arguments, **options)

        return call

    for name in "rename", "replace", "unlink":
        monkeypatch.setattr(os, name, refuse(getattr(os, name)))
    run("--end 0.2 --export bvh")
    before = list_dates()
    for options in "--end 0.3", "--end 0.2 --height 1.5", "--end 0.2 --overwrite":
        assert re.search(r"people/1/angles.csv: .*Excel", run(options, status=1))
        assert list_dates() == before


def test_a_run_that_stops_while_it_moves_its_files_is_finished_by_the_next(monkeypatch):
    with monkeypatch.context() as patch:
        move = shutil.move
        patch.setattr(shutil, "move", lambda *paths: 1 / (".csv" not in str(move(*paths))))
        run("--end 0.2", status=1)
    run("--end 0.2")
    assert (OUT / "people/1/pose.npz").exists()


@pytest.mark.parametrize(
    ("options", "config", "message"),
    [
        ("--height 170", {}, "--height: .*170"),
        ("--jobs 0", {}, r"--jobs: .*\b0\b"),
        ("--page --jobs 2", {"flow": "raft"}, "--jobs: .*network"),
        ("--step 0", {}, r"--step: .*\b0\b"),
        ("--max-side 99", {}, "--max-side: .*flo, kitti"),
        ("--person 2 --people 3", {}, "--people: .*person"),
        ("--detector no.py:build", {}, "--detector: no.py:build: "),
        ("--focal-length 26mm", {"intrinsics": [1, 1, 1, 1]}, "--focal-length: .*intrinsics"),
        ("", {"frames": {"count": 8}}, "frames.count: .*frames.end"),
        ("", {"refinement": {"flow": "dense"}}, "refinement: .*flow"),
        ("", {"estimator": POSE | {"conda": "a.yaml"}}, "estimator.pose.conda: "),
        ("", {"estimator": {"pose": POSE, "keypoints": KEYPOINTS}}, "keypoints: .*boxes: true"),
        ("", {"device": "cuda"}, "device: "),
        ("--page", {"flow": {"weights": "no.pth"}}, "flow: no.pth: "),
        ("", {"estimator": {"format": "npz", "file": "no.npz"}}, "estimator: no.npz: "),
        ("copy.mkv --step 0", {}, r"--step: .*\b0\b"),
        ("copy.mkv", {"estimator": {"format": "npz", "file": "no.npz"}}, "estimator: no.npz: "),
    ],
)
def test_a_wrong_setting_is_one_line_before_any_work(options, config, message):
    shutil.copy("two.mkv", "copy.mkv")
    assert re.fullmatch(f"Error: .*{message}.*\n", run(options, status=2, **config))
    assert not OUT.exists()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("two.mkv --export bvh trc", "trc: .*--export bvh --export trc"),
        ("two.mkv --export bvh,trc", ".*'bvh,trc'.*--export bvh --export trc"),
        ("two.mkv --height 1.6 1.8", r"1\.8: .*--height 1\.6 --height 1\.8"),
        ("two.mkv tow.mkv", r"tow\.mkv: .*path"),
        ("two.mkv -o mine.py", r"mine\.py: .*--out"),
        ("two.mkv --config study.yaml", "study.yaml: .*flowpose study --configfile study.yaml"),
        ("two.mkv --config odd.yaml", "odd.yaml: a: .*odd.yaml: b: .*max_side"),
        ("two.mkv --config height=1.7 fps=9", "--config height=1.7: .*type --height 1.7"),
        ("two.mkv --config flow.model=dis", r".*`flow: \{model: dis\}`.*--config my.yaml"),
        ("two.mkv --configfile odd.yaml", "--configfile: .*type --config FILE"),
        ("two.mkv --method=paper", r"--method: .*flowpose study"),
    ],
)
def test_a_wrong_command_line_gets_its_remedy_before_any_work(arguments, message):
    Path("study.yaml").write_text("{dataset: mine, videos: clips, truth: {format: npz}}")
    Path("odd.yaml").write_text("{a: 1, b: 2}")
    line = [sys.executable, "-m", "flowpose", *arguments.split()]
    done = subprocess.run(line, capture_output=True, text=True)
    assert done.returncode == 2 and re.fullmatch(f"Error: {message}.*\n", done.stderr)
    assert done.stderr.count("max_side") <= 1 and not Path("results").exists()


def test_the_help_says_where_the_papers_method_is():
    assert "study --help" in CliRunner().invoke(command, ["--help"]).output


@pytest.mark.parametrize(
    ("options", "config", "message"),
    [
        ("", {"crop": [300, 0, 99, 99]}, "crop.*320 x 240"),
        ("--start 9", {}, r"0\.80 s.*\b24\b.*\b0\b"),
    ],
)
def test_a_video_that_does_not_fit_the_settings_has_failed(options, config, message):
    assert re.fullmatch(f"Error: .*two.mkv: .*{message}.*\n", run(options, status=1, **config))
    assert not OUT.exists()


def test_a_video_fails_if_the_estimates_of_all_its_people_are_refused():
    points = np.tile(60 * BODY[:, :2] + [160, 106], (24, 1, 1))
    np.savez("mine.npz", joints="mediapipe33", joints_2d=points, joints_3d=[1000 * BODY] * 24)
    for _ in range(2):
        error = run(estimator={"format": "npz", "file": "mine.npz"}, status=1)
        assert re.fullmatch(r"Error: .*two.mkv: .*person 1: mine.npz.*\bmm\b.*\n", error)


def test_a_glimpse_of_somebody_does_not_fail_the_video_or_cost_its_flow(caplog):
    images = np.zeros_like(IMAGES)
    images[:2] = IMAGES[:2]
    write_raw_video(Path("two.mkv"), images, fps=30)
    run("--export flo --cuts none")
    assert "person 1: left out" in caplog.text and len(list(OUT.glob("flo/*.flo"))) == 23


def read_sizes():
    files = sorted(OUT.glob("people/*/pose.npz"))
    return np.array([np.ptp(np.load(file)["joints_3d_before"][-1, :3, 1]) / 0.8 for file in files])


@pytest.mark.slow
def test_a_model_runs_again_only_if_its_code_changes(searches, caplog):
    run(estimator={"pose": POSE})
    before = list_dates()
    Path("mine.py").write_text(f"# A comment.{MODEL}")
    run("--height 1.7 --height 1.7", estimator={"pose": POSE})
    assert (
        read_sizes() == pytest.approx([1, 1.1]) and list_dates()["model.h5"] == before["model.h5"]
    )
    Path("sizes.py").write_text("right = lambda: 1/0")
    assert "ZeroDivisionError" in run(estimator={"pose": POSE}, status=1)
    Path("sizes.py").write_text("right = lambda: 1")
    for _ in range(2):
        caplog.clear()
        run(estimator={"pose": POSE})
        assert len(re.findall(r"mine.py:build: .*same pose", caplog.text)) == 1
        assert read_sizes() == pytest.approx([1, 1], abs=0.01)
    run()
    assert len(searches) == 1 and not (OUT / "model.h5").exists()


def test_a_model_without_boxes_serves_one_person():
    people = flowpose.video_poses("two.mkv", estimator={"pose": POSE | {"boxes": False}})
    assert list(people) == [1] and "boxes: true" in " ".join(people.warnings)


@pytest.mark.slow
def test_the_file_of_a_model_must_be_of_this_video():
    run(estimator={"keypoints": KEYPOINTS})
    write_raw_video(Path("short.mkv"), IMAGES[:12], fps=30)
    estimator = {"keypoints": {"format": "model", "file": str(OUT / "model.h5")}}
    error = run(video="short.mkv", estimator=estimator, status=1)
    assert re.search(r"model.h5: .*\b24\b.*\b12\b", error)


def find_right(frames, boxes):
    """A model in boxes that finds only the person on the right."""
    is_right = boxes[-1][0] > 160
    return (60 * BODY[:, :2] + [242 + t / 9, 106] if is_right else None for t in range(len(frames)))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("boxes", "person", "warning"),
    [
        (True, None, "person 1: .*find_right"),
        (False, None, "mine.py:build.*2 people.*person 2"),
        (False, 2, "mine.py:build.*2 people.*person 2"),
    ],
)
def test_a_model_in_boxes_may_find_only_one_of_two_people(boxes, person, warning):
    keypoints = {"model": find_right, "skeleton": "mediapipe33", "boxes": True}
    estimator = {"pose": POSE | {"boxes": boxes}, "keypoints": keypoints}
    people = flowpose.video_poses("two.mkv", person=person, estimator=estimator)
    assert list(people) == [2] and re.search(warning, "\n".join(people.warnings))


def test_a_model_in_boxes_must_yield_one_person():
    estimator = {"keypoints": KEYPOINTS | {"boxes": True}}
    error = run("--end 0.2", estimator=estimator, status=1)
    assert re.search(r"mine.py:keypoints, frame 0: .*\b2\b", error)


@pytest.mark.slow
def test_a_file_with_every_third_frame_needs_its_key_frames():
    x = 86 + 2 * np.arange(1, 24, 3)
    points = 60 * BODY[:, :2] + np.column_stack([x, [106] * 8])[:, None]
    np.savez("mine.npz", joints="mediapipe33", joints_2d=points, joints_3d=[BODY] * 8)
    file = {"format": "npz", "file": "mine.npz"}
    assert re.search(r"mine.npz.*\b8\b.*\b24\b", run(estimator=file, status=1))
    every_third = {"first": 1, "step": 3}
    error = run("--step 3", estimator=file | {"frames": every_third}, status=1)
    assert re.search(r"mine.npz.*\b0\b.*\b8\b.*frames.first.*frames.step", error)
    run(estimator=file | {"frames": every_third}, frames=every_third)
    pose = np.load(OUT / "people/1/pose.npz")
    assert pose["frame"].tolist() == list(range(1, 24, 3))
    assert pose["joints_2d_before"][:, 2:4, 0].mean(1) == pytest.approx(x, abs=1)


@pytest.mark.slow
def test_nobody_is_tracked_if_the_estimator_gives_both_and_the_picture_has_its_people(searches):
    """Its only person is between the two spots."""
    points = np.tile(60 * BODY[:, :2] + [160, 106], (24, 1, 1))
    np.savez("mine.npz", joints="mediapipe33", joints_2d=points, joints_3d=[BODY] * 24)
    run(estimator={"format": "npz", "file": "mine.npz"})
    assert not searches and not (OUT / "tracks.h5").exists()
    picture = cv2.imread(str(OUT / "people.png"))
    columns = np.flatnonzero(np.ptp(picture[picture.shape[0] // 2 :], axis=-1).any(0))
    assert columns[[0, -1]] * 320 / picture.shape[1] == pytest.approx([148, 172], abs=8)


@pytest.mark.slow
def test_each_person_gets_their_own_height():
    people = flowpose.video_poses("two.mkv", heights=[1.2, 1.8, 1.5])
    alone = flowpose.video_poses("two.mkv", person=2, heights=[0.9])[2]
    sizes = [np.ptp(person.joints_world[-1, :, 1]) for person in (*people.values(), alone)]
    assert np.divide(sizes, sizes[0]) * 1.2 == pytest.approx([1.2, 1.8, 0.9], rel=0.05)
    assert re.search(r"height.*person 3", people.warnings[-1])


@pytest.mark.slow
def test_the_flow_takes_the_people_of_its_own_video_without_tracking(searches):
    people = flowpose.video_poses(IMAGES, fps=30)
    del people[1]
    flows = flowpose.video_flow(IMAGES.copy(), people=people, max_side=64)
    assert flows.has_pose.tolist() == [False] * 6 + [True] * 17 and len(searches) == 1
    people.save("my.html", flows)
    assert "--person 1" in Path("my.html").read_text()
    with pytest.raises(flowpose.InputError, match=r"^people: "):
        flowpose.video_flow(IMAGES[::-1], people=people)
    Path("openpose/mine").mkdir(parents=True)
    with pytest.raises(flowpose.InputError, match="openpose: "):
        people[2].save("openpose")


@pytest.mark.slow
def test_the_page_has_a_preview_or_follows_the_size_of_the_exported_flow():
    run("--page")
    with h5py.File(OUT / "preview.h5") as h5:
        assert len(h5["flow"]) == 5 and read_data(OUT / "page.html")["flowStep"] == 5
    dates = []
    write_clip("two.mkv")
    for options in "--max-side 64", "--max-side 96", "--max-side 96":
        run(f"--page --export flo {options}")
        dates.append(list_dates()["page.html"])
    assert dates[0] < dates[1] == dates[2]
    assert "--max-side: " in run("--page --max-side 64", status=2)


def test_the_results_show_themselves_in_a_notebook():
    people = flowpose.video_poses(IMAGES, fps=30)
    assert [re.findall(r"[\d.]*\d", line) for line in repr(people).splitlines()] == [
        ["2", "0.0", "0.8"],
        ["1", "24", "0.00", "0.77"],
        ["2", "18", "0.20", "0.77"],
    ]
    assert len(repr(people[1])) < 600 and "joints_3d: shape (24, 14, 3)" in repr(people[1].pose)
    with pytest.raises(KeyError, match=r"person 0.*\[1, 2\]"):
        people[0]
    flows = flowpose.video_flow(IMAGES, people=people)
    assert re.fullmatch(r"OpticalFlow.*\b23\b.*320 x 240.*", repr(flows))
    moments, flow = (
        cv2.imdecode(np.frombuffer(item._repr_png_(), np.uint8), 1) for item in (people, flows)
    )
    assert moments.shape == (240, 3 * 320, 3) and flow.shape == (240, 320, 3)
    # The video is grey, so all colour is drawn. Person 2 is not yet in the first picture.
    is_drawn = np.ptp(moments, axis=2) > 60
    at_people = [part[:, x - 20 : x + 20] for part in np.hsplit(is_drawn, 3) for x in (86, 242)]
    assert [part.any() for part in at_people] == [True, False] + [True] * 4
