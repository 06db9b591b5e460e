"""The flows that are compared. All have the video's size, and every pair has one."""

import hashlib
import time
from collections.abc import Callable
from functools import partial
from typing import NamedTuple

import numpy as np
from jaxtyping import Float, UInt8

import flowpose
from benchmarks.wild.clips import RESULTS
from flowpose.api.networks import load_estimator
from flowpose.flow.dis import search_flow
from flowpose.geometry.frames import CropTransform
from flowpose.guided.adaptation.crops import convert_flow
from flowpose.settings.parts import FLOWS
from planning.code_digest import digest_modules
from planning.networks import digest_library_code

RAFT = "the large RAFT"
# The keywords of `video_flow` in each row.
OWN_ROWS = {
    "flowpose": {},
    "control: without the pose's motion": {"flow": {"model": "dis", "use_pose_motion": False}},
    "control: without any pose": {"people": 0},
}
# As torchvision runs it.
_RAFT = flowpose.settings.FlowSettings(iterations=12, precision="float32")
# As in config/h36m_fast.yaml.
_PAPER_FLOW = flowpose.settings.FlowSettings(**FLOWS["raft-int8"])
_PAPER_STAGES = ("estimate_flow", "finetune", "estimate_finetuned_flow", "refine_pose_paper")

Video = UInt8[np.ndarray, "T H W 3"]


class TimedFlows(NamedTuple):
    """Flows in px, and the processor time that they took, s."""

    flows: Float[np.ndarray, "n H W 2"]
    seconds: float


def choose_pairs(video: Video) -> range:
    """Choose the pairs that are scored. RAFT would take too long for all."""
    return range(2, len(video) - 1, 6)


def estimate_flows(
    video: Video, fps: int, clip: flowpose.Clip | None, tracking_s: float
) -> dict[str, TimedFlows]:
    """Run each method. Outside a person's crop or track, the paper's flow is that of DIS.

    Args:
        clip: Person 1, or None if nobody was found.
        tracking_s: The processor time that it took to find the people.

    Returns:
        The flows of the chosen pairs, with the time for one pair, by the names of the methods.
    """
    pairs = choose_pairs(video)
    dis = _time(lambda: [search_flow(video[t], video[t + 1]) for t in pairs])
    results = {
        name: TimedFlows(flows, seconds / len(pairs))
        for name, (flows, seconds) in {"DIS": dis, RAFT: run_raft(video, pairs)}.items()
    }
    methods = {
        "the paper's method (fast)": _run_paper,
        "control: its RAFT before the finetuning": _run_initial_raft,
    }
    for name, run in methods.items():
        flows, seconds = dis.flows, 0.0
        if clip is not None:
            in_crop, seconds = run(clip)
            flows = _paste(clip, in_crop, pairs, dis.flows)
        per_pair_s = results["DIS"].seconds + (tracking_s + seconds) / (len(video) - 1)
        results[name] = TimedFlows(flows, per_pair_s)
    for name, keys in OWN_ROWS.items():
        flows, seconds = _time(partial(flowpose.video_flow, video, fps=fps, **keys))
        results[name] = TimedFlows(flows[pairs], seconds / len(flows))
    return results


def _paste(clip: flowpose.Clip, flows: np.ndarray, pairs: range, whole: np.ndarray) -> np.ndarray:
    """Paste the flows of a person's frames into those of the whole image."""
    header, whole = clip.header, whole.copy()
    video = CropTransform((0, 0, *header.video.size))
    for frame, flow in zip(pairs, whole, strict=True):
        if frame in header.frame_range[:-1]:
            t = header.frame_range.index(frame)
            x, y, width, height = header.crop.at(t).box
            inner = convert_flow(
                flows[t], (header.crop.at(t), header.crop.at(t + 1)), (video, video)
            )
            flow[y : y + height, x : x + width] = inner[y : y + height, x : x + width]
    return whole


def run_raft(video: Video, pairs: range) -> TimedFlows:
    with load_estimator(_RAFT, None, "cpu") as raft:
        return _time_or_load(
            lambda: [raft.estimate_forward(*map(raft.encode, video[t : t + 2])) for t in pairs],
            [video, pairs, _RAFT, digest_library_code(_RAFT, uses_conda=False)],
        )


def _run_initial_raft(clip: flowpose.Clip) -> TimedFlows:
    return _time_or_load(
        lambda: flowpose.steps.estimate_flow(clip, flow=_PAPER_FLOW, device="cpu"),
        [*clip.frames, _PAPER_FLOW, digest_library_code(_PAPER_FLOW, uses_conda=False)],
    )


def _run_paper(clip: flowpose.Clip) -> TimedFlows:
    arrays = [*clip.frames, clip.pose.joints_3d, clip.pose.joints_2d, clip.keypoints.confidence]
    settings = [
        _PAPER_FLOW,
        flowpose.settings.FinetuningSettings(),
        flowpose.settings.PaperSettings(),
    ]
    code = digest_modules(*(f"flowpose.stages.{name}" for name in _PAPER_STAGES))
    return _time_or_load(
        lambda: flowpose.bootstrap(clip, flow=_PAPER_FLOW, device="cpu").flows[-1],
        [*arrays, *settings, code, digest_library_code(_PAPER_FLOW, uses_conda=False)],
    )


def _time(estimate: Callable) -> TimedFlows:
    start = time.process_time()
    return TimedFlows(np.asarray(estimate()), time.process_time() - start)


def _time_or_load(estimate: Callable, inputs: list) -> TimedFlows:
    """Reuse the flows and the time of an earlier run with the same inputs."""
    digest = hashlib.sha256()
    for item in inputs:
        digest.update(item.tobytes() if isinstance(item, np.ndarray) else repr(item).encode())
    file = RESULTS / "cache" / f"{digest.hexdigest()[:16]}.npz"
    if not file.exists():
        file.parent.mkdir(parents=True, exist_ok=True)
        np.savez(unfinished := file.with_suffix(".part.npz"), **_time(estimate)._asdict())
        unfinished.rename(file)
    with np.load(file) as stored:
        return TimedFlows(stored["flows"], float(stored["seconds"]))
