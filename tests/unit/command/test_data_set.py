"""A tree of videos: what the workers do and skip, and the exports for data sets."""

import json
import os
import re
import shutil
from pathlib import Path

import cv2
import numpy as np
import pandas as pd
import pytest
from click.testing import CliRunner
from spot_clips import MOTION, extract_spots, load_spots, take_events, write_clip

import flowpose
from flowpose.__main__ import command
from flowpose.frames.video.source import VideoFrames
from flowpose.steps import extract_video, extract_videos, list_videos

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
    monkeypatch.setattr("flowpose.command.videos._extract_clip", extract_spots)
    monkeypatch.setattr("flowpose.api.clip.MediaPipe", load_spots)
    monkeypatch.setattr("flowpose.api.clip.locate_file", lambda _: __file__)


@pytest.fixture(autouse=True)
def spots(tmp_path, monkeypatch):
    use_spots(monkeypatch, tmp_path)


def extract(**keys):
    return extract_videos(list_videos("clips"), "out", {"jobs": 1, "exports": ["coco"]} | keys)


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
        arguments = "clips -o out --export denseflow --jobs 1"
        assert CliRunner().invoke(command, arguments, standalone_mode=False).return_value == 1
        return Path("out").absolute()


@pytest.mark.slow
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
    assert {file.name for file in out.rglob("*.h*") if "refined" not in file.parts} == {
        "tracks.h5",
        "tracks.h5.json",
    }


@pytest.mark.slow
def test_the_jpegs_have_the_true_motion_of_every_pair(out):
    for name, n_pairs in ("train/golf/a", 7), ("train/high_jump/-a(1)", 5), ("val/golf/a", 9):
        files = (sorted((out / name).glob(f"denseflow/flow_{axis}_*.jpg")) for axis in "xy")
        grey = np.stack([[cv2.imread(file, -1) for file in own] for own in files], axis=-1)
        assert grey.shape == (n_pairs, 144, 288, 2)
        assert np.abs(grey / 255 * 40 - 20 - MOTION)[:, 16:-16, 16:-16].mean() < 0.15


@pytest.mark.slow
def test_coco_names_the_images_of_the_frames_that_have_a_pose():
    """The poses have every second frame from frame 3 on."""

    def list_images(video, **keys):
        keys |= {"page": False, "frames": {"first": 3}, "exports": ["coco"]}
        extract_video(video, Path("out", Path(video).stem), keys)
        content = json.loads(Path("out", Path(video).stem, "pose.coco.json").read_text())
        return [list(image.values()) for image in content["images"]]

    write_clip("a.mkv", 8, fps=60)
    assert list_images("a.mkv") == [[n, f"00000{n}.png", 288, 144] for n in (3, 5, 7)]
    Path("b").mkdir()
    for n, frame in enumerate(VideoFrames("a.mkv", range(8)), 5):
        cv2.imwrite(f"b/f{n}.BMP", frame)
    assert list_images("b", fps=60) == [[n, f"f{n + 5}.BMP", 288, 144] for n in (3, 5, 7)]


@pytest.mark.slow
def test_the_jpegs_have_the_size_and_the_bound_and_do_not_depend_on_other_exports(caplog):
    """At half the size, the motion is 1.5 px to the right and 0.5 px up."""
    caplog.set_level("INFO", "flowpose.status")
    keys = {"page": False, "exports": ["denseflow"], "bound": 1, "max_side": 144}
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


@pytest.mark.slow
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
    table = extract()
    assert take_events() == ["MediaPipe", "changed", "new", "unfinished"]
    lengths = dict(table[["name", "frames"]].values)
    assert lengths == {"changed": 7, "new": 6, "same": 6, "unfinished": 6}
    # New poses need no tracker, but the earlier export no longer fits them.
    extract(heights=[1.5], exports=["bvh"])
    assert take_events() == list(lengths) and not list(Path("out").glob("same/*.coco.json"))
    assert re.search(r"same: .*heights.*pose.coco.json", capsys.readouterr().err)


@pytest.mark.release
def test_a_run_that_fails_keeps_the_results_and_the_wish_to_overwrite():
    clip = write_clip("clips/a.mkv")
    extract()
    content = Path("out/a/pose.coco.json").read_bytes()
    clip.with_suffix(".dies").touch()
    extract_videos(list_videos("clips"), "out", {"exports": ["coco"]}, overwrite=True)
    assert Path("out/a/pose.coco.json").read_bytes() == content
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
