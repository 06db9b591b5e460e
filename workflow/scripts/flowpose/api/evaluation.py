"""The errors of a pose and of a flow, as the workflow's table has them."""

import numpy as np
import pandas as pd
from numpy.typing import ArrayLike

from flowpose.api.arrays import SkeletonLike, parse_skeleton, to_floats
from flowpose.api.clip import Clip
from flowpose.api.flows import OpticalFlow, parse_fields
from flowpose.errors import check
from flowpose.evaluation.assemble_true_flow import check_true_flows
from flowpose.evaluation.assemble_truth import assemble_truth
from flowpose.evaluation.metrics.names import METRIC_NAMES
from flowpose.evaluation.metrics.pose import FRAME_FLAGS
from flowpose.evaluation.score import score
from flowpose.evaluation.tables.study import average_scores
from flowpose.flow.import_flow import check_flow_size
from flowpose.geometry.skeletons import METRO_14
from flowpose.io.datasets.flow_files import convert_true_flow
from flowpose.io.datasets.joint_labels import make_labels, read_no_labels
from flowpose.types.ground_truth import GroundTruth, GroundTruthFlow
from flowpose.types.pose import Pose

_COLUMNS = ("n_frames", *(f"n_{flag}" for flag in FRAME_FLAGS), "n_joints", *METRIC_NAMES)


def evaluate(
    clip: Clip,
    pose: Pose,
    truth: ArrayLike | None = None,
    *,
    truth_2d: ArrayLike | None = None,
    skeleton: SkeletonLike | None = None,
    flows: ArrayLike | None = None,
    initial_flows: ArrayLike | None = None,
    true_flows: ArrayLike | None = None,
) -> pd.DataFrame:
    """Compute the errors of a pose and a flow, before and after a method (docs/results.md).

    Args:
        clip: The result of `Clip.from_video` or `Clip.from_arrays`.
        pose: The result of `refine_pose`.
        truth: The true joints in all F frames of the video, shape (F, J, 3); NaN where unknown.
            They are in m from the camera's centre, with x right, y down and z forward. If the
            camera moves, they have its axes in each frame.
        truth_2d: The same joints in px of the video, shape (F, J, 2). The EPE needs them.
        skeleton: The J joints; see `Clip.from_arrays`. By default, those that the clip was given.
        flows: The flows that belong to the pose; see `refine_pose`.
        initial_flows: Those of the initial estimate. By default, they are the flows from which
            `bootstrap`, `estimate_finetuned_flow` or `adapt_flow` has made `flows`.
        true_flows: Their ground truth, in px of the video or of the frames, shape (T-1, H, W, 2);
            NaN where it is unknown.

    Returns:
        The rows "initial estimate" and "refined", with the columns of `sequences.csv` that have
        values. `n_joints` counts the joints in the MPJPE.

    Raises:
        InputError: A shape or a unit is wrong, or the truth is not in the camera's coordinates.

    Examples:
        >>> import numpy as np
        >>> truth = np.full((clip.header.video.n_frames, 14, 3), np.nan)
        >>> truth[clip.header.index] = pose.joints_camera
        >>> table = flowpose.evaluate(clip, pose, truth)
        >>> table["mpjpe_mm"].round().gt(0).tolist()
        [True, False]
    """
    clip.check_owns(pose)
    check(flows is not None or true_flows is None, "true_flows", "no effect without flows")
    if initial_flows is None and isinstance(flows, OpticalFlow):
        initial_flows = flows.source.initial
    labels = _assemble_labels(clip, truth, truth_2d, skeleton)
    true = None if true_flows is None else _parse_true_flows(clip, true_flows)
    rows = []
    for own_pose, own_flows in (clip.pose, initial_flows), (pose, flows):
        fields = None if own_flows is None else parse_fields(clip, own_flows)
        scores = score(own_pose, clip, labels, flows=fields, frames=clip.frames, true_flows=true)
        rows.append(average_scores(scores))
    methods = pd.Index(["initial estimate", "refined"], name="method")
    return pd.DataFrame(rows, methods).filter(_COLUMNS)


def _assemble_labels(
    clip: Clip, truth: ArrayLike | None, truth_2d: ArrayLike | None, skeleton: SkeletonLike | None
) -> GroundTruth:
    """Check the true joints, and select the frames that are used."""
    names = clip.joints.skeleton if clip.joints else METRO_14
    if skeleton is not None:
        names = parse_skeleton(skeleton, "skeleton")
    shape, points = (clip.header.video.n_frames, len(names)), {}
    if truth is not None:
        points["joints_3d"] = to_floats(truth, "truth", *shape, 3)
    if truth_2d is not None:
        points["joints_2d"] = to_floats(truth_2d, "truth_2d", *shape, 2)
    sources = {"joints_3d": "truth", "joints_2d": "truth_2d"}
    labels = make_labels(points, names, sources) if points else read_no_labels()
    return assemble_truth(labels, clip.header, clip.frames)


def _parse_true_flows(clip: Clip, true_flows: ArrayLike) -> list[GroundTruthFlow]:
    """Check true flows like those of files, and convert them to px of the frames."""
    name, header = "true_flows", clip.header
    given = to_floats(true_flows, name, len(clip.frames) - 1, "H", "W", 2).astype(np.float32)
    check_flow_size(given[0], header, name)
    flows = list(given)
    if given[0].shape[1::-1] == header.video.size:
        flows = [convert_true_flow(flow, header, t, name) for t, flow in enumerate(given)]
    check_true_flows(flows, clip.frames, header, name)
    return list(map(GroundTruthFlow, flows))
