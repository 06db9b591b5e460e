"""Score the detection and tracking of people: `make results-wild TABLES=people`.

DAVIS and JHMDB label one main person per clip, the *performer*, with a mask or with joints. For
these clips, the score is how often a tracked pose lies on the performer. MOT15 labels all
pedestrians with boxes, and gets the standard tracking metrics.
"""

import tempfile
from itertools import combinations
from pathlib import Path
from typing import NamedTuple

import cv2
import numpy as np
from jaxtyping import Bool, Float, Int

from flowpose.geometry.frames import is_in_image
from flowpose.geometry.skeletons import METRO_14, MIRRORED, convert_joints
from flowpose.geometry.vectors import norm
from flowpose.types.people import People

N_LIMB_JOINTS = 12
# A pose is on a mask if this fraction of its joints in the image is within the margin of it.
_MIN_ON_MASK, _MASK_MARGIN_PX = 0.7, 6
# A pose with fewer joints in the image counts as if it had this many.
_MIN_JOINTS_IN_IMAGE = 4
# A pose is on labelled joints below this median distance, as a fraction of the person's size.
_MAX_LABEL_DISTANCE = 0.2
# Two tracks show the same person if their poses are this near, as a fraction of the person's size,
# in at least this many frames.
_MAX_DOUBLE_DISTANCE, _MIN_DOUBLE_FRAMES = 0.1, 3
# A pedestrian's box reaches beyond the joints by this fraction of their height.
_BOX_MARGIN = 0.075
# MOTChallenge's threshold for a match of two boxes.
_MIN_IOU = 0.5


class Poses(NamedTuple):
    """The 2D poses of all tracked people in a clip, with one row for each person in each frame.

    Attributes:
        frames: The index of each row's frame.
        numbers: The number of each row's track, counted from 1.
        joints: The `METRO_14` joints in pixels.
    """

    frames: Int[np.ndarray, "n"]
    numbers: Int[np.ndarray, "n"]
    joints: Float[np.ndarray, "n 14 2"]


def list_poses(people: People) -> Poses:
    """Convert the tracker's output to a flat list of 2D poses with the `METRO_14` joints."""
    joints = convert_joints(people.joints_2d, people.skeleton, METRO_14)
    return Poses(people.frames, people.numbers, joints)


def measure_size(joints: Float[np.ndarray, "n J 2"]) -> Float[np.ndarray, "n"]:
    """Measure the size of each 2D pose in pixels, as the longer side of its bounding box.

    This is the usual reference length for joint errors on JHMDB.
    """
    return np.ptp(joints, axis=1).max(1)


def is_on_mask(poses: Poses, masks: Bool[np.ndarray, "T H W"]) -> Bool[np.ndarray, "n"]:
    """Find the tracked poses that lie on the mask of the labelled person.

    A pose lies on the mask if at least 70 % of its joints inside the image are within 6 pixels of
    the mask.

    Args:
        poses: The tracked poses of a clip.
        masks: The labelled person's mask in each frame.

    Returns:
        One truth value for each row of `poses`.
    """
    kernel = np.ones((2 * _MASK_MARGIN_PX + 1,) * 2)
    widened = np.array([cv2.dilate(mask.astype(np.uint8), kernel) for mask in masks])
    size = masks.shape[2], masks.shape[1]
    in_image = is_in_image(poses.joints, size)
    pixels = np.rint(poses.joints).astype(int).clip(0, np.subtract(size, 1))
    on_mask = in_image & (widened[poses.frames[:, None], pixels[..., 1], pixels[..., 0]] > 0)
    return on_mask.sum(1) >= _MIN_ON_MASK * np.maximum(in_image.sum(1), _MIN_JOINTS_IN_IMAGE)


def is_on_joints(poses: Poses, labels: Float[np.ndarray, "T 12 2"]) -> Bool[np.ndarray, "n"]:
    """Find the tracked poses that match the joints of the labelled person.

    A pose matches if the median distance of its limb joints is below 20 % of the person's size.
    Left and right may be swapped.

    Args:
        poses: The tracked poses of a clip.
        labels: The labelled limb joints in each frame, in pixels.

    Returns:
        One truth value for each row of `poses`.
    """
    return _measure_distance(poses.joints, labels[poses.frames]) < _MAX_LABEL_DISTANCE


def _measure_distance(joints: np.ndarray, reference: np.ndarray) -> Float[np.ndarray, "n"]:
    """Measure the median distance between the limb joints of two sets of 2D poses, row by row.

    The distance is a fraction of the reference pose's size. It is also computed with left and right
    swapped, and the smaller value is returned.
    """
    reference = reference[:, :N_LIMB_JOINTS]
    both_ways = np.array([joints, joints[:, MIRRORED]])[:, :, :N_LIMB_JOINTS]
    return np.median(norm(both_ways - reference), axis=-1).min(0) / measure_size(reference)


