"""The first step: finding the person in a video, and the first estimate of their pose."""

from collections import deque
from dataclasses import dataclass, field, replace
from functools import cache, partial
from typing import Any

from tqdm import tqdm

from flowpose._utils.streams import LazyStream
from flowpose.api.networks import count_threads, locate_file
from flowpose.api.settings import PARTS, Settings
from flowpose.arrays import File, Frames, Progress
from flowpose.errors import check
from flowpose.tracking.mediapipe_pose import MediaPipe
from flowpose.pose.assembly.sources import Sources, read_sources
from flowpose.settings import DETECTOR, LANDMARKS, VideoSettings
from flowpose.stages.assemble_estimates import assemble_estimates
from flowpose.stages.extract_frames import extract_frames
from flowpose.stages.find_people import find_people
from flowpose.types.first_estimate import FirstEstimate
from flowpose.types.people import Tracks
from flowpose.video.frame_extraction import FrameExtraction

# The keys that a clip cannot change, because they have decided its first estimate.
FIXED_KEYS = {*VideoSettings.model_fields, "estimator"} - {"height"}


@dataclass(frozen=True, kw_only=True)
class Clip(FirstEstimate):
    """One person in a video, with the first estimate of their pose.

    Attributes:
        header: The numbers and times of the T frames that are used, and where they are.
        pose: The estimated 3D pose.
        keypoints: The detected 2D joints, in px of the frames.
        video: The video file, or the folder of images.
        settings: The settings of all steps.
        frames: T images (H, W, 3) in RGB. They are decoded when they are first needed.
        tracks: Everybody whom MediaPipe has found. None if `estimator` has another source.
    """

    video: File
    settings: Settings
    frames: Frames
    tracks: Tracks | None = None
    # The settings as they were given, without their defaults.
    _keys: dict[str, Any] = field(default_factory=dict, repr=False)

    def with_settings(self, **changes: Any) -> "Clip":
        """Change the settings of the steps that follow.

        Args:
            **changes: `height`, `device`, or keys of the method. Each part is replaced as a whole.
                Another `algorithm` starts from its own default parts.

        Returns:
            A copy with these settings.

        Raises:
            InputError: A key is not valid, or would change the first estimate.

        Examples:
            >>> clip.with_settings(refinement={"repair": False}).settings.refinement.repair
            False
        """
        for name in sorted(FIXED_KEYS & changes.keys()):
            check(False, name, "it affects the first estimate", "pass it to estimate_pose")
        is_same = changes.get("algorithm", self.settings.algorithm) == self.settings.algorithm
        kept = {name: value for name, value in self._keys.items() if is_same or name not in PARTS}
        return replace(self, settings=Settings.parse(kept | changes), _keys=kept | changes)


def estimate_pose(video: File, **settings: Any) -> Clip:
    """Make the first estimate: with MediaPipe, or from the files that `estimator` names.

    The first call with MediaPipe downloads its networks.

    Args:
        video: A video file, or a folder of images.
        **settings: The keys of `Settings`. The clip keeps them for later steps.

    Returns:
        The frames around the person, with the 3D pose, the 2D keypoints and the flow at these.

    Raises:
        InputError: A setting is not valid, a file is missing or damaged, or the video has no such
            person.

    Examples:
        >>> short = flowpose.estimate_pose(video, frames={"rate": 10, "end": 0.3})
        >>> short.keypoints.joints_2d.shape
        (3, 14, 2)
    """
    # Before the search for people, which takes long.
    config = Settings.parse(settings)
    estimates = config.estimator

    sources = read_sources(estimates.pose, estimates.keypoints)
    tracks = None
    if estimates.run_tracker:
        networks = MediaPipe(locate_file(DETECTOR), locate_file(LANDMARKS), count_threads())
        people = find_people(video, networks, config, progress=make_progress_bar("find_people"))
        tracks = Tracks(people, str(video))
        sources = Sources(sources.pose if estimates.pose else tracks, sources.keypoints or tracks)

    @cache
    def choose_frames() -> FrameExtraction:
        return extract_frames(video, sources, config, only_with_person=estimates.are_tracked)

    header = None
    if not estimates.are_tracked:
        # Only decoding shows how many frames there are. They are not kept, as the pose needs none.
        deque(choose_frames(), maxlen=0)
        header = choose_frames().header
    is_searched = estimates.are_tracked and not estimates.keypoints
    first = assemble_estimates(sources, config, video=None if is_searched else video, header=header)
    # A copy, because a crop may be a view of the whole image.
    decode = cache(lambda: [frame.copy() for frame in choose_frames()])
    frames = LazyStream(lambda t: decode()[t], range(len(first.header.index)))
    own_tracks = None if estimates.pose or estimates.keypoints else tracks
    return Clip(
        **vars(first),
        video=video,
        settings=config,
        frames=frames,
        tracks=own_tracks,
        _keys=settings,
    )


def make_progress_bar(stage: str) -> Progress:
    """Make a progress bar that is left out if the output is a file."""
    return partial(tqdm, desc=stage, disable=None, leave=False)
