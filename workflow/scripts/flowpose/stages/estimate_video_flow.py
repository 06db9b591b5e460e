"""The stage that estimates the flow of a video's whole image, guided by everybody's pose."""

import math
from collections.abc import Iterable, Iterator
from dataclasses import replace
from itertools import pairwise

import numpy as np
from jaxtyping import Bool

from flowpose._utils.streams import prefetch_map
from flowpose.arrays import Flow, Frame, RgbImage
from flowpose.errors import check
from flowpose.flow.estimator import Encoded, Estimator
from flowpose.geometry.frames import CropTransform, FramesHeader
from flowpose.geometry.interpolation import resample_linear
from flowpose.guided.adaptation.crops import follow_person
from flowpose.guided.adaptation.guidance import CroppedBody, FlowGuide, PersonView, View
from flowpose.io.video.frame_selection import check_crop, select_indices
from flowpose.io.video.image_array import VideoInput
from flowpose.io.video.source import VideoFrames
from flowpose.settings import FlowSettings, FrameSettings
from flowpose.types.pose import Pose
from flowpose.types.video_poses import PersonPose

# A smaller person is zoomed to a crop of this area, unless `crop_area_px` is set.
_CROP_AREA_PX = 110_000
# The frames of the pairs that are computed at the same time have this area, which takes 400 MB.
_MAX_PARALLEL_AREA_PX, _MAX_PARALLEL_PAIRS = 900_000, 3
# The key of the whole frame among the crops, whose keys count the people from 0.
_FRAME = -1

_Images = dict[int, tuple[Frame, Encoded]]


def select_flow_frames(
    video: VideoInput, whole: FramesHeader, frames: FrameSettings, max_side: int | None
) -> FramesHeader:
    """Select some frames from the header of all, and scale them down to a longer side in px.

    Raises:
        InputError: There are fewer than two, or they are tiny.
    """
    numbers, info = select_indices(frames, whole.time), whole.video
    problem = f"{info.n_frames} frames, of which {len(numbers)} are used"
    check(len(numbers) >= 2, video, problem, "a flow needs at least two")
    transform = CropTransform.from_video_size(info.size, None, None, max_side, info.aspect)
    check_crop(video, info.size, transform)
    return FramesHeader(np.array(numbers), whole.time[numbers], info, transform)


