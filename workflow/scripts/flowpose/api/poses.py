"""From a video to everybody's pose: their sources, the join, and the refinement."""

import logging
from collections import deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from typing import Any, NamedTuple

from flowpose._utils.messages import collect_warnings, sum_up_warnings
from flowpose.api.clip import find_tracks, make_progress_bar
from flowpose.api.networks import count_threads
from flowpose.api.pose_result import Person, VideoPoses
from flowpose.api.settings import parse_part, parse_selection, parse_video
from flowpose.errors import DecodingError, InputError, ModelError, advise_key, check
from flowpose.flow.shots import find_cuts
from flowpose.geometry.frames import CropTransform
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
from flowpose.people.sources.estimator import open_sources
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
    video = parse_video(
        parse_selection(keys.frames),
        crop=keys.crop or "person",
        fps=keys.fps,
        rotate=keys.rotate,
        cuts=keys.cuts,
        focal_length=keys.focal_length,
        intrinsics=keys.intrinsics,
        detector=keys.detector,
        landmarks=keys.landmarks,
    )
    estimator = parse_part("estimator", keys.estimator, EstimateSettings)
    refinement = parse_part("refinement", keys.refinement, PoseSettings)

    names_flow = keys.refinement == "guided" or "flow" in refinement.model_fields_set
    problem = "only a Clip or a study can follow a dense flow"
    check(refinement.flow == "sparse" or not names_flow, "refinement", problem, "leave it out")
    for name in refinement.model_fields_set & {"sigma_flow_m", "sigma_flow_per_speed"}:
        check(refinement.follow_flow, f"refinement.{name}", "no effect without follow_flow")
    if keys.person:
        check(not keys.people, "people", "no effect if one person is chosen")
        check(len(keys.heights) < 2, "heights", "give only that of the chosen person")
    problem = "no effect, as the estimator finds the people itself"
    check(estimator.needs_tracks or keys.detector == "mediapipe", "detector", problem)
    for name in "crop", "landmarks":
        check(estimator.needs_tracks or not getattr(keys, name), name, problem)
    for kind, model in estimator.models.items():
        check(not model.conda, f"estimator.{kind}.conda", "only a study has this key")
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


def estimate_poses(
    video: Snapshot,
    plan: PosePlan,
    cuts: list[int],
    *,
    track: Callable[..., People] = find_tracks,
    show: Callable[[People], object] = lambda _: None,
    **options: Any,
) -> VideoPoses:
    """Find the people, refine their poses, and place these in the world of their shot.

    Args:
        cuts: The result of `find_shots`.
        track: Takes the place of `find_tracks`.
        show: Gets everybody before anybody is chosen.
        **options: Those of `open_sources`.

    Raises:
        InputError: A source fails, or there is no such person. A pose that fails is a warning.
    """
    keys, settings = plan.keys, plan.video.model_copy(update={"cuts": cuts})
    header = select_used(video.source, video.header, settings.frames).with_cuts(cuts)

    def choose(everybody: People) -> list[int]:
        show(everybody)
        return choose_people(everybody, header, keys.people, keys.person)

    with collect_warnings() as warnings:
        warn_of_slow_motion(video.source, video.header)
        keypoints, poses, numbers = open_sources(
            video.source,
            header,
            plan.estimator,
            settings,
            track=partial(track, video.source, settings, keys.device, allow_nobody=True),
            choose=choose,
            device=keys.device,
            progress=make_progress_bar("Running the pose model"),
            **options,
        )
        if poses and not poses.has_boxes:
            numbers = choose_main_people(keypoints, numbers)
        if not numbers:
            _warn_of_nobody(keypoints, settings)
        people = {}
        with sum_up_warnings():
            for number in make_progress_bar("Refining the poses")(numbers):
                with _warn_of_failure(number):
                    people[number] = _refine_one(video, plan, keypoints, poses, number)
        for number in sorted(plan.heights.keys() - people.keys()):
            _log.warning("the height of person %d is not used, as they have no pose", number)
    video.check_unchanged()
    return VideoPoses(place_people(people, plan.heights), video, header, plan.video, warnings)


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
        message = "nobody was found (for another detector, %s; if the video is upside down, %s)"
        _log.warning(message, advice, advise_key("rotate", (settings.rotate + 180) % 360))
    else:
        _log.warning("nobody was found")


@contextmanager
def _warn_of_failure(number: int) -> Iterator[None]:
    """Name a person in the warnings of a `with`, and turn their failure into a warning."""
    with sum_up_warnings(f"person {number}: "):
        try:
            yield
        except (DecodingError, ModelError):
            raise
        # Degenerate poses can also fail in the numerics.
        except (InputError, ArithmeticError, ValueError) as error:
            _log.info("person %d has failed", number, exc_info=error)
            _log.warning("left out, because the pose has failed: %s", error)
