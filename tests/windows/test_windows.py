"""The installed command and the Python API on Windows, with the real tracker on a real clip.

`make test-windows` runs these tests under Wine, and the hosted CI runs them on Windows. They need
only pytest and `pip install .`. Their folder should be on another drive than the user's cache.

linux_angles.csv has the angles that Linux finds. After a change of the method, write it again:

    python tests/windows/test_windows.py
"""

import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

import cv2
import numpy as np
import pandas as pd
import pytest

import flowpose
from flowpose.frames.video.source import VideoFrames

pytestmark = pytest.mark.skipif(
    "FLOWPOSE_WINDOWS" not in os.environ, reason="left out, as it needs Windows: make test-windows"
)

LINUX_ANGLES = Path(__file__).with_name("linux_angles.csv")
# No code page of Windows has all these letters.
NAME = "Zoë 歩く"
FRAMES = {"end": 0.5, "step": 3}
EXPORTS = ["bvh", "glb", "trc", "c3d", "openpose", "coco", "overlay", "flo", "kitti", "denseflow"]
OPTIONS = [f"{NAME}.mp4", "--max-side=320", *(f"--{key}={n}" for key, n in FRAMES.items())]
OPTIONS += [f"--export={name}" for name in EXPORTS]
DATA_SET = ["clips", "--fps=20", "--jobs=2", "--export=denseflow"]
# This program gets a console of its own, and presses Ctrl-C in it as soon as a file exists.
PRESS_CTRL_C = """
import ctypes, os, signal, subprocess, sys, time
ctypes.windll.kernel32.SetConsoleCtrlHandler(None, False)
signal.signal(signal.SIGINT, lambda *_: None)
process = subprocess.Popen(sys.argv[2:], stdout=sys.stdout, stderr=sys.stderr)
while not os.path.exists(sys.argv[1]) and process.poll() is None:
    time.sleep(0.05)
os.kill(0, signal.CTRL_C_EVENT)
sys.exit(process.wait())
"""


def run(*arguments, status=0, **options):
    """Run a program, and return all that it has printed."""
    pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT}
    done = subprocess.run(arguments, **pipes, errors="replace", timeout=900, **options)
    assert done.returncode == status, done.stdout
    assert "Traceback" not in done.stdout, done.stdout
    return done.stdout


def list_dates(folder):
    files = (path for path in Path(folder).rglob("*") if ".flowpose" not in path.parts)
    return {path: path.stat().st_mtime_ns for path in files if path.is_file()}


@pytest.fixture(scope="module", autouse=True)
def folder(tmp_path_factory):
    """A working directory with the demo's video, on another drive than the cache if possible."""
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(tmp_path_factory.mktemp("Zoë"))
        shutil.copy(flowpose.steps.fetch_demo_video(), f"{NAME}.mp4")
        yield


@pytest.fixture(scope="module")
def out():
    """The results of the video, with every export."""
    run("flowpose", *OPTIONS)
    return Path("results", NAME)


def test_the_angles_are_those_of_linux_in_the_median(out):
    """Single angles can differ by many degrees, because the tracker amplifies rounding."""
    expected = pd.read_csv(LINUX_ANGLES, index_col=0)
    found = pd.read_csv(out / "people/1/angles.csv", index_col=0)[expected.columns]
    assert found.shape == expected.shape and found.notna().all(axis=None)
    assert np.median(np.abs(found.to_numpy() - expected.to_numpy())) < 2


def test_every_export_is_written_and_no_text_has_a_carriage_return(out):
    files = list(list_dates(out))
    suffixes = ".bvh .glb .trc .c3d .json .mp4 .flo .png .jpg .html .csv .npz .h5"
    assert {file.suffix for file in files} == set(suffixes.split())
    for file in files:
        if file.suffix in (".bvh", ".trc", ".json", ".html", ".csv"):
            assert "\r" not in file.read_bytes().decode(), file
    n_frames = len(pd.read_csv(LINUX_ANGLES))
    counts = [len(list(out.glob(name))) for name in ("flo/*.flo", "kitti/*.png", "denseflow/*_x_*")]
    assert counts == [n_frames - 1] * 3
    assert len(json.loads((out / "pose.coco.json").read_bytes())["annotations"]) == n_frames
    assert len(list(VideoFrames(out / "overlay.mp4", range(n_frames)))) == n_frames


def test_a_second_run_changes_nothing_even_if_a_result_is_open(out):
    before = list_dates(out)
    with (out / "people/1/angles.csv").open():
        run("flowpose", *OPTIONS)
    assert list_dates(out) == before


def test_an_open_result_stops_a_change_before_anything_is_deleted(out):
    """Python opens a file as Excel does: no other program may delete it."""
    before = list_dates(out)
    with (out / "people/1/angles.csv").open():
        text = run("flowpose", *OPTIONS, "--start=0.1", status=1)
    assert re.search(r"angles\.csv: .*Excel", text) and list_dates(out) == before


def test_a_data_set_continues_after_ctrl_c():
    frames = list(VideoFrames(f"{NAME}.mp4", range(0, 12, 3)))
    names = ["golf/a", "golf/b", "golf/c", "歩く/é"]
    for name in names:
        Path("clips", name).mkdir(parents=True)
        for t, frame in enumerate(frames):
            image = cv2.resize(frame[..., ::-1], (216, 384), interpolation=cv2.INTER_AREA)
            Path("clips", name, f"{t}.png").write_bytes(cv2.imencode(".png", image)[1])
    command = ["flowpose", *DATA_SET, "--out=set"]
    pressing = [sys.executable, "-c", PRESS_CTRL_C, "set/golf/a/.flowpose/summary"]
    text = run(*pressing, *command, status=130, creationflags=subprocess.CREATE_NO_WINDOW)
    assert "Interrupted" in text and not Path("set/videos.csv").exists()
    finished = list_dates("set/golf/a")

    run(*command)
    assert list_dates("set/golf/a") == finished
    lines = Path("set/videos.csv").read_bytes().decode().split("\n")
    assert [line.split(",")[0] for line in lines] == ["name", *names, ""]
    assert pd.read_csv("set/videos.csv")["people"].tolist() == [1] * 4


def test_the_python_api_gives_the_angles_of_the_command(out):
    people = flowpose.video_poses(f"{NAME}.mp4", frames=FRAMES)
    column = "left knee flexion"
    expected = pd.read_csv(out / "people/1/angles.csv")[column]
    np.testing.assert_allclose(people[1].angles[column], expected, atol=0.1)
    flows = flowpose.video_flow(f"{NAME}.mp4", people=people, frames=FRAMES, max_side=320)
    people.save(f"{NAME}.html", flows)
    assert NAME in Path(f"{NAME}.html").read_text("utf-8")


if __name__ == "__main__":
    with TemporaryDirectory() as results:
        settings = {"frames": FRAMES, "page": False}
        person = flowpose.steps.extract_video(flowpose.steps.fetch_demo_video(), results, settings)[
            1
        ]
    flexions = person.angles.filter(regex=r"(knee|hip|elbow) flexion$")
    flexions.to_csv(LINUX_ANGLES, float_format="%.2f", lineterminator="\n")
