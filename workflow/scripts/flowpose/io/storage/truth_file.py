"""Reading and writing truth.h5, the ground truth of the joints."""

from flowpose.arrays import File
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import is_finite
from flowpose.io.storage import hdf5
from flowpose.io.storage.provenance import Provenance
from flowpose.types.ground_truth import GroundTruth


def write_truth(path: File, truth: GroundTruth, provenance: Provenance) -> None:
    """Write truth.h5, with masks of the valid joints. Joints without a label are NaN."""
    with hdf5.create(path, provenance) as h5:
        for name, joints in (("joints_3d", METRO_14.joints), ("joints_2d", truth.names_2d)):
            hdf5.add_joints(h5, name, getattr(truth, name), joints)
            hdf5.add_joints(h5, f"valid_{name}", is_finite(getattr(truth, name)), joints)
        hdf5.add(h5, "time", truth.time, axes="frame", unit="s")


def read_truth(path: File) -> GroundTruth:
    """Read truth.h5, in m and in px. Joints without a label are NaN.

    Raises:
        InputError: The file is missing or damaged, or an array has the wrong shape.
    """
    with hdf5.open_file(path) as h5:
        return hdf5.read_fields(h5, GroundTruth, names_2d=hdf5.read_joint_names(h5, "joints_2d"))
