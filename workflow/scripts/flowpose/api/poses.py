"""From a video to everybody's pose: their sources, the join, and the refinement."""

import logging
from collections import deque
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from flowpose._utils.messages import collect_warnings, sum_up_warnings
from flowpose.api.clip import find_tracks, make_progress_bar
from flowpose.api.networks import count_threads
from flowpose.api.pose_result import Person, VideoPoses
from flowpose.api.settings import parse_part, parse_selection, parse_video, select_video_keys
from flowpose.errors import DecodingError, InputError, ModelError, advise_key, check
from flowpose.flow.shots import find_cuts
from flowpose.geometry.frames import CropTransform, FramesHeader
from flowpose.guided.refine_pose import refine_pose
from flowpose.io.video.frame_extraction import FrameExtraction
from flowpose.io.video.frame_selection import (
    check_crop,
    select_span,
    select_used,
    warn_of_slow_motion,
)
from flowpose.io.video.snapshot import Snapshot
from flowpose.people.choice import choose_main_people, choose_people
from flowpose.people.frame_choice import choose_frames
from flowpose.people.join import assemble_estimates
from flowpose.people.scene import place_people
from flowpose.people.sources.estimator import (
    Estimates,
    complete_estimates,
    read_estimates,
    run_models,
)
from flowpose.settings import EstimateSettings, PoseSettings, VideoSettings
from flowpose.settings.extraction import PeopleSettings
from flowpose.types.people import People

_log = logging.getLogger(__name__)


class PosePlan(NamedTuple):
    """The keywords of `video_poses`, and three groups of them after their validation."""

    keys: PeopleSettings
    video: VideoSettings
    estimator: EstimateSettings
    refinement: PoseSettings

    @property
    def heights(self) -> dict[int, float]:
        """Those that are given in m, by the numbers of their people."""
        return dict(enumerate(self.keys.heights, self.keys.person or 1))

    @property
    def uses_device(self) -> bool:
        """Whether a model or a detector is built from its name."""
        models = [item.model for item in self.estimator.models.values() if item.gpu]
        names = [self.keys.detector, *models]
        return any(isinstance(name, str) and name != "mediapipe" for name in names)


def plan_poses(keys: PeopleSettings) -> PosePlan:
    """Validate the keywords of `video_poses`.

    Raises:
        InputError: A setting is not valid, or has no effect.
    """
    video_keys = select_video_keys(dict(keys))
    video_keys |= {"frames": parse_selection(keys.frames), "crop": keys.crop or "person"}
    # Each chosen person gets their own value of `person` later.
    video = parse_video(**video_keys | {"person": "largest"})
    estimator = parse_part("estimator", keys.estimator, EstimateSettings)
    refinement = parse_part("refinement", keys.refinement, PoseSettings)

    names_flow = keys.refinement == "guided" or "flow" in refinement.model_fields_set
    problem = "a dense flow is available only for a Clip or in a study"
    remedy = "use guided-sparse, which fits the pose to the flow at the keypoints"
    check(refinement.flow == "sparse" or not names_flow, "refinement", problem, remedy)
    for name in refinement.model_fields_set & {"sigma_flow_m", "sigma_flow_per_speed"}:
        check(refinement.follow_flow, f"refinement.{name}", "no effect without follow_flow")
    if keys.person:
        check(not keys.people, "people", "no effect together with person", "set only one of them")
        check(len(keys.heights) < 2, "heights", "with person, give only that person's height")
    problem = "no effect, as the estimator finds the people itself"
    check(estimator.needs_tracks or keys.detector == "mediapipe", "detector", problem)
    for name in "crop", "landmarks":
        check(estimator.needs_tracks or not getattr(keys, name), name, problem)
    for kind, model in estimator.models.items():
        check(not model.conda, f"estimator.{kind}.conda", "only a Snakemake study can use this key")
    return PosePlan(keys, video, estimator, refinement)


def check_span(video: Snapshot, settings: VideoSettings) -> range:
    """Select all frames from the start to the end.

    Raises:
        InputError: Too few of them are used, or the crop does not fit.
    """
    select_used(video.source, video.header, settings.frames)
    if isinstance(settings.crop, tuple):
        check_crop(video.source, video.header.video.size, CropTransform(settings.crop))
    return select_span(settings.frames, video.header.time)


def find_shots(video: Snapshot, settings: VideoSettings) -> list[int]:
    """Find the first frame of each shot but the first."""
    span, bar = check_span(video, settings), make_progress_bar("Finding the shots")
    return find_cuts(video.source, span, settings, threads=count_threads(), progress=bar)


