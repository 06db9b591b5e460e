"""Read optical flow from a folder of Middlebury `.flo` or KITTI `.png` files, and masks for it.

The functions crop and scale the files like the selected frames of a video. They serve both for
ground-truth flow and for flow that another program has estimated.
"""

import re
import struct
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, Flow, Folder, Mask
from flowpose.errors import Message, check
from flowpose.flow.file_matching import select_first_frame_files, select_pair_files
from flowpose.frames.video.file_names import list_files
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.warping import flow_to_frames
from flowpose.io.file_kinds import name_kind
from flowpose.io.frame_order import sort_frames

# The header of Middlebury's .flo format: magic bytes, width and height.
_FLO_HEADER = struct.Struct("<4sii")
_FLO_MAGIC = b"PIEH"
# In that format, components of at least this magnitude mark invalid flow.
_FLO_INVALID_PX = 1e9
# In KITTI's format, flow = (value - 2^15) / 64.
_KITTI_ZERO = 2**15
_KITTI_STEP_PX = 1 / 64
# The header of a PNG ends with the bits of a channel, and the type of the colours.
_PNG_HEADER = re.compile(rb"\x89PNG.{20}(..)", re.DOTALL)
_RGB_OF_16_BITS = bytes([16, 2])
_CONVERT: Message = "save the flows as Middlebury's .flo, or as KITTI's PNG of 16 bits"
_CHECK_PATH: Message = "check the path of the folder"


@dataclass(frozen=True)
class FlowFiles:
    """The paths of a video's ground-truth flow files and masks, in the order of the frames.

    Attributes:
        flows: One flow file for each pair of frames.
        persons: One mask image of the person for each frame, or None.
        occlusions: One mask image of the occluded pixels for each pair of frames, or None.
    """

    flows: Sequence[Path]
    persons: Sequence[Path] | None
    occlusions: Sequence[Path] | None

    def iter_pairs(self, header: FramesHeader) -> Iterator[tuple[Flow, Mask | None, Mask | None]]:
        """Load the true flow and the masks of each frame pair, cropped and scaled like the frames.

        The ground truth may cover only some of the pairs, if the files' names show which ones.
        `select_pair_files` has the rules.

        Args:
            header: The numbers and the crop of the T selected frames, with the video's properties.

        Yields:
            A tuple for each of the T-1 pairs: the flow in pixels (H, W, 2), the mask of the person
            (H, W), and the mask of the occluded pixels (H, W). Invalid flow is NaN. A pair without
            a flow file has only NaN. A mask is None if no folder of such masks was given.

        Raises:
            InputError: The number or size of the files does not fit the video, a file is damaged,
                or a folder of masks has no mask for one of the flow files.
        """
        flow_paths = select_pair_files(self.flows, header)
        person_paths = select_first_frame_files(self.persons, header) if self.persons else None
        occlusion_paths = select_pair_files(self.occlusions, header) if self.occlusions else None
        for t, flow_path in enumerate(flow_paths):
            if flow_path is None:
                flow = np.full((*header.crop.size[::-1], 2), np.nan, np.float32)
            else:
                flow = convert_true_flow(read_flow(flow_path), header, t, flow_path)
            person, occluded = (
                None if paths is None else _load_mask(paths[t], flow_path, header, t)
                for paths in (person_paths, occlusion_paths)
            )
            yield flow, person, occluded


def read_true_flow(
    folder: Folder, persons: Folder | None = None, occlusions: Folder | None = None
) -> FlowFiles:
    """Read ground-truth flow from a `.flo` or KITTI `.png` per frame pair, with optional masks.

    This function only lists the files, and `FlowFiles.iter_pairs` loads them later. All files must
    have the image size of the original video.

    Args:
        folder: A folder of `.flo` files (Middlebury, MPI-Sintel) or 16-bit `.png` files (KITTI).
        persons: A folder of `.png` masks that are black except for the person.
        occlusions: A folder of `.png` masks that are black except for the occluded pixels.

    Returns:
        The paths of the flows and the masks, sorted by the numbers in their names.

    Raises:
        InputError: A folder has no such files, or the flows are in both formats.
    """
    return FlowFiles(
        list_flows(folder),
        persons=_list_masks(persons) if persons else None,
        occlusions=_list_masks(occlusions) if occlusions else None,
    )


