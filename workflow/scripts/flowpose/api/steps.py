"""The public API: the stages of the workflow for one video, chained in memory.

Settings are the keys of a config (config/README.md), with the same names and defaults. The pose
needs little memory. But the frames and dense flows of a minute take about 2 GB: use the workflow
for long videos. In the examples, `video` and `other_video` are two views of the demo's clip, and
`weights` is a checkpoint of the small RAFT.
"""

import hashlib
import os
from collections import deque
from collections.abc import Callable, Sequence
from contextlib import AbstractContextManager
from dataclasses import dataclass, field, replace
from functools import cache, partial
from pathlib import Path
from typing import Any

import pandas as pd
import pooch
from tqdm import tqdm

from flowpose._utils.streams import LazyStream
from flowpose.arrays import File, Frames, Progress, Times
from flowpose.errors import check
from flowpose.flow.estimator import Estimator
from flowpose.flow.opening import Module, open_estimator, open_network, uses_gpu
from flowpose.motion import measures
from flowpose.motion.doubts import Doubt
from flowpose.motion.exports.writers import export_pose
from flowpose.motion.tables import compute_totals
from flowpose.pipeline import make_plan
from flowpose.pose.comparison import PoseComparison, compare_poses, to_single_precision
from flowpose.pose.estimation.mediapipe_pose import MediaPipe
from flowpose.pose.sources import Sources, read_sources
from flowpose.settings import (
    DEFAULT_DOWNLOADS,
    DETECTOR,
    DOWNLOADS,
    FlowSettings,
    Settings,
    VideoSettings,
    merge,
)
from flowpose.stages.adapt_flow import adapt_flow as adapt_flow_stage
from flowpose.stages.assemble_estimates import assemble_estimates
from flowpose.stages.estimate_flow import estimate_flow as estimate_flow_stage
from flowpose.stages.extract_crops import extract_crops
from flowpose.stages.extract_frames import extract_frames
from flowpose.stages.find_people import find_people
from flowpose.stages.import_flow import import_flow
from flowpose.stages.refine_pose import refine_pose as refine_pose_stage
from flowpose.storage.download import fetch
from flowpose.storage.manifest import extract_member, write_manifest
from flowpose.types.first_estimate import FirstEstimate
from flowpose.types.flow import FlowResult
from flowpose.types.int8_raft import Int8Raft
from flowpose.types.people import Tracks
from flowpose.types.pose import Pose, RefinedPose
from flowpose.types.views import FittedView
from flowpose.video.frame_extraction import FrameExtraction
from flowpose.views.calibration_file import read_calibration
from flowpose.views.fuse_views import View, fuse_views
from flowpose.views.settings import (
    ViewSettings,
    check_for_views,
    name_views,
    reset_for_further_view,
)

# The rules use at most this many threads, too.
_MAX_THREADS = 4
# The keys that a clip cannot change, because they have decided its first estimate.
_FIXED_KEYS = {*VideoSettings.model_fields, "preset", "mode", "mediapipe_model"} - {"height"}
# RAFT in int8, by the digest of its weights. Compiling takes some seconds.
_last_compiled: dict[bytes, Int8Raft] = {}


@dataclass(frozen=True, kw_only=True)
class Clip(FirstEstimate):
    """One person in a video, with the first estimate of their pose.

    Attributes:
        header: The numbers and times of the T frames that are used, and where they are.
        pose: The estimated 3D pose.
        keypoints: The detected 2D joints, in px of the frames.
        video: The video file, or the folder of images.
        settings: The settings of all steps.
        frames: T images (H, W, 3) in RGB. They are decoded when they are first needed.
        tracks: Everybody whom MediaPipe has found. None if `estimates` has another source.
    """

    video: File
    settings: Settings
    frames: Frames
    tracks: Tracks | None = None

    def with_settings(self, **changes: Any) -> "Clip":
        """Change the settings of the steps that follow.

        Args:
            **changes: Keys of a config, such as `height`, `flow` or `pose`.

        Returns:
            A copy with these settings.

        Raises:
            InputError: A key is not valid, or would change the first estimate.

        Examples:
            >>> clip.with_settings(pose={"repair": False}).settings.pose.repair
            False
        """
        for name in sorted(_FIXED_KEYS & changes.keys()):
            check(False, name, "it decides the first estimate", "give it to estimate_pose")
        values = self.settings.model_dump(exclude_unset=True)
        return replace(self, settings=Settings.parse_changed(values, changes))


