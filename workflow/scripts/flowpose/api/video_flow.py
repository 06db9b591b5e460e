"""The function `video_flow`, which estimates the optical flow of a whole video.

The other functions here validate its settings, select the frames and set up the computation. The
command-line tool `flowpose` uses them, too.
"""

import logging
import math
from collections.abc import Iterator, Sequence
from contextlib import closing
from dataclasses import replace
from numbers import Integral
from typing import Literal

from numpy.typing import ArrayLike

from flowpose._utils.resources import count_cores, measure_free_memory
from flowpose.api.array_checks import parse_source
from flowpose.api.clip import make_progress_bar
from flowpose.api.flows import FlowSource, OpticalFlow, round_flows
from flowpose.api.kept_flows import KeptFlows
from flowpose.api.networks import (
    check_device,
    check_weights,
    count_threads,
    list_network_files,
    load_estimator,
)
from flowpose.api.pose_result import VideoPoses
from flowpose.api.poses import PoseEstimation, plan_poses
from flowpose.api.settings import FlowLike, Keys, list_keys, parse_flow, parse_selection
from flowpose.arrays import File, Size
from flowpose.doubts import add_doubts, collect_doubts
from flowpose.errors import check, format_count
from flowpose.flow.networks.opening import Device, Module
from flowpose.frames.cuts import find_cuts
from flowpose.frames.frame_selection import MIN_FRAMES, check_crop, select_indices
from flowpose.frames.video.snapshot import Snapshot
from flowpose.geometry.frames import CropTransform, FramesHeader
from flowpose.guided.adapt_flow import GuidedFlow
from flowpose.io.storage.hashes import hash_file
from flowpose.settings import ExtractionSettings, FlowSettings, FrameSettings, VideoSettings
from flowpose.settings.extraction import PeopleSettings, only_guides
from flowpose.settings.parts import WORKING_SIDE_PX
from flowpose.types.flow import FlowResult

