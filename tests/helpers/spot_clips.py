"""Small data sets, in which bright spots stand in for people."""

import os
import time
from pathlib import Path

import cv2
import numpy as np
from fake_mediapipe import FakeMediaPipe
from video_files import write_raw_video

# The whole image moves by this much in each frame: x and y, px.
MOTION = 3, -1
# Where the first person's hips begin.
START = 65.5, 75.5


def write_clip(path, n_frames=6, spans=((0, 99),), fps=30, height=144):
    """Write a clip with a person in each span of the frames. They are 130 px apart."""
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    noise = np.random.default_rng(0).integers(0, 90, (36, 72, 3), np.uint8)
    images = np.array([cv2.resize(noise, (288, 144))] * n_frames)
    for n, (start, stop) in enumerate(spans):
        images[start:stop, 70:82, 60 + 130 * n : 72 + 130 * n] = 255
    moved = [np.roll(image, np.multiply(t, MOTION), (1, 0)) for t, image in enumerate(images)]
    return write_raw_video(Path(path), np.array(moved)[:, :height], fps)


def note(event):
    with Path("events.txt").open("a") as file:
        print(event, file=file)


def take_events(folder="."):
    """List what the workers have done since the last call."""
    file = Path(folder, "events.txt")
    events = sorted(file.read_text().splitlines()) if file.exists() else []
    file.unlink(missing_ok=True)
    return events


def load_spots(*_):
    note("MediaPipe")
    return FakeMediaPipe()


def extract_spots(task):
    """Do a worker's task. It dies or waits if the clip has a file with that suffix beside it."""
    from flowpose.api import clip
    from flowpose.command import videos

    name, video, *_ = task
    note(name)
    if Path(video).with_suffix(".dies").exists():
        os.kill(os.getpid(), 9)
    if (waits := Path(video).with_suffix(".waits")).exists():
        waits.rename("waiting")
        time.sleep(600)
    clip.MediaPipe, clip.locate_file = load_spots, lambda _: __file__
    return videos._extract_clip(task)


def pretend_version(monkeypatch, version):
    """Let this process act as if it had been started after an update."""
    monkeypatch.setattr("flowpose.command.extraction.read_version", lambda: version)
    for module in "extraction", "finished", "videos", "table":
        monkeypatch.setattr(f"flowpose.command.{module}.VERSION", version)


def make_project(folder):
    """Make a project with six clips, a damaged one, and two shards."""
    from toy import new_project, use_spots

    keys = {"videos": "clips", "out": "out", "shards": 2, "exports": ["coco"], "jobs": 1}
    project = new_project(folder, {"extract": keys})
    use_spots(project)
    # As after the light installation.
    project.edit("workflow/scripts/planning/networks.py", 'require("torch"', 'require("no_torch"')
    file = "workflow/scripts/flowpose/command/videos.py"
    project.edit(file, "map_in_workers(_extract_clip", "map_in_workers(extract_spots")
    imports = f"sys.path.append({str(Path(__file__).parent)!r})\nfrom spot_clips import *\n"
    project.edit(file, "import sys\n", f"import sys\n{imports}")
    for n in range(6):
        write_clip(folder / f"clips/golf/{n}.mkv")
    (folder / "clips/golf/bad.avi").write_text("no video")
    return project
