"""Reading and writing true_flow.h5, the ground truth of the flow."""

from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

import h5py

from flowpose.arrays import Flow, Mask
from flowpose.storage import stage_files
from flowpose.storage.provenance import Provenance
from flowpose.storage.whole_files import damage_named


@dataclass(frozen=True)
class TrueField:
    """The true flow of a pair of frames."""

    flow: Flow  # px of the frames; NaN where it is not known
    person: Mask | None  # mask of the person; None: not known
    # Mask of the pixels that the second frame does not show; None: not known.
    occluded: Mask | None = None


def write_true_flow(
    path: Path | str,
    fields: Iterable[TrueField],
    shape: tuple[int, int, int],
    provenance: Provenance,
    masks: Sequence[str],
) -> None:
    """Write fields of a shape (pairs, height, width), with the masks that are named."""
    with stage_files.create(path, provenance) as h5:
        axes = "pair row column"
        stage_files.add_stream(h5, "flow", (*shape, 2), "float32", axes=f"{axes} xy", unit="px")
        for mask in masks:
            stage_files.add_stream(h5, mask, shape, "bool", axes=axes)
        for t, field in zip(range(shape[0]), fields, strict=True):
            for name in ("flow", *masks):
                h5[name][t] = getattr(field, name)


class TrueFlowReader:
    """The fields of an open true_flow.h5, read one at a time."""

    def __init__(self, h5: h5py.File) -> None:
        self._flow = h5["flow"]
        self._masks = [h5.get(name) for name in ("person", "occluded")]

    def __len__(self) -> int:
        return len(self._flow)

    def __getitem__(self, t: int) -> TrueField:
        with damage_named(self._flow.file.filename):
            masks = (None if mask is None else mask[t] for mask in self._masks)
            return TrueField(self._flow[t], *masks)


@contextmanager
def open_true_flow(path: Path | str) -> Iterator[TrueFlowReader]:
    """The fields of true_flow.h5, to read one at a time."""
    with stage_files.opened(path) as h5:
        yield TrueFlowReader(h5)
