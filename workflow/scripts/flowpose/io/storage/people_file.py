"""Reading and writing people.h5: everybody in a video, and the flow that their poses need."""

import json

import numpy as np

from flowpose.arrays import File
from flowpose.geometry.skeletons import METRO_14, Skeleton
from flowpose.io.storage import hdf5
from flowpose.io.storage.background_flow import add_background_flow, read_background_flow
from flowpose.io.storage.frames_file import add_header, read_header
from flowpose.io.storage.hdf5 import read, read_fields, read_text_attribute
from flowpose.io.storage.provenance import Provenance
from flowpose.types.people import People, Shot


def write_people(path: File, people: People, provenance: Provenance) -> None:
    """Write people.h5, with one row for each person in each frame."""
    with hdf5.create(path, provenance) as h5:
        hdf5.add(h5, "frame", people.frames, axes="row")
        hdf5.add(h5, "person", people.numbers, axes="row")
        hdf5.add(h5, "boxes", people.boxes, axes="row left_top_right_bottom", unit="px")
        hdf5.add(h5, "scores", people.scores, axes="row")
        for name in ("joints_2d", "joints_3d", "confidence"):
            hdf5.add_joints(h5, name, getattr(people, name), people.skeleton.joints, "row")
        joints = METRO_14.joints
        hdf5.add(h5, "flow", people.flow, axes="row step joint xy", unit="px", joints=joints)
        hdf5.add(h5, "fb_error", people.fb_error, axes="row joint", unit="px", joints=joints)
        add_background_flow(h5, people.background)
        add_header(h5, people.header)
        h5.attrs["searched"] = people.searched.start, people.searched.stop, people.searched.step
        h5.attrs["ending_at_crossing"] = np.array(people.ending_at_crossing, int)
        hdf5.write_text_attribute(h5, "estimator", people.estimator)
        h5.attrs["spectators"] = np.array(people.spectators, int)
        h5.attrs["motionless"] = np.array(people.motionless, int)
        h5.attrs["prominence"] = np.array(people.prominence, float)
        shots = [(used.start, used.stop, used.step, *bars) for used, bars in people.shots]
        h5.attrs["shots"] = np.array(shots, int)
        h5.attrs["warnings"] = json.dumps(people.warnings)
        h5.attrs["doubts"] = json.dumps(list(people.doubts.items()))


def read_people(path: File) -> People:
    """Read people.h5, which has one row for each person in each frame.

    Raises:
        InputError: The file is missing or damaged, or an array has the wrong shape.
    """
    with hdf5.open_file(path) as h5:
        return read_fields(
            h5,
            People,
            frames=read(h5, "frame"),
            numbers=read(h5, "person"),
            scores=read(h5, "scores"),
            header=read_header(path),
            searched=range(*h5.attrs["searched"].tolist()),
            background=read_background_flow(h5),
            ending_at_crossing=tuple(map(int, h5.attrs.get("ending_at_crossing", ()))),
            doubts=dict(json.loads(h5.attrs["doubts"])),
            spectators=tuple(map(int, h5.attrs.get("spectators", ()))),
            motionless=tuple(map(int, h5.attrs.get("motionless", ()))),
            prominence=tuple(map(float, h5.attrs.get("prominence", ()))),
            shots=tuple(
                Shot(range(*frames), (int(width), int(height)))
                for *frames, width, height in h5.attrs.get("shots", ())
            ),
            warnings=tuple(json.loads(h5.attrs.get("warnings", "[]"))),
            skeleton=Skeleton.with_midpoints(hdf5.read_joint_names(h5, "joints_2d")),
            estimator=read_text_attribute(h5, "estimator"),
        )
