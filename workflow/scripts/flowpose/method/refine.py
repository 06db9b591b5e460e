"""Refining the pose of a person in space, in metres."""

import logging
from dataclasses import replace
from pathlib import Path

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Flows, Joints2D, Miss, Progress, Times
from flowpose.errors import check
from flowpose.pose.camera import Camera
from flowpose.pose.feet import with_feet
from flowpose.pose.pose_file import Keypoints, Pose, Refined
from flowpose.pose.skeletons import HIPS
from flowpose.refinement.energy import Evidence
from flowpose.refinement.minimising import minimise
from flowpose.refinement.repair import find_errors, repaired
from flowpose.refinement.smoothing import smoothed
from flowpose.refinement.start import start_of
from flowpose.refinement.trust import flow_at, resting, trust_in_flow
from flowpose.runtime.streams import Stream

# Trust in the estimate where it was interpolated or repaired: an estimator that exchanges left and
# right makes other errors, too.
_DOUBTFUL = 0.3
# The least confidence of a detection in the energy.
_LEAST_CONFIDENCE = 0.05

_log = logging.getLogger(__name__)


def refine(
    estimate: Pose,
    keypoints: Keypoints,
    flow: Flows,
    camera: Camera,
    time: Times,
    *,
    misses: Stream[Miss] | None = None,
    height: float | None = None,
    network: bool | Path | str = True,
    repair: bool = True,
    follow_flow: bool = True,
    smooth: str | None = None,
    progress: Progress = iter,
) -> Refined:
    """Repair an estimated pose, and refine it against the detections and the flow.

    Args:
        flow: from each frame to the next, px.
        camera: of the video, in px of the frames.
        time: of each frame, s.
        misses: forward-backward error of the flow, px, as the mean over equal cells; None: the flow
            is trusted everywhere.
        height: of the person, m; None: the estimate has the right size.
        network: whether our network corrects the depth of MediaPipe's poses; or a file with other
            weights for it (docs/lifter.md).
        repair: look for exchanged sides and detections that jump.
        follow_flow: whether the joints should move as the flow does.
        smooth: only smooth the estimate, by one of `smoothing.FILTERS`.
        progress: wraps the parts in which long sequences are refined.

    Raises:
        InputError: the times of the frames do not increase.
    """
    check(
        bool((np.diff(time) > 0).all()),
        "frames",
        "their times are not known, or do not increase",
        "does the video say its frame rate? If not, set fps",
    )
    if smooth is not None:
        return Refined(smoothed(estimate, time, camera, smooth))
    px_per_m, size = estimate.px_per_m, flow[0].shape[:2]

    def trust(places: Joints2D) -> Float[np.ndarray, "T-1 14"]:
        if misses is None:
            return np.isfinite(places[:-1]).all(-1).astype(float)
        return trust_in_flow(places, misses, size, px_per_m)

    hips = np.nan_to_num(estimate.joints_3d[:, HIPS].mean(1))
    pose = replace(
        estimate, joints_3d=estimate.joints_3d - hips[:, None], origin=estimate.origin + hips
    )
    sure, repairs = np.ones(pose.joints_3d.shape[:2]), None
    sure[list(pose.missing)] = _DOUBTFUL
    if repair:
        repairs = find_errors(
            pose.joints_3d, keypoints.known(), flow, trust(keypoints.known()), camera
        )
        _log.info("%s", "\n".join(repairs.summary()) or "nothing to repair")
        joints, keypoints = repaired(pose.joints_3d, keypoints, repairs)
        pose = replace(pose, joints_3d=joints)
        sure[repairs.masked | repairs.pose_exchanged.any(1, keepdims=True)] = _DOUBTFUL

    detections, confidence = keypoints.known(), keypoints.confidence
    weights = np.where(confidence > 0, np.clip(confidence, _LEAST_CONFIDENCE, 1), 0)
    joints, origin = start_of(pose, detections, weights, camera, time, height, network)
    pose = replace(
        pose, joints_3d=np.asarray(joints, float), origin=origin, of_crop=False, rough_depth=False
    )

    def evidence() -> Evidence:
        places = np.where(np.isfinite(detections), detections, camera.project(pose.in_space))
        moved = flow_at(places, flow)
        # Where a joint was not detected, somebody or something may be in front of it.
        trusted = trust(places) * (np.isfinite(moved).all(-1) & (weights[:-1] * weights[1:] > 0))
        rests = resting(places, moved, trusted, origin, camera, time)
        return Evidence(
            time, detections, weights, np.nan_to_num(moved), follow_flow * trusted, rests
        )

    joints, origin, loss = minimise(pose.joints_3d, origin, evidence(), camera, sure, progress)
    # Joints that were never detected stay unknown.
    joints[~np.isfinite(estimate.joints_3d)] = np.nan
    pose = replace(
        pose, joints_3d=joints, origin=origin, joints_2d=camera.project(joints + origin[:, None])
    )
    pose = with_feet(pose, keypoints, camera, time).with_detections(detections, weights)
    return Refined(pose, repairs, loss)
