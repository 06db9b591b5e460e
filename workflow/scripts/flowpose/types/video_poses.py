"""The poses of everybody in a video."""

from dataclasses import dataclass

from flowpose.geometry.frames import FramesHeader
from flowpose.types.initial_estimate import TrackInfo
from flowpose.types.pose import Pose


@dataclass(frozen=True)
class PersonPose:
    """One person's pose before and after the refinement, in px of their own frames.

    Attributes:
        has_height: Whether their height was stated.
    """

    header: FramesHeader
    track: TrackInfo
    initial: Pose
    refined: Pose
    has_height: bool = False


@dataclass(frozen=True)
class VideoPoses:
    """The people of a video.

    Attributes:
        header: All frames of the video.
        people: Their poses by their numbers. There may be none.
        warnings: Those of the tracker and of the refinement.
    """

    header: FramesHeader
    people: dict[int, PersonPose]
    warnings: tuple[str, ...] = ()
