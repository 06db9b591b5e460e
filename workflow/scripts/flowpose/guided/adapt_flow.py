"""Improve the optical flow on the people in a video, using their 3D poses as a guide.

This step runs after the poses have been refined (docs/explanations/method.md). The module reads the
video, cuts out a zoomed crop of each person, and distributes the frame pairs over threads. The flow
of a single pair is computed in the package `adaptation`.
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
from PIL import Image

from flowpose._utils.streams import Stream, prefetch_map
from flowpose.arrays import FbErrorMap, Frame, RgbImage, Size
from flowpose.flow.estimator import Encoded, Estimator
from flowpose.frames.video.image_array import VideoInput
from flowpose.frames.video.source import VideoFrames
from flowpose.geometry.frames import CropTransform, FramesHeader
from flowpose.geometry.interpolation import resample_linear
from flowpose.guided.adaptation.crops import follow_person
from flowpose.guided.adaptation.guidance import FlowGuide, PersonView
from flowpose.guided.adaptation.limbs import Body
from flowpose.settings import FlowSettings
from flowpose.types.flow import FlowResult
from flowpose.types.pose import Pose

_Finisher = Callable[[], FlowResult]


class _Images(NamedTuple):
    """The inputs of the flow estimation for one video frame: the frame and a crop of each person.

    Attributes:
        t: The index of the frame among the frames selected for processing.
        frame: The cropped and scaled RGB frame.
        encoded: The result of the flow estimator's `encode` for the frame, such as RAFT's feature
            maps. None if the flow of the whole frame is already known.
        crops: A mapping from each visible person's index to their zoomed RGB crop and the result of
            `encode` for that crop.
    """

    t: int
    frame: Frame
    encoded: Encoded
    crops: dict[int, tuple[Frame, Encoded]]


class GuidedFlow:
    """Computes the optical flow of a video, and improves it around each person using their pose.

    The flow is estimated again on a zoomed crop of each person. A small neural network then fuses
    three estimates: the flow of the crop, the flow of the whole frame, and the motion of the pose's
    limbs. The method `run` yields the flows one by one, so the video may be of any length.

    Args:
        video: A video file, a folder of images, or images in memory.
        header: The frame numbers, timestamps and crop of the T frames selected for processing. The
            flow is computed between these frames.
        poses: A tuple `(pose_header, pose)` for each person, where `pose_header` describes the
            frames in which the pose was estimated. The pose is interpolated to the frames of
            `header`.
        settings: The flow settings, of which `crop_area_px`, `use_pose_motion` and `fusion` apply.
        fps: A frame rate in Hz that overrides the video's own.
        initial: The T-1 precomputed flows of the whole frames, in pixels. If None, `run` estimates
            them, and sets the flow to zero across scene cuts.
        is_dis: Whether `initial` comes from DIS. If so, and if `poses` is not empty, the fusion
            network also corrects the flow of the background.
        image_size: The width and height in pixels at which the video is read, for a fast preview.
            None reads the full size, so that the crops of small people are sharp.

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
        image_size: Size | None = None,
    ) -> None:
        self._video, self._header, self._settings, self._fps = video, header, settings, fps
        self._initial, self._is_cut, self._image_size = initial, header.is_cut, image_size
        self._people: list[_CroppedPerson] = []
        self._present: list[list[int]] = [[] for _ in header.index]
        self.has_pose: Bool[np.ndarray, "pairs"] = np.zeros(len(header.index) - 1, bool)
        for own, pose in poses:
            span = range(*np.searchsorted(header.index, own.index[[0, -1]] + [0, 1]))
            part = header.select(span)
            if len(span) > 1 and (pose := _resample_pose(pose, own, part)).estimated.any():
                for t in compress(span, pose.estimated):
                    self._present[t].append(len(self._people))
                self._people.append(_CroppedPerson(pose, part, span, settings.crop_area_px))
                self.has_pose[span[:-1]] |= pose.estimated[:-1] & pose.estimated[1:]
        self._fuses_frames = is_dis and bool(self._people)
        if initial is None:
            self._fuses_frames = not settings.is_network

    def run(
        self, estimator: Estimator, pairs: range | None = None, *, backward: bool = False
    ) -> Generator[list[FlowResult], None, None]:
        """Compute the pose-guided optical flow for each pair of consecutive frames.

        Args:
            estimator: The flow estimator that runs on the crops of the people. A network also runs
                on the whole frames, unless their flows were given to the constructor as `initial`.
            pairs: The indices of the pairs to compute, ascending. Pair t goes from frame t to frame
                t + 1. None computes all pairs.
            backward: Whether to compute the backward flow, too. This is not possible if `initial`
                was given.

        Yields:
            For each pair, a list with the forward flow and, if requested, the backward flow. The
            flows are in pixels of the frames, shape (H, W, 2).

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
            return [run() for run in pending]

        rows, numbers = sorted({*pairs, *(t + 1 for t in pairs)}), self._header.frame_range
        images = VideoFrames(
            self._video, [numbers[t] for t in rows], self._fps, size=self._image_size
        )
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
        """Prepare frame t of the video for flow estimation, with a zoomed crop of each person.

        The result holds the cropped and scaled frame, the crops of the people, and what
        `estimator.encode` computes for each image (for RAFT, the feature maps). The whole frame is
        not encoded if its flow is already known.
        """
        frame, crops = self._crop(image, self._header.crop.at(t)), {}
        for n in self._present[t]:
            crop = self._crop(image, self._people[n].locate(t))
            crops[n] = crop, estimator.encode(crop)
        return _Images(t, frame, estimator.encode(frame) if self._initial is None else None, crops)

    def _crop(self, image: RgbImage, transform: CropTransform) -> Frame:
        """Crop and scale an image of the video, which may have been read at a smaller size."""
        if self._image_size is None:
            return np.ascontiguousarray(transform.apply(image))
        # The box now ends within pixels. Rounding it would add a false motion.
        corners = np.cumsum(np.reshape(transform.box, (2, 2)), axis=0)
        left, top, right, bottom = (corners * self._image_size / self._header.video.size).flat
        return np.array(
            Image.fromarray(image).resize(transform.size, box=(left, top, right, bottom))
        )

    def _start(
        self, guide: FlowGuide, estimator: Estimator, first: _Images, second: _Images
    ) -> _Finisher:
        """Start computing the pose-guided optical flow from frame `first` to frame `second`.

        The work is split in two. This method runs the flow estimator, which may use a GPU. It
        returns the remaining CPU work as a function, which another thread can run while the GPU
        starts on the next frame pair.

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


