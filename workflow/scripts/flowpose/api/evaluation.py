"""The function `evaluate`, which scores a clip's pose and flow against ground truth.

The metrics are computed by the same code as those in the tables of the Snakemake workflow.
"""

from dataclasses import replace
from typing import get_args

import numpy as np
import pandas as pd
from numpy.typing import ArrayLike

from flowpose._utils.tensors import to_numpy
from flowpose.api.array_checks import SkeletonLike, parse_skeleton, to_floats
from flowpose.api.clip import Clip
from flowpose.api.flows import OpticalFlow, check_origin, parse_fields
from flowpose.api.video_pixels import on_cropped_frames
from flowpose.doubts import add_doubts, collect_doubts, name_kinds, override_verdicts
from flowpose.errors import check
from flowpose.estimates.assemble_estimates import assemble_estimates
from flowpose.estimates.sources.conversion import make_people
from flowpose.evaluation.metrics.metric import Scores
from flowpose.evaluation.metrics.names import METRIC_NAMES
from flowpose.evaluation.metrics.pose import FRAME_FLAGS
from flowpose.evaluation.score import score
from flowpose.evaluation.tables.study import average_scores
from flowpose.flow.flow_folder import convert_true_flow
from flowpose.flow.import_flow import check_flow_size
from flowpose.formats import PoseAxes
from flowpose.geometry.skeletons import METRO_14, Skeleton
from flowpose.labels.assemble_true_flow import check_true_flows
from flowpose.labels.assemble_truth import assemble_truth
from flowpose.labels.datasets.joint_labels import make_labels, read_no_labels
from flowpose.types.ground_truth import GroundTruth, GroundTruthFlow
from flowpose.types.pose import Pose

_COLUMNS = ("n_frames", *(f"n_{flag}" for flag in FRAME_FLAGS), "n_joints", *METRIC_NAMES)


