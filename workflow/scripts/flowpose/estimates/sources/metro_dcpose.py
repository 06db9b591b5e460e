"""Readers for the output of METRO (a 3D pose estimator) and DCPose (a 2D keypoint detector).

Arko et al. (BMVC 2022), whose method flowpose reimplements, use these two estimators. Both file
formats count frames from 0. A file need not cover all frames: those of Arko et al. have only the
frames 1, 6, 11 and so on.
"""

import json
import logging
import re
import reprlib
from collections.abc import Mapping, Sequence
from numbers import Integral
from pathlib import Path
from typing import Any, NamedTuple

import numpy as np

from flowpose.arrays import File
from flowpose.doubts import report_doubt
from flowpose.errors import InputError, check, wrap_parse_errors
from flowpose.estimates.sources.conversion import make_people
from flowpose.geometry.skeletons import METRO_14, Skeleton
from flowpose.geometry.weak_perspective import SquareCrop, WeakCamera
from flowpose.io.joints.conventions import FRAME_COUNT_TOLERANCE, PEAKS_OR_FLAGS, clip_confidence
from flowpose.io.joints.timeline import Timeline
from flowpose.io.pickles import read_pickled
from flowpose.types.people import People

# In PoseTrack's order. Hips, head and neck have other names because METRO defines them differently.
DCPOSE_17 = Skeleton.from_names(
    "nose neck_posetrack head_posetrack l_ear r_ear l_shoulder r_shoulder l_elbow r_elbow l_wrist "
    "r_wrist l_hip_posetrack r_hip_posetrack l_knee r_knee l_ankle r_ankle"
)
# The paper's code also uses keypoints with a score of 0. Here, 0 would mean "not detected".
_MIN_DCPOSE_CONFIDENCE = 1e-6
# The joints are the largest array that is read from a record of METRO.
_MAX_ARRAY_SIZE = 3 * len(METRO_14)

_REMEDY = (
    "save METRO's output as results={frame: {0: record}}, where a record has "
    "pred_3d_joints_from_smpl, pred_camera, and proc_param with scale and start_pt"
)

_log = logging.getLogger(__name__)


class _MetroRecord(NamedTuple):
    """METRO's 3D pose of one person in one frame, with the camera and the crop that it belongs to.

    Attributes:
        joints: The METRO_14 joints in m, shape (14, 3).
        camera: The scale s and the translation tx, ty of the weak-perspective camera.
        crop_scale: The factor by which the image was scaled before it was cropped.
        crop_start: x and y of the crop's centre in the scaled image, in px.
        crop_size: The side of the square crop, in px.
    """

    joints: np.ndarray
    camera: np.ndarray
    crop_scale: float
    crop_start: np.ndarray
    crop_size: int


def read_dcpose(file: File, timeline: Timeline, metro: File | None = None) -> People:
    """Read 2D keypoints from the JSON file of the keypoint detector DCPose.

    DCPose is by Liu et al. (CVPR 2021). Arko et al. (BMVC 2022) use it in the method that flowpose
    reimplements; see docs/reference/authors-code.md.

    Args:
        file: A JSON file like `{"Info": [{"image_path": ".../00000012.jpg", "keypoints": ...}]}`.
            Each entry has one person, with `[x, y, score]` for 17 joints, or no keypoints at all.
            The image's name is the frame number. In a file without names, entry n is frame n. An
            entry may also have a `track_id` that identifies the person.
        timeline: Maps the frames in the file to the frames of the video.
        metro: METRO's file of the same video. If there are at least as many entries as records,
            and the images' names are absent or evenly spaced, entry n belongs to record n, whatever
            its name. The code of Arko et al. always pairs the two files in this way.

    Returns:
        The keypoints of all people, in px of the original video. The people are numbered from 1.

    Raises:
        InputError: The file is malformed, does not fit the video, contains no people, or contains
            NaN or infinite values.
    """
    with wrap_parse_errors(file, "a DCPose result file"):
        entries = json.loads(Path(file).read_bytes())["Info"]
        found = [n for n, entry in enumerate(entries) if entry and entry.get("keypoints")]
        names = [Path((entry or {}).get("image_path") or "").stem for entry in entries]
        # An entry without keypoints needs no name.
        if any(names) and not all(names[n] for n in found):
            raise KeyError("image_path")
        ids = [entries[n].get("track_id") for n in found]
        keypoints = np.array([entries[n]["keypoints"] for n in found], np.float64)
        keypoints = keypoints.reshape(len(found), len(DCPOSE_17), 3)
    check(found, file, "the file contains no people", "check DCPose's output")
    problem = "some keypoints are not finite (NaN or infinite)"
    check(np.isfinite(keypoints).all(), file, problem, "check DCPose's output")
    records = sorted(_read_records(metro)) if metro else []
    if numbers := _pair_by_position(names, records, timeline):
        found = [n for n in found if n < len(numbers)]
        check(found, file, "the video's frames contain no people", "check DCPose's output")
        ids, keypoints = ids[: len(found)], keypoints[: len(found)]
        frames = timeline.locate(file, np.array(numbers))[found]
    elif not any(names):
        problem = f"{len(names)} entries without image_path, but {metro} has {len(records)} records"
        remedy = "add each entry's image_path, or an empty entry for each frame without a person"
        check(not records, file, problem, remedy)
        frames = timeline.locate(file, np.array(found), len(names))
    else:
        images = sorted(set(filter(None, names)))
        frame_by_name = dict(zip(images, timeline.locate_names(file, images, first=0), strict=True))
        frames = np.array([frame_by_name[names[n]] for n in found])
    points = keypoints[..., :2]
    confidence = clip_confidence(keypoints[..., 2], points, PEAKS_OR_FLAGS, str(file))
    confidence = confidence.clip(min=_MIN_DCPOSE_CONFIDENCE)
    arrays = {"joints_2d": points, "confidence": confidence}
    # The paper's files follow one person without IDs, and must keep all their frames.
    return make_people(
        file, timeline.header, frames, DCPOSE_17, ids=ids if any(ids) else None, **arrays
    )


