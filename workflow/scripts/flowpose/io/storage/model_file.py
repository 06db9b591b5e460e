"""Reading and writing the output of a user's pose model."""

import json
from collections.abc import Mapping, Sequence

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.geometry.skeletons import Skeleton
from flowpose.io.storage import hdf5
from flowpose.io.storage.provenance import Provenance
from flowpose.types.model_output import ModelOutput

# The last axis of each dataset, and its unit.
_COLUMNS = {"pose": ("xyz", "m"), "keypoints": ("x_y_confidence", "px, px, 1")}


def write_model_outputs(
    path: File,
    outputs: Mapping[str, ModelOutput],
    provenance: Provenance,
    warnings: Sequence[str] = (),
) -> None:
    """Write a dataset for the "pose", for the "keypoints", or for both.

    If the model has run for several people, each name begins with a number, as in "2/pose".
    """
    with hdf5.create(path, provenance) as h5:
        h5.attrs["warnings"] = json.dumps(warnings)
        for kind, output in outputs.items():
            axis, unit = _COLUMNS[kind.rpartition("/")[2]]
            hdf5.add(h5, kind, output.values, f"row joint {axis}", unit, output.skeleton.joints)
            hdf5.write_text_attribute(h5[kind], "model", output.model)
            if output.centres is not None:
                hdf5.add(h5, f"{kind}_centres", output.centres, "row xy", "px")
            hdf5.add(h5, f"{kind}_frame", output.frames, "row")


def read_model_outputs(path: File) -> tuple[dict[str, ModelOutput], list[str]]:
    """Read all outputs by their names, and the warnings of the run that has written them."""
    with hdf5.open_file(path) as h5:
        names: list[str] = []
        h5.visit(names.append)
        outputs = {
            name: read_model_output(path, name) for name in names if "model" in h5[name].attrs
        }
        return outputs, json.loads(h5.attrs["warnings"])


def read_model_output(path: File, kind: str) -> ModelOutput:
    """Read the "pose" or the "keypoints".

    Raises:
        InputError: The file is missing or damaged, or does not have them.
    """
    with hdf5.open_file(path) as h5:
        check(kind in h5, path, f"it has no {kind} of a model")
        skeleton = Skeleton.with_midpoints(hdf5.read_joint_names(h5, kind))
        model = hdf5.read_text_attribute(h5[kind], "model")
        centres = hdf5.read(h5, f"{kind}_centres") if f"{kind}_centres" in h5 else None
        return ModelOutput(
            model, skeleton, hdf5.read(h5, f"{kind}_frame"), hdf5.read(h5, kind), centres
        )
