"""Run and time the optical flow methods that `make results-wild` compares on real videos.

The methods are DIS, RAFT, the paper's method and the guided method, with their controls and smaller
variants. Each returns a flow of the video's full size for every requested frame pair. A pair is
named by the index of its first frame. The slow results of RAFT and of the paper's method are cached
in results/wild/flows.
"""

import hashlib
import time
from collections.abc import Callable
from typing import NamedTuple

import numpy as np
import torch
from jaxtyping import Float, UInt8
from tqdm import tqdm

import flowpose
from benchmarks.wild.clips import RESULTS
from flowpose.api.networks import locate_file
from flowpose.flow.networks.padding import locate_image, pad
from flowpose.geometry.crop_flow import convert_flow
from flowpose.geometry.frames import CropTransform
from flowpose.geometry.inverse_search import search_flow
from flowpose.settings.parts import FLOWS
from planning.code_digest import digest_modules
from planning.networks import digest_library_code

DIS, RAFT = "DIS", "RAFT"
PAPER, BEFORE_FINETUNING = "the paper's method, fast mode", "control: its RAFT without finetuning"
GUIDED, WITHOUT_POSE = "the guided method", "control: the guided without a pose"
# The rows of the table in docs/how-to/flow.md.
MAX_SIDES = {f"`max_side={side}`": side for side in (640, 427, 320)}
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
    """The optical flow that one method has estimated for some frame pairs, and its cost.

    Attributes:
        flows: The flow of each pair in pixels.
        seconds: The mean CPU time per frame pair.
    """

    flows: Float[np.ndarray, "n H W 2"]
    seconds: float


def estimate_pose(
    video: Video, fps: int, person: int, **frames: int | None
) -> flowpose.Clip | None:
    """Track one person in a video, and get their keypoints and their initial 3D pose.

    Args:
        video: The RGB frames.
        fps: The frame rate in Hz.
        person: The tracker's number of the person, counted from 1.
        **frames: Keys of the setting `frames` that differ from an own video's defaults.

    Returns:
        The person's frames and estimates, or None if the person is not found or flowpose rejects
        the input.
    """
    try:
        return flowpose.Clip.from_video(video, fps=fps, person=person, frames=frames)
    except flowpose.InputError as error:
        if "nobody" not in str(error):
            tqdm.write(f"A clip counts as missed: {error}")
        return None


def estimate_all_flows(video: Video, fps: int, pairs: range) -> dict[str, TimedFlows]:
    """Run and time every flow method that appears in the tables of TAP-Vid.

    Args:
        video: The RGB frames.
        fps: The frame rate in Hz.
        pairs: The index of the first frame of each pair whose flow is needed.

    Returns:
        The flows and the CPU time of each method, by its name in the tables.
    """
    results = {
        DIS: _time(lambda: [search_flow(video[t], video[t + 1]) for t in pairs]),
        RAFT: run_raft(video, pairs),
        GUIDED: _run_guided(video, pairs, fps=fps),
        WITHOUT_POSE: _run_guided(video, pairs, fps=fps, people=0),
    }
    for name, side in MAX_SIDES.items():
        results[name] = _run_guided(video, pairs, fps=fps, max_side=side)
    start = time.process_time()
    # The other methods see the whole resolution, so the crop is not scaled down either.
    clip = estimate_pose(video, fps, 1, max_side=None)
    tracking_s = (time.process_time() - start) / (len(video) - 1)
    return results | estimate_paper_flows(clip, pairs, results[DIS], tracking_s)


def estimate_paper_flows(
    clip: flowpose.Clip | None, pairs: range, dis: TimedFlows, tracking_s: float
) -> dict[str, TimedFlows]:
    """Run and time the paper's method in its fast mode, and its RAFT without the finetuning.

    Both see only a crop around one person. Outside that crop, and in frames without the person, the
    flow of DIS is used.

    Args:
        clip: The frames and estimates of person 1, or None if no person was found.
        pairs: The index of the first frame of each pair whose flow is needed.
        dis: The DIS flow of these pairs in the whole image.
        tracking_s: The CPU time that finding the person has taken, in seconds per frame pair.

    Returns:
        The flows and the CPU time of both methods, by their names in the tables. The times include
        DIS and the tracking.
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
    """Paste the flow of a person's crop into a copy of the flow of the whole image.

    Args:
        clip: The person's frames, which give the position of the crop.
        flows: The flow of all of the clip's frame pairs, in pixels of the crop.
        pairs: The video's index of the first frame of each flow in `whole`.
        whole: The flows of the whole image in pixels of the video, shape (n, H, W, 2).
    """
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


def _run_guided(video: Video, pairs: range, **keys: int) -> TimedFlows:
    """Run and time `flowpose.video_flow` with the keywords `keys`, and return some pairs' flows.

    All pairs of the video are computed, so that the time for the poses is spread over all of them.
    """
    flows, seconds = _time(lambda: flowpose.video_flow(video, **keys))
    return TimedFlows(flows[pairs], seconds)


def run_raft(video: Video, pairs: range) -> TimedFlows:
    """Run and time torchvision's RAFT directly, in float32 with 12 iterations.

    flowpose's own estimator is not used, because it would stop the iterations early. The result is
    cached on disk.

    Args:
        video: The RGB frames.
        pairs: The index of the first frame of each pair whose flow is needed.

    Returns:
        The flows of these pairs, and the CPU time per pair.
    """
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
    """Run and time the paper's RAFT without finetuning on a person's crop, or load the result."""
    return _time_or_load(
        lambda: flowpose.steps.estimate_flow(clip, flow=_PAPER_FLOW, device="cpu"),
        [*clip.frames, _PAPER_FLOW, digest_library_code(_PAPER_FLOW, uses_conda=False)],
    )


def _run_paper(clip: flowpose.Clip) -> TimedFlows:
    """Run and time the paper's method on a person's crop, or load the cached final flows."""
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
    """Call a function that returns flow fields, and measure its CPU time per field."""
    start = time.process_time()
    flows = np.asarray(estimate())
    return TimedFlows(flows, (time.process_time() - start) / len(flows))


def _time_or_load(estimate: Callable, inputs: list) -> TimedFlows:
    """Call and time a function that returns flow fields, or load the result of an earlier call.

    Args:
        estimate: The function, which takes no arguments.
        inputs: The arrays and settings on which the result depends. Their hash names the cache file
            in results/wild/flows.
    """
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