def _pair_by_position(names: Sequence[str], records: list[int], timeline: Timeline) -> list[int]:
    """Give each entry of DCPose's file the frame number of METRO's record at the same position.

    Args:
        names: The name of each entry's image, or "".
        records: The frame numbers in METRO's file, ascending.
        timeline: Maps these numbers to the frames of the video.

    Returns:
        The numbers of the entries, which end early if there are entries past the video's end. The
        list is empty if the positions cannot be trusted.
    """
    if not 0 < len(records) <= len(names) or not _are_evenly_spaced(names):
        return []
    if len(records) == len(names):
        return records
    # A longer file is out of step if it has entries for the frames that METRO has skipped.
    n_used, n_video = len(timeline.video_frames), timeline.header.video.n_frames
    has_all = len(names) > max(n_used + FRAME_COUNT_TOLERANCE, n_video - FRAME_COUNT_TOLERANCE)
    if records != list(range(len(records))) or (has_all and n_used < n_video):
        return []
    return list(range(max(len(records), min(len(names), n_used))))


def _are_evenly_spaced(names: Sequence[str]) -> bool:
    """Tell whether the numbers at the end of image names rise by a constant step, as in 1, 6, 11.

    An empty name, which stands for an empty entry, fits any number.
    """
    matches = {n: re.search(r"\d+$", name) for n, name in enumerate(names) if name}
    numbers = [int(match[0]) for match in matches.values() if match]
    if len(numbers) < len(matches):
        return False
    steps = np.diff(numbers) / np.diff(list(matches))
    return bool(np.all(steps > 0) and np.all(steps == steps[:1]))


def read_metro(file: File, timeline: Timeline) -> People:
    """Read METRO's 3D poses from an npz file in the format of Arko et al. (BMVC 2022).

    METRO (Lin et al., CVPR 2021) is a 3D pose estimator. Arko et al. saved its output in this
    format; see section 2 of docs/reference/authors-code.md.

    Args:
        file: An npz file whose pickled entry `results` has a dictionary of METRO's outputs for each
            frame and person.
        timeline: Maps the frames in the file to the frames of the video.

    Returns:
        The poses of the first person in each frame, in m, with METRO's weak-perspective cameras.
        Further people get a warning. As in the authors' code, the file may end before the video.

    Raises:
        InputError: The file is malformed, does not fit the video, or has crops of different sizes.
    """
    source = f"{file}: results"
    people_by_frame = _read_records(file)
    frames = sorted(people_by_frame)
    records = [_parse_first_person(people_by_frame[t], f"{source}[{t}]") for t in frames]
    if crowded := [t for t in frames if len(people_by_frame[t]) > 1]:
        message = "%s: only the first of several people is used in frames %s"
        report_doubt("person", message, file, crowded)
    crop_size = records[0].crop_size
    for t, record in zip(frames, records, strict=True):
        where = f"{source}[{t}]: proc_param: img_size"
        problem = f"expected one positive crop size, found {crop_size} and {record.crop_size} px"
        check(record.crop_size == crop_size > 0, where, problem, "use one size in all frames")

    crop = SquareCrop(
        np.array([record.crop_scale for record in records]),
        np.array([record.crop_start for record in records]),
        crop_size,
    )
    located = timeline.locate(source, np.array(frames))
    return make_people(
        source,
        timeline.header,
        located,
        METRO_14,
        joints_3d=np.array([record.joints for record in records], np.float32),
        axes="crop",
        weak_camera=WeakCamera(np.array([record.camera for record in records], np.float32), crop),
    )


