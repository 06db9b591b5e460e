"""The public API: its examples on the demo's clip, and its agreement with the workflow."""

import doctest
import subprocess
import sys
from importlib import import_module
from pathlib import Path

import cv2
import numpy as np
import pandas as pd
import pytest
import torch
from torchvision.models.optical_flow import raft_small
from toy import N_FRAMES, ROOT, Project, copy_sources

import flowpose
from flowpose.geometry.joint_angles import ANGLES, name_angles
from flowpose.geometry.warping import photometric_error
from flowpose.settings import DETECTOR, DOWNLOADS
from flowpose.storage.flow_file import open_flows
from flowpose.storage.pose_file import read_pose
from flowpose.video.decoding import open_video

CLIP = f"{DOWNLOADS}/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam01.mp4"
FRAMES = {"rate": 10, "end": 0.5}


@pytest.fixture(scope="module")
def demo(tmp_path_factory, downloads, shared_folder):
    """The names that the examples in the docstrings use. They run in a copy of the project."""
    folder = tmp_path_factory.mktemp("api") / "project"
    copy_sources(folder)
    video = downloads(CLIP)
    for network in (DETECTOR, flowpose.Settings().mediapipe_model):
        downloads(network)
    (folder / DOWNLOADS).symlink_to(shared_folder / DOWNLOADS)
    torch.manual_seed(0)
    torch.save(raft_small().state_dict(), folder / "raft.pth")
    with pytest.MonkeyPatch.context() as patch:
        patch.chdir(folder)
        clip = flowpose.estimate_pose(video, frames=FRAMES)
        flows = flowpose.estimate_flow(clip)
        names = {"flowpose": flowpose, "video": video, "weights": folder / "raft.pth"}
        yield names | {"clip": clip, "flows": flows, "pose": flowpose.refine_pose(clip, flows)}


@pytest.mark.slow
@pytest.mark.parametrize("name", ["api.clip", "api.steps", "api.video"])
def test_the_examples_run(demo, name):
    module = import_module(f"flowpose.{name}")
    result = doctest.testmod(module, extraglobs=demo, optionflags=doctest.ELLIPSIS)
    assert result.attempted and not result.failed


def assert_same(result, folder: Path, cycle: int) -> None:
    """The result of the API is that in a folder of the workflow, which stores it in float32."""
    pose = read_pose(folder / f"pose_{cycle}.h5")
    np.testing.assert_allclose(result.pose.joints_camera, pose.joints_camera, atol=1e-6)
    with open_flows(folder / f"flow_{cycle}.h5") as flows:
        np.testing.assert_array_equal([item.flow for item in result.flows], list(flows))


@pytest.mark.slow
def test_the_workflow_finds_the_same_in_an_own_video(demo):
    Path("my.mp4").symlink_to(demo["video"])
    project, folder = Project(Path.cwd(), configfile=None), Path("results/video/my/cache")
    keys = ["video=my.mp4", "height=1.7", f"frames={FRAMES}"]
    run = project.snakemake("--config", *keys, target=f"{folder}/flow_1.h5")
    assert run.ok, run.text
    assert_same(flowpose.process_video("my.mp4", height=1.7, frames=FRAMES), folder, 1)


@pytest.mark.slow
def test_the_workflow_finds_the_same_with_own_estimates_images_a_crop_and_raft(
    project, monkeypatch
):
    monkeypatch.chdir(project.folder)
    Path("images").mkdir()
    with open_video("inputs/right.avi") as video:
        for n, image in video.read_images(range(N_FRAMES)):
            cv2.imwrite(f"images/{n}.png", image[..., ::-1])
    settings = project.config | {"preset": "none", "fps": 50, "crop": [8, 4, 112, 120]}
    settings["estimates"] = settings.pop("sequences")["right"]["estimates"]
    project.write_config(settings | {"video": "images"})
    folder = Path("results", settings.pop("dataset"), "images")
    run = project.snakemake(target=f"{folder}/weights_2.pt")
    assert run.ok, run.text

    result = flowpose.process_video("images", **settings)
    assert result.clip.frames[0].shape == (120, 112, 3)
    assert_same(result, folder, 2)
    torch.testing.assert_close(result.network.state_dict(), torch.load(folder / "weights_2.pt"))


