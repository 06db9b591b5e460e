"""The one form in which the API takes and returns flows."""

from collections.abc import Callable, Generator, Iterable, Iterator
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any, NamedTuple, get_args

import numpy as np
from jaxtyping import Bool, Float
from numpy.typing import ArrayLike

from flowpose._utils.streams import Stream
from flowpose.api.arrays import to_floats
from flowpose.api.clip import Clip
from flowpose.arrays import File, Flow, Indices, Mask
from flowpose.errors import check, format_count
from flowpose.exports.flow_formats import export_flow
from flowpose.flow.consistency import find_occlusions
from flowpose.flow.import_flow import check_flow_size, convert_given_flows
from flowpose.geometry.frames import FramesHeader
from flowpose.guided.adaptation.candidates import resize_flow
from flowpose.io.storage import hdf5
from flowpose.io.storage.atomic import check_no_files
from flowpose.io.storage.provenance import Provenance, get_software_versions
from flowpose.io.video.snapshot import Snapshot
from flowpose.settings.extraction import ExtractionSettings, FlowExport
from flowpose.settings.parts import DENSEFLOW_BOUND_PX
from flowpose.types.flow import FlowResult
from flowpose.viz.flow_panels import draw_flow, write_flow_video

# Up to this distance between two pairs, it is faster to decode the frames between them.
_MAX_STEP_WITHOUT_SEEKING = 30
# The longer side of the picture in a notebook.
_IMAGE_SIDE_PX = 480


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


@dataclass(frozen=True, eq=False)
class FlowSource:
    """Where the values of an `OpticalFlow` come from.

    Attributes:
        header: The frames in whose px the results are.
        results: Those of all pairs. Or a function that computes some pairs in one pass, and on
            request their backward flows.
        is_whole: Whether the frames show the whole image, so that users get px of the video.
        is_dis: Whether this is plain dense inverse search, which `adapt_flow` improves everywhere.
        settings: What a saved file says about its estimator.
        initial: The first flows from which these were finetuned or adapted, for `evaluate`.
    """

    video: Snapshot
    header: FramesHeader
    results: Stream[FlowResult] | Callable[[range, bool], Iterator[list[FlowResult]]]
    has_pose: Bool[np.ndarray, "pairs"]
    is_whole: bool = False
    is_dis: bool = False
    settings: dict[str, Any] = field(default_factory=dict)
    initial: "OpticalFlow | None" = None

    def read(
        self, pairs: range, *, backward: bool = False
    ) -> Generator[list[FlowResult], None, None]:
        """Yield the forward flow of each pair, and perhaps the backward one."""
        if not callable(self.results):
            check(not backward, "flows", "the backward flow is available only from video_flow")
            yield from ([self.results[t]] for t in pairs)
        elif pairs and 0 < pairs.step <= _MAX_STEP_WITHOUT_SEEKING:
            yield from self.results(pairs, backward)
        else:
            for t in pairs:
                yield from self.results(range(t, t + 1), backward)