@dataclass(frozen=True)
class Result:
    """What flowpose has measured of one person.

    Attributes:
        pose: The refined pose. `pose.joints_camera` has the shape (T, 14, 3), in m.
        comparison: The pose before and after the refinement, in px of the video and with feet.
        motion: The angles, walks and repetitions in detail.
    """

    pose: Pose
    comparison: PoseComparison
    motion: measures.Motion

    @property
    def time(self) -> Times:
        """The time of each frame, s after the first one of the video."""
        return self.motion.time

    @property
    def angles(self) -> pd.DataFrame:
        """The joint angles in degrees, with a row for each time; NaN if a joint is hidden."""
        return pd.DataFrame(self.motion.angles, index=pd.Index(self.time, name="time (s)"))

    @property
    def measures(self) -> dict[str, float]:
        """The numbers of steps and repetitions, whether they are uncertain, and their means."""
        return compute_totals(self.motion)

    @property
    def doubts(self) -> list[Doubt]:
        """When and why a count may be wrong. Each has a `count`, `start`, `end` and `reason`."""
        return self.motion.doubts

    @property
    def views(self) -> Sequence[FittedView]:
        """After `process_views`: the offset, the camera and the reprojection error of each view."""
        return self.comparison.views

    def save(self, path: File) -> None:
        """Write the pose in the format that the suffix names (docs/exports.md).

        Args:
            path: Ends with `.npz`, `.csv`, `.trc`, `.c3d`, `.bvh`, `.coco.json` or `.mot`. The
                last needs the package opensim, and also writes the model, with the suffix `.osim`.
                After `process_views`, `.toml` writes the cameras for Pose2Sim and Anipose.

        Raises:
            InputError: The suffix is unknown, or its format needs a missing package or joints.
        """
        export_pose(Path(path), self.comparison)


@dataclass(frozen=True)
class VideoResult(Result):
    """The `Result` of all cycles. What the pose did not need is computed when it is first read.

    Attributes:
        clip: The frames and the first estimate.
    """

    clip: Clip
    _compute: Callable[[str], Any] = field(repr=False)

    @property
    def flows(self) -> list[FlowResult]:
        """The T-1 flows of the last cycle, in px of the frames."""
        return list(self._compute(make_plan(self.clip.settings).flows[-1]))

    @property
    def raft(self) -> Module | None:
        """The network after the last finetuning. None if the settings have no finetuning."""
        name = f"raft_{self.clip.settings.cycles}"
        return self._compute(name) if name in make_plan(self.clip.settings).steps else None


def process_video(video: File, **settings: Any) -> VideoResult:
    """Run the whole method on a video, as `snakemake --config video=...` does.

    Args:
        video: A video file, or a folder of images.
        **settings: Keys of a config, such as `height`, `crop`, `frames`, `estimates`, `flow`,
            `pose` and `mode`. A section is a dictionary. config/README.md lists them.

    Returns:
        The refined pose with its angles and measures, and the flow.

    Raises:
        InputError: A setting is not valid, or the video is missing, damaged or shows nobody.

    Examples:
        >>> result = flowpose.process_video(video, height=1.7, frames={"end": 0.2})
        >>> result.pose.joints_camera.shape
        (6, 14, 3)
        >>> result.measures["steps"]
        0
        >>> result.save("pose.trc")
        >>> len(result.flows)
        5
    """
    clip = estimate_pose(video, **settings)
    compute = _chain_stages(clip)
    result = measure_motion(clip, compute(make_plan(clip.settings).poses[-1]))
    return VideoResult(result.pose, result.comparison, result.motion, clip, compute)