class _CroppedPerson:
    """The zoomed crops and the limb geometry of one person, for improving the flow on them.

    Args:
        pose: The person's pose, in each frame of `span`.
        header: The frame numbers, timestamps and crop of the frames of `span`.
        span: The frames in which the person appears, as indices into all processed frames of the
            video. The methods of this class take such indices, too.
        area_px: The pixel count (width x height) to which the crops are resized. None chooses a
            default.

    Attributes:
        crops: The rectangle that is cut out of the original video in each frame, and the size to
            which these rectangles are resized.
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
        """Collect this person's crops and limb motion, to compute the flow from frame t to u.

        Args:
            t: The index of the frame at which the flow starts.
            first: The person's crop in frame t, as an RGB image and as the result of the flow
                estimator's `encode`, such as RAFT's feature maps.
            u: The index of the frame at which the flow ends, t + 1 or t - 1.
            second: The person's crop in frame u, in the same two forms.

        Returns:
            The two crops, their positions in the video, and a rendering of the person's limbs in
            frame t with their motion to frame u.
        """
        crops = self.locate(t), self.locate(u)
        limbs = self._body.render(t - self._span.start, self._shape, step=u - t)
        return PersonView((first[0], second[0]), crops, (first[1], second[1]), limbs)


def _make_zero_flow(frame: Frame, fb_error: FbErrorMap | None) -> FlowResult:
    """Create a flow of zeros with the size of a frame, with the given forward-backward error."""
    return FlowResult(np.zeros((*frame.shape[:2], 2), np.float32), fb_error)


def _resample_pose(pose: Pose, own: FramesHeader, header: FramesHeader) -> Pose:
    """Interpolate a pose to other frames of the same video, and convert it to their crop and scale.

    Returns:
        The pose in the frames of `header`, with its 3D joints in the camera axes of each frame.
        Only the joints and the root translation are transferred, and not the feet or the
        confidences. A frame is listed in `missing` if it was interpolated from a frame without an
        estimate.
    """
    pose = pose.in_estimator_axes().in_moving_camera()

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
