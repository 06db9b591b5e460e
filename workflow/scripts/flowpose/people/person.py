"""One person's result, as users, exports and pictures get it."""

from copy import copy
from dataclasses import replace
from functools import cached_property
from pathlib import Path
from pkgutil import resolve_name
from typing import TYPE_CHECKING

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, FrameMask, Indices, JointMask, Points2D, Points3D, Transform
from flowpose.errors import check
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import FramesHeader, is_in_image
from flowpose.geometry.joint_angles import ANGLES, joint_angles, name_angles, unwrap_degrees
from flowpose.geometry.skeletons import ANKLE_OF, HIPS, LIMBS, METRO_14, NECK, SHOULDERS, WITH_FEET
from flowpose.geometry.vectors import mask_points, transform_points
from flowpose.guided.expected_errors.visibility import (
    BLOCK_FRAMES,
    MAX_CERTAIN_ERROR_DEG,
    estimate_angle_errors,
    find_visible_joints,
)
from flowpose.guided.world.ground import add_world_frame
from flowpose.io.storage.atomic import check_no_files
from flowpose.io.storage.frames_file import read_header
from flowpose.io.storage.pose_file import read_keypoints, read_pose, read_track
from flowpose.people.writers import POSE_WRITERS
from flowpose.tracking.scores import find_cut_off_trunks
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Pose

if TYPE_CHECKING:
    import pandas as pd


