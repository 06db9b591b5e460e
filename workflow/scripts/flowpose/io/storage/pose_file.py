"""Reading and writing pose_k.h5 and keypoints.h5; see docs/results.md."""

import h5py
import numpy as np

from flowpose.arrays import File, FrameMask
from flowpose.geometry.skeletons import FACE, FEET, LIMB_GROUPS, METRO_14, METRO_AND_NOSE, WITH_FEET
from flowpose.geometry.weak_perspective import SquareCrop, WeakCamera
from flowpose.io.storage import hdf5
from flowpose.io.storage.background_flow import add_background_flow, read_background_flow
from flowpose.io.storage.frames_file import add_header, read_header
from flowpose.io.storage.provenance import Provenance
from flowpose.types.camera import CameraEstimate
from flowpose.types.flow import TRACK_STEPS, JointFlow
from flowpose.types.initial_estimate import InitialEstimate, TrackInfo
from flowpose.types.pose import EstimateTraits, Keypoints, PaperVariables, Pose, Repairs

# The axes of keypoints that are stored together with their confidences.
_CONFIDENCE_AXES = "frame joint x_y_confidence"


def write_pose(path: File, pose: Pose, provenance: Provenance) -> None:
    """Write pose_k.h5."""
    with hdf5.create(path, provenance) as h5:
        _add_pose(h5, pose)


def _add_track(h5: h5py.Group, track: TrackInfo) -> None:
    arrays = "scores", "face"
    h5.attrs.update({name: value for name, value in vars(track).items() if name not in arrays})
    hdf5.add(h5, "scores", track.scores, axes="frame")
    hdf5.add(h5, "face", track.face, _CONFIDENCE_AXES, unit="px, px, 1", joints=FACE.joints)


def _add_pose(h5: h5py.Group, pose: Pose) -> None:
    """Store a pose in a file, so that `read_pose` can read it."""
    for name in ("joints_3d", "joints_2d", "fused_2d", "feet", "confidence"):
        if (array := getattr(pose, name)) is not None:
            joints = FEET if name == "feet" else WITH_FEET.joints[: array.shape[1]]
            hdf5.add_joints(h5, name, array, joints)
    hdf5.add(h5, "root_translation", pose.root_translation, axes="frame xyz", unit="m")
    hdf5.add(h5, "estimated", pose.estimated, axes="frame")
    _add_traits(h5, pose.traits, len(pose.joints_3d))
    _add_paper_variables(h5, pose.paper)
    hdf5.add(h5, "residual", pose.residual, axes="frame joint", unit="m", joints=METRO_14.joints)
    hdf5.add(h5, "camera_to_world", pose.camera_to_world, axes="row column", unit="1, m")
    hdf5.add(h5, "camera_rotation", pose.camera_estimate.rotation, axes="frame row column")
    if (focal_length := pose.camera_estimate.focal_length_px) is not None:
        h5.attrs["focal_length_px"] = focal_length
    hdf5.add(h5, "loss", pose.loss, axes="step")
    for name, values in (pose.terms or {}).items():
        hdf5.add(h5, f"terms/{name}", values, axes="first_last")
    if pose.repairs is not None:
        _add_repairs(h5, pose.repairs)


def read_pose(path: File) -> Pose:
    """Read the pose of pose_k.h5, with 3D joints in m and 2D joints in px of the frames.

    It has no `loss` and no `terms`. Otherwise, a job that changes the pose would write the values
    of the job before.

    Raises:
        InputError: The file is missing or damaged, or an array has the wrong shape.
    """
    with hdf5.open_file(path) as h5:
        rotation = hdf5.read_optional(h5, "camera_rotation")
        return hdf5.read_fields(
            h5,
            Pose,
            missing=_list_frames(~hdf5.read(h5, "estimated")),
            camera_estimate=CameraEstimate(rotation, h5.attrs.get("focal_length_px")),
            repairs=hdf5.read_fields(h5, Repairs) if "repaired" in h5 else None,
            traits=_read_traits(h5),
            paper=_read_paper_variables(h5),
            loss=None,
            terms=None,
        )


def _add_keypoints(h5: h5py.Group, keypoints: Keypoints) -> None:
    joints = METRO_14.joints
    hdf5.add_joints(h5, "joints_2d", keypoints.joints_2d, joints)
    hdf5.add_joints(h5, "confidence", keypoints.confidence, joints)
    hdf5.add(h5, "raw_confidence", keypoints.raw_confidence, axes="frame joint", joints=joints)
    hdf5.add(h5, "feet", keypoints.feet, _CONFIDENCE_AXES, unit="px, px, 1", joints=FEET)


def _add_joint_flow(h5: h5py.Group, flow: JointFlow) -> None:
    joints = METRO_14.joints
    for offset, tracks in enumerate(flow.tracks, 1):
        hdf5.add_joints(h5, f"tracks/{offset}", tracks, joints)
    hdf5.add(h5, "fb_error", flow.fb_error, axes="pair joint", unit="px", joints=joints)
    hdf5.add(h5, "votes", flow.votes, axes="frame joint xy", unit="px", joints=joints)


