"""The stage that takes the initial flow from files that another program has written."""

import numpy as np
from jaxtyping import Float

from flowpose._utils.streams import LazyStream
from flowpose.arrays import Flow, Flows, Folder, Frames
from flowpose.errors import check
from flowpose.flow.photometric_check import check_flows
from flowpose.geometry.crop_flow import convert_flow
from flowpose.geometry.frames import CropTransform, FramesHeader
from flowpose.io.datasets.flow_files import list_flows, read_flow, select_pair_files


def import_flow(folder: Folder, header: FramesHeader, frames: Frames) -> Flows:
    """Read the flow of each pair of frames from a folder, in px of the frames.

    Args:
        folder: Has `.flo` files or KITTI's `.png` files, in the order of the numbers in their
            names: one for each pair that is used, or one for each pair of the video if no frame is
            skipped. They have the size of the video, or that of the frames.

    Returns:
        The T-1 flows. Each is read when it is needed.

    Raises:
        InputError: The number or size of the files does not fit, or a file is damaged or has
            invalid pixels.
    """
    paths = list(select_pair_files(list_flows(folder), header))

    def read(t: int) -> Flow:
        path = paths[t]
        check(path, folder, f"no file for frame {header.index[t]}", "each pair of frames needs one")
        assert path is not None
        flow = read_flow(path)
        check(np.isfinite(flow).all(), path, "has invalid pixels", "give a dense flow")
        check_flow_size(flow, header, str(path))
        return flow

    return convert_given_flows(LazyStream(read, range(len(paths))), header, frames, str(folder))


def check_flow_size(flow: Flow, header: FramesHeader, where: str) -> None:
    """Raise an InputError unless a flow has the size of the video, or that of the frames."""
    size, video_size, frame_size = flow.shape[1::-1], header.video.size, header.crop.size
    problem = "{} x {} px, but the video has {} x {} px, and the frames {} x {} px"
    problem = problem.format(*size, *video_size, *frame_size)
    check(size in (video_size, frame_size), where, problem, "give flows of one of these sizes")


def convert_given_flows(flows: Flows, header: FramesHeader, frames: Frames, where: str) -> Flows:
    """Convert T-1 flows in px of the video or of the frames to the latter.

    They get a warning if they do not fit the motion in the frames.
    """
    video = CropTransform.from_video_size(header.video.size, None, None)

    def to_frames(flow: Float[np.ndarray, "h w 2"], t: int) -> Flow:
        if flow.shape[1::-1] != video.size:
            return flow
        return convert_flow(flow, (video, video), (header.crop.at(t), header.crop.at(t + 1)))

    pairs, zero = range(len(flows)), np.zeros_like(flows[0])
    converted = LazyStream(lambda t: to_frames(flows[t], t), pairs)
    check_flows(converted, frames, where, LazyStream(lambda t: to_frames(zero, t), pairs))
    return converted
