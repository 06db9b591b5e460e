"""Poses in the formats of other tools, see docs/exports.md."""

import json
import warnings
from pathlib import Path
from typing import Any

import c3d
import numpy as np

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.geometry.camera import get_focal_length, get_principal_point
from flowpose.geometry.skeletons import COCO_17, HIPS, METRO_14, Skeleton, convert_joints
from flowpose.geometry.vectors import is_finite
from flowpose.io.atomic import atomic_write, write_text
from flowpose.io.readers.keypoints import BODY_25
from flowpose.kinematics.comparison import PoseComparison, mask_outside_image

# C3D has 16 bits for the number of frames. Not all readers support its extensions for more.
_MAX_C3D_FRAMES = 2**16 - 2
_COCO_VISIBLE = 2


def write_npz(path: File, pose: PoseComparison) -> None:
    """Write pose.npz: `VideoPose` and `joint_angles` as plain arrays."""
    header = pose.header
    arrays: dict[str, Any] = {"joints": pose.skeleton.joints, "frame": header.index}
    arrays |= {"time_s": header.time, "fps": header.fps, "video_size_px": header.video.size}
    arrays |= {"focal_length_px": get_focal_length(header.video), "estimated": pose.estimated}
    arrays |= {"principal_point_px": get_principal_point(header.video)}
    arrays |= {"confidence": pose.confidence, "seen": pose.visible}
    for when, placed in (("before", pose.before), ("after", pose.after)):
        arrays |= {f"joints_3d_{when}": placed.joints_3d, f"joints_2d_{when}": placed.joints_2d}
        angles = pose.angles(placed)
        arrays |= {f"{name}_deg_{when}": values for name, values in angles.items()}
    with atomic_write(path) as temporary, temporary.open("wb") as stream:
        np.savez_compressed(stream, allow_pickle=False, **arrays)


def write_csv(path: File, pose: PoseComparison) -> None:
    """Write pose.csv: a row for each frame and joint, with units in the column names."""
    columns = {"confidence": pose.confidence, "seen": pose.visible}
    for when, placed in (("before", pose.before), ("after", pose.after)):
        columns |= {f"{axis}_{when}_m": placed.joints_3d[..., i] for i, axis in enumerate("xyz")}
        columns |= {f"{axis}_{when}_px": placed.joints_2d[..., i] for i, axis in enumerate("xy")}
        columns |= {f"{name}_{when}_deg": of for name, of in pose.angles(placed).items()}
    line = "%d,%.6f,%s,%d,%.6f,%d" + ",%.6f" * (len(columns) - 2) + "\n"
    # Frame by frame, because an hour has two million rows.
    with atomic_write(path) as temporary, temporary.open("w") as stream:
        stream.write(",".join(["frame", "time_s", "joint", "estimated", *columns]) + "\n")
        for t, frame in enumerate(zip(pose.header.index, pose.header.time, strict=True)):
            rows = np.column_stack([values[t] for values in columns.values()]).tolist()
            for joint, row in zip(pose.skeleton.joints, rows, strict=True):
                stream.write((line % (*frame, joint, pose.estimated[t], *row)).replace("nan", ""))


def write_trc(path: File, pose: PoseComparison) -> None:
    """Write pose.trc: the pose after the method, m, y up."""
    rate = f"{pose.video_fps:.6f}"
    joints = pose.markers(path)
    n_frames, n_joints = joints.shape[:2]
    head = {"DataRate": rate, "CameraRate": rate, "NumFrames": n_frames, "NumMarkers": n_joints}
    head |= {"Units": "m", "OrigDataRate": rate, "OrigDataStartFrame": 1, "OrigNumFrames": n_frames}
    numbers = [f"{axis}{j}" for j in range(1, n_joints + 1) for axis in "XYZ"]
    rows = np.column_stack([pose.uniform_times, joints.reshape(n_frames, -1)])
    lines = [
        ["PathFileType", "4", "(X/Y/Z)", Path(path).name],
        list(head),
        [str(value) for value in head.values()],
        ["Frame#", "Time", *(f"{joint}\t\t" for joint in pose.skeleton.joints)],
        ["", "", *numbers],
        [],
    ]
    for t, row in enumerate(rows, 1):
        lines.append([str(t), *("" if np.isnan(value) else f"{value:.6f}" for value in row)])
    write_text(path, "".join("\t".join(line) + "\n" for line in lines))


