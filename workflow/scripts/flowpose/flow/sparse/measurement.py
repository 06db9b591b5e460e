"""Read a video and measure its sparse optical flow: at the keypoints, and of the background.

flowpose's own tracker measures both while it searches for people. If the keypoints come from
another tool, the functions here read the video again to measure them.
"""

from collections.abc import Sequence

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import Indices, Progress
from flowpose.flow.sparse.background import BACKGROUND_SIDE_PX, BackgroundTracker
from flowpose.flow.sparse.joint_tracker import JointTracker
from flowpose.flow.sparse.lucas_kanade import Pyramid, build_image_pyramid
from flowpose.frames.video.image_array import VideoInput
from flowpose.frames.video.source import VideoSource
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.vectors import is_finite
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
    """Measure the optical flow at one person's given keypoints, and the motion of the background.

    Args:
        video: A video file, a folder of images, or images in memory.
        keypoints: The person's 2D keypoints in T frames, in pixels of the frames.
        header: The frame numbers, timestamps and crop of the T frames selected for processing.
        fps: A frame rate in Hz that overrides the video's own.
        progress: Wraps the loop over the frames to show its progress, like `tqdm`.

    Returns:
        The tracks of the keypoints in pixels of the frames, and the homographies of the background
        in pixels of the original video.

    Raises:
        InputError: The video is damaged, or is not the video that the header describes.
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
    """Measure the motion of a video's background, ignoring the regions that people cover.

    Args:
        video: A video file, a folder of images, or images in memory.
        header: The video's metadata: the frame numbers, timestamps and crop of the T frames
            selected for processing.
        frames: The frame number of each of n person detections, ascending, shape (n,).
        keypoints: The 2D keypoints of these detections, in pixels of the original video, shape (n,
            K, 2).

    Returns:
        For each of the T frames, the homography of the background from the previous frame, in
        pixels of the original video.

    Raises:
        InputError: The video is damaged, or is not the video that the header describes.
    """
    info, tracker = header.video, BackgroundTracker(header.video.size)
    images = VideoSource(video, fps=info.fps).read_images(info, header.frame_range, info.size)
    for frame, image in zip(header.index, images, strict=True):
        update_background(tracker, build_image_pyramid(image), list(keypoints[frames == frame]))
    return tracker.result()


def update_background(
    tracker: BackgroundTracker, pyramid: Pyramid, people: Sequence[Float[np.ndarray, "K 2"]]
) -> None:
    """Feed the next frame to a background tracker, with a bounding box around each person.

    Args:
        tracker: The tracker, which records the motion of the background into this frame.
        pyramid: The grey image pyramid of the whole frame. A suitable level is scaled to the
            tracker's resolution.
        people: The joints of each person in the frame, in pixels of the original video, each of
            shape (K, 2). Missing joints are NaN.
    """
    detected = [joints[is_finite(joints)] for joints in people]
    boxes = [[*joints.min(0), *joints.max(0)] for joints in detected if len(joints)]
    # Bilinear scaling by less than a factor of two skips no pixels, so it causes no aliasing.
    grey = next(level for level in pyramid if max(level.shape) < 2 * BACKGROUND_SIDE_PX)
    if (scale := BACKGROUND_SIDE_PX / max(grey.shape)) < 1:
        grey = cv2.resize(grey, [max(1, round(scale * side)) for side in grey.shape[::-1]])
    tracker.update(grey, np.array(boxes, float).reshape(-1, 4))
