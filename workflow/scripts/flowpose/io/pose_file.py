"""The pose and the keypoints of a person in a sequence, and their files."""

import numpy as np

from flowpose.arrays import File
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.skeletons import FEET, METRO_14, METRO_AND_NOSE, WITH_FEET
from flowpose.geometry.weak_perspective import Crop, WeakCamera
from flowpose.io.frames_file import add_header, read_header
from flowpose.io.hdf5 import add, add_joints, create, open_file, read, read_fields
from flowpose.io.provenance import Provenance
from flowpose.kinematics.comparison import PoseComparison, compare_poses
from flowpose.types.pose import Keypoints, Pose, RefinedPose, Repairs


def write_pose(
    path: File, refined: RefinedPose, provenance: Provenance, header: FramesHeader | None = None
) -> None:
    """Write pose_k.h5, with the header of frames.h5, which may be deleted."""
    pose, repairs = refined.pose, refined.repairs
    with create(path, provenance) as h5:
        for name in ("joints_3d", "joints_2d", "fused_2d", "feet", "confidence"):
            if (array := getattr(pose, name)) is not None:
                joints = FEET if name == "feet" else WITH_FEET.joints[: array.shape[1]]
                add_joints(h5, name, array, joints)
        add(h5, "root_translation", pose.root_translation, axes="frame xyz", unit="m")
        add(h5, "estimated", pose.estimated, axes="frame")
        h5.attrs.update(in_crop_camera=pose.in_crop_camera, needs_lifting=pose.needs_lifting)
        if (scored := pose.keypoints_with_confidence) is not None:
            add(
                h5,
                "keypoints_with_confidence",
                scored,
                axes="frame joint x_y_score",
                joints=METRO_AND_NOSE.joints,
            )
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
            for name in ("keypoints_swapped", "pose_swapped"):
                add(h5, name, getattr(repairs, name), axes=f"frame {'_'.join(PARTS)}")
            add(h5, "outliers", repairs.outliers, axes="frame joint", joints=METRO_14.joints)


def read_pose(path: File) -> Pose:
    """Read pose_k.h5."""
    with open_file(path) as h5:
        missing, weak_camera = tuple(np.flatnonzero(~read(h5, "estimated")).tolist()), None
        if "camera" in h5:
            crops, size = read(h5, "crop"), int(h5["crop"].attrs["size_px"])
            weak_camera = WeakCamera(read(h5, "camera"), Crop(crops[:, 0], crops[:, 1:], size))
        flags = {name: bool(h5.attrs[name]) for name in ("in_crop_camera", "needs_lifting")}
        return read_fields(h5, Pose, missing=missing, weak_camera=weak_camera, **flags)


def read_repairs(path: File) -> Repairs | None:
    """The repairs in pose_k.h5; None: it has none."""
    with open_file(path) as h5:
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
    with open_file(path) as h5:
        return read_fields(h5, Keypoints)


def read_exported_pose(before: File, after: File) -> PoseComparison:
    """Read pose_0.h5, which also has the frames' header, and the last pose_k.h5."""
    return compare_poses(read_pose(before), read_pose(after), read_header(before))
