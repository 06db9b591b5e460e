"""Prepare a video's ground truth and per-frame errors for display next to the estimated pose.

They are shown on the video's HTML report, and in the rendered video with the skeleton overlay. This
module is used only when flowpose runs as a Snakemake workflow.
"""

from collections.abc import Iterator, Sequence
from dataclasses import dataclass

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Angle, File, FrameMask
from flowpose.evaluation.metrics.metric import Metric, Scores
from flowpose.evaluation.metrics.sequence import METRICS_BY_NAME, read_scores
from flowpose.geometry.joint_angles import joint_angles, name_angles, unwrap_degrees
from flowpose.geometry.skeletons import LIMB_GROUPS, METRO_14, Skeleton, convert_joints
from flowpose.io.storage.pose_file import read_pose
from flowpose.io.storage.truth_file import read_truth
from flowpose.labels.head import match_head
from flowpose.people.person import Person
from flowpose.types.ground_truth import GroundTruth
from flowpose.types.pose import Repairs

# The metrics that get a chart if they have values. The last three need no ground truth.
_CHART_METRICS = (
    "mpjpe_mm",
    "error_2d_px",
    "accel_mm",
    "motion_px",
    "epe_px",
    "pose_flow_px",
    "pose_detections_px",
    "pose_accel_m_s2",
)

# The values of METRO_14's joints in each frame. The last row has their mean.
JointCurves = Float[np.ndarray, "15 T"]


@dataclass(frozen=True)
class Evaluation:
    """The ground truth and the errors of one video's pose, for display on its web page of results.

    Attributes:
        truth: The ground-truth joints; NaN where they are unknown.
        scores: The metric values of the initial pose, followed by those of the refined pose. There
            is only one entry if the pose was not refined.
        repairs: The corrections that were made to the keypoints and the initial pose before the
            refinement, such as undoing left/right swaps. None if the method makes no such
            corrections.
    """

    truth: GroundTruth
    scores: Sequence[Scores]
    repairs: Repairs | None

    def compute_true_angles(self, person: Person) -> dict[str, Angle]:
        """Compute the joint angles of the ground truth, to plot beside the estimated ones.

        Args:
            person: The estimated pose of the same person. Its vertical direction and camera
                rotation are applied to the ground truth, so that the true and the estimated angles
                are comparable.

        Returns:
            The angles in degrees, each of shape (T,), by names such as "left knee flexion". Jumps
            of 360 degrees are unwrapped.
        """
        # The vertical is given in the camera coordinates of the first frame.
        joints = self.truth.in_first_camera(person.pose.camera_estimate.rotation)
        angles = name_angles(joint_angles(joints, person.up))
        return {name: unwrap_degrees(angle) for name, angle in angles.items()}

    def compute_errors(self) -> Iterator[tuple[Metric, dict[str, JointCurves]]]:
        """Yield the per-frame errors of a pose, to plot them on the video's web page of results.

        Yields:
            Pairs of a metric, such as MPJPE, and its curves by name. "before" is the error of the
            initial pose. "after" is the error of the refined pose, and is absent if the pose was
            not refined. Both have the shape (15, T), for the 14 joints and their mean.
        """
        for metric in (METRICS_BY_NAME[name] for name in _CHART_METRICS):
            if all(item.has_values(metric.name) for item in self.scores):
                curves = [self._to_curves(metric, item) for item in self.scores]
                yield metric, dict(zip(("before", "after"), curves, strict=False))

    def _to_curves(self, metric: Metric, scores: Scores) -> JointCurves:
        """Arrange a metric's values as one curve per METRO_14 joint, and a last one for the mean.

        Metrics that need several consecutive frames are padded with NaN to the full T frames.
        """
        values = scores.metrics[metric.name]
        skeleton = Skeleton(self.truth.names_2d) if metric.at_true_joints else METRO_14
        per_joint = convert_joints(values.values[..., None], skeleton, METRO_14)[..., 0]
        curves = np.c_[per_joint, values.frame_means()]
        # A value that spans two frames is shown at the first, and one of three at the middle frame.
        n_missing = len(self.truth.time) - len(curves)
        padding = n_missing // 2, (n_missing + 1) // 2
        return np.pad(curves, (padding, (0, 0)), constant_values=np.nan).T

    def describe_frames(self, estimated: FrameMask) -> list[str]:
        """Describe, for each frame, which problems were found in the estimated pose and keypoints.

        The problems are a missing estimate, a left/right swap, outlier keypoints, and keypoints
        that had to be tracked by optical flow.

        Args:
            estimated: A mask of shape (T,), true for the frames that have a usable estimate.

        Returns:
            T texts, such as "keypoints ignored as outliers: r_wrist". Most of them are empty.
        """
        remarks = [[] if found else ["no usable estimate"] for found in estimated]
        if repairs := self.repairs:
            groups = list(LIMB_GROUPS)
            for repair, names, flags in (
                ("left/right swap corrected in the keypoints", groups, repairs.keypoints_swapped),
                ("left/right swap corrected in the pose", groups, repairs.pose_swapped),
                ("keypoints ignored as outliers", METRO_14.joints, repairs.outliers),
                ("tracked by optical flow", METRO_14.joints, repairs.carried),
            ):
                for t in np.flatnonzero(flags.any(1)):
                    remarks[t].append(f"{repair}: {', '.join(np.array(names)[flags[t]])}")
        return ["; ".join(frame_remarks) for frame_remarks in remarks]


def read_evaluation(pose: File, truth: File, scores: Sequence[File]) -> Evaluation:
    """Read the ground truth and the errors of a method in one video from their HDF5 files.

    Args:
        pose: The file of the method's final pose, which has the list of corrections, such as
            left/right swaps.
        truth: The file of the ground-truth joints.
        scores: The two files with the metric values of the initial estimate and of the method, in
            this order. If the method does not refine the pose, pass the same file twice.

    Returns:
        The data for the error charts and the ground-truth curves of the video's web page.

    Raises:
        InputError: A file is missing or damaged.
    """
    results = [read_scores(path) for path in dict.fromkeys(scores)]
    final = read_pose(pose)
    return Evaluation(match_head(read_truth(truth), final), results, final.repairs)