# The memory that the flow of one pair of frames needs: a fixed amount for the crops of the people,
# and an amount for each pixel of a frame. Parallel pairs may fill this fraction of the free memory.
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
    trust_inputs: bool = False,
) -> OpticalFlow:
    """Estimate the dense optical flow from each frame of a video to the next.

    The function first estimates the poses of the people, and uses them to improve the flow on their
    bodies (docs/how-to/flow.md). The flows themselves are computed only when you read them, so a
    long video needs little memory. If you pass an array of frames or a `network`, they are copied,
    so you may modify them afterwards. If the video file changes later, reading a flow raises an
    InputError.

    Args:
        video: The path of a video file or of a folder of images, or the frames as an array or a
            tensor. Frames have the shape (T, H, W, 3) in RGB, or (T, H, W) if they are grey. Their
            values are from 0 to 255, or are floats from 0 to 1.
        people: The people whose poses guide the flow. Pass the result of `video_poses` for this
            video if you have it, whose `fps`, `rotate` and `cuts` then apply. With None, the poses
            are estimated with the default settings. With a number n, they are estimated for at most
            n people per frame. With 0, no poses are estimated, which is faster.
        frames: Which frames to process, with the keys of `video_poses`. The default is all frames.
        cuts: The frames at which a new shot (an uninterrupted take) begins, counted from 0. "auto"
            detects the cuts, and `[]` treats the video as one shot. The people, the camera and the
            ground plane are estimated separately for each shot.
        fps: The frame rate in Hz. A folder of images and an array of frames need this argument. For
            a video file, it overrides the rate stored in the file; use this to give the capture
            rate of a slow-motion video.
        rotate: Rotate the video clockwise by 90, 180 or 270 degrees, starting from how a player
            shows it. All pixel coordinates in the other arguments and in the results then refer to
            the rotated video.
        max_side: The longer side in pixels to which a larger video is scaled down for the
            computation. The flows are then scaled back to the video's size. None computes them at
            the full size.
        flow: The estimator of the initial flow: "dis" (OpenCV's dense inverse search, which needs
            no PyTorch), "raft" (RAFT with the weights for Sintel), "raft-int8" (quantised, and
            faster on a CPU), "raft-exact" (RAFT in float32, exactly as in the paper), or a
            dictionary or `FlowSettings`. The flow of "dis" is then improved in the whole image. The
            flow of a network is improved only around people.
        network: Your own flow network, as a `torch.nn.Module` that takes two images and returns
            their flow (docs/how-to/own-network.md). It replaces the model and the weights of the
            flow's settings, and is not quantised.
        device: Where the flow network runs: "cpu", "cuda", or "auto" for a GPU if there is one.
        jobs: The number of pairs of frames that "dis" computes in parallel. The default depends on
            the cores and the free memory. Do not set this for a flow network, which uses all cores
            for each pair.
        trust_inputs: Whether to use RAFT's weights from the paper's fast mode, which are unfit for
            a flow from scratch.

    Returns:
        The T-1 flows between the T selected frames, each of shape (H, W, 2) in pixels of the
        original video. There is a flow for every pair of frames, whether or not it shows a person.
        Across a cut, the flow is zero.

    Raises:
        InputError: A setting is not valid or has no effect, `people` belongs to another video, or
            the video is missing, is damaged or has only one frame.

    Examples:
        >>> flows = flowpose.video_flow(video, frames={"end": 0.1}, max_side=320)
        >>> len(flows), flows[0].shape
        (5, (1920, 1080, 2))
    """
    settings = parse_video_flow(flow, network, jobs)
    check_device(device, is_used=settings.is_network)
    of_weights = check_weights(settings, network, trust_inputs)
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
        check(is_same, "people", "the poses are of another video", "run video_poses on this one")
    else:
        problem = f"expected the result of video_poses or an integer >= 0, found {people!r:.60}"
        check(people is None or (isinstance(people, Integral) and people >= 0), "people", problem)
        needs_people = settings.crop_area_px or not settings.use_pose_motion
        problem = "crop_area_px and use_pose_motion have no effect without people"
        check(people != 0 or not needs_people, "flow", problem, "remove them, or set people > 0")
        snapshot = parse_source(video, fps, rotate)
        select_flow_frames(snapshot, frames, max_side)
        if people != 0:
            given = PeopleSettings(people=people, frames=frames, cuts=cuts, fps=fps, rotate=rotate)
            plan = plan_poses(given)
            if len(select_indices(plan.video.frames, snapshot.header.time)) >= MIN_FRAMES:
                poses = PoseEstimation(snapshot, plan).run()
    header = select_flow_frames(snapshot, frames, max_side)
    with collect_doubts() as of_frames:
        header = header.with_cuts(_get_cuts(snapshot, header.frame_range, poses, video_settings))
    flows = make_lazy_flow(snapshot, header, poses, settings, device, keys.jobs, network)
    if poses and not flows.has_pose.any():
        message = "people: nobody has a pose in these frames, so the flow is computed without poses"
        logging.getLogger(__name__).warning(message)
    return OpticalFlow(add_doubts(flows.source, *of_frames, *of_weights))


def _get_cuts(
    video: Snapshot, frames: range, poses: VideoPoses | None, settings: VideoSettings
) -> Sequence[int]:
    """Return the frame numbers at which a new shot begins, so that no flow spans a scene cut.

    `frames` are the frames whose optical flow is wanted. If the pose estimation that produced
    `poses` covered all these frames, the cuts that it found are returned. If it did not, the
    setting `settings.cuts` decides: a list is used as it is, and "auto" detects the cuts.
    """
    if poses is not None and frames[0] in poses.span and frames[-1] in poses.span:
        return poses.header.video.cuts
    bar = make_progress_bar("Finding the shots")
    return find_cuts(video.source, frames, settings, threads=count_threads(), progress=bar)


def _count_jobs(header: FramesHeader, backward: bool) -> int:
    """Choose for how many frame pairs the optical flow is computed in parallel.

    The number is limited by the CPU cores and by the free memory. A pair needs more memory if the
    frames are large (`header` has their size), and if the backward flow is computed, too
    (`backward`).
    """
    pair_bytes = (1 + backward) * _PAIR_BYTES + _PAIR_BYTES_PER_PX * math.prod(header.crop.size)
    return max(1, min(count_cores(), int(_MEMORY_FRACTION * measure_free_memory() / pair_bytes)))


