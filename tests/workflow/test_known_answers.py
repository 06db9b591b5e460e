"""One scene goes through the API and through the workflow. Both must give its known answers."""

import re

import cv2
import numpy as np
import pan_and_zoom as scene
import pandas as pd
import pytest
import torch
from pan_and_zoom import FLOW_ERROR, JOINTS, NAMES, PIXELS, T, swap_legs
from scipy.spatial.transform import Rotation
from toy import new_project

import flowpose

VIDEO = {"focal_length": f"{scene.FOCAL_PX} px", "crop": "person"}
MAX_SIDE = 96
# The pose is exact, apart from its swaps.
ERROR = {"error_mm": 30}


@pytest.fixture(scope="module")
def frames():
    return scene.draw_frames()


@pytest.fixture(scope="module")
def true_flows():
    return scene.make_true_flows()


@pytest.fixture(scope="module")
def clip(frames):
    joints, keypoints = swap_legs(JOINTS), swap_legs(PIXELS)
    return flowpose.Clip.from_arrays(
        frames, scene.FPS, joints, keypoints, skeleton=NAMES, max_side=MAX_SIDE, **VIDEO, **ERROR
    )


@pytest.fixture(scope="module")
def pose(clip):
    return flowpose.refine_pose(clip)


@pytest.fixture(scope="module")
def in_python(clip, pose, true_flows):
    flows = true_flows + FLOW_ERROR
    return flowpose.evaluate(
        clip, pose, JOINTS, truth_2d=PIXELS, flows=flows, true_flows=true_flows
    )


@pytest.fixture(scope="module")
def finished_scene(frames, true_flows, tmp_path_factory):
    """A project with its table. The keypoints of the estimator `shifted` are 8 px to the right."""
    files = {
        name: {"format": "npz", "file": f"{name}.npz"} for name in ("pose", "exact", "shifted")
    }
    guided = {"estimator": "exact", "flow": "given", "refinement": "guided-sparse"}
    config = VIDEO | {
        "dataset": "scene",
        "fps": scene.FPS,
        "frames": {"first": 0, "step": 1, "max_side": MAX_SIDE},
        "follow": "exact",
        "sequences": {
            "walk": {
                "video": "images",
                "truth": {"format": "npz", "file": "truth.npz"},
                "true_flow": {"folder": "true"},
            }
        },
        "estimators": {
            name: {"pose": files["pose"], "keypoints": files[name], **ERROR}
            for name in ("exact", "shifted")
        },
        "flows": {"given": {"model": "folder:given"}},
        "methods": [
            {"algorithm": ["guided", "drawn"], **guided},
            {
                "algorithm": "initial",
                "name": "DIS",
                "estimator": ["shifted", "exact"],
                "flow": "dis",
            },
        ],
    }
    project = new_project(tmp_path_factory.mktemp("scene") / "project", config)
    folder = project.folder
    for name in ("images", "true", "given"):
        (folder / name).mkdir()
    for t, frame in enumerate(frames):
        cv2.imwrite(f"{folder}/images/{t}.png", frame[..., ::-1])
    for t, flow in enumerate(true_flows):
        cv2.writeOpticalFlow(f"{folder}/true/{t}.flo", flow)
        cv2.writeOpticalFlow(f"{folder}/given/{t}.flo", flow + FLOW_ERROR)
    np.savez(folder / "truth.npz", joints=NAMES, joints_3d=JOINTS, joints_2d=PIXELS)
    np.savez(folder / "pose.npz", joints=NAMES, joints_3d=swap_legs(JOINTS))
    np.savez(folder / "exact.npz", joints=NAMES, joints_2d=swap_legs(PIXELS))
    np.savez(folder / "shifted.npz", joints=NAMES, joints_2d=swap_legs(PIXELS) + [8, 0])
    run = project.snakemake()
    assert run.ok, run.text
    return project


@pytest.fixture(scope="module")
def in_workflow(finished_scene):
    return finished_scene.read_table().set_index("method").rename({"guided": "refined"})


@pytest.mark.slow
def test_the_crop_zooms_and_the_camera_turns(clip, pose):
    scales = clip.header.scales[:, 0]
    assert scales[0] > 1.15 * scales[-1]
    np.testing.assert_allclose(pose.camera_estimate.rotation, scene.ROTATION, atol=0.01)