def read_keypoints(path: File) -> Keypoints:
    """Read keypoints.h5, in px of the frames.

    Raises:
        InputError: The file is missing or damaged, or an array has the wrong shape.
    """
    with hdf5.open_file(path) as h5:
        return hdf5.read_fields(h5, Keypoints)


def write_initial_estimate(
    pose_path: File, keypoints_path: File, estimate: InitialEstimate, provenance: Provenance
) -> None:
    """Write pose_0.h5 with the header, and keypoints.h5 with the sparse flow."""
    with hdf5.create(pose_path, provenance) as h5:
        _add_pose(h5, estimate.pose)
        add_header(h5, estimate.header)
        if estimate.track.person is not None:
            _add_track(h5, estimate.track)
    with hdf5.create(keypoints_path, provenance) as h5:
        _add_keypoints(h5, estimate.keypoints)
        if estimate.joint_flow and estimate.background:
            _add_joint_flow(h5, estimate.joint_flow)
            add_background_flow(h5, estimate.background)


def read_initial_estimate(pose_path: File, keypoints_path: File) -> InitialEstimate:
    """Read pose_0.h5, and keypoints.h5 with its sparse flow if it has one.

    Raises:
        InputError: A file is missing or damaged, or an array has the wrong shape.
    """
    with hdf5.open_file(keypoints_path) as h5:
        joint_flow, background = None, read_background_flow(h5)
        if background:
            tracks = np.array([hdf5.read(h5, f"tracks/{n + 1}") for n in range(TRACK_STEPS)])
            joint_flow = hdf5.read_fields(h5, JointFlow, tracks=tracks)
    return InitialEstimate(
        read_header(pose_path),
        read_pose(pose_path),
        read_keypoints(keypoints_path),
        joint_flow,
        background,
        read_track(pose_path),
    )


def read_track(path: File) -> TrackInfo:
    """Read from pose_0.h5 who the person is.

    Raises:
        InputError: The file is missing or damaged.
    """
    with hdf5.open_file(path) as h5:
        if "person" not in h5.attrs:
            return TrackInfo()
        person, n_other_people = (int(h5.attrs[name]) for name in ("person", "n_other_people"))
        return TrackInfo(
            person,
            n_other_people,
            bool(h5.attrs["ends_at_crossing"]),
            h5.attrs.get("doubt", ""),
            hdf5.read_optional(h5, "scores"),
            hdf5.read_optional(h5, "face"),
            h5.attrs.get("tool_id", ""),
        )


def _list_frames(mask: FrameMask) -> tuple[int, ...]:
    return tuple(np.flatnonzero(mask).tolist())


def _add_repairs(h5: h5py.Group, repairs: Repairs) -> None:
    """Store the left/right swaps, the outliers, and the keypoints that the flow has carried."""
    swap_axes = f"frame {'_'.join(LIMB_GROUPS)}"
    hdf5.add(h5, "repaired", repairs.repaired, axes="frame")
    hdf5.add(h5, "keypoints_swapped", repairs.keypoints_swapped, axes=swap_axes)
    hdf5.add(h5, "pose_swapped", repairs.pose_swapped, axes=swap_axes)
    for name in "outliers", "carried":
        hdf5.add(h5, name, getattr(repairs, name), axes="frame joint", joints=METRO_14.joints)
    hdf5.add(h5, "depth_mirrored", repairs.depth_mirrored, axes="frame")


def _add_traits(h5: h5py.Group, traits: EstimateTraits, n_frames: int) -> None:
    h5.attrs.update(in_crop_camera=traits.in_crop_camera, needs_lifting=traits.needs_lifting)
    if traits.bad_frames:
        hdf5.add(h5, "bad", np.isin(range(n_frames), traits.bad_frames), axes="frame")


def _read_traits(h5: h5py.Group) -> EstimateTraits:
    return EstimateTraits(
        in_crop_camera=bool(h5.attrs["in_crop_camera"]),
        needs_lifting=bool(h5.attrs["needs_lifting"]),
        bad_frames=_list_frames(hdf5.read(h5, "bad")) if "bad" in h5 else (),
    )


def _add_paper_variables(h5: h5py.Group, variables: PaperVariables) -> None:
    axes, joints = "frame joint x_y_score", METRO_AND_NOSE.joints
    hdf5.add(h5, "keypoints_with_confidence", variables.keypoints, axes=axes, joints=joints)
    if (camera := variables.weak_camera) is not None:
        hdf5.add(h5, "camera", camera.parameters, axes="frame s_tx_ty", unit="1, m, m")
        crops = np.column_stack([camera.crop.scale, camera.crop.start])
        hdf5.add(h5, "crop", crops, axes="frame scale_x_y", unit="1, px, px")
        h5["crop"].attrs["size_px"] = camera.crop.size


def _read_paper_variables(h5: h5py.Group) -> PaperVariables:
    camera = None
    if "camera" in h5:
        crops, size = hdf5.read(h5, "crop"), int(h5["crop"].attrs["size_px"])
        camera = WeakCamera(hdf5.read(h5, "camera"), SquareCrop(crops[:, 0], crops[:, 1:], size))
    return PaperVariables(camera, hdf5.read_optional(h5, "keypoints_with_confidence"))
