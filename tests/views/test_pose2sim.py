"""Pose2Sim's own triangulation of our files. The first view begins late and skips frames."""

import os
import re
import subprocess
import sys
import tomllib
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from phones import Phone, load_motion

from flowpose.exports.pose_formats import write_openpose
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import root_relative, transform_points
from flowpose.pose.comparison import compare_poses
from flowpose.settings import DOWNLOADS
from flowpose.types.pose import Pose
from flowpose.types.views import FittedView
from flowpose.views.output_files import export_calibration

pytestmark = pytest.mark.slow

BOXING = load_motion("box")
FIRST = Phone("cam1", 0, duration=4, fps=60)
# From 2.5 s on, at 30 Hz.
LATE = slice(150, 225, 2)
# Fast fists are interpolated. If they were one frame late, the error would be several cm.
MAX_ERROR_M = 0.005
MARKERS = {"RWrist": "r_wrist", "LWrist": "l_wrist", "RAnkle": "r_ankle", "LKnee": "l_knee"}


@pytest.fixture(scope="module")
def run_pose2sim(tmp_path_factory, downloads, shared_folder):
    """A function that runs Python code in a folder, with Pose2Sim, and returns its output."""
    downloads(f"{DOWNLOADS}/pose2sim/Pose2Sim/Demo_SinglePerson/Config.toml")
    (wheel,) = (shared_folder / DOWNLOADS).glob("pose2sim/fetched/*.whl")
    # Of its other dependencies, the triangulation needs only those that we have, too.
    target = tmp_path_factory.mktemp("packages")
    packages = ["--no-deps", "--target", target, "anytree==2.13.0", "rtoml==0.14.0"]
    subprocess.run([sys.executable, "-m", "uv", "pip", "install", *packages], check=True)
    environment = os.environ | {"PYTHONPATH": f"{wheel}{os.pathsep}{target}"}

    def run(folder, code):
        command = [sys.executable, "-c", code]
        done = subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    return run


def make_views(*phones):
    """The true cameras, in the axes of the first."""
    to_world = np.linalg.inv(phones[0].calibration.extrinsics)
    views = []
    for phone in phones:
        camera = replace(phone.calibration, extrinsics=phone.calibration.extrinsics @ to_world)
        start, end = float(phone.start), float(phone.start + phone.duration)
        views.append(FittedView(phone.name, camera, start, "given", start, end, *[0.0] * 4, 1))
    return views


def make_pose(phone, used):
    """The true pose in some frames of a video."""
    time = phone.time
    header = FramesHeader.for_all_frames(VideoInfo(phone.size, float(phone.fps), len(time)), time)
    header = replace(header, index=header.index[used], time=time[used])
    world, extrinsics = BOXING(phone.start + header.time), phone.calibration.extrinsics
    joints = transform_points(world, extrinsics)
    root = (joints - root_relative(joints))[:, 0]
    pose = Pose(root_relative(joints), root, phone.calibration.project(world))
    pose = replace(pose, camera_to_world=np.linalg.inv(extrinsics))
    return compare_poses(pose, pose, header)


def triangulate(run_pose2sim, project):
    """Return the times in Pose2Sim's TRC, s, and how far its markers are from the truth, m."""
    run_pose2sim(project, "from Pose2Sim import Pose2Sim; Pose2Sim.triangulation()")
    (path,) = project.glob("pose-3d/*.trc")
    names = path.read_text().splitlines()[3].split("\t")
    table = pd.read_csv(path, sep="\t", skiprows=5, header=None).to_numpy()
    markers = np.stack([table[:, names.index(name) :][:, :3] for name in MARKERS], axis=1)
    true = BOXING(table[:, 1])[:, [METRO_14.index[joint] for joint in MARKERS.values()]]
    return table[:, 1], np.linalg.norm(markers - true, axis=2)


def test_the_own_keypoints_of_synchronised_cameras(run_pose2sim, tmp_path):
    """The views are not given in Pose2Sim's order, and use different frames."""
    phones = FIRST, replace(FIRST, name="cam0", azimuth_deg=80)
    poses = make_pose(phones[0], LATE), make_pose(phones[1], slice(1, None, 2))
    for phone, pose in zip(phones, poses, strict=True):
        write_openpose(tmp_path / f"pose/{phone.name}_json", pose)
    path = tmp_path / "calibration/calibration.toml"
    export_calibration(path, make_views(*phones), poses[0].camera_to_world)
    config = '[project]\nframe_rate = 60\n[pose]\npose_model = "BODY_25"\n[triangulation]\n'
    (tmp_path / "Config.toml").write_text(config)
    time, errors = triangulate(run_pose2sim, tmp_path)
    np.testing.assert_allclose(time, np.arange(150, 225) / 60)
    assert errors.max() < MAX_ERROR_M


def test_cameras_and_offsets_have_the_order_of_its_folders(run_pose2sim, tmp_path):
    names = ["side", "cam10", "Top", "take3_cam1", "front", "cam2", "front-left", "cam07b"]
    phones = [Phone(name, 10 * n, start=n) for n, name in enumerate(names)]
    export_calibration(tmp_path / "calibration.toml", make_views(*phones), np.eye(4))
    folders = [f"{name}_json" for name in names]
    code = f"from Pose2Sim import common; print(*common.sort_stringlist_by_last_number({folders}))"
    expected = re.findall(r"(\S+)_json", run_pose2sim(tmp_path, code))
    tables = tomllib.loads((tmp_path / "calibration.toml").read_text())
    assert tables.pop("metadata")["offsets_s"] == [names.index(name) for name in expected]
    assert [table["name"] for table in tables.values()] == expected
