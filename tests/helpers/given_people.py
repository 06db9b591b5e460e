"""`People` from arrays or from a file, as another tool gives them."""

import numpy as np
from video_files import all_frames

from flowpose.geometry.skeletons import METRO_14
from flowpose.people.sources.conversion import make_people
from flowpose.people.sources.files import read_files


def video(n_frames, size=(640, 480), images=()):
    """The header of all frames of a video at 30 Hz."""
    return all_frames(np.arange(n_frames) / 30, size, pictures=images)


def from_arrays(source, header, frames=None, skeleton=METRO_14, **arrays):
    """Take the arrays of `make_rows`. Without `frames`, the rows are the frames from 0 on."""
    frames = range(len(next(iter(arrays.values())))) if frames is None else frames
    return make_people(source, header, np.array(frames), skeleton, **arrays)


def read(format, header, kind="keypoints", **keys):
    """Read a file or a folder with the keys of the config."""
    return read_files({kind: {"format": format, **keys}}, header)[kind]
