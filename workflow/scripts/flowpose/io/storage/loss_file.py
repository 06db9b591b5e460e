"""Read and write weights_k.h5, the training record of a finetuned flow network.

The file accompanies the weights in weights_k.pt, and holds the loss curve and the hardware used.
"""

from collections.abc import Mapping

from flowpose.arrays import File, Losses
from flowpose.io.storage import hdf5
from flowpose.io.storage.provenance import Provenance


def write_loss(
    path: File, loss: Losses, provenance: Provenance, hardware: Mapping[str, str]
) -> None:
    """Write the loss curve of a flow network's finetuning to an HDF5 file.

    Args:
        path: The file to write, such as weights_1.h5.
        loss: The training loss before each optimiser step, shape (epochs, frame pairs).
        provenance: The record of how the file was made (rule, parameters, input hashes), which is
            stored in the file's attributes.
        hardware: A description of where and how the network has run, from `Network.hardware`. Each
            item becomes an attribute of the file.
    """
    with hdf5.create(path, provenance) as h5:
        hdf5.add(h5, "loss", loss, axes="epoch pair")
        for name, value in hardware.items():
            hdf5.write_text_attribute(h5, name, value)


def read_loss(path: File) -> Losses:
    """Read the loss curve of a flow network's finetuning from an HDF5 file.

    Args:
        path: The training record that accompanies finetuned weights, such as weights_1.h5.

    Returns:
        The training loss before each optimiser step, shape (epochs, frame pairs).

    Raises:
        InputError: The file is missing or damaged.
    """
    with hdf5.open_file(path) as h5:
        return hdf5.read(h5, "loss")
