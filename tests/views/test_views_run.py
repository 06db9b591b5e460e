"""Several views of real clips, with MediaPipe."""

import shutil
from dataclasses import replace

import mini_human36m as mini
import numpy as np
import pandas as pd
import pytest
import yaml
from toy import ROOT, Project, copy_sources
from video_files import decode

import flowpose
from flowpose.settings import DETECTOR, DOWNLOADS
from flowpose.storage.pose_file import read_pose
from flowpose.views.calibration_formats import read_calibration

pytestmark = pytest.mark.slow

VIDEOS = f"{DOWNLOADS}/pose2sim/Pose2Sim/Demo_{{}}/videos/{{}}.mp4"
# Two people. The largest in cam01 is not the largest in cam04.
CONFIG = ["--config", "views=[cam01.mp4, cam04.mp4]", "frames={rate: 20}"]
RESULTS = "results/video/cam01+cam04"


def make_project(folder, downloads, shared_folder):
    copy_sources(folder)
    for network in (DETECTOR, flowpose.Settings().mediapipe_model):
        downloads(network)
    (folder / DOWNLOADS).symlink_to(shared_folder / DOWNLOADS)
    return Project(folder, configfile=None)


@pytest.fixture(scope="module")
def project(tmp_path_factory, downloads, shared_folder):
    project = make_project(tmp_path_factory.mktemp("views") / "project", downloads, shared_folder)
    for name in ("cam01", "cam02", "cam04"):
        shutil.copy(downloads(VIDEOS.format("MultiPerson", name)), project.folder)
    run = project.snakemake(*CONFIG, target="all")
    assert run.ok, run.text
    assert "The view cam04 begins" in (project.folder / RESULTS / "motion.md").read_text()
    return project


def test_the_same_person_is_found_in_both_views(project):
    views = pd.read_csv(project.folder / RESULTS / "views.csv", index_col="view")
    assert views["person"].tolist() == [1, 2]
    # These cameras were synchronised.
    assert abs(views.loc["cam04", "offset_s"]) < 0.02
    assert views["reprojection_error_mm"].max() < 20
    assert "person 2 of its people.png" in (project.folder / RESULTS / "page.html").read_text()


def test_the_overlay_shows_the_pose_in_each_view(project):
    header, (image,) = decode(project.folder / RESULTS / "overlay.mp4", range(10, 11))
    width, height = header.video.size
    joints = read_pose(project.folder / RESULTS / "cache/fused_pose.h5")
    cameras = read_calibration(project.folder / RESULTS / "calibration.toml", ["cam01", "cam04"])
    # The overlay has 30 frames a second, and the pose 20. The file's world has z up.
    z_up = joints.joints_world[6:8].mean(0, keepdims=True)[..., [2, 0, 1]]
    for camera, tile in zip(cameras, np.split(image, 2, axis=1), strict=True):
        x, y = (camera.project(z_up)[0] * height / camera.size[1]).round().astype(int).T
        is_white = tile[y, x.clip(0, width // 2 - 1)].min(1) > 200
        assert is_white.mean() > 0.7


def test_the_api_finds_the_same(project, monkeypatch):
    monkeypatch.chdir(project.folder)
    result = flowpose.process_views(["cam01.mp4", "cam04.mp4"], frames={"rate": 20})
    pose = read_pose(f"{RESULTS}/cache/fused_pose.h5")
    np.testing.assert_allclose(result.pose.joints_camera, pose.joints_camera, atol=1e-4)


def test_a_third_view_repeats_nothing_of_the_first_two(project):
    three = [CONFIG[0], "views=[cam01.mp4, cam04.mp4, cam02.mp4]", CONFIG[2]]
    jobs = project.planned(*three, target="results/video/cam01+cam04+cam02/views.csv")
    own = {"find_people": 1, "assemble_estimates": 1, "refine_pose": 1}
    assert jobs == own | {"fuse_views": 1}


def test_an_offset_repeats_only_the_fusion(project):
    assert project.planned(*CONFIG, "offset=0", target=f"{RESULTS}/views.csv") == {"fuse_views": 1}


def test_a_calibration_without_a_camera_ends_the_run_before_its_first_job(project):
    calibration = f"{RESULTS}/calibration.toml"
    views = "views=[cam01.mp4, cam02.mp4]"
    run = project.snakemake("--config", views, f"calibration={calibration}", target="all")
    assert not run.ok and not run.jobs()
    assert "no camera fits the video 'cam02'" in run.text


def test_a_run_does_not_replace_its_own_calibration(project):
    run = project.snakemake(*CONFIG, f"calibration={RESULTS}/calibration.toml", target="all")
    assert not run.ok and "this run would replace it" in run.text


def test_the_views_keep_their_own_poses_if_they_do_not_fit(project):
    own = project.folder / "results/video/cam04/pose.csv"
    before = own.read_bytes()
    # The run that fails has to write it again.
    own.unlink()
    keys = ["views=[cam04.mp4, cam01.mp4]", CONFIG[2], "offset=1.5"]
    run = project.snakemake("--config", *keys, target="all")
    assert not run.ok
    assert (
        "cam04.mp4 and cam01.mp4: with the offset 1.5 s, they overlap by less than 1 s" in run.text
    )
    assert own.read_bytes() == before


def test_two_views_of_the_demo_are_better_than_either(tmp_path, downloads, shared_folder):
    project = make_project(tmp_path / "project", downloads, shared_folder)
    for name in ("cam01", "cam04"):
        downloads(VIDEOS.format("SinglePerson", name))
    run = project.snakemake("--configfile", "config/demo_views.yaml", target="all")
    assert run.ok, run.text
    table = pd.read_csv(project.folder / "results/table.csv", index_col=["cycle", "sequence"])
    errors = table.loc[1, "pa_mpjpe_mm"]
    assert errors["cam01+cam04"] < 0.6 * min(errors["cam01"], errors["cam04"])


def test_the_four_cameras_of_human36m_are_views_in_a_table_of_their_own(tmp_path):
    copy_sources(tmp_path / "project")
    project = Project(tmp_path / "project")
    config = yaml.safe_load((ROOT / "config/h36m_views.yaml").read_text())
    cameras = config["human36m"]["cameras"]
    # MediaPipe's poses of the doll are poor, so it has estimates of METRO and DCPose.
    del config["estimates"]
    config["human36m"] |= {"subjects": ["S9"], "raw": {"S9": "data/h36m/S9"}}
    project.write_config(config | {"frames": {"width": 250}})
    recordings = [replace(mini.RECORDINGS[0], camera=camera) for camera in cameras]
    mini.write_data_set(project.folder, 80, recordings)
    for video in project.folder.glob("data/h36m/S9/Videos/Walking 1.*"):
        video.unlink()

    run = project.snakemake()
    assert run.ok, run.text
    results = project.folder / "results/h36m-views"
    table = pd.read_csv(results / "table.csv", index_col=["sequence", "cycle"])
    assert set(table.index.unique("sequence")) == {"S9 Walking", "mean"}
    before, after = table.loc["S9 Walking", "pa_mpjpe_mm"]
    assert after < 0.5 * before
    assert len(pd.read_csv(results / "S9 Walking/views.csv")) == 4
    assert "Walking" in (results / "by_action.md").read_text()
