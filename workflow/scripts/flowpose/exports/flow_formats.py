"""Writers of optical flow in the formats of Middlebury and KITTI (docs/exports.md)."""

import struct
from collections.abc import Iterable

import cv2
import numpy as np

from flowpose.arrays import File, Flow
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.sampling import compensate_crop_motion
from flowpose.io.storage.atomic import atomic_write

# A .flo file begins with these bytes, the float 202021.25.
_FLO_MAGIC = b"PIEH"
# KITTI stores 64 * flow + 2^15 as uint16.
_KITTI_STEPS_PER_PX = 64
_KITTI_ZERO = 2**15


def _encode_flo(flow: Flow) -> bytes:
    """Encode a flow in the .flo format of Middlebury and MPI-Sintel: float32, px."""
    height, width = flow.shape[:2]
    return struct.pack("<4sii", _FLO_MAGIC, width, height) + flow.astype("<f4").tobytes()


def _encode_kitti(flow: Flow) -> bytes:
    """Encode a flow as KITTI's 16-bit PNG. Flow of 512 px and more overflows, and is invalid."""
    quantized = np.rint(_KITTI_STEPS_PER_PX * flow) + _KITTI_ZERO
    valid = ((quantized >= 0) & (quantized <= np.iinfo(np.uint16).max)).all(-1)
    u, v = np.moveaxis(np.where(valid[..., None], quantized, 0), -1, 0)
    # The PNG's channels are u, v and valid. OpenCV expects them in reverse order.
    image = np.stack([valid, v, u], axis=-1).astype(np.uint16)
    return cv2.imencode(".png", image)[1].tobytes()


# The suffix and the encoder of each format.
_FORMATS = {"flo": (".flo", _encode_flo), "kitti": (".png", _encode_kitti)}


def export_flow(path: File, flows: Iterable[Flow], header: FramesHeader, file_format: str) -> None:
    """Write one flow file per pair of frames, such as `000003_000009.flo`, and `pixels.csv`.

    That table says how the pixels of each file map to those of the video, and which pairs span a
    cut. If the frames are a crop that follows the person, the crop's own motion is removed.

    Args:
        path: The folder to create or replace.
        flows: The T-1 flows, in px of the frames.
        header: Describes the T frames. Their numbers in the video make the file names.
        file_format: `flo` for Middlebury's format, or `kitti` for PNGs rounded to 1/64 px.
    """
    suffix, encode = _FORMATS[file_format]
    lines = ["file,time_s,next_time_s,x0,y0,dx,dy,is_cut"]
    is_cut = header.is_cut
    with atomic_write(path) as temporary:
        temporary.mkdir()
        for t, flow in enumerate(flows):
            transform, next_transform = header.crop.at(t), header.crop.at(t + 1)
            # The compensated flow is in px of the next frame, whose zoom may differ.
            zoom = np.divide(transform.scale, next_transform.scale, dtype=np.float32)
            name = f"{header.index[t]:06}_{header.index[t + 1]:06}{suffix}"
            content = encode(zoom * compensate_crop_motion(flow, header.crop, t))
            (temporary / name).write_bytes(content)
            numbers = (
                *header.time[t : t + 2],
                *transform.to_video(np.zeros(2)),
                *np.divide(1, transform.scale),
            )
            lines.append(
                ",".join([name, *(f"{number:.6f}" for number in numbers), f"{is_cut[t]:d}"])
            )
        (temporary / "pixels.csv").write_text("\n".join(lines) + "\n")
