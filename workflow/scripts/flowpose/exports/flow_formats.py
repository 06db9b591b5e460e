"""Flow fields in the formats of other tools, see docs/exports.md."""

import struct

import cv2
import numpy as np

from flowpose.arrays import File, Flow, Progress
from flowpose.flow.field_file import FlowReader
from flowpose.flow.sampling import steady_flow
from flowpose.storage.whole_files import replacing
from flowpose.video.frames_file import FramesHeader


def encode_flo(flow: Flow) -> bytes:
    """The format of Middlebury and MPI-Sintel: float32, px."""
    height, width = flow.shape[:2]
    return struct.pack("<4sii", b"PIEH", width, height) + flow.astype("<f4").tobytes()


def encode_kitti(flow: Flow) -> bytes:
    """KITTI's 16-bit PNG, rounded to 1/64 px. Flow of 512 px and more is marked as unknown."""
    stored = np.rint(64 * flow) + 2**15
    known = ((stored >= 0) & (stored < 2**16)).all(-1)
    # OpenCV reverses the channels, which are x, y and known.
    channels = np.stack([known, stored[..., 1] * known, stored[..., 0] * known], axis=-1)
    return cv2.imencode(".png", channels.astype(np.uint16))[1].tobytes()


FORMATS = {"flo": (".flo", encode_flo), "kitti": (".png", encode_kitti)}


def write_flow_folder(
    path: File, flows: FlowReader, header: FramesHeader, form: str, progress: Progress = iter
) -> None:
    """Write each field to a file named `<frame>_<frame><suffix>`, px of the frames."""
    suffix, encode = FORMATS[form]
    with replacing(path) as temporary:
        temporary.mkdir()
        for t in progress(range(len(flows))):
            name = f"{header.index[t]:06}_{header.index[t + 1]:06}{suffix}"
            (temporary / name).write_bytes(encode(steady_flow(flows[t], header.view, t)))
