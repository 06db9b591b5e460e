"""The skeletons and the labels that MMAction2 and pyskl read (docs/data-set.md)."""

import pickle
from collections.abc import Mapping
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
from jaxtyping import Float

from flowpose.arrays import Indices
from flowpose.exports.coco_keypoints import convert_to_coco
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.skeletons import COCO_17
from flowpose.io.datasets.class_labels import ClassLabels
from flowpose.io.storage.atomic import atomic_write, wrap_read_errors
from flowpose.people.person import Person


def write_skeletons(path: Path, people: Mapping[int, Person], header: FramesHeader) -> None:
    """Write the keypoints of one video as an npz file, with a row for each frame of the header.

    Most models read only the first one or two skeletons. So each person takes the first place
    that is free in their time. A video without people has one place, which is all zeros.
    An unknown joint has the score 0.

    Args:
        people: By their numbers, the most prominent first.
    """
    n_frames, placed = len(header.index), []
    numbers = [np.zeros(n_frames, np.int32)]
    for number, person in people.items():
        rows, keypoints = _resample(person, header.index)
        place = next((m for m, taken in enumerate(numbers) if not taken[rows].any()), len(numbers))
        if place == len(numbers):
            numbers.append(np.zeros(n_frames, np.int32))
        numbers[place][rows] = number
        placed.append((place, rows, keypoints))
    values = np.full((len(numbers), n_frames, len(COCO_17), 3), np.nan, np.float32)
    for place, rows, keypoints in placed:
        values[place, rows] = keypoints
    with atomic_write(path) as temporary, temporary.open("wb") as stream:
        np.savez_compressed(
            stream,
            keypoint=[_hold_positions(points) for points in values[..., :2]],
            keypoint_score=np.nan_to_num(values[..., 2]),
            track_id=numbers,
            sure=np.isin(numbers, [n for n, person in people.items() if person.sure]),
            img_shape=header.video.size[::-1],
        )


def _resample(person: Person, frames: Indices) -> tuple[slice, Float[np.ndarray, "_ 17 3"]]:
    """Interpolate x, y and the score in those of the frames that a pose spans. Unknown is NaN."""
    used = person.header.frame_range
    # If the pose skips frames, its last one also stands for those up to the next step.
    stop = min(used[-1] + used.step, person.header.video.find_shot(used[-1]).stop)
    rows = slice(*np.searchsorted(frames, [used[0], stop]))
    points, scores, *_ = convert_to_coco(person)
    keypoints = np.dstack([points, scores])
    values = resample_linear(keypoints, np.array(used, float), frames[rows].astype(float))
    return rows, np.where(np.isfinite(values[..., :1]), values, np.nan)


def _hold_positions(points: Float[np.ndarray, "T 17 2"]) -> Float[np.ndarray, "T 17 2"]:
    """Fill the gaps of each joint with its last position, or else with its first one.

    The graph networks would take zeros for a jump to the corner. A joint that is never known is
    put into the middle of the others.
    """
    held = pd.DataFrame(points.reshape(len(points), -1)).ffill().bfill()
    points = held.to_numpy(copy=True).reshape(points.shape)
    is_known = np.isfinite(points[0, :, 0])
    points[:, ~is_known] = points[:, is_known].mean(1, keepdims=True) if is_known.any() else 0
    return points


def write_annotations(path: Path, files: Mapping[str, Path], labels: ClassLabels) -> None:
    """Join the files of `write_skeletons` to the pickle of a `PoseDataset`.

    It has the splits of the labels, and the split `all`.

    Args:
        files: By the names of their clips.

    Raises:
        InputError: A file is damaged.
    """
    annotations = []
    for name, file in files.items():
        with wrap_read_errors(file), np.load(file) as arrays:
            item = dict(arrays)
        item["img_shape"] = item["original_shape"] = tuple(item["img_shape"].tolist())
        item["total_frames"] = item["keypoint"].shape[1]
        annotations.append(item | {"frame_dir": name, "label": labels.labels[name]})
    splits = {key: [name for name in own if name in files] for key, own in labels.splits.items()}
    content = {"split": {**splits, "all": list(files)}, "annotations": annotations}
    with atomic_write(path) as temporary, temporary.open("wb") as stream:
        # Python 3.7, which pyskl uses, knows no later protocol.
        _PortablePickler(stream, protocol=4).dump(content)


class _PortablePickler(pickle.Pickler):
    """NumPy 2 would name its module `numpy._core`, which most versions of NumPy 1 lack."""

    def reducer_override(self, value: Any) -> Any:
        if isinstance(value, np.ndarray):
            state = value.__reduce__()[2]
            return np.ndarray, (0,), state
        return NotImplemented
