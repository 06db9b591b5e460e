"""Export of a person's pose as NPZ, as CSV, and in the JSON formats of OpenPose and COCO.

NPZ and CSV hold flowpose's complete result, with 3D joints and joint angles. The two JSON formats
hold the 2D joints, for tools that expect a keypoint detector's output. docs/reference/exports.md
lists the fields.
"""

import json
from typing import Any

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File
from flowpose.doubts import name_kinds
from flowpose.estimates.sources.coco import COCO_INFO
from flowpose.exports.coco_keypoints import PERSON_CATEGORY, convert_to_coco
from flowpose.exports.trajectories import find_seen_joints
from flowpose.geometry.camera import get_focal_length, get_principal_point
from flowpose.geometry.interpolation import resample_cubic
from flowpose.geometry.peaks import find_seen_angles, summarise_peaks
from flowpose.geometry.skeletons import BODY_25, HIPS, Skeleton, convert_joints
from flowpose.geometry.vectors import is_finite, mask_points
from flowpose.io.storage.atomic import atomic_write, write_text
from flowpose.io.storage.versions import VERSION_ITEM
from flowpose.people.person import Person

# COCO's visibility flag for "labelled and visible". 0 is "not labelled".
_COCO_VISIBLE = 2
# OpenPose writes these lists even if they are empty, so its readers expect them.
_OTHER_OPENPOSE_PARTS = (
    "face_keypoints_2d",
    "hand_left_keypoints_2d",
    "hand_right_keypoints_2d",
    "pose_keypoints_3d",
    "face_keypoints_3d",
    "hand_left_keypoints_3d",
    "hand_right_keypoints_3d",
)
# JSON files are rounded to 0.001 px, which keeps them small.
_JSON_DECIMALS = 3


def _collect_joint_arrays(person: Person) -> dict[str, np.ndarray]:
    """Collect the per-joint arrays that pose.npz and pose.csv share, by their names in the files.

    Each array has the shape (T, J) or (T, J, axes). Names that end in "before" and "after" belong
    to the initial estimate and to the refined pose.
    """
    arrays = {"confidence": person.confidence, "seen": person.seen, "carried": person.carried}
    arrays["contact"] = person.contact
    for stage, joints_3d, joints_2d in (
        ("before", person.initial_joints_camera, person.initial_joints_2d),
        ("after", person.joints_camera, person.joints_2d),
    ):
        arrays |= {f"joints_3d_{stage}": joints_3d, f"joints_2d_{stage}": joints_2d}
        for name, angles in person.compute_angles(joints_3d).items():
            arrays[f"{name}_deg_{stage}"] = angles
    arrays["joints_world"] = person.joints_world.astype(person.joints_camera.dtype)
    arrays["angle_error_deg"] = person.angle_error
    marks = person.find_uncertain_angles()
    return arrays | {f"{name}_uncertain": mask for name, mask in marks.items()}


def _collect_details(person: Person) -> dict[str, Any]:
    """Collect what only `flowpose.load` reads from pose.npz, to restore the person's warnings."""
    return {
        "doubts": person.doubts,
        "unsure_because": person.track.doubt,
        "ends_at_crossing": bool(person.track.ends_at_crossing),
        "has_doubtful_slope": bool(person.pose.has_doubtful_slope),
        "is_lifted": bool(person.is_lifted),
    }


def write_npz(path: File, person: Person) -> None:
    """Write a person's 2D and 3D joints, joint angles and camera to a compressed NumPy file.

    The file has the pose both before and after the refinement, as plain arrays that load without
    pickle. docs/reference/exports.md lists their names, shapes and units.

    Args:
        path: The npz file to create or replace.
        person: The person's estimated pose over time.
    """
    header, camera = person.header, person.pose.camera_estimate
    arrays: dict[str, Any] = {
        **VERSION_ITEM,
        "joints": person.joints,
        "frame": header.index,
        "time_s": header.time,
        "shot": person.shot,
        "fps": header.fps,
        "video_size_px": header.video.size,
        "focal_length_px": get_focal_length(camera.apply_focal_length(header).video),
        "estimated": person.estimated,
        "score": person.score,
        "sure": person.sure,
        "path_unknown": person.path_unknown,
        "metres_guessed": person.metres_guessed,
        "doubts": name_kinds(person.doubts),
        "details": json.dumps(_collect_details(person)),
        "tool_id": person.track.tool_id,
        "principal_point_px": get_principal_point(header.video),
        "camera_to_world": person.camera_to_world,
        **_collect_joint_arrays(person),
    }
    if camera.rotation is not None:
        arrays["camera_rotation"] = camera.rotation
    if person.track.face is not None:
        arrays["face"] = person.track.face
    with atomic_write(path) as temporary, temporary.open("wb") as stream:
        np.savez_compressed(stream, allow_pickle=False, **arrays)


