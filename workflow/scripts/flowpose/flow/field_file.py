"""flow_k.h5, read and written one field at a time, and its windows for a long video."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from pathlib import Path

import h5py
import numpy as np
from jaxtyping import Float

from flowpose.arrays import Flow, Miss
from flowpose.errors import check
from flowpose.runtime.streams import Stream
from flowpose.storage import stage_files
from flowpose.storage.provenance import Provenance
from flowpose.storage.whole_files import damage_named

# Flow is rounded to multiples of this, px, if they fit into 16 bits.
_UNIT = 1 / 128
_INT16_MAX = np.iinfo(np.int16).max
# Pairs of frames that a window shares with the next one.
_OVERLAP = 10

# A flow field, and its forward-backward error as the mean over equal cells; px.
CheckedFlow = tuple[Flow, Miss]


class _Fields:
    """The fields of a dataset, read one at a time as float32."""

    def __init__(self, dataset: h5py.Dataset) -> None:
        self._dataset, self._file = dataset, dataset.file.filename

    def __len__(self) -> int:
        return len(self._dataset)

    def __getitem__(self, t: int) -> Float[np.ndarray, "..."]:
        with damage_named(self._file):
            return self._dataset[t].astype(np.float32)


class FlowReader(_Fields):
    """The fields of an open flow_k.h5, px, read one at a time.

    Attributes:
        precision: precision of RAFT, `exact` or `fast`.
        device: device that computed them.
        misses: forward-backward error, px, as the mean over equal cells; None: not computed.
        loss: of each pair in each pass of the finetuning, px; None: not finetuned.
    """

    def __init__(self, h5: h5py.File) -> None:
        super().__init__(h5["flow"])
        self.precision = stage_files.text(h5, "precision")
        self.device = stage_files.text(h5, "device")
        self.misses = _Fields(h5["miss"]) if "miss" in h5 else None
        self.loss = stage_files.read(h5, "loss") if "loss" in h5 else None
        self._unit = stage_files.read(h5, "flow_unit", (len(self),))

    def __getitem__(self, t: int) -> Flow:
        return super().__getitem__(t) * np.float32(self._unit[t])


@contextmanager
def open_flows(path: Path | str) -> Iterator[FlowReader]:
    """The fields of flow_k.h5, to read one at a time."""
    with stage_files.opened(path) as h5:
        yield FlowReader(h5)


def write_flows(
    path: Path | str,
    flows: Iterable[Flow | CheckedFlow],
    shape: tuple[int, int, int],
    provenance: Provenance,
    *,
    lossless: bool = False,
    precision: str = "exact",
    device: str = "cpu",
    loss: Float[np.ndarray, "passes {shape[0]}"] | None = None,
) -> None:
    """Write flow_k.h5 while the flows (px) are computed. `FlowReader` explains what is stored.

    Args:
        shape: number of fields, and their height and width.
        lossless: store float32. Otherwise fields are rounded to multiples of 1/128 px, or coarser
            if they have values above 255 px.

    Raises:
        InputError: a field has values that are not finite.
    """
    with stage_files.create(path, provenance) as h5:
        dtype, axes = "float32" if lossless else "int16", "pair row column xy"
        dataset = stage_files.add_stream(
            h5, "flow", (*shape, 2), dtype, axes=axes, unit="flow_unit px"
        )
        units = np.ones(shape[0])
        for t, found in zip(range(shape[0]), flows, strict=True):
            flow, miss = found if isinstance(found, tuple) else (found, None)
            finite = bool(np.isfinite(flow).all())
            advice = "the finetuning diverged: set flow.adaptation to fuse"
            check(finite, path, f"the flow of pair {t} is not finite", advice)
            if not lossless:
                units[t] = _unit(flow)
                flow = np.rint(flow / float(units[t]))
            stage_files.write_frame(dataset, t, flow)
            if miss is not None:
                if t == 0:
                    cells, axes = (shape[0], *miss.shape), "pair row column"
                    misses = stage_files.add_stream(h5, "miss", cells, "f2", axes=axes, unit="px")
                misses[t] = miss.astype(np.float16)
        stage_files.add(h5, "flow_unit", units, axes="pair", unit="px")
        stage_files.set_text(h5, "precision", precision)
        stage_files.set_text(h5, "device", device)
        if loss is not None:
            stage_files.add(h5, "loss", loss, axes="pass pair", unit="px")


def _unit(flow: Flow) -> float:
    """The smallest unit in which a field fits into 16 bits, px."""
    unit = _UNIT
    while np.abs(flow).max() > unit * _INT16_MAX:
        unit *= 2
    return unit


def pairs_of(window: str | None, n_pairs: int) -> range:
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


def blended(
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
