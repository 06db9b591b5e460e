"""Feet, and undetected joints, from the detections to the exports and the overlay."""

import re
from dataclasses import replace
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from bvh_reader import read_back
from puppet import SIZE, black_video, changed, filmed, find_visible, puppet, squats
from video_files import decode

from benchmarks.mocap import read_recordings
from flowpose.exports.bvh import write_bvh
from flowpose.exports.markers import write_trc
from flowpose.exports.pose_formats import write_npz, write_pose_csv
from flowpose.exports.trajectories import make_markers
from flowpose.frames.video.source import VideoSource
from flowpose.geometry.joint_angles import name_angles
from flowpose.geometry.skeletons import HIPS, WITH_FEET
from flowpose.viz.overlay import write_overlay
from flowpose.viz.summary import list_caveats

INDEX = WITH_FEET.index


@pytest.mark.slow
def test_feet_follow_their_detections_and_stay_on_the_ground_in_a_squat(tmp_path):
    joints, time = squats(1)
    pose = filmed(joints, time)
    np.testing.assert_allclose(pose.joints_camera, joints + [0, 0, 4], atol=0.01)
    ankle = pose.compute_angles(pose.joints_camera)["flexion"][:, INDEX["l_ankle"]]
    np.testing.assert_allclose(ankle[[0, 30]], [0, 25], atol=1.5)
    markers = make_markers(pose, "pose.trc")
    np.testing.assert_allclose(markers[:, 14:, 1], 0, atol=0.015)
    assert np.ptp(pose.joints_camera[:, INDEX["l_hip"], 1]) == pytest.approx(0.282, abs=0.002)
    write_bvh(tmp_path / "pose.bvh", pose)
    toe = read_back(tmp_path / "pose.bvh", len(time))["LeftToeBase"]
    np.testing.assert_allclose(toe, markers[:, INDEX["l_toe"]], atol=1e-4)


@pytest.mark.slow
def test_legs_below_the_image_have_no_angles_and_no_markers(tmp_path):
    joints, time = squats(2)
    pose = filmed(joints - joints[:, 2:4].mean(1, keepdims=True) + [0, 1.1, 0], time)
    for name, write in (("csv", write_pose_csv), ("trc", write_trc), ("bvh", write_bvh)):
        write(tmp_path / name, pose)
    table = pd.read_csv(tmp_path / "csv").groupby("joint").mean()
    assert table["flexion_deg_after"].dropna().index.tolist() == ["l_elbow", "r_elbow"]
    assert table["confidence"][["l_hip", "l_knee", "l_toe"]].tolist() == [1, 0, 0]
    empty = pd.read_csv(tmp_path / "trc", sep="\t", skiprows=6, header=None).isna().all()
    assert np.flatnonzero(empty[2::3]).tolist() == [0, 1, 4, 5, 14, 15, 16, 17]
    # Straight legs would reach through the floor, which lies under the guessed ones.
    ankle = read_back(tmp_path / "bvh", len(time))["LeftFoot"]
    np.testing.assert_allclose(ankle, pose.joints_world[:, INDEX["l_ankle"]], atol=1e-4)
    assert re.fullmatch(r"\D*legs\D+0\.0\D+4\.0 s\D*", list_caveats(pose)[-1])


@pytest.mark.slow
def test_a_hidden_joint_marks_its_angles_unless_it_is_hidden_briefly():
    joints, time = squats(2)
    confidence = np.ones(joints.shape[:2])
    confidence[10:14, INDEX["l_ankle"]] = confidence[60:108, INDEX["l_ankle"]] = 0.1
    pose = filmed(joints, time, confidence)
    assert pose.angles.notna().all(axis=None)
    marks = {
        name: np.flatnonzero(m).tolist()
        for name, m in name_angles(pose.find_uncertain_angles()).items()
    }
    assert (
        marks.pop("left knee flexion") == marks.pop("left ankle dorsiflexion") == [*range(60, 108)]
    )
    assert not any(marks.values())
    assert re.fullmatch(r"\D*left leg\D+2\.0\D+3\.6 s\D*", list_caveats(pose)[-1])


