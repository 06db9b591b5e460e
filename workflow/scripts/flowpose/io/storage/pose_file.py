"""Read and write one person's 3D pose (pose_k.h5) and detected 2D keypoints (keypoints.h5).

The file pose_0.h5 holds the initial pose estimate, the frames' metadata and the person's tracking
ID. The files pose_1.h5, pose_2.h5, ... hold the pose after the first, second, ... refinement.
docs/reference/results.md lists all datasets in these files.
"""

import h5py
import numpy as np

from flowpose.arrays import File, FrameMask
from flowpose.geometry.skeletons import FACE, FEET, LIMB_GROUPS, METRO_14, METRO_AND_NOSE, WITH_FEET
from flowpose.geometry.weak_perspective import SquareCrop, WeakCamera
from flowpose.io.storage import hdf5
from flowpose.io.storage.background_flow import add_background_flow, read_background_flow
from flowpose.io.storage.frames_file import add_header, read_header
from flowpose.io.storage.provenance import Provenance
from flowpose.types.flow import TRACK_STEPS, JointFlow
from flowpose.types.initial_estimate import InitialEstimate, TrackInfo
from flowpose.types.pose import (
    CameraEstimate,
    EstimateTraits,
    Keypoints,
    PaperVariables,
    Pose,
    Repairs,
)

# The axes of keypoints that are stored together with their confidences.
_CONFIDENCE_AXES = "frame joint x_y_confidence"
# The arrays that depend on the axes. The group has them as they were before `in_camera_axes`.
_TURNED, _CROP_AXES = ("joints_3d", "root_translation", "joints_2d"), "crop_axes"
_FLAGS = "has_given_height", "has_doubtful_slope"


def write_pose(path: File, pose: Pose, provenance: Provenance) -> None:
    """Write the 3D pose of one person in a sequence to an HDF5 file.

    Args:
        path: The file to write, such as pose_1.h5.
        pose: The 3D joints in metres and their 2D projections in pixels of the frames. Optional
            fields, such as the feet or the optimiser's loss, are stored if they are present.
        provenance: The record of how the file was made (Snakemake rule, settings, hashes of the
            inputs), which is stored in the file's attributes.
    """
    with hdf5.create(path, provenance, pose) as h5:
        _add_pose(h5, pose)


def _add_track(h5: h5py.Group, track: TrackInfo) -> None:
    """Store the tracking information of a person, such as their number and scores, in an HDF5 file.

    The per-frame scores and face keypoints become datasets, and all other fields become attributes.
    """
    arrays = "scores", "face"
    h5.attrs.update({name: value for name, value in vars(track).items() if name not in arrays})
    hdf5.add(h5, "scores", track.scores, axes="frame")
    hdf5.add(h5, "face", track.face, _CONFIDENCE_AXES, unit="px, px, 1", joints=FACE.joints)


def _add_pose(h5: h5py.Group, pose: Pose) -> None:
    """Store the fields of a 3D pose in an open HDF5 file, except optional ones that are None."""
    _add_placed_joints(h5, pose.in_camera_axes())
    pose = pose.in_estimator_axes()
    if pose.traits.in_crop_camera:
        # Later steps continue from these very numbers, which turning back would round.
        _add_placed_joints(h5.create_group(_CROP_AXES), pose)
    for name in ("fused_2d", "feet", "confidence", "contact"):
        if (array := getattr(pose, name)) is not None:
            joints = FEET if name == "feet" else WITH_FEET.joints[: array.shape[1]]
            hdf5.add_joints(h5, name, array, joints)
    hdf5.add(h5, "estimated", pose.estimated, axes="frame")
    _add_traits(h5, pose.traits, len(pose.joints_3d))
    _add_paper_variables(h5, pose.paper)
    hdf5.add(h5, "residual", pose.residual, axes="frame joint", unit="m", joints=METRO_14.joints)
    hdf5.add(h5, "camera_to_world", pose.camera_to_world, axes="row column", unit="1, m")
    hdf5.add(h5, "camera_rotation", pose.camera_estimate.rotation, axes="frame row column")
    hdf5.add(h5, "camera_travels", pose.camera_estimate.travels, axes="frame")
    if (focal_length := pose.camera_estimate.focal_length_px) is not None:
        h5.attrs["focal_length_px"] = focal_length
    h5.attrs.update({name: getattr(pose, name) for name in _FLAGS})
    hdf5.add(h5, "loss", pose.loss, axes="step")
    for name, values in (pose.terms or {}).items():
        hdf5.add(h5, f"terms/{name}", values, axes="first_last")
    if pose.repairs is not None:
        _add_repairs(h5, pose.repairs)