def estimate_poses(video: Snapshot, plan: PosePlan) -> VideoPoses:
    """Estimate the 3D pose of everybody in a video, without writing any file.

    The steps are: shots, tracks, choice of people, the user's models, and poses. The command
    `flowpose` takes the same steps in `run/video.py`, where it saves the result of each step.

    Args:
        video: The video.
        plan: The validated keywords of `video_poses`.

    Returns:
        The people by their numbers. A person whose pose fails is left out, with a warning.

    Raises:
        InputError: A file or a model of the estimator fails, or the chosen person does not exist.
    """
    keys, estimator, cuts = plan.keys, plan.estimator, find_shots(video, plan.video)
    header = select_used(video.source, video.header, plan.video.frames).with_cuts(cuts)
    with collect_warnings() as warnings:
        warn_of_slow_motion(video.source, video.header)
        files, tracks, chosen = read_estimates(video.source, header, estimator), None, []
        if estimator.needs_tracks:
            settings = plan.video.model_copy(update={"cuts": cuts})
            tracks = find_tracks(video.source, settings, keys.device, allow_nobody=True)
        if tracks and estimator.has_boxes:
            chosen = choose_people(tracks, header, keys.people, keys.person)
        outputs = run_pose_models(video, header, plan, tracks, chosen)
        keypoints, poses = complete_estimates(outputs | files, estimator, tracks)
        if not estimator.has_boxes:
            chosen = choose_people(keypoints, header, keys.people, keys.person)
        people = refine_poses(video, plan, keypoints, poses, chosen)
    return VideoPoses(place_people(people, plan.heights), video, header, plan.video, warnings)


def run_pose_models(
    video: Snapshot, header: FramesHeader, plan: PosePlan, tracks: People | None, chosen: list[int]
) -> Estimates:
    """Run the user's pose models on a video, with a progress bar.

    Args:
        video: The video.
        header: The frames that are used, and the cuts between the shots.
        plan: The validated keywords of `video_poses`, which name the models.
        tracks: The people whom the tracker has found, or None if the tracker was not needed.
        chosen: The numbers of the people whose boxes a model with the key `boxes` gets.

    Returns:
        The output of the models, under "keypoints" and "pose". Without models, it is empty.

    Raises:
        InputError: A model cannot be loaded, or its output is not valid.
    """
    run = partial(run_models, video.source, header, plan.estimator, plan.video)
    bar = make_progress_bar("Running the pose model")
    return run(tracks=tracks, chosen=chosen, device=plan.keys.device, progress=bar)


def refine_poses(
    video: Snapshot, plan: PosePlan, keypoints: People, poses: People | None, chosen: list[int]
) -> dict[int, Person]:
    """Refine the 3D pose of each chosen person with the guided method.

    Args:
        video: The video.
        plan: The validated keywords of `video_poses`.
        keypoints: Everybody's 2D keypoints.
        poses: Everybody's initial 3D poses. If None, the poses are lifted from the keypoints.
        chosen: The numbers of the people to refine.

    Returns:
        The people by their numbers. A person whose pose fails is left out, with a warning.

    Raises:
        InputError: The video is damaged, or has changed since it was opened.
    """
    if poses and not poses.has_boxes:
        chosen = choose_main_people(keypoints, chosen)
    if not chosen:
        _warn_of_nobody(keypoints, plan.video)
    people = {}
    with sum_up_warnings():
        for number in make_progress_bar("Refining the poses")(chosen):
            with sum_up_warnings(f"person {number}: "):
                try:
                    people[number] = _refine_one(video, plan, keypoints, poses, number)
                except (DecodingError, ModelError):
                    raise
                # Degenerate poses can also fail in the numerics.
                except (InputError, ArithmeticError, ValueError) as error:
                    _log.info("person %d has failed", number, exc_info=error)
                    _log.warning("left out, because the pose estimation has failed: %s", error)
    for number in sorted(plan.heights.keys() - people.keys()):
        _log.warning("the height of person %d is not used, as this person has no pose", number)
    video.check_unchanged()
    return people


def _refine_one(
    video: Snapshot, plan: PosePlan, keypoints: People, poses: People | None, number: int
) -> Person:
    height, track = plan.heights.get(number), keypoints.select_person(number)
    settings = plan.video.model_copy(update={"person": number, "height": height})
    whole = replace(video.header, video=track.header.video)
    header = choose_frames(video.source, whole, track, settings, only_with_person=True)
    if not track.shots:
        # The focal length depends on the black bars, which only decoding shows.
        deque(frames := FrameExtraction(video.source, header, video.fps), maxlen=0)
        header = frames.header
    initial = assemble_estimates(keypoints, poses, settings, header=header, video=video.source)
    error_mm, bar = plan.estimator.error_mm, make_progress_bar("Refining a pose")
    pose = refine_pose(initial, plan.refinement, height=height, error_mm=error_mm, progress=bar)
    return Person(initial, pose)


def _warn_of_nobody(people: People, settings: VideoSettings) -> None:
    if settings.detector == "mediapipe" and people.shots:
        advice = advise_key("detector", "facebook/detr-resnet-50")
        message = "nobody was found (to try another detector, %s; if the video is upside down, %s)"
        _log.warning(message, advice, advise_key("rotate", (settings.rotate + 180) % 360))
    else:
        _log.warning("nobody was found in the video")
