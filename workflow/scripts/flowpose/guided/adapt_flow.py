"""Improve the optical flow on the people of a video, using their 3D poses as a guide.

This is the last step of the guided method (docs/method.md). This module reads the video, cuts out a
zoomed crop of each person, and distributes the pairs of frames over threads. The work on a single
pair is done in the package `adaptation`.
"""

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
    """The images that are cut from one video frame for estimating its flow.

    Attributes:
        t: The index of the frame among the frames selected for processing.
        frame: The cropped and scaled RGB frame.
        encoded: The frame as the flow estimator has encoded it. None if an initial flow is given.
        crops: For each person who has a pose in this frame, by their index: their zoomed RGB crop,
            and that crop as the estimator has encoded it.
    """

    t: int
    frame: Frame
    encoded: Encoded
    crops: dict[int, tuple[Frame, Encoded]]


class GuidedFlow:
    """Computes the optical flow of a video, improved around each person by using their pose.

    The flow is estimated again on a zoomed crop of each person. A small network then fuses that
    estimate with the initial flow and with the motion of the person's limbs. `run` computes the
    flows one by one while they are consumed, so the video may be of any length.

    Args:
        video: A video file, a folder of images, or images in memory.
        header: The frame numbers, timestamps and crop of the T frames selected for processing. The
            flow is computed between these frames.
        poses: For each person, the header of the frames in which their pose was estimated, and the
            pose in pixels of those frames. The pose is interpolated to the frames of `header`.
        settings: The flow settings, of which `crop_area_px`, `use_pose_motion` and `fusion` apply.
        fps: A frame rate in Hz that overrides the video's own.
        initial: The T-1 flows to improve, in pixels of the frames. Their forward-backward errors
            are updated, too. If None, the initial flows are estimated as well, and a pair of frames
            across a cut gets a flow of zero.
        is_dis: Whether `initial` comes from dense inverse search. If so, the fusion network
            replaces that flow in the whole image and not only around the people, unless there is no
            pose at all.

    Attributes:
        has_pose: For each pair of frames, whether at least one person has a pose in both frames,
            shape (T-1,).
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
        """Compute the pose-guided optical flow for each pair of consecutive frames.

        Args:
            estimator: The flow estimator that runs on the crops of the people. If there are no
                initial flows and it is a network, it also runs on the whole frames.
            pairs: The indices of the pairs to compute, ascending. Pair t goes from frame t to frame
                t + 1. None computes all pairs.
            backward: Whether to compute the backward flow, too. This works only without initial
                flows.

        Yields:
            For each pair, a list with the forward flow and, if requested, the backward flow. The
            flows are in pixels of the cropped and scaled frames, shape (H, W, 2).

        Raises:
            InputError: The video is damaged, or a flow has values that are not finite.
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
            # Other threads finish each pair on the CPU, while the GPU starts on the next pair.
            with closing(map_pairs(start)) as finishers:
                yield from prefetch_map(finish, filter(None, finishers), estimator.threads)

    def _crop_and_encode(self, estimator: Estimator, t: int, image: RgbImage) -> _Images:
        """Cut frame t and each person's zoomed crop out of a video image, for the flow estimator.

        The crops are encoded by the estimator. The frame is encoded only if there is no initial
        flow.
        """
        frame, crops = np.ascontiguousarray(self._header.crop.at(t).apply(image)), {}
        for n in self._present[t]:
            crop = np.ascontiguousarray(self._people[n].locate(t).apply(image))
            crops[n] = crop, estimator.encode(crop)
        return _Images(t, frame, estimator.encode(frame) if self._initial is None else None, crops)

    def _start(
        self, guide: FlowGuide, estimator: Estimator, first: _Images, second: _Images
    ) -> _Finisher:
        """Start computing the guided flow from the frame `first` to its neighbour `second`.

        All calls of the flow estimator happen here. The remaining work needs only the CPU, and is
        returned as a function, so that another thread can do it while a GPU starts on the next
        pair.

        Returns:
            A function without arguments that finishes the flow and returns it.
        """
        t, u, frames, fb_error = first.t, second.t, (first.frame, second.frame), None
        if self._initial is not None:
            flow, fb_error = self._initial[t]
            # A flow without a forward-backward error counts as consistent everywhere.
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
    """One person's zoomed crops and body model, for the frames in which the person appears.

    Args:
        pose: The person's pose, with one row for each frame of `span`.
        header: The frame numbers, timestamps and crop of those frames.
        span: The indices of those frames among all selected frames. The methods take such indices.
        area_px: The area in pixels to which the crops are zoomed. None chooses a default.

    Attributes:
        crops: The box of the original video that is cut out in each frame, and the size of the
            crops.
    """

    def __init__(self, pose: Pose, header: FramesHeader, span: range, area_px: int | None) -> None:
        self._span = span
        self._distances_m = np.linalg.norm(pose.root_translation, axis=1)
        self.crops = crops = follow_person(pose, header, area_px)
        # The fusion needs the limbs at half the size of the crops.
        halved = replace(crops, size=(crops.size[0] // 2, crops.size[1] // 2))
        self._body = Body(_resample_pose(pose, header, replace(header, crop=halved)))
        self._shape = halved.size[::-1]

    def get_distance(self, t: int) -> float:
        """Return the distance of the person from the camera in frame t, in metres."""
        return float(self._distances_m[t - self._span.start])

    def locate(self, t: int) -> CropTransform:
        """Return the transform from the original video to the person's zoomed crop in frame t."""
        return self.crops.at(t - self._span.start)

    def view(
        self, t: int, first: tuple[Frame, Encoded], u: int, second: tuple[Frame, Encoded]
    ) -> PersonView:
        """Collect what the flow fusion needs of this person for one pair of frames.

        Args:
            t: The index of the frame at which the flow starts.
            first: The person's crop in frame t, as an RGB image and in the estimator's encoding.
            u: The index of the frame at which the flow ends, t + 1 or t - 1.
            second: The person's crop in frame u, in both forms.

        Returns:
            The two crops, their places in the video, and the limbs drawn in frame t with their
            motion to frame u.
        """
        crops = self.locate(t), self.locate(u)
        limbs = self._body.render(t - self._span.start, self._shape, step=u - t)
        return PersonView((first[0], second[0]), crops, (first[1], second[1]), limbs)


def _make_zero_flow(frame: Frame, fb_error: FbErrorMap | None) -> FlowResult:
    """Create a flow of zeros with the size of a frame, with the given forward-backward error."""
    return FlowResult(np.zeros((*frame.shape[:2], 2), np.float32), fb_error)


def _resample_pose(pose: Pose, own: FramesHeader, header: FramesHeader) -> Pose:
    """Interpolate a pose to other frames of the same video, and convert it to their crop and scale.

    Args:
        pose: The pose in the frames that `own` describes.
        own: The frame numbers and crop for which the pose was estimated.
        header: The frame numbers and crop of the result.

    Returns:
        A pose with only the joints, in the axes of each frame's camera. A frame counts as missing
        if it is interpolated from a missing one.
    """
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
