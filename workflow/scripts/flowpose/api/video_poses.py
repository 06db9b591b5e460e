"""The function `video_poses`, which estimates the 3D pose of every person in a video.

The processing steps behind it are in `api/poses.py`.
"""

from collections.abc import Sequence
from typing import Literal

from numpy.typing import ArrayLike

from flowpose.api.array_checks import parse_source
from flowpose.api.networks import check_device
from flowpose.api.pose_result import VideoPoses
from flowpose.api.poses import PoseEstimation, plan_poses
from flowpose.api.settings import EstimatorLike, Keys
from flowpose.arrays import File
from flowpose.estimates.tracking.detectors import Detector
from flowpose.flow.networks.opening import Device
from flowpose.settings import FrameSettings, PoseSettings
from flowpose.settings.extraction import PeopleSettings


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
    detector: str | Keys | Detector = "mediapipe",
    landmarks: File | None = None,
    estimator: EstimatorLike = "mediapipe",
    refinement: str | PoseSettings | Keys = "guided-sparse",
    trust_inputs: bool = False,
    device: Device = "auto",
) -> VideoPoses:
    """Detect and track the people in a video, and estimate each person's 3D pose over time.

    The initial poses come from MediaPipe Pose, or from another tool if you set `estimator`. Each
    pose is then refined against the 2D keypoints and the optical flow
    (docs/explanations/method.md). No result is written to disk. The first call downloads
    MediaPipe's networks.

    Args:
        video: The path of a video file or of a folder of images, or the frames as an array or a
            tensor. Frames have the shape (T, H, W, 3) in RGB, or (T, H, W) if they are grey. Their
            values are from 0 to 255, or are floats from 0 to 1.
        people: How many people to process at a time. Large, central and moving people are chosen
            first. A chosen person is followed for as long as they are visible, so this number may
            be exceeded for a while. The default is five, without spectators (small people who
            hardly move).
        person: Estimate the pose of only the person with this number, counted from 1.
        heights: The body heights of person 1, person 2 and so on, in m. They give the poses their
            true scale. With `person`, give only that person's height.
        frames: Which frames to process, as a dictionary or `FrameSettings`. `start` and `end` are
            times in s, `first` is the number of frames to skip after `start`, `step` takes every
            n-th frame, and `rate` takes about this many frames per second. The default is the whole
            video at about 30 frames per second.
        cuts: The frames at which a new shot (an uninterrupted take) begins, counted from 0. "auto"
            detects the cuts, and `[]` treats the video as one shot. The people, the camera and the
            ground plane are estimated separately for each shot.
        crop: The region in which people are searched: x, y, width and height in pixels of the
            video. The default is the whole image.
        fps: The frame rate in Hz. A folder of images and an array of frames need this argument. For
            a video file, it overrides the rate stored in the file; use this to give the capture
            rate of a slow-motion video.
        rotate: Rotate the video clockwise by 90, 180 or 270 degrees, starting from how a player
            shows it. All pixel coordinates in the other arguments and in the results then refer to
            the rotated video.
        focal_length: The camera's focal length with its unit: "1500 px" in pixels of the video, or
            "26 mm" as the 35 mm equivalent. By default, it is read from a video file, or is assumed
            to be 0.85 times the longer side of the image.
        intrinsics: fx, fy, cx and cy of a calibrated camera, in pixels of the video. Give either
            these or `focal_length`.
        detector: The person detector: "mediapipe", the name of a model on Hugging Face, a function
            in a file such as "my.py:build", or a callable that maps an image to bounding boxes
            (docs/how-to/detectors.md). A function with weights is
            `{"model": "my.py:build", "weights": "my.pt"}`.
        landmarks: The model file of MediaPipe's pose landmark network, such as
            pose_landmark_heavy.tflite. The default is the network of medium size,
            pose_landmark_full.tflite.
        estimator: The source of the initial 2D keypoints and 3D poses. "mediapipe" runs MediaPipe
            Pose. A dictionary or `EstimateSettings` specifies the files of another tool
            (docs/how-to/own-estimates.md), or your own pose model (docs/how-to/own-model.md). An
            already loaded model can be passed as a callable under the key `model`.
        refinement: The settings of the pose refinement: a dictionary, `PoseSettings`, or the name
            of built-in settings. "guided-sparse" uses the optical flow at the keypoints.
            "guided-without-flow" is for comparison: it ignores the flow, and does not repair errors
            such as left/right swaps.
        trust_inputs: Whether to use keypoints, poses and labels that a heuristic refuses
            (docs/reference/doubts.md). The results then have the doubt "overridden".
        device: Where flowpose runs a custom pose model or detector that it loads itself: "cpu",
            "cuda", or "auto" to use a GPU if available. MediaPipe always runs on the CPU.

    Returns:
        A dictionary that maps each person's number (1, 2, ...) to a `Person`, which holds their
        poses over time. A person whose pose estimation fails is left out, with a warning.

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
    return PoseEstimation(parse_source(video, plan.video.fps, plan.video.rotate), plan).run()
