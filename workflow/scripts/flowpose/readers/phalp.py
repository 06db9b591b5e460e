"""PHALP, the tracker of 4D-Humans: its `results/demo_<video>.pkl`, of everybody in the video."""

import logging
from collections import Counter
from dataclasses import dataclass
from pathlib import Path

import numpy as np
from jaxtyping import Float, Int

from flowpose.errors import InputError, check
from flowpose.npz import read_joblib
from flowpose.pose.estimates import Detections, Joints
from flowpose.pose.skeletons import METRO_14

# Of its 45 joints, 25 are OpenPose's; then those of METRO follow.
_METRO = slice(25, 39)

_log = logging.getLogger(__name__)


def read_detections(file: Path | str) -> Detections:
    """The projected 3D joints of everybody, because PHALP has no 2D detections.

    Args:
        file: see `read_joints`.

    Raises:
        InputError: see `read_joints`.
    """
    people = _read(file)
    return Detections(
        source=f"{file}: 2d_joints",
        frames=people.frames,
        n_frames=people.n_frames,
        image_size=people.image_size,
        points=people.joints_2d,
        confidence=np.ones(people.joints_2d.shape[:2]),
        skeleton=METRO_14,
    )


def read_joints(file: Path | str) -> Joints:
    """The pose of the person who is tracked in most frames.

    Args:
        file: pickle by joblib. For each image, it has a dictionary with `time`, and with lists that
            have an element for each person: `tid`, `tracked_time`, `size`, `3d_joints` (45, 3) m,
            and `2d_joints` (90) as fractions of the image after it was padded to a square.

    Raises:
        InputError: the file has another format, or nobody is in it.
    """
    people = _read(file)
    (track, _), *others = Counter(people.tracks.tolist()).most_common()
    if others:
        _log.warning("%s: %d people, the pose of track %d is used", file, len(others) + 1, track)
    rows = people.tracks == track
    return Joints(
        source=f"{file}: 3d_joints",
        frames=people.frames[rows],
        n_frames=people.n_frames,
        image_size=people.image_size,
        points=people.joints_3d[rows],
        picture=people.joints_2d[rows],
        skeleton=METRO_14,
        of_crop=True,
    )


@dataclass(frozen=True)
class _People:
    """Rows of a person in a frame, in the order of the frames."""

    frames: Int[np.ndarray, "n"]
    tracks: Int[np.ndarray, "n"]
    joints_2d: Float[np.ndarray, "n 14 2"]
    joints_3d: Float[np.ndarray, "n 14 3"]
    n_frames: int
    image_size: tuple[int, int]


def _read(file: Path | str) -> _People:
    results = read_joblib(file)
    if not isinstance(results, dict):
        raise InputError(f"{file}: not a result file of PHALP, but {type(results).__name__}")
    try:
        rows = [
            (frame["time"], *person)
            for frame in results.values()
            for unseen, *person in zip(
                *(frame[key] for key in ("tracked_time", "tid", "size", "2d_joints", "3d_joints")),
                strict=True,
            )
            # Tracks of people who are hidden continue for some frames.
            if unseen == 0
        ]
        check(bool(rows), file, f"nobody was found in any of the {len(results)} frames")
        frames, tracks, sizes, joints_2d, joints_3d = map(np.array, zip(*rows, strict=True))
        height, width = sizes[0].tolist()
        side = max(width, height)
        padding = (side - width) // 2, (side - height) // 2
        return _People(
            frames=frames,
            tracks=tracks,
            joints_2d=joints_2d.reshape(len(rows), 45, 2)[:, _METRO] * side - padding,
            joints_3d=joints_3d.reshape(len(rows), 45, 3)[:, _METRO],
            n_frames=len(results),
            image_size=(width, height),
        )
    except (AttributeError, KeyError, TypeError, ValueError) as error:
        raise InputError(f"{file}: not a result file of PHALP: {error!r}") from error