def _add_placed_joints(h5: h5py.Group, pose: Pose) -> None:
    """Store a pose's 3D joints, its root and its 2D joints in an open HDF5 file or group."""
    hdf5.add_joints(h5, "joints_3d", pose.joints_3d, METRO_14.joints)
    hdf5.add(h5, "root_translation", pose.root_translation, axes="frame xyz", unit="m")
    hdf5.add_joints(h5, "joints_2d", pose.joints_2d, METRO_14.joints)


def read_pose(path: File, *, with_loss: bool = False) -> Pose:
    """Read the 3D pose of one person in a sequence from an HDF5 file.

    Args:
        path: A pose file, such as pose_0.h5 or pose_1.h5.
        with_loss: Whether to read `loss` and `terms`. A later step would copy them into its result.

    Returns:
        The pose as it was written, with 3D joints in metres and 2D joints in pixels of the frames.

    Raises:
        InputError: The file is missing or damaged, or an array has the wrong shape.
    """
    with hdf5.open_file(path) as h5:
        rotation = hdf5.read_optional(h5, "camera_rotation")
        travels = hdf5.read_optional(h5, "camera_travels")
        attributes = hdf5.read_attributes(h5)
        own = {name: hdf5.read(h5[_CROP_AXES], name) for name in _TURNED if _CROP_AXES in h5}
        names = h5.get("terms", ()) if with_loss else ()
        terms = {name: tuple(hdf5.read(h5["terms"], name).tolist()) for name in names}
        pose: Pose = hdf5.read_fields(
            h5,
            Pose,
            **own,
            missing=_list_frames(~hdf5.read(h5, "estimated")),
            camera_estimate=CameraEstimate(rotation, h5.attrs.get("focal_length_px"), travels),
            repairs=hdf5.read_fields(h5, Repairs) if "repaired" in h5 else None,
            traits=_read_traits(h5),
            paper=_read_paper_variables(h5),
            loss=hdf5.read_optional(h5, "loss") if with_loss else None,
            terms=terms or None,
            doubts=hdf5.get_doubts(h5),
            **{name: bool(attributes[name]) for name in _FLAGS},
        )
    return pose.in_camera_axes()


def _add_keypoints(h5: h5py.Group, keypoints: Keypoints) -> None:
    """Store a person's detected 2D keypoints and their confidences in an open HDF5 file."""
    joints = METRO_14.joints
    hdf5.add_joints(h5, "joints_2d", keypoints.joints_2d, joints)
    hdf5.add_joints(h5, "confidence", keypoints.confidence, joints)
    hdf5.add(h5, "raw_confidence", keypoints.raw_confidence, axes="frame joint", joints=joints)
    hdf5.add(h5, "feet", keypoints.feet, _CONFIDENCE_AXES, unit="px, px, 1", joints=FEET)


def _add_joint_flow(h5: h5py.Group, flow: JointFlow) -> None:
    """Write the optical flow that was measured at a person's keypoints to an open HDF5 file.

    * `tracks/n`: the position of each keypoint after it was tracked for n frames.
    * `fb_error`: the forward-backward error of the tracking.
    * `votes`: a replacement position for each low-confidence keypoint. It is found by tracking the
      same joint from neighbouring frames in which it was detected with confidence.
    """
    joints = METRO_14.joints
    for offset, tracks in enumerate(flow.tracks, 1):
        hdf5.add_joints(h5, f"tracks/{offset}", tracks, joints)
    hdf5.add(h5, "fb_error", flow.fb_error, axes="pair joint", unit="px", joints=joints)
    hdf5.add(h5, "votes", flow.votes, axes="frame joint xy", unit="px", joints=joints)


