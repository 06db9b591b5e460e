"""The public API on the demo's clip. test_pythons.py compares it with the workflow."""

import doctest
import subprocess
import sys
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import torch
import yaml
from torchvision.models.optical_flow import raft_small
from toy import ROOT

import flowpose
from flowpose import api
from flowpose.geometry.warping import photometric_error
from flowpose.io.download import fetch
from flowpose.io.manifest import extract_member, write_manifest
from flowpose.pose.estimation import from_video


@pytest.fixture(scope="module")
def demo(tmp_path_factory):
    """The names that the examples in the docstrings use."""
    folder = tmp_path_factory.mktemp("api")
    download = yaml.safe_load((ROOT / "config/config.yaml").read_text())["downloads"]["pose2sim"]
    manifest = folder / "fetched" / "VERIFIED.sha256"
    write_manifest(manifest, fetch(manifest.parent, **download))
    (video,) = extract_member(manifest, "Pose2Sim/Demo_SinglePerson/videos/cam01.mp4", folder)
    torch.manual_seed(0)
    torch.save(raft_small().state_dict(), folder / "raft.pth")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("XDG_CACHE_HOME", str(folder / "cache"))
        patch.chdir(folder)
        clip = flowpose.estimate_pose(video, rate=10, end=0.5)
        flows = flowpose.estimate_flow(clip)
        names = {"flowpose": flowpose, "video": video, "weights": folder / "raft.pth"}
        yield names | {"clip": clip, "flows": flows, "pose": flowpose.refine_pose(clip, flows)}


@pytest.mark.parametrize("module", [api, from_video])
def test_the_examples_run(demo, module):
    result = doctest.testmod(module, extraglobs=demo, optionflags=doctest.ELLIPSIS)
    assert result.attempted and not result.failed


def test_the_adapted_flow_explains_the_images_better(demo):
    clip, flows = demo["clip"], demo["flows"]

    def mean_error(results):
        pairs = zip(clip.frames, clip.frames[1:], results, strict=False)
        return np.mean([photometric_error(*images, result.flow) for *images, result in pairs])

    assert mean_error(flowpose.adapt_flow(clip, flows, demo["pose"])) < mean_error(flows)


@pytest.mark.parametrize("adaptation", ["fuse", "finetune", "finetune_all"])
def test_only_finetune_all_changes_the_network(demo, adaptation):
    clip = flowpose.estimate_pose(demo["video"], rate=10, end=0.3)
    raft = flowpose.load_raft(demo["weights"], "raft_small")
    before = [weight.clone() for weight in raft.parameters()]
    flows = flowpose.estimate_flow(clip, raft, updates=1)
    flowpose.adapt_flow(clip, flows, clip.pose, raft, adaptation=adaptation, epochs=1, updates=1)
    changed = np.mean(
        [not torch.equal(*pair) for pair in zip(before, raft.parameters(), strict=True)]
    )
    low, high = {"fuse": (0, 0), "finetune": (0, 0), "finetune_all": (0.8, 1)}[adaptation]
    assert low <= changed <= high


def test_flows_of_another_estimator_need_no_forward_backward_errors(demo):
    flows = [flowpose.FlowResult(result.flow) for result in demo["flows"]]
    pose = flowpose.refine_pose(demo["clip"], flows)
    assert np.abs(pose.joints_camera - demo["pose"].joints_camera).mean() < 0.01
    assert len(flowpose.adapt_flow(demo["clip"], flows, pose)) == len(flows)


def test_a_result_is_saved_in_the_format_of_its_suffix(demo):
    result = flowpose.measure_motion(demo["clip"], demo["pose"])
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
        (lambda demo: flowpose.estimate_flow(demo["clip"], updates=0), "updates: 0: must be"),
        (lambda demo: flowpose.refine_pose(demo["clip"], demo["flows"][1:]), "expected 4 flows"),
        (
            lambda demo: flowpose.adapt_flow(
                demo["clip"], demo["flows"], demo["pose"], adaptation="finetune"
            ),
            "only RAFT can be finetuned",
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
