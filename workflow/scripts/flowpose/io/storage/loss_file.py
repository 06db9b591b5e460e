"""weights_k.h5, which says how the weights weights_k.pt were made."""

from collections.abc import Mapping

from flowpose.arrays import File, Losses
from flowpose.io.storage import hdf5
from flowpose.io.storage.provenance import Provenance


def write_loss(
    path: File, loss: Losses, provenance: Provenance, hardware: Mapping[str, str]
) -> None:
    """Write the loss before each step of a finetuning, and the `Network.hardware` that did it."""
    with hdf5.create(path, provenance) as h5:
        hdf5.add(h5, "loss", loss, axes="epoch pair")
        for name, value in hardware.items():
            hdf5.write_text_attribute(h5, name, value)


def read_loss(path: File) -> Losses:
    """Read the loss before each step from weights_k.h5.

    Raises:
        InputError: The file is missing or damaged.
    """
    with hdf5.open_file(path) as h5:
        return hdf5.read(h5, "loss")
