"""Reading a folder of motion capture, such as resources/mocap/feet."""

import csv
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import numpy as np

from flowpose.geometry.skeletons import WITH_FEET

# The joints of the files of motion capture.
_FILE_JOINTS = (*WITH_FEET.joints[:14], "r_heel", "l_heel", "r_toe", "l_toe")


class Recording(NamedTuple):
    """A clip of motion capture. Its joints are WITH_FEET in m with y up, at 30 Hz."""

    name: str
    activity: str
    joints: np.ndarray


def read_recordings(folder: Path, split: str) -> Iterator[Recording]:
    """Read the motion capture of some people from a folder like resources/mocap/feet.

    `split` is "training", "validation" for the people on whom limits were chosen, or "test".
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
    """Convert joints (T, 18, 3) in mm, ordered as in resources/mocap, to WITH_FEET in m."""
    order = [_FILE_JOINTS.index(joint) for joint in WITH_FEET.joints]
    return np.ascontiguousarray(array[:, order] / 1000)


def _get_split(person: str) -> str:
    """Return to which part of the data a person belongs."""
    if person.startswith("prmd"):
        return "validation" if int(person[-2:]) % 2 else "test"
    return {"3": "validation", "5": "test", "7": "test"}.get(person[-1], "training")