@pytest.mark.slow
@pytest.mark.parametrize(("fps", "n_frames"), [(30, 9), (60, 5), (240, 9)])
def test_the_overlay_shows_what_was_seen_and_plays_slow_motion_slowly(tmp_path, fps, n_frames):
    joints, confidence = puppet(np.tile([40, -30], (9, 1)), 0), np.ones(18)
    confidence[INDEX["l_ankle"]] = 0.1
    pose = filmed(joints, np.arange(9) / fps, confidence)
    write_overlay(
        tmp_path / "overlay.mp4",
        VideoSource(black_video(tmp_path, pose)),
        {1: pose},
        pose.header,
        title="",
    )
    header, images = decode(tmp_path / "overlay.mp4", range(99))
    assert (len(images), header.video.size, header.video.fps) == (n_frames, SIZE, 30)

    def colour(*ends):
        x, y = pose.joints_2d[4, [INDEX[end] for end in ends]].mean(0).round().astype(int)
        return images[4, y, x].astype(int)

    # The right side is blue, and the left one orange.
    right, left = colour("r_knee", "r_ankle"), colour("l_hip", "l_knee")
    assert right @ [-1, 0, 1] > 20 and left @ [1, 0, -1] > 20
    assert colour("l_knee", "l_ankle").max() < 10


@pytest.mark.slow
def test_a_hidden_leg_has_uncertain_angles_and_no_markers(tmp_path):
    joints, time = squats(4)
    joints[60:120] = puppet([[-150, 0]], 0) + joints[60:120, HIPS].mean(1, keepdims=True)
    confidence = np.ones(joints.shape[:2])
    confidence[60:120, INDEX["r_knee"]] = 0.1
    pose = filmed(joints, time, confidence)
    write_npz(tmp_path / "pose.npz", pose)
    with np.load(tmp_path / "pose.npz") as file:
        flexion, uncertain = file["flexion_deg_after"], file["flexion_uncertain"]
        np.testing.assert_array_equal(
            uncertain, np.isfinite(flexion) & (file["angle_error_deg"] > 10)
        )
    hip = INDEX["r_hip"]
    assert uncertain[60:120, hip].all() and np.isfinite(flexion[:, hip]).all()
    assert np.ptp(flexion[~uncertain[:, hip], hip]) < 66
    write_pose_csv(tmp_path / "pose.csv", pose)
    column = pd.read_csv(tmp_path / "pose.csv")["flexion_uncertain"]
    np.testing.assert_array_equal(column, uncertain.ravel())
    assert np.isnan(make_markers(pose, "a.trc")[60:120, INDEX["r_knee"]]).all()


def test_a_hidden_leg_that_swings_round_adds_no_turn_to_the_certain_angles():
    time = np.arange(90) / 30
    joints = puppet(np.outer(np.interp(range(90), [35, 55], [0, 360]), [1, 0]), 0)
    confidence = np.ones(joints.shape[:2])
    confidence[30:60, INDEX["r_knee"]] = 0.1
    pose = filmed(joints, time, confidence)
    flexion = pose.compute_angles(pose.joints_camera)["flexion"][:, INDEX["r_hip"]]
    assert np.abs(flexion[~pose.find_uncertain_angles()["flexion"][:, INDEX["r_hip"]]]).max() < 1


@pytest.mark.slow
def test_the_joints_of_motion_capture_count_as_visible():
    recordings = read_recordings(Path(__file__).parents[3] / "resources/mocap/feet", "training")
    visible = np.concatenate([find_visible(recording.joints) for recording in recordings])
    assert len(visible) > 10_000 and visible.all(1).mean() > 0.999


def test_the_table_of_angles_has_a_row_for_each_time_and_the_marks(tmp_path):
    """The left ankle is hidden in the first of two squats, and frame 100 has no pose."""
    joints, time = squats(2)
    confidence = np.ones(joints.shape[:2])
    confidence[:60, INDEX["l_ankle"]] = 0.1
    person = changed(filmed(joints, time, confidence), estimated=np.arange(len(time)) != 100)
    frames = 6 + 2 * np.arange(len(time))
    person = changed(person, header=replace(person.header, index=frames))
    person.save(tmp_path / "angles.csv")
    table = pd.read_csv(tmp_path / "angles.csv", index_col="time_s")
    names = list(person.angles)
    assert list(table) == ["frame", *names, *(f"{name} uncertain" for name in names), "doubts"]
    assert table["frame"].tolist() == frames.tolist()
    np.testing.assert_allclose(table.index, time, atol=1e-6)
    np.testing.assert_allclose(table[names], person.angles, atol=0.006)
    assert table["right knee flexion"].iloc[30] == 90 and table[names].iloc[100].isna().all()
    assert table["left knee flexion uncertain"].iloc[[30, 80]].tolist() == [1, 0]
    assert table["right knee flexion uncertain"].iloc[30] == 0
    assert re.search(r"right knee flexion: 0\D+90\D+0 ?%", repr(person))
