"""Poses in the formats of other tools, see docs/exports.md."""

import json
import warnings
from pathlib import Path

import c3d
import numpy as np
from jaxtyping import Float

from flowpose.errors import check
from flowpose.exports.exported_pose import ExportedPose, even_times, in_the_picture, video_rate
from flowpose.pose.camera import video_focal
from flowpose.pose.skeletons import COCO_17, HIPS, METRO_14, Skeleton, convert
from flowpose.readers.keypoints import BODY_25
from flowpose.storage.whole_files import replacing

# C3D has 16 bits for the number of frames. Not all readers support its extensions for more.
_MAX_C3D_FRAMES = 2**16 - 2
_COCO_VISIBLE = 2


def write_npz(path: Path | str, pose: ExportedPose) -> None:
    """Write pose.npz: `PlacedPose` and `joint_angles` as plain arrays."""
    header = pose.header
    arrays = {
        "joints": np.array(pose.skeleton.joints),
        "frame": header.index,
        "time_s": header.time,
        "fps": np.array(header.fps),
        "video_size_px": np.array(header.video.size),
        "focal_length_px": np.array(video_focal(header.video)),
        "estimated": pose.estimated,
        "confidence": pose.confidence,
        "seen": pose.seen,
    }
    for when, placed in (("before", pose.before), ("after", pose.after)):
        arrays |= {f"joints_3d_{when}": placed.joints_3d, f"joints_2d_{when}": placed.joints_2d}
        angles = pose.angles(placed)
        arrays |= {f"{name}_deg_{when}": values for name, values in angles.items()}
    with replacing(path) as temporary, temporary.open("wb") as stream:
        np.savez_compressed(stream, allow_pickle=False, **arrays)


def write_csv(path: Path | str, pose: ExportedPose) -> None:
    """Write pose.csv: a row for each frame and joint, with units in the column names."""
    columns = {"confidence": pose.confidence, "seen": pose.seen}
    for when, placed in (("before", pose.before), ("after", pose.after)):
        columns |= {f"{axis}_{when}_m": placed.joints_3d[..., i] for i, axis in enumerate("xyz")}
        columns |= {f"{axis}_{when}_px": placed.joints_2d[..., i] for i, axis in enumerate("xy")}
        columns |= {f"{name}_{when}_deg": of for name, of in pose.angles(placed).items()}
    line = "%d,%.6f,%s,%d,%.6f,%d" + ",%.6f" * (len(columns) - 2) + "\n"
    # Frame by frame, because an hour has two million rows.
    with replacing(path) as temporary, temporary.open("w") as stream:
        stream.write(",".join(["frame", "time_s", "joint", "estimated", *columns]) + "\n")
        for t, frame in enumerate(zip(pose.header.index, pose.header.time, strict=True)):
            rows = np.column_stack([values[t] for values in columns.values()]).tolist()
            for joint, row in zip(pose.skeleton.joints, rows, strict=True):
                stream.write((line % (*frame, joint, pose.estimated[t], *row)).replace("nan", ""))


def write_trc(path: Path | str, pose: ExportedPose) -> None:
    """Write pose.trc: the pose after the method, m, y up."""
    rate = f"{video_rate(pose.header, path):.6f}"
    joints = pose.markers(path)
    n_frames, n_joints = joints.shape[:2]
    head = {"DataRate": rate, "CameraRate": rate, "NumFrames": n_frames, "NumMarkers": n_joints}
    head |= {"Units": "m", "OrigDataRate": rate, "OrigDataStartFrame": 1, "OrigNumFrames": n_frames}
    numbers = [f"{axis}{j}" for j in range(1, n_joints + 1) for axis in "XYZ"]
    rows = np.column_stack([even_times(pose.header, path), joints.reshape(n_frames, -1)])
    lines = [
        ["PathFileType", "4", "(X/Y/Z)", Path(path).name],
        list(head),
        [str(value) for value in head.values()],
        ["Frame#", "Time", *(f"{joint}\t\t" for joint in pose.skeleton.joints)],
        ["", "", *numbers],
        [],
        # An unknown marker has empty cells.
        *(
            [str(t), *("" if np.isnan(value) else f"{value:.6f}" for value in row)]
            for t, row in enumerate(rows, 1)
        ),
    ]
    with replacing(path) as temporary:
        temporary.write_text("".join("\t".join(line) + "\n" for line in lines))


