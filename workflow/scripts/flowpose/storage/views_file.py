"""Reading and writing fused_pose.h5: a pose file with the cameras of its views."""

from dataclasses import fields
from typing import Any

import h5py

from flowpose.arrays import File
from flowpose.geometry.calibration import Calibration
from flowpose.storage.hdf5 import (
    add,
    create,
    open_file,
    read,
    read_fields,
    read_text_attribute,
    write_text_attribute,
)
from flowpose.storage.pose_file import add_pose
from flowpose.storage.provenance import Provenance
from flowpose.types.views import FittedView, FusedPose

# These are texts and numbers, which are stored as attributes.
_ATTRIBUTES = {
    field.name: field.type for field in fields(FittedView) if field.name != "calibration"
}


def write_fused_pose(path: File, fused: FusedPose, provenance: Provenance) -> None:
    """Write fused_pose.h5. `read_pose` reads its pose, and `read_views` the rest.

    Args:
        path: The file to write.
        fused: The pose and its views.
        provenance: How the file is made.
    """
    with create(path, provenance) as h5:
        add_pose(h5, fused.refined)
        for number, view in enumerate(fused.views):
            group, camera = h5.create_group(f"views/{number}"), view.calibration
            add(group, "size", camera.size, axes="width_height", unit="px")
            add(group, "matrix", camera.matrix, axes="row column", unit="px")
            add(group, "distortion", camera.distortion, axes="coefficient")
            add(group, "extrinsics", camera.extrinsics, axes="row column", unit="1, m")
            group.attrs["fisheye"] = camera.fisheye
            for name, kind in _ATTRIBUTES.items():
                if kind is str:
                    write_text_attribute(group, name, getattr(view, name))
                else:
                    group.attrs[name] = getattr(view, name)


def read_views(path: File) -> tuple[FittedView, ...]:
    """Read the views of a pose file.

    Args:
        path: fused_pose.h5, or a pose_k.h5.

    Returns:
        The views. The pose of a single video has none.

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
        for name, kind in _ATTRIBUTES.items()
    }
    calibration = read_fields(group, Calibration, size=size, fisheye=fisheye)
    return FittedView(calibration=calibration, **values)
