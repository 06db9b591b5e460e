"""The configs of MPI-Sintel on a mini dataset with its folders, names and sizes."""

from pathlib import Path

import cv2
import mini_sintel
import numpy as np
import pytest
import torch
import yaml
from scoring import DENSE_METRICS
from snakemake.utils import update_config
from torchvision.models.optical_flow import raft_small
from toy import Project, new_project

from flowpose.guided.adaptation.limbs import draw_person_masks
from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.pose_file import read_initial_estimate, read_pose

pytestmark = pytest.mark.release

SCENE, N_FRAMES = "alley_2", 5
# Of the frames that are used, the last does not show the person, as far as the estimates tell.
FIRST, COUNT = 1, 4
# The frames used are smaller, and have the flow of each fourth pixel.
SCALE = 4
PIXELS = (slice(2, None, SCALE),) * 2
RESULTS = f"results/mini-sintel/{SCENE}"
GUIDED = {"algorithm": "guided", "flow": "dis"}
DENSE = [metric.name for metric in DENSE_METRICS if not metric.name.startswith("crop_")]


@pytest.fixture(scope="module")
def project(tmp_path_factory) -> Project:
    config = mini_sintel.mini_config([SCENE]) | {"device": "cpu"}
    config["sequences"][SCENE]["frames"] = {"first": FIRST, "count": COUNT}
    config["frames"] = {"step": 1, "width": 1024 // SCALE}
    estimators = config["estimators"]
    estimators["joints-2d"] = estimators["noisy"] | {"pose": {"format": "none"}}
    config["methods"] = [GUIDED | {"estimator": list(estimators)}]
    project = new_project(tmp_path_factory.mktemp("sintel") / "project", config)
    mini_sintel.write_scenes(project.folder / mini_sintel.FOLDER, N_FRAMES, [SCENE])
    hide_person(project.folder / mini_sintel.FOLDER / "estimates" / f"{SCENE}.npz")
    run = project.snakemake()
    assert run.ok, run.text
    return project


def hide_person(estimates: Path) -> None:
    """Take the estimate of the last frame out of a file."""
    arrays = dict(np.load(estimates))
    for name in ("joints_2d", "joints_3d"):
        arrays[name][-1] = np.nan
    np.savez(estimates, **arrays)


def read(project: Project, kind: str, suffix: str, imread) -> np.ndarray:
    """The files of the frames that are used but the last, as published, at the pixels used."""
    folder = project.folder / mini_sintel.FOLDER / kind / SCENE
    files = [folder / f"frame_{t + 1:04}{suffix}" for t in range(FIRST, FIRST + COUNT - 1)]
    found = np.stack([imread(str(file)) for file in files])
    assert found.shape[1:3] == (436, 1024)
    return found[:, *PIXELS]


def test_errors_are_over_all_pixels_of_the_published_files(project):
    table = project.read_table().query("estimator == 'noisy'").set_index("algorithm")
    assert np.isfinite(table[DENSE]).all(axis=None)
    truth = read(project, "training/flow", ".flo", cv2.readOpticalFlow) / SCALE
    occluded = read(project, "training/occlusions", ".png", cv2.imread).any(-1)
    files = {"initial": "flows/dis/flow_0.h5", "guided": "guided/noisy.dis.guided/dis/flow_1.h5"}
    for algorithm, file in files.items():
        with open_flows(project.folder / RESULTS / file) as flows:
            residuals = [flows[t] - truth[t] for t in range(COUNT - 1)]
        # The errors are in px of the published files.
        errors = SCALE * np.linalg.norm(residuals, axis=-1)
        expected = {
            "epe_everywhere_px": errors.mean(),
            "epe_matched_px": errors[~occluded].mean(),
            "epe_unmatched_px": errors[occluded].mean(),
            "epe_below_3_percent": 100 * (errors < 3).mean(),
        }
        found = table.loc[algorithm, list(expected)].astype(float)
        np.testing.assert_allclose(found, list(expected.values()), rtol=1e-4)


def test_without_masks_the_person_is_the_body_at_the_keypoints(project):
    """It is drawn narrower than a real one, so that it lies inside."""
    folder = project.folder / RESULTS / "estimators/noisy"
    initial = read_initial_estimate(folder / "pose_0.h5", folder / "keypoints.h5")
    masks = draw_person_masks(initial.pose, initial.keypoints, initial.header.crop.size[::-1])
    drawn = np.stack([masks[t] for t in range(len(masks))])
    assert not drawn[-1].any()
    drawn, person = drawn[:-1], read(project, "persons", ".png", cv2.imread).any(-1)[:-1]
    assert (drawn & person).sum() > 0.85 * drawn.sum()
    assert (drawn & person).sum() > 0.6 * person.sum()


def test_2d_joints_alone_give_a_pose_in_space(project):
    table = project.read_table().query("estimator == 'joints-2d'").set_index("algorithm")
    assert np.isfinite(table[DENSE]).all(axis=None)
    assert table.loc["guided", "pose_accel_m_s2"] < table.loc["initial", "pose_accel_m_s2"]
    assert (
        table.loc["initial", "pose_detections_px"]
        < 1e-3
        < table.loc["guided", "pose_detections_px"]
    )


def test_a_scene_without_a_person_keeps_its_flow(project, tmp_path):
    """MediaPipe runs, and finds nobody in noise. Only the second pair has a true flow."""
    project = project.copy(tmp_path / "project")
    for folder in ("images", "flow"):
        (project.folder / folder).mkdir()
    noise = np.random.default_rng(0).integers(0, 255, (96, 128, 3), np.uint8)
    for n in range(4):
        cv2.imwrite(f"{project.folder}/images/frame_{n + 1:04}.png", np.roll(noise, n, axis=1))
    true = np.full((96, 128, 2), np.float32([1, 0]))
    cv2.writeOpticalFlow(f"{project.folder}/flow/frame_0002.flo", true)
    empty = {"video": "images", "true_flow": {"folder": "flow"}}
    config = project.config | {"sequences": {"empty": empty}, "frames": {"first": 0, "step": 1}}
    project.write_config(config | {"follow": "mediapipe", "methods": [GUIDED]})
    run = project.snakemake(target="all")
    assert run.ok, run.text
    table = project.read_table().set_index("algorithm").loc[["initial", "guided"]]
    assert table["missing"].notna().all()
    results = project.folder / "results" / "mini-sintel" / "empty"
    with (
        open_flows(results / "flows/dis/flow_0.h5") as initial,
        open_flows(results / "guided/mediapipe.dis.guided/dis/flow_1.h5") as last,
    ):
        np.testing.assert_array_equal([initial[t] for t in range(3)], [last[t] for t in range(3)])
        expected = np.linalg.norm(initial[1] - true, axis=-1).mean()
    np.testing.assert_allclose(table["epe_everywhere_px"], expected, rtol=1e-4)


def test_the_paper_refines_2d_joints_with_its_own_weights(project, tmp_path):
    project = project.copy(tmp_path / "project")
    config = project.config
    update_config(config, yaml.safe_load((project.folder / "config/sintel_paper.yaml").read_text()))
    config["flows"]["raft-exact"] = {"model": "raft_small", "weights": "raft.pth", "iterations": 2}
    config["finetunings"]["exact"]["epochs"] = 1
    project.write_config(config)
    torch.manual_seed(0)
    torch.save(raft_small().state_dict(), project.folder / "raft.pth")
    run = project.snakemake()
    assert run.ok, run.text
    results = project.folder / "results" / "sintel-paper" / SCENE
    files = ("estimators/joints-2d/pose_0.h5", "paper/joints-2d.raft-exact.exact/paper/pose_1.h5")
    before, after = (read_pose(results / file).paper.keypoints for file in files)
    moved = np.abs(after - before)[0, :, :2]
    # In the first frame, the flow pulls with 300 at most, and the detection with 400 d.
    assert 0.1 < moved.max() < 0.76
