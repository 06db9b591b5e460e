"""Export of 2D skeletons and class labels for action recognition with MMAction2 and pyskl.

`write_skeletons` saves the keypoints of one video, and `write_annotations` gathers the files of all
videos into the single pickle that these libraries train on. See docs/how-to/data-set.md.
"""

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
    """Write the COCO keypoints of all people in one video to an npz file, in MMAction2's layout.

    The file stores the people in M slots along the first array axis. A slot holds one person at a
    time, and can be reused after that person has left. With T frames, the arrays are:

    * `keypoint`, shape (M, T, 17, 2): the positions in pixels of the original video.
    * `keypoint_score`, shape (M, T, 17): the confidences; 0 for an unknown keypoint.
    * `track_id`, shape (M, T): the number of the person in the slot; 0 if the slot is empty.
    * `sure`, shape (M, T): false if the slot is empty, or if the detection may be a false positive.
    * `img_shape`: the height and width of the video.

    Most action classifiers read only the first one or two slots. So the people are placed in order
    of prominence, each in the lowest slot that is free in all of their frames. A video without
    people has one slot of zeros.

    Args:
        path: The npz file to create or replace.
        people: The people by their numbers, the most prominent first.
        header: The numbers of the T frames, and the size of the video.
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
    """Interpolate a person's 17 COCO keypoints linearly in time, at the given frame numbers.

    Frames before the person appears or after they disappear are left out.

    Returns:
        The slice of `frames` that was used, and an array with x, y (px) and the confidence of each
        keypoint in those frames. All three values are NaN for an unknown keypoint.
    """
    used = person.header.frame_range
    # If only every n-th frame was processed, the last one also covers the n - 1 frames after it.
    stop = min(used[-1] + used.step, person.header.video.find_shot(used[-1]).stop)
    rows = slice(*np.searchsorted(frames, [used[0], stop]))
    points, scores, *_ = convert_to_coco(person)
    keypoints = np.dstack([points, scores])
    values = resample_linear(keypoints, np.array(used, float), frames[rows].astype(float))
    return rows, np.where(np.isfinite(values[..., :1]), values, np.nan)


def _hold_positions(points: Float[np.ndarray, "T 17 2"]) -> Float[np.ndarray, "T 17 2"]:
    """Fill the gaps (NaN) in each keypoint's trajectory by repeating its last known position.

    A gap at the start gets the first known position. A keypoint that is missing in all frames gets
    the mean position of the other keypoints. The gaps are not filled with zeros, because an action
    classifier would see those as jumps to the corner of the image.
    """
    held = pd.DataFrame(points.reshape(len(points), -1)).ffill().bfill()
    points = held.to_numpy(copy=True).reshape(points.shape)
    is_known = np.isfinite(points[0, :, 0])
    points[:, ~is_known] = points[:, is_known].mean(1, keepdims=True) if is_known.any() else 0
    return points


def write_annotations(path: Path, files: Mapping[str, Path], labels: ClassLabels) -> None:
    """Gather the skeletons of all clips into the annotation pickle of MMAction2's `PoseDataset`.

    Args:
        path: The pickle file to create or replace.
        files: The npz file that `write_skeletons` has written for each clip, by the clip's name.
        labels: The class of each clip, and the splits, such as train and test. The pickle has these
            splits, and a split "all" with every clip.

    Raises:
        InputError: An npz file is damaged.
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
        # pyskl uses Python 3.7, which cannot read a later protocol.
        _PortablePickler(stream, protocol=4).dump(content)


class _PortablePickler(pickle.Pickler):
    """A pickler whose NumPy arrays can be loaded with NumPy 1 as well as with NumPy 2.

    A normal pickle from NumPy 2 refers to the module `numpy._core`, which most versions of NumPy 1
    do not have.
    """

    def reducer_override(self, value: Any) -> Any:
        """Pickle a NumPy array so that both NumPy 1 and NumPy 2 can load it.

        The pickle refers to the class `np.ndarray`, and not to one of NumPy's private modules.
        Other objects are pickled as usual.
        """
        if isinstance(value, np.ndarray):
            state = value.__reduce__()[2]
            return np.ndarray, (0,), state
        return NotImplemented
