"""The first estimate of the pose in a video, for use without Snakemake."""

import re
from dataclasses import replace
from functools import partial
from pathlib import Path
from tempfile import TemporaryDirectory
from zipfile import ZipFile

import pooch
from tqdm import tqdm

from flowpose.arrays import File, Frame
from flowpose.errors import check
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import FramesHeader
from flowpose.io import hdf5
from flowpose.io.download import fetch
from flowpose.io.frames_file import open_frames, read_header
from flowpose.io.images_file import ImageWriter
from flowpose.io.people_file import write_people
from flowpose.io.provenance import Provenance
from flowpose.io.readers.people import read_detections, read_joints
from flowpose.io.video.frame_extraction import FrameSettings, extract_frames
from flowpose.pose.assembly import assemble_estimates
from flowpose.pose.estimation.mediapipe_pose import MediaPipe
from flowpose.pose.estimation.people import find_people
from flowpose.pose.person_crop import choose_person_crop
from flowpose.types.pose import Keypoints, Pose

# The networks and the size of the frames (px) are those that the workflow uses for own videos.
_PACKAGE = "mediapipe==0.10.21"
_SHA256 = "956eb1ebc275c629e61b085b2cab89c3a5b9e93bad1bb107348d98dafb5a4bb5"
_NETWORKS = "pose_detection/pose_detection.tflite", "pose_landmark/pose_landmark_full.tflite"
_MAX_SIDE = 320


def estimate_pose(
    video: File,
    *,
    person: int = 1,
    rate: float = 30,
    start: float | None = None,
    end: float | None = None,
    focal_length: str | None = None,
) -> tuple[Pose, Keypoints, list[Frame], FramesHeader]:
    """Find a person in a video with MediaPipe. The first call downloads its networks.

    Args:
        person: 1 is the largest, 2 the next, and so on.
        rate: approximate number of frames that are used per second.
        start, end: use only frames from the first time on, and before the second, s.
        focal_length: such as "26 mm" or "1500 px"; None: that of the file, or a usual one.

    Returns:
        The 3D pose, the 2D keypoints, the frames around the person, and their times and crop.
        The frames of a minute take 300 MB of memory; use the workflow for long videos.

    Raises an InputError if an argument is wrong, the video is missing or damaged, or has no such
    person.
    """
    has_unit = re.fullmatch(r"None|[1-9]\d*(\.\d+)? ?(mm|px)", str(focal_length))
    check(has_unit, f"focal_length: {focal_length}", 'expected a text such as "26 mm" or "1500 px"')
    check(rate > 0, f"rate: {rate}", "must be above 0")
    used = FrameSettings(rate=rate, start=start, end=end, max_side=_MAX_SIDE)
    provenance = Provenance("estimate_pose", {}, threads=2, code="", inputs={})
    with TemporaryDirectory() as folder:
        images, found, file = (Path(folder, name) for name in ("images", "people", "frames"))
        with hdf5.create(images, provenance) as h5:
            networks, kept = _networks(folder), ImageWriter(h5)
            people = find_people(video, networks, frames=used, images=kept, progress=tqdm)
        check(person in people.numbers, f"person: {person}", f"{video} has {people.numbers.max()}")
        write_people(found, people, provenance)
        detections = replace(read_detections(found, person), source=str(video))
        joints = replace(read_joints(found, person), source=str(video))
        crop = partial(choose_person_crop, detections, max_side=_MAX_SIDE)
        used = replace(used, frame_range=detections.frame_range)
        extract_frames(file, video, provenance, used, crop=crop, images=images)
        with open_frames(file) as stored:
            frames, header = [stored[t] for t in range(len(stored))], read_header(file)
    if focal_length:
        header = replace(header, video=replace(header.video, focal_length=focal_length))
    return *assemble_estimates(joints, detections, header, PinholeCamera.from_header(header)), frames, header


def _networks(folder: str) -> MediaPipe:
    """MediaPipe's networks from the user's cache, unpacked into a folder."""
    (package,) = fetch(pooch.os_cache("flowpose"), requirement=_PACKAGE, sha256=_SHA256)
    with ZipFile(package) as archive:
        files = [archive.extract(f"mediapipe/modules/{of}", folder) for of in _NETWORKS]
    return MediaPipe(files[0], files[1], threads=2)
