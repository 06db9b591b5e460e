"""The stage that takes the true flow of a sequence from the files of a dataset."""

from collections.abc import Iterator

import numpy as np

from flowpose._utils.streams import LazyStream
from flowpose.arrays import Flows, Frames
from flowpose.flow.photometric_check import check_flows
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.warping import flow_to_frames
from flowpose.io.datasets.flow_files import FlowFiles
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


def check_true_flows(flows: Flows, frames: Frames, header: FramesHeader, where: str) -> None:
    """Warn if true flows do not describe the motion in the frames.

    Args:
        flows: The T-1 true flows in px of the frames; NaN where they are unknown.
        where: Their folder or argument, for the message.
    """
    zero = np.zeros((*header.crop.size[::-1], 2), np.float32)
    crop_motion = LazyStream(lambda t: flow_to_frames(zero, header.crop, t), range(len(flows)))
    check_flows(flows, frames, where, crop_motion)
