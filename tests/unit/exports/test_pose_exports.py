"""Poses in the formats of other tools, read back by independent readers."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from pose_files import INDEX, ROOT_TRANSLATION, VIEW, project, write_pose_files

from flowpose.exports.pose_formats import (
    write_npz,
    write_pose_csv,
)
from flowpose.geometry.joint_angles import joint_angles
from flowpose.geometry.skeletons import METRO_14
from flowpose.io.npz import read_npz
from flowpose.people.person import read_person

ROOT = Path(__file__).parents[3]
PAGE = ROOT / "docs/reference/exports.md"
# Exports have single precision.
EXACT_M, EXACT_PX, EXACT_DEG = 1e-6, 1e-4, 1e-3
# Half of the last decimal in a CSV file, and that.
CSV_M, CSV_PX, CSV_DEG = 5e-5 + EXACT_M, 5e-3 + EXACT_PX, 5e-3 + EXACT_DEG


@pytest.fixture
def exported(tmp_path, walk, provenance):
    return read_person(*write_pose_files(tmp_path, walk, provenance))


def run_example(word, folder, python=sys.executable, more=""):
    """Run the page's Python example that has this word, and then `more`. Return the output."""
    examples = re.findall(r"```python\n(.*?)```", PAGE.read_text(), re.DOTALL)
    (code,) = (example for example in examples if word in example)
    # movement writes a log into the home folder.
    environment = os.environ | {"HOME": str(folder)}
    command = [python, "-c", code + more]
    return subprocess.check_output(command, cwd=folder, env=environment, text=True)


def test_joints_are_in_camera_coordinates_and_in_px_of_the_video(exported, walk):
    for in_camera, in_video, joints in (
        (exported.initial_joints_camera, exported.initial_joints_2d, walk + 0.01),
        (exported.joints_camera, exported.joints_2d, walk),
    ):
        np.testing.assert_allclose(in_camera, joints + ROOT_TRANSLATION, atol=EXACT_M)
        np.testing.assert_allclose(in_video, project(joints), atol=EXACT_PX)
    assert exported.estimated.tolist() == [True, True, False, True, True, True]
    assert exported.header.index.tolist() == INDEX.tolist()


def test_angles_do_not_depend_on_the_blocks_of_frames(exported, monkeypatch):
    whole = exported.compute_angles(exported.joints_camera)
    monkeypatch.setattr("flowpose.people.person.BLOCK_FRAMES", 4)
    np.testing.assert_equal(exported.compute_angles(exported.joints_camera), whole)


def test_a_view_gives_back_the_video_px():
    points = np.array([[0.0, 0.0], [639.0, 479.0], [123.4, 56.7]])
    np.testing.assert_allclose(VIEW.to_video(VIEW.to_frame(points)), points)
    # The middle of the first pixel of the view, of 2 x 2 of the video.
    np.testing.assert_allclose(VIEW.to_video(np.zeros((1, 2))), [[40.5, 20.5]])


def test_npz_holds_both_poses_and_how_they_project(tmp_path, exported, walk):
    write_npz(tmp_path / "pose.npz", exported)
    arrays = read_npz(tmp_path / "pose.npz")
    assert tuple(arrays["joints"]) == METRO_14.joints and arrays["fps"] == pytest.approx(10)
    np.testing.assert_array_equal(arrays["frame"], INDEX)
    np.testing.assert_array_equal(arrays["time_s"], INDEX / 50)
    np.testing.assert_allclose(arrays["joints_3d_after"], walk + ROOT_TRANSLATION, atol=EXACT_M)
    np.testing.assert_allclose(
        arrays["joints_3d_before"], walk + 0.01 + ROOT_TRANSLATION, atol=EXACT_M
    )
    for name, angles in joint_angles(walk, arrays["camera_to_world"][1, :3]).items():
        # Nobody was detected in this frame.
        angles[2] = np.nan
        np.testing.assert_allclose(arrays[f"{name}_deg_after"], angles, atol=EXACT_DEG)
        np.testing.assert_allclose(arrays[f"{name}_deg_before"], angles, atol=EXACT_DEG)
    homogeneous = np.dstack([arrays["joints_3d_after"], np.ones(walk.shape[:2])])
    world = homogeneous @ arrays["camera_to_world"][:3].T
    np.testing.assert_allclose(arrays["joints_world"], world, atol=EXACT_M)
    principal_point = arrays["principal_point_px"]
    np.testing.assert_array_equal(principal_point, (arrays["video_size_px"] - 1) / 2)
    for stage in ("before", "after"):
        joints = arrays[f"joints_3d_{stage}"]
        pixels = arrays["focal_length_px"] * joints[..., :2] / joints[..., 2:] + principal_point
        np.testing.assert_allclose(arrays[f"joints_2d_{stage}"], pixels, atol=EXACT_PX)


