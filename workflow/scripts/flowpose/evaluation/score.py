"""The stage that computes the errors of a method. The workflow and the API both call it."""

from dataclasses import replace

from flowpose._utils.streams import Stream
from flowpose.arrays import Flows, Frames
from flowpose.evaluation.metrics.flow import score_flow
from flowpose.evaluation.metrics.metric import Scores
from flowpose.evaluation.metrics.pose import score_pose
from flowpose.types.ground_truth import GroundTruth, GroundTruthFlow
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Pose


def score(
    pose: Pose,
    initial: InitialEstimate,
    truth: GroundTruth,
    *,
    flows: Flows | None = None,
    frames: Frames | None = None,
    true_flows: Stream[GroundTruthFlow] | None = None,
    person: InitialEstimate | None = None,
) -> Scores:
    """Compute all metrics of a method's pose, and of its flow if it has one (docs/results.md).

    Args:
        pose: The final pose of the method.
        initial: The estimate from which the method has started.
        truth: The true joints. They may all be missing.
        flows: The T-1 final flows, in px of the frames.
        frames: The T frames. They are needed with `flows`.
        true_flows: The ground truth of the flows, with any masks.
        person: The estimate from which the mask of the person is drawn, unless the true flows have
            masks. Rows that are compared must have the same one. By default, it is `initial`.

    Returns:
        The errors of each frame and joint, in mm and in px of the video.

    Raises:
        InputError: The pose, the flows and the ground truth do not fit each other.
    """
    scores = score_pose(pose, initial.pose, truth, initial.keypoints, initial.header.crop)
    if flows is None:
        return scores
    assert frames is not None
    of_flow = score_flow(flows, pose, truth, frames, person or initial, true_flows=true_flows)
    return replace(scores, metrics=scores.metrics | of_flow, width_px=initial.header.crop.size[0])
