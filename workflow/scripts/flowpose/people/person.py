"""The `Person` class: one person's final pose, joint angles and uncertainties.

Users of the Python API, the exports and the figures all get their data from this class.
"""

from copy import copy
from dataclasses import replace
from functools import cached_property
from pathlib import Path
from pkgutil import resolve_name
from typing import TYPE_CHECKING

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, FrameMask, Indices, JointMask, Points2D, Points3D, Transform
from flowpose.doubts import gather_doubts
from flowpose.errors import check
from flowpose.estimates.scores import find_cut_off_trunks
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import FramesHeader, is_in_image
from flowpose.geometry.joint_angles import ANGLES, joint_angles, name_angles, unwrap_degrees
from flowpose.geometry.skeletons import ANKLE_OF, HIPS, LIMBS, METRO_14, NECK, SHOULDERS, WITH_FEET
from flowpose.geometry.vectors import is_finite, mask_points, transform_points
from flowpose.guided.expected_errors.visibility import (
    BLOCK_FRAMES,
    MAX_CERTAIN_ERROR_DEG,
    estimate_angle_errors,
    find_visible_joints,
)
from flowpose.guided.world.contacts import find_contacts
from flowpose.guided.world.ground import add_world_frame
from flowpose.guided.world.vertical import Body, estimate_false_tilt
from flowpose.io.storage.atomic import check_no_files
from flowpose.io.storage.frames_file import read_header
from flowpose.io.storage.pose_file import read_keypoints, read_pose, read_track
from flowpose.people.writers import POSE_WRITERS
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Pose

if TYPE_CHECKING:
    import pandas as pd


