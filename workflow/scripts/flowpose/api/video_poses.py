"""The poses of everybody in a video, in one call."""

from collections.abc import Sequence
from typing import Literal

from numpy.typing import ArrayLike

from flowpose.api.arrays import parse_source
from flowpose.api.networks import check_device
from flowpose.api.pose_result import VideoPoses
from flowpose.api.poses import estimate_poses, plan_poses
from flowpose.api.settings import EstimatorLike, Keys
from flowpose.arrays import File
from flowpose.flow.networks.opening import Device
from flowpose.settings import FrameSettings, PoseSettings
from flowpose.settings.extraction import PeopleSettings
from flowpose.tracking.detectors import Detector


def video_poses(
    video: File | ArrayLike,
    *,
    people: int | None = None,
    person: int | None = None,
    heights: Sequence[float] = (),
    frames: FrameSettings | Keys | None = None,
    cuts: Sequence[int] | Literal["auto"] = "auto",
    crop: Sequence[int] | None = None,
    fps: float | None = None,
    rotate: int = 0,
    focal_length: str | None = None,
    intrinsics: ArrayLike | None = None,
    detector: str | Detector = "mediapipe",
    landmarks: File | None = None,
    estimator: EstimatorLike = "mediapipe",
    refinement: str | PoseSettings | Keys = "guided-sparse",
    device: Device = "auto",
) -> VideoPoses:
    """Track the people in a video, and refine their poses. The first call downloads MediaPipe.

    Args:
        video: A video file, a folder of images, or frames. These are RGB with the shape
            (T, H, W, 3), or grey. Their values are from 0 to 255, or are floats from 0 to 1.
        people: How many are taken of those who are seen at the same time. Tracks are taken whole,
            so more can overlap. The default takes five, and leaves out spectators.
        person: Take only the one with this number.
        heights: Those of person 1, of person 2, and so on, m. With `person`, give only theirs.
        frames: Which are used: `start` and `end` in s, `first`, and `step` or `rate`. The default
            rate is about 30 Hz.
        cuts: The first frame of each shot, counted from 0. "auto" finds them, and `[]` takes the
            video as one shot. Each shot has its own people, camera and ground.
        crop: The region in which people are searched: x, y, width and height in px.
        fps: The frame rate of images or of a slow motion, Hz.
        rotate: Rotates the video clockwise by 90, 180 or 270 degrees, from how a player shows it.
            All px in the other arguments and in the results are those of the rotated video.
        focal_length: With its unit: "1500 px" of the video, or "26 mm" as on 35 mm film.
        intrinsics: fx, fy, cx and cy of a calibrated camera, in px of the video.
        detector: What finds the people: "mediapipe", a name on Hugging Face, `my.py:build`, or a
            function from an image to boxes (docs/detectors.md).
        landmarks: The file of another landmark network of MediaPipe, such as the heavy one.
        estimator: "mediapipe", or `EstimateSettings` with the models or the files of other tools.
            The key `model` may also be the callable that `build` returns (docs/own-model.md).
        refinement: "guided-sparse", "guided-without-flow", or `PoseSettings`.
        device: Where a model or a detector is built that is given by its name.

    Returns:
        The people by their numbers, from 1. Somebody whose pose fails is left out, with a warning.

    Raises:
        InputError: A setting is not valid or has no effect, or the video is missing or damaged.

    Examples:
        >>> people = flowpose.video_poses(video, frames={"end": 0.2})
        >>> people[1].joints_world.shape
        (6, 18, 3)
    """
    keywords = {name: value for name, value in locals().items() if name != "video"}
    plan = plan_poses(PeopleSettings.parse(keywords))
    check_device(device, is_used=plan.uses_device)
    return estimate_poses(parse_source(video, plan.video.fps, plan.video.rotate), plan)
