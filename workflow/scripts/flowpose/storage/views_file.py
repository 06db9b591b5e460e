"""Reading the cameras that a pose file may list. docs/results.md names their datasets."""

from dataclasses import fields
from typing import Any

import h5py

from flowpose.arrays import File
from flowpose.geometry.calibration import Calibration
from flowpose.storage.hdf5 import open_file, read, read_fields, read_text_attribute
from flowpose.types.views import FittedView

# These are texts and numbers, which are stored as attributes.
VIEW_ATTRIBUTES = {
    field.name: field.type for field in fields(FittedView) if field.name != "calibration"
}


def read_views(path: File) -> tuple[FittedView, ...]:
    """Read the views of fused_pose.h5 or pose_k.h5. The pose of a single video has none.

    Raises:
        InputError: The file is missing or damaged.
    """
    with open_file(path) as h5:
        return tuple(_read_view(h5[f"views/{n}"]) for n in range(len(h5.get("views", ()))))


def _read_view(group: h5py.Group) -> FittedView:
    """Read one view."""
    size, fisheye = tuple(read(group, "size").tolist()), bool(group.attrs["fisheye"])
    values: dict[str, Any] = {
        name: read_text_attribute(group, name) if kind is str else group.attrs[name].item()
        for name, kind in VIEW_ATTRIBUTES.items()
    }
    calibration = read_fields(group, Calibration, size=size, fisheye=fisheye)
    return FittedView(calibration=calibration, **values)
