"""The optical flow of a whole video, in one call."""

from collections.abc import Iterator, Mapping
from functools import cached_property
from itertools import pairwise
from pathlib import Path
from typing import Any, Literal, NamedTuple

import numpy as np
from jaxtyping import Bool
from numpy.typing import ArrayLike
from tqdm import tqdm

from flowpose.api.arrays import parse_source
from flowpose.api.everybody import check_count, estimate_people
from flowpose.api.networks import check_device, load_estimator
from flowpose.api.settings import EstimatorPart, FlowPart, Keys, parse_flow, parse_video
from flowpose.arrays import File, Flow, Indices, Mask
from flowpose.errors import check
from flowpose.exports.flow_formats import export_flow
from flowpose.flow.consistency import find_occlusions
from flowpose.flow.cuts import is_cut
from flowpose.flow.networks.opening import Device, Module
from flowpose.geometry.frames import FramesHeader
from flowpose.guided.adaptation.candidates import resize_flow
from flowpose.io.storage import hdf5
from flowpose.io.storage.provenance import Provenance, get_software_versions
from flowpose.io.video.decoding import probe_video
from flowpose.io.video.frame_selection import MIN_FRAMES
from flowpose.io.video.source import VideoFrames
from flowpose.settings import FrameSettings
from flowpose.settings.parts import MAX_PEOPLE, WORKING_SIDE_PX
from flowpose.stages.estimate_video_flow import VideoFlowStage, select_flow_frames
from flowpose.tracking.detectors import Detector
from flowpose.viz.flow_panels import write_flow_video
from flowpose.viz.palette import estimate_max_magnitude

# The colours of a video are scaled to this many of its pairs.
_N_SAMPLE_PAIRS = 5


class FlowPair(NamedTuple):
    """Both flows between two frames, in px of the video.

    Attributes:
        forward: From the first frame to the second, shape (H, W, 2).
        backward: From the second frame to the first.
    """

    forward: Flow
    backward: Flow

    @property
    def occluded(self) -> Mask:
        """The pixels of the first frame that the second one does not show, shape (H, W)."""
        return find_occlusions(self.forward, self.backward)


class VideoFlow:
    """The T-1 flows of a video, each with the shape (H, W, 2), in its px.

    Nothing is kept: each loop, `flows[t]` and `save` compute the flows again.
    `numpy.asarray(flows)` collects them all.

    Attributes:
        frames: The numbers of the T frames in the video.
        has_pose: For each pair, whether anybody's pose has guided it.
        shape: (T-1, H, W, 2).
    """

    def __init__(self, stage: VideoFlowStage, network: Module | None, device: Device) -> None:
        self._stage, self._network, self._device = stage, network, device
        self.frames: Indices = stage.header.index
        self.has_pose = stage.has_pose
        self.shape = (len(stage.has_pose), *stage.header.video.size[::-1], 2)

    @cached_property
    def is_cut(self) -> Bool[np.ndarray, "pairs"]:
        """For each pair, whether its frames are of two shots. Its flow then means nothing."""
        images = VideoFrames(self._stage.video, self._stage.header.frame_range, self._stage.fps)
        return np.array([is_cut(*pair) for pair in pairwise(images)])

    def with_backward(self) -> Iterator[FlowPair]:
        """Yield the forward and the backward flow, and the occlusions. It takes twice the time."""
        return (FlowPair(*flows) for flows in self._compute(range(len(self)), backward=True))

    def save(
        self, path: File, format: Literal["flo", "kitti"] | None = None, *, backward: bool = False
    ) -> None:
        """Write the flows (docs/flow.md).

        Args:
            path: An `.h5` file, or an `.mp4` with colours. With a `format`, it is a new folder.
            format: A file for each pair, as Middlebury's `.flo` or as KITTI's PNG.
            backward: Whether an `.h5` file also gets the backward flows and the occlusions.

        Raises:
            InputError: The format is unknown, or the folder has other files.
        """
        path, header = Path(path), self._stage.header.scale_to(None)
        kind = format or path.suffix.lower()
        remedy = 'use .h5 or .mp4, or a folder with format="flo" or format="kitti"'
        check(kind in ("flo", "kitti", ".h5", ".mp4"), path, "unknown format", remedy)
        check(kind == ".h5" or not backward, path, "only .h5 can have the backward flow")
        if kind == ".h5":
            self._write_hdf5(path, backward)
        elif kind == ".mp4":
            samples = set(np.linspace(0, len(self) - 1, _N_SAMPLE_PAIRS).astype(int).tolist())
            write_flow_video(path, self, header, estimate_max_magnitude(self[t] for t in samples))
        else:
            is_free = not path.exists() or (path.is_dir() and not any(path.iterdir()))
            check(is_free, path, "it exists already", "delete it, or name a new folder")
            export_flow(path, self, header, kind)

    def __len__(self) -> int:
        return self.shape[0]

    def __iter__(self) -> Iterator[Flow]:
        return (forward for (forward,) in self._compute(range(len(self))))

    def __getitem__(self, t: int) -> Flow:
        check(isinstance(t, int | np.integer), "flows", "expected one index", "use numpy.asarray")
        t = range(len(self))[t]
        ((flow,),) = self._compute(range(t, t + 1))
        return flow

    def __array__(self, dtype: Any = None, copy: bool | None = None) -> np.ndarray:
        return np.fromiter(self, np.dtype((dtype or np.float32, self.shape[1:])), len(self))

    def _compute(self, pairs: range, *, backward: bool = False) -> Iterator[list[Flow]]:
        with load_estimator(self._stage.settings, self._network, self._device) as estimator:
            results = self._stage.run(estimator, pairs, backward=backward)
            for flows in tqdm(results, "video_flow", len(pairs), leave=False, disable=None):
                yield [resize_flow(flow, self.shape[1:3]) for flow in flows]

    def _write_hdf5(self, path: Path, backward: bool) -> None:
        settings = self._stage.settings.model_dump(mode="json")
        provenance = Provenance("video_flow", settings, 0, "", {}, get_software_versions())
        with hdf5.create(path, provenance) as h5:
            hdf5.add(h5, "frames", self.frames, "frame")
            hdf5.add(h5, "has_pose", self.has_pose, "pair")
            hdf5.add(h5, "is_cut", self.is_cut, "pair")
            for flows in self._compute(range(len(self)), backward=backward):
                for name, flow in zip(("flow", "backward"), flows, strict=False):
                    hdf5.append(h5, name, flow, "pair row column xy", "px")
                if backward:
                    hdf5.append(h5, "occluded", find_occlusions(*flows), "pair row column")


