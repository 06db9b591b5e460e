"""Flow fields in the formats of other tools, see docs/exports.md."""

import struct

import cv2
import numpy as np

from flowpose.arrays import File, Flow, Progress
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.sampling import compensate_crop_motion
from flowpose.io.atomic import atomic_write
from flowpose.io.flow_file import FlowReader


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
    with atomic_write(path) as temporary:
        temporary.mkdir()
        for t in progress(range(len(flows))):
            name = f"{header.index[t]:06}_{header.index[t + 1]:06}{suffix}"
            (temporary / name).write_bytes(encode(compensate_crop_motion(flows[t], header.view, t)))
