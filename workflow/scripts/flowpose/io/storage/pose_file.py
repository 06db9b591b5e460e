"""Reading and writing pose_k.h5 and keypoints.h5; see docs/results.md."""

import h5py
import numpy as np

from flowpose.arrays import File, FrameMask
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.skeletons import FACE, FEET, LIMB_GROUPS, METRO_14, METRO_AND_NOSE, WITH_FEET
from flowpose.geometry.weak_perspective import SquareCrop, WeakCamera
from flowpose.io.storage.background_flow import add_background_flow, read_background_flow
from flowpose.io.storage.frames_file import add_header, read_header
from flowpose.io.storage.hdf5 import (
    add,
    add_joints,
    create,
    open_file,
    read,
    read_fields,
)
from flowpose.io.storage.provenance import Provenance
from flowpose.types.camera import CameraEstimate
from flowpose.types.flow import TRACK_STEPS, JointFlow, SparseFlow
from flowpose.types.initial_estimate import InitialEstimate, TrackInfo
from flowpose.types.pose import (
    EstimateTraits,
    Keypoints,
    PaperVariables,
    Pose,
    Repairs,
)


def write_pose(
    path: File,
    pose: Pose,
    provenance: Provenance,
    header: FramesHeader | None = None,
    track: TrackInfo | None = None,
) -> None:
    """Write pose_k.h5. An initial estimate also has the frames' header, and says who it is."""
    with create(path, provenance) as h5:
        _add_pose(h5, pose)
        if header is not None:
            add_header(h5, header)
        if track and track.person is not None:
            _add_track(h5, track)


def _add_track(h5: h5py.Group, track: TrackInfo) -> None:
    arrays = "scores", "face"
    h5.attrs.update({name: value for name, value in vars(track).items() if name not in arrays})
    if track.scores is not None:
        add(h5, "scores", track.scores, axes="frame")
    if track.face is not None:
        axes = "frame joint x_y_confidence"
        add(h5, "face", track.face, axes=axes, unit="px, px, 1", joints=FACE.joints)


def _add_pose(h5: h5py.Group, pose: Pose) -> None:
    """Store a pose in a file, so that `read_pose` can read it."""
    for name in ("joints_3d", "joints_2d", "fused_2d", "feet", "confidence"):
        if (array := getattr(pose, name)) is not None:
            joints = FEET if name == "feet" else WITH_FEET.joints[: array.shape[1]]
            add_joints(h5, name, array, joints)
    add(h5, "root_translation", pose.root_translation, axes="frame xyz", unit="m")
    add(h5, "estimated", pose.estimated, axes="frame")
    _add_traits(h5, pose.traits, len(pose.joints_3d))
    _add_paper_variables(h5, pose.paper)
    if pose.residual is not None:
        add(h5, "residual", pose.residual, axes="frame joint", unit="m", joints=METRO_14.joints)
    if pose.camera_to_world is not None:
        add(h5, "camera_to_world", pose.camera_to_world, axes="row column", unit="1, m")
    if (rotation := pose.camera_estimate.rotation) is not None:
        add(h5, "camera_rotation", rotation, axes="frame row column")
    if (focal_length := pose.camera_estimate.focal_length_px) is not None:
        h5.attrs["focal_length_px"] = focal_length
    if pose.loss is not None:
        add(h5, "loss", pose.loss, axes="step")
    for name, values in (pose.terms or {}).items():
        add(h5, f"terms/{name}", values, axes="first_last")
    if pose.repairs is not None:
        _add_repairs(h5, pose.repairs)


def read_pose(path: File) -> Pose:
    """Read the pose of pose_k.h5, with 3D joints in m and 2D joints in px of the frames.

    It has no `loss` and no `terms`. Otherwise, a job that changes the pose would write the values
    of the job before.

    Raises:
        InputError: The file is missing or damaged, or an array has the wrong shape.
    """
    with open_file(path) as h5:
        return read_fields(
            h5,
            Pose,
            missing=_list_frames(~read(h5, "estimated")),
            camera_estimate=CameraEstimate(
                read(h5, "camera_rotation") if "camera_rotation" in h5 else None,
                h5.attrs.get("focal_length_px"),
            ),
            repairs=read_fields(h5, Repairs) if "repaired" in h5 else None,
            traits=_read_traits(h5),
            paper=_read_paper_variables(h5),
            loss=None,
            terms=None,
        )


def write_keypoints(
    path: File,
    keypoints: Keypoints,
    provenance: Provenance,
    sparse_flow: SparseFlow | None = None,
) -> None:
    """Write keypoints.h5, in px of the frames, with the sparse flow if there is one."""
    with create(path, provenance) as h5:
        add_joints(h5, "joints_2d", keypoints.joints_2d, METRO_14.joints)
        add_joints(h5, "confidence", keypoints.confidence, METRO_14.joints)
        if keypoints.raw_confidence is not None:
            add_joints(h5, "raw_confidence", keypoints.raw_confidence, METRO_14.joints)
        if keypoints.feet is not None:
            axes = "frame joint x_y_confidence"
            add(h5, "feet", keypoints.feet, axes=axes, unit="px, px, 1", joints=FEET)
        if sparse_flow is not None:
            flow, joints = sparse_flow.joints, METRO_14.joints
            for step, tracks in enumerate(flow.tracks, 1):
                add_joints(h5, f"tracks/{step}", tracks, joints)
            add(h5, "fb_error", flow.fb_error, axes="pair joint", unit="px", joints=joints)
            if flow.votes is not None:
                add(h5, "votes", flow.votes, axes="frame joint xy", unit="px", joints=joints)
            add_background_flow(h5, sparse_flow.background)


