"""The command and `video_poses`, on bright spots that stand in for people."""

import json
import logging
import re
import shlex
import shutil
from pathlib import Path

import cv2
import h5py
import numpy as np
import pytest
import yaml
from click.testing import CliRunner
from fake_mediapipe import BODY, FakeMediaPipe
from page_content import read_data
from spot_clips import pretend_version
from video_files import write_video

import flowpose
from flowpose.__main__ import command
from flowpose.run.plan import VERSION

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
    write_video(Path("two.mkv"), IMAGES, "ffv1", fps=30)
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


def list_dates():
    files = (path for path in OUT.rglob("*") if path.is_file() and ".flowpose" not in path.parts)
    return {str(path.relative_to(OUT)): path.stat().st_mtime_ns for path in files}


def test_all_exports_show_both_people_and_the_poses_come_first(caplog):
    names = "bvh trc c3d openpose coco overlay flo kitti"
    run("--page", exports=names.split())
    assert "flowpose found 2 people between" in (OUT / "page.html").read_text()
    annotations = json.loads((OUT / "pose.coco.json").read_text())["annotations"]
    assert [item["track_id"] for item in annotations] == [1] * 24 + [2] * 18
    for suffix, columns in (("bvh", slice(0, 3)), ("trc", slice(8, 11))):
        texts = [(OUT / f"people/{n}/pose.{suffix}").read_text() for n in (1, 2)]
        hips = np.array([text.splitlines()[-1].split()[columns] for text in texts], float)
        assert np.linalg.norm(hips[0] - hips[1]) == pytest.approx(2.6, abs=0.3)
    flows = sorted(OUT.glob("flo/*.flo"))
    assert len(flows) == 23 and cv2.readOpticalFlow(str(flows[0])).shape == (240, 320, 2)
    dates = list_dates()
    assert dates["people/2/pose.bvh"] < dates["flow.h5"] < dates["page.html"]
    assert "preview.h5" not in dates and read_data(OUT / "page.html")["flowStep"] == 1
    size_mb = sum((OUT / name).stat().st_size for name in dates) / 1e6
    assert size_mb < float(re.search(r"about (\d+) MB", caplog.text)[1]) < 2 * size_mb
    with h5py.File(OUT / "flow.h5") as h5:
        record = json.loads(h5.attrs["parameters"])
    assert (record["version"], record["flow"]) == (VERSION, "dis")
    run("--page", exports=names.split()[::-1])
    run("--export bvh")
    assert list_dates() == dates and "other exports: trc, c3d," in caplog.text


def test_new_settings_delete_only_our_own_outdated_files_and_track_nobody(searches, caplog):
    run("--export bvh --export flo")
    mine = {"notes.txt", "people/2/my.blend", "flo/my.flo", "people/2/pose.bvh"}
    for name in mine:
        (OUT / name).write_text("mine")
    before = list_dates()
    run("--export trc --export kitti")
    assert before.items() < list_dates().items()
    run("--height 1.5 --people 1")
    ours = {"shots.csv", "tracks.h5", "people.png", "people/1/pose.npz", "people/1/pose.csv"}
    ours.add("people/1/angles.csv")
    assert list_dates().keys() == mine | ours and not (OUT / "kitti").exists()
    assert len(searches) == 1 and "outdated: bvh, flo, flow.h5, kitti, trc" in caplog.text
    assert "(add --people 2)" in caplog.text and "pose.bvh is outdated, but stays" in caplog.text
    run("--height 1.5 --people 1 --overwrite")
    assert len(searches) == 2 and {(OUT / name).read_text() for name in mine} == {"mine"}


@pytest.mark.parametrize("name", ["tracks.h5", "people/1/pose.csv", "people"])
def test_a_file_in_the_way_is_an_error_also_with_overwrite(name):
    (OUT / name).parent.mkdir(parents=True)
    (OUT / name).write_text("mine")
    assert f"{name}: flowpose has not written" in run("--overwrite --end 0.2", status=1)
    assert (OUT / name).read_text() == "mine"


def test_neither_the_same_poses_nor_a_run_that_must_fail_cost_the_flow():
    run("--end 0.2 --export flo")
    date = list_dates()["flow.h5"]
    run("--end 0.2 --people 3")
    assert (dates := list_dates())["flow.h5"] == date
    run("--end 0.3 --page", status=1, flow={"model": "mine.py:missing"})
    assert list_dates() == dates
    (OUT / "people/1/pose.csv").write_text("mine")
    run("--end 0.3", status=1)
    assert list_dates().keys() == dates.keys()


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
        with pytest.raises(flowpose.InputError, match="this is the video itself"):
            result.save("a.mp4")


def test_an_entry_cannot_delete_a_file_outside_its_folder():
    run("--end 0.2")
    shutil.copy2(OUT / "people.png", "results/people.png")
    entry = OUT / ".flowpose/people.png.json"
    entry.write_text(entry.read_text().replace('"people.png"', '"../people.png"'))
    (OUT / "people.png").unlink()
    run("--end 0.3")
    assert Path("results/people.png").exists()