def write_c3d(path: File, pose: PoseComparison) -> None:
    """Write pose.c3d: the pose after the method, mm, y up."""
    n_frames = len(pose.uniform_times)
    problem = f"{n_frames} frames, but a C3D file has at most {_MAX_C3D_FRAMES}"
    remedy = "export pose.trc, or use a part of the video: frames.start, frames.end"
    check(n_frames <= _MAX_C3D_FRAMES, path, problem, remedy)
    writer = c3d.Writer(point_rate=pose.video_fps, point_units="mm")
    writer.set_point_labels(pose.skeleton.joints)
    writer.set_screen_axis("+X", "+Y")
    points = 1000 * pose.markers(path)
    # The residual is 0 for a known point, and -1 for an unknown one.
    residuals = np.where(is_finite(points), 0, -1)
    rows = np.dstack([points, residuals, 0 * residuals]).astype(np.float32)
    writer.add_frames([(row, np.empty((0, 0))) for row in rows])
    # It warns that there are no analog data.
    quiet = warnings.catch_warnings(action="ignore", category=UserWarning)
    with atomic_write(path) as temporary, temporary.open("wb") as stream, quiet:
        writer.write(stream)


def write_openpose(path: File, pose: PoseComparison) -> None:
    """Write BODY_25 for each frame: the joints that are in the image and not interpolated, px."""
    joints = pose.after.joints_2d
    names = tuple(joint.replace("_toe", "_big_toe") for joint in pose.skeleton.joints)
    points = convert_joints(joints, Skeleton(names), BODY_25)
    points[:, BODY_25.index["mid_hip"]] = joints[:, HIPS].mean(1)
    points = mask_outside_image(points, pose.header)
    known = np.isfinite(points).all(-1, keepdims=True)
    rows = np.concatenate([np.nan_to_num(points), known], axis=-1).round(3)
    with atomic_write(path) as temporary:
        temporary.mkdir()
        for t, frame in enumerate(pose.header.index.tolist()):
            person = {"person_id": [-1], "pose_keypoints_2d": rows[t].ravel().tolist()}
            seen = pose.estimated[t] and known[t].any()
            content = {"version": 1.3, "people": [person] if seen else []}
            name = f"pose_{frame:012}_keypoints.json"
            (temporary / name).write_text(json.dumps(content))


def write_coco(path: File, pose: PoseComparison) -> None:
    """Write pose.coco.json with the same joints. The id of an image is the number of the frame."""
    frames = pose.header.index.tolist()
    size = dict(zip(("width", "height"), pose.header.video.size, strict=True))
    points = convert_joints(mask_outside_image(pose.after.joints_2d, pose.header), METRO_14, COCO_17)
    names = [joint.replace("l_", "left_").replace("r_", "right_") for joint in COCO_17.joints]
    images, annotations = [], []
    for t, (frame, known) in enumerate(zip(frames, is_finite(points), strict=True)):
        images.append({"id": frame, "file_name": f"{frame:06}.png", **size})
        if pose.estimated[t] and known.any():
            rows = np.column_stack([np.nan_to_num(points[t]), _COCO_VISIBLE * known]).round(3)
            box = np.r_[points[t, known].min(0), np.ptp(points[t, known], axis=0)]
            # COCO's evaluation treats the id 0 as no annotation.
            person = {"id": t + 1, "image_id": frame, "category_id": 1, "iscrowd": 0}
            person |= {"keypoints": rows.ravel().tolist(), "num_keypoints": int(known.sum())}
            person |= {"bbox": box.round(3).tolist(), "area": box[2:].prod().round(3)}
            annotations.append(person)
    categories = [{"id": 1, "name": "person", "keypoints": names}]
    content = {"images": images, "annotations": annotations, "categories": categories}
    write_text(path, json.dumps(content))
