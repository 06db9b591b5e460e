"""The stage that refines the pose of each performer in a video. It runs the stages of a study."""

import logging
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial

from flowpose._utils.messages import collect_warnings
from flowpose.arrays import Progress
from flowpose.errors import InputError, advise_key
from flowpose.estimates.assembly.frame_choice import choose_frames
from flowpose.estimates.assembly.sources import Sources, choose_people, select_keypoint_rows
from flowpose.io.video.frame_selection import replace_count
from flowpose.io.video.image_array import VideoInput
from flowpose.settings import PoseSettings, VideoSettings
from flowpose.stages.assemble_estimates import assemble_estimates
from flowpose.stages.refine_pose import refine_pose
from flowpose.tracking.given_keypoints import track_keypoints
from flowpose.types.estimates import Detections, Joints, align_to_video
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.people import Tracks
from flowpose.types.video_poses import PersonPose, VideoPoses

_log = logging.getLogger(__name__)


def refine_people(
    video: VideoInput,
    tracks: Tracks,
    shared: Sources,
    settings: VideoSettings,
    refinement: PoseSettings,
    *,
    max_people: int,
    in_boxes: Callable[[int], Sources] | None = None,
    heights: Sequence[float] = (),
    error_mm: float | None = None,
    progress: Progress = iter,
) -> VideoPoses:
    """Assemble and refine each person's pose. If that fails for somebody, there is a warning.

    Args:
        tracks: Everybody whom flowpose's tracker has found.
        shared: The estimates that are the same for all: these tracks, files, or a model's result.
            Without `in_boxes`, the people are those in its keypoints.
        settings: Its `height` is that of the first person. A number as `person` takes only them.
        max_people: How many are taken at most. Spectators are left out.
        in_boxes: Gives what a model has found in the boxes of the person with a number.
        heights: Those of person 1, of person 2, and so on, m.
        error_mm: The usual MPJPE of the estimator.

    Raises:
        InputError: There is no such `person`, or the keypoints are of another video.
    """
    with collect_warnings() as messages:
        chosen = _choose(tracks, shared, settings, max_people, has_boxes=in_boxes is not None)
    frames = replace_count(settings.frames, tracks.people.header.time)
    settings = settings.model_copy(update={"person": "largest", "frames": frames})
    stated = dict(enumerate(heights, 1))
    if settings.height and chosen:
        stated[min(chosen)] = settings.height
    people, warnings = {}, [*tracks.people.warnings, *messages]
    for number, sources in chosen.items():
        height = stated.get(number)
        with collect_warnings(f"person {number}: ") as messages:
            try:
                initial = _assemble(
                    video,
                    replace(tracks, person=number) if in_boxes else tracks,
                    in_boxes(number) | _match(sources, tracks, number) if in_boxes else sources,
                    settings.model_copy(update={"height": height}),
                )
                refine = partial(refine_pose, height=height, error_mm=error_mm, progress=progress)
                pose, track = (
                    refine(initial, refinement).pose,
                    replace(initial.track, person=number),
                )
                people[number] = PersonPose(initial.header, track, initial.pose, pose, bool(height))
            # Degenerate poses can also fail in the numerics.
            except (InputError, ArithmeticError, ValueError) as error:
                _log.info("person %d has failed", number, exc_info=error)
                _log.warning("left out, because the pose has failed: %s", error)
        warnings += messages
    return VideoPoses(tracks.people.header, people, tuple(warnings))


def _choose(
    tracks: Tracks, shared: Sources, settings: VideoSettings, max_people: int, *, has_boxes: bool
) -> dict[int, Sources]:
    """Choose the people, and select the estimates of each."""
    people, pose, keypoints = tracks.people, shared.pose, shared.keypoints
    has_one_pose = isinstance(pose, Joints) and pose.centres is None
    if isinstance(keypoints, Detections) and not has_boxes:
        found, spectators = [keypoints], tuple[int, ...]()
        if len(keypoints.crowded_frames):
            video = people.header.video
            found, spectators = track_keypoints(
                align_to_video(keypoints, video), people.searched, video
            )
            found = [
                replace(k, frame_range=range(k.frames.min(), k.frames.max() + 1)) for k in found
            ]
        everybody = {number: Sources(pose, own) for number, own in enumerate(found, 1)}
    else:
        everybody = {n: _select(shared, n) for n in range(1, people.count + 1)}
        spectators = people.spectators

    numbers = choose_people(len(everybody), spectators, settings.person, max_people)
    n_performers = len(everybody) - len(spectators)
    if has_one_pose and n_performers > 1:
        numbers = numbers[:1]
        message = "the estimator has one pose for %d people. It is used for person %d, but may be "
        _log.warning(message + "of somebody else (set boxes: true)", n_performers, numbers[0])
    elif settings.person == "largest" and n_performers > max_people:
        advice = advise_key("people", n_performers)
        _log.warning("only %d of %d people are taken (%s)", max_people, n_performers, advice)
    elif not numbers and settings.detector != "mediapipe":
        _log.warning("nobody was found")
    elif not numbers:
        advice = advise_key("detector", "facebook/detr-resnet-50")
        _log.warning("nobody was found (for another detector, %s)", advice)
    return {number: everybody[number] for number in numbers}


def _select(sources: Sources, number: int) -> Sources:
    """Let the tracks among some sources stand for one person."""
    tracked = {kind: item for kind, item in vars(sources).items() if isinstance(item, Tracks)}
    return replace(
        sources, **{kind: replace(item, person=number) for kind, item in tracked.items()}
    )


def _match(sources: Sources, tracks: Tracks, number: int) -> Sources:
    """Keep only those of another tool's keypoints that lie on one tracked person."""
    if not isinstance(sources.keypoints, Detections) or tracks.people.count == 1:
        return sources
    track = tracks.people.select_person(number)
    return replace(sources, keypoints=select_keypoint_rows(sources.keypoints, track))


def _assemble(
    video: VideoInput, tracks: Tracks, sources: Sources, settings: VideoSettings
) -> InitialEstimate:
    """Make one person's initial estimate. Its frames follow the tracks if these name a person."""
    followed = Sources(keypoints=tracks if tracks.person else sources.keypoints)
    header = choose_frames(video, tracks.people.header, followed, settings, only_with_person=True)
    boxes = tracks if tracks.person else None
    return assemble_estimates(sources, settings, video=video, header=header, boxes=boxes)