def process_views(
    videos: Sequence[File | Clip],
    *,
    offset: float | Sequence[float | None] | None = None,
    calibration: File | None = None,
    **settings: Any,
) -> VideoResult:
    """Make one pose from several videos of a person, as `snakemake --config views=...` does.

    The cameras have to rest. They need neither a calibration nor a common start (docs/views.md).

    Args:
        videos: Two or more videos. For settings of its own, give a view as the result of
            `estimate_pose`. That also keeps its work if the views do not fit.
        offset: The time in the first video at which the second one begins, s; for more views, a
            list. It must be accurate to within 0.2 s. None finds it.
        calibration: A `.toml` of Pose2Sim or Anipose. None estimates the cameras.
        **settings: Keys of a config, as for `process_video`. `person`, `intrinsics`, `estimates`,
            a fixed `crop` and the part that `frames` selects are for the first view only.

    Returns:
        The result of `process_video`, in the frames and the axes of the first view. The flow is
        that view's own. `views` has the offset, the camera and the errors of each view.

    Raises:
        InputError: A setting or a video is not valid, a camera moves, or the videos do not show the
            same motion at exactly one offset.

    Examples:
        >>> result = flowpose.process_views([video, other_video], frames={"rate": 10})
        >>> side = result.views[1]
        >>> print(f"{abs(side.offset):.1f} s, {round(side.angle, -1):.0f} degrees")
        0.0 s, 110 degrees
        >>> result.save("calibration.toml")
    """
    # All checks come before the search for people, which takes long.
    names = _name_videos(videos)
    known = ViewSettings.parse({"offset": offset, "calibration": calibration})
    offsets = known.list_offsets(len(videos))
    config = Settings.parse({"preset": "video"} | settings)
    check_for_views(config)
    if known.calibration:
        read_calibration(known.calibration, names)

    further = merge(settings, reset_for_further_view(config.crop))
    later = {key: value for key, value in settings.items() if key not in _FIXED_KEYS}
    clips = [
        item.with_settings(**later)
        if isinstance(item, Clip)
        else estimate_pose(item, **(further if n else settings))
        for n, item in enumerate(videos)
    ]
    first, chains = clips[0], [_chain_stages(clip) for clip in clips]
    fused = fuse_views(
        list(map(_make_view, names, clips, chains)),
        first.settings.pose,
        height=first.settings.height,
        offsets=offsets,
        calibration=known.calibration,
    )
    result = _measure(first, fused.refined.pose, fused.views)
    return VideoResult(result.pose, result.comparison, result.motion, first, chains[0])


def estimate_pose(video: File, **settings: Any) -> Clip:
    """Make the first estimate: with MediaPipe, or from the files that `estimates` names.

    The first call with MediaPipe downloads its networks.

    Args:
        video: A video file, or a folder of images.
        **settings: Keys of a config, as for `process_video`. The clip keeps them for later steps.

    Returns:
        The frames around the person, with the 3D pose, the 2D keypoints and the flow at these.

    Raises:
        InputError: A setting is not valid, a file is missing or damaged, or the video has no such
            person.

    Examples:
        >>> short = flowpose.estimate_pose(video, frames={"rate": 10, "end": 0.3})
        >>> short.keypoints.joints_2d.shape
        (3, 14, 2)
    """
    # Before the search for people, which takes long.
    config = Settings.parse({"preset": "video"} | settings)
    estimates, as_paper = config.estimates, config.mode == "paper"

    sources = read_sources(estimates.pose, estimates.keypoints)
    tracks = None
    if estimates.run_tracker:
        networks = MediaPipe(_locate(DETECTOR), _locate(config.mediapipe_model), _count_threads())
        people = find_people(video, networks, config, progress=_progress("find_people"))
        tracks = Tracks(people, str(video))
        sources = Sources(sources.pose if estimates.pose else tracks, sources.keypoints or tracks)

    @cache
    def choose_frames() -> FrameExtraction:
        return extract_frames(
            video, sources, config, only_with_person=estimates.are_tracked, as_paper=as_paper
        )

    header = None
    if not estimates.are_tracked:
        # Only decoding shows how many frames there are. They are not kept, as the pose needs none.
        deque(choose_frames(), maxlen=0)
        header = choose_frames().header
    is_searched = estimates.are_tracked and not estimates.keypoints
    first = assemble_estimates(
        sources, config, video=None if is_searched else video, header=header, as_paper=as_paper
    )
    # A copy, because a crop may be a view of the whole image.
    decode = cache(lambda: [frame.copy() for frame in choose_frames()])
    frames = LazyStream(lambda t: decode()[t], range(len(first.header.index)))
    own_tracks = None if estimates.pose or estimates.keypoints else tracks
    return Clip(**vars(first), video=video, settings=config, frames=frames, tracks=own_tracks)


