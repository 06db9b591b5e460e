"""The files of tools that estimate 3D poses in all frames of a video, most with 2D joints."""

import csv
import logging
from collections import Counter
from pathlib import Path
from typing import Any

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Indices
from flowpose.errors import check, parsing
from flowpose.npz import camera_index, field, names, read_joblib, read_npz
from flowpose.pose.estimates import Detections, Joints, is_found
from flowpose.pose.people_file import Landmarks
from flowpose.pose.skeletons import MEDIAPIPE_33, METRO_14, skeleton_of

# Of PHALP's 45 joints, 25 are OpenPose's; then those of METRO follow.
_METRO_IN_PHALP = slice(25, 39)

_log = logging.getLogger(__name__)


def read_no_pose() -> None:
    """For sequences that have only 2D joints."""


def read_npz_detections(file: Path | str) -> Detections:
    """An npz with the names `joints` (J), `joints_2d` (F, J, 2) px, and maybe `confidence`."""
    return _npz(file, with_3d=False).detections(f"{file}: joints_2d")


def read_npz_joints(file: Path | str) -> Joints:
    """The same npz with `joints_3d` (F, J, 3), m, with any origin. NaN means unknown."""
    return _npz(file, with_3d=True).joints(f"{file}: joints_3d")


def _npz(file: Path | str, *, with_3d: bool) -> Landmarks:
    data = read_npz(file)
    joints_2d, joints = field(data, file, "joints_2d"), names(data, file, "joints")
    n_frames = len(joints_2d) if joints_2d.ndim else 0

    def numbers(name: str, *axes: int) -> np.ndarray:
        found, shape = field(data, file, name), (n_frames, len(joints), *axes)
        check(
            found.shape == shape and found.dtype.kind in "fiu",
            f"{file}: {name}",
            f"expected numbers of shape {shape}, found {found.dtype} of shape {found.shape}",
        )
        return found.astype(np.float64)

    joints_2d = numbers("joints_2d", 2)
    seen = is_found(joints_2d)
    joints_3d = numbers("joints_3d", 3) if with_3d else np.full((*seen.shape, 3), np.nan)
    confidence = numbers("confidence") if "confidence" in data else seen.astype(np.float64)
    valid = ((confidence >= 0) & (confidence <= 1))[seen].all()
    check(valid, f"{file}: confidence", "numbers from 0 to 1 are needed where joints_2d are known")
    return Landmarks(joints_2d, joints_3d, confidence, skeleton_of(joints, f"{file}: joints"), None)


def read_mediapipe_detections(file: Path | str, camera: str) -> Detections:
    """The 2D landmarks in an npz of several cameras, like that of the demo."""
    return _mediapipe(file, camera).detections(f"{file}: image_px")


def read_mediapipe_joints(file: Path | str, camera: str) -> Joints:
    """The 3D landmarks in the same npz, relative to the hips."""
    return _mediapipe(file, camera).joints(f"{file}: world_m")


def _mediapipe(file: Path | str, camera: str) -> Landmarks:
    data = read_npz(file)
    index, n_cameras = camera_index(data, file, camera), len(data["cameras"])

    def landmarks(name: str, *axes: int) -> np.ndarray:
        array, shape = field(data, file, name), (len(MEDIAPIPE_33), *axes)
        check(
            array.shape[2:] == shape and len(array) == n_cameras,
            f"{file}: {name}",
            f"expected (cameras, frames, {', '.join(map(str, shape))}) for the 33 joints of "
            f"MediaPipe, found {array.shape}",
        )
        return array[index]

    arrays = landmarks("image_px", 2), landmarks("world_m", 3), landmarks("visibility")
    lengths = [len(array) for array in arrays]
    check(len(set(lengths)) == 1, file, f"image_px, world_m, visibility have {lengths} frames")
    sizes, where = field(data, file, "image_size_px"), f"{file}: image_size_px"
    check(sizes.shape == (n_cameras, 2), where, f"expected (cameras, 2), found {sizes.shape}")
    width, height = map(int, sizes[index])
    return Landmarks(*arrays, MEDIAPIPE_33, (width, height), from_mediapipe=True)


def read_phalp_detections(file: Path | str) -> Detections:
    """Everybody's projected 3D joints in `demo_<video>.pkl` of PHALP, the tracker of 4D-Humans."""
    return _phalp(file)[0]


def read_phalp_joints(file: Path | str) -> Joints:
    """The pose of the person whom PHALP has tracked in most frames."""
    detections, tracks, joints_3d = _phalp(file)
    (track, _), *others = Counter(tracks.tolist()).most_common()
    if others:
        _log.warning("%s: %d people, the pose of track %d is used", file, len(others) + 1, track)
    rows = tracks == track
    return Joints(
        source=f"{file}: 3d_joints",
        frames=detections.frames[rows],
        n_frames=detections.n_frames,
        image_size=detections.image_size,
        points=joints_3d[rows],
        picture=detections.points[rows],
        skeleton=METRO_14,
        of_crop=True,
    )


def _phalp(file: Path | str) -> tuple[Detections, Indices, Float[np.ndarray, "n 14 3"]]:
    """The 2D joints, the track and the 3D joints (m) of each person in each frame."""
    results: Any = read_joblib(file)
    keys = ("tracked_time", "tid", "size", "2d_joints", "3d_joints")
    with parsing(file, "a result file of PHALP"):
        rows = [
            (frame["time"], *person)
            for frame in results.values()
            for unseen, *person in zip(*(frame[key] for key in keys), strict=True)
            # Tracks of people who are hidden continue for some frames.
            if unseen == 0
        ]
        check(rows, file, f"nobody was found in any of the {len(results)} frames")
        frames, tracks, sizes, joints_2d, joints_3d = map(np.array, zip(*rows, strict=True))
        # The 2D joints are fractions of the image after it was padded to a square.
        height, width = sizes[0].tolist()
        side = max(width, height)
        padding = (side - width) // 2, (side - height) // 2
        detections = Detections(
            source=f"{file}: 2d_joints",
            frames=frames,
            n_frames=len(results),
            image_size=(width, height),
            points=joints_2d.reshape(len(rows), 45, 2)[:, _METRO_IN_PHALP] * side - padding,
            confidence=np.ones((len(rows), len(METRO_14))),
            skeleton=METRO_14,
        )
        return detections, tracks, joints_3d.reshape(len(rows), 45, 3)[:, _METRO_IN_PHALP]


def read_trc(file: Path | str) -> Joints:
    """OpenSim's TRC, as OpenCap and Pose2Sim write it: markers such as `LHip`, in any axes."""
    with parsing(file, "markers in TRC with units of m or mm"):
        with Path(file).open(encoding="utf-8", errors="replace", newline="") as text:
            _, keys, values, columns, _, *lines = csv.reader(text, delimiter="\t")
        unit = {"m": 1.0, "mm": 1e-3}[dict(zip(keys, values, strict=False))["Units"].strip()]
        markers = [name.strip() for name in columns[2:] if name.strip()]
        rows = [line[2 : 2 + 3 * len(markers)] for line in lines if any(map(str.strip, line))]
        points = np.array([[float(cell.strip() or "nan") for cell in row] for row in rows])
        points = unit * points.reshape(len(rows), len(markers), 3)
    check(rows, file, "no frames")
    # Some tools write missing markers as zeros.
    points[(points == 0).all(-1)] = np.nan
    found = np.flatnonzero(np.isfinite(points).any((1, 2)))
    return Joints(
        source=str(file),
        frames=found,
        points=points[found],
        skeleton=skeleton_of(markers, f"{file}: markers"),
        n_frames=len(points),
    )
