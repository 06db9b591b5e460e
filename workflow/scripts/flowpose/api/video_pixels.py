"""Show a stored clip and its results in pixels of the original video, as `flowpose.load` does.

The methods work on cropped and scaled frames. So a function of the API converts such a clip and its
poses back, does its work on the study's own frames, and converts its results to the video's pixels.
"""

import inspect
from collections.abc import Callable
from dataclasses import replace
from functools import wraps
from typing import Any, ParamSpec, TypeVar

import cv2
import numpy as np
from jaxtyping import Float

from flowpose._utils.streams import LazyStream
from flowpose.api.clip import Clip
from flowpose.api.flows import OpticalFlow
from flowpose.arrays import Frame
from flowpose.types.pose import Keypoints, Pose

_Arguments = ParamSpec("_Arguments")
_Result = TypeVar("_Result")
# A function that converts points of shape (T, J, 2) to other pixels.
_Convert = Callable[[Any], Any]


def uncrop_clip(cropped: Clip) -> Clip:
    """Return a clip in pixels of the original video. Its frames are black outside the crop."""
    header, crop = cropped.header.scale_to(None), cropped.header.crop

    def paste(t: int) -> Frame:
        x, y, width, height = crop.at(t).box
        image = np.zeros((*header.video.size[::-1], 3), np.uint8)
        image[y : y + height, x : x + width] = cv2.resize(cropped.frames[t], (width, height))
        return image

    return replace(
        cropped,
        header=header,
        pose=_convert_pose(cropped.pose, crop.to_video, cropped.video.identify(header)),
        keypoints=_convert_keypoints(cropped.keypoints, crop.to_video),
        joint_flow=None,
        frames=LazyStream(paste, range(len(header.index))),
        cropped=cropped,
    )


def crop_clip(clip: Clip) -> Clip:
    """Undo `uncrop_clip`, and keep what the user has replaced since. Another clip is unchanged."""
    if (cropped := clip.cropped) is None:
        return clip
    return replace(
        clip,
        header=cropped.header,
        pose=_crop_pose(clip.pose, cropped),
        keypoints=_convert_keypoints(clip.keypoints, _choose_conversion(cropped)),
        joint_flow=cropped.joint_flow,
        frames=cropped.frames,
        cropped=None,
    )


def uncrop(result: _Result, clip: Clip) -> _Result:
    """Convert a pose or a flow of `clip.cropped` to pixels of the original video.

    Any other result, and any result for a clip that is not from `uncrop_clip`, is unchanged.
    """
    converted: Any = result
    if clip.cropped and isinstance(result, Pose):
        converted = _convert_pose(result, clip.cropped.header.crop.to_video, clip.pose.origin)
    elif clip.cropped and isinstance(result, OpticalFlow):
        converted = OpticalFlow(replace(result.source, is_uncropped=True), result.pairs)
    return converted


def on_cropped_frames(step: Callable[_Arguments, _Result]) -> Callable[_Arguments, _Result]:
    """Decorate a function with an argument `clip`, so that it takes a clip from `uncrop_clip`.

    The function gets the cropped clip, and its argument `pose` in pixels of that clip.
    """
    signature = inspect.signature(step)

    @wraps(step)
    def run(*args: _Arguments.args, **kwargs: _Arguments.kwargs) -> _Result:
        bound = signature.bind(*args, **kwargs)
        clip, pose = bound.arguments["clip"], bound.arguments.get("pose")
        if not isinstance(clip, Clip) or clip.cropped is None:
            return step(*args, **kwargs)
        bound.arguments["clip"] = cropped = crop_clip(clip)
        if isinstance(pose, Pose):
            clip.check_owns(pose)
            bound.arguments["pose"] = _crop_pose(pose, cropped)
        return uncrop(step(*bound.args, **bound.kwargs), clip)

    return run


def _choose_conversion(cropped: Clip) -> _Convert:
    """Return the function that converts pixels of the video to those of a cropped clip."""
    # The stored type also undoes the rounding errors of the two conversions.
    return lambda points: cropped.header.crop.to_frame(points).astype(cropped.pose.joints_2d.dtype)


def _crop_pose(pose: Pose, cropped: Clip) -> Pose:
    """Convert a pose from pixels of the video to those of a cropped clip."""
    return _convert_pose(pose, _choose_conversion(cropped), cropped.pose.origin)


def _convert_pose(pose: Pose, convert: _Convert, origin: str) -> Pose:
    """Convert all pixels of a pose, which then belongs to the frames that `origin` identifies."""
    return replace(
        pose.convert_joints_2d(convert),
        fused_2d=None if pose.fused_2d is None else convert(pose.fused_2d),
        paper=replace(pose.paper, keypoints=_convert_rows(pose.paper.keypoints, convert)),
        origin=origin,
    )


def _convert_keypoints(keypoints: Keypoints, convert: _Convert) -> Keypoints:
    """Convert all pixels of some keypoints."""
    feet = _convert_rows(keypoints.feet, convert)
    return replace(keypoints, joints_2d=convert(keypoints.joints_2d), feet=feet)


def _convert_rows(
    rows: Float[np.ndarray, "T J 3"] | None, convert: _Convert
) -> Float[np.ndarray, "T J 3"] | None:
    """Convert rows of x, y and a confidence. A row of zeros, for a missing point, stays."""
    if rows is None:
        return None
    points = convert(rows[..., :2]) * rows.any(-1, keepdims=True)
    return np.dstack([points, rows[..., 2]])
