"""Writing raft_k.h5, which says how the checkpoint raft_k.pt was made."""

from flowpose.arrays import File, Values
from flowpose.io import hdf5
from flowpose.io.provenance import Provenance


def write_loss(path: File, loss: Values, provenance: Provenance) -> None:
    """Write the loss curve of a finetuning.

    Args:
        path: The file to write.
        loss: The loss before each step, px.
        provenance: How the finetuning was made.
    """
    with hdf5.create(path, provenance) as h5:
        hdf5.add(h5, "loss", loss, axes="step", unit="px")
