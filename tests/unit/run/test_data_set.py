"""A tree of videos: what the workers do and skip, and the files for action recognition."""

import json
import os
import pickle
import re
import shutil
import subprocess
import sys
from pathlib import Path

import cv2
import numpy as np
import pandas as pd
import pytest
from click.testing import CliRunner
from fake_mediapipe import BODY
from spot_clips import MOTION, START, extract_spots, load_spots, take_events, write_clip

import flowpose
from flowpose.__main__ import command
from flowpose.io.storage.people_file import read_people
from flowpose.io.video.source import VideoFrames
from flowpose.steps import extract_video, extract_videos, list_videos

# COCO's joints among MediaPipe's.
COCO = [0, 2, 5, 7, 8, 11, 12, 13, 14, 15, 16, 23, 24, 25, 26, 27, 28]
MODEL = """
import os
import numpy as np
from spot_clips import note
from fake_mediapipe import BODY
import sizes

def build(device):
    note("model")
    sizes.is_built = True
    os.chdir("model")

    def estimate(frames):
        from sizes import is_built, size
        assert os.path.exists("mine.py")
        return [size * BODY] * len(frames)

    return estimate
"""


def use_spots(monkeypatch, folder):
    monkeypatch.chdir(folder)
    monkeypatch.setattr("flowpose.run.videos._extract_clip", extract_spots)
    monkeypatch.setattr("flowpose.api.clip.MediaPipe", load_spots)
    monkeypatch.setattr("flowpose.api.clip.locate_file", lambda _: __file__)


@pytest.fixture(autouse=True)
def spots(tmp_path, monkeypatch):
    use_spots(monkeypatch, tmp_path)


def extract(**keys):
    return extract_videos(list_videos("clips"), "out", {"jobs": 1, "exports": ["mmaction"]} | keys)


def expect_keypoints(n_frames):
    return START + np.outer(range(n_frames), MOTION)[:, None] + 60 * BODY[COCO, :2]


@pytest.fixture(scope="module")
def out(tmp_path_factory):
    """The command's results for three good clips, a damaged one, and one whose worker dies."""
    with pytest.MonkeyPatch.context() as patch:
        use_spots(patch, tmp_path_factory.mktemp("data-set"))
        write_clip("clips/train/catch/a.mkv").with_suffix(".dies").touch()
        Path("clips/train/catch/b.avi").write_text("no video")
        write_clip("clips/train/golf/a.mkv", 8, [(0, 8), (0, 8)])
        write_clip("clips/train/high_jump/-a(1).mkv", spans=[])
        write_clip("clips/val/golf/a.mkv", 10, fps=60)
        arguments = "clips -o out --export denseflow --export mmaction --export rgb --jobs 1"
        assert CliRunner().invoke(command, arguments, standalone_mode=False).return_value == 1
        return Path("out").absolute()


def test_the_table_has_every_clip_and_no_failure_stops_the_others(out):
    table = pd.read_csv(out / "videos.csv")
    assert "a.mkv: " in table["error"][0] and "Killed" in table["error"][0]
    assert "b.avi: " in table["error"][1] and "Killed" not in table["error"][1]
    assert table[["name", "frames", "shots", "people"]][2:].values.tolist() == [
        ["train/golf/a", 8, 1, 2],
        ["train/high_jump/-a(1)", 6, 1, 0],
        ["val/golf/a", 10, 1, 1],
    ]
    assert table["error"][2:].isna().all() and "detector" in table["warnings"][3]
    assert take_events(out.parent) == ["MediaPipe", *table["name"]]
    assert {file.name for file in out.rglob("*.h*")} == {"tracks.h5", "tracks.h5.json"}
    assert (out / "classes.txt").read_text() == "catch\ngolf\nhigh_jump\n"
    assert (out / "flows_val.txt").read_text() == "val/golf/a/denseflow 9 1\n"