def test_the_tracks_belong_to_the_videos_content_and_the_version(searches, monkeypatch, caplog):
    run("--end 0.2")
    shutil.copytree(OUT, "copy/two", copy_function=shutil.copy)
    run("--end 0.2 -o copy", shutil.copy("two.mkv", "copy"))
    assert len(searches) == 1
    write_video(Path("copy/two.mkv"), IMAGES[::-1].copy(), "ffv1", fps=30)
    assert "or add --overwrite" in run("--end 0.2", "copy/two.mkv", status=1)
    run("--end 0.2", shutil.copy("copy/two.mkv", "."))
    pretend_version(monkeypatch, "9")
    run("--end 0.2")
    assert len(searches) == 3 and "because flowpose has been updated" in caplog.text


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
        ("--height 170", {}, "--height: expected a height in m"),
        ("--jobs 0", {}, "--jobs: expected an integer"),
        ("--page --jobs 2", {"flow": "raft"}, "--jobs: no effect with a network"),
        ("", {"crop": [300, 0, 99, 99]}, "the crop extends to"),
        ("--step 0", {}, "--step: expected an integer"),
        ("--start 9", {}, "of which 0 are used"),
        ("--max-side 99", {}, r"--max-side: no effect .*export flo"),
        ("--export rgb", {}, "--export: rgb has the frames of denseflow"),
        ("--labels a.csv", {}, "--labels: no effect"),
        ("--person 2 --people 3", {}, "--people: no effect"),
        ("--detector no.py:build", {}, "--detector: no.py:build: no such file"),
        ("--focal-length 26mm", {"intrinsics": [1, 1, 1, 1]}, "no effect with intrinsics"),
        ("", {"frames": {"count": 8}}, "frames.count: only a Clip or a study"),
        ("", {"refinement": {"flow": "dense"}}, "refinement: only a Clip or a study"),
        ("", {"estimator": POSE | {"conda": "a.yaml"}}, "conda: only a study"),
        ("", {"estimator": {"pose": POSE, "keypoints": KEYPOINTS}}, "needs keypoints with boxes"),
        ("", {"device": "cuda"}, "device: no effect"),
        ("--page", {"flow": {"weights": "no.pth"}}, "no.pth: no such file"),
    ],
)
def test_a_wrong_setting_is_one_line_before_any_work(options, config, message):
    assert re.fullmatch(f"Error: .*{message}.*\n", run(options, status=1, **config))
    assert not OUT.exists()


def read_sizes():
    files = sorted(OUT.glob("people/*/pose.npz"))
    return np.array([np.ptp(np.load(file)["joints_3d_before"][-1, :3, 1]) / 0.8 for file in files])


def test_a_model_runs_again_only_if_its_code_changes(searches, caplog):
    run(estimator={"pose": POSE})
    before = list_dates()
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
        assert caplog.text.count("the same pose in all frames") == 1
        assert read_sizes() == pytest.approx([1, 1], abs=0.01)
    run()
    assert len(searches) == 1 and not (OUT / "model.h5").exists()


def test_a_model_without_boxes_serves_one_person():
    people = flowpose.video_poses("two.mkv", estimator={"pose": POSE | {"boxes": False}})
    assert list(people) == [1] and "set boxes: true" in " ".join(people.warnings)


def test_the_file_of_a_model_must_be_of_this_video():
    run(estimator={"keypoints": KEYPOINTS})
    write_video(Path("short.mkv"), IMAGES[:12], "ffv1", fps=30)
    estimator = {"keypoints": {"format": "model", "file": str(OUT / "model.h5")}}
    assert "24 rows, but the video has 12" in run(video="short.mkv", estimator=estimator, status=1)


def find_right(frames, boxes):
    """A model in boxes that finds only the person on the right."""
    is_right = boxes[-1][0] > 160
    return (60 * BODY[:, :2] + [242 + t / 9, 106] if is_right else None for t in range(len(frames)))


@pytest.mark.parametrize(
    ("boxes", "person", "warning"),
    [
        (True, None, "it has found nothing for person 1"),
        (False, None, "one pose for 2 people. It is used for person 2"),
        (False, 2, "one pose for 2 people. It is used for person 2"),
    ],
)
def test_a_model_in_boxes_may_find_only_one_of_two_people(boxes, person, warning):
    keypoints = {"model": find_right, "skeleton": "mediapipe33", "boxes": True}
    estimator = {"pose": POSE | {"boxes": boxes}, "keypoints": keypoints}
    people = flowpose.video_poses("two.mkv", person=person, estimator=estimator)
    assert list(people) == [2] and warning in " ".join(people.warnings)


def test_a_model_in_boxes_must_yield_one_person():
    estimator = {"keypoints": KEYPOINTS | {"boxes": True}}
    assert "frame 0: 2 people in one box" in run("--end 0.2", estimator=estimator, status=1)