def estimate_flow(clip: Clip, raft: Module | None = None) -> list[FlowResult]:
    """Estimate the optical flow from each frame of a clip to the next, with its `flow.model`.

    Args:
        clip: The result of `estimate_pose`.
        raft: The result of `load_raft` or `finetune_raft`, in place of `flow.weights`.

    Returns:
        For each of the T-1 pairs, the flow (H, W, 2) and its forward-backward error, in px.

    Raises:
        InputError: The weights cannot be loaded.

    Examples:
        >>> flows = flowpose.estimate_flow(clip)
        >>> len(flows) == len(clip.frames) - 1
        True
    """
    if folder := clip.settings.flow.folder:
        check(raft is None, "flow.model", "it is a folder, but a network was given")
        return [FlowResult(flow) for flow in import_flow(folder, clip.header)]
    if clip.settings.mode == "paper":
        from flowpose.stages.paper_estimate_flow import paper_estimate_flow

        with _open_network(clip, "flow_0", raft) as loaded:
            flows = paper_estimate_flow(clip.frames, loaded, clip.settings.finetuning.mode, clip)
            return [FlowResult(flow) for flow in flows]
    with _open_estimator(clip, clip.settings.flow, raft) as estimator:
        return list(estimate_flow_stage(clip.frames, estimator, range(len(clip.frames) - 1)))


def refine_pose(clip: Clip, flows: Sequence[FlowResult] | None = None) -> Pose:
    """Repair the pose of a clip, and refine it against the keypoints and the flow.

    The clip's settings `height` and `pose` apply, or `paper` in that mode.

    Args:
        clip: The result of `estimate_pose`.
        flows: The result of `estimate_flow` or `adapt_flow`. None uses the clip's sparse flow,
            which serves the pose as well.

    Returns:
        The refined pose.

    Raises:
        InputError: The flows are of another clip, or are missing in `mode: paper`.

    Examples:
        >>> follow_closely = clip.with_settings(height=1.7, pose={"energy": {"sigma_flow_m": 0.01}})
        >>> flowpose.refine_pose(follow_closely, flows).height
        1.7
    """
    return _refine_pose(clip, flows).pose


def adapt_flow(
    clip: Clip, flows: Sequence[FlowResult], pose: Pose, raft: Module | None = None
) -> list[FlowResult]:
    """Improve the flow on the person, with the pose as a guide (docs/method.md).

    The estimator is the clip's `flow.crop_model`, or else its `flow.model`.

    Args:
        clip: The result of `estimate_pose`. Its video is read again, for zoomed crops.
        flows: The result of `estimate_flow`, or the flows of any other estimator.
        pose: The result of `refine_pose`.
        raft: The result of `load_raft` or `finetune_raft`, in place of `flow.weights`.

    Returns:
        The adapted flow of each pair of frames, and its forward-backward error, in px.

    Raises:
        InputError: The flows or the pose are of another clip.

    Examples:
        >>> adapted = flowpose.adapt_flow(clip, flows, pose)
        >>> adapted[0].flow.shape == flows[0].flow.shape
        True
    """
    _check_flows(clip, flows)
    _check_pose(clip, pose)
    extraction = extract_crops(clip.video, clip.pose, clip.header, fps=clip.settings.fps)
    crops, pairs = [crop.copy() for crop in extraction], range(len(flows))
    with _open_estimator(clip, clip.settings.flow.for_crops, raft) as estimator:
        return list(
            adapt_flow_stage(flows, pose, clip.header, crops, extraction.header, estimator, pairs)
        )


def finetune_raft(
    clip: Clip, teacher: Pose | Sequence[FlowResult], raft: Module | None = None
) -> Module:
    """Finetune the network `flow.model` on a clip, as its settings `mode` and `finetuning` say.

    Args:
        clip: The result of `estimate_pose`, with `mode: paper` or `flow.adaptation: finetune`.
        teacher: With `mode: paper`, the pose whose motion RAFT learns (docs/paper.md), such as
            `clip.pose`. Otherwise, the result of `adapt_flow` (docs/method.md).
        raft: The network to start from, in place of `flow.weights`. It is not changed.

    Returns:
        The finetuned network. `torch.save` of its `state_dict()` is a file for `flow.weights`.

    Raises:
        InputError: The settings have no finetuning, or the teacher does not fit the mode or the
            clip.
        FlowposeError: The training has diverged.

    Examples:
        >>> flow = {"model": "raft_small", "weights": weights, "adaptation": "finetune"}
        >>> with_raft = clip.with_settings(flow=flow, finetuning={"epochs": 1})
        >>> raft = flowpose.finetune_raft(with_raft, flowpose.adapt_flow(clip, flows, pose))
        >>> type(raft).__name__
        'RAFT'
    """
    settings = clip.settings
    remedy = "use mode: paper, or flow.model: raft_large with flow.adaptation: finetune"
    check("raft_1" in make_plan(settings).steps, "clip", "its settings have no finetuning", remedy)
    expected = "a pose" if settings.mode == "paper" else "the result of adapt_flow"
    is_expected = isinstance(teacher, Pose) == (settings.mode == "paper")
    check(is_expected, "teacher", f"expected {expected} with mode: {settings.mode}")
    from flowpose.flow.checkpoints import TrainingOptions
    from flowpose.stages.finetune_raft import finetune_raft as finetune_raft_stage
    from flowpose.stages.paper_finetune_raft import paper_finetune_raft

    options = TrainingOptions(progress=_progress("finetune_raft"))
    with _open_network(clip, "raft_1", raft) as loaded:
        if isinstance(teacher, Pose):
            _check_pose(clip, teacher)
            paper_finetune_raft(clip.frames, teacher, loaded, settings.finetuning, options)
        else:
            _check_flows(clip, teacher)
            flows = [result.flow for result in teacher]
            finetune_raft_stage(clip.frames, flows, loaded, settings.finetuning, options)
        return loaded.model


