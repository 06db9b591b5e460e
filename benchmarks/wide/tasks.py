"""The features of the wide benchmark, in the order in which they run in one folder.

A feature finds the results of the earlier ones, as it would for a user who asks for one more file.
"""

import sys
from typing import NamedTuple

from tools import ROOT

Program = list[str]
INTERFACES = ("command", "API", "workflow")


class Task(NamedTuple):
    """A feature, with the program of each interface that offers it, and its named floor."""

    name: str
    command: Program | None
    api: Program | None
    workflow: Program | None
    floor: tuple[str, Program] | None = None


def _command(*words: str) -> Program:
    return [sys.executable, "-m", "flowpose", *words]


def _call(*words: str) -> Program:
    return [sys.executable, "-m", "benchmarks.wide.calls", *words]


def _pair_work(function: str) -> Program:
    module = "benchmarks.wide.pair_work"
    return [sys.executable, "-m", module, function, "results/whole/clip", "mediapipe", "dis"]


def _snakemake(*words: str) -> Program:
    return [sys.executable, "-m", "snakemake", "--cores", "1", *words]


def _workflow(config: str, *words: str) -> Program:
    return _snakemake(*words, "-s", str(ROOT / "Snakefile"), "--configfile", f"{config}.yaml")


def _export(option: str, file: str, folder: str = "") -> Task:
    """Make the task of an export, which is in `folder` of the workflow's results."""
    return Task(
        f"export {option}",
        _command(*_POSES, "--export", option),
        _call("export", file),
        _workflow("video", f"results/video/clip/{folder}{file}"),
    )


_POSES = "clip.mp4", "--no-page", "-o", "out"
_WORKFLOW_POSES = _workflow("video", "results/video/clip/pose.npz")
_DECODING = "decoding", _call("decode")
_LANDMARKS = "the landmark network", _call("run_landmark_network")
_DIS = "DIS", _call("run_dis")
_PAIR_WORK = {
    "scoring them": "score",
    "refining their pose": "refine",
    "writing their flows": "write",
    "loading their training steps": "load",
}

TASKS = [
    Task("poses", _command(*_POSES), _call("find_poses"), _WORKFLOW_POSES, _LANDMARKS),
    Task("nothing changed", _command(*_POSES), None, _WORKFLOW_POSES),
    _export("flo", "flo", "flow/")._replace(name="guided flow, as flo", floor=_DIS),
    _export("kitti", "kitti", "flow/"),
    _export("denseflow", "denseflow")._replace(workflow=None),
    Task(
        "page",
        _command("clip.mp4", "-o", "out"),
        _call("export", "page.html"),
        _workflow("video", "results/video/clip/page.html"),
        _DECODING,
    ),
    *(_export(name, f"pose.{name}") for name in ("bvh", "glb", "trc", "c3d")),
    _export("openpose", "openpose"),
    _export("coco", "pose.coco.json"),
    _export("overlay", "overlay.mp4")._replace(floor=_DECODING),
    Task(
        "own keypoints",
        _command("clip.mp4", "--no-page", "-o", "lifted", "--config", "estimator.yaml"),
        _call("lift_keypoints"),
        _workflow("estimates", "results/estimates/clip/pose.npz"),
        _DECODING,
    ),
    Task("scores", None, _call("score"), _workflow("scores", "results/table.csv")),
    Task(
        "the paper's method",
        None,
        _call("bootstrap"),
        _workflow("paper", "results/table.csv"),
        ("torchvision's RAFT, untrained", _call("run_raft")),
    ),
    Task("`flowpose.load`", None, _call("load"), None),
    Task(
        "a row of own arrays",
        None,
        _call("score_arrays", "with_method"),
        None,
        ("`evaluate`", _call("score_arrays", "evaluate")),
    ),
    Task("a sweep's further value", None, None, _workflow("sweep", "results/paper/sweep.png")),
    Task("DIS on uncropped frames", None, None, _workflow("whole", "results/table.csv"), _DIS),
    *(
        Task(name, None, _pair_work(function), None, ("reading the flows", _pair_work("read")))
        for name, function in _PAIR_WORK.items()
    ),
    Task(
        "data set",
        _command("clips", "--no-page", "-o", "data-set"),
        _call("extract"),
        _workflow("extract", "extract"),
        ("the landmark network", _call("run_landmark_network", "clips/*.mp4")),
    ),
    Task(
        "dry run",
        None,
        None,
        _workflow("plan", "results/table.csv", "--dry-run"),
        ("as many empty jobs", _snakemake("--dry-run", "-s", "bare.smk")),
    ),
]
# The features that others build on.
NEEDED = ("poses", "export coco")