def read_keypoints(path: File) -> Keypoints:
    """Read the detected 2D keypoints of one person in a sequence from an HDF5 file.

    Args:
        path: The file keypoints.h5 of the sequence.

    Returns:
        The keypoints in pixels of the frames, with their confidences.

    Raises:
        InputError: The file is missing or damaged, or an array has the wrong shape.
    """
    with hdf5.open_file(path) as h5:
        return hdf5.read_fields(h5, Keypoints)


def write_initial_estimate(
    pose_path: File, keypoints_path: File, estimate: InitialEstimate, provenance: Provenance
) -> None:
    """Save a person's initial (unrefined) 3D pose and 2D keypoints to two HDF5 files.

    Args:
        pose_path: The HDF5 file for the 3D pose, usually pose_0.h5. It also gets the frame numbers,
            timestamps and crop, and the person's tracking information.
        keypoints_path: The HDF5 file for the 2D keypoints, usually keypoints.h5. It also gets the
            optical flow at the keypoints and the motion of the background, if both were measured.
        estimate: The pose, the keypoints and the further data to store.
        provenance: The record of how the files were made (Snakemake rule, settings, hashes of the
            inputs), which is stored in their attributes.
    """
    with hdf5.create(pose_path, provenance, estimate) as h5:
        _add_pose(h5, estimate.pose)
        add_header(h5, estimate.header)
        if estimate.track.person is not None:
            _add_track(h5, estimate.track)
    with hdf5.create(keypoints_path, provenance, estimate) as h5:
        _add_keypoints(h5, estimate.keypoints)
        if estimate.joint_flow and estimate.background:
            _add_joint_flow(h5, estimate.joint_flow)
            add_background_flow(h5, estimate.background)


def read_initial_estimate(pose_path: File, keypoints_path: File) -> InitialEstimate:
    """Read a person's initial (unrefined) 3D pose and 2D keypoints from two HDF5 files.

    Args:
        pose_path: The file pose_0.h5, with the 3D pose, the frames' metadata and the person's
            tracking information.
        keypoints_path: The file keypoints.h5, with the 2D keypoints.

    Returns:
        The content of both files. The optical flow at the keypoints and the motion of the
        background are None if they were not stored.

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
    """Read which of a video's tracked people a pose file belongs to, and how reliable the track is.

    Args:
        path: The file pose_0.h5 with the initial pose estimate.

    Returns:
        The person's ID, how many other people the video shows, and the tracker's confidence in each
        frame, among other details. If nobody was found in the video, the ID is None.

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
    """Convert a boolean mask of shape (T,) into a tuple of the frame indices where it is True."""
    return tuple(np.flatnonzero(mask).tolist())


def _add_repairs(h5: h5py.Group, repairs: Repairs) -> None:
    """Write boolean masks to an open HDF5 file that record which input errors were corrected.

    The pose refinement corrects four kinds of error in its input: left/right swaps, outlier
    keypoints, poses that are mirrored in depth, and missing keypoints. Each mask marks the frames,
    or the joints in each frame, where a correction was made.
    """
    swap_axes = f"frame {'_'.join(LIMB_GROUPS)}"
    hdf5.add(h5, "repaired", repairs.repaired, axes="frame")
    hdf5.add(h5, "keypoints_swapped", repairs.keypoints_swapped, axes=swap_axes)
    hdf5.add(h5, "pose_swapped", repairs.pose_swapped, axes=swap_axes)
    for name in "outliers", "carried":
        hdf5.add(h5, name, getattr(repairs, name), axes="frame joint", joints=METRO_14.joints)
    hdf5.add(h5, "depth_mirrored", repairs.depth_mirrored, axes="frame")