def write_pose_csv(path: File, person: Person) -> None:
    """Write a person's joint positions and angles as a CSV table, one row per frame and joint.

    The columns have the names of the arrays in pose.npz. A position has one column for each axis,
    such as `joints_world_x`. 3D positions are in m, 2D positions in pixels of the original video,
    and angles in degrees. A missing value is an empty cell.

    Args:
        path: The CSV file to create or replace.
        person: The person's estimated pose over time.
    """
    columns = {}
    for name, values in _collect_joint_arrays(person).items():
        if values.ndim == 2:
            columns[name] = values
        else:
            columns |= {f"{name}_{'xyz'[i]}": values[..., i] for i in range(values.shape[2])}
    columns["score"] = np.broadcast_to(person.score[:, None], person.seen.shape)
    columns["sure"] = np.broadcast_to(person.sure, person.seen.shape)
    columns["path_unknown"] = np.broadcast_to(person.path_unknown[:, None], person.seen.shape)
    columns["metres_guessed"] = np.broadcast_to(person.metres_guessed, person.seen.shape)
    # The rounding is far below the errors: 0.01 degrees or px, and 0.1 mm.
    decimals = {name: 2 if "_deg" in name or "_2d" in name else 4 for name in columns}
    formats = ["%d" if columns[name].dtype == bool else f"%.{decimals[name]}f" for name in columns]
    row_format = ",".join(["%d,%.6f,%s,%d", *formats])
    ending = f",{name_kinds(person.doubts)}\n"

    # Write frame by frame, because an hour of video has two million rows.
    with (
        atomic_write(path) as temporary,
        temporary.open("w", encoding="utf-8", newline="") as stream,
    ):
        stream.write(",".join(["frame", "time_s", "joint", "estimated", *columns, "doubts"]) + "\n")
        for t, (frame, time) in enumerate(zip(person.frames, person.time, strict=True)):
            rows = np.column_stack([column[t] for column in columns.values()]).tolist()
            for joint, row in zip(person.joints, rows, strict=True):
                line = row_format % (frame, time, joint, person.estimated[t], *row)
                stream.write(line.replace("nan", "") + ending)


def write_angles(path: File, person: Person) -> None:
    """Write a person's joint angles in degrees as a CSV table, with one row per frame.

    The first columns are the time in s, and the frame's number in the video. After the angles, such
    as "left knee flexion", follows one column for each, such as "left knee flexion uncertain",
    which is 1 where the angle has a large expected error, and 0 elsewhere. The last column has the
    kinds of the person's doubts.

    Args:
        path: The CSV file to create or replace.
        person: The person's estimated pose over time.
    """
    marks = person.uncertain.astype(int).add_suffix(" uncertain")
    table = person.angles.round(2).join(marks).rename(index=lambda time: round(time, 6))
    table.insert(0, "frame", person.frames)
    write_text(path, table.assign(doubts=name_kinds(person.doubts)).to_csv(lineterminator="\n"))


def write_peaks(path: File, person: Person) -> None:
    """Write the web page's table of peaks as a CSV file, with one row for each joint angle.

    Args:
        path: The CSV file to create or replace.
        person: The person's estimated pose over time.
    """
    # At the top, this import would slow down every job that exports another format.
    import pandas as pd

    angles, marks, rows = person.angles, person.uncertain, []
    for name, seen in find_seen_angles(person.seen).items():
        curve = np.where(seen, angles[name], np.nan)
        rows.append({"angle": name} | summarise_peaks(curve, marks[name].to_numpy()))
    table = pd.DataFrame(rows).assign(doubts=name_kinds(person.doubts))
    write_text(path, table.to_csv(index=False, float_format="%.2f", lineterminator="\n"))


