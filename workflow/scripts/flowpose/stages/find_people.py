"""The stage that tracks everybody in a video with MediaPipe Pose."""

from dataclasses import replace

from flowpose._utils.rounding import round_joints
from flowpose.arrays import File, Progress
from flowpose.pose.estimation.mediapipe_pose import MediaPipe
from flowpose.pose.estimation.people import track_people
from flowpose.settings import VideoSettings
from flowpose.types.people import People


def find_people(
    video: File,
    networks: MediaPipe,
    settings: VideoSettings,
    *,
    allow_nobody: bool = False,
    progress: Progress = iter,
) -> People:
    """Track everybody in a video, and estimate their joints and the optical flow at these.

    Args:
        video: A video file, or a folder of images.
        settings: Its keys `fps`, `crop` and `frames` are used.
        allow_nobody: Whether a video without people gives an empty result instead of an error.

    Returns:
        A row for each person in each frame. People are numbered from 1, the largest first.

    Raises:
        InputError: The video is damaged or shows nobody, or `crop` or `frames` lie outside it.
    """
    people = track_people(
        video,
        networks,
        # The crop around the person is computed from the result.
        crop=None if settings.crop == "person" else settings.crop,
        # Frames are counted from where the person enters.
        frames=settings.frames.model_copy(update={"count": None}),
        fps=settings.fps,
        allow_nobody=allow_nobody,
        progress=progress,
    )
    # A small confidence must not be rounded to 0, which means that there is no joint.
    return replace(
        people,
        joints_2d=round_joints(people.joints_2d, "px"),
        joints_3d=round_joints(people.joints_3d, "m"),
    )
