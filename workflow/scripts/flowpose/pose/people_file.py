"""Everybody in a video, and people.h5."""

from dataclasses import dataclass, replace
from typing import Any

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, Indices, Size, VideoTimes
from flowpose.pose.skeletons import Skeleton
from flowpose.storage import stage_files
from flowpose.storage.provenance import Provenance
from flowpose.storage.stage_files import read, read_fields, text


@dataclass(frozen=True)
class People:
    """Everybody in a video, with a row for each person in each frame that is used."""

    frames: Indices  # number of the frame in the video, ascending
    # Which person it is, from 1. People who are larger in the image, or visible for longer, have
    # smaller numbers. People who leave and return get a new number.
    numbers: Indices
    joints_2d: Float[np.ndarray, "n J 2"]  # video px, pixel centres at whole numbers
    # In m, from the middle of the hips; x right, y down, z forward.
    joints_3d: Float[np.ndarray, "n J 3"]
    confidence: Float[np.ndarray, "n J"]  # 0 to 1; 0 where somebody else is in front
    skeleton: Skeleton
    times: VideoTimes  # when each frame of the video is shown, s
    image_size: Size  # width and height of the video, px
    estimator: str  # its name, version and licence

    def of(self, number: int) -> "People":
        """One person only."""
        rows = self.numbers == number
        arrays = ("frames", "numbers", "joints_2d", "joints_3d", "confidence")
        return replace(self, **{name: getattr(self, name)[rows] for name in arrays})


def write_people(path: File, people: People, provenance: Provenance) -> None:
    """Write people.h5."""
    with stage_files.create(path, provenance) as h5:
        stage_files.add(h5, "frame", people.frames, axes="row")
        stage_files.add(h5, "person", people.numbers, axes="row")
        for name in ("joints_2d", "joints_3d", "confidence"):
            stage_files.add_joints(h5, name, getattr(people, name), people.skeleton.joints, "row")
        stage_files.add(h5, "time", people.times, axes="frame", unit="s")
        stage_files.set_text(h5, "estimator", people.estimator)
        h5.attrs["video_size_px"] = people.image_size


def read_people(path: File) -> People:
    """Read people.h5; raises an InputError if it is missing, damaged, or has another format."""
    with stage_files.opened(path) as h5:
        rest: dict[str, Any] = {"frames": read(h5, "frame"), "numbers": read(h5, "person")}
        rest |= {"times": read(h5, "time"), "image_size": tuple(h5.attrs["video_size_px"].tolist())}
        skeleton = Skeleton.with_middles(stage_files.joint_names(h5, "joints_2d"))
        return read_fields(h5, People, **rest, skeleton=skeleton, estimator=text(h5, "estimator"))