@on_cropped_frames
def evaluate(
    clip: Clip,
    pose: Pose | ArrayLike,
    truth: ArrayLike | None = None,
    *,
    truth_2d: ArrayLike | None = None,
    skeleton: SkeletonLike | None = None,
    pose_skeleton: SkeletonLike | None = None,
    axes: PoseAxes | None = None,
    flows: ArrayLike | None = None,
    initial_flows: ArrayLike | None = None,
    true_flows: ArrayLike | None = None,
    trust_inputs: bool = False,
) -> pd.DataFrame:
    """Compute the pose and flow errors of a clip, for the initial estimate and for a refined one.

    All ground truth is optional, and each metric is computed if its inputs are there. For example,
    the mean per-joint position error (MPJPE) needs `truth`, and the flow's endpoint error (EPE) at
    the joints needs `truth_2d` and `flows`. docs/reference/results.md defines all metrics. A clip
    from `load` is scored against its study's labels, unless you pass others.

    Args:
        clip: The T frames of one person with the initial estimate of the pose, from
            `Clip.from_video` or `Clip.from_arrays`.
        pose: The pose to score: a `Pose`, such as the result of `refine_pose`, or your own 3D
            joints in m with any origin. Their shape is (T, J, 3) for the clip's frames, or (F, J,
            3) for all frames of the video. They are scored as a study scores an estimator: frames
            with NaN are interpolated, and the 2D errors and the path are those of the joints after
            a shift onto the clip's keypoints.
        truth: The true 3D joints in all F frames of the original video, shape (F, J, 3), with NaN
            for unknown ones. The joints are in m from the camera's centre or from the hips, with x
            right, y down and z forward. If the camera moves, each frame has the axes of the camera
            at that time.
        truth_2d: The true 2D joints in pixels of the original video, shape (F, J, 2).
        skeleton: The names and the order of the J true joints: "coco17", "h36m17", "smpl24",
            "metro14" or "mediapipe33", or a list with the name of each joint, such as "left_hip".
            The default is the skeleton in which the clip's 3D joints were provided, or "metro14" if
            none were provided.
        pose_skeleton: The joints of an array `pose`, if they differ from `skeleton`.
        axes: The coordinate axes of an array `pose`: "camera", "crop" or "world", as in
            `Clip.from_arrays`.
        flows: The refined optical flow to score: an `OpticalFlow`, or an array of shape (T-1, H, W,
            2) in pixels of either the original video or the clip's frames.
        initial_flows: The flow to score as the initial estimate, in the same form as `flows`. If
            `flows` is a result of `bootstrap`, `estimate_finetuned_flow` or `adapt_flow`, the
            default is that function's flow from before its improvement.
        true_flows: The true dense flow between the clip's frames, shape (T-1, H, W, 2), in pixels
            of either the original video or the clip's frames. Unknown vectors are NaN.
        trust_inputs: Whether to score joints and use labels that a heuristic refuses
            (docs/reference/doubts.md), as for a clip that was made with this argument.

    Returns:
        A table with the rows "initial estimate" and "refined", and a column for each metric that
        could be computed, such as `mpjpe_mm`. Columns such as `n_joints` give the numbers of joints
        or frames that were evaluated. (`n_mpjpe_mm` is not a count, but the scale-normalised
        MPJPE.) If there are doubts (docs/reference/doubts.md), a column `doubts` names those of
        each row.

    Raises:
        InputError: A shape or a unit is wrong, or the pose is of another clip. Also if the joints
            or the labels do not fit the video, unless they are trusted.

    Examples:
        >>> import numpy as np
        >>> truth = np.full((clip.header.video.n_frames, 14, 3), np.nan)
        >>> truth[clip.header.index] = pose.joints_camera
        >>> table = flowpose.evaluate(clip, pose, truth)
        >>> table["mpjpe_mm"].round().gt(0).tolist()
        [True, False]
    """
    problem = f"expected a Clip, found {type(clip).__name__}"
    check(isinstance(clip, Clip), "clip", problem, "of a loaded result, pass result.clip")
    names = clip.joints.skeleton if clip.joints else METRO_14
    if skeleton is not None:
        names = parse_skeleton(skeleton, "skeleton")
    is_trusting = trust_inputs or clip.settings.trust_inputs
    if isinstance(pose, Pose):
        clip.check_owns(pose)
        for name, value in ("pose_skeleton", pose_skeleton), ("axes", axes):
            check(value is None, name, "no effect, as a Pose describes itself", "leave it out")
    else:
        own = names if pose_skeleton is None else parse_skeleton(pose_skeleton, "pose_skeleton")
        pose = _assemble_pose(clip, pose, own, axes, is_trusting)
    stored = clip.read_labels() if clip.read_labels else None
    remedy = "also pass the estimated flow to score, as the argument `flows`"
    check(flows is not None or true_flows is None, "true_flows", "no effect without flows", remedy)
    if initial_flows is None and isinstance(flows, OpticalFlow):
        initial_flows = flows.source.initial
    with override_verdicts(is_trusting):
        with collect_doubts(flows) as of_refined:
            refined = None if flows is None else parse_fields(clip, flows)
        with collect_doubts(initial_flows) as of_initial:
            name = "initial_flows"
            initial = None if initial_flows is None else parse_fields(clip, initial_flows, name)
        with collect_doubts() as of_labels:
            if stored and truth is None and truth_2d is None:
                labels = stored.joints
                of_labels += stored.joint_doubts
            else:
                labels = _assemble_labels(clip, truth, truth_2d, names)
        with collect_doubts(true_flows) as of_true:
            if stored and true_flows is None:
                true = stored.flows
                of_true += stored.flow_doubts
            else:
                true = None if true_flows is None else _parse_true_flows(clip, true_flows)
        scores, person = [], stored.person if stored else None
        for own_pose, given, fields, of_flow in (
            (clip.pose, initial_flows, initial, of_initial),
            (pose, flows, refined, of_refined),
        ):
            item = score(
                own_pose,
                clip,
                labels,
                flows=fields,
                frames=clip.frames,
                true_flows=true,
                person=person,
                fits_frames=isinstance(given, OpticalFlow) and given.source.fits_frames,
            )
            scores.append(add_doubts(item, *of_labels, *of_flow, *(of_true if fields else ())))
    return tabulate_scores(dict(zip(["initial estimate", "refined"], scores, strict=True)))


