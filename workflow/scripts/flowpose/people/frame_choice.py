"""Choosing the frames of a sequence and their crop, with the help of its estimates."""

from functools import partial

from flowpose.geometry.frames import FramesHeader
from flowpose.io.video.frame_selection import CropFinder, select_frames
from flowpose.io.video.image_array import VideoInput
from flowpose.people.matching import Sources, select_detections
from flowpose.settings import VideoSettings
from flowpose.types.people import Tracks


def choose_frames(
    video: VideoInput,
    whole: FramesHeader,
    sources: Sources,
    settings: VideoSettings,
    *,
    only_with_person: bool,
) -> FramesHeader:
    """Choose the frames that are used, and their crop. Nothing is decoded.

    Args:
        whole: The header of all frames of the video.
        sources: The keypoints, for `only_with_person` or `crop: person`. If they show several
            people, the crop follows the track of the pose, or else `person` among them.
        settings: Its keys `frames`, `crop` and `person` are used.
        only_with_person: Whether to leave out the frames before the person enters, and after they
            leave. Other tools' estimates have frames of their own, which must stay.

    Raises:
        InputError: The video is too short or too small, the crop does not fit, or there is no such
            person.
    """
    frame_range = None
    if only_with_person and sources.keypoints and not sources.has_nobody:
        frame_range = select_detections(sources.keypoints, settings.person).frame_range
    crop = _follow_person(sources, settings) if settings.crop == "person" else settings.crop
    return select_frames(video, whole, settings.frames, crop, frame_range)


def _follow_person(sources: Sources, settings: VideoSettings) -> CropFinder:
    """Make the function that finds the crop around the person."""
    # Only here, so that frames with a given crop do not wait for this import.
    from flowpose.people.person_crop import choose_person_crop

    assert sources.keypoints is not None
    detections = select_detections(sources.keypoints, settings.person)
    if isinstance(sources.pose, Tracks) and len(detections.crowded_frames):
        detections = select_detections(sources.pose, settings.person)
    max_side = settings.frames.max_side
    return partial(choose_person_crop, detections, max_side=max_side, person=settings.person)
