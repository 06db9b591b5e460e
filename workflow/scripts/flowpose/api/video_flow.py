"""The optical flow of a whole video, in one call."""

import logging
import math
from collections.abc import Iterator, Sequence
from contextlib import closing
from dataclasses import replace
from numbers import Integral
from typing import Literal

from numpy.typing import ArrayLike

from flowpose._utils.resources import count_cores, measure_free_memory
from flowpose.api.arrays import parse_source
from flowpose.api.clip import make_progress_bar
from flowpose.api.flows import FlowSource, OpticalFlow
from flowpose.api.networks import check_device, count_threads, list_network_files, load_estimator
from flowpose.api.pose_result import VideoPoses
from flowpose.api.poses import estimate_poses, plan_poses
from flowpose.api.settings import FlowLike, Keys, list_keys, parse_flow, parse_selection
from flowpose.arrays import File
from flowpose.errors import check, format_count
from flowpose.flow.networks.opening import Device, Module
from flowpose.flow.shots import find_cuts
from flowpose.geometry.frames import CropTransform, FramesHeader
from flowpose.guided.adapt_flow import GuidedFlow
from flowpose.io.storage.atomic import hash_file
from flowpose.io.video.frame_selection import MIN_FRAMES, check_crop, select_indices
from flowpose.io.video.snapshot import Snapshot
from flowpose.settings import ExtractionSettings, FlowSettings, FrameSettings, VideoSettings
from flowpose.settings.extraction import PeopleSettings, only_guides
from flowpose.settings.parts import WORKING_SIDE_PX
from flowpose.types.flow import FlowResult

# The memory of a pair while it is computed: for the crops, and for each px of a frame. The pairs
# get this fraction of the free memory.
_PAIR_BYTES, _PAIR_BYTES_PER_PX, _MEMORY_FRACTION = 100e6, 300, 0.5


def video_flow(
    video: File | ArrayLike,
    *,
    people: VideoPoses | int | None = None,
    frames: FrameSettings | Keys | None = None,
    cuts: Sequence[int] | Literal["auto"] = "auto",
    fps: float | None = None,
    rotate: int = 0,
    max_side: int | None = WORKING_SIDE_PX,
    flow: FlowLike = "dis",
    network: Module | None = None,
    device: Device = "auto",
    jobs: int | None = None,
) -> OpticalFlow:
    """Estimate the optical flow from each frame of a video to the next, in px of the video.

    The flows are computed when you read them. Frames in memory and a `network` are copied now.
    If a file changes later, reading raises an InputError.

    Args:
        video: A video file, a folder of images, or frames; see `video_poses`.
        people: The result of `video_poses`, whose poses guide the flow. Otherwise, that
            function is called with this `people`. 0 looks for nobody, which is faster.
        frames: Which are used, such as `{"start": 2.5, "end": 7, "step": 2}`. By default, all are.
        cuts: See `video_poses`. If `people` is its result, the flow has the cuts of that call.
        fps: The frame rate of images or of a slow motion, Hz. By default, it is that of `people`.
        rotate: See `video_poses`. If `people` is its result, the flow has its rotation.
        max_side: A larger video is scaled down to this for the computation, px. None never does.
        flow: The initial flow; see `estimate_flow`. That of a network changes only around people.
        network: Any flow network in its place; see `estimate_flow`.
        device: Where a network runs.
        jobs: How many pairs are computed at the same time. By default, this follows from the
            cores and the free memory. A network shares each pair among the cores instead.

    Returns:
        The flows. Every pair has one, also without a pose. A pose needs three frames. Across a
        cut, the flow is zero.

    Raises:
        InputError: A setting is not valid or has no effect, the people are of another video, or
            the video is missing, damaged or a single frame.

    Examples:
        >>> flows = flowpose.video_flow(video, frames={"end": 0.1}, max_side=320)
        >>> len(flows), flows[0].shape
        (5, (1920, 1080, 2))
    """
    settings = parse_video_flow(flow, network, jobs)
    check_device(device, is_used=settings.is_network)
    keys = ExtractionSettings.parse({"max_side": max_side, "jobs": jobs})
    video_settings = VideoSettings.parse({"fps": fps, "rotate": rotate, "cuts": cuts})
    max_side, fps, poses = keys.max_side, video_settings.fps, None
    if isinstance(people, VideoPoses):
        snapshot, poses = people.video, people
        problem, remedy = "video_poses was called with another value", "leave this argument out"
        check(fps in (None, snapshot.fps), "fps", problem, remedy)
        check(rotate in (0, snapshot.rotate), "rotate", problem, remedy)
        check(video_settings.cuts in ("auto", people.settings.cuts), "cuts", problem, remedy)
        video_settings = people.settings
        snapshot.check_unchanged()
        is_same = parse_source(video, snapshot.fps, snapshot.rotate).digest == snapshot.digest
        check(is_same, "people", "found in another video", "call video_poses with this video")
    else:
        problem = f"expected the result of video_poses or a number from 0, found {people!r:.60}"
        check(people is None or (isinstance(people, Integral) and people >= 0), "people", problem)
        needs_people = settings.crop_area_px or not settings.use_pose_motion
        problem = "crop_area_px and use_pose_motion have no effect without people"
        check(people != 0 or not needs_people, "flow", problem)
        snapshot = parse_source(video, fps, rotate)
        select_flow_frames(snapshot, frames, max_side)
        if people != 0:
            given = PeopleSettings(people=people, frames=frames, cuts=cuts, fps=fps, rotate=rotate)
            plan = plan_poses(given)
            if len(select_indices(plan.video.frames, snapshot.header.time)) >= MIN_FRAMES:
                poses = estimate_poses(snapshot, plan)
    header = select_flow_frames(snapshot, frames, max_side)
    header = header.with_cuts(_get_cuts(snapshot, header.frame_range, poses, video_settings))
    flows = make_lazy_flow(snapshot, header, poses, settings, device, keys.jobs, network)
    if poses and not flows.has_pose.any():
        logging.getLogger(__name__).warning("people: nobody has a pose in the frames of this flow")
    return flows


