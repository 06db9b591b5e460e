"""What is known of one person before the method begins."""

from dataclasses import dataclass, field

import numpy as np
from jaxtyping import Float

from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import FramesHeader
from flowpose.types.flow import BackgroundFlow, JointFlow
from flowpose.types.pose import Keypoints, Pose


@dataclass(frozen=True)
class TrackInfo:
    """Who somebody is among the people of a video.

    Attributes:
        person: Their number. None if nobody was found.
        n_other_people: How many other people were found, without the unsure tracks.
        ends_at_crossing: Whether they cannot be told from another person after the last frame.
        doubt: Why the track is unsure, as a clause. It is empty for a sure one.
        scores: How sure the tracker's pose is in each frame, from 0 to 1, shape (T,). It is 0
            where there is none. None if another tool has found the person.
        face: x and y in px of the video, and the confidence, of the FACE, shape (T, 5, 3). It is
            0 where it is not detected. None if the keypoints have no face.
        tool_id: The person's ID in the keypoints of another tool. It is empty if they have none.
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
    """The estimates of one person in the T frames that are used.

    Attributes:
        keypoints: The detected 2D joints, in px of the frames.
        joint_flow: The optical flow at the keypoints.
        background: The flow of the background. If None, the camera is taken to be at rest.
    """

    header: FramesHeader
    pose: Pose
    keypoints: Keypoints
    joint_flow: JointFlow | None = None
    background: BackgroundFlow | None = None
    track: TrackInfo = field(default_factory=TrackInfo)

    @property
    def camera(self) -> PinholeCamera:
        """The camera of each frame, in its px."""
        return PinholeCamera.from_header(self.header)
