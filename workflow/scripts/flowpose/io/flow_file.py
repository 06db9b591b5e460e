"""flow_k.h5, read and written one field at a time, and its windows for a long video."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial

import h5py
import numpy as np
from jaxtyping import Float

from flowpose._utils.streams import LazyStream, Stream
from flowpose.arrays import File, Flow, Flows
from flowpose.errors import check
from flowpose.io import hdf5
from flowpose.io.provenance import Provenance
from flowpose.types.flow import FlowResult, FlowWithError

# Flow is rounded to multiples of this, px, if they fit into 16 bits.
_UNIT = 1 / 128
# Pairs of frames that a window shares with the next one.
_OVERLAP = 10


class FlowReader:
    """The fields of an open flow_k.h5, read one at a time, and what else `write_flows` stores."""

    def __init__(self, h5: h5py.File) -> None:
        self.precision, self.device = (
            hdf5.read_text_attribute(h5, of) for of in ("precision", "device")
        )
        self._flows = hdf5.read_stream(h5, "flow")
        self._unit = hdf5.read(h5, "flow_unit")
        self.loss = hdf5.read(h5, "loss") if "loss" in h5 else None
        halves = hdf5.read_stream(h5, "fb_error") if "fb_error" in h5 else None
        self.fb_errors = halves and LazyStream(
            lambda t: halves[t].astype(np.float32), range(len(self))
        )
        self.network_flows: Flows | None = None
        if "network_flow" in h5:
            network_flows = hdf5.read_stream(h5, "network_flow")
            self.network_flows = LazyStream(partial(self._read_px, network_flows), range(len(self)))

    def __len__(self) -> int:
        return len(self._flows)

    def __getitem__(self, t: int) -> Flow:
        return self._read_px(self._flows, t)

    def _read_px(self, stored: Stream[np.ndarray], t: int) -> Flow:
        return stored[t].astype(np.float32) * np.float32(self._unit[t])


@contextmanager
def open_flows(path: File) -> Iterator[FlowReader]:
    """The fields of flow_k.h5, to read one at a time."""
    with hdf5.open_file(path) as h5:
        yield FlowReader(h5)


def write_flows(
    path: File,
    flows: Iterable[Flow | FlowWithError | FlowResult],
    provenance: Provenance,
    *,
    lossless: bool = False,
    precision: str = "exact",
    device: str = "cpu",
    loss: Float[np.ndarray, "passes pairs"] | None = None,
) -> None:
    """Write flow_k.h5 while the flows are computed; raises an InputError if one is not finite.

    Args:
        lossless: store float32, instead of multiples of 1/128 px (coarser above 255 px).
        precision: that of RAFT on its `device`.
        loss: of each pair in each pass of the finetuning, px.
    """
    with hdf5.create(path, provenance) as h5:
        units = []
        for t, item in enumerate(flows):
            result = FlowResult(*item) if isinstance(item, tuple) else FlowResult(item)
            fields = {"flow": result.flow, "network_flow": result.network_flow}
            present = {name: field for name, field in fields.items() if field is not None}
            largest = np.max([np.abs(field).max() for field in present.values()])
            remedy = "the finetuning diverged: set flow.adaptation to fuse"
            check(np.isfinite(largest), path, f"the flow of pair {t} is not finite", remedy)
            units.append(1.0 if lossless else _UNIT)
            while not lossless and largest > units[t] * np.iinfo(np.int16).max:
                units[t] *= 2
            for name, field in present.items():
                stored = field.astype("f4") if lossless else np.rint(field / units[t]).astype("i2")
                hdf5.append(h5, name, stored, "pair row column xy", "flow_unit px")
            if result.fb_error is not None:
                hdf5.append(h5, "fb_error", result.fb_error.astype("f2"), "pair row column", "px")
        hdf5.add(h5, "flow_unit", units, axes="pair", unit="px")
        hdf5.write_text_attribute(h5, "precision", precision)
        hdf5.write_text_attribute(h5, "device", device)
        if loss is not None:
            hdf5.add(h5, "loss", loss, axes="pass pair", unit="px")


def get_window_pairs(window: str | None, n_pairs: int) -> range:
    """The pairs of frames of a window such as `.2_of_9`; None is all of the video."""
    if window is None:
        return range(n_pairs)
    number, count = map(int, window.strip(".").split("_of_"))
    # A short video needs fewer windows. The others have only its last pair.
    count = max(1, min(count, n_pairs // (2 * _OVERLAP)))
    if number > count:
        return range(n_pairs - 1, n_pairs)
    first, stop = n_pairs * (number - 1) // count, n_pairs * number // count
    return range(max(first - _OVERLAP // 2, 0), min(stop + _OVERLAP // 2, n_pairs))


def blend_windows(
    windows: Sequence[Stream[Float[np.ndarray, "..."]]], pairs: Sequence[range]
) -> Iterator[Float[np.ndarray, "..."]]:
    """The values of each pair of frames, from the windows that contain it.

    The weight of a window falls linearly toward its ends. Equal values are not changed.
    """
    for t in range(pairs[-1].stop):
        inside = [(window, its) for window, its in zip(windows, pairs, strict=True) if t in its]
        weights = [min(t - its.start + 1, its.stop - t) for _, its in inside]
        first, *others = (window[t - its.start] for window, its in inside)
        mean = first
        for value, weight in zip(others, weights[1:], strict=True):
            mean = mean + np.float32(weight / sum(weights)) * (value - first)
        yield mean
