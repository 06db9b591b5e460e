"""The optical flow that the pose needs: at the keypoints, and of the background.

The search for people measures both. For the keypoints of another tool, the video is read again.
"""

from collections.abc import Sequence

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import Indices, Progress
from flowpose.flow.sparse.background import BACKGROUND_SIDE_PX, BackgroundTracker
from flowpose.flow.sparse.joint_tracker import JointTracker
from flowpose.flow.sparse.lucas_kanade import Pyramid, build_image_pyramid
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.vectors import is_finite
from flowpose.io.video.image_array import VideoInput
from flowpose.io.video.source import VideoSource
from flowpose.types.flow import BackgroundFlow, JointFlow, SparseFlow
from flowpose.types.pose import Keypoints


def track_sparse_flow(
    video: VideoInput,
    keypoints: Keypoints,
    header: FramesHeader,
    *,
    fps: float | None = None,
    progress: Progress = iter,
) -> SparseFlow:
    """Measure the flow at given keypoints, and that of the background.

    Args:
        video: A video file, or a folder of images.
        keypoints: In px of the frames.
        fps: A frame rate, Hz, that replaces that of the video; see `open_video`.

    Returns:
        The flow at the keypoints in px of the frames, and that of the background.

    Raises:
        InputError: The video is damaged, or is not the one of the header.
    """
    info = header.video
    source = VideoSource(video, fps=fps, progress=progress)
    joint_tracker, background = JointTracker(), BackgroundTracker(info.size)
    images = source.read_images(info, header.frame_range, info.size)
    points = keypoints.detected_joints()
    rows = zip(images, header.crop.to_video(points), keypoints.confidence, strict=True)
    for image, joints, confidence in rows:
        pyramid = build_image_pyramid(image)
        joint_tracker.update(pyramid, joints, confidence)
        update_background(background, pyramid, [joints])
    flow = JointFlow.from_video_px(points, header, **joint_tracker.result(range(len(points))))
    return SparseFlow(flow, background.result())


def track_background(
    video: VideoInput, header: FramesHeader, frames: Indices, keypoints: Float[np.ndarray, "n K 2"]
) -> BackgroundFlow:
    """Measure the flow of the background around all people, in the frames that are used.

    Args:
        video: A video file, or a folder of images.
        frames: The frame number of each row of keypoints, ascending, shape (n,).
        keypoints: A row for each person in each frame, px of the video, shape (n, K, 2).

    Raises:
        InputError: The video is damaged, or is not the one of the header.
    """
    info, tracker = header.video, BackgroundTracker(header.video.size)
    images = VideoSource(video, fps=info.fps).read_images(info, header.frame_range, info.size)
    for frame, image in zip(header.index, images, strict=True):
        update_background(tracker, build_image_pyramid(image), list(keypoints[frames == frame]))
    return tracker.result()


def update_background(
    tracker: BackgroundTracker, pyramid: Pyramid, people: Sequence[Float[np.ndarray, "K 2"]]
) -> None:
    """Give the next frame to a tracker of the background.

    Args:
        people: The joints of everybody in the frame, px of the video. They may be NaN.
    """
    detected = [joints[is_finite(joints)] for joints in people]
    boxes = [[*joints.min(0), *joints.max(0)] for joints in detected if len(joints)]
    # From less than twice the size, bilinear scaling skips no pixels.
    grey = next(level for level in pyramid if max(level.shape) < 2 * BACKGROUND_SIDE_PX)
    if (scale := BACKGROUND_SIDE_PX / max(grey.shape)) < 1:
        grey = cv2.resize(grey, [max(1, round(scale * side)) for side in grey.shape[::-1]])
    tracker.update(grey, np.array(boxes, float).reshape(-1, 4))