def _read_records(file: File) -> dict[int, Any]:
    """Load METRO's output for each frame, by the file's frame number, without parsing it."""
    source, results = f"{file}: results", read_pickled(file, "results")
    records = dict(enumerate(results)) if isinstance(results, list) else results
    if not isinstance(records, dict) or not records:
        raise InputError(f"{source}: expected a record for each frame, found none ({_REMEDY})")
    bad_keys = [key for key in records if not isinstance(key, Integral)]
    problem = f"expected records keyed by frame number, found {reprlib.repr(bad_keys)}"
    check(not bad_keys, source, problem, _REMEDY)
    return records


def _parse_first_person(people: object, where: str) -> _MetroRecord:
    """Parse the pose estimator METRO's output for one frame, and return that of the first person.

    `people` has one dictionary per person, with the 3D joints, the camera and the image crop.

    Raises:
        InputError: There is no person, or a field is missing or invalid. The message begins with
            `where`.
    """
    record = people[0] if isinstance(people, list | Mapping) and len(people) > 0 else None
    if not isinstance(record, Mapping):
        raise InputError(f"{where}: expected a record of at least one person ({_REMEDY})")
    joints = _get_array(record, "pred_3d_joints_from_smpl", (len(METRO_14), 3), where)
    camera = _get_array(record, "pred_camera", (3,), where)

    crop = record.get("proc_param")
    where = f"{where}: proc_param"
    if not isinstance(crop, Mapping):
        problem = f"expected scale, start_pt and img_size, found {reprlib.repr(crop)}"
        raise InputError(f"{where}: {problem} ({_REMEDY})")
    scale = float(_get_array(crop, "scale", (), where))
    check(scale > 0, f"{where}: scale", f"expected a number above 0, found {scale}", _REMEDY)
    start = _get_array(crop, "start_pt", (2,), where)
    size = int(_get_array(crop, "img_size", (), where))
    return _MetroRecord(joints, camera, scale, start, size)


def _get_array(record: Mapping, key: str, shape: tuple[int, ...], where: str) -> np.ndarray:
    """Read `record[key]` as a float64 array, and check that it is finite and has the given shape.

    `record` is a dictionary from an output file of the pose estimator METRO. The value may be an
    array or a list. A leading batch axis of length 1 is removed.

    Raises:
        InputError: The field is missing, is not numeric and finite, or has another shape. The
            message begins with `where`.
    """
    problem = f"expected METRO's {key}, found only the fields {reprlib.repr(list(record))}"
    check(key in record, where, problem, _REMEDY)
    value = record[key]
    where = f"{where}: {key}"
    check(not _is_oversized(value), where, f"expected shape {shape}, found {reprlib.repr(value)}")
    try:
        array = np.asarray(value, np.float64)
    except (TypeError, ValueError) as error:
        raise InputError(f"{where}: expected numbers, found {reprlib.repr(value)}") from error
    has_shape = array.shape in (shape, (1, *shape))
    check(has_shape, where, f"expected shape {shape}, found {array.shape}", _REMEDY)
    check(np.isfinite(array).all(), where, "some values are not finite (NaN or infinite)")
    return array.reshape(shape)


def _is_oversized(value: object) -> bool:
    """Tell whether a nested list has more than 42 elements, the size of a pose with 14 3D joints.

    This guards against a malformed pickle whose lists would fill the memory when converted to an
    array. The size is estimated from the first item at each level of nesting.
    """
    # A small pickle can describe lists that fill the memory when they become an array.
    size = 1
    while isinstance(value, list | tuple) and len(value) > 0 and size <= _MAX_ARRAY_SIZE:
        size *= len(value)
        value = value[0]
    return size > _MAX_ARRAY_SIZE
