"""The stage that improves the flow on people, with their poses as a guide (docs/method.md)."""

import math
from collections.abc import Callable, Generator, Iterable
from contextlib import closing
from dataclasses import replace
from functools import partial
from itertools import compress
from typing import NamedTuple

import numpy as np
from jaxtyping import Bool

from flowpose._utils.streams import Stream, prefetch_map
from flowpose.arrays import FbErrorMap, Frame, RgbImage
from flowpose.flow.estimator import Encoded, Estimator
from flowpose.geometry.frames import CropTransform, FramesHeader
from flowpose.geometry.interpolation import resample_linear
from flowpose.guided.adaptation.crops import follow_person
from flowpose.guided.adaptation.guidance import FlowGuide, PersonView
from flowpose.guided.adaptation.limbs import Body
from flowpose.io.video.image_array import VideoInput
from flowpose.io.video.source import VideoFrames
from flowpose.settings import FlowSettings
from flowpose.types.flow import FlowResult
from flowpose.types.pose import Pose

_Finisher = Callable[[], FlowResult]


class _Images(NamedTuple):
    """Frame t and the crops of the people in it, each also as the estimator has encoded it."""

    t: int
    frame: Frame
    encoded: Encoded
    crops: dict[int, tuple[Frame, Encoded]]


class GuidedFlow:
    """Estimates the flow again on zoomed crops, and fuses it with the motion of the poses.

    The flows are computed while they are read, so the video's length does not matter.

    Args:
        header: Where the T frames are in the video.
        poses: Each person's own frames, and their pose in px of these. It is interpolated.
        settings: Its keys `crop_area_px`, `use_pose_motion` and `fusion` apply.
        fps: A frame rate, Hz, that replaces that of the video.
        initial: The T-1 flows to improve, in px of the frames. Their forward-backward errors are
            updated, too. With None, the estimator of the crops also gives the initial flows,
            and a pair across a cut has a flow of zero.
        is_dis: Whether `initial` is from dense inverse search. The fusion then replaces it in the
            whole frames, unless nobody has a pose.

    Attributes:
        has_pose: For each pair, whether anybody has a pose in both frames.
    """

    def __init__(
        self,
        video: VideoInput,
        header: FramesHeader,
        poses: Iterable[tuple[FramesHeader, Pose]],
        settings: FlowSettings,
        *,
        fps: float | None = None,
        initial: Stream[FlowResult] | None = None,
        is_dis: bool = False,
    ) -> None:
        self._video, self._header, self._settings, self._fps = video, header, settings, fps
        self._initial, self._is_cut = initial, header.is_cut
        self._people: list[_Person] = []
        self._present: list[list[int]] = [[] for _ in header.index]
        self.has_pose: Bool[np.ndarray, "pairs"] = np.zeros(len(header.index) - 1, bool)
        for own, pose in poses:
            span = range(*np.searchsorted(header.index, own.index[[0, -1]] + [0, 1]))
            part = header.select(span)
            if len(span) > 1 and (pose := _resample_pose(pose, own, part)).estimated.any():
                for t in compress(span, pose.estimated):
                    self._present[t].append(len(self._people))
                self._people.append(_Person(pose, part, span, settings.crop_area_px))
                self.has_pose[span[:-1]] |= pose.estimated[:-1] & pose.estimated[1:]
        self._fuses_frames = is_dis and bool(self._people)
        if initial is None:
            self._fuses_frames = not settings.is_network

    def run(
        self, estimator: Estimator, pairs: range | None = None, *, backward: bool = False
    ) -> Generator[list[FlowResult], None, None]:
        """Yield the forward flow of each pair, and perhaps the backward one, in px of the frames.

        Args:
            pairs: Some pairs, in ascending order. None is all.
            backward: This works only without initial flows.

        Raises:
            InputError: The video is damaged.
        """
        pairs = range(len(self.has_pose)) if pairs is None else pairs
        guide = FlowGuide(estimator, self._settings)

        def start(_: int, *pair: _Images) -> list[_Finisher]:
            if pair[0].t not in pairs:
                return []
            orders = [pair, pair[::-1]] if backward else [pair]
            return [self._start(guide, estimator, *order) for order in orders]

        def finish(pending: list[_Finisher]) -> list[FlowResult]:
            return [run() if estimator.is_exact else run().round() for run in pending]

        rows, numbers = sorted({*pairs, *(t + 1 for t in pairs)}), self._header.frame_range
        images = VideoFrames(self._video, [numbers[t] for t in rows], self._fps)
        sizes = [person.crops.size for person in self._people]
        sizes += [self._header.crop.size] if self._initial is None else []
        map_pairs = partial(
            estimator.map_items,
            encode=lambda item: self._crop_and_encode(estimator, *item),
            items=zip(rows, images, strict=True),
            area_px=max(map(math.prod, sizes), default=0),
        )
        if estimator.device == "cpu":
            with closing(map_pairs(lambda *pair: finish(start(*pair)))) as results:
                yield from filter(None, results)
        else:
            # Other threads finish each pair, so that the GPU need not wait for that.
            with closing(map_pairs(start)) as finishers:
                yield from prefetch_map(finish, filter(None, finishers), estimator.threads)

    def _crop_and_encode(self, estimator: Estimator, t: int, image: RgbImage) -> _Images:
        """Cut the frame and everybody's crop out of an image of the video, and encode them."""
        frame, crops = np.ascontiguousarray(self._header.crop.at(t).apply(image)), {}
        for n in self._present[t]:
            crop = np.ascontiguousarray(self._people[n].locate(t).apply(image))
            crops[n] = crop, estimator.encode(crop)
        return _Images(t, frame, estimator.encode(frame) if self._initial is None else None, crops)

    def _start(
        self, guide: FlowGuide, estimator: Estimator, first: _Images, second: _Images
    ) -> _Finisher:
        """Begin the flow from a frame to its neighbour; see `FlowGuide.start`."""
        t, u, frames, fb_error = first.t, second.t, (first.frame, second.frame), None
        if self._initial is not None:
            flow, fb_error = self._initial[t]
            # A flow without this error counts as consistent everywhere.
            fb_error = np.zeros((1, 1), np.float32) if fb_error is None else fb_error
        elif self._is_cut[min(t, u)]:
            return partial(_make_zero_flow, first.frame, None)
        elif not self._fuses_frames:
            flow = estimator.estimate_forward(first.encoded, second.encoded)
        if self._fuses_frames and np.array_equal(*frames):
            return partial(_make_zero_flow, first.frame, fb_error)
        present = sorted(first.crops.keys() & second.crops.keys())
        present.sort(key=lambda n: -self._people[n].get_distance(t))
        people = [self._people[n].view(t, first.crops[n], u, second.crops[n]) for n in present]
        transforms = self._header.crop.at(t), self._header.crop.at(u)
        return guide.start(frames if self._fuses_frames else flow, transforms, people, fb_error)


