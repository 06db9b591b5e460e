"""Refine each shot of a video on its own, so that nothing is fitted or smoothed across a cut."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from flowpose.types.initial_estimate import InitialEstimate, TrackInfo
from flowpose.types.pose import CameraEstimate, Keypoints, Pose, Repairs

# A shorter shot has no acceleration, and keeps its estimate.
_MIN_FRAMES = 3
# The fields of a pose with a row for each frame, and their value in a shot that lacks them.
_PER_FRAME = {
    "joints_3d": np.nan,
    "root_translation": np.nan,
    "joints_2d": np.nan,
    "fused_2d": np.nan,
    "feet": np.nan,
    "confidence": 0,
    "contact": False,
    "residual": np.nan,
}


def refine_each_shot(
    initial: InitialEstimate, refine: Callable[[InitialEstimate, range], Pose]
) -> Pose:
    """Apply a refinement to each shot of an estimate, and join the results.

    Args:
        initial: One person's estimate in T frames.
        refine: Refines the estimate of one shot, which has the estimator's axes. It also gets the
            indices of that shot's pairs.

    Returns:
        The pose in all T frames. The world is that of the longest shot, so the camera counts as
        travelling in the other shots.
    """
    initial = replace(initial, pose=initial.pose.in_estimator_axes())
    shots = initial.header.split_at_cuts()
    if len(shots) == 1:
        return refine(initial, shots[0][:-1]).in_camera_axes()
    poses = []
    for shot in shots:
        part = _select(initial, shot)
        is_usable = len(shot) >= _MIN_FRAMES and part.pose.estimated.any()
        poses.append(refine(part, shot[:-1]) if is_usable else part.pose)
    return _join(poses, shots, initial.pose).in_camera_axes()


def _select(initial: InitialEstimate, shot: range) -> InitialEstimate:
    """Cut out the estimate of one shot, with its frames counted from the shot's start."""
    rows, pose, flow = slice(shot.start, shot.stop), initial.pose, initial.joint_flow

    def take(values: np.ndarray | None) -> Any:
        return None if values is None else values[rows]

    def renumber(frames: Sequence[int]) -> tuple[int, ...]:
        return tuple(t - shot.start for t in frames if t in shot)

    bad, steady = map(renumber, (pose.traits.bad_frames, pose.traits.steady_frames))
    pose = replace(
        pose,
        **{name: take(getattr(pose, name)) for name in _PER_FRAME},
        missing=renumber(pose.missing),
        traits=replace(pose.traits, bad_frames=bad, steady_frames=steady),
    )
    if flow:
        tracks = flow.tracks[:, rows].copy()
        for n_steps, ends in enumerate(tracks, 1):
            ends[-n_steps:] = np.nan
        fb_error = flow.fb_error[rows][: len(shot) - 1]
        flow = replace(flow, tracks=tracks, fb_error=fb_error, votes=take(flow.votes))
    keypoints = Keypoints(*map(take, vars(initial.keypoints).values()))
    background = initial.background and initial.background.select_frames(rows)
    header = initial.header.select(shot)
    return InitialEstimate(header, pose, keypoints, flow, background, TrackInfo())


def _join(poses: Sequence[Pose], shots: Sequence[range], estimate: Pose) -> Pose:
    """Join the poses of all shots. Whatever has no row for each frame is the longest shot's."""
    if not all(pose.traits.in_crop_camera for pose in poses):
        # The refinement has turned its shots, and those that kept their estimate must follow.
        poses = [pose.in_camera_axes() for pose in poses]
    main = max(poses, key=lambda pose: pose.estimated.sum())

    def join(items: Sequence[object], name: str, fill: Any) -> Any:
        """Concatenate one attribute of each shot's item, with `fill` where a shot lacks it."""
        parts = [getattr(item, name, None) for item in items]
        like = next((part for part in parts if part is not None), None)
        if like is None:
            return None
        joined = np.full((shots[-1].stop, *like.shape[1:]), fill, like.dtype)
        for shot, part in zip(shots, parts, strict=True):
            if part is not None:
                joined[shot.start : shot.stop] = part
        return joined

    cameras = [
        pose.camera_estimate
        if pose is main
        else replace(pose.camera_estimate, travels=np.ones(len(pose.joints_2d), bool))
        for pose in poses
    ]
    rotation, travels = join(cameras, "rotation", np.eye(3)), join(cameras, "travels", False)
    parts = [pose.repairs for pose in poses]
    repairs = main.repairs and Repairs(*(join(parts, name, False) for name in vars(main.repairs)))
    return replace(
        main,
        **{name: join(poses, name, fill) for name, fill in _PER_FRAME.items()},
        missing=estimate.missing,
        camera_estimate=CameraEstimate(rotation, main.camera_estimate.focal_length_px, travels),
        repairs=repairs,
        traits=replace(main.traits, bad_frames=(), steady_frames=()),
        _unturned=None,
    )