def list_flows(folder: Folder) -> list[Path]:
    """List the optical flow files in a folder, sorted by the numbers in their names.

    Args:
        folder: A folder of `.flo` files (Middlebury, MPI-Sintel) or 16-bit `.png` files (KITTI).
            Other files are ignored, such as pictures of the flows.

    Raises:
        InputError: The folder has no flow files, or has files of both formats.
    """
    files = list_files(folder)
    flows = [path for path in files if _may_be_flow(path)]
    if not flows and (found := sorted({path.suffix.lower() for path in files} - {""})):
        kinds = ", ".join("pictures (.png)" if kind == ".png" else kind for kind in found)
        problem = f"no flow files in this folder, only kinds that flowpose does not read: {kinds}"
        check(False, folder, problem, _CONVERT)
    check(flows, folder, "no flow files (.flo or .png) in this folder", _CHECK_PATH)
    suffixes = {path.suffix.lower() for path in flows}
    check(len(suffixes) == 1, folder, "it has both .flo and KITTI's .png files", "keep only one")
    return sort_frames(flows)


def _may_be_flow(path: Path) -> bool:
    """Tell a flow file from a picture. A damaged PNG counts as a flow, so that it is reported."""
    if path.suffix.lower() != ".png":
        return path.suffix.lower() == ".flo"
    with path.open("rb") as stream:
        header = _PNG_HEADER.match(stream.read(32))
    return not header or header[1] == _RGB_OF_16_BITS


def read_flow(path: Path) -> Flow:
    """Load an optical flow field from a Middlebury `.flo` file or a 16-bit KITTI `.png` file.

    Returns:
        The flow in pixels, shape (H, W, 2). Pixels that the file marks as invalid are NaN.

    Raises:
        InputError: The file is damaged, or is not in the format that its suffix implies.
    """
    return _read_flo(path) if path.suffix.lower() == ".flo" else _read_kitti(path)


def _list_masks(folder: Folder) -> list[Path]:
    """List the masks in a folder in the order of the frames. Without any, raise an InputError."""
    paths = [path for path in list_files(folder) if path.suffix.lower() == ".png"]
    check(paths, folder, "no mask files (.png) in this folder", _CHECK_PATH)
    return sort_frames(paths)


def convert_true_flow(
    flow: Float[np.ndarray, "h w 2"], header: FramesHeader, t: int, where: File
) -> Flow:
    """Crop and scale a ground-truth flow field of the original video to match the processed frames.

    The field is resampled by nearest neighbour, and its vectors are rescaled. If the crop follows
    the person, the crop's own motion is included in the result.

    Args:
        flow: The flow at the video's full size, in pixels of the video, shape (h, w, 2).
        header: The numbers and the crop of the selected frames, with the video's properties.
        t: The index of the frame pair: the flow leads from selected frame t to t + 1.
        where: The file or argument that the flow came from, for the error message.

    Returns:
        The flow in pixels of the frames, shape (H, W, 2).

    Raises:
        InputError: The flow does not have the size of the video.
    """
    return flow_to_frames(_crop_and_resize(flow, header, t, where), header.crop, t)


def _load_mask(path: Path | None, flow_path: Path | None, header: FramesHeader, t: int) -> Mask:
    """Load a mask image as a boolean array, cropped and scaled like the t-th processed frame.

    `flow_path` is the flow file to which the mask belongs. If both paths are None, the mask is all
    False. If there is a flow file but no mask, an InputError is raised.
    """
    if path is not None:
        return _crop_and_resize(_read_mask(path), header, t, path)
    check(flow_path is None, flow_path, "its frame has no mask", "give a mask for every flow")
    return np.zeros(header.crop.size[::-1], bool)


