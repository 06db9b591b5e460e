"""Write the videos and configs of the wide benchmark into a folder."""

from collections.abc import Iterable
from itertools import cycle, islice
from pathlib import Path
from typing import Any

import av
import yaml

from flowpose.settings import DOWNLOADS
from flowpose.settings.parts import OWN_VIDEO_METHOD
from tools import ROOT

FPS = 30
# The sizes of the small input. No default was chosen at these sizes.
N_FRAMES, LONG_SIDE_PX = 20, 912
N_CLIPS, N_CLIP_FRAMES = 2, 10
N_PLANNED = 300
# The paper's method at its own rate, with a short training.
PAPER_FRAMES, PAPER_STEPS = {"first": 0, "rate": 10, "max_side": 320}, 10
KEYPOINTS = {"format": "coco", "file": "api/pose.coco.json"}

# The size at which the published times were measured.
_CROP = {"frames": {"max_side": 320}}
_PAPER = {"algorithm": "paper", "flow": "raft-int8"}
_CONFIGS: dict[str, dict[str, Any]] = {
    "video": {"videos": "clip.mp4", **_CROP},
    "estimates": {
        "dataset": "estimates",
        "videos": "clip.mp4",
        "estimators": {"mine": {"pose": {"format": "none"}, "keypoints": KEYPOINTS}},
        "follow": "mine",
        **_CROP,
        "methods": [{"estimator": "mine"} | OWN_VIDEO_METHOD],
    },
    "estimator": {"estimator": {"pose": {"format": "none"}, "keypoints": KEYPOINTS}},
    "scores": {"videos": "clip.mp4", "truth": KEYPOINTS, **_CROP},
    "paper": {
        "dataset": "paper",
        "videos": "clip.mp4",
        "frames": PAPER_FRAMES,
        "finetunings": {"fast": {"max_steps": PAPER_STEPS}},
        "methods": [_PAPER],
    },
    # Whole frames, stored as in config/h36m.yaml.
    "whole": {
        "dataset": "whole",
        "videos": "clip.mp4",
        "truth": KEYPOINTS,
        "crop": None,
        "frames": {"first": 0, "step": 1, "max_side": None, "jpeg": True},
        "flow_step_px": "1/16",
        "methods": [{"algorithm": "initial", "flow": "dis"}],
    },
    "extract": {"extract": {"videos": "clips", "out": "shards", "shards": 2, "page": False}},
    "plan": {"dataset": "plan", "videos": "many", "methods": [_PAPER], **_CROP},
}
# The paper's method with one further learning rate.
_RATES = {"max_steps": PAPER_STEPS, "learning_rate": [2.5e-4, 1e-3]}
_CONFIGS["sweep"] = _CONFIGS["paper"] | {"finetunings": {"fast": _RATES}}
# As many jobs as the paper's method has for each sequence, with nothing to decide.
_BARE_SNAKEFILE = """
rule all:
    input: expand("bare/{{n}}", n=range({n_jobs}))
rule job:
    output: "bare/{{n}}"
    shell: "touch {{output}}"
"""
_JOBS_PER_SEQUENCE = 16


def write_inputs(folder: Path, video: Path, scale: int) -> None:
    """Fill a new folder with all inputs.

    Args:
        folder: The folder to create, in which the programs then run.
        video: A real video of a person. It is played forth and back to reach the length.
        scale: How many times as long as the small input each input is.
    """
    for name in "clips", "many", "api", "resources":
        (folder / name).mkdir(parents=True)
    (folder / DOWNLOADS).symlink_to(ROOT / DOWNLOADS)
    frames = _read_frames(video, N_FRAMES * scale)
    _write_video(folder / "clip.mp4", islice(cycle(frames + frames[-2:0:-1]), N_FRAMES * scale))
    for n in range(N_CLIPS * scale):
        _write_video(folder / f"clips/{n}.mp4", islice(cycle(frames), n, n + N_CLIP_FRAMES))
    for n in range(N_PLANNED * scale):
        (folder / f"many/{n}.mp4").hardlink_to(folder / "clips/0.mp4")
    for name, config in _CONFIGS.items():
        (folder / f"{name}.yaml").write_text(yaml.safe_dump(config), "utf-8")
    n_jobs = _JOBS_PER_SEQUENCE * N_PLANNED * scale
    (folder / "bare.smk").write_text(_BARE_SNAKEFILE.format(n_jobs=n_jobs), "utf-8")


def _read_frames(video: Path, count: int) -> list[av.VideoFrame]:
    """Decode up to `count` frames at about `FPS`, and scale them to `LONG_SIDE_PX`."""
    with av.open(str(video)) as file:
        stream = file.streams.video[0]
        step = max(1, round((stream.average_rate or FPS) / FPS))
        size = stream.codec_context.width, stream.codec_context.height
        scale = LONG_SIDE_PX / max(size)
        width, height = (2 * round(side * scale / 2) for side in size)
        frames = islice(file.decode(stream), 0, count * step, step)
        return [frame.reformat(width, height, "yuv420p") for frame in frames]


def _write_video(path: Path, frames: Iterable[av.VideoFrame]) -> None:
    """Encode frames as H.264."""
    with av.open(str(path), "w") as file:
        stream = file.add_stream("libx264", FPS, {"preset": "veryfast"})
        codec = stream.codec_context
        for frame in frames:
            if not codec.is_open:
                codec.width, codec.height = frame.width, frame.height
            # A new frame has no timestamp and no type yet, which the encoder then chooses.
            file.mux(stream.encode(av.VideoFrame.from_ndarray(frame.to_ndarray(), "yuv420p")))
        file.mux(stream.encode())
