"""Checking the arrays and tensors that users give. Their content gets the checks of files."""

from collections.abc import Iterator, Sequence
from pathlib import Path

import numpy as np
from numpy.typing import ArrayLike

from flowpose._utils.tensors import to_numpy
from flowpose.arrays import File
from flowpose.errors import check
from flowpose.geometry.skeletons import Skeleton, find_skeleton
from flowpose.io.readers.npz import as_float_array
from flowpose.io.video.image_array import ImageArray, VideoInput
from flowpose.types.estimates import Detections, make_detections

# The name of a known skeleton, or the names of the joints.
SkeletonLike = str | Sequence[str]


def to_floats(value: ArrayLike, name: str, *shape: int | str) -> np.ndarray:
    """Convert numbers of this shape. A text stands for an axis of any length.

    Raises:
        InputError: They are no numbers, or have another shape.
    """
    return as_float_array(to_numpy(value, name), name, *shape)


def parse_skeleton(skeleton: SkeletonLike, name: str) -> Skeleton:
    """Look up a skeleton by its name, or make one from the names of its joints.

    Raises:
        InputError: The name is unknown, or so are all joints.
    """
    names = [skeleton] if isinstance(skeleton, str) else to_numpy(skeleton, name).ravel().tolist()
    return find_skeleton([str(joint) for joint in names], name)


def parse_source(video: File | ArrayLike, fps: float | None) -> VideoInput:
    """Take the path of a video or a folder as it is, and anything else as `parse_frames` does."""
    return video if isinstance(video, str | Path) else parse_frames(video, fps)


def parse_frames(frames: ArrayLike, fps: float | None) -> ImageArray:
    """Take RGB images with the shape (T, H, W, 3) as a video with this rate, Hz.

    Raises:
        InputError: They have another shape or dtype, or the rate is missing.
    """
    remedy = "pass a list, or the path of the video"
    check(not isinstance(frames, Iterator), "frames", "an iterator can be read only once", remedy)
    if isinstance(frames, list | tuple):
        shapes = sorted({tuple(np.shape(image)) for image in frames})
        problem = f"expected items of one shape, found {' and '.join(map(str, shapes[:2]))}"
        check(len(shapes) < 2, "frames", problem, "scale them to one size")
    images = to_numpy(frames, "frames")
    is_rgb = images.ndim == 4 and images.shape[-1] == 3 and images.size > 0
    problem = f"expected uint8 of shape (T, H, W, 3), found {images.dtype} of shape {images.shape}"
    check(is_rgb, "frames", problem, "put the colours last")
    check(images.dtype == np.uint8, "frames", problem, "use values from 0 to 255")
    check(fps, "fps", "frames in memory have no frame rate", "pass it, for example: fps=30")
    return ImageArray([np.ascontiguousarray(image) for image in images], fps or 0)


def parse_keypoints(keypoints: ArrayLike, skeleton: Skeleton, n_frames: int) -> Detections:
    """Take keypoints with x, y and perhaps a confidence in their last axis.

    Raises:
        InputError: They have another shape, or a confidence is not from 0 to 1.
    """
    values = to_numpy(keypoints, "keypoints")
    has_confidence = values.shape[-1:] == (3,)
    values = to_floats(values, "keypoints", n_frames, len(skeleton), 2 + has_confidence)
    confidence = values[..., 2] if has_confidence else None
    return make_detections(values[..., :2], confidence, skeleton, "keypoints", "keypoints")