@pytest.mark.release
def test_mmaction2_reads_the_skeletons(out):
    from mmaction import datasets as mm

    def read(split, *steps):
        return mm.PoseDataset(str(out / "skeletons.pkl"), list(steps), split=split, test_mode=True)

    two, nobody, fast = (read("all", mm.PoseDecode())[n] for n in range(3))
    assert [item["label"] for item in (two, nobody, fast)] == [1, 2, 1]
    assert (len(read("train")), read("val")[0]["frame_dir"]) == (2, "val/golf/a")
    assert (two["img_shape"], fast["total_frames"]) == ((144, 288), 10)
    left, right = sorted(two["keypoint"], key=np.sum)
    np.testing.assert_allclose([left, right - (130, 0)], [expect_keypoints(8)] * 2, atol=4)
    assert two["keypoint_score"] == pytest.approx(0.9, abs=0.01)
    assert nobody["keypoint"].shape == (1, 6, 17, 2) and not nobody["keypoint_score"].any()
    # The inputs of ST-GCN and of PoseC3D.
    sample = mm.UniformSampleFrames(4, test_mode=True), mm.PoseDecode()
    graphs = read("all", mm.PreNormalize2D(), mm.GenSkeFeat("coco"), *sample, mm.FormatGCNInput())
    heatmaps = read("all", *sample, mm.GeneratePoseTarget())
    assert {graphs[n]["keypoint"].shape for n in range(3)} == {(1, 2, 4, 17, 3)}
    assert [heatmaps[n]["imgs"].max() > 0.5 for n in range(3)] == [True, False, True]


@pytest.mark.release
def test_mmaction2_reads_the_flows(out):
    from mmaction import datasets as mm

    flows = mm.RawframeDataset(
        str(out / "flows.txt"),
        [mm.UntrimmedSampleFrames(clip_interval=1), mm.RawFrameDecode()],
        data_prefix={"img": str(out)},
        modality="Flow",
        filename_tmpl="flow_{}_{:05d}.jpg",
        start_index=0,
        test_mode=True,
    )
    assert len(flows) == 3
    for n, (n_pairs, label) in enumerate([(7, 1), (5, 2), (9, 1)]):
        values = np.array(flows[n]["imgs"]) / 255 * 40 - 20
        assert (values.shape, flows[n]["label"]) == ((n_pairs, 144, 288, 2), label)
        assert np.abs(values - MOTION)[:, 16:-16, 16:-16].mean() < 0.15


def run_example(first_line):
    """Run the example of docs/how-to/data-set.md that begins with this line, and return its
    variables."""
    text = (Path(__file__).parents[3] / "docs/how-to/data-set.md").read_text()
    (code,) = re.findall(f"```python\n({first_line}\n.*?)```", text, re.S)
    exec(code, variables := {})
    return variables


@pytest.mark.release
def test_the_pipelines_of_the_docs_give_the_true_motion(out, monkeypatch):
    monkeypatch.chdir(out.parent)
    example = run_example("import numpy as np")
    np.random.seed(0)  # noqa: NPY002
    directions = set()
    for _ in range(8):
        stacks = example["flows"][0]["inputs"].numpy()
        assert stacks.shape == (3, 10, 224, 224)
        motions = np.median(stacks.reshape(15, 2, -1), axis=-1) / 255 * 40 - 20
        directions.add(sign := np.sign(motions[0, 0]))
        np.testing.assert_allclose(motions, [[sign * MOTION[0], MOTION[1]]] * 15, atol=0.2)
    assert directions == {-1, 1}
    (inputs,) = example["skeletons"][0]["inputs"].numpy()
    left, right = sorted((inputs[..., :2] + 1) * (144, 72), key=np.sum)
    # The sampler repeats the 8 frames.
    errors = np.abs(left[:, None] - expect_keypoints(8)).max((2, 3))
    assert errors.min(1).max() < 4
    assert (right - left).mean((0, 1)) == pytest.approx([130, 0], abs=1)


