"""Checking the arrays and tensors that users give. Their content gets the checks of files."""

from collections.abc import Iterator, Sequence
from pathlib import Path

import numpy as np
from numpy.typing import ArrayLike

from flowpose._utils.tensors import to_numpy
from flowpose.arrays import File
from flowpose.errors import check
from flowpose.geometry.skeletons import Skeleton, find_skeleton
from flowpose.io.npz import Arrays, as_float_array
from flowpose.io.video.image_array import ImageArray
from flowpose.io.video.rotation import rotate_image
from flowpose.io.video.snapshot import Snapshot

# The name of a known skeleton, or the names of the joints.
SkeletonLike = str | Sequence[str]
# A bicubic resizing leaves the range of the colours by up to this fraction.
_OVERSHOOT = 0.2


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


def parse_source(video: File | ArrayLike, fps: float | None, rotate: int = 0) -> Snapshot:
    """Take the path of a video or a folder as it is, and anything else as `parse_frames` does."""
    source = video if isinstance(video, str | Path) else parse_frames(video, fps, rotate)
    return Snapshot(source, fps, rotate)


def parse_frames(frames: ArrayLike, fps: float | None, rotate: int = 0) -> ImageArray:
    """Copy RGB or grey images into a video with this rate, Hz, and rotate them clockwise, degrees.

    Floats are from 0 to 1. If any is above 2, they are from 0 to 255, like integers.

    Raises:
        InputError: They have another shape or range, or the rate is missing.
    """
    remedy = "pass a list, or the path of the video"
    check(not isinstance(frames, Iterator), "frames", "an iterator can be read only once", remedy)
    if isinstance(frames, list | tuple):
        shapes = sorted({tuple(np.shape(image)) for image in frames})
        problem = f"expected images of one shape, found {' and '.join(map(str, shapes[:2]))}"
        check(len(shapes) < 2, "frames", problem, "scale them to one size")
    images = to_numpy(frames, "frames")
    shape = images.shape
    images = images[..., None] if images.ndim == 3 else images
    is_video = images.ndim == 4 and images.shape[3] in (1, 3) and images.shape[2] > 4
    problem = f"expected the shape (T, H, W, 3) or (T, H, W), found {shape}"
    check(is_video and images.size, "frames", problem, "put the time first, and the colours last")
    check(images.dtype.kind in "uif", "frames", f"expected numbers, found {images.dtype}")
    low, high = images.min(), images.max()
    white = 1 if images.dtype.kind == "f" and high <= 2 else 255
    problem = f"expected values from 0 to 255, or floats from 0 to 1, found {low:g} to {high:g}"
    is_in_range = low / white >= -_OVERSHOOT and high / white <= 1 + _OVERSHOOT
    check(is_in_range, "frames", problem, "undo any normalisation")
    check(fps, "fps", "an array of frames has no frame rate", "pass one, for example fps=30")
    rgb = np.empty((*images.shape[:3], 3), np.uint8)
    for t, image in enumerate(images):
        rgb[t] = image if image.dtype == np.uint8 else np.rint(image * (255 / white)).clip(0, 255)
    return ImageArray([rotate_image(image, rotate) for image in rgb], fps or 0)


def parse_keypoints(keypoints: ArrayLike, skeleton: Skeleton, n_frames: int) -> Arrays:
    """Split keypoints with x, y and perhaps a confidence in their last axis, as an npz has them.

    Raises:
        InputError: They have another shape.
    """
    values = to_numpy(keypoints, "keypoints")
    has_confidence = values.shape[-1:] == (3,)
    values = to_floats(values, "keypoints", n_frames, len(skeleton), 2 + has_confidence)
    return {"joints_2d": values[..., :2]} | (
        {"confidence": values[..., 2]} if has_confidence else {}
    )
