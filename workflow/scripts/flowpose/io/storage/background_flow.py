"""The flow of the background, as the group "background" of an HDF5 file."""

import h5py

from flowpose.io.storage.hdf5 import add, read_fields
from flowpose.types.flow import BackgroundFlow


def add_background_flow(h5: h5py.Group, flow: BackgroundFlow) -> None:
    """Store the flow of the background, in px of the video."""
    group = h5.create_group("background")
    add(group, "homography", flow.homography, axes="frame row column", unit="px")
    add(group, "centre", flow.centre, axes="frame xy", unit="px")
    add(group, "spread", flow.spread, axes="frame xy", unit="px")


def read_background_flow(h5: h5py.Group) -> BackgroundFlow | None:
    """Read the flow of the background in px of the video, or None if the file has none.

    Raises:
        InputError: A dataset is missing or damaged, or has the wrong shape.
    """
    return read_fields(h5["background"], BackgroundFlow) if "background" in h5 else None