def measure_motion(clip: Clip, pose: Pose) -> Result:
    """Compute the joint angles of a pose, and find its steps and repetitions (docs/motion.md).

    Args:
        clip: The result of `estimate_pose`.
        pose: The result of `refine_pose`.

    Returns:
        The pose with its angles and measures.

    Examples:
        >>> angles = flowpose.measure_motion(clip, pose).angles
        >>> bool(0 < angles["left knee flexion"].mean() < 90)
        True
    """
    return _measure(clip, pose)


def _chain_stages(clip: Clip) -> Callable[[str], Any]:
    """Make a function that computes a result of the plan by its name, and each only once."""
    plan = make_plan(clip.settings)
    steps: dict[str, Callable[..., Any]] = {
        "estimate_flow": lambda weights=None: estimate_flow(clip, weights),
        "import_flow": lambda: estimate_flow(clip),
        "refine_pose": lambda flow=None: refine_pose(clip, flow),
        "adapt_flow": lambda flow, pose, weights=None: adapt_flow(clip, flow, pose, weights),
        "finetune_raft": lambda weights, teacher: finetune_raft(clip, teacher, weights),
        "paper_estimate_flow": lambda weights: estimate_flow(clip, weights),
        "paper_refine_pose": lambda flow: refine_pose(clip, flow),
        "paper_finetune_raft": lambda weights, pose: finetune_raft(clip, pose, weights),
    }
    # None stands for the weights of the settings.
    results: dict[str, Any] = {"pose_0": clip.pose, "raft_0": None}

    def compute(name: str) -> Any:
        if name not in results:
            step = plan.steps[name]
            inputs = {role: compute(source) for role, source in step.inputs.items()}
            results[name] = steps[step.stage](**inputs)
        return results[name]

    return compute


def _refine_pose(clip: Clip, flows: Sequence[FlowResult] | None) -> RefinedPose:
    """Do what `refine_pose` does, and keep the repairs."""
    settings, fields, fb_errors = clip.settings, None, None
    if flows is not None:
        _check_flows(clip, flows)
        fields = [result.flow for result in flows]
        errors = [result.fb_error for result in flows if result.fb_error is not None]
        fb_errors = errors if len(errors) == len(flows) else None
    if settings.mode == "paper":
        from flowpose.stages.paper_refine_pose import paper_refine_pose

        check(fields, "flows", "mode: paper needs them", "use the result of estimate_flow")
        return paper_refine_pose(clip, fields or [], settings.paper)
    return refine_pose_stage(
        clip, settings.pose, height=settings.height, flows=fields, fb_errors=fb_errors
    )


def _name_videos(videos: Any) -> list[str]:
    """Check the argument of `process_views`, and name its views."""
    is_list = isinstance(videos, list | tuple) and len(videos) > 1
    check(is_list, "videos", "expected a list of two or more videos", "for one, use process_video")
    files = [item.video if isinstance(item, Clip) else item for item in videos]
    for file in files:
        problem = f"expected a path or the result of estimate_pose, found {type(file).__name__}"
        check(isinstance(file, str | Path), "videos", problem)
        check(Path(file).exists(), file, "no such file or folder")
    return name_views(files)


def _make_view(name: str, clip: Clip, compute: Callable[[str], Any]) -> View:
    """Run the stages of a view up to its last pose."""
    check_for_views(clip.settings)
    plan = make_plan(clip.settings)
    flow = plan.steps[plan.poses[-1]].inputs.get("flow")
    refined = _refine_pose(clip, compute(flow) if flow else None)
    return View(name, clip.video, clip.settings, clip, refined, clip.tracks)


