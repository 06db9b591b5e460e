"""The flows that are compared. All have the video's size, and every pair has one."""

import hashlib
import time
from collections.abc import Callable
from typing import NamedTuple

import cv2
import numpy as np
import torch
from jaxtyping import Float, UInt8
from tqdm import tqdm

import flowpose
from benchmarks.wild.clips import RESULTS
from flowpose.api.networks import locate_file
from flowpose.flow.dis import search_flow
from flowpose.flow.networks.padding import locate_image, pad
from flowpose.geometry.crop_flow import convert_flow
from flowpose.geometry.frames import CropTransform
from flowpose.guided.adaptation.candidates import resize_flow
from flowpose.settings.parts import FLOWS
from planning.code_digest import digest_modules
from planning.networks import digest_library_code

DIS, RAFT, HALF_RAFT = "DIS", "RAFT", "RAFT at half the size"
PAPER, BEFORE_FINETUNING = "the paper's method, fast mode", "control: its RAFT without finetuning"
GUIDED, WITHOUT_POSE = "the guided method", "control: the guided without a pose"
# The rows of the table in docs/flow.md.
MAX_SIDES = {f"`max_side={side}`": side for side in (640, 427, 320)}
SMALL_VIDEO = "the default, on a video 240 px high"
# The default of torchvision.
_RAFT_ITERATIONS = 12
# As in config/h36m_fast.yaml.
_PAPER_FLOW = flowpose.settings.FlowSettings(**FLOWS["raft-int8"])
_PAPER_STAGES = (
    "flow.estimate_flow",
    "paper.finetune",
    "paper.estimate_finetuned_flow",
    "paper.refine_pose_paper",
)

Video = UInt8[np.ndarray, "T H W 3"]


class TimedFlows(NamedTuple):
    """Flows in px, and the processor time for one pair, s."""

    flows: Float[np.ndarray, "n H W 2"]
    seconds: float


def choose_pairs(video: Video) -> range:
    """Choose the pairs that are scored. RAFT would take too long for all."""
    return range(2, len(video) - 1, 6)


def estimate_pose(video: Video, fps: int, person: int) -> flowpose.Clip | None:
    """Track one person. The result is None if they are missed."""
    try:
        return flowpose.Clip.from_video(video, fps=fps, person=person)
    except flowpose.InputError as error:
        if "nobody" not in str(error):
            tqdm.write(f"A clip counts as missed: {error}")
        return None


def estimate_all_flows(video: Video, fps: int, pairs: range) -> dict[str, TimedFlows]:
    """Run every method of TAP-Vid's tables."""
    results = estimate_main_flows(video, fps, pairs) | estimate_smaller_flows(video, fps, pairs)
    start = time.process_time()
    clip = estimate_pose(video, fps, 1)
    tracking_s = (time.process_time() - start) / (len(video) - 1)
    return results | estimate_paper_flows(clip, pairs, results[DIS], tracking_s)


def estimate_main_flows(video: Video, fps: int, pairs: range) -> dict[str, TimedFlows]:
    """Run the guided method, its control and the two flows that it competes with."""
    return {
        DIS: _time(lambda: [search_flow(video[t], video[t + 1]) for t in pairs]),
        RAFT: run_raft(video, pairs),
        GUIDED: _run_guided(video, pairs, fps=fps),
        WITHOUT_POSE: _run_guided(video, pairs, fps=fps, people=0),
    }


def estimate_smaller_flows(video: Video, fps: int, pairs: range) -> dict[str, TimedFlows]:
    """Run RAFT and the guided method at smaller sizes."""
    results = {
        HALF_RAFT: run_at_half_size(run_raft, video, pairs),
        SMALL_VIDEO: run_at_half_size(_run_guided, video, pairs, fps=fps),
    }
    for name, side in MAX_SIDES.items():
        results[name] = _run_guided(video, pairs, fps=fps, max_side=side)
    return results


def estimate_paper_flows(
    clip: flowpose.Clip | None, pairs: range, dis: TimedFlows, tracking_s: float
) -> dict[str, TimedFlows]:
    """Run the paper's method and its control. Outside a person's crop or track, they keep DIS.

    Args:
        clip: Person 1, or None if nobody was found.
        tracking_s: The processor time that it took to find the people, for one pair.
    """
    results = {}
    for name, run in {PAPER: _run_paper, BEFORE_FINETUNING: _run_initial_raft}.items():
        flows, seconds = dis.flows, dis.seconds + tracking_s
        if clip is not None:
            in_crop = run(clip)
            flows = _paste(clip, in_crop.flows, pairs, dis.flows)
            seconds += in_crop.seconds * len(in_crop.flows) / (clip.header.video.n_frames - 1)
        results[name] = TimedFlows(flows, seconds)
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


def run_at_half_size(run: Callable, video: Video, pairs: range, **keys: int) -> TimedFlows:
    """Run a method on a halved video, and scale its flows up again."""
    size = video.shape[2] // 2, video.shape[1] // 2
    halved = np.array([cv2.resize(frame, size, interpolation=cv2.INTER_AREA) for frame in video])
    flows, seconds = run(halved, pairs, **keys)
    return TimedFlows(np.array([resize_flow(flow, video.shape[1:3]) for flow in flows]), seconds)


def _run_guided(video: Video, pairs: range, **keys: int) -> TimedFlows:
    """All pairs are computed, so that each has its share of the time for the poses."""
    flows, seconds = _time(lambda: flowpose.video_flow(video, **keys))
    return TimedFlows(flows[pairs], seconds)


def run_raft(video: Video, pairs: range) -> TimedFlows:
    """Call torchvision's RAFT itself, in float32. The library's estimator would stop early."""
    weights = flowpose.settings.FlowSettings().weights
    raft = flowpose.steps.load_raft(locate_file(weights))

    @torch.no_grad()
    def estimate(t: int) -> np.ndarray:
        padded = np.array([pad(video[t]), pad(video[t + 1])])
        images = torch.from_numpy(padded).permute(0, 3, 1, 2).contiguous() / 127.5 - 1
        (flow,) = raft(images[:1], images[1:], num_flow_updates=_RAFT_ITERATIONS)[-1]
        return flow.permute(1, 2, 0).numpy()[locate_image(video.shape[1:3])]

    return _time_or_load(
        lambda: [estimate(t) for t in pairs],
        [video, pairs, weights, _RAFT_ITERATIONS, torch.__version__],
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
    code = digest_modules(*(f"flowpose.{name}" for name in _PAPER_STAGES))
    return _time_or_load(
        lambda: flowpose.bootstrap(clip, flow=_PAPER_FLOW, device="cpu").flows[-1],
        [*arrays, *settings, code, digest_library_code(_PAPER_FLOW, uses_conda=False)],
    )


def _time(estimate: Callable) -> TimedFlows:
    start = time.process_time()
    flows = np.asarray(estimate())
    return TimedFlows(flows, (time.process_time() - start) / len(flows))


def _time_or_load(estimate: Callable, inputs: list) -> TimedFlows:
    """Reuse the flows and the time of an earlier run with the same inputs."""
    digest = hashlib.sha256()
    for item in inputs:
        digest.update(item.tobytes() if isinstance(item, np.ndarray) else repr(item).encode())
    file = RESULTS / "flows" / f"{digest.hexdigest()[:16]}.npz"
    if not file.exists():
        file.parent.mkdir(parents=True, exist_ok=True)
        np.savez(unfinished := file.with_suffix(".part.npz"), **_time(estimate)._asdict())
        unfinished.rename(file)
    with np.load(file) as stored:
        return TimedFlows(stored["flows"], float(stored["seconds"]))