def _crop_and_resize(image: np.ndarray, header: FramesHeader, t: int, where: File) -> np.ndarray:
    """Crop and scale a flow field or mask like the selected frame t, by nearest-neighbour sampling.

    The values are not changed. An `image` that does not have the size of the original video raises
    an InputError, which names it by `where`.
    """
    size = image.shape[1::-1]
    problem = "it has {} x {} px, but the video has {} x {}".format(*size, *header.video.size)
    remedy = "give files of the video's own size; crop and frames.width apply to them, too"
    check(size == tuple(header.video.size), where, problem, remedy)
    crop = header.crop.at(t)
    # Interpolation would mix the motions on both sides of a motion boundary.
    columns = crop.box[0] + ((np.arange(crop.size[0]) + 0.5) / crop.scale[0]).astype(int)
    rows = crop.box[1] + ((np.arange(crop.size[1]) + 0.5) / crop.scale[1]).astype(int)
    return image[rows[:, None], columns]


def _read_flo(path: Path) -> Flow:
    """Load a Middlebury `.flo` file as flow in pixels (H, W, 2), with NaN at invalid pixels.

    OpenCV's reader is not used, because it does not validate the size that a damaged file declares.
    """
    content = path.read_bytes()
    header_size = _FLO_HEADER.size
    magic, width, height = _FLO_HEADER.unpack(content[:header_size].ljust(header_size, b"\0"))
    # Each pixel has two float32.
    is_complete = min(width, height) > 0 and len(content) == header_size + 8 * width * height
    if content and magic != _FLO_MAGIC:
        problem = f"not a flow file in Middlebury's format: the file is {name_kind(content)}"
        check(False, path, problem, _CONVERT)
    problem = "truncated, or longer than its header in Middlebury's format says"
    check(is_complete, path, problem, "write or copy the file again")
    flow = np.frombuffer(content, "<f4", offset=header_size).reshape(height, width, 2)
    return mask_unknown_flow(flow)


def mask_unknown_flow(flow: Flow) -> Flow:
    """Copy a flow (H, W, 2), with NaN where a vector is infinite or has Middlebury's mark."""
    is_known = np.abs(flow) < _FLO_INVALID_PX
    return np.where(is_known[..., :1] & is_known[..., 1:], flow, np.float32(np.nan))


def _read_kitti(path: Path) -> Flow:
    """Load a 16-bit KITTI `.png` file as flow in pixels (H, W, 2), with NaN at invalid pixels."""
    image = _read_image(path)
    problem = "not a flow file in KITTI's format, a PNG of three channels of 16 bits"
    check(image.dtype == np.uint16 and image.shape[2:] == (3,), path, problem, _CONVERT)
    # The PNG's channels are u, v and valid. OpenCV returns them in reverse order.
    valid, v, u = np.moveaxis(image.astype(np.float32), -1, 0)
    flow = (np.stack([u, v], -1) - _KITTI_ZERO) * np.float32(_KITTI_STEP_PX)
    return np.where(valid[..., None] > 0, flow, np.float32(np.nan))


def _read_mask(path: Path) -> Mask:
    """Load a mask, which is true wherever the image is neither black nor transparent."""
    # A conversion to 8 bits of grey would round a person's number, such as 1, to black.
    image = np.atleast_3d(_read_image(path)) > 0
    is_coloured, is_visible = image[..., :3].any(-1), image[..., 3:].all(-1)
    mask = is_coloured & is_visible
    # A black shape on a transparent background has only its alpha channel.
    return np.asarray(mask if mask.any() or is_visible.all() else is_visible)


def _read_image(path: Path) -> np.ndarray:
    """Load an image with all its bits and channels, and raise an InputError if it is damaged."""
    # On Windows, cv2.imread cannot open a path with letters outside ASCII.
    content = np.fromfile(path, np.uint8)
    image = cv2.imdecode(content, cv2.IMREAD_UNCHANGED) if content.size else None
    check(image is not None, path, "not a readable image", "replace the damaged file")
    return np.asarray(image)
