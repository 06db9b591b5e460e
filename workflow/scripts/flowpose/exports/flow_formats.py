"""Export of optical flow in the file formats of Middlebury, KITTI and denseflow.

Each export is a folder with one or two files per pair of frames, and a table `pixels.csv` that maps
their pixels to those of the video. docs/reference/exports.md describes the files.
"""

import csv
import struct
from collections.abc import Iterable
from pathlib import Path

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, Flow
from flowpose.doubts import Doubt, name_kinds
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.sampling import compensate_crop_motion
from flowpose.io.storage.atomic import atomic_write
from flowpose.settings.parts import DENSEFLOW_BOUND_PX

# A .flo file begins with these bytes, the float 202021.25.
_FLO_MAGIC = b"PIEH"
# KITTI stores 64 * flow + 2^15 as uint16.
_KITTI_STEPS_PER_PX = 64
_KITTI_ZERO = 2**15
# The additional columns of pixels.csv in denseflow's format.
_BOUNDED = ",width,height,bound,clipped"


def _encode_flo(flow: Flow) -> bytes:
    """Encode a flow as the bytes of a Middlebury .flo file, which stores float32 pixels."""
    height, width = flow.shape[:2]
    return struct.pack("<4sii", _FLO_MAGIC, width, height) + flow.astype("<f4").tobytes()


def _encode_kitti(flow: Flow) -> bytes:
    """Encode a flow as the bytes of a 16-bit PNG in KITTI's format, rounded to 1/64 px.

    The format cannot store displacements beyond about 512 px, so such pixels are marked as invalid.
    """
    # NumPy would take as long for these steps as the compression does.
    lowest, highest = np.array([[-_KITTI_ZERO] * 2, [_KITTI_ZERO - 1] * 2]) / _KITTI_STEPS_PER_PX
    valid = cv2.inRange(flow, lowest, highest)
    steps = cv2.addWeighted(flow, _KITTI_STEPS_PER_PX, flow, 0, 0, dtype=cv2.CV_16S)
    u, v = cv2.split(cv2.copyTo(steps.view(np.uint16) + _KITTI_ZERO, valid))
    # The PNG's channels are u, v and valid. OpenCV expects them in reverse order.
    image = cv2.merge([(valid > 0).astype(np.uint16), v, u])
    return cv2.imencode(".png", image)[1].tobytes()


def _encode_denseflow(values: Float[np.ndarray, "H W"], bound: float) -> bytes:
    """Encode the x or y component of a flow as the bytes of a greyscale JPEG, as denseflow does.

    Values are clipped to ±`bound` pixels, and that range is mapped to the grey levels 0 to 255.
    """
    grey = np.rint(255 * (values.clip(-bound, bound) + bound) / (2 * bound))
    # denseflow uses OpenCV's default quality, too.
    return cv2.imencode(".jpg", grey.astype(np.uint8))[1].tobytes()


def _encode(
    flow: Flow, t: int, header: FramesHeader, file_format: str, bound: float
) -> dict[str, bytes]:
    """Encode the optical flow from frame t to frame t + 1 as the contents of one or two files.

    Returns:
        The bytes of each file, by its name.
    """
    if file_format == "denseflow":
        return {
            f"flow_{axis}_{t:05}.jpg": _encode_denseflow(flow[..., n], bound)
            for n, axis in enumerate("xy")
        }
    stem = f"{header.index[t]:06}_{header.index[t + 1]:06}"
    if file_format == "flo":
        return {f"{stem}.flo": _encode_flo(flow)}
    return {f"{stem}.png": _encode_kitti(flow)}


def export_flow(
    path: File,
    flows: Iterable[Flow],
    header: FramesHeader,
    file_format: str,
    bound: float = DENSEFLOW_BOUND_PX,
    doubts: Iterable[Doubt] = (),
) -> None:
    """Write a video's optical flow to a folder, in the format of Middlebury, KITTI or denseflow.

    Each pair of frames gets its own file, such as `000003_000009.flo` for the flow from frame 3 to
    frame 9. The folder also gets a table `pixels.csv`. For each file, it gives the offset and the
    scale from the file's pixels to the video's, and whether a scene cut lies between the two
    frames. If the frames are a crop that follows the person, the crop's own motion is subtracted
    from the flow.

    Args:
        path: The folder to create or replace.
        flows: The T-1 flows, each of shape (H, W, 2), in pixels of the frames.
        header: The frame numbers, timestamps and crop of the T frames.
        file_format: "flo" for Middlebury's format, "kitti" for 16-bit PNGs rounded to 1/64 px, or
            "denseflow" for two JPEGs per pair (x and y), which are numbered from 0.
        bound: For denseflow only: the flow is clipped to ±`bound` pixels. `pixels.csv` then also
            has the image size, the bound, and the fraction of the pixels that were clipped.
        doubts: The doubts about the flows, for the last column of `pixels.csv`.
    """
    is_bounded = file_format == "denseflow"
    lines = [f"file,time_s,next_time_s,x0,y0,dx,dy,is_cut{_BOUNDED if is_bounded else ''},doubts"]
    is_cut, kinds = header.is_cut, name_kinds(doubts)
    with atomic_write(path) as temporary:
        temporary.mkdir()
        for t, flow in enumerate(flows):
            transform, next_transform = header.crop.at(t), header.crop.at(t + 1)
            # The compensated flow is in px of the next frame, whose zoom may differ.
            zoom = np.divide(transform.scale, next_transform.scale, dtype=np.float32)
            flow = zoom * compensate_crop_motion(flow, header.crop, t)
            files = _encode(flow, t, header, file_format, bound)
            for name, content in files.items():
                (temporary / name).write_bytes(content)
            origin = transform.to_video(np.zeros(2))
            numbers = *header.time[t : t + 2], *origin, *np.divide(1, transform.scale)
            cells = [min(files), *(f"{number:.6f}" for number in numbers), f"{is_cut[t]:d}"]
            if is_bounded:
                larger = np.maximum(np.abs(flow[..., 0]), np.abs(flow[..., 1]))
                numbers = *larger.shape[::-1], bound, np.mean(larger > bound)
                cells += [f"{number:.6g}" for number in numbers]
            lines.append(",".join([*cells, kinds]))
        (temporary / "pixels.csv").write_text("\n".join(lines) + "\n", "utf-8", newline="")


def read_clipped_percent(folder: Path) -> float:
    """Read which percentage of the pixels was clipped in a flow export in denseflow's format.

    Args:
        folder: The folder that `export_flow` has written, with its `pixels.csv`.

    Returns:
        The percentage of the pixels whose x or y flow exceeded the bound, averaged over all pairs.
    """
    rows = csv.DictReader((folder / "pixels.csv").read_text("utf-8").splitlines())
    return 100 * float(np.mean([float(row["clipped"]) for row in rows]))
