"""The poses of everybody in a video, in one call."""

from collections.abc import Sequence
from dataclasses import dataclass
from functools import partial

from numpy.typing import ArrayLike

from flowpose.api.arrays import parse_source
from flowpose.api.clip import find_tracks, make_progress_bar, read_files, run_models
from flowpose.api.networks import check_device
from flowpose.api.settings import EstimatorPart, Keys, parse_part, parse_video
from flowpose.api.video import Motion
from flowpose.arrays import File, Points2D, Points3D
from flowpose.errors import check
from flowpose.estimates.assembly.sources import Sources
from flowpose.flow.networks.opening import Device
from flowpose.io.video.image_array import VideoInput
from flowpose.kinematics.comparison import PoseComparison
from flowpose.kinematics.scene import make_scene
from flowpose.settings import EstimateSettings, FrameSettings, PoseSettings, VideoSettings
from flowpose.settings.parts import MAX_PEOPLE
from flowpose.stages.refine_people import refine_people
from flowpose.tracking.detectors import Detector
from flowpose.types.video_poses import VideoPoses


@dataclass(frozen=True)
class Person(Motion):
    """A person of `video_poses`. Like a `Result`, it has `angles`, `score`, `sure` and `save`."""

    comparison: PoseComparison

    @property
    def joints_world(self) -> Points3D:
        """The joints in m, shape (T, J, 3). All have the same axes, and the ground is y = 0."""
        return self.comparison.joints_world

    @property
    def joints_2d(self) -> Points2D:
        """The joints in px of the video, shape (T, J, 2). J is 14, or 18 with the feet."""
        return self.comparison.after.joints_2d


def video_poses(
    video: File | ArrayLike,
    *,
    people: int = MAX_PEOPLE,
    heights: Sequence[float] = (),
    frames: FrameSettings | Keys | None = None,
    fps: float | None = None,
    focal_length: str | None = None,
    intrinsics: ArrayLike | None = None,
    detector: str | Detector = "mediapipe",
    estimator: EstimatorPart = "mediapipe",
    refinement: str | PoseSettings | Keys = "guided-sparse",
    device: Device = "auto",
) -> dict[int, Person]:
    """Track the people in a video, and refine their poses, as `make video` does.

    `process_video` explains the keywords from `frames` on.

    Args:
        video: A video file, a folder of images, or RGB frames with the shape (T, H, W, 3).
        people: How many are taken at most. Spectators are left out.
        heights: Those of person 1, of person 2, and so on, m.

    Returns:
        The people by their numbers, from 1. Somebody whose pose fails is left out, with a warning.

    Raises:
        InputError: A setting is not valid, or the video is missing or damaged.

    Examples:
        >>> people = flowpose.video_poses(video, frames={"end": 0.2})
        >>> people[1].joints_world.shape
        (6, 18, 3)
    """
    check_count(people, least=1)
    for height in heights:
        parse_video(None, height=height)
    settings = parse_video(
        frames, fps=fps, focal_length=focal_length, intrinsics=intrinsics, detector=detector
    )
    source = parse_source(video, settings.fps)
    poses = estimate_people(source, settings, estimator, refinement, people, heights, device)
    return {number: Person(pose) for number, pose in make_scene(poses).poses.items()}


def check_count(people: int, least: int) -> None:
    """Raise an InputError unless the keyword `people` is an integer of at least this."""
    problem = f"expected an integer of at least {least}, found {people!r}"
    check(isinstance(people, int) and people >= least, "people", problem)


def estimate_people(
    video: VideoInput,
    settings: VideoSettings,
    estimator: EstimatorPart,
    refinement: str | PoseSettings | Keys,
    max_people: int,
    heights: Sequence[float],
    device: Device,
) -> VideoPoses:
    """Run the stages of `video_poses`."""
    check_device(device)
    part = parse_part("estimator", estimator, EstimateSettings)
    refinement = parse_part("refinement", refinement, PoseSettings)
    tracks = find_tracks(video, settings, device, allow_nobody=True)
    run = partial(run_models, video, part, settings, device, allow_nobody=True)
    tracked = Sources(None if part.pose else tracks, None if part.keypoints else tracks)
    return refine_people(
        video,
        tracks,
        read_files(part) | run(None) | tracked,
        settings,
        refinement,
        max_people=max_people,
        in_boxes=(lambda n: run(tracks.people.select_person(n))) if part.has_boxes else None,
        heights=heights,
        error_mm=part.error_mm,
        progress=make_progress_bar("refine_pose"),
    )
