"""What is known of one person before the method begins."""

from dataclasses import dataclass, field

from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import FramesHeader
from flowpose.types.flow import BackgroundFlow, JointFlow
from flowpose.types.pose import Keypoints, Pose


@dataclass(frozen=True)
class TrackInfo:
    """Who somebody is among the people whom flowpose has tracked in a video.

    Attributes:
        person: Their number in people.png. None if another tool has found the keypoints.
        n_other_people: How many other people were tracked.
        ends_at_crossing: Whether they cannot be told from another person after the last frame.
        doubts: Sentences that say why this may be no person; mostly empty.
    """

    person: int | None = None
    n_other_people: int = 0
    ends_at_crossing: bool = False
    doubts: str = ""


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