def _get_cuts(
    video: Snapshot, frames: range, poses: VideoPoses | None, settings: VideoSettings
) -> Sequence[int]:
    """Take the cuts of the poses, unless these frames reach beyond their part of the video."""
    if poses is not None and frames[0] in poses.span and frames[-1] in poses.span:
        return poses.header.video.cuts
    bar = make_progress_bar("Finding the shots")
    return find_cuts(video.source, frames, settings, threads=count_threads(), progress=bar)


def _count_jobs(header: FramesHeader, backward: bool) -> int:
    """Choose how many pairs are computed at the same time."""
    pair_bytes = (1 + backward) * _PAIR_BYTES + _PAIR_BYTES_PER_PX * math.prod(header.crop.size)
    return max(1, min(count_cores(), int(_MEMORY_FRACTION * measure_free_memory() / pair_bytes)))


def parse_video_flow(
    flow: FlowLike, network: Module | None = None, jobs: int | None = None
) -> FlowSettings:
    """Validate the keyword `flow` and its files, or raise an InputError."""
    keys = list_keys("flow", flow, FlowSettings)
    # In a study, the default model is RAFT. These keys alone should not switch to it.
    if only_guides(keys):
        keys = {"model": "dis", **keys}
    settings = parse_flow("flow", keys, network)
    remedy = "to limit the cores of a network, set OMP_NUM_THREADS"
    check(not (jobs and settings.is_network), "jobs", "no effect with a network", remedy)
    check(not settings.folder, "flow", "only a Clip or a study can start from a folder of flows")
    if network is None:
        list_network_files(settings)
    else:
        check(not keys.get("weights"), "flow.weights", "no effect, as network has its own weights")
        check(settings.precision != "int8", "flow.precision", "int8 needs weights from a file")
    return settings


def select_flow_frames(
    video: Snapshot, frames: FrameSettings | Keys | None, max_side: int | None
) -> FramesHeader:
    """Select the frames of a flow, and scale them down to a longer side in px.

    Raises:
        InputError: There are fewer than two, or they are tiny.
    """
    selection, whole = FrameSettings.parse({"first": 0} | parse_selection(frames)), video.header
    numbers, info = select_indices(selection, whole.time), whole.video
    length = f"{format_count(info.n_frames, 'frame')} in {whole.time[-1]:.1f} s"
    problem = f"the video has {length}, and the settings select {len(numbers)} of them"
    remedy = "a flow needs at least two frames: check the start, the end and the step"
    check(len(numbers) >= 2, video.source, problem, remedy)
    transform = CropTransform.from_video_size(info.size, None, None, max_side, info.aspect)
    check_crop(video.source, info.size, transform)
    return replace(whole.select(numbers), crop=transform)


def make_lazy_flow(
    video: Snapshot,
    header: FramesHeader,
    people: VideoPoses | None,
    settings: FlowSettings,
    device: Device,
    jobs: int | None,
    network: Module | None = None,
) -> OpticalFlow:
    """Prepare the guided flow of these frames. Each loop over it loads its own estimator."""
    poses = [(person.header, person.pose) for person in people.values()] if people else []
    stage = GuidedFlow(video.listed, header, poses, settings, fps=video.fps)
    hashes = {}
    if network is None:
        hashes = {file: hash_file(file) for file in list_network_files(settings)}
    else:
        from flowpose.flow.networks.weight_files import copy_module

        network = copy_module(network)

    def compute(pairs: range, backward: bool) -> Iterator[list[FlowResult]]:
        video.check_unchanged(header.frame_range[pairs.start : pairs.start + 2])
        for file, earlier in hashes.items():
            check(hash_file(file) == earlier, file, "the file has changed or moved", "start again")
        with load_estimator(settings, network, device, is_lazy=True) as estimator:
            if not settings.is_network:
                estimator.threads = jobs or _count_jobs(header, backward)
            with closing(stage.run(estimator, pairs, backward=backward)) as results:
                for t in make_progress_bar("Estimating the flow")(pairs):
                    # PyTorch must have the caller's settings again at each `yield`.
                    with estimator.activate():
                        result = next(results)
                    video.check_unchanged(header.frame_range[t : t + 2])
                    yield result

    keys = settings.model_dump(mode="json")
    source = FlowSource(video, header, compute, stage.has_pose, is_whole=True, settings=keys)
    return OpticalFlow(source)
