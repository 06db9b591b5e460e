"""The pose of a person in a sequence, and its file."""

from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np
from jaxtyping import Bool, Float

from flowpose.pose.skeletons import (
    FEET,
    HEIGHT_M,
    METRO_14,
    METRO_AND_NOSE,
    WITH_FEET,
    person_height,
)
from flowpose.pose.weak_perspective import Crop, WeakCamera
from flowpose.storage import stage_files
from flowpose.storage.provenance import Provenance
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


@dataclass(frozen=True)
class Repairs:
    """The errors that were found.

    Attributes:
        detections_exchanged: whether left and right were exchanged in the detections of each frame,
            for each of PARTS.
        pose_exchanged: the same for the 3D pose.
        masked: detections that jumped to a wrong place; joints as after the exchange.
    """

    detections_exchanged: Bool[np.ndarray, "T 3"]
    pose_exchanged: Bool[np.ndarray, "T 3"]
    masked: Bool[np.ndarray, "T 14"]

    @property
    def repaired(self) -> Bool[np.ndarray, "T"]:
        """Frames in which sides of the detections or of the pose were exchanged."""
        return (self.detections_exchanged | self.pose_exchanged).any(1)

    def summary(self) -> list[str]:
        """A line for each kind of error, with its frames."""
        lines = []
        for what, exchanged in (
            ("detections", self.detections_exchanged),
            ("pose", self.pose_exchanged),
        ):
            for part, column in zip(PARTS, exchanged.T, strict=True):
                if column.any():
                    frames = np.flatnonzero(column).tolist()
                    lines.append(f"{what}: left and right {part} exchanged in frames {frames}")
        for joint, column in zip(METRO_14.joints, self.masked.T, strict=True):
            if column.any():
                frames = np.flatnonzero(column).tolist()
                lines.append(f"detections: {joint} jumps in frames {frames}, and is ignored there")
        return lines


@dataclass(frozen=True)
class Pose:
    """The pose of a person in a sequence.

    Attributes:
        joints_3d: METRO_14 joints, m, in the axes of the camera (x right, y down, z forward),
            relative to an origin near the hips; NaN for joints that are never known.
        origin: this origin in front of the camera, m.
        joints_2d: the same joints in the image, px of the frames.
        missing: frames without an estimate, in which the pose is interpolated. They are not scored.
        seen_2d: the detected joints, px (`with_detections`); None: not known.
        of_crop: whether the estimator has seen only a crop around the person, see `turned_toward`.
        rough_depth: whether a network should correct the joints: if they are MediaPipe's, or if
            only 2D joints were detected.
        weak_camera: METRO's camera, which `mode: reference` refines.
        scored_2d: METRO_AND_NOSE joints that `mode: reference` refines if there are only 2D joints:
            x and y, px, and score; all 0 where not detected.
        feet: FEET, m, each relative to its ankle; None: they were not detected.
        confidence: of the detections of the joints, and of the feet if there are any, 0 to 1; NaN
            for joints that the detector does not have. None: not known.
    """

    joints_3d: Float[np.ndarray, "T 14 3"]
    origin: Float[np.ndarray, "T 3"]
    joints_2d: Float[np.ndarray, "T 14 2"]
    missing: tuple[int, ...] = ()
    seen_2d: Float[np.ndarray, "T 14 2"] | None = None
    of_crop: bool = False
    rough_depth: bool = False
    weak_camera: WeakCamera | None = None
    scored_2d: Float[np.ndarray, "T 15 3"] | None = None
    feet: Float[np.ndarray, "T 4 3"] | None = None
    confidence: Float[np.ndarray, "T J"] | None = None

    @property
    def in_space(self) -> Float[np.ndarray, "T 14 3"]:
        """The joints in front of the camera, m."""
        return self.joints_3d + self.origin[:, None]

    @property
    def estimated(self) -> Bool[np.ndarray, "T"]:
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

    def with_detections(
        self, detections: Float[np.ndarray, "T 14 2"], confidence: Float[np.ndarray, "T 14"]
    ) -> "Pose":
        """The same pose with `seen_2d`.

        With a confidence of 1, it is the detection; with 0, the joint of the pose; otherwise in
        between.
        """
        away = np.where(
            (confidence > 0)[..., None], confidence[..., None] * (detections - self.joints_2d), 0
        )
        return replace(self, seen_2d=self.joints_2d + away)


@dataclass(frozen=True)
class Refined:
    """A refined pose, or the first estimate.

    Attributes:
        repairs: errors of the estimate and the detections that were repaired; None: not looked for.
        loss: the energy at the start and after each step; None: no energy was minimised.
    """

    pose: Pose
    repairs: Repairs | None = None
    loss: Float[np.ndarray, "steps"] | None = None


