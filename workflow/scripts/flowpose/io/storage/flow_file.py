"""Reading and writing flow_k.h5 pair by pair."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager

import h5py
import numpy as np

from flowpose._utils.rounding import choose_flow_unit
from flowpose._utils.streams import LazyStream, Stream, prefetch_map
from flowpose.arrays import FbErrorMap, File, Flow
from flowpose.errors import check
from flowpose.geometry.frames import FramesHeader
from flowpose.io.storage import hdf5
from flowpose.io.storage.frames_file import add_header
from flowpose.io.storage.provenance import Provenance
from flowpose.types.flow import FlowResult


class FlowReader:
    """An open flow_k.h5. `reader[n]` loads the flow from frame n to n+1, shape (H, W, 2), px.

    Attributes:
        precision: "float32", "tf32", "bfloat16" or "int8": the coarsest in which the layers of its
            network have run. It is empty for dense inverse search, and for flows from a folder.
        device: The name of the device that computed it.
        fb_errors: The maps of the forward-backward error, px; None if not stored.
    """

    def __init__(self, h5: h5py.File) -> None:
        self.precision = hdf5.read_text_attribute(h5, "precision")
        self.device = hdf5.read_text_attribute(h5, "device")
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
        """The flows together with their forward-backward errors."""
        errors = self.fb_errors
        return LazyStream(
            lambda n: FlowResult(self[n], None if errors is None else errors[n]), range(len(self))
        )


@contextmanager
def open_flows(path: File) -> Iterator[FlowReader]:
    """Open flow_k.h5, to load one flow at a time.

    Raises:
        InputError: The file is missing or damaged.
    """
    with hdf5.open_file(path) as h5:
        yield FlowReader(h5)


def read_pairs(path: File, pairs: Iterable[int]) -> dict[int, Flow]:
    """Read the flows of a few pairs of frames in px, by their numbers.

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
    lossless: bool = False,
    precision: str = "",
    device: str = "cpu",
    header: FramesHeader | None = None,
) -> None:
    """Write flow_k.h5, one pair of frames at a time.

    Args:
        flows: The flows, shape (H, W, 2), px; alone or with their forward-backward errors.
        lossless: Store float32 instead of multiples of 1/128 px (coarser above 255 px).
        precision: See `FlowReader`.
        header: The frames, if no other file describes them.

    Raises:
        InputError: A flow is not finite.
    """
    with hdf5.create(path, provenance) as h5:

        def append(item: Flow | FlowResult) -> float:
            flow, fb_error = item if isinstance(item, tuple) else FlowResult(item)
            problem = f"the flow of frame pair {len(h5.get('flow', ()))} is not finite"
            remedy = "if the network was finetuned, the training has diverged"
            check(np.isfinite(flow).all(), path, problem, remedy)
            unit = 1.0 if lossless else choose_flow_unit(flow)
            stored = flow.astype("f4") if lossless else np.rint(flow / unit).astype("i2")
            hdf5.append(h5, "flow", stored, "pair row column xy", "flow_unit px")
            if fb_error is not None:
                hdf5.append(h5, "fb_error", fb_error.astype("f2"), "pair row column", "px")
            return unit

        # Another thread writes, so that a GPU can compute the next flow in the meantime.
        units = list(prefetch_map(append, flows, threads=1))
        hdf5.add(h5, "flow_unit", units, axes="pair", unit="px")
        hdf5.write_text_attribute(h5, "precision", precision)
        hdf5.write_text_attribute(h5, "device", device)
        if header:
            add_header(h5, header)
            hdf5.add(h5, "is_cut", header.is_cut, axes="pair")
