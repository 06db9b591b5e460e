"""Read and write the keypoints and poses of all people in a video as an HDF5 file.

Such a file holds the result of flowpose's tracker (people.h5) in the group "tracks", or the output
of a user's pose model in the groups "pose" and "keypoints". Each group stores a `People` table,
with one row for each person in each frame.
"""

import json
from collections.abc import Mapping
from typing import Any

import h5py
import numpy as np

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.skeletons import METRO_14, Skeleton
from flowpose.io.storage import hdf5
from flowpose.io.storage.background_flow import add_background_flow, read_background_flow
from flowpose.io.storage.frames_file import add_header, read_header
from flowpose.io.storage.provenance import Provenance
from flowpose.types.people import People, Shot

# These fields are stored as attributes, in JSON.
_VALUES = ("source", "axes", "estimator", "needs_checks", "clamped_to_image", "may_have_bad_frames")
_TUPLES = ("ending_at_crossing", "spectators", "motionless", "prominence")


def write_people(path: File, groups: Mapping[str, People], provenance: Provenance) -> None:
    """Write the keypoints and poses of all people in one video to an HDF5 file.

    Args:
        path: The file to write, such as people.h5.
        groups: The tables to write, each with one row per person and frame. The key of a table
            becomes the name of its HDF5 group: "tracks" for the tracker's result, and "pose" or
            "keypoints" for the output of a pose model. All tables must have the same frame metadata
            (`header`).
        provenance: The record of how the file was made (Snakemake rule, parameters, input hashes),
            which is stored in the file's attributes.
    """
    with hdf5.create(path, provenance, *groups.values()) as h5:
        add_header(h5, next(iter(groups.values())).header)
        for name, people in groups.items():
            _add_people(h5.create_group(name), people)


def read_groups(path: File, *required: str) -> dict[str, People]:
    """Read all tables of people, such as tracks or a model's poses, from an HDF5 file.

    Args:
        path: A file such as people.h5, written by `write_people`.
        *required: The names of the HDF5 groups that the file must have.

    Returns:
        A table for each of the groups "tracks", "pose" and "keypoints" that the file has, by name.
        A table has one row for each person in each frame.

    Raises:
        InputError: The file is missing or damaged, or lacks a required group.
    """
    with hdf5.open_file(path) as h5:
        for name in required:
            remedy = "delete the file, and run the command again"
            check(name in h5, path, f"the file has no {name} group", remedy)
        header = read_header(path)
        names = ("tracks", "pose", "keypoints")
        return {name: _read_people(h5[name], header) for name in names if name in h5}


def read_people(path: File, name: str = "tracks") -> People:
    """Read one table with the keypoints and poses of all people in a video from an HDF5 file.

    Args:
        path: A file such as people.h5, written by `write_people`.
        name: The HDF5 group to read: "tracks" for the tracker's result, and "pose" or "keypoints"
            for the output of a pose model.

    Returns:
        The table, with one row for each person in each frame.

    Raises:
        InputError: The file is missing or damaged, or lacks this group.
    """
    return read_groups(path, name)[name]


def _read_people(h5: h5py.Group, header: FramesHeader) -> People:
    """Read a table of people, with one row per person and frame, from an HDF5 group.

    `header` is the metadata of the video's frames, which all groups of the file share.
    """

    def read_json(name: str) -> Any:
        return json.loads(hdf5.read_text_attribute(h5, name))

    shots = h5.attrs["shots"].tolist()
    return hdf5.read_fields(
        h5,
        People,
        header=header,
        skeleton=Skeleton.with_midpoints(hdf5.read_joint_names(h5, "joints_2d")),
        frames=hdf5.read(h5, "frame"),
        numbers=hdf5.read(h5, "person"),
        tool_ids=hdf5.read(h5, "tool_id").astype(str) if "tool_id" in h5 else None,
        background=read_background_flow(h5),
        searched=range(*h5.attrs["searched"].tolist()),
        shots=tuple(Shot(range(*frames), (width, height)) for *frames, width, height in shots),
        # The group's attribute is older than the doubts of a result, which are the file's.
        unsure=dict(read_json("doubts")),
        doubts=hdf5.get_doubts(h5.file),
        **{name: read_json(name) for name in _VALUES},
        **{name: tuple(read_json(name)) for name in _TUPLES},
    )


def _add_people(h5: h5py.Group, people: People) -> None:
    """Store a table of people, with one row per person and frame, in an HDF5 group.

    The arrays become datasets, and the other fields become attributes of the group.
    """
    hdf5.add(h5, "frame", people.frames, axes="row")
    hdf5.add(h5, "person", people.numbers, axes="row")
    hdf5.add(h5, "boxes", people.boxes, axes="row left_top_right_bottom", unit="px")
    hdf5.add(h5, "scores", people.scores, axes="row")
    for name in ("joints_2d", "joints_3d", "confidence"):
        hdf5.add_joints(h5, name, getattr(people, name), people.skeleton.joints, "row")
    if people.tool_ids is not None:
        hdf5.add(h5, "tool_id", people.tool_ids.astype(bytes), axes="row")
    if people.flow is not None:
        joints = METRO_14.joints
        hdf5.add(h5, "flow", people.flow, axes="row step joint xy", unit="px", joints=joints)
        hdf5.add(h5, "fb_error", people.fb_error, axes="row joint", unit="px", joints=joints)
        hdf5.add(h5, "votes", people.votes, axes="row joint xy", unit="px", joints=joints)
    if people.background is not None:
        add_background_flow(h5, people.background)
    h5.attrs["searched"] = people.searched.start, people.searched.stop, people.searched.step
    shots = [(used.start, used.stop, used.step, *bars) for used, bars in people.shots]
    h5.attrs["shots"] = np.array(shots, int)
    hdf5.write_text_attribute(h5, "doubts", json.dumps(list(people.unsure.items())))
    for name in *_VALUES, *_TUPLES:
        hdf5.write_text_attribute(h5, name, json.dumps(getattr(people, name)))
