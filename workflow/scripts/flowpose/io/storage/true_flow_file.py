"""Read and write true_flow.h5, the ground-truth optical flow against which a flow is scored."""

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager

from flowpose._utils.streams import LazyStream, Stream
from flowpose.arrays import File, Flows
from flowpose.io.storage import hdf5
from flowpose.io.storage.provenance import Provenance
from flowpose.types.ground_truth import GroundTruthFlow


def write_true_flow(
    path: File,
    fields: Iterable[GroundTruthFlow],
    provenance: Provenance,
    check: Callable[[Flows], None] | None = None,
) -> None:
    """Write the ground-truth optical flow of a sequence to an HDF5 file, one frame pair at a time.

    Args:
        path: The file to write, usually true_flow.h5.
        fields: The true flow of each of the T-1 frame pairs in pixels, shape (H, W, 2), with
            optional masks of the person and of the occluded pixels. Each kind of mask must be
            present for all pairs or for none.
        provenance: The record of how the file was made (Snakemake rule, settings, hashes of the
            inputs), which is stored in the file's attributes.
        check: A function that gets the stored flows before the file is closed, so that the file has
            the doubts that the function reports.
    """
    with hdf5.create(path, provenance) as h5:
        for field in fields:
            hdf5.append(h5, "flow", field.flow.astype("f4"), "pair row column xy", "px")
            for name in ("person", "occluded"):
                if (mask := getattr(field, name)) is not None:
                    hdf5.append(h5, name, mask, "pair row column")
        if check:
            check(hdf5.read_stream(h5, "flow"))


@contextmanager
def open_true_flow(path: File) -> Iterator[Stream[GroundTruthFlow]]:
    """Open an HDF5 file of ground-truth optical flow in a `with` block, to load one pair at a time.

    Args:
        path: The file true_flow.h5 of a sequence.

    Yields:
        A lazy sequence with an item for each of the T-1 frame pairs: the true flow in pixels, shape
        (H, W, 2), with the masks of the person and of the occluded pixels if the file has them.

    Raises:
        InputError: The file is missing or damaged.
    """
    with hdf5.open_file(path) as h5:
        streams = {name: hdf5.read_stream(h5, name) for name in h5}

        def read_pair(t: int) -> GroundTruthFlow:
            return GroundTruthFlow(**{name: stream[t] for name, stream in streams.items()})

        yield LazyStream(read_pair, range(len(h5["flow"])))