class Person:
    """One person in T frames, with J joints: 14, or 18 with the feet.

    Args:
        clip: A `Clip`. You need this call only for your own experiments.
        pose: A result for that clip, such as that of `refine_pose`.

    Attributes:
        joints: The names of the J joints.
        joints_camera: The joints in m, shape (T, J, 3), from the camera of the person's first
            frame: x right, y down and z forward.
        joints_2d: The joints in px of the video, shape (T, J, 2).
        initial_joints_camera: `joints_camera` before the refinement.
        initial_joints_2d: `joints_2d` before the refinement.
        time: The time of each frame, s after the first one of the video.
        estimated: False for frames without an estimate, in which the pose is interpolated.
        confidence: The detector's, from 0 to 1, shape (T, J). It is NaN for joints that the
            detector does not have, and 0 outside the image and in frames without an estimate.
        camera_to_world: The transform from `joints_camera` to `joints_world`, shape (4, 4).
        carried: Which joints the detector has lost, and the flow has carried, shape (T, J).
        pose: The given `Pose`, which guides the flow. It is not scaled to fit other people.
        header: Where the frames of `pose` are in the video.
        track: Who this is among the people of the video. `track.tool_id` is the person's ID in
            the keypoints of another tool, as text.
        is_refined: False if `pose` is the initial estimate.
        is_lifted: Whether the depth is from MediaPipe or our network alone.

    Examples:
        >>> angles = flowpose.Person(clip, pose).angles
        >>> bool(0 < angles["left shoulder elevation"].mean() < 90)
        True
    """

    def __init__(self, clip: InitialEstimate, pose: Pose) -> None:
        self.pose, self.header, self.track = pose, clip.header, clip.track
        self.time, self.estimated = clip.header.time, clip.pose.estimated
        self.is_refined = pose is not clip.pose
        self.is_lifted = clip.pose.traits.needs_lifting

        initial, refined = _to_single_precision(clip.pose), _to_single_precision(pose)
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
        if refined.camera_to_world is None:
            refined = add_world_frame(refined)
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
        """The joints in m, shape (T, J, 3). A shot's people share the axes. The ground is y = 0."""
        return transform_points(self.joints_camera, self.camera_to_world)

    @cached_property
    def seen(self) -> JointMask:
        """Which joints are detected and near their keypoints, shape (T, J). Others are guessed."""
        confidence = np.where(self.carried, 1, self.confidence)
        return find_visible_joints(
            self.joints_camera, self.time, self.observable, confidence, self.pose.residual
        )

    @property
    def is_cut_off(self) -> FrameMask:
        """The frames in which the picture seems to end below the shoulders, shape (T,)."""
        return find_cut_off_trunks(self.joints_2d, self.track.scores, self.header.video.size)

    @cached_property
    def expected_errors(self) -> dict[str, Float[np.ndarray, "T J"]]:
        """The expected error of each of the `ANGLES` at each joint, degrees, shape (T, J)."""
        joints, residual, seen = self.joints_camera, self.pose.residual, self.seen.copy()
        if self.pose.feet is not None:
            # The optical flow can track an ankle that the detector has lost, but not its foot.
            seen[:, len(METRO_14) :] &= ~self.carried[:, ANKLE_OF]
        # A trunk that is squeezed into the image also displaces the hips and the knees.
        seen[self.is_cut_off & self.in_image[:, NECK]] = False
        return estimate_angle_errors(
            joints, self.time, seen, residual, self.up, is_lifted=self.is_lifted
        )

    @property
    def angle_error(self) -> Float[np.ndarray, "T J"]:
        """The expected error of each joint's main angle, degrees, shape (T, J).

        The main angle is a shoulder's elevation, the trunk's forward lean at the neck, and the
        flexion elsewhere.
        """
        errors = self.expected_errors["flexion"].copy()
        errors[:, SHOULDERS] = self.expected_errors["elevation"][:, SHOULDERS]
        errors[:, NECK] = self.expected_errors["lean_forward"][:, NECK]
        return errors

    @property
    def frames(self) -> Indices:
        """The numbers of the T frames in the video."""
        # Return a copy, so that a user cannot change the header, on which flows and exports depend.
        return self.header.index.copy()

    @property
    def shot(self) -> int:
        """The number of the person's shot, from 1."""
        return int(self.header.shot[0])

    @property
    def score(self) -> Float[np.ndarray, "T"]:
        """How sure the tracker is of each frame's pose, from 0 to 1 (docs/detectors.md).

        It is 0 in frames without a pose, and NaN if another tool has found the person.
        """
        scores = self.track.scores
        return np.full(len(self.estimated), np.nan, np.float32) if scores is None else scores

    @property
    def sure(self) -> bool:
        """False if the track may be of an animal or an object. A warning then says why."""
        return not self.track.doubt

    @property
    def angles(self) -> "pd.DataFrame":
        """The joint angles in degrees, with a row for each time. Unknown ones are NaN."""
        return self._tabulate(self.compute_angles(self.joints_camera)).astype(float)

    @property
    def uncertain(self) -> "pd.DataFrame":
        """Which `angles` have a large expected error. `angles.mask(uncertain)` leaves them out."""
        return self._tabulate(self.find_uncertain_angles())

    def save(self, path: File) -> None:
        """Write the pose in the format that the suffix names (docs/exports.md).

        Args:
            path: Ends with `.npz`, `.csv`, `.trc`, `.c3d`, `.bvh` or `.coco.json`. A name that
                ends with `angles.csv` gets the `angles`, and one with `openpose` is a new folder.

        Raises:
            InputError: The suffix is unknown, or its format needs joints that are missing.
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
        """The vertical in the axes of the camera."""
        return self.camera_to_world[1, :3]

    @property
    def in_image(self) -> JointMask:
        """The mask of the joints that are inside the image."""
        return is_in_image(self.joints_2d, self.header.video.size)

    @property
    def observable(self) -> JointMask:
        """The mask of the joints that are inside the image, in frames with an estimate."""
        return self.in_image & self.estimated[:, None]

    def place(self, camera_to_world: Transform, scale: float = 1) -> "Person":
        """Copy the person into another world frame.

        Args:
            camera_to_world: The new transform, shape (4, 4).
            scale: The 3D joints are scaled by this about the camera, so the 2D joints stay.
        """
        placed = copy(self)
        placed.camera_to_world = camera_to_world
        # The errors of the leans depend on the vertical.
        vars(placed).pop("expected_errors", None)
        placed.joints_camera = scale * self.joints_camera
        placed.initial_joints_camera = scale * self.initial_joints_camera
        return placed

    def compute_angles(self, joints: Points3D) -> dict[str, Float[np.ndarray, "T J"]]:
        """Compute the angles of all joints in the image.

        Args:
            joints: `joints_camera` or `initial_joints_camera`.

        Returns:
            The result of `joint_angles` in degrees, unwrapped over time. An angle is NaN if its
            joint is not `observable`, or if it needs a joint that is never detected.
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
        return {name: np.apply_along_axis(unwrap_degrees, 0, angles[name]) for name in ANGLES}

    def find_uncertain_angles(self) -> dict[str, JointMask]:
        """Find the angles that are given, but have a large expected error.

        Returns:
            For each of the `ANGLES`, a mask of shape (T, J).
        """
        angles, errors = self.compute_angles(self.joints_camera), self.expected_errors
        return {
            name: np.isfinite(angles[name]) & ~(errors[name] <= MAX_CERTAIN_ERROR_DEG[name])
            for name in ANGLES
        }

    def _tabulate(self, angles: dict[str, np.ndarray]) -> "pd.DataFrame":
        # Export jobs need no tables, and should not wait for this import.
        import pandas as pd

        return pd.DataFrame(name_angles(angles), index=pd.Index(self.time, name="time_s"))


def read_person(before: File, keypoints: File, after: File) -> Person:
    """Read the person of a sequence in a study.

    Args:
        before: pose_0.h5, which also has the header of the frames.
        keypoints: keypoints.h5. Its sparse flow is large, and is not read.
        after: The last pose_k.h5.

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
    """Halve the memory of the arrays that a person needs. They stay exact to a micrometre."""
    names = ("joints_3d", "root_translation", "joints_2d", "feet", "confidence")
    arrays = {name: getattr(pose, name) for name in names if getattr(pose, name) is not None}
    single = {name: array.astype(np.float32, copy=False) for name, array in arrays.items()}
    return replace(pose, fused_2d=None, **single)


def _project_to_video(pose: Pose, header: FramesHeader) -> Points2D:
    """Give the 2D joints in px of the video. The feet, if any, follow them."""
    joints_2d = header.crop.to_video(pose.joints_2d)
    if pose.feet is not None:
        feet = pose.in_moving_camera().joints_and_feet[:, len(METRO_14) :]
        camera = PinholeCamera.from_header(pose.camera_estimate.apply_focal_length(header))
        joints_2d = np.hstack([joints_2d, header.crop.to_video(camera.project(feet))])
    return joints_2d.astype(np.float32)
