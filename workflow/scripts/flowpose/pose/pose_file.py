"""The pose and the keypoints of a person in a sequence, and their files."""

from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Joints2D, Joints3D, Marks, Vectors, Weights
from flowpose.pose.skeletons import (
    FEET,
    HEIGHT_M,
    METRO_14,
    METRO_AND_NOSE,
    WITH_FEET,
    person_height,
)
from flowpose.pose.weak_perspective import Crop, WeakCamera
from flowpose.storage.provenance import Provenance
from flowpose.storage.stage_files import add, create, opened, read
from flowpose.video.frames_file import FramesHeader, add_header

# The parts of the body in which left and right may be exchanged, and their joints.
PARTS = {
    part: [i for i, joint in enumerate(METRO_14.joints) if joint[2:] in joints]
    for part, joints in (
        ("hips", ("hip",)),
        ("legs", ("knee", "ankle")),
        ("arms", ("shoulder", "elbow", "wrist")),
    )
}
# The arrays of a pose in its file: shape in each frame, axes, unit and joints.
_ARRAYS: dict[str, tuple[tuple[int | None, ...], str, str, tuple[str, ...]]] = {
    "joints_3d": ((14, 3), "frame joint xyz", "m", METRO_14.joints),
    "joints_2d": ((14, 2), "frame joint xy", "px", METRO_14.joints),
    "seen_2d": ((14, 2), "frame joint xy", "px", METRO_14.joints),
    "origin": ((3,), "frame xyz", "m", ()),
    "scored_2d": ((15, 3), "frame joint x_y_score", "", METRO_AND_NOSE.joints),
    "feet": ((4, 3), "frame joint xyz", "m", FEET),
    "confidence": ((None,), "frame joint", "", WITH_FEET.joints),
}


@dataclass(frozen=True)
class Pose:
    """The pose of a person in a sequence."""

    # METRO_14 joints, m, in the axes of the camera (x right, y down, z forward), relative to an
    # origin near the hips; NaN for joints that are never known.
    joints_3d: Joints3D
    origin: Vectors  # this origin in front of the camera, m
    joints_2d: Joints2D  # the same joints in the image, px of the frames
    # Frames without an estimate, in which the pose is interpolated. They are not scored.
    missing: tuple[int, ...] = ()
    seen_2d: Joints2D | None = None  # the detected joints, px (`with_detections`); None: not known
    # Whether the estimator has seen only a crop around the person, see `turned_toward`.
    of_crop: bool = False
    # Whether a network should correct the joints: if they are MediaPipe's, or if only 2D joints
    # were detected.
    rough_depth: bool = False
    weak_camera: WeakCamera | None = None  # METRO's camera, which `mode: reference` refines
    # METRO_AND_NOSE joints that `mode: reference` refines if there are only 2D joints: x and y, px,
    # and score; all 0 where not detected.
    scored_2d: Float[np.ndarray, "T 15 3"] | None = None
    # FEET, m, each relative to its ankle; None: they were not detected.
    feet: Float[np.ndarray, "T 4 3"] | None = None
    # Of the detections of the joints, and of the feet if there are any, 0 to 1; NaN for joints that
    # the detector does not have. None: not known.
    confidence: Float[np.ndarray, "T J"] | None = None

    @property
    def in_space(self) -> Joints3D:
        """The joints in front of the camera, m."""
        return self.joints_3d + self.origin[:, None]

    @property
    def estimated(self) -> Marks:
        """Which frames have an estimate."""
        return ~np.isin(np.arange(len(self.joints_3d)), self.missing)

    @property
    def px_per_m(self) -> Float[np.ndarray, "T"]:
        """The scale of the person in each frame, px per m."""
        across, seen = (
            points - np.nanmean(points, axis=1, keepdims=True)
            for points in (self.joints_3d[..., :2], self.joints_2d)
        )
        if np.isnan(across).all():
            return np.full(len(seen), person_height(self.joints_2d) / HEIGHT_M)
        return np.nansum(across * seen, axis=(1, 2)) / np.nansum(across**2, axis=(1, 2))

    def with_detections(self, detections: Joints2D, confidence: Weights) -> "Pose":
        """The same pose with `seen_2d`: from its joints at confidence 0 to the detections at 1."""
        away = np.where(
            (confidence > 0)[..., None], confidence[..., None] * (detections - self.joints_2d), 0
        )
        return replace(self, seen_2d=self.joints_2d + away)


@dataclass(frozen=True)
class Keypoints:
    """METRO_14 joints detected in the image."""

    joints_2d: Joints2D  # px of the frames; NaN where the detector has no such joint
    confidence: Weights  # 0 to 1; 0 where nothing was detected
    # x, y and confidence of FEET; None: the detector has found none.
    feet: Float[np.ndarray, "T 4 3"] | None = None

    def known(self) -> Joints2D:
        """The joints that were detected, px; NaN for the others."""
        return np.where(self.confidence[..., None] > 0, self.joints_2d, np.nan)

    def weights(self) -> Float[np.ndarray, "T 14"]:
        """1 for joints that were detected, else 0."""
        found = (self.confidence > 0) & np.isfinite(self.joints_2d).all(-1)
        return found.astype(np.float64)


