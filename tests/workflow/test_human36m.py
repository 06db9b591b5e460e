"""The guided method runs on a miniature of Human3.6M."""

import re
import shutil
import subprocess
import sys

import numpy as np
import pandas as pd
import pytest
import yaml
from doll_body import Camera
from human36m_files import write_cdf
from miniature import compute_mpjpe, write_users_files
from snakemake.utils import update_config
from toy import ROOT, Project, copy_sources

from flowpose.estimates.lifting.lifter import WEIGHTS_FILE
from flowpose.geometry.skeletons import METRO_14
from flowpose.io.pickles import read_pickled
from flowpose.io.storage.frames_file import read_header
from flowpose.io.storage.pose_file import read_pose
from flowpose.io.storage.truth_file import read_truth
from flowpose.labels.datasets.h36m_names import canonical_action
from tools.h36m_demo import ESTIMATED_FRAMES, Recording

pytestmark = pytest.mark.slow

RECORDINGS = [
    Recording("S9", "Walking 1", "cam01", range(30)),
    Recording("S9", "TakingPhoto 1", "cam04", range(30)),
    # The labels of this one are deleted, as VideoPose3D's files lack them.
    Recording("S11", "Directions", "cam01", range(30, 37)),
    Recording("S11", "TakingPhoto", "cam04", range(30, 60)),
]
LABELS = "results/h36m/labels"
WALKING = "results/h36m/S9 Walking 1"
GUIDED = {"algorithm": "guided", "estimator": "metro", "flow": "dis"}
TABLES = {"make_tables": 1, "copy_table": 1}


@pytest.fixture(scope="module")
def project(tmp_path_factory) -> Project:
    """config/h36m.yaml with the guided method, no network and small frames. It has no data."""
    folder = tmp_path_factory.mktemp("human36m") / "project"
    copy_sources(folder)
    config = yaml.safe_load((ROOT / "config" / "h36m.yaml").read_text())
    config["human36m"]["raw"] = {subject: f"data/h36m/{subject}" for subject in ("S9", "S11")}
    config |= {"methods": [GUIDED], "frames": {"width": 128}}
    project = Project(folder)
    project.write_config(config)
    return project


@pytest.fixture(scope="module")
def finished_errors(project, downloads) -> dict[str, float]:
    """Create the dataset and run the project. Returns the MPJPE of METRO by sequence, mm."""
    write_users_files(project.folder, downloads, RECORDINGS)
    (project.folder / "data/h36m/S11/MyPoseFeatures/D3_Positions/Directions.cdf").unlink()
    # flowpose must ignore these videos.
    for name in "_ALL.60457274", "Walking 1.54138969":
        (project.folder / f"data/h36m/S9/Videos/{name}.mp4").touch()
    # METRO has found nobody in one frame of the last recording.
    metro = project.folder / "metro_estimates_h36m/S11/TakingPhoto.60457274_results.npz"
    results = np.load(metro, allow_pickle=True)["results"]
    del results[()][1]
    np.savez(metro, results=results)
    errors = {item: compute_mpjpe(item) for item in RECORDINGS}
    errors[RECORDINGS[-1]] = compute_mpjpe(RECORDINGS[-1], interpolated=1)
    run = project.snakemake()
    assert run.ok, run.text
    return {f"{r.subject} {canonical_action(r.action)}": error for r, error in errors.items()}


@pytest.fixture
def table(project, finished_errors) -> pd.DataFrame:
    return project.read_table().set_index(["sequence", "algorithm"]).sort_index()


def test_missing_estimates_in_the_users_folders_are_named(project, finished_errors, tmp_path):
    project = project.copy(tmp_path / "project")
    shutil.rmtree(project.folder / "results")
    missing = [
        "metro_estimates_h36m/S9/Walking 1.60457274_results.npz",
        "dcpose_estimates_h36m/S11/result_TakingPhoto.60457274.json",
    ]
    for path in missing:
        (project.folder / path).unlink()
    run = project.snakemake("--dry-run")
    assert not run.ok and all(f"    {path}\n" in run.text for path in missing), run.text