def test_the_uncertain_angles_are_those_of_the_exported_file(demo, tmp_path):
    result = flowpose.Result(demo["clip"], demo["pose"])
    result.save(tmp_path / "pose.npz")
    with np.load(tmp_path / "pose.npz") as file:
        expected = name_angles({name: file[f"{name}_uncertain"] for name in ANGLES})
    assert any(mask.any() for mask in expected.values())
    for name, mask in expected.items():
        np.testing.assert_array_equal(result.uncertain[name], mask)
    left_out = result.angles.mask(result.uncertain).isna()
    assert left_out.equals(result.angles.isna() | result.uncertain)


def test_the_adapted_flow_explains_the_images_better(demo):
    clip, flows = demo["clip"], demo["flows"]

    def mean_error(results):
        pairs = zip(clip.frames, clip.frames[1:], results, strict=False)
        return np.mean([photometric_error(*images, result.flow) for *images, result in pairs])

    assert mean_error(flowpose.adapt_flow(clip, flows, demo["pose"])) < mean_error(flows)


@pytest.mark.slow
def test_a_finetuned_raft_is_nearer_to_its_teacher_and_the_given_one_stays(demo):
    flow = {"model": "raft_small", "weights": demo["weights"], "iterations": 4}
    clip = demo["clip"].with_settings(
        flow=flow | {"adaptation": "finetune"},
        finetuning={"epochs": 20, "learning_rate": 2.5e-5},
    )
    network = flowpose.load_raft(demo["weights"], "raft_small")
    first = flowpose.estimate_flow(clip, network)
    teacher = [flowpose.FlowResult(result.flow + np.float32([2, -1])) for result in first]
    finetuned = flowpose.finetune(clip, teacher, network)

    def distance(network):
        pairs = zip(flowpose.estimate_flow(clip, network), teacher, strict=True)
        return np.mean([np.abs(own.flow - target.flow).mean() for own, target in pairs])

    assert distance(network) == pytest.approx(1.5, abs=0.01)
    assert distance(finetuned) < 0.75


def test_flows_of_another_estimator_need_no_forward_backward_errors(demo):
    flows = [flowpose.FlowResult(result.flow) for result in demo["flows"]]
    pose = flowpose.refine_pose(demo["clip"], flows)
    assert np.abs(pose.joints_camera - demo["pose"].joints_camera).mean() < 0.01
    assert len(flowpose.adapt_flow(demo["clip"], flows, pose)) == len(flows)


def test_a_result_is_saved_in_the_format_of_its_suffix(demo):
    result = flowpose.Result(demo["clip"], demo["pose"])
    result.save("pose.npz")
    with np.load("pose.npz") as saved:
        np.testing.assert_allclose(
            saved["joints_3d_after"][:, :14], result.pose.joints_camera, atol=1e-5
        )
    result.save(Path("my.csv"))
    assert len(pd.read_csv("my.csv")) >= len(result.time)
    with pytest.raises(flowpose.InputError, match=r"pose.xlsx: unknown format .*\.trc"):
        result.save("pose.xlsx")


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (lambda demo: flowpose.process_video("none.mp4", height=170), "height"),
        (lambda demo: flowpose.process_video("none.mp4", rate=10), "rate: unknown key"),
        (
            lambda demo: demo["clip"].with_settings(flow={"iterations": 3}),
            "flow.iterations: no effect",
        ),
        (lambda demo: demo["clip"].with_settings(crop=None), "crop: it affects the first estimate"),
        (lambda demo: flowpose.refine_pose(demo["clip"], demo["flows"][1:]), "expected 4 flows"),
        (
            lambda demo: flowpose.finetune(demo["clip"], demo["flows"]),
            "its settings have no finetuning",
        ),
    ],
)
def test_wrong_arguments_are_named(demo, call, message):
    with pytest.raises(flowpose.InputError, match=message):
        call(demo)


def test_only_load_raft_imports_pytorch():
    names = [name for name in flowpose.__all__ if name != "load_raft"]
    code = f"import sys; from flowpose import {', '.join(names)}; sys.exit('torch' in sys.modules)"
    subprocess.run([sys.executable, "-c", code], cwd=ROOT / "workflow" / "scripts", check=True)


def test_the_reference_has_every_name():
    page = (ROOT / "docs" / "api" / "index.md").read_text()
    assert all(f"::: flowpose.{name}\n" in page for name in flowpose.__all__)
