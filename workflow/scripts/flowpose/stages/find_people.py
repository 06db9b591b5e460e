"""The stage that tracks everybody in a video with MediaPipe Pose."""

from dataclasses import replace
from functools import partial
from pathlib import Path

from flowpose._utils.messages import collect_warnings
from flowpose._utils.rounding import round_joints
from flowpose.arrays import Progress
from flowpose.io.video.image_array import VideoInput
from flowpose.settings import VideoSettings
from flowpose.tracking.detectors import open_detector
from flowpose.tracking.mediapipe_pose import MediaPipe
from flowpose.tracking.people import track_people
from flowpose.types.people import People

# With `frames.count`, this many further frames are searched. A very short track would be dropped.
_MARGIN_FRAMES = 30


def find_people(
    video: VideoInput,
    networks: MediaPipe,
    settings: VideoSettings,
    *,
    allow_nobody: bool = False,
    device: str = "cpu",
    progress: Progress = iter,
) -> People:
    """Track everybody in a video, and estimate their joints and the optical flow at these.

    Args:
        video: A video file, or a folder of images.
        settings: Its keys `fps`, `crop`, `frames`, `person` and `detector` are used. With
            `frames.count`, only the start is searched, if the main person there is sure and
            has enough frames.
        allow_nobody: Whether a video without people gives an empty result instead of an error.
        device: Where the detector runs, unless it is MediaPipe's: "cpu", "cuda" or "auto".

    Returns:
        A row for each person in each frame. People are numbered from 1, the main one first.

    Raises:
        InputError: The video is damaged or shows nobody, or `crop` or `frames` lie outside it.
    """
    # The crop around the person is computed from the result.
    crop = None if settings.crop == "person" else settings.crop
    # A detector may change the working directory.
    if settings.detector != "mediapipe" and isinstance(video, str | Path):
        video = Path(video).absolute()
    with open_detector(settings.detector, device) as detector, collect_warnings() as warnings:
        search = partial(
            track_people,
            video,
            networks,
            detector=detector,
            crop=crop,
            fps=settings.fps,
            progress=progress,
        )
        frames, people = settings.frames, None
        if frames.count and settings.person == "largest":
            first_frames = frames.model_copy(update={"count": frames.count + _MARGIN_FRAMES})
            people = search(frames=first_frames, allow_nobody=True)
        # Frames are counted from where the main person enters, which may be later.
        if (
            people is None
            or 1 in people.doubts
            or (people.numbers == 1).sum() < (frames.count or 0)
        ):
            people = search(
                frames=frames.model_copy(update={"count": None}), allow_nobody=allow_nobody
            )
    # A small confidence must not be rounded to 0, which means that there is no joint.
    return replace(
        people,
        warnings=tuple(dict.fromkeys(warnings)),
        joints_2d=round_joints(people.joints_2d, "px"),
        joints_3d=round_joints(people.joints_3d, "m"),
    )