class _Person:
    """A pose and its crops in a `span` of the frames."""

    def __init__(self, pose: Pose, header: FramesHeader, span: range, area_px: int | None) -> None:
        self._span = span
        self._distances_m = np.linalg.norm(pose.root_translation, axis=1)
        self.crops = crops = follow_person(pose, header, area_px)
        # The fusion needs the limbs at half the size of the crops.
        halved = replace(crops, size=(crops.size[0] // 2, crops.size[1] // 2))
        self._body = Body(_resample_pose(pose, header, replace(header, crop=halved)))
        self._shape = halved.size[::-1]

    def get_distance(self, t: int) -> float:
        return float(self._distances_m[t - self._span.start])

    def locate(self, t: int) -> CropTransform:
        return self.crops.at(t - self._span.start)

    def view(
        self, t: int, first: tuple[Frame, Encoded], u: int, second: tuple[Frame, Encoded]
    ) -> PersonView:
        crops = self.locate(t), self.locate(u)
        limbs = self._body.render(t - self._span.start, self._shape, step=u - t)
        return PersonView((first[0], second[0]), crops, (first[1], second[1]), limbs)


def _make_zero_flow(frame: Frame, fb_error: FbErrorMap | None) -> FlowResult:
    return FlowResult(np.zeros((*frame.shape[:2], 2), np.float32), fb_error)


def _resample_pose(pose: Pose, own: FramesHeader, header: FramesHeader) -> Pose:
    """Interpolate a pose from its own frames in others, and convert it to their px."""
    pose = pose.in_moving_camera()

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