@pytest.mark.release
def test_the_official_lists_of_ucf101_become_labels():
    """As in the real ones, the classes are not sorted, and only the training lists have labels."""
    files = {
        "classInd": "1 Hammering\r\n2 HammerThrow\r\n",
        "trainlist01": "Hammering/v_1.avi 1\r\nHammerThrow/v_2.avi 2\r\n",
        "testlist02": "HammerThrow/v_2.avi\r\n",
    }
    Path("ucfTrainTestlist").mkdir()
    for name, text in files.items():
        Path(f"ucfTrainTestlist/{name}.txt").write_text(text)
    run_example("from pathlib import Path")
    for name in "Hammering/v_1", "HammerThrow/v_2":
        write_clip(f"clips/{name}.mkv", 3)
    arguments = "clips -o out --export mmaction --jobs 1 --labels labels.csv"
    assert CliRunner().invoke(command, arguments, standalone_mode=False).return_value == 0
    content = pickle.loads(Path("out/skeletons.pkl").read_bytes())
    labels = {item["frame_dir"]: item["label"] for item in content["annotations"]}
    assert labels == {"Hammering/v_1": 0, "HammerThrow/v_2": 1}
    assert content["split"]["testlist02"] == ["HammerThrow/v_2"]
    assert content["split"]["trainlist01"] == content["split"]["all"]


def test_an_unknown_joint_never_jumps_to_the_corner():
    """The person enters in frame 3, and their ankles are always below the image."""
    keys = {"page": False, "exports": ["mmaction"]}
    extract_video(write_clip("a.mkv", 10, [(3, 10)], height=110), "out", keys)
    arrays = np.load("out/skeletons.npz")
    (points,), (scores,) = arrays["keypoint"], arrays["keypoint_score"]
    assert not scores[:3].any() and not scores[:, 15:].any() and scores[3:, :15].all()
    assert (points[:3] == points[3]).all()
    np.testing.assert_allclose(points[:, 15], points[:, :15].mean(1), atol=1e-3)


@pytest.mark.slow
def test_numpy_1_loads_the_skeletons(out):
    """1.26.0 is the last version without `numpy._core`. It needs Python 3.11 or 3.12."""
    uv = [Path(sys.executable).with_name("uv"), "run", "--no-project", "--isolated"]
    code = """import pickle, sys, numpy
points = pickle.load(sys.stdin.buffer)["annotations"][0]["keypoint"]
points *= 2
print(numpy.__version__, points.tolist())"""
    content = (out / "skeletons.pkl").read_bytes()
    command = [*uv, "--python", "<3.13", "--with", "numpy==1.26.0", "python", "-c", code]
    expected = 2 * pickle.loads(content)["annotations"][0]["keypoint"]
    assert (
        subprocess.check_output(command, input=content).decode() == f"1.26.0 {expected.tolist()}\n"
    )


def test_the_frames_between_two_poses_are_interpolated(out):
    (points,) = np.load(out / "val/golf/a/skeletons.npz")["keypoint"]
    tracked = read_people(out / "val/golf/a/tracks.h5").joints_2d
    np.testing.assert_array_equal(points[::2, :5], tracked[:, COCO[:5]])
    np.testing.assert_allclose(points[1:9:2], (points[:8:2] + points[2::2]) / 2, atol=1e-3)
    np.testing.assert_array_equal(points[9], points[8])


def test_each_shot_has_its_person_in_the_first_place_and_coco_has_the_same_values():
    keys = {"page": False, "exports": ["mmaction", "coco"], "cuts": [6, 8]}
    extract_video(write_clip("a.mkv", 13), "out", keys)
    arrays = np.load("out/skeletons.npz")
    assert arrays["track_id"].tolist() == [[1] * 6 + [0] * 2 + [2] * 5]
    assert (arrays["keypoint"][0, 6:8] == arrays["keypoint"][0, 5]).all()
    assert not arrays["keypoint_score"][0, 6:8].any()
    last = json.loads(Path("out/pose.coco.json").read_text())["annotations"][-1]
    expected = np.column_stack([arrays["keypoint"][0, -1], [2] * 17])
    np.testing.assert_allclose(last["keypoints"], expected.ravel(), atol=1e-3)
    assert last["keypoint_scores"] == pytest.approx([0.9] * 17, abs=0.01)


