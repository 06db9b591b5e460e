"""The data classes for what is known about one person before their pose is refined.

An `InitialEstimate` holds the person's unrefined 3D pose and 2D keypoints, and is the input of
every refinement method. Its `TrackInfo` says which person of the video it belongs to.
"""

from dataclasses import dataclass, field

import numpy as np
from jaxtyping import Float

from flowpose.doubts import Doubt
from flowpose.errors import check
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import FramesHeader
from flowpose.types.flow import BackgroundFlow, JointFlow
from flowpose.types.pose import Keypoints, PlacedJoints, Pose


@dataclass(frozen=True)
class TrackInfo:
    """Which of a video's people an estimate belongs to, and how reliably the person was tracked.

    Attributes:
        person: The person's number in the video, from 1. None if no person was found.
        n_other_people: How many other people were found, not counting low-confidence tracks.
        ends_at_crossing: Whether the track ends because the person can no longer be told apart from
            another person.
        doubt: A phrase for warnings that says why the track may not show a real person. It is empty
            for a high-confidence track.
        scores: The tracker's confidence in the pose of each frame, from 0 to 1, shape (T,). It is 0
            in frames without a pose. None if another tool has found the person.
        face: The keypoints of the nose, the eyes and the ears, shape (T, 5, 3): x and y in pixels
            of the original video, and the confidence. Undetected ones are 0. None if the detector
            has no keypoints on the face.
        tool_id: If the poses were imported from another tool, the ID that this tool gave the
            person. It is empty if there is no such ID.
    """

    person: int | None = None
    n_other_people: int = 0
    ends_at_crossing: bool = False
    doubt: str = ""
    scores: Float[np.ndarray, "T"] | None = field(default=None, compare=False)
    face: Float[np.ndarray, "T 5 3"] | None = field(default=None, compare=False)
    tool_id: str = ""


@dataclass(frozen=True)
class InitialEstimate:
    """One person's unrefined 3D pose, 2D keypoints and optical flow: the input of pose refinement.

    Attributes:
        header: The frame numbers, timestamps and crop of the T frames selected for processing.
        pose: The 3D pose as the pose estimator has given it.
        keypoints: The detected 2D joints, in pixels of the frames.
        joint_flow: The optical flow at the keypoints. None if it was not measured.
        background: The motion of the background. If None, the camera is assumed to be static.
        track: Which of the video's people this is, and how reliably they were tracked.
    """

    header: FramesHeader
    pose: Pose
    keypoints: Keypoints
    joint_flow: JointFlow | None = None
    background: BackgroundFlow | None = None
    track: TrackInfo = field(default_factory=TrackInfo)

    @property
    def doubts(self) -> tuple[Doubt, ...]:
        """The known reasons why the estimate may be wrong, each with a `kind` and a `message`."""
        return self.pose.doubts

    @property
    def camera(self) -> PinholeCamera:
        """The pinhole camera that projects 3D points to pixels of the frames."""
        return PinholeCamera.from_header(self.header)

    def check_owns(self, pose: Pose) -> None:
        """Check that a user's argument is a `Pose` of this estimate's video, frames and crop.

        Raises:
            InputError: The value is not a `Pose`, has a wrong array, or was made for another clip.
        """
        problem = f"expected a Pose, found {type(pose).__name__}"
        check(isinstance(pose, Pose), "pose", problem, "use the result of refine_pose")
        n_frames = len(self.header.index)
        problem = f"the pose has {len(pose.joints_2d)} frames, but the clip has {n_frames}"
        check(len(pose.joints_2d) == n_frames, "pose", problem, "use a pose of this clip")
        for name in PlacedJoints._fields:
            array, shape = getattr(pose, name), getattr(self.pose, name).shape
            # The steps would ignore the mask of a masked array.
            is_plain = isinstance(array, np.ndarray) and not np.ma.is_masked(array)
            found = f"{type(array).__name__} of shape {tuple(np.shape(array))}"
            problem = f"expected an ndarray of shape {shape}, found {found}"
            remedy = "`evaluate` takes other skeletons, masks and tensors in place of a Pose"
            check(is_plain and array.shape == shape, f"pose.{name}", problem, remedy)
        origins = {pose.origin, self.pose.origin} - {""}
        problem = "the pose was made for another video, for other frames, or for another crop"
        check(len(origins) < 2, "pose", problem, "use a pose of this clip")
