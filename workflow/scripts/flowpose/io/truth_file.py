"""The ground truth of a sequence's joints, from the labels of a data set, and its file."""

from flowpose.arrays import File
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import is_finite
from flowpose.io import hdf5
from flowpose.io.provenance import Provenance
from flowpose.types.ground_truth import GroundTruth


def write_truth(path: File, truth: GroundTruth, provenance: Provenance) -> None:
    """Write truth.h5, with masks of the known joints."""
    with hdf5.create(path, provenance) as h5:
        for name, joints in (("joints_3d", METRO_14.joints), ("joints_2d", truth.names_2d)):
            hdf5.add_joints(h5, name, getattr(truth, name), joints)
            hdf5.add_joints(h5, f"valid_{name}", is_finite(getattr(truth, name)), joints)
        hdf5.add(h5, "time", truth.time, axes="frame", unit="s")


def read_truth(path: File) -> GroundTruth:
    """Read truth.h5."""
    with hdf5.open_file(path) as h5:
        return hdf5.read_fields(h5, GroundTruth, names_2d=hdf5.read_joint_names(h5, "joints_2d"))