def test_estimates_that_are_there_are_not_fetched(project, finished_errors):
    planned = Project(project.folder, "config/h36m.yaml").planned(target="fetch")
    # Only RAFT's weights.
    assert planned == {"fetch_download": 1, "unpack_download": 1, "fetch": 1}


def test_the_poses_have_the_camera_of_the_data_set(project, table):
    header = read_header(project.folder / WALKING / "estimators/metro/pose_0.h5")
    assert header.video.intrinsics == pytest.approx([*Camera.focal_px, *Camera.centre_px])
    truth = RECORDINGS[0].read_truth()[ESTIMATED_FRAMES]
    pose = read_pose(project.folder / WALKING / "guided/metro.dis.guided/pose_1.h5")
    # With a guessed focal length, the person would be 26 % nearer.
    assert pose.root_translation[:, 2].mean() == pytest.approx(truth[:, 2:4, 2].mean(), rel=0.05)


def test_table(project, finished_errors, table):
    """The first MPJPE is the known error of METRO's estimates. S11 Directions has no labels."""
    assert "labels" in table.loc[("S11 Directions", "guided"), "missing"]
    table = table.drop("S11 Directions")
    for name in finished_errors.keys() - {"S11 Directions"}:
        error = finished_errors[name]
        initial = table.loc[(name, "initial"), "mpjpe_reference"]
        assert initial == pytest.approx(error, abs=0.01), name
    assert table.xs("guided", level="algorithm")["mpjpe_reference"].isna().all()
    frames = table.xs("initial", level="algorithm")
    assert (frames[["n_frames", "n_scored"]] == 6).all(axis=None)
    # S11 Photo has a frame without METRO's estimate. It is scored, too.
    assert frames.query("n_interpolated > 0").index.tolist() == ["S11 Photo"]
    assert table.loc[("S9 Photo 1", "initial"), ["subject", "action"]].tolist() == ["S9", "Photo 1"]
    mean = table.groupby("algorithm").mean(numeric_only=True)
    assert mean.loc["guided", "epe_px"] < mean.loc["initial", "epe_px"]
    assert mean.loc["guided", "accel_mm"] < mean.loc["initial", "accel_mm"]


def test_the_check_has_the_first_errors_of_the_table(project, table, tmp_path):
    project = project.copy(tmp_path / "project")
    run = project.snakemake(target="check")
    assert run.ok and run.jobs().keys() == {"check_data", "check"}
    assert "|54.04|36.75|" in run.text.replace(" ", "") and "15 pairs" in run.text
    checked = project.read_table("results/h36m/check.metro.csv").set_index("sequence")
    initial = table.xs("initial", level="algorithm").drop("S11 Directions")
    for name in ("mpjpe_reference", "pa_mpjpe_mm", "n_scored"):
        np.testing.assert_allclose(
            checked.loc[initial.index, name], initial[name].astype(float), 1e-3
        )


@pytest.mark.release
def test_own_poses_are_checked_and_compared_with_metros(project, table, tmp_path):
    """The own poses are the truth, with the head 14 cm too far away: an MPJPE of 10 mm."""
    project = project.copy(tmp_path / "project")
    truth = read_truth(project.folder / WALKING / "truth.h5")
    joints_3d, joints_2d = (
        np.repeat(joints, ESTIMATED_FRAMES.step, axis=0)
        for joints in (truth.joints_3d, truth.metro_joints_2d())
    )
    joints_3d[:, METRO_14.index["head"], 2] += 0.14
    # From px of the frames to px of the video.
    joints_2d = joints_2d * 1000 / 128
    path = project.folder / "S9 Walking 1.npz"
    np.savez(path, joints=METRO_14.joints, joints_3d=joints_3d, joints_2d=joints_2d)
    project.set("estimators.mine", {"format": "npz", "file": "{subject} {action}.npz"})
    project.set("human36m.subjects", ["S9"])
    project.set("human36m.actions", ["Walking"])
    refined = GUIDED | {"estimator": "mine", "crop_flow": "none"}

    project.set("methods", [refined])
    run = project.snakemake(target="check")
    assert run.ok and " 10.00 |" in run.text and "54.04" not in run.text, run.text

    initial = GUIDED | {"algorithm": "initial"}
    own = initial | {"estimator": "mine", "name": "mine", "compared_with": "initial estimate"}
    project.set("methods", [initial, own, refined])
    run = project.snakemake()
    assert run.ok and not run.jobs().keys() & {"extract_frames", "estimate_flow"}, run.text
    rows = project.read_table("results/h36m/table.csv").set_index("method")
    metro, mine = table.loc[("S9 Walking 1", "initial"), "mpjpe_mm"], rows.loc["mine"]
    assert mine["mpjpe_mm"] == pytest.approx(10, abs=0.01)
    assert mine["mpjpe_mm_difference"] == pytest.approx(10 - metro, abs=0.02)
    after = rows.loc["guided"]
    assert after["mpjpe_mm_difference"] == pytest.approx(after["mpjpe_mm"] - 10, abs=0.02)


