"""Reading and writing true_flow.h5, the ground truth of the flow."""

from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from flowpose._utils.streams import LazyStream, Stream
from flowpose.arrays import File
from flowpose.io.storage import hdf5
from flowpose.io.storage.provenance import Provenance
from flowpose.types.ground_truth import GroundTruthFlow


def write_true_flow(path: File, fields: Iterable[GroundTruthFlow], provenance: Provenance) -> None:
    """Write true_flow.h5, one pair of frames at a time.

    Args:
        fields: The T-1 true flows, px. Either all or none of them have each mask.
    """
    with hdf5.create(path, provenance) as h5:
        for field in fields:
            hdf5.append(h5, "flow", field.flow.astype("f4"), "pair row column xy", "px")
            for name in ("person", "occluded"):
                if (mask := getattr(field, name)) is not None:
                    hdf5.append(h5, name, mask, "pair row column")


@contextmanager
def open_true_flow(path: File) -> Iterator[Stream[GroundTruthFlow]]:
    """Open true_flow.h5, to load its T-1 true flows with their masks one at a time.

    Raises:
        InputError: The file is missing or damaged.
    """
    with hdf5.open_file(path) as h5:
        streams = {name: hdf5.read_stream(h5, name) for name in h5}

        def read_pair(t: int) -> GroundTruthFlow:
            return GroundTruthFlow(**{name: stream[t] for name, stream in streams.items()})

        yield LazyStream(read_pair, range(len(h5["flow"])))