def tabulate_scores(scores: dict[str, Scores]) -> pd.DataFrame:
    """Average the scores of some methods in one clip, as the table that `evaluate` returns."""
    rows = [average_scores(item) for item in scores.values()]
    table = pd.DataFrame(rows, pd.Index(list(scores), name="method")).filter(_COLUMNS)
    kinds = [name_kinds(item.doubts) for item in scores.values()]
    # Without that column of text, `table.diff()` and `table.mean()` work.
    return table.assign(doubts=kinds) if any(kinds) else table


def _assemble_pose(
    clip: Clip, joints: ArrayLike, names: Skeleton, axes: PoseAxes | None, is_trusting: bool
) -> Pose:
    """Check a user's 3D joints, shape (T, J, 3) or (F, J, 3), and place them as an estimator's."""
    problem = f"expected camera, crop or world, found {axes!r}"
    check(axes in (None, *get_args(PoseAxes)), "axes", problem)
    header, values = clip.header, to_numpy(joints, "pose")
    problem = f"expected a Pose or an array of 3D joints, found {type(joints).__name__}"
    check(values.ndim and values.dtype.kind in "fiu", "pose", problem)
    n_used, n_all = len(header.index), header.video.n_frames
    problem = f"the array has {len(values)} frames, but the clip has {n_used} and its video {n_all}"
    check(len(values) in (n_used, n_all), "pose", problem, "give the joints of either")
    problem = f"the array has the shape {values.shape}, but the skeleton has {len(names)} joints"
    remedy = "give x, y and z of each joint, and name the joints with pose_skeleton"
    check(values.shape[1:] == (len(names), 3), "pose", problem, remedy)
    values = (values[header.index] if len(values) == n_all else values).astype(float)
    check(np.isfinite(values).any(), "pose", "no joint is known in the clip's frames")
    # As in a study, one person is followed across all cuts.
    uncut, detected = header.with_cuts([]), clip.keypoints
    poses = make_people("pose", uncut, header.index, names, joints_3d=values, axes=axes)
    keypoints = make_people(
        "the clip's keypoints",
        uncut,
        header.index,
        METRO_14,
        joints_2d=header.crop.to_video(detected.joints_2d),
        confidence=detected.confidence.astype(float),
    )
    # The keypoints were checked with the clip. The header has the camera, scaled to the video.
    keypoints = replace(keypoints, needs_checks=False)
    keys = {"person": "largest", "trust_inputs": is_trusting, "intrinsics": None}
    settings = clip.settings.model_copy(update=keys)
    return assemble_estimates(keypoints, poses, settings, header=header).pose


def _assemble_labels(
    clip: Clip, truth: ArrayLike | None, truth_2d: ArrayLike | None, names: Skeleton
) -> GroundTruth:
    """Validate the true 3D and 2D joints of a whole video, and select the clip's frames from them.

    `truth` has the shape (F, J, 3) in m, and `truth_2d` the shape (F, J, 2) in pixels of the video.
    If both are None, the result is an empty ground truth.
    """
    shape, points = (clip.header.video.n_frames, len(names)), {}
    if truth is not None:
        points["joints_3d"] = to_floats(truth, "truth", *shape, 3)
    if truth_2d is not None:
        points["joints_2d"] = to_floats(truth_2d, "truth_2d", *shape, 2)
    sources = {"joints_3d": "truth", "joints_2d": "truth_2d"}
    labels = make_labels(points, names, sources) if points else read_no_labels()
    return assemble_truth(labels, clip.header, clip.frames)


def _parse_true_flows(clip: Clip, true_flows: ArrayLike) -> list[GroundTruthFlow]:
    """Validate the true dense flows of a clip, and convert them to pixels of the clip's frames.

    `true_flows` has the shape (T-1, H, W, 2), at the size of the video or of the clip's frames.
    """
    name, header = "true_flows", clip.header
    if isinstance(true_flows, OpticalFlow):
        check_origin(true_flows, clip, name)
    given = to_floats(true_flows, name, len(clip.frames) - 1, "H", "W", 2).astype(np.float32)
    check_flow_size(given[0], header, name)
    flows = list(given)
    if given[0].shape[1::-1] == header.video.size:
        flows = [convert_true_flow(flow, header, t, name) for t, flow in enumerate(given)]
    check_true_flows(flows, clip.frames, header, name)
    return list(map(GroundTruthFlow, flows))
