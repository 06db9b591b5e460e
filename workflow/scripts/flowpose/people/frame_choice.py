"""Choose the frames of a video and their crop for one person, without decoding any image."""

from functools import partial

from flowpose.geometry.frames import FramesHeader
from flowpose.io.video.frame_selection import select_frames
from flowpose.io.video.image_array import VideoInput
from flowpose.people.person_crop import choose_person_crop
from flowpose.settings import VideoSettings
from flowpose.types.people import People


def choose_frames(
    video: VideoInput,
    whole: FramesHeader,
    keypoints: People | None,
    settings: VideoSettings,
    *,
    only_with_person: bool,
) -> FramesHeader:
    """Choose which frames of a video are processed, and how they are cropped and scaled.

    No image is decoded.

    Args:
        video: The video. It is used only for its name in error messages.
        whole: The size of the video and the timestamps of all its frames.
        keypoints: The 2D keypoints of all people. They are needed only if `only_with_person` is
            true or `settings.crop` is "person", and may be None in other cases.
        settings: The video's settings. `frames` selects the frames, `crop` the image region, and
            `person` which of the people to follow.
        only_with_person: Whether to leave out the frames before the selected person enters and
            after they leave.

    Returns:
        The numbers, the timestamps and the crop of the chosen frames.

    Raises:
        InputError: The video is too short or too small, the crop does not fit, or there is no such
            person.
    """
    span = None
    if only_with_person and keypoints and keypoints.count:
        span = keypoints.select_person(settings.person).span
    if settings.crop != "person":
        return select_frames(video, whole, settings.frames, settings.crop, span)
    assert keypoints is not None
    person, max_side = keypoints.select_person(settings.person), settings.frames.max_side
    crop = partial(choose_person_crop, person, max_side=max_side)
    return select_frames(video, whole, settings.frames, crop, span)
