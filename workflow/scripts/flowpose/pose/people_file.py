"""Everybody in a video, and their file."""

from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np
from jaxtyping import Float, Int

from flowpose.pose.landmarks import Landmarks
from flowpose.pose.skeletons import MEDIAPIPE_33, Skeleton
from flowpose.storage import stage_files
from flowpose.storage.provenance import Provenance


@dataclass(frozen=True)
class People:
    """Everybody in a video, with a row for each person in each frame searched.

    Attributes:
        frames: number of the frame in the video, ascending.
        numbers: which person it is, from 1. People who are larger in the image, or visible for
            longer, have smaller numbers. People who leave and return get a new number.
        joints_2d: (n, J, 2) video px, pixel centres at whole numbers.
        joints_3d: (n, J, 3) m, from the middle of the hips; x right, y down, z forward.
        confidence: (n, J) 0 to 1; 0 where somebody else is in front.
        skeleton: the J joints.
        times: when each frame of the video is shown, s.
        image_size: width and height of the video, px.
        estimator: its name, version and licence.
    """

    frames: Int[np.ndarray, "n"]
    numbers: Int[np.ndarray, "n"]
    joints_2d: Float[np.ndarray, "n J 2"]
    joints_3d: Float[np.ndarray, "n J 3"]
    confidence: Float[np.ndarray, "n J"]
    skeleton: Skeleton
    times: Float[np.ndarray, "F"]
    image_size: tuple[int, int]
    estimator: str

    def of(self, number: int) -> "People":
        """One person only."""
        rows = self.numbers == number
        arrays = ("frames", "numbers", "joints_2d", "joints_3d", "confidence")
        return replace(self, **{name: getattr(self, name)[rows] for name in arrays})

    def landmarks(self) -> Landmarks:
        """The landmarks of one person in all frames; NaN, with confidence 0, where not seen."""

        def everywhere(rows: Float[np.ndarray, "n *shape"]) -> Float[np.ndarray, "F *shape"]:
            filled = np.full((len(self.times), *rows.shape[1:]), np.nan, rows.dtype)
            filled[self.frames] = rows
            return filled

        return Landmarks(
            joints_2d=everywhere(self.joints_2d),
            joints_3d=everywhere(self.joints_3d),
            confidence=np.nan_to_num(everywhere(self.confidence)),
            skeleton=self.skeleton,
            image_size=self.image_size,
            from_mediapipe=self.skeleton.joints == MEDIAPIPE_33.joints,
        )


def write_people(path: Path | str, people: People, provenance: Provenance) -> None:
    """Write people.h5."""
    joints = people.skeleton.joints
    with stage_files.create(path, provenance) as h5:
        stage_files.add(h5, "frame", people.frames, axes="row")
        stage_files.add(h5, "person", people.numbers, axes="row")
        for name, axis, unit in (("joints_2d", "xy", "px"), ("joints_3d", "xyz", "m")):
            points = getattr(people, name)
            stage_files.add(h5, name, points, axes=f"row joint {axis}", unit=unit, joints=joints)
        stage_files.add(h5, "confidence", people.confidence, axes="row joint", joints=joints)
        stage_files.add(h5, "time", people.times, axes="frame", unit="s")
        stage_files.set_text(h5, "estimator", people.estimator)
        h5.attrs["video_size_px"] = people.image_size


def read_people(path: Path | str) -> People:
    """Read people.h5.

    Raises:
        InputError: it is missing, damaged, or has another format.
    """
    with stage_files.opened(path) as h5:
        joints_2d = stage_files.read(h5, "joints_2d", (None, None, 2))
        n, n_joints, _ = joints_2d.shape
        width, height = map(int, h5.attrs["video_size_px"])
        return People(
            stage_files.read(h5, "frame", (n,)),
            stage_files.read(h5, "person", (n,)),
            joints_2d,
            stage_files.read(h5, "joints_3d", (n, n_joints, 3)),
            stage_files.read(h5, "confidence", (n, n_joints)),
            Skeleton.with_middles("landmarks", stage_files.joint_names(h5, "joints_2d")),
            stage_files.read(h5, "time", (None,)),
            (width, height),
            stage_files.text(h5, "estimator"),
        )
