"""Read and write the HDF5 file with the loss curve of a flow network's finetuning.

The file also records the hardware used. It is saved next to the finetuned weights: weights_1.h5
belongs to weights_1.pt, for example.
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
        hardware: Text values that describe the computation, such as the device and the precision.
            Each item becomes an attribute of the file.
    """
    with hdf5.create(path, provenance) as h5:
        hdf5.add(h5, "loss", loss, axes="epoch pair")
        for name, value in hardware.items():
            hdf5.write_text_attribute(h5, name, value)


def read_loss(path: File) -> Losses:
    """Read the loss curve of a flow network's finetuning from an HDF5 file.

    Args:
        path: The HDF5 file that is saved next to the finetuned weights, such as weights_1.h5.

    Returns:
        The training loss before each optimiser step, shape (epochs, frame pairs).

    Raises:
        InputError: The file is missing or damaged.
    """
    with hdf5.open_file(path) as h5:
        return hdf5.read(h5, "loss")