@pytest.mark.parametrize("way", ["in_python", pytest.param("in_workflow", marks=pytest.mark.slow)])
def test_the_table_has_the_known_errors(way, request):
    table = request.getfixturevalue(way)
    initial, refined = table.loc["initial estimate"], table.loc["refined"]
    swap_mm = 1000 * np.linalg.norm(swap_legs(JOINTS) - JOINTS, axis=-1)[:, :14].mean()
    swap_px = np.linalg.norm(swap_legs(PIXELS) - PIXELS, axis=-1)[:, :14].mean()
    assert initial["mpjpe_mm"] == pytest.approx(swap_mm, rel=1e-3)
    assert initial["error_2d_px"] == pytest.approx(swap_px, rel=1e-3)
    assert (initial["n_repaired"], refined["n_repaired"]) == (0, 2)
    assert refined["mpjpe_mm"] < 10
    # The repaired keypoints are the true joints.
    assert refined["pose_detections_px"] == pytest.approx(refined["error_2d_px"], rel=0.01)

    for name in ("epe_person_px", "epe_background_px", "crop_epe_px"):
        assert refined[name] == pytest.approx(1, abs=2e-3)
    flows = [scene.move_with_camera(PIXELS[t], t) + FLOW_ERROR for t in range(T - 1)]
    at_joints = np.linalg.norm(flows - np.diff(PIXELS, axis=0), axis=-1).mean()
    assert refined["epe_px"] == pytest.approx(at_joints, rel=5e-4)


@pytest.mark.slow
def test_both_tables_are_the_same(in_python, in_workflow):
    # The workflow states the number of joints in its caption.
    expected = in_python.loc["refined"].drop("n_joints")
    found = in_workflow.loc["refined", expected.index].astype(float)
    # The percentage below 1 px is a matter of rounding, as the error is just that.
    pd.testing.assert_series_equal(
        *(row.drop("crop_epe_below_1_percent") for row in (found, expected)), rtol=2e-3, atol=1e-3
    )


@pytest.mark.slow
def test_the_tables_repeat_the_warnings_about_their_present_inputs(finished_scene, tmp_path):
    """The pose of `tilted` has other axes than its config says."""
    project = finished_scene.copy(tmp_path / "project")
    tilt = Rotation.from_euler("x", 20, degrees=True).as_matrix()
    np.savez(project.folder / "tilted.npz", joints=NAMES, joints_3d=JOINTS @ tilt)
    config, markdown = project.config, project.folder / "results/table.md"
    tilted = config["estimators"]["exact"] | {"pose": {"format": "npz", "file": "tilted.npz"}}
    project.set("estimators.tilted", tilted)
    project.set("methods", [{"algorithm": "initial", "estimator": ["exact", "tilted"]}])
    assert project.snakemake().ok
    assert re.search("walk: tilted.npz.* 20 degrees", markdown.read_text())
    assert "WARNING" in (project.folder / "results/scene/table.tex").read_text()
    project.set("methods", [{"algorithm": "initial", "estimator": "exact"}])
    assert project.snakemake().ok and "tilted.npz" not in markdown.read_text()


@pytest.mark.slow
def test_one_flow_has_one_error_whatever_the_estimator(in_workflow):
    names = ["epe_person_px", "epe_border_px", "epe_background_px", "photometric_error"]
    rows = in_workflow.loc[["DIS, exact", "DIS, shifted"], names]
    assert rows.iloc[0].tolist() == rows.iloc[1].tolist() and rows.notna().all(axis=None)


@pytest.mark.slow
def test_the_control_wins_at_the_joints_without_a_look_at_the_images(in_workflow):
    drawn, refined = in_workflow.loc["drawn"], in_workflow.loc["refined"]
    assert drawn["mpjpe_mm"] == refined["mpjpe_mm"]
    assert drawn["epe_px"] < 0.6 * refined["epe_px"]
    # This true flow does not have the man's motion.
    assert drawn["epe_person_px"] > 1.5
    assert drawn["epe_background_px"] == pytest.approx(1, abs=0.02)


def test_the_own_skeleton_comes_back_repaired_and_in_the_axes_of_each_frame(clip, pose):
    errors = np.linalg.norm(clip.to_skeleton(pose) - JOINTS, axis=-1)
    assert errors.mean() < 0.01 and errors[scene.SWAPPED].max() < 0.04


def test_the_axes_of_the_world_get_a_warning_as_the_camera_turns(frames, caplog):
    in_world = JOINTS @ scene.ROTATION.mT
    flowpose.Clip.from_arrays(
        frames, scene.FPS, in_world, PIXELS, skeleton=NAMES, axes="world", **VIDEO
    )
    assert re.search("axes: world.*camera.* 15 degrees", caplog.text)


class Field(torch.nn.Module):
    """Its flow is a parameter for each pixel. A step changes only those where a limb is drawn."""

    def __init__(self):
        super().__init__()
        # Small frames are padded to this size.
        self.flow = torch.nn.Parameter(torch.zeros(1, 2, 128, 128))

    def forward(self, images, next_images):
        return self.flow + 0


def test_the_limbs_of_a_finetuning_have_their_width_in_px_of_the_video(clip):
    first_pair = {"mode": "exact", "max_steps": 1, "limb_width": "20 px"}
    network = flowpose.steps.finetune(clip, clip.pose, Field(), finetuning=first_pair)
    _, columns = np.nonzero(network.flow[0].detach().numpy().any(0))
    width_px = np.ptp(columns) / clip.header.scales[0, 0] - np.ptp(PIXELS[0, :14, 0])
    assert width_px == pytest.approx(20, abs=3)
