"""Store the image motion of a video's background in the group "background" of an HDF5 file.

The motion is one homography per frame, from which the camera's rotation is estimated later. Both
people.h5 and keypoints.h5 can have this group.
"""

import h5py

from flowpose.io.storage.hdf5 import add, read_fields
from flowpose.types.flow import BackgroundFlow


def add_background_flow(h5: h5py.Group, flow: BackgroundFlow) -> None:
    """Store the background's motion, one homography per frame, in a new HDF5 group "background".

    Args:
        h5: An HDF5 file or group that is open for writing.
        flow: The homographies between consecutive frames, in pixels of the original video. Each
            comes with the mean and standard deviation of the background points used to fit it.
    """
    group = h5.create_group("background")
    add(group, "homography", flow.homography, axes="frame row column", unit="px")
    add(group, "centre", flow.centre, axes="frame xy", unit="px")
    add(group, "spread", flow.spread, axes="frame xy", unit="px")


def read_background_flow(h5: h5py.Group) -> BackgroundFlow | None:
    """Read the background's motion, one homography per frame, from the HDF5 group "background".

    Args:
        h5: The open HDF5 file or group that may contain the group "background".

    Returns:
        The homographies between consecutive frames, in pixels of the original video. None if there
        is no such group.

    Raises:
        InputError: A dataset is missing or damaged, or has the wrong shape.
    """
    return read_fields(h5["background"], BackgroundFlow) if "background" in h5 else None
