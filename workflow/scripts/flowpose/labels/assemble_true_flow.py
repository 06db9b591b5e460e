"""Loading and checking of a dataset's ground-truth optical flow.

Only datasets with dense ground truth, such as MPI-Sintel, need this step. Its result is the
reference for the per-pixel flow metrics.
"""

from collections.abc import Iterator

import numpy as np

from flowpose._utils.streams import LazyStream
from flowpose.arrays import Flows, Frames
from flowpose.doubts import report_doubt
from flowpose.flow.flow_folder import FlowFiles
from flowpose.flow.photometric_check import check_flows
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.vectors import is_finite
from flowpose.geometry.warping import flow_to_frames
from flowpose.types.ground_truth import GroundTruthFlow


def assemble_true_flow(files: FlowFiles, header: FramesHeader) -> Iterator[GroundTruthFlow]:
    """Read a dataset's ground-truth optical flow for each pair of consecutive processed frames.

    The flow is cropped and scaled in the same way as the frames, so that it can be compared with an
    estimated flow pixel by pixel.

    Args:
        files: The dataset's flow files, with its person and occlusion masks if it has any.
        header: The frame numbers and the crop of the T frames selected for processing.

    Yields:
        The T-1 flows in pixels of the frames, each with its masks. A flow has the shape (H, W, 2),
        and is NaN where the dataset has no value.

    Raises:
        InputError: A file is missing or damaged, or the files belong to another video.
    """
    for flow, person, occluded in files.iter_pairs(header):
        yield GroundTruthFlow(flow, person, occluded)


def check_true_flows(flows: Flows, frames: Frames, header: FramesHeader, where: str) -> None:
    """Log a warning if the ground-truth optical flow does not match the motion in the images.

    The check is photometric: warping a frame by the correct flow should reproduce the next frame.
    This catches, for example, a flow with the wrong sign or scale. A flow without any valid pixel
    gets the doubt "unscored".

    Args:
        flows: The T-1 ground-truth flows in pixels of the frames, each of shape (H, W, 2); NaN
            where unknown.
        frames: The T RGB frames, each of shape (H, W, 3).
        header: The metadata of the frames, with their crop. If the crop moves to follow a person,
            the check allows for the image motion that this causes.
        where: The folder or the argument that the flows came from, for the warning.
    """
    if not any(is_finite(flows[t]).any() for t in range(len(flows))):
        message = (
            "%s: the true flow is not scored, as it has no valid pixel in the selected frames (in "
            "KITTI's format, the third channel must be 1 where the flow is known)"
        )
        report_doubt("unscored", message, where)
        return
    zero = np.zeros((*header.crop.size[::-1], 2), np.float32)
    crop_motion = LazyStream(lambda t: flow_to_frames(zero, header.crop, t), range(len(flows)))
    check_flows(flows, frames, where, crop_motion)
