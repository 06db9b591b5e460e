"""2D poses in the format of OpenPose's `--write_json`, see docs/exports.md."""

import json
from pathlib import Path

import numpy as np

from flowpose.exports.exported_pose import ExportedPose, in_the_picture
from flowpose.pose.skeletons import METRO_14, Skeleton, convert
from flowpose.readers.keypoints import BODY_25
from flowpose.storage.whole_files import replacing

_VERSION = 1.3


def write(path: Path | str, pose: ExportedPose) -> None:
    """Write a file for each frame: the pose after the method, px of the video, as BODY_25.

    Joints that the pose lacks, or that are outside of the image, are written as not detected (0, 0,
    0); all others have confidence 1. Frames in which the pose is interpolated, or outside of the
    image, have no person.
    """
    joints = pose.after.joints_2d
    names = tuple(joint.replace("_toe", "_big_toe") for joint in pose.skeleton.joints)
    points = convert(joints, Skeleton("exported", names), BODY_25)
    ends = [METRO_14.index[joint] for joint in ("r_hip", "l_hip")]
    points[:, BODY_25.index["mid_hip"]] = joints[:, ends].mean(1)
    points = in_the_picture(points, pose.header)
    known = np.isfinite(points).all(-1, keepdims=True)
    rows = np.concatenate([np.nan_to_num(points), known], axis=-1).round(3)
    with replacing(path) as temporary:
        temporary.mkdir()
        for t, frame in enumerate(pose.header.index.tolist()):
            person = {"person_id": [-1], "pose_keypoints_2d": rows[t].ravel().tolist()}
            seen = pose.estimated[t] and known[t].any()
            content = {"version": _VERSION, "people": [person] if seen else []}
            name = f"pose_{frame:012}_keypoints.json"
            (temporary / name).write_text(json.dumps(content))
