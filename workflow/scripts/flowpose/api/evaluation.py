"""The function `evaluate`, which scores a clip's pose and flow against ground truth.

The metrics are computed by the same code as those in the tables of the Snakemake workflow.
"""

import numpy as np
import pandas as pd
from numpy.typing import ArrayLike

from flowpose.api.array_checks import SkeletonLike, parse_skeleton, to_floats
from flowpose.api.clip import Clip, StudyLabels
from flowpose.api.flows import OpticalFlow, check_origin, parse_fields
from flowpose.api.own_pose import assemble_own_pose
from flowpose.api.video_pixels import on_cropped_frames
from flowpose.doubts import add_doubts, collect_doubts, name_kinds, override_verdicts
from flowpose.errors import check
from flowpose.evaluation.metrics.metric import Scores
from flowpose.evaluation.metrics.names import METRIC_NAMES
from flowpose.evaluation.metrics.pose import FRAME_FLAGS
from flowpose.evaluation.score import score
from flowpose.evaluation.tables.study import average_scores
from flowpose.flow.flow_folder import convert_true_flow, mask_unknown_flow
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
    joints_2d: ArrayLike | None = None,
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
            3) for all frames of the video. Frames with NaN are interpolated. Without `joints_2d`,
            such an array gets no 2D errors and no path.
        truth: The true 3D joints in all F frames of the original video, shape (F, J, 3), with NaN
            for unknown ones. The joints are in m from the camera's centre or from the hips, with x
            right, y down and z forward. If the camera moves, each frame has the axes of the camera
            at that time.
        joints_2d: The joints of an array `pose` in pixels of the original video, shape (T, J, 2) or
            (F, J, 2). They also give the path of 3D joints that are relative to the body.
        truth_2d: The true 2D joints in pixels of the original video, shape (F, J, 2).
        skeleton: The J true joints, as `Clip.from_arrays` names them. The default is the skeleton
            in which the clip's 3D joints were provided, or "metro14" if none were provided.
        pose_skeleton: The joints of an array `pose`, if they differ from `skeleton`.
        axes: The coordinate axes of an array `pose`: "camera", "crop" or "world", as in
            `Clip.from_arrays`.
        flows: The dense flow from any estimator, such as the result of `estimate_flow`: an
            `OpticalFlow`, or an array of shape (T-1, H, W, 2) in pixels of either the original
            video or the clip's frames.
        initial_flows: The flow to score as the initial estimate, in the same form as `flows`. If
            `flows` is a result of `bootstrap`, `estimate_finetuned_flow` or `adapt_flow`, the
            default is that function's flow from before its improvement.
        true_flows: The true dense flow between the clip's frames, shape (T-1, H, W, 2), in pixels
            of either the original video or the clip's frames. Unknown vectors are NaN, masked, or
            at least 1e9 as in Middlebury's format.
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
            or the labels do not fit the video, unless they are trusted, or if `axes` is missing and
            the labels suggest those of a crop.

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
    remedy = "also pass the estimated flow to score, as the argument `flows`"
    check(flows is not None or true_flows is None, "true_flows", "no effect without flows", remedy)
    if initial_flows is None and isinstance(flows, OpticalFlow):
        initial_flows = flows.source.initial
    with override_verdicts(is_trusting := trust_inputs or clip.settings.trust_inputs):
        if isinstance(pose, Pose):
            clip.check_owns(pose)
            of_arrays = {"joints_2d": joints_2d, "pose_skeleton": pose_skeleton, "axes": axes}
            for name, value in of_arrays.items():
                check(value is None, name, "no effect, as a Pose describes itself", "leave it out")
        else:
            own = names if pose_skeleton is None else parse_skeleton(pose_skeleton, "pose_skeleton")
            pose = assemble_own_pose(clip, pose, joints_2d, own, axes, is_trusting=is_trusting)
        labels = _gather_labels(clip, truth, truth_2d, true_flows, names)
        refined = score_result(clip, pose, flows, labels)
        initial = score_result(clip, clip.pose, initial_flows, labels, "initial_flows")
    return tabulate_scores({"initial estimate": initial, "refined": refined})


def score_result(
    clip: Clip, pose: Pose, flows: ArrayLike | None, labels: StudyLabels, name: str = "flows"
) -> Scores:
    """Score a pose and a user's flows, as the workflow scores a row.

    Args:
        clip: The clip, in pixels of its cropped frames.
        pose: The pose in those pixels.
        flows: The flows in any form that `evaluate` takes, or None.
        labels: The ground truth.
        name: What to call the flows in messages.
    """
    with collect_doubts(flows) as of_flows:
        fields = None if flows is None else parse_fields(clip, flows, name)
    scores = score(
        pose,
        clip,
        labels.joints,
        flows=fields,
        frames=clip.frames,
        true_flows=labels.flows,
        person=labels.person,
        fits_frames=isinstance(flows, OpticalFlow) and flows.source.fits_frames,
    )
    of_true_flows = labels.flow_doubts if fields else ()
    return add_doubts(scores, *labels.joint_doubts, *of_flows, *of_true_flows)


def tabulate_scores(scores: dict[str, Scores]) -> pd.DataFrame:
    """Average the scores of some methods in one clip, as the table that `evaluate` returns."""
    rows = [average_scores(item) for item in scores.values()]
    columns = [name for name in _COLUMNS if any(name in row for row in rows)]
    table = pd.DataFrame(rows, pd.Index(list(scores), name="method"), columns)
    kinds = [name_kinds(item.doubts) for item in scores.values()]
    # Without that column of text, `table.diff()` and `table.mean()` work.
    return table.assign(doubts=kinds) if any(kinds) else table


def _gather_labels(
    clip: Clip,
    truth: ArrayLike | None,
    truth_2d: ArrayLike | None,
    true_flows: ArrayLike | None,
    names: Skeleton,
) -> StudyLabels:
    """Check the ground truth that a user has passed, and take the rest from the clip's study."""
    labels = clip.read_labels() if clip.read_labels else None
    if not labels or truth is not None or truth_2d is not None:
        with collect_doubts() as doubts:
            joints = _assemble_labels(clip, truth, truth_2d, names)
        labels = labels or StudyLabels(joints, None, None, (), ())
        labels = labels._replace(joints=joints, joint_doubts=tuple(doubts))
    if true_flows is not None:
        with collect_doubts(true_flows) as doubts:
            flows = _parse_true_flows(clip, true_flows)
        labels = labels._replace(flows=flows, flow_doubts=tuple(doubts))
    return labels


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
    shape = len(clip.frames) - 1, "H", "W", 2
    given = to_floats(true_flows, name, *shape).astype(np.float32, copy=False)
    check_flow_size(given[0], header, name)
    flows = list(map(mask_unknown_flow, given))
    if given[0].shape[1::-1] == header.video.size:
        flows = [convert_true_flow(flow, header, t, name) for t, flow in enumerate(flows)]
    check_true_flows(flows, clip.frames, header, name)
    return list(map(GroundTruthFlow, flows))