def write_openpose(path: File, person: Person) -> None:
    """Write a person's refined 2D joints as a folder of OpenPose JSON files (BODY_25).

    Tools such as Pose2Sim expect a file for every frame. So the files cover the whole video, or, if
    it has scene cuts, the whole part between the cuts in which the person appears. If only every
    n-th frame was processed, the joints in between are interpolated. A frame without a pose gets an
    empty list of people. Positions are in pixels of the original video. Visible joints get the
    confidence 1, and all others 0.

    The files have OpenPose's names: `pose_000000000012_keypoints.json` for frame 12 of a video
    file, and `f012_keypoints.json` for the image `f012.jpg` of a folder.

    Args:
        path: The folder to create or replace.
        person: The person's estimated pose over time.
    """
    header = person.header
    first, last = map(header.video.find_shot, header.index[[0, -1]].tolist())
    used, frames = header.index.astype(float), np.arange(first.start, last.stop, dtype=float)
    joints_2d = resample_cubic(person.joints_2d.astype(float), used, frames)
    joints_2d = mask_points(joints_2d, find_seen_joints(person, frames))
    stems = header.video.stems
    # A video file has no names, and the images `a.jpg` and `a.png` would share one file.
    if len(set(stems)) < header.video.n_frames:
        stems = [f"pose_{frame:012}" for frame in range(last.stop)]

    names = tuple(joint.replace("_toe", "_big_toe") for joint in person.joints)
    points = convert_joints(joints_2d, Skeleton(names), BODY_25)
    points[:, BODY_25.index["mid_hip"]] = joints_2d[:, HIPS].mean(1)
    empty_parts: dict[str, list[float]] = {part: [] for part in _OTHER_OPENPOSE_PARTS}
    with atomic_write(path) as folder:
        folder.mkdir()
        for frame, row in enumerate(points, first.start):
            people = []
            if is_finite(row).any():
                keypoints = _flatten_keypoints(row, valid_flag=1)
                people.append({"person_id": [-1], "pose_keypoints_2d": keypoints} | empty_parts)
            text = json.dumps({"version": 1.3, "people": people})
            (folder / f"{stems[frame]}_keypoints.json").write_text(text, "utf-8")


def write_coco(path: File, *people: Person) -> None:
    """Write the refined 2D joints of one or more people as a COCO keypoint annotation file.

    Each processed frame gets an entry in COCO's list `images`, with the frame number as its id. If
    the input was a folder of images, the entries have these images' file names. If it was a video
    file, they have names such as `000012.png` for frame 12, and you must extract these frames
    yourself.

    Positions are in pixels of the original video. Keypoints that are not visible are marked as not
    labelled. docs/reference/exports.md describes the fields that flowpose adds to the COCO format.

    Args:
        path: The JSON file to create or replace.
        *people: The people of one video. Each person's ID is written as `track_id`. A person
            without an ID gets their position in this list, from 1.
    """
    video = people[0].header.video
    frames = sorted({frame for person in people for frame in person.frames.tolist()})
    if video.filenames:
        files = [video.filenames[frame] for frame in frames]
    else:
        files = [f"{frame:06}.png" for frame in frames]
    images = [
        {"id": frame, "file_name": file, "width": video.size[0], "height": video.size[1]}
        for frame, file in zip(frames, files, strict=True)
    ]
    annotations: list[dict[str, Any]] = []
    for number, person in enumerate(people, 1):
        points, scores, seen, carried = convert_to_coco(person)
        points = mask_points(points, seen)
        scores = (scores * seen).round(_JSON_DECIMALS)
        for t, frame in enumerate(person.frames.tolist()):
            if is_finite(points[t]).any():
                # COCO's evaluation treats the id 0 as no annotation.
                annotation = _make_coco_annotation(points[t], len(annotations) + 1, frame)
                annotation["keypoint_scores"] = scores[t].tolist()
                annotation["carried"] = carried[t].astype(int).tolist()
                if person.track.scores is not None:
                    annotation["score"] = round(float(person.score[t]), _JSON_DECIMALS)
                    annotation["sure"] = person.sure
                if person.doubts:
                    annotation["doubts"] = name_kinds(person.doubts)
                annotations.append(annotation | {"track_id": person.track.person or number})
    content = {
        "info": COCO_INFO | {"video_fingerprint": video.fingerprint},
        "images": images,
        "annotations": annotations,
        "categories": [PERSON_CATEGORY],
    }
    write_text(path, json.dumps(content))


def _make_coco_annotation(
    points: Float[np.ndarray, "17 2"], annotation_id: int, image_id: int
) -> dict[str, Any]:
    """Build the COCO annotation of one person in one image.

    The bounding box encloses the keypoints that are not NaN.
    """
    labelled = points[is_finite(points)]
    box_size = np.ptp(labelled, axis=0)
    return {
        "id": annotation_id,
        "image_id": image_id,
        "category_id": PERSON_CATEGORY["id"],
        "iscrowd": 0,
        "keypoints": _flatten_keypoints(points, valid_flag=_COCO_VISIBLE),
        "num_keypoints": len(labelled),
        "bbox": np.concatenate([labelled.min(0), box_size]).round(_JSON_DECIMALS).tolist(),
        "area": box_size.prod().round(_JSON_DECIMALS),
    }


def _flatten_keypoints(points: Float[np.ndarray, "K 2"], valid_flag: int) -> list[float]:
    """Flatten keypoints to the list [x, y, flag, x, y, flag, ...] that COCO and OpenPose use.

    Known keypoints get `valid_flag`, and NaN keypoints become 0, 0, 0.
    """
    flags = np.where(is_finite(points), valid_flag, 0)
    return np.column_stack([np.nan_to_num(points), flags]).round(_JSON_DECIMALS).ravel().tolist()