class Person:
    """The estimated motion of one person: 3D and 2D joints, joint angles and their reliability.

    `video_poses` returns a `Person` for everybody in a video, so you need to construct one only for
    your own experiments. A person has T frames and J joints: 14, or 18 with the heels and toes.

    Args:
        clip: The `Clip` that holds the person's video frames and initial, unrefined pose.
        pose: A pose for the frames of that clip, such as the result of `refine_pose`.

    Attributes:
        joints: The names of the J joints.
        joints_camera: The 3D joints in m, shape (T, J, 3). They are relative to the camera in the
            person's first frame, with x right, y down and z forward.
        joints_2d: The projected joints in px of the original video, shape (T, J, 2).
        initial_joints_camera: The 3D joints before the refinement, in the same form as
            `joints_camera`.
        initial_joints_2d: The 2D joints before the refinement, in the same form as `joints_2d`.
        time: The time of each frame in s after the start of the video, shape (T,).
        estimated: Which frames have an estimate, shape (T,). In the other frames, the pose is
            interpolated.
        confidence: As in a `Pose`, shape (T, J), but 0 outside the image and in frames without an
            estimate.
        camera_to_world: The rigid transform from `joints_camera` to `joints_world`, shape (4, 4).
        carried: True where the detector has misplaced a keypoint, so that it was tracked by optical
            flow instead, shape (T, J).
        contact: As in a `Pose`, shape (T, J), but never None.
        pose: The `Pose` that was passed in. Unlike `joints_camera`, it is not rescaled when the
            people of a video are placed on a common ground plane.
        header: The frame numbers and timestamps of the T frames, and how they were cropped.
        track: The identity of the person within the video. `track.person` is their number. If the
            keypoints come from another tool, `track.tool_id` is that tool's ID for the person.
        is_refined: Whether `pose` is the result of a refinement, and not the initial estimate.
        is_lifted: Whether the joints' depth is a monocular estimate by MediaPipe or by flowpose's
            2D-to-3D lifting network. False if it comes from another 3D pose estimator.
        doubts: The doubts of the clip and of the pose.

    Examples:
        >>> clip = flowpose.Clip.from_video(video, frames={"rate": 10, "end": 0.5})
        >>> person = flowpose.Person(clip, flowpose.refine_pose(clip))
        >>> person.joints_world.shape[1:]
        (18, 3)
        >>> bool(0 < person.angles["left shoulder elevation"].mean() < 90)
        True
    """

    def __init__(self, clip: InitialEstimate, pose: Pose) -> None:
        clip.check_owns(pose)
        self.pose, self.header, self.track = pose, clip.header, clip.track
        self.time, self.estimated = clip.header.time, clip.pose.estimated
        self.doubts = gather_doubts(clip, pose)
        self.is_refined = pose is not clip.pose
        self.is_lifted = clip.pose.traits.needs_lifting

        initial, refined = map(_to_single_precision, (clip.pose, pose))
        self.initial_joints_2d = _project_to_video(initial, clip.header)
        self.joints_2d = _project_to_video(refined, clip.header)
        if initial.camera_estimate.rotation is None:
            initial = initial.in_first_camera(refined.camera_estimate)
        self.initial_joints_camera = initial.joints_and_feet
        self.joints_camera = refined.joints_and_feet
        self.joints = (METRO_14 if pose.feet is None else WITH_FEET).joints

        confidence = np.nan if refined.confidence is None else refined.confidence
        self.confidence = np.where(self.observable, confidence, 0)
        self.carried = np.zeros(self.confidence.shape, bool)
        if pose.repairs:
            self.carried[:, : len(METRO_14)] = pose.repairs.carried
        self.contact = find_contacts(refined, clip.header) if pose.contact is None else pose.contact
        if refined.camera_to_world is None:
            refined = add_world_frame(replace(refined, contact=self.contact), self.time)
        assert refined.camera_to_world is not None
        self.camera_to_world = refined.camera_to_world

    def __repr__(self) -> str:
        name = f"{'Person' if self.sure else 'Unsure track'} {self.track.person or 1}"
        name += f" (ID {self.track.tool_id})" if self.track.tool_id else ""
        start, end = self.time[[0, -1]]
        lines = [f"{name}: {len(self.time)} frames from {start:.2f} to {end:.2f} s"]
        angles = self.angles.filter(regex="knee|hip flexion|elbow").dropna(axis=1, how="all")
        percent = 100 * self.uncertain.sum() / angles.count()
        for title, values in angles.items():
            extent = f"{round(values.min())} to {round(values.max())} degrees"
            lines.append(f"  {title}: {extent}, uncertain in {percent[title]:.0f} % of the frames")
        return "\n".join([*lines, "  See angles, uncertain, joints_world, joints_2d and save()."])

    @property
    def joints_world(self) -> Points3D:
        """The 3D joints in world coordinates, in m, shape (T, J, 3).

        The y axis points up, and the ground is at y = 0. In the result of `video_poses`, all people
        of one shot share the same axes.
        """
        return transform_points(self.joints_camera, self.camera_to_world)

    @cached_property
    def seen(self) -> JointMask:
        """The mask of the joints that were really observed in each frame, shape (T, J).

        A joint counts as observed if it is inside the image, is detected or tracked with enough
        confidence, and lies near its 2D keypoint. The positions of the other joints are only
        inferred.
        """
        confidence = np.where(self.carried, 1, self.confidence)
        return find_visible_joints(
            self.joints_camera, self.time, self.observable, confidence, self.pose.residual
        )

    @property
    def is_cut_off(self) -> FrameMask:
        """Whether the image's edge seems to cut off the upper body in each frame, shape (T,).

        In such frames, the legs are visible but the shoulders are not. The pose estimator MediaPipe
        then often squeezes the trunk into the image, so the pose is unreliable.
        """
        return find_cut_off_trunks(self.joints_2d, self.track.scores, self.header.video.size)

    @cached_property
    def expected_errors(self) -> dict[str, Float[np.ndarray, "T J"]]:
        """The expected error of every joint angle, in degrees.

        The dictionary maps each kind of angle, such as "flexion" or "elevation", to an array for
        the T frames and J joints.
        """
        joints, residual, seen = self.joints_camera, self.pose.residual, self.seen.copy()
        if self.pose.feet is not None:
            # The optical flow can track an ankle that the detector has lost, but not its foot.
            seen[:, len(METRO_14) :] &= ~self.carried[:, ANKLE_OF]
        # A trunk that is squeezed into the image also displaces the hips and the knees.
        seen[self.is_cut_off & self.in_image[:, NECK]] = False
        tilt = None
        if is_finite(joints[:, HIPS]).all(1).any():
            tilt = estimate_false_tilt(Body(joints, self.confidence), self.up)
        return estimate_angle_errors(
            joints, self.time, seen, residual, self.up, is_lifted=self.is_lifted, false_tilt=tilt
        )

    @property
    def angle_error(self) -> Float[np.ndarray, "T J"]:
        """The expected error of the main angle at each joint, in degrees, shape (T, J).

        The main angle is the elevation at a shoulder, the trunk's forward lean at the neck, and the
        flexion at all other joints.
        """
        errors = self.expected_errors["flexion"].copy()
        errors[:, SHOULDERS] = self.expected_errors["elevation"][:, SHOULDERS]
        errors[:, NECK] = self.expected_errors["lean_forward"][:, NECK]
        return errors

    @property
    def frames(self) -> Indices:
        """The number of each of the person's T frames in the video, counted from 0."""
        # Return a copy, so that a user cannot change the header, on which flows and exports depend.
        return self.header.index.copy()

    @property
    def shot(self) -> int:
        """The number of the shot in which the person appears, from 1. Cuts separate the shots."""
        return int(self.header.shot[0])

    @property
    def score(self) -> Float[np.ndarray, "T"]:
        """The tracker's confidence in the pose of each frame, from 0 to 1, shape (T,).

        The score is 0 in frames without a pose, and NaN if another tool has found the person.
        docs/explanations/tracker.md explains how it is computed.
        """
        scores = self.track.scores
        return np.full(len(self.estimated), np.nan, np.float32) if scores is None else scores

    @property
    def sure(self) -> bool:
        """Whether the tracker is confident that this track is a human.

        If this is False, the tracker may have followed an animal or an object. The reason for the
        doubt is logged as a warning during the pose estimation.
        """
        return not self.track.doubt

    @property
    def path_unknown(self) -> FrameMask:
        """The frames in which `joints_world` does not show the path over the ground, shape (T,).

        These are the frames in which the camera travels or zooms. If the ground seems to slope, the
        vertical may be wrong, so all frames are marked.
        """
        unknown = np.full(len(self.time), self.pose.has_doubtful_slope)
        travels = self.pose.camera_estimate.travels
        return unknown if travels is None else unknown | travels

    @property
    def metres_guessed(self) -> bool:
        """Whether the person's size is guessed, and with it all distances and speeds.

        The size is known if you give the height, or 3D joints in metres from another tool.
        """
        return self.is_lifted and not self.pose.has_given_height

    @property
    def angles(self) -> "pd.DataFrame":
        """A table of the joint angles in degrees, with one row for each frame.

        The index is the time in s, and the columns have names such as "left knee flexion". An angle
        is NaN where its joint is outside the image or has no estimate.
        """
        return self._tabulate(self.compute_angles(self.joints_camera)).astype(float)

    @property
    def uncertain(self) -> "pd.DataFrame":
        """A boolean table that marks the unreliable values in `angles`.

        An angle is uncertain if its expected error exceeds 10 degrees, or 7 for an adduction.
        `person.angles.mask(person.uncertain)` replaces these values by NaN.
        """
        return self._tabulate(self.find_uncertain_angles())

    def save(self, path: File) -> None:
        """Export the person's motion to a file, in the format that the end of its name indicates.

        docs/reference/exports.md describes the formats.

        Args:
            path: The file to write. A name that ends with `.npz`, `.csv`, `.trc`, `.c3d`, `.bvh`,
                `.glb` or `.coco.json` gets the pose in that format. A name that ends with
                `angles.csv` or `peaks.csv` gets that table instead. A name that ends with
                `openpose` becomes a new folder of OpenPose's JSON files.

        Raises:
            InputError: The name indicates no known format, the format needs joints that are
                missing, or the folder for OpenPose's files already has content.

        Examples:
            >>> clip = flowpose.Clip.from_video(video, frames={"rate": 10, "end": 0.5})
            >>> person = flowpose.Person(clip, flowpose.refine_pose(clip))
            >>> person.save("walk.bvh")
            >>> person.save("walk_angles.csv")
        """
        path = Path(path)
        writers = {name.removeprefix("pose"): writer for name, writer in POSE_WRITERS.items()}
        endings = [ending for ending in writers if path.name.endswith(ending)]
        remedy = f"end the name with one of {', '.join(writers)}"
        check(endings, path, "unknown format", f"{remedy}; for .html and .mp4, use people.save")
        if endings[0] == "openpose":
            check_no_files(path)
        resolve_name(writers[endings[0]])(path, self)

    @property
    def up(self) -> Float[np.ndarray, "3"]:
        """The world's upward direction as a unit vector in camera axes, shape (3,)."""
        return self.camera_to_world[1, :3]

    @property
    def in_image(self) -> JointMask:
        """The mask of the joints whose projection lies inside the video's image, shape (T, J)."""
        return is_in_image(self.joints_2d, self.header.video.size)

    @property
    def observable(self) -> JointMask:
        """The mask of the joints that could have been observed in each frame, shape (T, J).

        It is True if the joint lies inside the image, and the frame's pose was estimated rather
        than interpolated.
        """
        return self.in_image & self.estimated[:, None]

    def place(self, camera_to_world: Transform, scale: float = 1) -> "Person":
        """Return a copy of this person with a new world coordinate system and, optionally, size.

        This is used to make all people in a video stand on the same ground plane.

        Args:
            camera_to_world: The new rigid transform from camera to world coordinates, shape (4, 4).
            scale: The factor by which the 3D joints are scaled about the camera's centre. The
                person becomes larger and more distant, so the 2D joints do not change.

        Returns:
            The copy, with scaled `joints_camera`, `initial_joints_camera` and `joints_world`. Its
            attribute `pose` keeps the original scale.
        """
        placed = copy(self)
        placed.camera_to_world = camera_to_world
        # The errors of the leans depend on the vertical.
        vars(placed).pop("expected_errors", None)
        placed.joints_camera = scale * self.joints_camera
        placed.initial_joints_camera = scale * self.initial_joints_camera
        return placed

    def compute_angles(self, joints: Points3D) -> dict[str, Float[np.ndarray, "T J"]]:
        """Compute the joint angles from this person's refined or initial 3D joints.

        Args:
            joints: Either `joints_camera` or `initial_joints_camera`, in m, shape (T, J, 3).

        Returns:
            A dictionary from each kind of angle, such as "flexion", to its values in degrees, shape
            (T, J). The values are unwrapped over time, so they do not jump by 360 degrees. An angle
            is NaN if its joint is outside the image, if the frame has no estimated pose, or if the
            angle depends on a joint that is never detected.
        """
        is_given, is_known = self.observable, (self.confidence != 0).any(0)
        # One visible hip is enough, because it shows where the other hip is.
        is_given[:, HIPS] = is_given[:, HIPS].any(1, keepdims=True)
        # The arms need only the rough direction of the trunk, for which guessed hips will do.
        is_given &= is_known[HIPS].any() | np.isin(range(len(is_known)), LIMBS[1])
        is_known[HIPS] = True

        angles = {name: np.empty(is_given.shape, joints.dtype) for name in ANGLES}
        for start in range(0, len(is_given), BLOCK_FRAMES):
            block = slice(start, start + BLOCK_FRAMES)
            for name, values in joint_angles(mask_points(joints[block], is_known), self.up).items():
                angles[name][block] = np.where(is_given[block], values, np.nan)
        return {name: unwrap_degrees(angles[name]) for name in ANGLES}

    def find_uncertain_angles(self) -> dict[str, JointMask]:
        """Find the joint angles whose expected error is too large to trust them.

        Returns:
            A dictionary from each kind of angle, such as "flexion", to a mask of shape (T, J) that
            is True for uncertain angles. Missing angles (NaN) are not marked.
        """
        angles, errors = self.compute_angles(self.joints_camera), self.expected_errors
        return {
            name: np.isfinite(angles[name]) & ~(errors[name] <= MAX_CERTAIN_ERROR_DEG[name])
            for name in ANGLES
        }

    def _tabulate(self, angles: dict[str, np.ndarray]) -> "pd.DataFrame":
        """Turn per-joint arrays of angles into a table with named columns, indexed by time in s."""
        # Export jobs need no tables, and should not wait for this import.
        import pandas as pd

        return pd.DataFrame(name_angles(angles), index=pd.Index(self.time, name="time_s"))


