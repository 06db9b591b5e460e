"""The stage that takes the true flow of a sequence from the files of a data set."""

from collections.abc import Iterator

from flowpose.datasets.flow_files import FlowFiles
from flowpose.flow.adaptation.limbs import draw_person_masks
from flowpose.types.first_estimate import FirstEstimate
from flowpose.types.ground_truth import GroundTruthFlow


def assemble_true_flow(files: FlowFiles, first: FirstEstimate) -> Iterator[GroundTruthFlow]:
    """Read the true flow between the frames that are used.

    Args:
        first: If the data set has no masks, the person is drawn from this estimate.

    Yields:
        The T-1 true flows in px of the frames, with their masks.

    Raises:
        InputError: A file is missing or damaged, or is of another video.
    """
    drawn = draw_person_masks(first.pose, first.keypoints, first.header.crop.size[::-1])
    for t, (flow, person, occluded) in enumerate(files.iter_pairs(first.header)):
        yield GroundTruthFlow(flow, drawn[t] if person is None else person, occluded)