def write_c3d(path: Path | str, pose: ExportedPose) -> None:
    """Write pose.c3d: the pose after the method, mm, y up."""
    n_frames = len(even_times(pose.header, path))
    check(
        n_frames <= _MAX_C3D_FRAMES,
        path,
        f"{n_frames} frames, but a C3D file has at most {_MAX_C3D_FRAMES}",
        "export pose.trc, or use a part of the video: frames.start, frames.end",
    )
    writer = c3d.Writer(point_rate=video_rate(pose.header, path), point_units="mm")
    writer.set_point_labels(pose.skeleton.joints)
    writer.set_screen_axis("+X", "+Y")
    points = 1000 * pose.markers(path)
    # The residual is 0 for a known point, and -1 for an unknown one.
    residuals = np.where(np.isfinite(points).all(-1), 0, -1)
    rows = np.dstack([points, residuals, 0 * residuals]).astype(np.float32)
    writer.add_frames([(row, np.empty((0, 0))) for row in rows])
    with (
        replacing(path) as temporary,
        temporary.open("wb") as stream,
        # There are no analog data.
        warnings.catch_warnings(action="ignore", category=UserWarning),
    ):
        writer.write(stream)


def write_openpose(path: Path | str, pose: ExportedPose) -> None:
    """Write a file for each frame: the pose after the method, px of the video, as BODY_25.

    Joints that the pose lacks, or that are outside of the image, are written as not detected (0, 0,
    0); all others have confidence 1. Frames in which the pose is interpolated, or outside of the
    image, have no person.
    """
    joints = pose.after.joints_2d
    names = tuple(joint.replace("_toe", "_big_toe") for joint in pose.skeleton.joints)
    points = convert(joints, Skeleton("exported", names), BODY_25)
    points[:, BODY_25.index["mid_hip"]] = joints[:, HIPS].mean(1)
    points = in_the_picture(points, pose.header)
    known = np.isfinite(points).all(-1, keepdims=True)
    rows = np.concatenate([np.nan_to_num(points), known], axis=-1).round(3)
    with replacing(path) as temporary:
        temporary.mkdir()
        for t, frame in enumerate(pose.header.index.tolist()):
            person = {"person_id": [-1], "pose_keypoints_2d": rows[t].ravel().tolist()}
            seen = pose.estimated[t] and known[t].any()
            content = {"version": 1.3, "people": [person] if seen else []}
            name = f"pose_{frame:012}_keypoints.json"
            (temporary / name).write_text(json.dumps(content))


def write_coco(path: Path | str, pose: ExportedPose) -> None:
    """Write pose.coco.json: the 2D pose after the method, px of the video.

    The id of an image is the number of the frame. Frames in which the pose is interpolated, or
    outside of the image, have no annotation. Joints outside of the image are not labelled.
    """
    frames = pose.header.index.tolist()
    width, height = pose.header.video.size
    points = convert(in_the_picture(pose.after.joints_2d, pose.header), METRO_14, COCO_17)
    names = [joint.replace("l_", "left_").replace("r_", "right_") for joint in COCO_17.joints]
    content = {
        "images": [
            {"id": frame, "file_name": f"{frame:06}.png", "width": width, "height": height}
            for frame in frames
        ],
        "annotations": [
            # COCO's evaluation treats the id 0 as no annotation.
            {"id": t + 1, "image_id": frame, "category_id": 1, "iscrowd": 0}
            | _annotation(points[t])
            for t, frame in enumerate(frames)
            if pose.estimated[t] and np.isfinite(points[t]).any()
        ],
        "categories": [{"id": 1, "name": "person", "keypoints": names}],
    }
    with replacing(path) as temporary:
        temporary.write_text(json.dumps(content))


def _annotation(points: Float[np.ndarray, "17 2"]) -> dict[str, object]:
    """Keypoints and their bounding box; NaN: unknown."""
    known = np.isfinite(points).all(-1)
    flags = np.where(known, _COCO_VISIBLE, 0)
    low, high = points[known].min(0), points[known].max(0)
    width, height = (high - low).tolist()
    return {
        "keypoints": np.column_stack([np.nan_to_num(points), flags]).round(3).ravel().tolist(),
        "num_keypoints": int(known.sum()),
        "bbox": [*low.round(3).tolist(), round(width, 3), round(height, 3)],
        "area": round(width * height, 3),
    }