def video_flow(
    video: File | ArrayLike,
    *,
    fps: float | None = None,
    frames: FrameSettings | Keys | None = None,
    max_side: int | None = WORKING_SIDE_PX,
    people: int = MAX_PEOPLE,
    detector: str | Detector = "mediapipe",
    estimator: EstimatorPart = "mediapipe",
    flow: FlowPart = "dis",
    network: Module | None = None,
    device: Device = "auto",
) -> VideoFlow:
    """Estimate the optical flow from each frame of a video to the next, at the video's size.

    This call finds the people and their poses. The flows are computed when you read them.

    Args:
        video: A video file, a folder of images, or RGB frames with the shape (T, H, W, 3).
        fps: The frame rate of images or of a slow motion, Hz.
        frames: Which are used, such as `{"start": 2.5, "end": 7, "step": 2}`. By default, all are.
        max_side: A larger video is scaled down to this for the computation, px. None never does.
        people: How many poses guide the flow at most. 0 looks for nobody, which is faster.
        detector: What finds the people; see `estimate_pose`.
        estimator: What estimates their poses; see `estimate_pose`.
        flow: The initial flow; see `estimate_flow`. That of a network changes only around people.
        network: Any flow network in its place; see `estimate_flow`.
        device: Where these networks run.

    Returns:
        The flows. Every pair has one, also without a pose. A pose needs three frames.

    Raises:
        InputError: A setting is not valid, or the video is missing, damaged or a single frame.

    Examples:
        >>> flows = flowpose.video_flow(video, frames={"end": 0.1}, max_side=320)
        >>> len(flows), flows[0].shape
        (5, (1920, 1080, 2))
    """
    check_count(people, least=0)
    check_device(device)
    part = parse_flow("flow", flow, network)
    check(not part.folder, "flow", "cannot be a folder here", "use adapt_flow for given flows")
    keys = (
        frames.model_dump(exclude_unset=True) if isinstance(frames, FrameSettings) else frames or {}
    )
    check(isinstance(keys, Mapping), "frames", 'expected keys such as {"start": 2, "end": 5}')
    for name in keys.keys() & {"width", "max_side", "jpeg"}:
        check(False, f"frames.{name}", "no effect here", "the keyword max_side sets the size")
    every_frame = {} if "rate" in keys else {"step": 1}
    settings = parse_video(
        {**every_frame, **keys, "max_side": max_side}, fps=fps, detector=detector
    )
    source = parse_source(video, settings.fps)
    whole, poses = probe_video(source, fps=settings.fps), []
    header = select_flow_frames(source, whole, settings.frames, max_side)
    if people and len(header.index) >= MIN_FRAMES:
        for_poses = parse_video(_choose_pose_frames(header, whole), fps=fps, detector=detector)
        found = estimate_people(source, for_poses, estimator, "guided-sparse", people, (), device)
        # Only decoding shows whether the last frame is sound.
        header = select_flow_frames(source, found.header, settings.frames, max_side)
        poses = list(found.people.values())
    return VideoFlow(VideoFlowStage(source, header, poses, part, settings.fps), network, device)


def _choose_pose_frames(header: FramesHeader, whole: FramesHeader) -> Keys:
    """Name the frames of a flow by keys that do not depend on when a person enters."""
    numbers = header.frame_range
    end = float(whole.time[numbers.stop]) if numbers.stop < len(whole.time) else None
    return {"first": numbers.start, "step": numbers.step, "end": end}