def read_keypoints(path: File) -> Keypoints:
    """Read keypoints.h5, in px of the frames.

    Raises:
        InputError: The file is missing or damaged, or an array has the wrong shape.
    """
    with open_file(path) as h5:
        return read_fields(h5, Keypoints)


def write_initial_estimate(
    pose_path: File, keypoints_path: File, estimate: InitialEstimate, provenance: Provenance
) -> None:
    """Write pose_0.h5 with the header, and keypoints.h5 with the sparse flow."""
    write_pose(pose_path, estimate.pose, provenance, estimate.header, estimate.track)
    flow, background = estimate.joint_flow, estimate.background
    sparse_flow = SparseFlow(flow, background) if flow and background else None
    write_keypoints(keypoints_path, estimate.keypoints, provenance, sparse_flow)


def read_initial_estimate(pose_path: File, keypoints_path: File) -> InitialEstimate:
    """Read pose_0.h5, and keypoints.h5 with its sparse flow if it has one.

    Raises:
        InputError: A file is missing or damaged, or an array has the wrong shape.
    """
    with open_file(keypoints_path) as h5:
        joint_flow, background = None, read_background_flow(h5)
        if background:
            tracks = np.array([read(h5, f"tracks/{step + 1}") for step in range(TRACK_STEPS)])
            joint_flow = read_fields(h5, JointFlow, tracks=tracks)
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
    with open_file(path) as h5:
        if "person" not in h5.attrs:
            return TrackInfo()
        person, n_other_people = (int(h5.attrs[name]) for name in ("person", "n_other_people"))
        return TrackInfo(
            person,
            n_other_people,
            bool(h5.attrs["ends_at_crossing"]),
            h5.attrs.get("doubt", ""),
            read(h5, "scores") if "scores" in h5 else None,
            read(h5, "face") if "face" in h5 else None,
            h5.attrs.get("tool_id", ""),
        )


def _list_frames(mask: FrameMask) -> tuple[int, ...]:
    return tuple(np.flatnonzero(mask).tolist())


def _add_repairs(h5: h5py.Group, repairs: Repairs) -> None:
    """Store the left/right swaps, the outliers, and the keypoints that the flow has carried."""
    swap_axes = f"frame {'_'.join(LIMB_GROUPS)}"
    add(h5, "repaired", repairs.repaired, axes="frame")
    add(h5, "keypoints_swapped", repairs.keypoints_swapped, axes=swap_axes)
    add(h5, "pose_swapped", repairs.pose_swapped, axes=swap_axes)
    for name in "outliers", "carried":
        add(h5, name, getattr(repairs, name), axes="frame joint", joints=METRO_14.joints)
    if repairs.depth_mirrored is not None:
        add(h5, "depth_mirrored", repairs.depth_mirrored, axes="frame")


def _add_traits(h5: h5py.Group, traits: EstimateTraits, n_frames: int) -> None:
    h5.attrs.update(in_crop_camera=traits.in_crop_camera, needs_lifting=traits.needs_lifting)
    if traits.bad_frames:
        add(h5, "bad", np.isin(range(n_frames), traits.bad_frames), axes="frame")


def _read_traits(h5: h5py.Group) -> EstimateTraits:
    return EstimateTraits(
        in_crop_camera=bool(h5.attrs["in_crop_camera"]),
        needs_lifting=bool(h5.attrs["needs_lifting"]),
        bad_frames=_list_frames(read(h5, "bad")) if "bad" in h5 else (),
    )


def _add_paper_variables(h5: h5py.Group, variables: PaperVariables) -> None:
    if variables.keypoints is not None:
        axes, joints = "frame joint x_y_score", METRO_AND_NOSE.joints
        add(h5, "keypoints_with_confidence", variables.keypoints, axes=axes, joints=joints)
    if (camera := variables.weak_camera) is not None:
        add(h5, "camera", camera.parameters, axes="frame s_tx_ty", unit="1, m, m")
        crops = np.column_stack([camera.crop.scale, camera.crop.start])
        add(h5, "crop", crops, axes="frame scale_x_y", unit="1, px, px")
        h5["crop"].attrs["size_px"] = camera.crop.size


def _read_paper_variables(h5: h5py.Group) -> PaperVariables:
    camera, name = None, "keypoints_with_confidence"
    if "camera" in h5:
        crops, size = read(h5, "crop"), int(h5["crop"].attrs["size_px"])
        camera = WeakCamera(read(h5, "camera"), SquareCrop(crops[:, 0], crops[:, 1:], size))
    return PaperVariables(camera, read(h5, name) if name in h5 else None)