def test_a_file_with_every_third_frame_needs_its_key_frames():
    x = 86 + 2 * np.arange(1, 24, 3)
    points = 60 * BODY[:, :2] + np.column_stack([x, [106] * 8])[:, None]
    np.savez("mine.npz", joints="mediapipe33", joints_2d=points, joints_3d=[BODY] * 8)
    file = {"format": "npz", "file": "mine.npz"}
    assert "it has 8 frames, but the video has 24" in run(estimator=file, status=1)
    every_third = {"first": 1, "step": 3}
    error = run("--step 3", estimator=file | {"frames": every_third}, status=1)
    assert "estimates in 0 of the 8 frames" in error and "frames.first and frames.step" in error
    run(estimator=file | {"frames": every_third}, frames=every_third)
    pose = np.load(OUT / "people/1/pose.npz")
    assert pose["frame"].tolist() == list(range(1, 24, 3))
    assert pose["joints_2d_before"][:, 2:4, 0].mean(1) == pytest.approx(x, abs=1)


def test_nobody_is_tracked_if_the_estimator_gives_both_and_the_picture_has_its_people(searches):
    """Its only person is between the two spots."""
    points = np.tile(60 * BODY[:, :2] + [160, 106], (24, 1, 1))
    np.savez("mine.npz", joints="mediapipe33", joints_2d=points, joints_3d=[BODY] * 24)
    run(estimator={"format": "npz", "file": "mine.npz"})
    assert not searches and not (OUT / "tracks.h5").exists()
    picture = cv2.imread(str(OUT / "people.png"))
    columns = np.flatnonzero(np.ptp(picture[picture.shape[0] // 2 :], axis=-1).any(0))
    assert columns[[0, -1]] * 320 / picture.shape[1] == pytest.approx([148, 172], abs=8)


def test_each_person_gets_their_own_height():
    people = flowpose.video_poses("two.mkv", heights=[1.2, 1.8, 1.5])
    alone = flowpose.video_poses("two.mkv", person=2, heights=[0.9])[2]
    sizes = [np.ptp(person.joints_world[-1, :, 1]) for person in (*people.values(), alone)]
    assert np.divide(sizes, sizes[0]) * 1.2 == pytest.approx([1.2, 1.8, 0.9], rel=0.05)
    assert "the height of person 3 is not used" in people.warnings[-1]


def test_the_flow_takes_the_people_of_its_own_video_without_tracking(searches):
    people = flowpose.video_poses(IMAGES, fps=30)
    del people[1]
    flows = flowpose.video_flow(IMAGES.copy(), people=people, max_side=64)
    assert flows.has_pose.tolist() == [False] * 6 + [True] * 17 and len(searches) == 1
    people.save("my.html", flows)
    assert "Only number 2 is shown" in Path("my.html").read_text()
    with pytest.raises(flowpose.InputError, match="people: they are of another video"):
        flowpose.video_flow(IMAGES[::-1], people=people)
    Path("openpose/mine").mkdir(parents=True)
    with pytest.raises(flowpose.InputError, match="openpose: it exists already"):
        people[2].save("openpose")


def test_the_page_has_a_preview_or_follows_the_size_of_the_exported_flow():
    run("--page")
    with h5py.File(OUT / "preview.h5") as h5:
        assert len(h5["flow"]) == 5 and read_data(OUT / "page.html")["flowStep"] == 5
    dates = []
    for options in "--max-side 64", "--max-side 96", "--max-side 96":
        run(f"--page --export flo {options}")
        dates.append(list_dates()["page.html"])
    assert dates[0] < dates[1] == dates[2]
    assert "no effect" in run("--page --max-side 64", status=1)


def test_the_results_show_themselves_in_a_notebook():
    people = flowpose.video_poses(IMAGES, fps=30)
    assert repr(people).splitlines() == [
        "flowpose found 2 people between 0.0 and 0.8 s.",
        "Person 1: 24 frames from 0.00 to 0.77 s",
        "Person 2: 18 frames from 0.20 to 0.77 s",
    ]
    assert len(repr(people[1])) < 600 and "joints_3d: shape (24, 14, 3)" in repr(people[1].pose)
    with pytest.raises(KeyError, match=r"no person 0: the numbers start at 1, .* \[1, 2\]"):
        people[0]
    flows = flowpose.video_flow(IMAGES, people=people)
    assert repr(flows) == "OpticalFlow of 23 pairs of frames, each 320 x 240 px"
    moments, flow = (
        cv2.imdecode(np.frombuffer(item._repr_png_(), np.uint8), 1) for item in (people, flows)
    )
    assert moments.shape == (240, 3 * 320, 3) and flow.shape == (240, 320, 3)
    # The video is grey, so all colour is drawn. Person 2 is not yet in the first picture.
    is_drawn = np.ptp(moments, axis=2) > 60
    assert [part.any() for part in np.hsplit(is_drawn, 6)] == [True, False] + [True] * 4