def count_doubled_tracks(poses: Poses) -> int:
    """Count the duplicate tracks, which follow a person who has another track at the same time.

    A track is a duplicate if, in at least three frames, its pose nearly coincides with that of a
    track with a lower number.
    """
    doubled = set()
    for one, other in combinations(np.unique(poses.numbers), 2):
        is_one, is_other = poses.numbers == one, poses.numbers == other
        common = np.isin(poses.frames, np.intersect1d(poses.frames[is_one], poses.frames[is_other]))
        distance = _measure_distance(poses.joints[is_other & common], poses.joints[is_one & common])
        if (distance < _MAX_DOUBLE_DISTANCE).sum() >= _MIN_DOUBLE_FRAMES:
            doubled.add(other)
    return len(doubled)


def score_performer(poses: Poses, is_on: Bool[np.ndarray, "n"], n_frames: int) -> dict[str, float]:
    """Score how well the tracker finds the one labelled person of a clip.

    Args:
        poses: The tracked poses of the clip.
        is_on: Whether each row of `poses` lies on the labelled person.
        n_frames: The length of the clip.

    Returns:
        The percentage of frames in which track 1 (`person_1`) or any track (`anybody`) lies on the
        labelled person, and the number of tracks that never do (`unmatched_tracks`).
    """
    return {
        "person_1": 100 * (is_on & (poses.numbers == 1)).sum() / n_frames,
        "anybody": 100 * len(set(poses.frames[is_on])) / n_frames,
        "unmatched_tracks": len(set(poses.numbers) - set(poses.numbers[is_on])),
    }


def score_pedestrians(poses: Poses, folder: Path, n_frames: int) -> dict[str, float]:
    """Score the tracks of a MOT15 clip with TrackEval, using the bounding boxes of the poses.

    Args:
        poses: The tracked poses of the clip.
        folder: The clip's folder, with the labelled boxes in gt.txt.
        n_frames: The length of the clip.

    Returns:
        The `recall`, `precision` and `idf1` in percent, and the number of tracks that never match a
        labelled box (`unmatched_tracks`).
    """
    import trackeval

    quiet = {"PRINT_CONFIG": False}
    with tempfile.TemporaryDirectory() as results:
        (file := Path(results, "flowpose/data", f"{folder.name}.txt")).parent.mkdir(parents=True)
        np.savetxt(file, _format_for_mot(poses), "%g", delimiter=",")
        layout = {
            # Later benchmarks have classes, which these labels lack.
            "BENCHMARK": "MOT15",
            "GT_FOLDER": str(folder),
            "GT_LOC_FORMAT": "{gt_folder}/gt.txt",
            "TRACKERS_FOLDER": results,
            "SKIP_SPLIT_FOL": True,
            "SEQ_INFO": {folder.name: n_frames},
        }
        dataset = trackeval.datasets.MotChallenge2DBox(layout | quiet)
        raw = dataset.get_raw_seq_data("flowpose", folder.name)
    data = dataset.get_preprocessed_seq_data(raw, "pedestrian")
    clear = trackeval.metrics.CLEAR(quiet | {"THRESHOLD": _MIN_IOU}).eval_sequence(data)
    identity = trackeval.metrics.Identity(quiet | {"THRESHOLD": _MIN_IOU}).eval_sequence(data)
    matched = set()
    for tracks, overlaps in zip(data["tracker_ids"], data["similarity_scores"], strict=True):
        matched.update(tracks[(overlaps >= _MIN_IOU).any(0)])
    return {
        "recall": 100 * clear["CLR_Re"],
        "precision": 100 * clear["CLR_Pr"],
        "idf1": 100 * identity["IDF1"],
        "unmatched_tracks": data["num_tracker_ids"] - len(matched),
    }


def _format_for_mot(poses: Poses) -> Float[np.ndarray, "n 7"]:
    """Convert poses to MOTChallenge's rows: frame, track, left, top, width, height and score.

    Each box encloses the joints with a margin. Frames and pixels are counted from 1.
    """
    extent = np.ptp(poses.joints, axis=1)
    margin = _BOX_MARGIN * extent[:, 1:]
    corner, size = poses.joints.min(1) - margin + 1, extent + 2 * margin
    return np.column_stack([poses.frames + 1, poses.numbers, corner, size, np.ones(len(size))])
