"""Feet, and undetected joints, from the detections to the exports and the overlay."""

import numpy as np
import pandas as pd
import pytest
from bvh_reader import read_back
from puppet import SIZE, black_video, detected, filmed, puppet, squats
from refining import refine_pose
from video_files import decode
from walker import JointFlow

from flowpose.exports.pose_formats import (
    write_csv,
)
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import MIRRORED, WITH_FEET
from flowpose.motion.exports.bvh import write_bvh
from flowpose.motion.exports.markers import write_trc
from flowpose.motion.measures import measure_motion
from flowpose.motion.overlay import write_overlay
from flowpose.motion.summary import describe_motion
from flowpose.video.source import VideoSource

INDEX = WITH_FEET.index


def test_feet_follow_their_detections_and_stay_on_the_ground_in_a_squat(tmp_path):
    joints, time = squats(1)
    pose = filmed(joints, time)
    np.testing.assert_allclose(pose.after.joints_3d, joints + [0, 0, 4], atol=0.01)
    ankle = pose.angles(pose.after)["flexion"][:, INDEX["l_ankle"]]
    np.testing.assert_allclose(ankle[[0, 30]], [0, 25], atol=1.5)
    markers = pose.markers("pose.trc")
    np.testing.assert_allclose(markers[:, 14:, 1], 0, atol=0.015)
    assert np.ptp(pose.after.joints_3d[:, INDEX["l_hip"], 1]) == pytest.approx(0.282, abs=0.002)
    write_bvh(tmp_path / "pose.bvh", pose)
    toe = read_back(tmp_path / "pose.bvh", len(time))["LeftToeBase"]
    np.testing.assert_allclose(toe, markers[:, INDEX["l_toe"]], atol=1e-4)


def test_feet_and_confidences_are_swapped_back_with_their_legs():
    time = np.arange(12) / 10
    joints = puppet(np.tile([50, -20], (12, 1)), 10, [20, -20])
    confidence = np.linspace(0.6, 1, 18)
    estimate, keypoints, header = detected(joints, time, confidence)
    flow = JointFlow(keypoints.joints_2d.copy(), SIZE)
    for values in (keypoints.joints_2d, keypoints.confidence):
        values[5:8] = values[5:8, MIRRORED]
    keypoints.feet[5:8] = keypoints.feet[5:8, [2, 3, 0, 1]]
    pose = refine_pose(estimate, keypoints, flow, PinholeCamera.from_header(header), time).pose
    np.testing.assert_allclose(pose.feet[6], pose.feet[0], atol=1e-3)
    np.testing.assert_allclose(pose.confidence[6], confidence, atol=1e-3)


def test_legs_below_the_image_have_no_angles_and_no_markers(tmp_path):
    joints, time = squats(2)
    pose = filmed(joints - joints[:, 2:4].mean(1, keepdims=True) + [0, 1.1, 0], time)
    for name, write in (("csv", write_csv), ("trc", write_trc), ("bvh", write_bvh)):
        write(tmp_path / name, pose)
    table = pd.read_csv(tmp_path / "csv").groupby("joint").mean()
    assert table["flexion_after_deg"].dropna().index.tolist() == ["l_elbow", "r_elbow"]
    assert table["confidence"][["l_hip", "l_knee", "l_toe"]].tolist() == [1, 0, 0]
    empty = pd.read_csv(tmp_path / "trc", sep="\t", skiprows=6, header=None).isna().all()
    assert np.flatnonzero(empty[2::3]).tolist() == [0, 1, 4, 5, 14, 15, 16, 17]
    nodes = read_back(tmp_path / "bvh", len(time))
    assert np.ptp(nodes["LeftFoot"] - nodes["Hips"], axis=0).max() < 1e-4
    motion = measure_motion(pose)
    assert (
        describe_motion(motion)[-1].startswith("The legs are not in the picture.")
        and not motion.repetitions
    )


def test_a_hidden_joint_leaves_a_gap_unless_it_is_short():
    joints, time = squats(2)
    confidence = np.ones(joints.shape[:2])
    confidence[10:14, INDEX["l_ankle"]] = confidence[60:108, INDEX["l_ankle"]] = 0.3
    motion = measure_motion(filmed(joints, time, confidence))
    gaps = {
        name: np.flatnonzero(np.isnan(angles)).tolist() for name, angles in motion.angles.items()
    }
    assert gaps.pop("left knee flexion") == gaps.pop("left ankle dorsiflexion") == [*range(60, 108)]
    assert not any(gaps.values())
    assert describe_motion(motion)[-1].startswith("The left leg is hidden 40 % of the time.")


@pytest.mark.parametrize(("fps", "n_frames"), [(30, 9), (60, 5), (240, 9)])
def test_the_overlay_shows_what_was_seen_and_plays_slow_motion_slowly(tmp_path, fps, n_frames):
    joints, confidence = puppet(np.tile([40, -30], (9, 1)), 0), np.ones(18)
    confidence[INDEX["l_ankle"]] = 0.1
    pose = filmed(joints, np.arange(9) / fps, confidence)
    write_overlay(
        tmp_path / "overlay.mp4", VideoSource(black_video(tmp_path, pose)), pose, title=""
    )
    header, images = decode(tmp_path / "overlay.mp4", range(99))
    assert (len(images), header.video.size, header.video.fps) == (n_frames, SIZE, 30)

    def colour(*ends):
        x, y = pose.after.joints_2d[4, [INDEX[end] for end in ends]].mean(0).round().astype(int)
        return images[4, y, x].astype(int)

    assert colour("r_knee", "r_ankle") @ [1, 0, -1] > 60
    assert colour("l_hip", "l_knee") @ [-1, 0, 1] > 60
    assert colour("l_knee", "l_ankle").max() < 10
