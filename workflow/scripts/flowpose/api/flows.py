"""The class `OpticalFlow`, in which the Python API returns optical flow, and its helpers.

An `OpticalFlow` is a view of a `FlowSource`, which either stores the flows or computes them on
demand. `parse_flows` validates the flows that users pass to the functions of the API.
"""

from collections.abc import Generator, Iterable, Iterator
from dataclasses import dataclass, field, replace
from functools import cache
from pathlib import Path
from typing import Any, NamedTuple, get_args

import numpy as np
from jaxtyping import Bool, Float
from numpy.typing import ArrayLike

from flowpose._utils.streams import LazyStream, Stream
from flowpose.api.array_checks import to_floats
from flowpose.api.clip import Clip
from flowpose.api.kept_flows import Compute, KeptFlows
from flowpose.arrays import File, Flow, Indices, Mask
from flowpose.doubts import Doubt, collect_doubts
from flowpose.errors import check, format_count
from flowpose.exports.flow_formats import export_flow
from flowpose.flow.consistency import find_occlusions
from flowpose.flow.flow_folder import mask_unknown_flow
from flowpose.flow.import_flow import check_flow_size, convert_given_flows
from flowpose.frames.video.snapshot import Snapshot
from flowpose.geometry.crop_flow import uncrop_flow
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.restore_flow import restore_flow
from flowpose.guided.adaptation.candidates import resize_flow
from flowpose.io.storage import hdf5
from flowpose.io.storage.atomic import check_no_files
from flowpose.io.storage.provenance import Provenance, get_software_versions
from flowpose.settings import FlowSettings
from flowpose.settings.extraction import ExtractionSettings, FlowExport
from flowpose.settings.parts import DENSEFLOW_BOUND_PX
from flowpose.types.flow import FlowResult
from flowpose.viz.flow_panels import draw_flow, write_flow_video

# If the requested pairs of frames are at most this far apart, one pass through the video is faster
# than a new start for each pair.
_MAX_STEP_WITHOUT_SEEKING = 30
# The longer side of the image that a Jupyter notebook shows for a flow.
_IMAGE_SIDE_PX = 480


class FlowPair(NamedTuple):
    """The forward and the backward optical flow between two frames, in pixels of the video.

    Attributes:
        forward: The flow from the first frame to the second, shape (H, W, 2).
        backward: The flow from the second frame to the first, shape (H, W, 2).
    """

    forward: Flow
    backward: Flow

    @property
    def occluded(self) -> Mask:
        """A mask of the first frame's pixels that are hidden in the second frame, shape (H, W).

        A pixel counts as hidden if it leaves the image, or if the backward flow does not undo its
        forward flow.
        """
        return find_occlusions(self.forward, self.backward)


@dataclass(frozen=True, eq=False)
class FlowSource:
    """The data behind an `OpticalFlow`: stored flows, or a function that computes them on demand.

    Attributes:
        video: The video to which the flows belong.
        header: The numbers, times and crop of the T frames. The flows are in pixels of these
            cropped and scaled frames.
        results: Either the stored flows of all T-1 frame pairs, or a function `(pairs, backward)`
            that yields the flows of a range of pairs.
        has_pose: For each pair, whether a person's estimated pose was used to improve the flow,
            shape (T-1,).
        is_whole: Whether the frames are uncropped. `OpticalFlow` then rescales the flows to pixels
            of the original video.
        is_uncropped: Whether `OpticalFlow` puts the flows of the crop back into the image of the
            original video, and into its pixels.
        is_dis: Whether the flows are the unmodified output of dense inverse search (DIS). The
            function `adapt_flow` improves such flows in the whole frame, and all others only around
            the person.
        settings: The settings of the flow estimator, which are recorded in a saved HDF5 file.
        initial: The unimproved flows from which these flows were derived, or None. They are kept so
            that `evaluate` can report the error before and after the improvement.
        doubts: The known reasons why the flows may be wrong.
        fits_frames: Whether the network was finetuned on a loss that compares the frames.
    """

    video: Snapshot
    header: FramesHeader
    results: Stream[FlowResult] | Compute
    has_pose: Bool[np.ndarray, "pairs"]
    is_whole: bool = False
    is_uncropped: bool = False
    is_dis: bool = False
    settings: dict[str, Any] = field(default_factory=dict)
    initial: "OpticalFlow | None" = None
    doubts: tuple[Doubt, ...] = ()
    fits_frames: bool = False

    def read(
        self, pairs: range, *, backward: bool = False
    ) -> Generator[list[FlowResult], None, None]:
        """Read or compute the optical flow of some pairs of frames, one pair at a time.

        Args:
            pairs: The indices of the pairs. Pair t consists of the frames t and t + 1.
            backward: Whether to compute the backward flow, too.

        Yields:
            For each pair, a list with the forward flow and, if requested, the backward flow. Both
            are in pixels of the cropped and scaled frames.

        Raises:
            InputError: Backward flows are requested from an object that holds only precomputed
                forward flows, or the video file has changed since it was opened.
        """
        if not callable(self.results):
            problem = "the backward flow is available only from video_flow"
            check(not backward, "flows", problem, "compute the flows with flowpose.video_flow")
            yield from ([self.results[t]] for t in pairs)
        elif pairs and 0 < pairs.step <= _MAX_STEP_WITHOUT_SEEKING:
            yield from self.results(pairs, backward)
        else:
            for t in pairs:
                yield from self.results(range(t, t + 1), backward)

    def keeping(self) -> "FlowSource":
        """Return the source for an export, which keeps the flows that it computes."""
        results = self.results
        return replace(self, results=results.keep) if isinstance(results, KeptFlows) else self