@pytest.mark.slow
def test_the_example_of_the_documents_prints_the_angle_of_the_knee(tmp_path, walk, provenance):
    joints = walk.copy()
    for name, position in {"hip": (0, 0, 0), "knee": (0, 0.4, 0), "ankle": (0, 0.4, 0.4)}.items():
        joints[:, METRO_14.index[f"l_{name}"]] = walk[:, METRO_14.index["l_hip"]] + position
    path = tmp_path / "results/my/people/1/angles.csv"
    read_person(*write_pose_files(tmp_path, joints, provenance, missing=())).save(path)
    assert run_example("angles.csv", tmp_path) == "90.0\n"


@pytest.mark.slow
def test_the_example_of_the_documents_opens_the_pose_in_movement(tmp_path, exported):
    exported.save(tmp_path / "results/my/people/1/pose.npz")
    uv, python = [sys.executable, "-m", "uv", "--quiet"], tmp_path / "venv/bin/python"
    subprocess.run([*uv, "venv", "--python", sys.executable, tmp_path / "venv"], check=True)
    locked = ROOT / "envs/requirements-movement.txt"
    subprocess.run([*uv, "pip", "sync", "--python", python, locked], check=True)
    # movement 0.17.0 cannot save poses without a `source_software`, as netCDF has no None.
    report = "import json; poses.to_netcdf('a.nc'); print(json.dumps(poses.to_dict()))"
    poses = json.loads(run_example("movement", tmp_path, python, report).splitlines()[-1])

    position, confidence = (poses["data_vars"][name] for name in ("position", "confidence"))
    time, space, joints, people = (poses["coords"][name]["data"] for name in position["dims"])
    assert (space, tuple(joints), len(people)) == (["x", "y", "z"], METRO_14.joints, 1)
    assert time == (INDEX / 50).tolist() and poses["attrs"]["fps"] == pytest.approx(10)
    assert exported.seen.any() and not exported.seen.all()
    for axis, values in enumerate(np.array(position["data"])[..., 0].swapaxes(0, 1)):
        expected = np.where(exported.seen, exported.joints_world[..., axis], np.nan)
        np.testing.assert_allclose(values, expected, atol=EXACT_M)
    np.testing.assert_allclose(np.array(confidence["data"])[..., 0], exported.confidence)


def test_the_csv_and_the_npz_have_the_same_names(tmp_path, exported):
    write_pose_csv(tmp_path / "pose.csv", exported)
    write_npz(tmp_path / "pose.npz", exported)
    table, arrays = pd.read_csv(tmp_path / "pose.csv"), np.load(tmp_path / "pose.npz")
    names = {re.sub("_[xyz]$", "", column) for column in table}
    assert names - set(arrays) == {"joint"} and len(names) > 25
    expected = arrays["adduction_deg_after"].ravel()
    np.testing.assert_allclose(table["adduction_deg_after"], expected, atol=CSV_DEG)


def test_csv_has_one_row_per_frame_and_joint(tmp_path, exported, walk):
    write_pose_csv(tmp_path / "pose.csv", exported)
    table = pd.read_csv(tmp_path / "pose.csv")
    assert len(table) == 6 * 14
    assert table["joint"].tolist() == [*METRO_14.joints] * 6
    row = table[(table["frame"] == 11) & (table["joint"] == "l_wrist")].iloc[0]
    wrist = METRO_14.index["l_wrist"]
    assert row["time_s"] == 0.22 and row["estimated"] == 0
    after = row[["joints_3d_after_x", "joints_3d_after_y", "joints_3d_after_z"]].to_numpy(float)
    np.testing.assert_allclose(after, walk[2, wrist] + ROOT_TRANSLATION, atol=CSV_M)
    world = row[["joints_world_x", "joints_world_y", "joints_world_z"]].to_numpy(float)
    np.testing.assert_allclose(world, exported.joints_world[2, wrist], atol=CSV_M)
    table = table.set_index(["frame", "joint"])
    flexion = joint_angles(walk)["flexion"][3, METRO_14.index["l_elbow"]]
    assert table.loc[(16, "l_elbow"), "flexion_deg_after"] == pytest.approx(flexion, abs=CSV_DEG)
    assert np.isnan(table.loc[(16, "l_wrist"), "flexion_deg_after"])
    assert np.isnan(table.loc[(11, "l_elbow"), "flexion_deg_after"])
    before = row[["joints_3d_before_x", "joints_3d_before_y", "joints_3d_before_z"]].to_numpy(float)
    np.testing.assert_allclose(before, walk[2, wrist] + 0.01 + ROOT_TRANSLATION, atol=CSV_M)
    for stage, joints_2d in (("before", exported.initial_joints_2d), ("after", exported.joints_2d)):
        pixels = row[[f"joints_2d_{stage}_x", f"joints_2d_{stage}_y"]].to_numpy(float)
        np.testing.assert_allclose(pixels, joints_2d[2, wrist], atol=CSV_PX)