def _add_traits(h5: h5py.Group, traits: EstimateTraits, n_frames: int) -> None:
    """Write the flags for the known shortcomings of a pose estimate to an open HDF5 file.

    The pose refinement reads them to decide which corrections to apply:

    * `in_crop_camera`: the pose was estimated in the axes of a virtual camera that looks straight
      at the person, and is in the group `crop_axes` with these axes.
    * `has_unstated_axes`: the camera's axes are only assumed.
    * `needs_lifting`: the depth of the joints must still be predicted from the 2D keypoints.
    * `bad`: an optional mask of the frames whose pose is implausible.
    * `keeps_bad_frames`: the filter and the paper's method do not interpolate these frames.
    * `steady`: an optional mask of those bad frames in which only the pose's position is wrong.
    """
    h5.attrs.update(in_crop_camera=traits.in_crop_camera, needs_lifting=traits.needs_lifting)
    if traits.bad_frames:
        hdf5.add(h5, "bad", np.isin(range(n_frames), traits.bad_frames), axes="frame")
        h5.attrs["keeps_bad_frames"] = traits.keeps_bad_frames
    if traits.has_unstated_axes:
        h5.attrs["has_unstated_axes"] = True
    if traits.n_after_end:
        h5.attrs["n_after_end"] = traits.n_after_end
    if traits.steady_frames:
        hdf5.add(h5, "steady", np.isin(range(n_frames), traits.steady_frames), axes="frame")


def _read_traits(h5: h5py.Group) -> EstimateTraits:
    """Read the flags that `_add_traits` has written."""
    return EstimateTraits(
        in_crop_camera=bool(h5.attrs["in_crop_camera"]),
        needs_lifting=bool(h5.attrs["needs_lifting"]),
        bad_frames=_list_frames(hdf5.read(h5, "bad")) if "bad" in h5 else (),
        keeps_bad_frames=bool(h5.attrs.get("keeps_bad_frames")),
        steady_frames=_list_frames(hdf5.read(h5, "steady")) if "steady" in h5 else (),
        n_after_end=int(h5.attrs.get("n_after_end", 0)),
        has_unstated_axes=bool(h5.attrs.get("has_unstated_axes")),
    )


def _add_paper_variables(h5: h5py.Group, variables: PaperVariables) -> None:
    """Write the extra variables of the paper's pose optimisation to an HDF5 file.

    The method can optimise two things besides the 3D joints, and both are optional:

    * The weak-perspective camera of the pose estimator METRO, stored with its image crop.
    * The 2D keypoints, for data without a 3D pose.
    """
    axes, joints = "frame joint x_y_score", METRO_AND_NOSE.joints
    hdf5.add(h5, "keypoints_with_confidence", variables.keypoints, axes=axes, joints=joints)
    if (camera := variables.weak_camera) is not None:
        hdf5.add(h5, "camera", camera.parameters, axes="frame s_tx_ty", unit="1, m, m")
        crops = np.column_stack([camera.crop.scale, camera.crop.start])
        hdf5.add(h5, "crop", crops, axes="frame scale_x_y", unit="1, px, px")
        h5["crop"].attrs["size_px"] = camera.crop.size


def _read_paper_variables(h5: h5py.Group) -> PaperVariables:
    """Read the extra variables of the paper's pose optimisation from an HDF5 file.

    The method can optimise two things besides the 3D joints, and both are optional:

    * The weak-perspective camera of the pose estimator METRO, stored with its image crop.
    * The 2D keypoints, for data without a 3D pose.

    A variable that the file lacks is returned as None.
    """
    camera = None
    if "camera" in h5:
        crops, size = hdf5.read(h5, "crop"), int(h5["crop"].attrs["size_px"])
        camera = WeakCamera(hdf5.read(h5, "camera"), SquareCrop(crops[:, 0], crops[:, 1:], size))
    return PaperVariables(camera, hdf5.read_optional(h5, "keypoints_with_confidence"))
