"""The stage that takes the true flow of a sequence from the files of a data set."""

from collections.abc import Iterator

from flowpose.datasets.flow_files import FlowFiles
from flowpose.geometry.frames import FramesHeader
from flowpose.types.ground_truth import GroundTruthFlow


def assemble_true_flow(files: FlowFiles, header: FramesHeader) -> Iterator[GroundTruthFlow]:
    """Read the true flow between the frames that are used.

    Yields:
        The T-1 true flows in px of the frames, with the masks that the dataset has.

    Raises:
        InputError: A file is missing or damaged, or is of another video.
    """
    for flow, person, occluded in files.iter_pairs(header):
        yield GroundTruthFlow(flow, person, occluded)
