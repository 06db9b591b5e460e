"""Reading and writing true_flow.h5, the ground truth of the flow."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from flowpose._utils.streams import LazyStream, Stream
from flowpose.arrays import File
from flowpose.io import hdf5
from flowpose.io.provenance import Provenance
from flowpose.types.ground_truth import GroundTruthFlow


def write_true_flow(path: File, fields: Iterable[GroundTruthFlow], provenance: Provenance) -> None:
    """Write true_flow.h5, with the masks that the fields have."""
    with hdf5.create(path, provenance) as h5:
        for field in fields:
            hdf5.append(h5, "flow", field.flow.astype("f4"), "pair row column xy", "px")
            for name in ("person", "occluded"):
                if (mask := getattr(field, name)) is not None:
                    hdf5.append(h5, name, mask, "pair row column")


@contextmanager
def open_true_flow(path: File) -> Iterator[Stream[GroundTruthFlow]]:
    """The fields of true_flow.h5, to read one at a time."""
    with hdf5.open_file(path) as h5:
        parts = {name: hdf5.read_stream(h5, name) for name in h5}
        yield LazyStream(
            lambda t: GroundTruthFlow(**{of: parts[of][t] for of in h5}), range(len(h5["flow"]))
        )
