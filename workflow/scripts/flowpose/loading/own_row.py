"""Score a user's arrays as one further row of a stored study."""

from collections.abc import Mapping
from dataclasses import replace
from typing import NamedTuple

from numpy.typing import ArrayLike

from flowpose.api.evaluation import score_result
from flowpose.api.own_pose import assemble_own_pose
from flowpose.doubts import override_verdicts
from flowpose.evaluation.metrics.metric import Scores
from flowpose.evaluation.tables.study import MethodRow
from flowpose.formats import PoseAxes
from flowpose.geometry.skeletons import Skeleton
from flowpose.loading.result import Result


class OwnRow(NamedTuple):
    """A row that a user has added.

    Attributes:
        row: Its description for the tables.
        scores: Its errors in each sequence that has arrays.
        reference: The stored row on whose joints and frames the arrays were scored.
        table: The hash of the study's table.csv at that time.
    """

    row: MethodRow
    scores: list[Scores]
    reference: str
    table: str


def score_arrays(
    reference: Result,
    arrays: Mapping[str, ArrayLike],
    skeleton: Skeleton,
    axes: PoseAxes | None,
    trust_inputs: bool,
) -> Scores:
    """Score a user's results in one sequence against the study's labels.

    Args:
        reference: The result with which they are compared. Its clip says which joints count.
        arrays: Any of "joints", "joints_2d" and "flows", as `Study.with_method` describes them.
        skeleton: The joints of the arrays.
        axes: The axes of the 3D joints, or None.
        trust_inputs: Whether to score arrays that a heuristic refuses.
    """
    clip = reference.clip.cropped
    assert clip and clip.read_labels
    labels = clip.read_labels()
    with override_verdicts(is_trusting := trust_inputs or clip.settings.trust_inputs):
        given = arrays.get("joints"), arrays.get("joints_2d")
        pose = assemble_own_pose(
            clip, *given, skeleton, axes, is_trusting=is_trusting, name="joints"
        )
        # Both rows of a difference are measured against the same keypoints.
        clip = replace(clip, keypoints=clip.keypoints.apply_repairs(reference.pose.repairs))
        return score_result(clip, pose, arrays.get("flows"), labels)
