"""Reading and writing flow_k.h5 pair by pair, and splitting long videos into windows."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial

import h5py
import numpy as np
from jaxtyping import Float

from flowpose._utils.streams import LazyStream, Stream
from flowpose.arrays import FbErrorMap, File, Flow, Flows
from flowpose.errors import check
from flowpose.io import hdf5
from flowpose.io.provenance import Provenance
from flowpose.types.flow import FlowResult, FlowWithError

# Flow is stored as int16 multiples of this. The unit is doubled for a field that would overflow.
_FLOW_UNIT_PX = 1 / 128
# A window shares this many pairs with the next one, so that their flows can be cross-faded.
_OVERLAP_PAIRS = 10


class FlowReader:
    """An open flow_k.h5. `reader[t]` loads the flow from frame t to t+1, shape (H, W, 2), px.

    Args:
        h5: The open file.

    Attributes:
        precision: The precision in which the flow was computed.
        device: The name of the device that computed it.
        loss: The finetuning loss, shape (epochs, T-1), px; None without finetuning.
        fb_errors: The T-1 maps of the forward-backward error, px; None if not stored.
        network_flows: The finetuned network's T-1 flows before fusion, px; None if not stored.
    """

    def __init__(self, h5: h5py.File) -> None:
        self.precision = hdf5.read_text_attribute(h5, "precision")
        self.device = hdf5.read_text_attribute(h5, "device")
        self._flows = hdf5.read_stream(h5, "flow")
        self._units_px = hdf5.read(h5, "flow_unit")
        self.loss = hdf5.read(h5, "loss") if "loss" in h5 else None
        pairs = range(len(self))
        self.fb_errors: Stream[FbErrorMap] | None = None
        if "fb_error" in h5:
            fb_errors = hdf5.read_stream(h5, "fb_error")
            self.fb_errors = LazyStream(lambda t: fb_errors[t].astype(np.float32), pairs)
        self.network_flows: Flows | None = None
        if "network_flow" in h5:
            network_flows = hdf5.read_stream(h5, "network_flow")
            self.network_flows = LazyStream(partial(self._dequantize, network_flows), pairs)

    def __len__(self) -> int:
        return len(self._flows)

    def __getitem__(self, t: int) -> Flow:
        return self._dequantize(self._flows, t)

    def _dequantize(self, stored: Stream[np.ndarray], t: int) -> Flow:
        """Return a stored flow in px."""
        return stored[t].astype(np.float32) * np.float32(self._units_px[t])


@contextmanager
def open_flows(path: File) -> Iterator[FlowReader]:
    """Open flow_k.h5.

    Args:
        path: The file.

    Yields:
        A reader that loads one flow at a time.

    Raises:
        InputError: The file is missing or damaged.
    """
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
    loss: Float[np.ndarray, "epochs pairs"] | None = None,
) -> None:
    """Write flow_k.h5, one pair of frames at a time.

    Args:
        path: The file to write.
        flows: The T-1 flows, shape (H, W, 2), px; alone or with their forward-backward errors.
        provenance: How they were made.
        lossless: Store float32 instead of multiples of 1/128 px (coarser above 255 px).
        precision: The precision in which they were computed.
        device: The name of the device that computed them.
        loss: The finetuning loss of each pair in each epoch, px.

    Raises:
        InputError: A flow is not finite.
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
            unit = 1.0 if lossless else _choose_unit(float(largest))
            units.append(unit)
            for name, field in present.items():
                stored = field.astype("f4") if lossless else np.rint(field / unit).astype("i2")
                hdf5.append(h5, name, stored, "pair row column xy", "flow_unit px")
            if result.fb_error is not None:
                hdf5.append(h5, "fb_error", result.fb_error.astype("f2"), "pair row column", "px")
        hdf5.add(h5, "flow_unit", units, axes="pair", unit="px")
        hdf5.write_text_attribute(h5, "precision", precision)
        hdf5.write_text_attribute(h5, "device", device)
        if loss is not None:
            hdf5.add(h5, "loss", loss, axes="epoch pair", unit="px")


def _choose_unit(max_flow_px: float) -> float:
    """Return the finest unit, px, in which a flow of this magnitude fits into int16."""
    unit = _FLOW_UNIT_PX
    while max_flow_px > unit * np.iinfo(np.int16).max:
        unit *= 2
    return unit


def get_window_pairs(window: str | None, n_pairs: int) -> range:
    """Find the pairs of frames in one window of a long video. Neighbouring windows overlap.

    Args:
        window: The window's suffix in file names, such as `.2_of_9`. None is the whole video.
        n_pairs: The number of pairs in the video, T-1.

    Returns:
        The indices of the pairs. The range is never empty.
    """
    if window is None:
        return range(n_pairs)
    number, count = map(int, window.strip(".").split("_of_"))
    # A short video needs fewer windows. The others have only its last pair.
    count = max(1, min(count, n_pairs // (2 * _OVERLAP_PAIRS)))
    if number > count:
        return range(n_pairs - 1, n_pairs)
    start = n_pairs * (number - 1) // count - _OVERLAP_PAIRS // 2
    stop = n_pairs * number // count + _OVERLAP_PAIRS // 2
    return range(max(start, 0), min(stop, n_pairs))


def blend_windows(
    windows: Sequence[Stream[Float[np.ndarray, "..."]]], pairs: Sequence[range]
) -> Iterator[Float[np.ndarray, "..."]]:
    """Join the results of overlapping windows with a linear cross-fade.

    Args:
        windows: For each window, one array per pair of frames, such as a flow.
        pairs: For each window, its pairs from `get_window_pairs`.

    Yields:
        The blended array of each pair of the video.
    """
    for t in range(pairs[-1].stop):
        values = []
        weights = []
        for window, span in zip(windows, pairs, strict=True):
            if t in span:
                values.append(window[t - span.start])
                weights.append(min(t - span.start + 1, span.stop - t))
        # Adding differences keeps the result exact where the windows agree.
        mean = values[0]
        for value, weight in zip(values[1:], weights[1:], strict=True):
            mean = mean + np.float32(weight / sum(weights)) * (value - values[0])
        yield mean
