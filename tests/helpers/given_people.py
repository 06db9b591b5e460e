"""`People` from arrays or from a file, as another tool gives them."""

import numpy as np
from video_files import all_frames

from flowpose.estimates.checks import check_estimates
from flowpose.estimates.initial_pose import assemble_pose
from flowpose.estimates.lifting.feet import add_feet
from flowpose.estimates.sources.conversion import make_people
from flowpose.estimates.sources.files import read_files
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import METRO_14
from flowpose.settings import VideoSettings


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


def assemble_checked(person, poses, header):
    """The pose and the keypoints of one person's rows, after all checks that need no video."""
    assembly = assemble_pose(person, poses, header)
    check_estimates(assembly, person, header, VideoSettings(), 1, measure_flow=lambda: None)
    camera = PinholeCamera.from_header(header)
    return add_feet(assembly.pose, assembly.keypoints, camera, header.time), assembly.keypoints
