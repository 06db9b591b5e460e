"""The stage that takes the first flow from files that another program has written."""

from collections.abc import Iterator

import numpy as np

from flowpose.arrays import Flow, Folder
from flowpose.datasets.flow_files import list_flows, read_flow, select_pair_files
from flowpose.errors import check
from flowpose.flow.crops import convert_flow
from flowpose.geometry.frames import CropTransform, FramesHeader


def import_flow(folder: Folder, header: FramesHeader) -> Iterator[Flow]:
    """Read the flow of each pair of frames from a folder, in px of the frames.

    Args:
        folder: Has `.flo` files or KITTI's `.png` files, in the order of the numbers in their
            names: one for each pair that is used, or one for each pair of the video if no frame is
            skipped. They have the size of the video, or that of the frames.

    Raises:
        InputError: The number or size of the files does not fit, or a file is damaged or has
            invalid pixels.
    """
    video = CropTransform.from_video_size(header.video.size, None, None)
    for t, path in enumerate(select_pair_files(list_flows(folder), header)):
        check(path, folder, f"no file for frame {header.index[t]}", "each pair of frames needs one")
        assert path is not None
        flow = read_flow(path)
        check(np.isfinite(flow).all(), path, "has invalid pixels", "give a dense flow")
        size = flow.shape[1::-1]
        if size == video.size:
            yield convert_flow(flow, (video, video), (header.crop.at(t), header.crop.at(t + 1)))
        else:
            problem = "{} x {} px, but the video has {} x {} px, and the frames {} x {} px"
            problem = problem.format(*size, *video.size, *header.crop.size)
            check(size == header.crop.size, path, problem, "give flows of one of these sizes")
            yield flow
