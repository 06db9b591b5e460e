"""Reading and writing true_flow.h5, the ground truth of the flow."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass

from flowpose.arrays import File, Flow, Mask
from flowpose.runtime.streams import Lazy, Stream
from flowpose.storage import stage_files
from flowpose.storage.provenance import Provenance


@dataclass(frozen=True)
class TrueField:
    """The true flow of a pair of frames."""

    flow: Flow  # px of the frames; NaN where it is not known
    person: Mask | None = None  # mask of the person; None: not known
    # Mask of the pixels that the second frame does not show; None: not known.
    occluded: Mask | None = None


def write_true_flow(path: File, fields: Iterable[TrueField], provenance: Provenance) -> None:
    """Write true_flow.h5, with the masks that the fields have."""
    with stage_files.create(path, provenance) as h5:
        for field in fields:
            stage_files.append(h5, "flow", field.flow.astype("f4"), "pair row column xy", "px")
            for name in ("person", "occluded"):
                if (mask := getattr(field, name)) is not None:
                    stage_files.append(h5, name, mask, "pair row column")


@contextmanager
def open_true_flow(path: File) -> Iterator[Stream[TrueField]]:
    """The fields of true_flow.h5, to read one at a time."""
    with stage_files.opened(path) as h5:
        parts = {name: stage_files.read_stream(h5, name) for name in h5}
        yield Lazy(lambda t: TrueField(**{of: parts[of][t] for of in h5}), range(len(h5["flow"])))