class OpticalFlow:
    """The dense optical flow of T frames, as a sequence of T-1 arrays of shape (H, W, 2).

    `flows[t]` holds the displacement in x and y of each pixel from frame t to frame t + 1.
    `flows[2:5]` is a shorter `OpticalFlow`, and `numpy.asarray(flows)` stacks all flows into one
    array.

    The resolution and the storage depend on where the object comes from:

    * From `video_flow`, the flows have the size of the original video. To save memory, they are
      computed when they are read. `save` keeps them in a temporary file, so that nothing is
      computed again after an export.
    * From a `Clip` (a video segment cropped around one person), the flows have the size of the
      clip's frames, and are kept in memory.
    * From `load`, the flows have the size of the original video, and are read from their file one
      at a time. A study has the flow of a crop around the person, so the other pixels are NaN.

    Attributes:
        has_pose: For each pair of frames, whether a person's estimated pose was used to improve the
            flow.
        is_cut: For each pair of frames, whether a scene cut lies between them. `video_flow` gives
            such a pair a flow of zero.
        shape: The shape of all flows as one array, (T-1, H, W, 2).
        doubts: The known reasons why the flows may be wrong (docs/reference/doubts.md), each with a
            `kind` and a `message`. They include those of the poses that have improved the flows.
        source: The object that stores or computes the flows. All slices share it.
        pairs: The indices of this sequence's pairs of frames within `source`.

    Examples:
        >>> import numpy as np
        >>> flows = flowpose.video_flow(video, people=0, frames={"end": 0.1}, max_side=160)
        >>> flows[1:3]
        OpticalFlow of 2 pairs of frames, each 1080 x 1920 px
        >>> np.asarray(flows[1:3]).shape, flows[1:3].frames.tolist()
        ((2, 1920, 1080, 2), [1, 2, 3])
    """

    def __init__(self, source: FlowSource, pairs: range | None = None) -> None:
        self.source, header = source, source.header
        self.pairs = range(len(source.has_pose)) if pairs is None else pairs
        self.has_pose = source.has_pose[self.pairs]
        self.doubts = source.doubts
        self.is_cut = header.is_cut[self.pairs]
        self._has_video_size = source.is_whole or source.is_uncropped
        width, height = header.video.size if self._has_video_size else header.crop.size
        self.shape = len(self.pairs), height, width, 2

    @property
    def frames(self) -> Indices:
        """The numbers of the T frames in the original video, counted from 0, shape (T,)."""
        return self.header.index.copy()

    @property
    def fb_error(self) -> Float[np.ndarray, "pairs rows columns"] | None:
        """The forward-backward error of each flow in pixels, or None if it was not computed.

        This error is the distance by which a pixel misses its start if it follows the forward and
        then the backward flow, so large values mark occlusions and unreliable flow. The shape is
        (T-1, rows, columns), on a grid that is coarser than the frames. Only the flows of a `Clip`
        from `Clip.from_video` or `Clip.from_arrays` can have this error.
        """
        results = self.source.results
        if callable(results) or self._has_video_size:
            return None
        errors = [results[t].fb_error for t in self.pairs]
        return None if any(error is None for error in errors) else np.array(errors)

    def with_backward(self) -> Iterator[FlowPair]:
        """Iterate over the pairs of frames, with the flow in both directions and the occlusions.

        This takes twice as long as the forward flow alone, and works only for a result of
        `video_flow`.

        Returns:
            An iterator with an item for each pair. The item's `forward` and `backward` are flows of
            shape (H, W, 2). Its `occluded`, of shape (H, W), marks the pixels of the first frame
            that are hidden in the second.
        """
        return (FlowPair(*flows) for flows in self._read(backward=True))

    def save(
        self,
        path: File,
        format: FlowExport | None = None,
        *,
        backward: bool = False,
        bound: float = DENSEFLOW_BOUND_PX,
    ) -> None:
        """Write the flows as an HDF5 file, as a colour-coded video, or as a folder of flow files.

        docs/reference/exports.md describes the formats.

        Args:
            path: An `.h5` file for the values, or an `.mp4` file for a colour-coded video. If
                `format` is given, `path` is a new or empty folder instead.
            format: The format of the files in a folder: "flo" for Middlebury's format, "kitti" for
                KITTI's 16-bit PNGs, or "denseflow" for two grey JPEGs per pair. Only the JPEGs keep
                the reduced resolution at which the flow was computed, with vectors in pixels of
                that resolution.
            backward: Whether an `.h5` file also gets the backward flows and the occlusion masks.
            bound: For "denseflow", the largest displacement in x and in y that the JPEGs can hold,
                in pixels. Larger values are clipped.

        Raises:
            InputError: The format is unknown, the folder is not empty, an argument does not apply
                to the format, or this object skips frames, as `flows[::2]` does.
        """
        path, header = Path(path), self.header
        if self._has_video_size and format != "denseflow":
            header = header.scale_to(None)
        self.source.video.check_output(path)
        kind = format or path.suffix.lower()
        remedy = 'use .h5 or .mp4, or a folder with format="flo", "kitti" or "denseflow"'
        check(kind in (*get_args(FlowExport), ".h5", ".mp4"), path, "unknown format", remedy)
        problem = "only an .h5 file can store backward flows"
        check(kind == ".h5" or not backward, path, problem, "save as .h5, or omit backward=True")
        bound = ExtractionSettings.parse({"bound": bound}).bound
        problem = 'no effect without format="denseflow"'
        check(kind == "denseflow" or bound == DENSEFLOW_BOUND_PX, "bound", problem, "omit bound")
        kept = OpticalFlow(self.source.keeping(), self.pairs)
        if kind == ".h5":
            kept._write_hdf5(path, backward)
        elif kind == ".mp4":
            write_flow_video(path, kept, header)
        else:
            check_no_files(path)
            flows = (result.flow for (result,) in kept.source.read(self.pairs))
            export_flow(
                path, flows if kind == "denseflow" else kept, header, kind, bound, self.doubts
            )

    def __repr__(self) -> str:
        n_pairs, height, width, _ = self.shape
        pairs = format_count(n_pairs, "pair")
        return f"OpticalFlow of {pairs} of frames, each {width} x {height} px"

    def _repr_png_(self) -> bytes | None:
        """Draw the flow of the middle pair of frames as a colour-coded PNG, for Jupyter."""
        return draw_flow(self[len(self) // 2], _IMAGE_SIDE_PX) if self.pairs else None

    def __len__(self) -> int:
        return self.shape[0]

    def __iter__(self) -> Iterator[Flow]:
        return (forward for (forward,) in self._read())

    def __getitem__(self, index: Any) -> Any:
        if isinstance(index, slice):
            return OpticalFlow(self.source, self.pairs[index])
        if not isinstance(index, int | np.integer):
            problem, remedy = "expected one index or a slice", "use numpy.asarray(flows)[...]"
            check(not callable(self.source.results), "flows", problem, remedy)
            return np.asarray(self)[index]
        t = self.pairs[index]
        ((result,),) = self.source.read(range(t, t + 1))
        return self._convert(result.flow, t)

    def __array__(self, dtype: Any = None, copy: bool | None = None) -> np.ndarray:
        return np.fromiter(self, np.dtype((dtype or np.float32, self.shape[1:])), len(self))

    @property
    def header(self) -> FramesHeader:
        """The metadata of the frames that these flows connect: frame numbers, timestamps and crop.

        The image size in the metadata is the one at which the flow is computed.

        Raises:
            InputError: This object is an empty slice, or a slice with a step such as `flows[::2]`.
        """
        problem, remedy = "the slice is empty, or has a step", "use consecutive flows, as in [2:5]"
        check(self.pairs and self.pairs.step == 1, "flows", problem, remedy)
        return self.source.header.select(range(self.pairs.start, self.pairs.stop + 1))

    def _read(self, *, backward: bool = False) -> Iterator[list[Flow]]:
        """Yield a list for each frame pair: its forward flow and, if requested, its backward flow.

        The flows are resized to the height and width in `self.shape`.
        """
        for n, results in enumerate(self.source.read(self.pairs, backward=backward)):
            yield [self._convert(result.flow, self.pairs[n]) for result in results]

    def _convert(self, flow: Float[np.ndarray, "h w 2"], t: int) -> Flow:
        """Convert the flow of pair t from the source's pixels to those of `self.shape`."""
        if not self.source.is_uncropped:
            return resize_flow(flow, self.shape[1:3])
        header = self.source.header
        return uncrop_flow(flow, (header.crop.at(t), header.crop.at(t + 1)), header.video.size)

    def _write_hdf5(self, path: Path, backward: bool) -> None:
        """Write the flows to an HDF5 file, optionally with backward flows and occlusion masks."""
        provenance = Provenance("save", self.source.settings, 0, "", {}, get_software_versions())
        with hdf5.create(path, provenance, self) as h5:
            hdf5.add(h5, "frames", self.frames, "frame")
            hdf5.add(h5, "has_pose", self.has_pose, "pair")
            hdf5.add(h5, "is_cut", self.is_cut, "pair")
            for flows in self._read(backward=backward):
                for name, flow in zip(("flow", "backward"), flows, strict=False):
                    hdf5.append(h5, name, flow, "pair row column xy", "px")
                if backward:
                    hdf5.append(h5, "occluded", find_occlusions(*flows), "pair row column")


def round_flows(results: Iterable[FlowResult], flow: FlowSettings) -> Iterator[FlowResult]:
    """Round computed flows as the workflow's files do by default, unless the inference is exact."""
    return iter(results) if flow.inference == "exact" else map(FlowResult.round, results)


def collect_flows(
    clip: Clip, results: Iterable[FlowResult], *inputs: object, **attributes: Any
) -> OpticalFlow:
    """Compute or read all optical flows of a clip, and return them as an in-memory `OpticalFlow`.

    Args:
        clip: The clip whose T frames the flows connect.
        results: The T-1 flows in pixels of the clip's frames. Each may come with a map of its
            forward-backward error.
        *inputs: The doubts, or the results with doubts, that the flows inherit.
        **attributes: Values for further fields of the underlying `FlowSource`, such as the flow
            estimator's `settings`.

    Returns:
        The T-1 flows, ready to be returned to the user.
    """
    unguided = np.zeros(len(clip.frames) - 1, bool)
    # A flow is computed from the clip's frames, and not from its estimate.
    of_frames = [doubt for doubt in clip.doubts if doubt.kind == "frames"]
    with collect_doubts(*of_frames, *inputs) as doubts:
        source = FlowSource(clip.video, clip.header, list(results), unguided)
    return OpticalFlow(replace(source, doubts=tuple(doubts), **attributes))


def find_initial_flows(
    clip: Clip, flows: ArrayLike, fields: list[Flow], doubts: Iterable[Doubt]
) -> OpticalFlow:
    """Return the unimproved flow estimate from which `flows` was derived.

    Every function that improves a flow, for example by finetuning, stores the unimproved estimate
    in its result. This lets `evaluate` report the error before and after, even if several
    improvements were chained.

    Args:
        clip: The video clip to which the flows belong.
        flows: The flows that the user has passed to one of these functions.
        fields: The same flows as validated arrays, in pixels of the clip's frames.
        doubts: The doubts about these flows.

    Returns:
        The unimproved estimate that is stored in `flows`. If there is none, `flows` has not been
        improved yet, and `fields` is returned as an `OpticalFlow`.
    """
    initial = flows.source.initial if isinstance(flows, OpticalFlow) else None
    return initial or collect_flows(clip, map(FlowResult, fields), *doubts)


def parse_flows(clip: Clip, flows: ArrayLike, name: str = "flows") -> list[FlowResult]:
    """Validate the optical flows that a user has passed, and convert them to a clip's resolution.

    Every public function and class that takes a clip and its flows calls this function. A warning
    is logged if the flows do not match the motion in the frames.

    Args:
        clip: The clip whose T frames the flows should connect.
        flows: The flows as an `OpticalFlow`, or an array of shape (T-1, H, W, 2) in pixels of
            either the original video or the clip's frames.
        name: The name of the user's argument, for messages.

    Returns:
        The T-1 flows in pixels of the clip's cropped and scaled frames. If flowpose itself has
        computed the flows for this clip, their forward-backward errors are included.

    Raises:
        InputError: The number or the size of the flows does not fit the clip, they were computed
            for other frames or another crop of the video, or a value is not finite.
    """
    n_pairs, header = len(clip.frames) - 1, clip.header
    remedy = "give a dense flow, without NaN or infinite values"
    if isinstance(flows, OpticalFlow) and check_origin(flows, clip, name):
        results = [result for (result,) in flows.source.read(flows.pairs)]
        is_finite = all(np.isfinite(result.flow).all() for result in results)
        check(is_finite, name, "some values are not finite", remedy)
        return results
    fields = to_floats(flows, name, n_pairs, "H", "W", 2).astype(np.float32, copy=False)
    check_flow_size(fields[0], header, name)

    def complete(t: int) -> Flow:
        flow = mask_unknown_flow(fields[t])
        if flow.shape[1::-1] == header.video.size and not np.isfinite(flow).all():
            # A loaded flow is unknown outside the crop, where no method reads it.
            x, y, width, height = header.crop.at(t).box
            margins = (y, flow.shape[0] - y - height), (x, flow.shape[1] - x - width), (0, 0)
            flow = np.pad(flow[y : y + height, x : x + width], margins, "edge")
        check(np.isfinite(flow).all(), name, "some values are not finite", remedy)
        return flow

    @cache
    def restore(t: int) -> Flow | None:
        return restore_flow(complete(t), (header.crop.at(t), header.crop.at(t + 1)))

    def read(t: int) -> Flow:
        restored = restore(t) if is_enlarged else None
        return complete(t) if restored is None else restored

    # A loaded flow of scaled frames must get its own scores again when it comes back as an array.
    is_enlarged = fields[0].shape[1::-1] == header.video.size and restore(0) is not None
    converted = convert_given_flows(LazyStream(read, range(n_pairs)), header, clip.frames, name)
    return [FlowResult(converted[t]) for t in range(n_pairs)]


def parse_fields(clip: Clip, flows: ArrayLike, name: str = "flows") -> list[Flow]:
    """Return the flows of `parse_flows` as T-1 arrays of shape (H, W, 2), without their errors."""
    return [result.flow for result in parse_flows(clip, flows, name)]


def check_origin(flows: OpticalFlow, clip: Clip, name: str) -> bool:
    """Check that flows from flowpose cover a clip's frames, if they are of the clip's video.

    The flows of another video may still fit, as that video may be a copy. Only the frames can tell.

    Args:
        flows: The flows that a user has passed.
        clip: The clip whose frames the flows should connect.
        name: The name of the user's argument, for messages.

    Returns:
        Whether the flows were computed on the clip's own cropped and scaled frames.

    Raises:
        InputError: The flows are of the clip's video, but of other frames or of another crop.
    """
    source, own, given = flows.source, clip.header, flows.header
    if (source.video.digest, source.video.rotate) != (clip.video.digest, clip.video.rotate):
        return False
    problem = f"the flows cover the frames {given.frame_range}, but the clip has {own.frame_range}"
    check(given.frame_range == own.frame_range, name, problem, "use the same frames")
    if source.is_whole:
        return False
    is_same = all(given.crop.at(t) == own.crop.at(t) for t in range(len(own.index)))
    problem = f"the flows of {flows.shape[2]} x {flows.shape[1]} px are of another crop or scale"
    check(is_same or source.is_uncropped, name, problem, "use the flows of this clip")
    return is_same