class OpticalFlow:
    """The flow from each of T frames to the next. Each has the shape (H, W, 2).

    `flows[t]` is one flow, `flows[2:5]` is a part, and `numpy.asarray(flows)` collects them all.
    Every function that takes flows also takes such an array, or a tensor.

    Those of `video_flow` are in px of the video, and are computed whenever they are read. Those of
    a `Clip` are in px of its frames, and are kept in memory.

    Attributes:
        has_pose: For each pair, whether the guided method has used anybody's pose.
        is_cut: For each pair, whether its frames are of two shots. `video_flow` then gives zero.
        shape: (T-1, H, W, 2).
        source: What keeps or computes the flows. All slices share it.
        pairs: Which of the source's pairs these are.
    """

    def __init__(self, source: FlowSource, pairs: range | None = None) -> None:
        self.source, header = source, source.header
        self.pairs = range(len(source.has_pose)) if pairs is None else pairs
        self.has_pose = source.has_pose[self.pairs]
        self.is_cut = header.is_cut[self.pairs]
        width, height = header.video.size if source.is_whole else header.crop.size
        self.shape = len(self.pairs), height, width, 2

    @property
    def frames(self) -> Indices:
        """The numbers of the T frames in the video."""
        return self.header.index.copy()

    @property
    def fb_error(self) -> Float[np.ndarray, "pairs rows columns"] | None:
        """The forward-backward error in px, on a coarser grid. Only a clip's flows may have it."""
        results = self.source.results
        errors = [None] if callable(results) else [results[t].fb_error for t in self.pairs]
        return None if any(error is None for error in errors) else np.array(errors)

    def with_backward(self) -> Iterator[FlowPair]:
        """Yield `forward`, `backward` and `occluded` for each pair. It takes twice the time."""
        return (FlowPair(*flows) for flows in self._read(backward=True))

    def save(
        self,
        path: File,
        format: FlowExport | None = None,
        *,
        backward: bool = False,
        bound: float = DENSEFLOW_BOUND_PX,
    ) -> None:
        """Write the flows (docs/flow.md).

        Args:
            path: An `.h5` file, or an `.mp4` with colours. With a `format`, it is a new folder.
            format: Files for each pair: Middlebury's `.flo`, KITTI's PNG, or denseflow's JPEGs.
                The JPEGs have the size of the computation, and their vectors are in px of it.
            backward: Whether an `.h5` file also gets the backward flows and the occlusions.
            bound: denseflow clips x and y to this, px.

        Raises:
            InputError: The format is unknown, or the folder has other files.
        """
        path, header = Path(path), self.header
        if self.source.is_whole and format != "denseflow":
            header = header.scale_to(None)
        self.source.video.check_output(path)
        kind = format or path.suffix.lower()
        remedy = 'use .h5 or .mp4, or a folder with format="flo", "kitti" or "denseflow"'
        check(kind in (*get_args(FlowExport), ".h5", ".mp4"), path, "unknown format", remedy)
        check(kind == ".h5" or not backward, path, "only an .h5 file can store backward flows")
        bound = ExtractionSettings.parse({"bound": bound}).bound
        problem = 'no effect without format="denseflow"'
        check(kind == "denseflow" or bound == DENSEFLOW_BOUND_PX, "bound", problem)
        if kind == ".h5":
            self._write_hdf5(path, backward)
        elif kind == ".mp4":
            write_flow_video(path, self, header)
        else:
            check_no_files(path)
            flows = (result.flow for (result,) in self.source.read(self.pairs))
            export_flow(path, flows if kind == "denseflow" else self, header, kind, bound)

    def __repr__(self) -> str:
        n_pairs, height, width, _ = self.shape
        pairs = format_count(n_pairs, "pair")
        return f"OpticalFlow of {pairs} of frames, each {width} x {height} px"

    def _repr_png_(self) -> bytes | None:
        """A notebook shows the flow of the middle pair, in the colours of the page."""
        return draw_flow(self[len(self) // 2], _IMAGE_SIDE_PX) if self.pairs else None

    def __len__(self) -> int:
        return self.shape[0]

    def __iter__(self) -> Iterator[Flow]:
        return (forward for (forward,) in self._read())

    def __getitem__(self, index: Any) -> Any:
        if isinstance(index, slice):
            return OpticalFlow(self.source, self.pairs[index])
        if not isinstance(index, int | np.integer):
            problem, remedy = "expected one index or a slice", "use numpy.asarray(flows)"
            check(not callable(self.source.results), "flows", problem, remedy)
            return np.asarray(self)[index]
        t = self.pairs[index]
        ((result,),) = self.source.read(range(t, t + 1))
        return resize_flow(result.flow, self.shape[1:3])

    def __array__(self, dtype: Any = None, copy: bool | None = None) -> np.ndarray:
        return np.fromiter(self, np.dtype((dtype or np.float32, self.shape[1:])), len(self))

    @property
    def header(self) -> FramesHeader:
        """The frames of these pairs, at the size of the source. The pairs must be consecutive."""
        problem, remedy = "the slice is empty, or has a step", "use consecutive flows"
        check(self.pairs and self.pairs.step == 1, "flows", problem, remedy)
        return self.source.header.select(range(self.pairs.start, self.pairs.stop + 1))

    def _read(self, *, backward: bool = False) -> Iterator[list[Flow]]:
        for results in self.source.read(self.pairs, backward=backward):
            yield [resize_flow(result.flow, self.shape[1:3]) for result in results]

    def _write_hdf5(self, path: Path, backward: bool) -> None:
        provenance = Provenance("save", self.source.settings, 0, "", {}, get_software_versions())
        with hdf5.create(path, provenance) as h5:
            hdf5.add(h5, "frames", self.frames, "frame")
            hdf5.add(h5, "has_pose", self.has_pose, "pair")
            hdf5.add(h5, "is_cut", self.is_cut, "pair")
            for flows in self._read(backward=backward):
                for name, flow in zip(("flow", "backward"), flows, strict=False):
                    hdf5.append(h5, name, flow, "pair row column xy", "px")
                if backward:
                    hdf5.append(h5, "occluded", find_occlusions(*flows), "pair row column")


def collect_flows(clip: Clip, results: Iterable[FlowResult], **attributes: Any) -> OpticalFlow:
    """Keep the results of a stage for a clip. The attributes are those of `FlowSource`."""
    unguided = np.zeros(len(clip.frames) - 1, bool)
    source = FlowSource(clip.video, clip.header, list(results), unguided)
    return OpticalFlow(replace(source, **attributes))


def find_initial_flows(clip: Clip, flows: ArrayLike, fields: list[Flow]) -> OpticalFlow:
    """Find the first flows from which these come. Others are their own start, once `parsed`."""
    initial = flows.source.initial if isinstance(flows, OpticalFlow) else None
    return initial or collect_flows(clip, map(FlowResult, fields))


def parse_flows(clip: Clip, flows: ArrayLike) -> list[FlowResult]:
    """Check the flows of a clip, and convert them to px of its frames.

    Raises:
        InputError: Their number or size does not fit the frames, or values are not finite.
    """
    n_pairs, header = len(clip.frames) - 1, clip.header
    if isinstance(flows, OpticalFlow):
        own, given = header.frame_range, flows.header.frame_range
        problem = f"the flows cover the frames {given}, but the clip has the frames {own}"
        check(given == own or not flows.source.is_whole, "flows", problem, "use the same frames")
        if not flows.source.is_whole:
            expected = (n_pairs, *header.crop.size[::-1], 2)
            problem = f"expected the shape {expected}, found {flows.shape}"
            check(flows.shape == expected, "flows", problem, "use the flows of this clip")
            return [result for (result,) in flows.source.read(flows.pairs)]
    fields = to_floats(flows, "flows", n_pairs, "H", "W", 2).astype(np.float32, copy=False)
    check_flow_size(fields[0], header, "flows")
    check(np.isfinite(fields).all(), "flows", "some values are not finite", "give a dense flow")
    converted = convert_given_flows(fields, header, clip.frames, "flows")
    return [FlowResult(converted[t]) for t in range(n_pairs)]


def parse_fields(clip: Clip, flows: ArrayLike) -> list[Flow]:
    """Do the same, and leave out the forward-backward errors."""
    return [result.flow for result in parse_flows(clip, flows)]
