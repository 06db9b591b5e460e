"""What the page and the overlay show of the ground truth and the errors."""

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
    """The ground truth and the scores of a sequence.

    Attributes:
        truth: The true joints; NaN where they are not known.
        scores: Those of the initial estimate, and those of the method if it is another one.
        repairs: What the last refinement has repaired or ignored.
    """

    truth: GroundTruth
    scores: Sequence[Scores]
    repairs: Repairs | None

    def compute_true_angles(self, person: Person) -> dict[str, Angle]:
        """Compute the `name_angles` of the truth in degrees, with the vertical of a person."""
        # The vertical is known in the axes of the first frame.
        joints = self.truth.in_first_camera(person.pose.camera_estimate.rotation)
        angles = name_angles(joint_angles(joints, person.up))
        return {name: unwrap_degrees(angle) for name, angle in angles.items()}

    def compute_errors(self) -> Iterator[tuple[Metric, dict[str, JointCurves]]]:
        """Yield each metric that has values, with its curves "before" and, if any, "after"."""
        for metric in (METRICS_BY_NAME[name] for name in _CHART_METRICS):
            if all(item.has_values(metric.name) for item in self.scores):
                curves = [self._to_curves(metric, item) for item in self.scores]
                yield metric, dict(zip(("before", "after"), curves, strict=False))

    def _to_curves(self, metric: Metric, scores: Scores) -> JointCurves:
        """Convert values to METRO_14's joints, append their mean, and pad them to all frames."""
        values = scores.metrics[metric.name]
        skeleton = Skeleton(self.truth.names_2d) if metric.at_true_joints else METRO_14
        per_joint = convert_joints(values.values[..., None], skeleton, METRO_14)[..., 0]
        curves = np.c_[per_joint, values.frame_means()]
        # A value of two frames goes to the first one, and a value of three to the middle one.
        n_missing = len(self.truth.time) - len(curves)
        padding = n_missing // 2, (n_missing + 1) // 2
        return np.pad(curves, (padding, (0, 0)), constant_values=np.nan).T

    def describe_frames(self, estimated: FrameMask) -> list[str]:
        """Say what was interpolated, repaired or ignored in each frame. Most texts are empty."""
        remarks = [[] if found else ["no usable estimate"] for found in estimated]
        if repairs := self.repairs:
            for repair, names, flags in (
                ("left and right keypoints repaired", [*LIMB_GROUPS], repairs.keypoints_swapped),
                ("left and right of the pose repaired", [*LIMB_GROUPS], repairs.pose_swapped),
                ("keypoints ignored", METRO_14.joints, repairs.outliers),
                ("carried by the flow", METRO_14.joints, repairs.carried),
            ):
                for t in np.flatnonzero(flags.any(1)):
                    remarks[t].append(f"{repair}: {', '.join(np.array(names)[flags[t]])}")
        return ["; ".join(frame_remarks) for frame_remarks in remarks]


def read_evaluation(pose: File, truth: File, scores: Sequence[File]) -> Evaluation:
    """Read the evaluation of a method's pose.

    `scores` has the file of the initial estimate and that of the method, which may be the same.

    Raises:
        InputError: A file is missing or damaged.
    """
    results = [read_scores(path) for path in dict.fromkeys(scores)]
    return Evaluation(read_truth(truth), results, read_pose(pose).repairs)
