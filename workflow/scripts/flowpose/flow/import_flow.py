"""Import optical flow that another program has computed, to use it as the initial flow.

The flow is read from files, converted to the pixels of the frames, and checked against the images.
"""

import numpy as np
from jaxtyping import Float

from flowpose._utils.streams import LazyStream
from flowpose.arrays import Flow, Flows, Folder, Frames
from flowpose.errors import InputError, check
from flowpose.flow.file_matching import select_pair_files
from flowpose.flow.flow_folder import list_flows, read_flow
from flowpose.flow.photometric_check import check_flows
from flowpose.geometry.crop_flow import convert_flow
from flowpose.geometry.frames import CropTransform, FramesHeader
from flowpose.io.frame_order import find_gap


def import_flow(folder: Folder, header: FramesHeader, frames: Frames) -> Flows:
    """Read a sequence's optical flow from a folder of files that another program has written.

    A warning is logged if the flow does not match the motion in the frames.

    Args:
        folder: A folder of `.flo` files or KITTI's `.png` files, ordered by the numbers in their
            names. It must have one file for each pair of consecutive frames in `frames`. If these
            are also consecutive in the video, the folder may instead cover the whole video. The
            flows have the size of the original video or of the cropped and scaled frames.
        header: The frame numbers, timestamps and crop of the T frames selected for processing.
        frames: The T RGB frames, against which the flow is checked.

    Returns:
        The T-1 flows in pixels of the frames, each of shape (H, W, 2). A file is read only when its
        flow is accessed.

    Raises:
        InputError: The number or the size of the files is wrong, or a file is damaged or has
            invalid pixels. The error for a single file may come only when that flow is accessed.
    """
    files = list_flows(folder)
    paths = list(select_pair_files(files, header))
    if None in paths:
        problem = f"there is no flow file for frame {header.index[paths.index(None)]}"
        problem += f": {gap}" if (gap := find_gap(files)) else ""
        raise InputError(f"{folder}: {problem} (add one for each pair of consecutive frames)")

    def read(t: int) -> Flow:
        path = paths[t]
        assert path is not None
        flow = read_flow(path)
        problem = "some pixels are invalid: their flow is marked as unknown, or is not finite"
        check(np.isfinite(flow).all(), path, problem, "give a dense flow, with every pixel valid")
        check_flow_size(flow, header, str(path))
        return flow

    return convert_given_flows(LazyStream(read, range(len(paths))), header, frames, str(folder))


def check_flow_size(flow: Flow, header: FramesHeader, where: str) -> None:
    """Check that a user's optical flow has one of the two accepted resolutions.

    It must have the size of either the original video or the cropped and scaled frames.

    Args:
        flow: A flow field, shape (h, w, 2).
        header: The metadata of the frames, which provides both sizes.
        where: The file or the argument that the flow came from, for the message.

    Raises:
        InputError: The flow has neither of the two sizes.
    """
    size, video_size, frame_size = flow.shape[1::-1], header.video.size, header.crop.size
    template = "the flow has {} x {} px, but the video has {} x {} and its scaled frames {} x {}"
    problem = template.format(*size, *video_size, *frame_size)
    check(size in (video_size, frame_size), where, problem, "give flows of one of those two sizes")


def convert_given_flows(flows: Flows, header: FramesHeader, frames: Frames, where: str) -> Flows:
    """Convert a user's flows to pixels of the frames, and check them.

    A flow with the size of the original video is cropped and scaled like the frames. A flow of
    another size is returned unchanged. A warning is logged if the flows do not match the motion in
    the frames.

    Args:
        flows: The T-1 flows, in pixels of the original video or of the frames.
        header: The frame numbers, timestamps and crop of the T frames selected for processing.
        frames: The T RGB frames, against which the flows are checked.
        where: The folder or the argument that the flows came from, for the warning.

    Returns:
        The T-1 flows in pixels of the frames, each of shape (H, W, 2). Each is converted when it is
        accessed.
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