@dataclass(frozen=True)
class Repairs:
    """The errors that were found."""

    # Whether left and right were exchanged in the detections of each frame, for each of PARTS.
    detections_exchanged: Bool[np.ndarray, "T 3"]
    pose_exchanged: Bool[np.ndarray, "T 3"]  # the same for the 3D pose
    # Detections that jumped to a wrong place; joints as after the exchange.
    masked: Bool[np.ndarray, "T 14"]

    @property
    def repaired(self) -> Marks:
        """Frames in which sides of the detections or of the pose were exchanged."""
        return (self.detections_exchanged | self.pose_exchanged).any(1)

    def summary(self) -> list[str]:
        """A line for each kind of error, with its frames."""
        lines = []
        exchanges = {"detections": self.detections_exchanged, "pose": self.pose_exchanged}
        for what, exchanged in exchanges.items():
            for part, column in zip(PARTS, exchanged.T, strict=True):
                if frames := np.flatnonzero(column).tolist():
                    lines.append(f"{what}: left and right {part} exchanged in frames {frames}")
        for joint, column in zip(METRO_14.joints, self.masked.T, strict=True):
            if frames := np.flatnonzero(column).tolist():
                lines.append(f"detections: {joint} jumps in frames {frames}, and is ignored there")
        return lines


@dataclass(frozen=True)
class Refined:
    """A refined pose, or the first estimate."""

    pose: Pose
    # Errors of the estimate and the detections that were repaired; None: not looked for.
    repairs: Repairs | None = None
    # The energy at the start and after each step; None: no energy was minimised.
    loss: Float[np.ndarray, "steps"] | None = None


def write_pose(
    path: Path | str, refined: Refined, provenance: Provenance, header: FramesHeader | None = None
) -> None:
    """Write pose_k.h5, with the header of frames.h5, which may be deleted."""
    pose, repairs = refined.pose, refined.repairs
    with create(path, provenance) as h5:
        for name, (_, axes, unit, joints) in _ARRAYS.items():
            if (array := getattr(pose, name)) is not None:
                add(h5, name, array, axes=axes, unit=unit, joints=joints[: array.shape[1]])
        add(h5, "estimated", pose.estimated, axes="frame")
        h5.attrs["of_crop"] = pose.of_crop
        h5.attrs["rough_depth"] = pose.rough_depth
        if pose.weak_camera is not None:
            parameters, crop = pose.weak_camera.parameters, pose.weak_camera.crop
            add(h5, "camera", parameters, axes="frame s_tx_ty", unit="1, m, m")
            crops = np.column_stack([crop.scale, crop.start])
            add(h5, "crop", crops, axes="frame scale_x_y", unit="1, px, px")
            h5["crop"].attrs["size_px"] = crop.size
        if header is not None:
            add_header(h5, header)
        if refined.loss is not None:
            add(h5, "loss", refined.loss, axes="step")
        if repairs is not None:
            add(h5, "repaired", repairs.repaired, axes="frame")
            for name in ("detections_exchanged", "pose_exchanged"):
                add(h5, name, getattr(repairs, name), axes=f"frame {'_'.join(PARTS)}")
            add(h5, "masked", repairs.masked, axes="frame joint", joints=METRO_14.joints)


def read_pose(path: Path | str) -> Pose:
    """Read pose_k.h5."""
    with opened(path) as h5:
        estimated, weak_camera = read(h5, "estimated", (None,)), None
        n = len(estimated)
        if "camera" in h5:
            crops = read(h5, "crop", (n, 3))
            crop = Crop(crops[:, 0], crops[:, 1:], int(h5["crop"].attrs["size_px"]))
            weak_camera = WeakCamera(read(h5, "camera", (n, 3)), crop)
        names = {"joints_3d", "origin", "joints_2d"} | (_ARRAYS.keys() & set(h5))
        return Pose(
            **{name: read(h5, name, (n, *_ARRAYS[name][0])) for name in sorted(names)},
            missing=tuple(np.flatnonzero(~estimated).tolist()),
            of_crop=bool(h5.attrs["of_crop"]),
            rough_depth=bool(h5.attrs["rough_depth"]),
            weak_camera=weak_camera,
        )


def read_repairs(path: Path | str) -> Repairs | None:
    """The repairs in pose_k.h5; None: it has none."""
    with opened(path) as h5:
        if "repaired" not in h5:
            return None
        names = ("detections_exchanged", "pose_exchanged", "masked")
        return Repairs(*(read(h5, name) for name in names))


def write_keypoints(path: Path | str, keypoints: Keypoints, provenance: Provenance) -> None:
    """Write keypoints.h5."""
    joints = METRO_14.joints
    with create(path, provenance) as h5:
        add(h5, "joints_2d", keypoints.joints_2d, axes="frame joint xy", unit="px", joints=joints)
        add(h5, "confidence", keypoints.confidence, axes="frame joint", joints=joints)
        if keypoints.feet is not None:
            axes = "frame joint x_y_confidence"
            add(h5, "feet", keypoints.feet, axes=axes, unit="px, px, 1", joints=FEET)


def read_keypoints(path: Path | str) -> Keypoints:
    """Read keypoints.h5."""
    with opened(path) as h5:
        joints_2d = read(h5, "joints_2d", (None, 14, 2))
        feet = read(h5, "feet", (len(joints_2d), 4, 3)) if "feet" in h5 else None
        return Keypoints(joints_2d, read(h5, "confidence", joints_2d.shape[:2]), feet)
