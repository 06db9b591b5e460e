"""Read a folder of motion capture, such as resources/mocap/feet, for the `check_*` benchmarks.

The folder has npz files with the joints of each clip, and an index.tsv that gives each clip's
person, activity and file.
"""

import csv
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import numpy as np

from flowpose.geometry.skeletons import WITH_FEET

SPLITS = "training", "validation", "test"
# The order of the joints in the files of motion capture.
_FILE_JOINTS = (*WITH_FEET.joints[:14], "r_heel", "l_heel", "r_toe", "l_toe")


class Recording(NamedTuple):
    """One clip of motion capture.

    Attributes:
        name: The name of the clip in index.tsv.
        activity: What the person does, such as "walking".
        joints: The `WITH_FEET` joints at 30 Hz, in metres with y up, shape (T, 18, 3).
    """

    name: str
    activity: str
    joints: np.ndarray


def read_recordings(folder: Path, split: str) -> Iterator[Recording]:
    """Read the motion capture clips of the training, validation or test people from a folder.

    Args:
        folder: A folder with an index.tsv and npz files, such as resources/mocap/feet.
        split: "training", "validation" or "test". The validation people are those on whom
            flowpose's thresholds were chosen.

    Yields:
        The clips of these people, in the order of the index.
    """
    with (folder / "index.tsv").open() as file:
        rows = list(csv.DictReader(file, delimiter="\t"))
    files = {name: np.load(folder / name) for name in {row["file"] for row in rows}}
    for row in rows:
        if _get_split(row["person"]) == split:
            yield Recording(
                row["clip"], row["activity"], _to_joints(files[row["file"]][row["clip"]])
            )


def _to_joints(array: np.ndarray) -> np.ndarray:
    """Convert stored motion capture, shape (T, 18, 3) in mm, to the `WITH_FEET` order in metres."""
    order = [_FILE_JOINTS.index(joint) for joint in WITH_FEET.joints]
    return np.ascontiguousarray(array[:, order] / 1000)


def _get_split(person: str) -> str:
    """Assign a person to "training", "validation" or "test", by the last digits of their ID."""
    if person.startswith("prmd"):
        return "validation" if int(person[-2:]) % 2 else "test"
    return {"3": "validation", "5": "test", "7": "test"}.get(person[-1], "training")