def write_pose(
    path: Path | str, refined: Refined, provenance: Provenance, header: FramesHeader | None = None
) -> None:
    """Write pose_k.h5.

    Args:
        header: the header of frames.h5, which may be deleted.
    """
    pose, repairs, joints = refined.pose, refined.repairs, METRO_14.joints
    with stage_files.create(path, provenance) as h5:
        for name, unit in (("joints_3d", "m"), ("joints_2d", "px"), ("seen_2d", "px")):
            if (points := getattr(pose, name)) is not None:
                axes = "frame joint xyz"[: 12 + points.shape[-1]]
                stage_files.add(h5, name, points, axes=axes, unit=unit, joints=joints)
        stage_files.add(h5, "origin", pose.origin, axes="frame xyz", unit="m")
        stage_files.add(h5, "estimated", pose.estimated, axes="frame")
        h5.attrs["of_crop"] = pose.of_crop
        h5.attrs["rough_depth"] = pose.rough_depth
        if pose.weak_camera is not None:
            parameters, crop = pose.weak_camera.parameters, pose.weak_camera.crop
            stage_files.add(h5, "camera", parameters, axes="frame s_tx_ty", unit="1, m, m")
            stage_files.add(h5, "crop", crop.as_array(), axes="frame scale_x_y", unit="1, px, px")
            h5["crop"].attrs["size_px"] = crop.size
        if pose.scored_2d is not None:
            names = METRO_AND_NOSE.joints
            stage_files.add(
                h5, "scored_2d", pose.scored_2d, axes="frame joint x_y_score", joints=names
            )
        if pose.feet is not None:
            stage_files.add(h5, "feet", pose.feet, axes="frame joint xyz", unit="m", joints=FEET)
        if pose.confidence is not None:
            names = WITH_FEET.joints[: pose.confidence.shape[1]]
            stage_files.add(h5, "confidence", pose.confidence, axes="frame joint", joints=names)
        if header is not None:
            add_header(h5, header)
        if refined.loss is not None:
            stage_files.add(h5, "loss", refined.loss, axes="step")
        if repairs is not None:
            stage_files.add(h5, "repaired", repairs.repaired, axes="frame")
            for name in ("detections_exchanged", "pose_exchanged"):
                parts = "_".join(PARTS)
                stage_files.add(h5, name, getattr(repairs, name), axes=f"frame {parts}")
            stage_files.add(h5, "masked", repairs.masked, axes="frame joint", joints=joints)


def read_pose(path: Path | str) -> Pose:
    """Read pose_k.h5."""
    with stage_files.opened(path) as h5:
        joints = stage_files.read(h5, "joints_3d", (None, 14, 3))
        n, weak_camera = len(joints), None
        if "camera" in h5:
            size = int(h5["crop"].attrs["size_px"])
            crop = Crop.from_array(stage_files.read(h5, "crop", (n, 3)), size)
            weak_camera = WeakCamera(stage_files.read(h5, "camera", (n, 3)), crop)
        return Pose(
            joints,
            stage_files.read(h5, "origin", (n, 3)),
            stage_files.read(h5, "joints_2d", (n, 14, 2)),
            tuple(np.flatnonzero(~stage_files.read(h5, "estimated", (n,))).tolist()),
            stage_files.read(h5, "seen_2d", (n, 14, 2)) if "seen_2d" in h5 else None,
            bool(h5.attrs["of_crop"]),
            bool(h5.attrs["rough_depth"]),
            weak_camera,
            stage_files.read(h5, "scored_2d", (n, 15, 3)) if "scored_2d" in h5 else None,
            stage_files.read(h5, "feet", (n, 4, 3)) if "feet" in h5 else None,
            stage_files.read(h5, "confidence", (n, None)) if "confidence" in h5 else None,
        )


def read_repairs(path: Path | str) -> Repairs | None:
    """The repairs in pose_k.h5; None: it has none."""
    with stage_files.opened(path) as h5:
        if "repaired" not in h5:
            return None
        names = ("detections_exchanged", "pose_exchanged", "masked")
        return Repairs(*(stage_files.read(h5, name) for name in names))


@dataclass(frozen=True)
class Keypoints:
    """METRO_14 joints detected in the image.

    Attributes:
        joints_2d: (T, 14, 2) px of the frames; NaN where the detector has no such joint.
        confidence: (T, 14) 0 to 1; 0 where nothing was detected.
        feet: (T, 4, 3) x, y and confidence of FEET; None: the detector has found none.
    """

    joints_2d: Float[np.ndarray, "T 14 2"]
    confidence: Float[np.ndarray, "T 14"]
    feet: Float[np.ndarray, "T 4 3"] | None = None

    def known(self) -> Float[np.ndarray, "T 14 2"]:
        """The joints that were detected, px; NaN for the others."""
        return np.where(self.confidence[..., None] > 0, self.joints_2d, np.nan)

    def weights(self) -> Float[np.ndarray, "T 14"]:
        """1 for joints that were detected, else 0."""
        found = (self.confidence > 0) & np.isfinite(self.joints_2d).all(-1)
        return found.astype(np.float64)


def write_keypoints(path: Path | str, keypoints: Keypoints, provenance: Provenance) -> None:
    """Write keypoints.h5."""
    joints = METRO_14.joints
    with stage_files.create(path, provenance) as h5:
        stage_files.add(
            h5, "joints_2d", keypoints.joints_2d, axes="frame joint xy", unit="px", joints=joints
        )
        stage_files.add(h5, "confidence", keypoints.confidence, axes="frame joint", joints=joints)
        if keypoints.feet is not None:
            axes = "frame joint x_y_confidence"
            stage_files.add(h5, "feet", keypoints.feet, axes=axes, unit="px, px, 1", joints=FEET)


def read_keypoints(path: Path | str) -> Keypoints:
    """Read keypoints.h5."""
    with stage_files.opened(path) as h5:
        joints_2d = stage_files.read(h5, "joints_2d", (None, 14, 2))
        feet = stage_files.read(h5, "feet", (len(joints_2d), 4, 3)) if "feet" in h5 else None
        return Keypoints(joints_2d, stage_files.read(h5, "confidence", joints_2d.shape[:2]), feet)