def _measure(clip: Clip, pose: Pose, views: Sequence[FittedView] = ()) -> Result:
    """Do what `measure_motion` does, also for a fused pose."""
    poses = to_single_precision(clip.pose), to_single_precision(pose)
    comparison = compare_poses(*poses, clip.header, views)
    return Result(pose, comparison, measures.measure_motion(comparison))


def _open_network(clip: Clip, result: str, raft: Module | None) -> AbstractContextManager[Any]:
    """Load the network in PyTorch, or a copy of this one, for the step that makes a result."""
    flow = FlowSettings(**make_plan(clip.settings).steps[result].settings["flow"])
    return open_network(flow, _choose_weights(flow, raft), clip.settings.device, _count_threads())


def _open_estimator(
    clip: Clip, flow: FlowSettings, raft: Module | None
) -> AbstractContextManager[Estimator]:
    """Load the estimator `flow.model`, with the weights of the settings or of this network."""
    device, weights, int8 = clip.settings.device, _choose_weights(flow, raft), None
    if not flow.is_network:
        name = "model" if flow.model == clip.settings.flow.model else "crop_model"
        remedy = f'first call clip.with_settings(flow={{"{name}": "raft_large"}})'
        check(raft is None, f"flow.{name}", f"it is {flow.model}, but a network was given", remedy)
        check(flow.kind != "folder", "flow.crop_model", "must be set, as flow.model is a folder")
    elif flow.precision != "exact" and not uses_gpu(device):
        int8 = _compile_raft(weights, flow.model)
    return open_estimator(flow, weights, int8, device, _count_threads())


def _choose_weights(flow: FlowSettings, raft: Module | None) -> File | Module | None:
    """The network that was given, or else the file of the settings, if their model needs one."""
    has_file = flow.is_network and flow.weights_file
    return _locate(str(flow.weights)) if raft is None and has_file else raft


def _compile_raft(weights: File | Module, model: str) -> Int8Raft:
    """Compile RAFT to int8, unless these weights were the last to be compiled."""
    from flowpose.flow.raft.weights import load_raft
    from flowpose.stages.compile_raft import compile_raft

    raft = load_raft(weights, model) if isinstance(weights, str | Path) else weights
    values = (tensor.cpu().numpy().tobytes() for tensor in raft.state_dict().values())
    digest = hashlib.sha256(b"".join(values)).digest()
    if (int8 := _last_compiled.get(digest)) is None:
        _last_compiled.clear()
        int8 = _last_compiled[digest] = compile_raft(raft, model)
    return int8


def _locate(path: str) -> File:
    """Find a file of the settings. A default that the workflow has not downloaded is cached."""
    for name, download in DEFAULT_DOWNLOADS.items():
        if Path(path).is_relative_to(f"{DOWNLOADS}/{name}") and not Path(path).exists():
            member = str(Path(path).relative_to(f"{DOWNLOADS}/{name}"))
            # Another version of the download gets another folder.
            folder = Path(pooch.os_cache("flowpose"), f"{name}-{download['sha256'][:12]}")
            if not (folder / member).exists():
                manifest = folder / "fetched" / "VERIFIED.sha256"
                write_manifest(manifest, fetch(manifest.parent, **download))
                extract_member(manifest, member, folder)
            return folder / member
    return path


def _count_threads() -> int:
    """Choose the number of threads. OMP_NUM_THREADS limits it, as it does for a job."""
    limit = os.environ.get("OMP_NUM_THREADS", "")
    return (
        int(limit) if limit.isdecimal() and int(limit) else min(os.cpu_count() or 1, _MAX_THREADS)
    )


def _progress(stage: str) -> Progress:
    """Make a progress bar that is left out if the output is a file."""
    return partial(tqdm, desc=stage, disable=None, leave=False)


def _check_pose(clip: Clip, pose: Pose) -> None:
    """Raise an InputError unless a pose has as many frames as the clip."""
    check(len(pose.joints_2d) == len(clip.frames), "pose", "it is not of this clip")


def _check_flows(clip: Clip, flows: Sequence[FlowResult]) -> None:
    """Raise an InputError unless there is a flow of the frames' size for each pair of frames."""
    expected = [(*clip.header.crop.size[::-1], 2)] * (len(clip.frames) - 1)
    problem = f"expected {len(expected)} flows of the shape {expected[0]}"
    remedy = "use the result of estimate_flow for this clip"
    check([result.flow.shape for result in flows] == expected, "flows", problem, remedy)
