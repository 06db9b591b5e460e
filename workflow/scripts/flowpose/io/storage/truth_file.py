"""Read and write truth.h5, the ground-truth 3D and 2D joints against which a pose is scored."""

from flowpose.arrays import File
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import is_finite
from flowpose.io.storage import hdf5
from flowpose.io.storage.provenance import Provenance
from flowpose.types.ground_truth import GroundTruth


def write_truth(path: File, truth: GroundTruth, provenance: Provenance) -> None:
    """Write the ground-truth 3D and 2D joints of a sequence to an HDF5 file.

    The file also gets the timestamps, and masks that mark which joints have a label.

    Args:
        path: The file to write, usually truth.h5.
        truth: The 3D joints in metres in camera coordinates, and the 2D joints in pixels of the
            frames. Joints without a label are NaN.
        provenance: The record of how the file was made (rule, parameters, input hashes), which is
            stored in the file's attributes.
    """
    with hdf5.create(path, provenance) as h5:
        for name, joints in (("joints_3d", METRO_14.joints), ("joints_2d", truth.names_2d)):
            hdf5.add_joints(h5, name, getattr(truth, name), joints)
            hdf5.add_joints(h5, f"valid_{name}", is_finite(getattr(truth, name)), joints)
        hdf5.add(h5, "head_top", truth.head_top, axes="frame xyz", unit="m")
        hdf5.add(h5, "time", truth.time, axes="frame", unit="s")


def read_truth(path: File) -> GroundTruth:
    """Read the ground-truth 3D and 2D joints of one video from an HDF5 file.

    Args:
        path: The file that `write_truth` wrote, usually truth.h5.

    Returns:
        The 3D joints in metres in camera coordinates, the 2D joints in pixels of the frames, and
        the timestamps. Joints without a label are NaN.

    Raises:
        InputError: The file is missing or damaged, or an array has the wrong shape.
    """
    with hdf5.open_file(path) as h5:
        return hdf5.read_fields(h5, GroundTruth, names_2d=hdf5.read_joint_names(h5, "joints_2d"))
