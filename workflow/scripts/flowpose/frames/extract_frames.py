"""The first stage of the workflow: select, crop and scale the frames of a video."""

import logging
from functools import partial

from flowpose.arrays import Progress
from flowpose.frames.cropped_frames import FrameExtraction
from flowpose.frames.cuts import find_cuts
from flowpose.frames.frame_selection import select_frames
from flowpose.frames.person_crop import choose_person_crop
from flowpose.frames.video.decoding import probe_video
from flowpose.frames.video.image_array import VideoInput
from flowpose.geometry.frames import FramesHeader
from flowpose.settings import VideoSettings
from flowpose.types.people import People

_log = logging.getLogger(__name__)


def extract_frames(
    video: VideoInput,
    keypoints: People | None,
    settings: VideoSettings,
    *,
    only_with_person: bool = False,
    threads: int = 1,
    progress: Progress = iter,
) -> FrameExtraction:
    """Select the frames of a video that are to be processed, and prepare to crop and scale them.

    A warning is logged if the video has cuts, or seems to be in slow motion.

    Args:
        video: A video file, a folder of images, or images in memory.
        keypoints: The 2D keypoints of all people. They are needed to locate the selected person if
            `only_with_person` is true, or if `settings.crop` is "person". In all other cases, they
            may be None.
        settings: The video's settings, of which `fps`, `frames`, `cuts`, `crop` and `person` are
            used.
        only_with_person: Whether to leave out the frames before the selected person enters and
            after they leave.
        threads: The number of threads that decode the video.
        progress: A wrapper such as `tqdm` that shows the progress of the loops over the frames.

    Returns:
        The cropped and scaled RGB frames, with their numbers and timestamps. The frames are decoded
        only when they are read.

    Raises:
        InputError: The video is damaged, too short or too small, the crop does not fit, or the
            selected person does not exist.
    """
    whole = probe_video(video, threads, settings.fps)
    header = choose_frames(video, whole, keypoints, settings, only_with_person=only_with_person)
    if keypoints and keypoints.shots:
        cuts = list(keypoints.header.video.cuts)
    else:
        cuts = find_cuts(video, header.frame_range, settings, threads=threads, progress=progress)
    header = header.with_cuts(cuts)
    _warn_of_cuts(video, header)
    return FrameExtraction(video, header, settings.fps, settings.frames.jpeg, threads, progress)


def _warn_of_cuts(video: VideoInput, header: FramesHeader) -> None:
    """Warn if the video is an edited one, with cuts from one scene to another.

    If a cut lies between two of the processed frames, the warning says that this pair is not used.
    If the processed frames all lie within one scene, it says that the others are left out.
    """
    remedy = "choose a shot with frames.start and frames.end, or set cuts to [] if there is no cut"
    if header.is_cut.any():
        message = "%s: this sequence has %d shots, and the second begins at %.2f s. No pair of "
        message += "frames across a cut is trained on, fitted or scored (%s)"
        starts_s = header.time[1:][header.is_cut]
        _log.warning(message, video, len(starts_s) + 1, starts_s[0], remedy)
    elif header.video.cuts:
        message = "%s has %d shots, but only one of them is processed, from %.2f to %.2f s (%s)"
        _log.warning(message, video, len(header.video.cuts) + 1, *header.time[[0, -1]], remedy)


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