def read_person(before: File, keypoints: File, after: File) -> Person:
    """Load a `Person` from the HDF5 files that the Snakemake workflow writes for one sequence.

    Args:
        before: The file of the initial pose, `pose_0.h5`. It also has the frame numbers, the
            timestamps and the crop.
        keypoints: The file `keypoints.h5`. The optical flow in it is large, and is not read.
        after: The file of the last refined pose, `pose_<k>.h5`. It is the same as `before` if the
            pose was not refined.

    Returns:
        The person, with the initial and the refined pose.

    Raises:
        InputError: A file is missing or damaged.
    """
    estimate = _to_single_precision(read_pose(before))
    refined = estimate if after == before else _to_single_precision(read_pose(after))
    header, track = read_header(before), read_track(before)
    return Person(
        InitialEstimate(header, estimate, read_keypoints(keypoints), track=track), refined
    )


def _to_single_precision(pose: Pose) -> Pose:
    """Return a copy of a pose with its large arrays in float32, to save memory.

    The 3D joints stay accurate to about a micrometre. The copy omits the optional attribute
    `fused_2d`, which `Person` does not need.
    """
    pose = pose.in_estimator_axes()
    names = ("joints_3d", "root_translation", "joints_2d", "feet", "confidence")
    arrays = {name: getattr(pose, name) for name in names if getattr(pose, name) is not None}
    single = {name: array.astype(np.float32, copy=False) for name, array in arrays.items()}
    return replace(pose, fused_2d=None, **single).in_camera_axes()


def _project_to_video(pose: Pose, header: FramesHeader) -> Points2D:
    """Get a pose's 2D joints in px of the original video, shape (T, 14 or 18, 2).

    If the pose has feet, their heels and toes are projected and appended to the 14 joints.
    """
    joints_2d = header.crop.to_video(pose.joints_2d)
    if pose.feet is not None:
        feet = pose.in_moving_camera().joints_and_feet[:, len(METRO_14) :]
        camera = PinholeCamera.from_header(pose.camera_estimate.apply_focal_length(header))
        joints_2d = np.hstack([joints_2d, header.crop.to_video(camera.project(feet))])
    return joints_2d.astype(np.float32)