@pytest.mark.release
def test_a_part_is_tried_and_its_sequences_are_kept(project, finished_errors, table, tmp_path):
    project = project.copy(tmp_path / "project")
    part = ["--config", "human36m={subjects: [S9], actions: [Walking]}"]
    tables = {"write_settings": 1} | TABLES
    assert project.snakemake(*part).jobs() == tables
    assert set(project.read_table()["sequence"]) == {"S9 Walking 1"}
    assert project.planned() == tables
    # The estimates have six frames.
    target = f"{WALKING}/estimators/metro/pose_0.h5"
    whole = read_pose(project.folder / target)
    run = project.snakemake(*part, "frames={count: 3}", target=target)
    assert run.ok, run.text
    np.testing.assert_array_equal(read_pose(project.folder / target).joints_3d, whole.joints_3d[:3])


@pytest.mark.release
def test_a_bad_sequence_costs_only_itself(project, finished_errors, table, tmp_path):
    project = project.copy(tmp_path / "project")
    metro = project.folder / "metro_estimates_h36m/S9/Walking 1.60457274_results.npz"
    metro.write_bytes(metro.read_bytes()[:1000])
    run = project.snakemake(target="check")
    assert not run.ok and "check_data metro: S9 Walking 1: metro_estimates_h36m/S9/Walk" in run.text
    run, exclude = project.snakemake(), "exclude=[S9 Walking 1]"
    assert not run.ok and f"'{exclude}'" in run.text, run.text
    run = project.snakemake("--config", exclude)
    assert run.ok and run.jobs().keys() <= {"write_settings", *TABLES}, run.text
    for name in ("check.metro.md", "table.md", "by_action.md", "table.tex"):
        first_line = (project.folder / "results/h36m" / name).read_text().splitlines()[0]
        assert (
            re.search("(INCOMPLETE|excludes).* S9 Walking 1", first_line)
            and "Directions" not in first_line
        )
    rest = project.read_table().set_index(["sequence", "algorithm"]).sort_index()
    assert (
        rest.loc[("S9 Photo 1", "guided"), "mpjpe_mm"]
        == table.loc[("S9 Photo 1", "guided"), "mpjpe_mm"]
    )
    assert "labels" in rest.loc[("S11 Directions", "guided"), "missing"]


@pytest.mark.release
@pytest.mark.parametrize("rule", ["check_data", "prepare_videopose3d_npz"])
def test_the_check_fails_if_no_sequence_can_be_scored(project, finished_errors, tmp_path, rule):
    project = project.copy(tmp_path / "project")
    (project.folder / "bad.npz").write_text("no labels")
    files = {"labels_3d": "bad.npz", "labels_2d": "bad.npz"}
    labels = {"raw": {"S9": "bad.npz"}} if rule == "prepare_videopose3d_npz" else files
    project.write_config(project.config | {"human36m": labels})
    run = project.snakemake(target="check")
    reasons = [line for line in run.text.splitlines() if f".log: {rule}" in line]
    assert not run.ok and reasons and "bad.npz" in reasons[-1], run.text


