"""All exports of a pose have the same gaps, and their text does not depend on the system."""

import builtins
import io
import json
from dataclasses import replace

import ezc3d
import numpy as np
import pandas as pd
import pytest
from pose_files import HEADER
from puppet import changed, filmed, squats

from flowpose.exports.flow_formats import export_flow
from flowpose.geometry.skeletons import BODY_25, COCO_17, WITH_FEET

WRIST = WITH_FEET.index["l_wrist"]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("step", "fps", "clock_hz"),
    [(1, 30, 30), (2, 60, 60), (2, 60000 / 1001, 1000), (3, 90, 1000), (4, 120, 600)],
)
def test_an_unseen_joint_is_missing_in_the_same_frames(tmp_path, step, fps, clock_hz):
    """The wrist is unseen in the rows 0, 10 to 12, and 20. The container rounds the times."""
    person = filmed(*squats(1))
    index = 7 + step * person.header.index
    video = replace(person.header.video, n_frames=int(index[-1]) + 1)
    time = np.round(index / fps * clock_hz) / clock_hz
    person = changed(person, header=replace(person.header, index=index, time=time, video=video))
    person.seen[[0, 10, 11, 12, 20], WRIST] = False
    for name in "pose.trc", "pose.c3d", "pose.coco.json", "pose.csv", "openpose":
        person.save(tmp_path / name)
    # A skipped frame is missing if the frame of the pose before or after it is.
    unseen, frames = index[[0, 10, 11, 12, 20]], np.arange(7, index[-1] + 1)
    expected = [frame for frame in frames if np.abs(unseen - frame).min() < step]

    trc = np.loadtxt(tmp_path / "pose.trc", skiprows=6)
    assert (trc[np.isnan(trc[:, 2 + 3 * WRIST]), 0] - 1).tolist() == expected
    points = ezc3d.c3d(str(tmp_path / "pose.c3d"))["data"]["points"]
    assert frames[np.isnan(points[0, WRIST])].tolist() == expected
    files = sorted((tmp_path / "openpose").iterdir())[7:]
    rows = np.array([json.loads(f.read_text())["people"][0]["pose_keypoints_2d"] for f in files])
    assert frames[rows[:, 3 * BODY_25.index["l_wrist"] + 2] == 0].tolist() == expected

    # These two have no skipped frames.
    coco = json.loads((tmp_path / "pose.coco.json").read_text())["annotations"]
    flag = 3 * COCO_17.index["l_wrist"] + 2
    assert [item["image_id"] for item in coco if not item["keypoints"][flag]] == unseen.tolist()
    table = pd.read_csv(tmp_path / "pose.csv").query("joint == 'l_wrist' and seen == 0")
    assert table["frame"].tolist() == unseen.tolist()


@pytest.mark.slow
def test_the_defaults_of_windows_do_not_reach_the_text(tmp_path, monkeypatch):
    person, real_open = filmed(*squats(1)), io.open

    def open_like_windows(file, mode="r", buffering=-1, encoding=None, errors=None, newline=None):
        if "b" not in mode:
            # Unlike a code page of Windows, UTF-16 also changes the bytes of plain ASCII.
            encoding = "utf-16" if encoding in (None, "locale") else encoding
            newline = "\r\n" if newline is None else newline
        return real_open(file, mode, buffering, encoding, errors, newline)

    def export(folder):
        for name in "pose.csv", "openpose":
            person.save(folder / name)
        export_flow(folder / "flo", [np.zeros((4, 4, 2), np.float32)], HEADER, "flo")
        return {file.name: file.read_bytes() for file in folder.rglob("*.*")}

    expected = export(tmp_path / "linux")
    for module in io, builtins:
        monkeypatch.setattr(module, "open", open_like_windows)
    assert export(tmp_path / "windows") == expected
