"""The landmarks of one person, those of everybody in a video, and people.h5."""

from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np
from jaxtyping import Float, Int

from flowpose.arrays import Indices, Size, VideoTimes
from flowpose.pose.estimates import Detections, Joints
from flowpose.pose.skeletons import HIPS, MEDIAPIPE_33, METRO_14, Skeleton, convert, sources
from flowpose.storage import stage_files
from flowpose.storage.provenance import Provenance

# If the middle of the hips is within this distance of the origin, m, it counts as the origin. This
# is half the width of a child's hips.
_HIPS_OFF_M = 0.03


@dataclass(frozen=True)
class Landmarks:
    """The landmarks of one person in F frames of a video."""

    # In video px, pixel centres at whole numbers; NaN where nothing was seen.
    joints_2d: Float[np.ndarray, "F J 2"]
    # In m, x right, y down, z forward, any origin; NaN in frames without a person.
    joints_3d: Float[np.ndarray, "F J 3"]
    confidence: Float[np.ndarray, "F J"]  # 0 to 1; 0 where nothing was seen
    skeleton: Skeleton
    image_size: Size | None  # width and height of the video, px; None: not known
    from_mediapipe: bool = False  # whether MediaPipe has estimated them
    # Their numbers among the `n_frames` of the video; None: they are all of its frames.
    frames: Int[np.ndarray, "F"] | None = None
    n_frames: int | None = None

    def detections(self, source: str) -> Detections:
        """The 2D joints; `source` is the file and the field, for messages."""
        return Detections(
            source=source,
            frames=np.arange(len(self.joints_2d)) if self.frames is None else self.frames,
            points=self.joints_2d,
            confidence=np.nan_to_num(self.confidence),
            skeleton=self.skeleton,
            n_frames=self.n_frames or len(self.joints_2d),
            image_size=self.image_size,
        )

    def joints(self, source: str) -> Joints:
        """The 3D joints, without a camera, of the frames in which the person was found.

        In these frames, at least one joint that METRO_14 needs is known in 3D, and one in 2D.
        """
        detections = self.detections(source)
        points, seen = self._estimated(), detections.found
        used = sorted({joint for parts in sources(self.skeleton, METRO_14) for joint in parts})
        known = np.isfinite(points[:, used]).all(-1).any(1) & seen[:, used].any(1)
        return Joints(
            source=source,
            frames=detections.frames[known],
            points=points[known],
            picture=np.where(seen[..., None], self.joints_2d, np.nan)[known],
            of_crop=self.from_mediapipe,
            rough_depth=self.from_mediapipe,
            skeleton=self.skeleton,
            n_frames=detections.n_frames,
            image_size=self.image_size,
        )

    def _estimated(self) -> Float[np.ndarray, "F J 3"]:
        """The 3D joints, with NaN for zeros that mean "not estimated".

        A single joint may be the true origin: it is zero in every frame with a person, while the
        other joints and the middle of the hips are not.
        """
        zero = (self.joints_3d == 0).all(-1)
        person = (np.isfinite(self.joints_3d).all(-1) & ~zero).any(1)
        origin = zero[person].all(0)
        hips = convert(self.joints_3d[person], self.skeleton, METRO_14)[:, HIPS].mean(1)
        far = np.linalg.norm(hips, axis=-1) > _HIPS_OFF_M
        if origin.sum() == 1 and far.mean() > 0.5:
            zero &= ~origin
        return np.where(zero[..., None], np.nan, self.joints_3d)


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

    def landmarks(self) -> Landmarks:
        """The landmarks, if these are of one person."""
        return Landmarks(
            joints_2d=self.joints_2d,
            joints_3d=self.joints_3d,
            confidence=self.confidence,
            frames=self.frames,
            n_frames=len(self.times),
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
    """Read people.h5; raises an InputError if it is missing, damaged, or has another format."""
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
