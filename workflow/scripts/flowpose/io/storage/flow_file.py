"""Read and write the dense optical flow of a video as an HDF5 file, one frame pair at a time.

By convention, flow_0.h5 holds the first estimate, and flow_k.h5 the flow after it was improved k
times.
"""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from copy import deepcopy

import h5py
import numpy as np

from flowpose._utils.rounding import FLOW_STEP_PX, choose_flow_unit
from flowpose._utils.streams import LazyStream, Stream, prefetch_map
from flowpose.arrays import FbErrorMap, File, Flow
from flowpose.errors import check
from flowpose.geometry.frames import FramesHeader
from flowpose.io.storage import hdf5
from flowpose.io.storage.frames_file import add_header
from flowpose.io.storage.hdf5 import Chunk
from flowpose.io.storage.provenance import Provenance
from flowpose.types.flow import FlowResult


class FlowReader:
    """Lazy access to the dense optical flow in an open HDF5 flow file.

    `reader[n]` loads the flow from frame n to frame n + 1 in pixels, as float32 of shape (H, W, 2).
    `len(reader)` is the number of frame pairs.

    Args:
        h5: The flow file, which must stay open while the reader is used.

    Attributes:
        precision: The lowest numerical precision in which any layer of the flow network has run:
            "float32", "tf32", "float16", "bfloat16" or "int8". Empty if no network was used, as
            with DIS or flows imported from a folder.
        device: The name of the device that computed the flow.
        fb_errors: A lazy sequence with the forward-backward error map of each frame pair, in
            pixels. None if the file has no such maps.
        doubts: The known reasons why the flow may be wrong.
        fits_frames: Whether the network was finetuned on a loss that compares the frames.
    """

    def __init__(self, h5: h5py.File) -> None:
        self.precision = hdf5.read_text_attribute(h5, "precision")
        self.device = hdf5.read_text_attribute(h5, "device")
        self.doubts = hdf5.get_doubts(h5)
        self.fits_frames = bool(hdf5.read_attributes(h5)["fits_frames"])
        self._flows = hdf5.read_stream(h5, "flow")
        self._units_px = hdf5.read(h5, "flow_unit")
        self.fb_errors: Stream[FbErrorMap] | None = None
        if "fb_error" in h5:
            fb_errors = hdf5.read_stream(h5, "fb_error")
            self.fb_errors = LazyStream(lambda n: fb_errors[n].astype(np.float32), range(len(self)))

    def __len__(self) -> int:
        return len(self._flows)

    def __getitem__(self, n: int) -> Flow:
        return self._flows[n].astype(np.float32) * np.float32(self._units_px[n])

    @property
    def results(self) -> Stream[FlowResult]:
        """A lazy sequence of each frame pair's flow, with its forward-backward error if stored."""
        errors = self.fb_errors
        return LazyStream(
            lambda n: FlowResult(self[n], None if errors is None else errors[n]), range(len(self))
        )


@contextmanager
def open_flows(path: File) -> Iterator[FlowReader]:
    """Open an HDF5 file of dense optical flow in a `with` block, to load one flow at a time.

    Args:
        path: A flow file, such as flow_0.h5.

    Yields:
        A reader whose item n is the flow from frame n to frame n + 1 in pixels, shape (H, W, 2).

    Raises:
        InputError: The file is missing or damaged.
    """
    with hdf5.open_file(path) as h5:
        yield FlowReader(h5)


def read_pairs(path: File, pairs: Iterable[int]) -> dict[int, Flow]:
    """Load the dense optical flow of selected frame pairs from an HDF5 flow file.

    Args:
        path: A flow file, such as flow_0.h5.
        pairs: The indices of the wanted pairs. Pair t is the flow from frame t to frame t + 1.

    Returns:
        The flow in pixels, shape (H, W, 2), by pair index.

    Raises:
        InputError: The file is missing or damaged.
    """
    with open_flows(path) as flows:
        return {t: flows[t] for t in pairs}


def write_flows(
    path: File,
    flows: Iterable[Flow | FlowResult],
    provenance: Provenance,
    *,
    step_px: float = FLOW_STEP_PX,
    precision: str = "",
    device: str = "cpu",
    header: FramesHeader | None = None,
    threads: int = 1,
    fits_frames: bool = False,
) -> None:
    """Write the dense optical flow of a sequence to an HDF5 file, one frame pair at a time.

    Args:
        path: The file to write, such as flow_0.h5.
        flows: The flow of each frame pair in pixels, shape (H, W, 2). Each item is either a plain
            array, or a `FlowResult` that also has the forward-backward error.
        provenance: The record of how the file was made (rule, parameters, input hashes), which is
            stored in the file's attributes.
        step_px: The flow is rounded to 16-bit multiples of this step. The step is doubled for a
            pair whose motion would overflow. 0 stores float32 instead.
        precision: The lowest numerical precision in which the flow network has run, such as
            "bfloat16". Empty if no network was used.
        device: The name of the device that computed the flow.
        header: The frame numbers, timestamps and crop of the frames. If given, they are stored too,
            with a flag for each pair that spans a cut. Use this if no other file describes the
            frames.
        threads: The number of flows that are compressed at the same time.
        fits_frames: Whether the network was finetuned on a loss that compares the frames.

    Raises:
        InputError: A flow contains NaN or infinite values.
    """
    # A coarse step is chosen to save disk space, so the slower compression is worth its time.
    is_coarse = step_px > FLOW_STEP_PX

    def compress(item: tuple[int, FlowResult]) -> tuple[float, Chunk, Chunk | None]:
        t, result = item
        flow, fb_error = result
        problem = f"the flow of frame pair {t} is not finite"
        remedy = "if the network was finetuned, the training has diverged; lower learning_rate"
        check(np.isfinite(flow).all(), path, problem, remedy)
        unit = choose_flow_unit(flow, step_px) if step_px else 1.0
        stored = np.rint(flow / unit).astype("i2") if step_px else flow.astype("f4")
        errors = None if fb_error is None else hdf5.compress(fb_error.astype("f2"))
        return unit, hdf5.compress(stored, smallest=is_coarse), errors

    # The source may fill the same array again while another thread still compresses it.
    copies = (deepcopy(item if isinstance(item, tuple) else FlowResult(item)) for item in flows)
    with hdf5.create(path, provenance) as h5:
        units = []
        # Other threads compress, so that a GPU can compute the next flow in the meantime.
        for unit, flow, errors in prefetch_map(compress, enumerate(copies), threads):
            units.append(unit)
            hdf5.append(h5, "flow", flow, "pair row column xy", "flow_unit px")
            if errors:
                hdf5.append(h5, "fb_error", errors, "pair row column", "px")
        hdf5.add(h5, "flow_unit", units, axes="pair", unit="px")
        hdf5.write_text_attribute(h5, "precision", precision)
        hdf5.write_text_attribute(h5, "device", device)
        h5.attrs["fits_frames"] = fits_frames
        if header:
            add_header(h5, header)
            hdf5.add(h5, "is_cut", header.is_cut, axes="pair")
