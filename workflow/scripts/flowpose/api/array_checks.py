"""Validation of the arrays and tensors that users pass to the Python API.

These functions check types and shapes, and convert the values to NumPy arrays. Whether the values
are plausible is checked later, by the same code that checks estimates from files.
"""

from collections.abc import Iterator, Sequence
from pathlib import Path

import numpy as np
from numpy.typing import ArrayLike

from flowpose._utils.tensors import to_numpy
from flowpose.arrays import File
from flowpose.errors import check
from flowpose.frames.video.image_array import ImageArray
from flowpose.frames.video.rotation import rotate_image
from flowpose.frames.video.snapshot import Snapshot
from flowpose.geometry.joint_names import find_skeleton
from flowpose.geometry.skeletons import Skeleton
from flowpose.io.npz import Arrays, as_float_array

# The name of a known skeleton, or the names of the joints.
SkeletonLike = str | Sequence[str]
# Colour values may lie outside their valid range by this fraction of it, because bicubic resizing
# overshoots at edges.
_OVERSHOOT = 0.2


def to_floats(value: ArrayLike, name: str, *shape: int | str) -> np.ndarray:
    """Convert an array, a tensor or a nested list to a float array, and check its shape.

    Args:
        value: The numbers that the user has passed.
        name: The name of the user's argument, for error messages.
        *shape: The expected length of each axis. A string, such as "H", allows any length.

    Returns:
        The values as a NumPy array of floats.

    Raises:
        InputError: The values are not numbers, or have another shape.
    """
    return as_float_array(to_numpy(value, name), name, *shape)


def parse_skeleton(skeleton: SkeletonLike, name: str) -> Skeleton:
    """Look up a skeleton (an ordered set of joints) by its name, or build one from joint names.

    Args:
        skeleton: The name of a known skeleton, such as "coco17", or the name of each joint.
        name: The name of the user's argument, for error messages.

    Returns:
        The skeleton, with its joints in the given order.

    Raises:
        InputError: The skeleton's name is unknown, or none of the joint names is known.
    """
    names = [skeleton] if isinstance(skeleton, str) else to_numpy(skeleton, name).ravel().tolist()
    return find_skeleton([str(joint) for joint in names], name)


def parse_source(video: File | ArrayLike, fps: float | None, rotate: int = 0) -> Snapshot:
    """Turn the user's `video` argument, a path or an array of frames, into a readable video.

    Args:
        video: The path of a video file or of a folder of images, or RGB or grey frames. Frames are
            validated and copied.
        fps: The frame rate in Hz. With None, a video file keeps its own rate.
        rotate: The clockwise rotation to apply to the video, in degrees.

    Returns:
        A reference to the video, with a hash of its content. The hash makes it possible to detect
        that the file has changed before it is read again.

    Raises:
        InputError: The frames have a wrong shape or range of values, or their rate is missing.
    """
    source = video if isinstance(video, str | Path) else parse_frames(video, fps, rotate)
    return Snapshot(source, fps, rotate)


def parse_frames(frames: ArrayLike, fps: float | None, rotate: int = 0) -> ImageArray:
    """Validate an array of frames, and copy it into an in-memory video of 8-bit RGB images.

    Args:
        frames: RGB images of shape (T, H, W, 3), or grey ones of shape (T, H, W) or (T, H, W, 1).
            Integers range from 0 to 255. Floats are read as 0 to 1, or as 0 to 255 if any value is
            above 2.
        fps: The frame rate in Hz. It is required, so None raises an error.
        rotate: The clockwise rotation to apply to each image, in degrees.

    Returns:
        The rotated frames, which the library can read like a video file.

    Raises:
        InputError: The frames have another shape or range of values, or the rate is missing.
    """
    remedy = "pass a list of the images, or the path of the video"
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
    problem = f"expected numbers, found {images.dtype}"
    check(images.dtype.kind in "uif", "frames", problem, "convert the images to uint8 or float")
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
    """Validate an array of 2D keypoints, and split it into positions and confidences.

    Args:
        keypoints: x and y in pixels, shape (T, K, 2), or x, y and a confidence, shape (T, K, 3).
        skeleton: The K joints to which the keypoints belong.
        n_frames: The expected number of frames, T.

    Returns:
        A dictionary with the positions under "joints_2d", shape (T, K, 2). If confidences were
        given, they are under "confidence", shape (T, K).

    Raises:
        InputError: The keypoints are not numbers, or have another shape.
    """
    values = to_numpy(keypoints, "keypoints")
    has_confidence = values.shape[-1:] == (3,)
    values = to_floats(values, "keypoints", n_frames, len(skeleton), 2 + has_confidence)
    return {"joints_2d": values[..., :2]} | (
        {"confidence": values[..., 2]} if has_confidence else {}
    )