def test_actions(project, table):
    actions = pd.read_csv(project.folder / "results" / "h36m" / "by_action.csv")
    assert set(actions.pop("method")) == {"initial estimate", "guided"}
    actions = actions.set_index(["metric", "algorithm"])
    means = ["mean over frames", "mean over actions", "low", "high"]
    assert list(actions.loc[:, :"high"]) == ["Photo", "Walking", *means]
    for algorithm in ("initial", "guided"):
        found = actions.loc[("mpjpe_mm", algorithm)]
        of = table.xs(algorithm, level="algorithm").drop("S11 Directions")
        photo = of[of.index.str.contains("Photo")]
        pooled = np.average(photo["mpjpe_mm"], weights=photo["n_scored"])
        assert found["Photo"] == pytest.approx(pooled, rel=1e-4)
        overall = np.average(of["mpjpe_mm"], weights=of["n_scored"])
        assert found["mean over frames"] == pytest.approx(overall, rel=1e-4)
        assert found["mean over actions"] == pytest.approx(found.iloc[:2].mean(), rel=1e-4)
    folder = project.folder / "results" / "h36m"
    assert "| Photo" in (folder / "by_action.md").read_text().replace("  ", "")


def test_a_changed_raw_file_runs_again_what_is_made_from_it(project, finished_errors, tmp_path):
    changed = project.copy(tmp_path / "project")
    assert changed.planned() == {}
    folder = changed.folder / "data" / "h36m" / "S9" / "MyPoseFeatures" / "D3_Positions"
    shutil.copy(folder / "TakingPhoto 1.cdf", folder / "Walking 1.cdf")
    labels = {"write_settings": 1, "prepare_videopose3d_npz": 1, "assemble_truth": 3}
    assert changed.planned() == labels | {"score": 6} | TABLES


def test_a_bad_raw_file_is_named_and_its_action_left_out(project, finished_errors, tmp_path):
    spoilt = project.copy(tmp_path / "project")
    shutil.rmtree(spoilt.folder / LABELS)
    folder = spoilt.folder / "data" / "h36m" / "S9" / "MyPoseFeatures" / "D3_Positions"
    (folder / "Walking 1.cdf").unlink()
    write_cdf(folder / "Walking 1.cdf", np.ones((30, 64), np.float32))
    stages = [f"results/h36m/S9 {action}/truth.h5" for action in ("Walking 1", "Photo 1")]
    for stage in stages:
        (spoilt.folder / stage).unlink()
    run = spoilt.snakemake("--keep-going", target=stages)
    assert re.search(r"Walking 1.cdf: .*\b96\b.*\b64\b.*\(D2_Positions\)", run.text)
    assert re.search("assemble_truth S9 Walking 1: .*S9 Walking 1.*Photo 1", run.text)
    assert [(spoilt.folder / stage).is_file() for stage in stages] == [False, True]


@pytest.mark.release
def test_our_network_can_be_trained_and_used_instead_of_metro(project, finished_errors, tmp_path):
    project = project.copy(tmp_path / "project")
    labels, weights = tmp_path / "labels.npz", project.folder / "data/h36m/lifter.npz"
    actions = read_pickled(project.folder / LABELS / "data_3d_h36m.npz", "positions_3d")["S9"]
    np.savez(labels, positions_3d={f"S{n}": actions for n in (1, 5, 6, 7, 8, 9, 11)})
    options = ["--human36m", labels, "--output", weights, "--steps", "20"]
    subprocess.run([sys.executable, "-m", "training.train_lifter", *options], cwd=ROOT, check=True)
    config = project.config
    update_config(config, yaml.safe_load((ROOT / "config/h36m_lifter.yaml").read_text()))
    project.write_config(config)
    shutil.rmtree(project.folder / "metro_estimates_h36m")
    # These are DCPose's files and RAFT's weights.
    assert project.planned().keys() >= {"fetch_download", "fetch_dcpose"}
    project.edit("config/toy.yaml", "resources/downloads/dcpose", "dcpose_estimates_h36m")
    project.set("methods", [config["methods"][0] | {"flow": "dis"}])
    target = "results/h36m-lifter/S9 Walking 1/guided/dcpose.dis.own-lifter/pose_1.h5"
    run = project.snakemake(target=target)
    assert run.ok, run.text
    trained = read_pose(project.folder / target).joints_3d
    shutil.copy(WEIGHTS_FILE, weights)
    assert project.snakemake(target=target).jobs() == {"write_settings": 1, "refine_pose": 1}
    apart = np.linalg.norm(read_pose(project.folder / target).joints_3d - trained, axis=-1)
    assert 0.005 < apart.mean() < 0.2
