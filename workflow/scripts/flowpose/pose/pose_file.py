"""The pose and the keypoints of a person in a sequence, and their files."""

from dataclasses import dataclass, replace

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import File, Joints2D, Joints3D, Marks, Values, Vectors, Weights
from flowpose.pose import skeletons
from flowpose.pose.camera import Camera
from flowpose.pose.geometry import centred, is_known, only
from flowpose.pose.skeletons import ANKLE_OF, FEET, METRO_14, METRO_AND_NOSE, PARTS, WITH_FEET
from flowpose.pose.weak_perspective import Crop, WeakCamera
from flowpose.storage.provenance import Provenance
from flowpose.storage.stage_files import add, add_joints, create, opened, read, read_fields
from flowpose.video.frames_file import FramesHeader, add_header


@dataclass(frozen=True)
class Pose:
    """The pose of a person in a sequence."""

    joints_3d: Joints3D  # relative to `origin`; NaN for joints that are never known
    origin: Vectors  # a point near the hips, in front of the camera
    joints_2d: Joints2D  # the same joints in the image
    missing: tuple[int, ...] = ()  # frames without an estimate: interpolated, and not scored
    seen_2d: Joints2D | None = None  # see `with_detections`
    of_crop: bool = False  # whether the estimator has seen only a crop (`turned_toward`)
    rough_depth: bool = False  # whether the joints are MediaPipe's, or were detected only in 2D
    weak_camera: WeakCamera | None = None  # METRO's, which `mode: paper` refines
    # What it refines without a 3D pose: x, y and score of METRO_AND_NOSE; 0 where not detected.
    scored_2d: Float[np.ndarray, "T 15 3"] | None = None
    feet: Float[np.ndarray, "T 4 3"] | None = None  # FEET, each relative to its ankle
    # Of the detected joints and feet, 0 to 1; NaN for those that the detector does not have.
    confidence: Float[np.ndarray, "T J"] | None = None

    @property
    def in_space(self) -> Joints3D:
        """The joints in front of the camera."""
        return self.joints_3d + self.origin[:, None]

    @property
    def estimated(self) -> Marks:
        """Which frames have an estimate."""
        return ~np.isin(np.arange(len(self.joints_3d)), self.missing)

    @property
    def px_per_m(self) -> Float[np.ndarray, "T"]:
        """The scale of the person in each frame."""
        across, seen = centred(self.joints_3d[..., :2], 1), centred(self.joints_2d, 1)
        return np.nansum(across * seen, axis=(1, 2)) / np.nansum(across**2, axis=(1, 2))

    def with_detections(self, detections: Joints2D, confidence: Weights) -> "Pose":
        """The same pose with `seen_2d`: from its joints at confidence 0 to the detections at 1."""
        away = np.nan_to_num(confidence[..., None] * (detections - self.joints_2d))
        return replace(self, seen_2d=self.joints_2d + away)

    def moved_to(self, joints: Joints3D, origin: Vectors, camera: Camera) -> "Pose":
        """The pose with other joints. Those that were never detected stay unknown."""
        joints = only(joints, is_known(self.joints_3d))
        pixels = camera.project(joints + origin[:, None])
        return replace(self, joints_3d=joints, origin=origin, joints_2d=pixels)


@dataclass(frozen=True)
class Repairs:
    """The errors that were found: in which PARTS left and right were exchanged, and jumps."""

    detections_exchanged: Bool[np.ndarray, "T 3"]
    pose_exchanged: Bool[np.ndarray, "T 3"]
    masked: Bool[np.ndarray, "T 14"]  # detections that jumped; joints as after the exchange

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
        return is_known(self.known()).astype(np.float64)

    def repaired(self, repairs: Repairs | None) -> "Keypoints":
        """With left and right exchanged back, and without the detections that jump."""
        if repairs is None:
            return self
        exchanged, feet = repairs.detections_exchanged, self.feet
        if feet is not None:
            # A foot goes with its ankle.
            feet = np.where(exchanged[:, 1, None, None], np.roll(feet, 2, axis=1), feet)
            feet[repairs.masked[:, ANKLE_OF], 2] = 0
        at = np.arange(len(exchanged))[:, None], skeletons.orders_of(exchanged)
        return Keypoints(self.joints_2d[at], self.confidence[at] * ~repairs.masked, feet)


@dataclass(frozen=True)
class Refined:
    """A refined pose, or the first estimate."""

    pose: Pose
    repairs: Repairs | None = None  # None: errors were not looked for
    loss: Values | None = None  # the energy at the start and after each step


def write_pose(
    path: File, refined: Refined, provenance: Provenance, header: FramesHeader | None = None
) -> None:
    """Write pose_k.h5, with the header of frames.h5, which may be deleted."""
    pose, repairs = refined.pose, refined.repairs
    with create(path, provenance) as h5:
        for name in ("joints_3d", "joints_2d", "seen_2d", "feet", "confidence"):
            if (array := getattr(pose, name)) is not None:
                joints = FEET if name == "feet" else WITH_FEET.joints[: array.shape[1]]
                add_joints(h5, name, array, joints)
        add(h5, "origin", pose.origin, axes="frame xyz", unit="m")
        add(h5, "estimated", pose.estimated, axes="frame")
        h5.attrs.update(of_crop=pose.of_crop, rough_depth=pose.rough_depth)
        if (scored := pose.scored_2d) is not None:
            add(h5, "scored_2d", scored, axes="frame joint x_y_score", joints=METRO_AND_NOSE.joints)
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


def read_pose(path: File) -> Pose:
    """Read pose_k.h5."""
    with opened(path) as h5:
        missing, weak_camera = tuple(np.flatnonzero(~read(h5, "estimated")).tolist()), None
        if "camera" in h5:
            crops, size = read(h5, "crop"), int(h5["crop"].attrs["size_px"])
            weak_camera = WeakCamera(read(h5, "camera"), Crop(crops[:, 0], crops[:, 1:], size))
        flags = {name: bool(h5.attrs[name]) for name in ("of_crop", "rough_depth")}
        return read_fields(h5, Pose, missing=missing, weak_camera=weak_camera, **flags)


def read_repairs(path: File) -> Repairs | None:
    """The repairs in pose_k.h5; None: it has none."""
    with opened(path) as h5:
        return read_fields(h5, Repairs) if "repaired" in h5 else None


def write_keypoints(path: File, keypoints: Keypoints, provenance: Provenance) -> None:
    """Write keypoints.h5."""
    with create(path, provenance) as h5:
        add_joints(h5, "joints_2d", keypoints.joints_2d, METRO_14.joints)
        add_joints(h5, "confidence", keypoints.confidence, METRO_14.joints)
        if keypoints.feet is not None:
            axes = "frame joint x_y_confidence"
            add(h5, "feet", keypoints.feet, axes=axes, unit="px, px, 1", joints=FEET)


def read_keypoints(path: File) -> Keypoints:
    """Read keypoints.h5."""
    with opened(path) as h5:
        return read_fields(h5, Keypoints)