def test_coco_describes_the_images_that_exist():
    """The poses have every second frame from frame 3 on, and the export rgb has every frame."""

    def export(video, *exports, **keys):
        keys |= {"page": False, "frames": {"first": 3}, "exports": ["coco", *exports]}
        extract_video(video, Path("out", Path(video).stem), keys)
        content = json.loads(Path("out", Path(video).stem, "pose.coco.json").read_text())
        points = np.reshape(content["annotations"][-1]["keypoints"], (17, 3))[:, :2]
        return [list(image.values()) for image in content["images"]], points

    write_clip("a.mkv", 8, fps=60)
    images, in_video = export("a.mkv")
    assert images == [[n, f"00000{n}.png", 288, 144] for n in (3, 5, 7)]
    for side in 144, 72:
        images, points = export("a.mkv", "denseflow", "rgb", max_side=side)
        names = {n: f"denseflow/img_0000{n - 3}.jpg" for n in (3, 5, 7)}
        assert images == [[n, name, side, side // 2] for n, name in names.items()]
        assert cv2.imread(f"out/a/{names[7]}").shape == (side // 2, side, 3)
        np.testing.assert_allclose(points + 0.5, (in_video + 0.5) * side / 288, atol=2e-3)
    shutil.copy("out/a/pose.coco.json", "scaled.json")
    estimator = {"keypoints": {"format": "coco", "file": "scaled.json"}}
    person = flowpose.video_poses("a.mkv", frames={"first": 3}, estimator=estimator)[1]
    np.testing.assert_allclose(person.joints_2d[-1, 2:4].mean(0), in_video[11:13].mean(0), atol=1)
    extract_video(
        "a.mkv", "out/a", {"frames": {"first": 3}, "exports": ["denseflow"], "page": False}
    )
    assert not Path("out/a/pose.coco.json").exists() and not list(Path("out").rglob("img_*"))

    Path("b").mkdir()
    for n, frame in enumerate(VideoFrames("a.mkv", range(8)), 5):
        cv2.imwrite(f"b/f{n}.BMP", frame)
    images, _ = export("b", "denseflow", "rgb", max_side=72, fps=60)
    assert images == [[n, f"f{n + 5}.BMP", 288, 144] for n in (3, 5, 7)]


def test_the_jpegs_have_the_size_and_the_bound_and_do_not_depend_on_other_exports(caplog):
    """At half the size, the motion is 1.5 px to the right and 0.5 px up."""
    caplog.set_level("INFO", "flowpose.status")
    keys = {"page": False, "exports": ["denseflow", "rgb"], "bound": 1, "max_side": 144}
    extract_video(write_clip("a.mkv", 5), "alone", keys | {"frames": {"first": 2}})
    more = {"exports": ["denseflow", "flo"], "bound": 9, "frames": {"first": 2}}
    extract_video("a.mkv", "both", keys | more)
    extract_video("a.mkv", "both", keys | {"frames": {"first": 2}})
    flows = flowpose.video_flow("a.mkv", frames={"first": 2}, max_side=144)
    flows.save("api/denseflow", "denseflow", bound=1)
    for axis, expected in ("x", 255), ("y", 64):
        files = (f"{name}/denseflow/flow_{axis}_00001.jpg" for name in ("alone", "both", "api"))
        alone, *others = (cv2.imread(file, -1) for file in files)
        assert alone.shape == (72, 144) and np.median(alone) == pytest.approx(expected, abs=4)
        np.testing.assert_array_equal(others, [alone] * 2)
    assert cv2.readOpticalFlow("both/flo/000002_000003.flo").shape == (144, 288, 2)
    table = pd.read_csv("alone/denseflow/pixels.csv")
    assert table[["width", "height", "bound", "dx"]].values.tolist() == [[144, 72, 1, 2]] * 2
    percent = 100 * table["clipped"].mean()
    assert percent > 90 and re.search(rf"{percent:.2f} %.*\b1 px", caplog.text)
    images = sorted(Path("alone/denseflow").glob("img_*"))
    frames = [cv2.resize(frame, (144, 72)) for frame in VideoFrames("a.mkv", range(2, 5))]
    assert [file.name for file in images] == [f"img_0000{t}.jpg" for t in range(3)]
    decoded = np.array([cv2.imread(str(file), cv2.IMREAD_COLOR_RGB) for file in images], float)
    assert np.abs(decoded - frames).mean() < 0.5 * np.abs(decoded[..., ::-1] - frames).mean()


def test_a_second_run_takes_only_the_new_changed_and_unfinished_clips(capsys):
    for name in "same", "changed", "unfinished", "removed":
        write_clip(f"clips/{name}.mkv")
    first = extract()
    take_events()
    assert extract(jobs=2).equals(first) and take_events() == []
    date = Path("clips/changed.mkv").stat().st_mtime_ns
    os.utime(write_clip("clips/changed.mkv", 7), ns=(date, date))
    shutil.move("clips/removed.mkv", "clips/new.mkv")
    Path("out/unfinished/people/1/pose.csv").unlink()
    extract()
    assert take_events() == ["MediaPipe", "changed", "new", "unfinished"]
    annotations = pickle.loads(Path("out/skeletons.pkl").read_bytes())["annotations"]
    lengths = {item["frame_dir"]: item["total_frames"] for item in annotations}
    assert lengths == {"changed": 7, "new": 6, "same": 6, "unfinished": 6}
    # New poses need no tracker, but the file of all skeletons no longer fits them.
    extract(heights=[1.5], exports=["bvh"])
    assert take_events() == list(lengths) and not Path("out/skeletons.pkl").exists()
    assert re.search(r"same: .*heights.*skeletons.npz", capsys.readouterr().err)


@pytest.mark.release
def test_a_run_that_fails_keeps_the_lists_and_the_wish_to_overwrite():
    clip = write_clip("clips/a.mkv")
    extract()
    content = Path("out/skeletons.pkl").read_bytes()
    clip.with_suffix(".dies").touch()
    extract_videos(list_videos("clips"), "out", {"exports": ["mmaction"]}, overwrite=True)
    assert Path("out/skeletons.pkl").read_bytes() == content
    clip.with_suffix(".dies").unlink()
    take_events()
    extract()
    assert take_events() == ["MediaPipe", "a"]


@pytest.mark.release
def test_a_worker_builds_a_model_once_and_a_run_notices_its_edit():
    Path("model").mkdir()
    Path("model/mine.py").write_text(MODEL)
    pose = {"model": "model/mine.py:build", "skeleton": "mediapipe33", "axes": "camera"}
    for name in "ab":
        write_clip(f"clips/{name}.mkv")
    for size in 1.0, 1.1:
        Path("model/sizes.py").write_text(f"size = {size}")
        assert extract(estimator={"pose": pose})["error"].tolist() == ["", ""]
        assert take_events()[-3:] == ["a", "b", "model"]
        joints = np.load("out/b/people/1/pose.npz")["joints_3d_before"]
        assert np.ptp(joints[0, :3, 1]) == pytest.approx(0.8 * size)


def test_a_wrong_setting_or_a_table_of_the_user_stops_the_run_before_any_clip():
    write_clip("clips/a.mkv")
    with pytest.raises(flowpose.InputError, match=r"bound: .*denseflow"):
        extract(bound=5)
    Path("out").mkdir()
    Path("out/videos.csv").write_text("mine")
    with pytest.raises(flowpose.InputError, match=r"videos\.csv: "):
        extract()
    assert take_events() == []


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ({"flow": {"crop_area_px": 20_000}}, False),
        ({"estimator": {"pose": {"format": "none"}}}, False),
        ({"flow": {"iterations": 6}}, True),
        ({"estimator": {"pose": {"model": "my.py:build"}}}, True),
        ({"detector": "my.py:build"}, True),
    ],
)
def test_only_another_network_limits_the_workers(keys, expected):
    assert flowpose.settings.ExtractionSettings.parse(keys).has_other_network == expected
