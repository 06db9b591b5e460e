"""The files of METRO and DCPose, the estimators of the paper. They have only the frames used."""

import json
import logging
from collections.abc import Mapping
from dataclasses import replace
from numbers import Integral
from pathlib import Path
from reprlib import repr as short

import numpy as np

from flowpose.arrays import File
from flowpose.errors import InputError, check, wrap_parse_errors
from flowpose.geometry.skeletons import METRO_14, Skeleton
from flowpose.geometry.weak_perspective import Crop, WeakCamera
from flowpose.io.npz import read_pickled
from flowpose.types.estimates import Detections, Joints

# In PoseTrack's order. Hips, head and neck have other names because METRO defines them differently.
DCPOSE_17 = Skeleton.from_names(
    "nose neck_posetrack head_posetrack l_ear r_ear l_shoulder r_shoulder l_elbow r_elbow l_wrist "
    "r_wrist l_hip_posetrack r_hip_posetrack l_knee r_knee l_ankle r_ankle"
)
# A record of METRO has no list with more numbers than the joints.
_MOST_NUMBERS = 3 * len(METRO_14)

_log = logging.getLogger(__name__)


def read_dcpose(file: File) -> Detections:
    """JSON {"Info": [{"image_path": ".../00000012.jpg", "keypoints": 17 x [x, y, score]}]}.

    Each entry has one person, and its path tells the frame (docs/paper.md, 3 and B5).
    """
    with wrap_parse_errors(file, "a result file of DCPose"):
        entries = json.loads(Path(file).read_text())["Info"]
        frames = [int(Path(entry["image_path"]).stem) for entry in entries]
        points = np.array([entry["keypoints"] for entry in entries], np.float64)
        points = points.reshape(len(frames), len(DCPOSE_17), 3)
    check(np.isfinite(points).all(), file, "keypoints that are not finite")
    # The reference also counts joints with a score of 0.
    rows = np.array(frames, int), DCPOSE_17, points[..., :2], points[..., 2].clip(1e-6, 1)
    return Detections(str(file), *rows, numbering="used")


def read_metro(file: File) -> Joints:
    """Pose and camera of the first person in an npz of pickled `results` (docs/paper.md, 2)."""
    source = f"{file}: results"
    results = read_pickled(file, "results")
    frames = dict(enumerate(results)) if isinstance(results, list) else results
    if not isinstance(frames, dict) or not frames:
        raise InputError(f"{source}: expected a record for each frame, found none")
    odd = [t for t in frames if not isinstance(t, Integral)]
    check(not odd, source, f"expected records by the number of their frame, found {short(odd)}")
    known = sorted(frames)
    records = [_first_person(frames[t], f"{source}[{t}]") for t in known]
    if crowded := [t for t in known if len(frames[t]) > 1]:
        _log.warning("%s: frames %s have more than one person: the first is used", file, crowded)
    points, cameras, scales, starts, sizes = map(np.array, zip(*records, strict=True))
    for t, size in zip(known, sizes, strict=True):
        where = f"{source}[{t}]: proc_param: img_size"
        check(size == sizes[0] > 0, where, f"crops of {sizes[0]}, {size} px")
    camera = WeakCamera(cameras.astype(np.float32), Crop(scales, starts, int(sizes[0])))
    joints = Joints(source, np.array(known), METRO_14, points.astype(np.float32), camera=camera)
    return replace(joints, in_crop_camera=True, numbering="used", n_frames=int(known[-1]) + 1)


def _first_person(people: object, where: str) -> tuple:
    """The joints (m), the camera, and scale, start and size of the crop."""
    record = people[0] if isinstance(people, list | Mapping) and len(people) else None
    if not isinstance(record, Mapping):
        raise InputError(f"{where}: expected a record of at least one person")
    joints = _array(record, "pred_3d_joints_from_smpl", (len(METRO_14), 3), where)
    camera = _array(record, "pred_camera", (3,), where)
    crop, where = record.get("proc_param"), f"{where}: proc_param"
    if not isinstance(crop, Mapping):
        raise InputError(f"{where}: expected scale, start_pt and img_size, found {short(crop)}")
    scale = float(_array(crop, "scale", (), where))
    check(scale > 0, f"{where}: scale", f"expected a number above 0, found {scale}")
    start, size = _array(crop, "start_pt", (2,), where), _array(crop, "img_size", (), where)
    return joints, camera, scale, start, int(size)


def _array(record: Mapping, key: str, shape: tuple[int, ...], where: str) -> np.ndarray:
    """An array of numbers, from an array or a tensor, which may require gradients."""
    check(key in record, where, f"METRO's {key} expected, found {short(list(record))}")
    value, where = record[key], f"{where}: {key}"
    # A small file can describe a list that fills the memory when it becomes an array.
    length, part = 1, value
    while isinstance(part, list | tuple) and len(part) and length <= _MOST_NUMBERS:
        length, part = length * len(part), part[0]
    check(length <= _MOST_NUMBERS, where, f"expected shape {shape}, found {short(value)}")
    try:
        values = np.asarray(value.detach() if hasattr(value, "detach") else value, np.float64)
    except (TypeError, ValueError) as error:
        raise InputError(f"{where}: expected numbers, found {short(value)}") from error
    fits = values.shape in (shape, (1, *shape))
    check(fits, where, f"expected shape {shape}, found {values.shape}")
    check(np.isfinite(values).all(), where, "values that are not finite")
    return values.reshape(shape)
