"""Makes the runs of a history cheap: the library is imported once, and slow numerics are replaced.

The stand-ins are both refinements of the pose, and our flow on the crops. All three add a hash of
their arguments to their result, so that any stale input shows.
Nothing is flushed to the disk, and equal files of poses or code are parsed only once.

The rules, the planning, job.py, the scripts, the files, the finetuning with its fingerprint and
checkpoints, the scores and the tables are real.
"""

import hashlib
import os
import sys
from copy import deepcopy
from dataclasses import replace
from functools import cache
from importlib import import_module
from pathlib import Path

import numpy as np
from faulty_runs import forget_code
from forked_snakemake import forget_project


def prepare(scripts: Path) -> None:
    """Import the library from this copy of workflow/scripts, and put in the stand-ins."""
    forget_project()
    sys.path.insert(0, str(scripts))
    sys.dont_write_bytecode = False
    _cache_by_content("planning.code_digest", "_digest_module")
    _cache_by_content("flowpose.io.storage.pose_file", "read_initial_estimate")
    _cache_by_content("flowpose.io.storage.pose_file", "read_pose")
    _prepare_planning(scripts)
    import_module("flowpose.guided.refine_pose").refine_pose = _refine_pose
    import_module("flowpose.paper.refine_pose_paper").refine_pose_paper = _refine_pose_paper
    import_module("flowpose.guided.adapt_flow").GuidedFlow = _GuidedFlow
    provenance = import_module("flowpose.io.storage.provenance")
    provenance.get_software_versions = cache(provenance.get_software_versions)
    os.fsync = lambda _: None
    _note_trainings()


def _cache_by_content(module: str, name: str) -> None:
    """Make a function of files reuse its result if these have the same bytes as before."""
    function, results = getattr(import_module(module), name), {}

    def cached(*paths):
        key = tuple(hash(Path(path).read_bytes()) for path in paths)
        if key not in results:
            results[key] = function(*paths)
        return deepcopy(results[key])

    cached.cache_clear = getattr(function, "cache_clear", None)
    setattr(import_module(module), name, cached)


def _prepare_planning(scripts: Path) -> None:
    """Do once what would take half of each start of Snakemake."""
    import_module("planning.stage_settings")
    import_module("snakemake.cli").get_argument_parser()
    import_module("planning.configuration").Config.model_rebuild()
    # Its timers only serve a limit of 100 jobs per second, and pile up on a busy machine.
    scheduler = import_module("snakemake.scheduling.job_scheduler").JobScheduler
    scheduler._schedule_reevalutation = lambda *_: None
    for script in scripts.glob("stages/*.py"):
        import_module("planning.code_digest").digest_code(f"stages/{script.name}")
    forget_code()


def _hash(*values) -> int:
    parts = (x.tobytes() if isinstance(x, np.ndarray) else repr(x).encode() for x in values)
    return int.from_bytes(hashlib.sha256(b"".join(parts)).digest()[:8])


def _add_noise(array: np.ndarray, sigma: float, seed: int) -> np.ndarray:
    return array + np.random.default_rng(seed).normal(0, sigma, array.shape).astype(array.dtype)


def _refine_pose(initial, settings, *, height=None, flows=None, **_):
    pose, seed = initial.pose, _hash(initial.keypoints.joints_2d, settings, height, *(flows or ()))
    in_3d, in_2d = _add_noise(pose.joints_3d, 0.05, seed), _add_noise(pose.joints_2d, 1, seed)
    return replace(pose, joints_3d=in_3d, joints_2d=in_2d)


def _refine_pose_paper(initial, flows, settings, _):
    return _refine_pose(initial, settings, flows=flows)


class _GuidedFlow:
    def __init__(self, video, header, poses, settings, *, fps, initial, is_dis):
        from flowpose.frames.video.source import VideoFrames

        self.images, self.initial = list(VideoFrames(video, header.frame_range, fps)), initial
        keys = settings.use_pose_motion, settings.crop_area_px, settings.fusion, is_dis
        self.seed = _hash(poses[0][1].joints_3d, header.time, keys, *self.images)

    def run(self, estimator):
        probe = estimator.estimate_forward(*(image[::4, ::4].copy() for image in self.images[:2]))
        seed = _hash(self.seed, probe)
        return [[item._replace(flow=_add_noise(item.flow, 1, seed))] for item in self.initial]


def _note_trainings() -> None:
    """Each training that takes its last step adds a hash of its result to `trainings.txt`."""
    from flowpose.paper.training.checkpoints import CheckpointFile

    write = CheckpointFile.write

    def write_and_note(file, checkpoint) -> None:
        write(file, checkpoint)
        if not checkpoint.optimizer:
            weights = (value.numpy() for value in checkpoint.weights.values())
            with Path("trainings.txt").open("a") as notes:
                print(_hash(checkpoint.losses, *weights), file=notes)

    CheckpointFile.write = write_and_note