class VideoFlowStage:
    """The flows of a video. They are computed while they are read, so the length does not matter.

    Args:
        header: The result of `select_flow_frames`.
        people: Their poses are interpolated if they have other frames.
        settings: Its keys `crop_area_px` and `use_pose_motion` apply.
        fps: A frame rate, Hz, that replaces that of the video.

    Attributes:
        has_pose: For each pair, whether anybody has a pose in both frames.
    """

    def __init__(
        self,
        video: VideoInput,
        header: FramesHeader,
        people: Iterable[PersonPose],
        settings: FlowSettings,
        fps: float | None = None,
    ) -> None:
        self.video, self.header, self.settings, self.fps = video, header, settings, fps
        spans = ((person, _find_span(person, header)) for person in people)
        area_px = settings.crop_area_px or _CROP_AREA_PX
        self._people = [
            _Person(item, header, span, area_px) for item, span in spans if len(span) > 1
        ]
        self.has_pose: Bool[np.ndarray, "pairs"] = np.zeros(len(header.index) - 1, bool)
        for person in self._people:
            self.has_pose[person.span[:-1]] |= person.estimated[:-1] & person.estimated[1:]

    def run(
        self, estimator: Estimator, pairs: range | None = None, *, backward: bool = False
    ) -> Iterator[list[Flow]]:
        """Yield the forward flow of each pair, and perhaps the backward one, in px of the frames.

        Args:
            pairs: Some consecutive pairs. None is all.

        Raises:
            InputError: The video is damaged.
        """
        pairs = range(len(self.has_pose)) if pairs is None else pairs
        guide = FlowGuide(estimator, self.settings.use_pose_motion)

        def estimate(pair: tuple[tuple[int, _Images], ...]) -> list[Flow]:
            orders = [pair, pair[::-1]] if backward else [pair]
            return [self._estimate(guide, estimator, *first, *second) for first, second in orders]

        numbers = self.header.frame_range[pairs.start : pairs.stop + 1]
        images = enumerate(VideoFrames(self.video, numbers, self.fps), pairs.start)
        cut = pairwise((t, self._cut(t, image, estimator)) for t, image in images)
        fitting = min(
            _MAX_PARALLEL_AREA_PX // math.prod(self.header.crop.size), _MAX_PARALLEL_PAIRS
        )
        # A network shares the threads within one pair.
        threads = 1 if estimator.precision else min(estimator.threads, fitting)
        yield from prefetch_map(estimate, cut, threads) if threads > 1 else map(estimate, cut)

    def _cut(self, t: int, image: RgbImage, estimator: Estimator) -> _Images:
        """Cut the frame and everybody's crop out of an image of the video, and encode them."""
        images = {_FRAME: self.header.crop.at(t).apply(image)}
        for n, person in enumerate(self._people):
            if t in person.span and person.estimated[t - person.span.start]:
                images[n] = np.ascontiguousarray(person.locate(t).apply(image))
        return {key: (item, estimator.encode(item)) for key, item in images.items()}

    def _estimate(
        self,
        guide: FlowGuide,
        estimator: Estimator,
        t: int,
        first: _Images,
        u: int,
        second: _Images,
    ) -> Flow:
        """Estimate the flow from frame t to its neighbour u."""
        frames, encoded = zip(first[_FRAME], second[_FRAME], strict=True)
        if np.array_equal(*frames):
            return np.zeros((*frames[0].shape[:2], 2), np.float32)
        present = sorted(first.keys() & second.keys() - {_FRAME})
        present.sort(key=lambda n: -self._people[n].get_distance(t))
        people = [self._people[n].view(t, first[n], u, second[n]) for n in present]
        initial = estimator.estimate_forward(*encoded) if estimator.precision else frames
        return guide.start(initial, (self.header.crop.at(t), self.header.crop.at(u)), people)().flow


class _Person:
    """A pose and its crops in a `span` of the frames."""

    def __init__(self, person: PersonPose, header: FramesHeader, span: range, area_px: int) -> None:
        header = replace(header, index=header.index[span], time=header.time[span])
        pose = _resample_pose(person, header)
        self.span, self.estimated = span, pose.estimated
        self._distances_m = np.linalg.norm(pose.root_translation, axis=1)
        self._body = CroppedBody(pose, header.crop, follow_person(pose, header, area_px))

    def get_distance(self, t: int) -> float:
        return float(self._distances_m[t - self.span.start])

    def locate(self, t: int) -> CropTransform:
        return self._body.crops.at(t - self.span.start)

    def view(
        self, t: int, first: tuple[Frame, Encoded], u: int, second: tuple[Frame, Encoded]
    ) -> PersonView:
        crops = View((first[0], second[0]), (self.locate(t), self.locate(u)))
        limbs = self._body.render(t - self.span.start, self._body.shape, step=u - t)
        return PersonView(crops, (first[1], second[1]), limbs)


def _find_span(person: PersonPose, header: FramesHeader) -> range:
    """Find which of a header's frames lie between a person's first and last one."""
    return range(*np.searchsorted(header.index, person.header.index[[0, -1]] + [0, 1]))


def _resample_pose(person: PersonPose, header: FramesHeader) -> Pose:
    """Interpolate the refined pose in other frames, and convert it to their px."""
    pose, own = person.refined.in_moving_camera(), person.header

    def resample(values: np.ndarray) -> np.ndarray:
        return resample_linear(values, own.index.astype(float), header.index.astype(float))

    def convert(points: np.ndarray) -> np.ndarray:
        return header.crop.to_frame(resample(own.crop.to_video(points)))

    return Pose(
        resample(pose.joints_3d),
        resample(pose.root_translation),
        convert(pose.joints_2d),
        missing=tuple(np.flatnonzero(resample(1.0 - pose.estimated)).tolist()),
        fused_2d=None if pose.fused_2d is None else convert(pose.fused_2d),
    )