def parse_video_flow(
    flow: FlowLike, network: Module | None = None, jobs: int | None = None
) -> FlowSettings:
    """Validate the arguments of `video_flow` that choose the optical flow estimator.

    This also checks that the files of a flow network, such as its weights, exist.

    Args:
        flow: The name of an estimator such as "dis" or "raft", a dictionary of settings, or
            `FlowSettings`. A dictionary that only tunes how the poses improve the flow, such as
            `{"fusion": "preview"}`, selects the default estimator "dis" (dense inverse search).
        network: The user's PyTorch module, which replaces the model that `flow` names, or None.
        jobs: The number of pairs of frames to compute in parallel, if the user has set it.

    Returns:
        The complete settings of the estimator.

    Raises:
        InputError: A setting is not valid or has no effect, or a file or PyTorch is missing.
    """
    keys = list_keys("flow", flow, FlowSettings)
    # The default model of `FlowSettings` is RAFT. A user who only tunes the guidance by the pose
    # should still get this function's default, dense inverse search.
    if only_guides(keys):
        keys = {"model": "dis", **keys}
    settings = parse_flow("flow", keys, network)
    remedy = "leave it out; to limit the cores of a network, set OMP_NUM_THREADS"
    check(not (jobs and settings.is_network), "jobs", "no effect with a network", remedy)
    problem = "video_flow and the command flowpose cannot start from a folder of flow files"
    check(not settings.folder, "flow", problem, "choose a flow estimator, such as dis or raft")
    if network is None:
        list_network_files(settings)
    else:
        problem = "no effect, as the module given as `network` has its own weights"
        check(not keys.get("weights"), "flow.weights", problem, "remove this key")
        problem = "int8 needs weights from a file, and cannot be used with the argument `network`"
        check(settings.precision != "int8", "flow.precision", problem, "choose another precision")
    return settings


def select_flow_frames(
    video: Snapshot, frames: FrameSettings | Keys | None, max_side: int | None
) -> FramesHeader:
    """Select the frames whose optical flow is computed, and the size at which it is computed.

    Args:
        video: The video to select the frames from.
        frames: The user's settings, such as `start`, `end` and `step`. None selects all frames.
        max_side: The limit for the longer side of the frames in pixels, or None for the full size.

    Returns:
        The frame numbers and timestamps of the selected frames. The field `crop` scales the whole
        image to the chosen size, and cuts nothing off.

    Raises:
        InputError: Fewer than two frames are selected, or a side would be below 16 pixels.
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
    image_size: Size | None = None,
) -> OpticalFlow:
    """Set up a video's optical flow as a lazy sequence, which computes flows when they are read.

    The poses of `people` are used to improve the flow on their bodies. Each loop over the result
    loads its own flow estimator, so several loops can run at the same time. Reading raises an
    InputError if the video or one of the flow network's files has changed since this call.

    Args:
        video: The video, with the hash of its content for detecting later changes.
        header: The frame numbers to process, the size to scale the frames to, and the scene cuts.
        people: The people with their poses, or None to compute the flow without poses.
        settings: Which flow estimator is used, and how the poses improve its flow.
        device: Where the flow network runs: "cpu", "cuda", or "auto" for a GPU if there is one.
        jobs: The number of pairs of frames that dense inverse search computes in parallel. None
            chooses it from the cores and the free memory.
        network: The user's own flow network as a PyTorch module, or None. It is copied, so later
            changes to it have no effect.
        image_size: The width and height in pixels at which the video is read, for a fast preview.
            None reads the full size.

    Returns:
        The flows in pixels of the original video. They are not computed until they are read.
    """
    poses = [(person.header, person.pose) for person in people.values()] if people else []
    stage = GuidedFlow(video.listed, header, poses, settings, fps=video.fps, image_size=image_size)
    hashes = {}
    if network is None:
        hashes = {file: hash_file(file) for file in list_network_files(settings)}
    else:
        from flowpose.flow.networks.weight_files import copy_module

        network = copy_module(network)

    def compute(pairs: range, backward: bool) -> Iterator[list[FlowResult]]:
        video.check_unchanged(header.frame_range[pairs.start : pairs.start + 2])
        for file, earlier in hashes.items():
            problem = "the file has changed or moved since the flow network was set up"
            check(hash_file(file) == earlier, file, problem, "restore the file, or start again")
        with load_estimator(settings, network, device, is_lazy=True) as estimator:
            if not settings.is_network:
                estimator.threads = jobs or _count_jobs(header, backward)
            with closing(stage.run(estimator, pairs, backward=backward)) as results:
                for t in make_progress_bar("Estimating the flow")(pairs):
                    # The caller's code runs at each `yield`, and needs its own PyTorch settings.
                    with estimator.activate():
                        result = list(round_flows(next(results), settings))
                    video.check_unchanged(header.frame_range[t : t + 2])
                    yield result

    keys, results = settings.model_dump(mode="json"), KeptFlows(compute)
    source = FlowSource(video, header, results, stage.has_pose, is_whole=True, settings=keys)
    return OpticalFlow(add_doubts(source, people))
