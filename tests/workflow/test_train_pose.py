"""A short form of docs/tutorials/train-pose.md, with the real networks on the demo's footage."""

import re
import runpy
import shutil
import sys

import numpy as np
import pytest
import torch
import yaml
from ai_edge_litert.interpreter import Interpreter
from toy import ROOT, new_project

from flowpose import steps
from flowpose.io.storage.pose_file import read_pose
from flowpose.settings import DETECTOR, LANDMARKS, FlowSettings
from flowpose.settings.downloads import DEMO_VIDEO

EXAMPLE = ROOT / "docs/examples/train_pose"
(STUDY,) = re.findall("(?s)```yaml\n(.*?)```", (ROOT / "docs/tutorials/train-pose.md").read_text())
FRAMES = {"rate": 10, "end": 0.4, "max_side": 256}

pytestmark = pytest.mark.slow


@pytest.fixture
def project(tmp_path, downloads, monkeypatch):
    """A project with the page's study, as the working directory. The example can be imported."""
    config = yaml.safe_load(STUDY) | {"frames": FRAMES, "device": "cpu"}
    project = new_project(tmp_path / "project", config)
    project.copy_downloads(downloads, DETECTOR, LANDMARKS, FlowSettings().weights)
    shutil.copy(downloads(DEMO_VIDEO), project.folder / "my.mp4")
    shutil.copytree(EXAMPLE, project.folder / "docs/examples/train_pose", dirs_exist_ok=True)
    monkeypatch.chdir(project.folder)
    monkeypatch.syspath_prepend(EXAMPLE)
    return project


def test_the_network_in_pytorch_is_mediapipes(project, rng):
    example = runpy.run_path(str(EXAMPLE / "pose_network.py"))
    network, crop = example["PoseNetwork"](), rng.random((1, 256, 256, 3), np.float32)
    interpreter = Interpreter(str(steps.fetch_landmark_network()))
    interpreter.allocate_tensors()
    interpreter.set_tensor(network.input, crop)
    interpreter.invoke()
    landmarks = interpreter.get_tensor(network.output).reshape(39, 3)
    joints = network(torch.tensor(crop).permute(0, 3, 1, 2))[0].detach()
    # The right wrist, seen from the middle of the hips.
    np.testing.assert_allclose(joints[6], landmarks[16] - landmarks[23:25].mean(0), atol=1e-4)


def test_the_targets_have_the_networks_own_axes(project):
    example = runpy.run_path(str(EXAMPLE / "finetune_jointly.py"))
    clip = example["load_clip"]("my.mp4", example["PoseNetwork"](), frames=FRAMES)
    output = clip.joints.joints_3d
    assert example["measure_loss"](example["make_target_loss"](output), clip) < 1e-9
    refined = example["refine_as_paper"](clip, steps.estimate_flow(clip, flow="dis"))
    assert steps.mpjpe(refined, output).mean() < steps.mpjpe(refined, clip.pose.joints_3d).mean()


def test_both_networks_learn_and_the_pose_network_enters_a_study(project, monkeypatch, capsys):
    options = ["my.mp4", "--loss", "energy", "--cycles", "1", "--steps", "10", "--end", "0.4"]
    monkeypatch.setattr(sys, "argv", ["finetune_jointly.py", *options])
    runpy.run_path(str(EXAMPLE / "finetune_jointly.py"), run_name="__main__")
    before, after = map(float, re.search(r"from (\S+) to (\S+)", capsys.readouterr().out).groups())
    assert after < before
    pretrained, finetuned = map(steps.load_raft, [FlowSettings().weights, "results/joint/raft.pt"])
    weights = zip(pretrained.parameters(), finetuned.parameters(), strict=True)
    assert not all(torch.equal(*pair) for pair in weights)

    run = project.snakemake()
    assert run.ok, run.text
    estimators = project.folder / "results/joint-study/my/estimators"
    old, new = (read_pose(estimators / name / "pose_0.h5") for name in ("pretrained", "finetuned"))
    assert 0.1 < steps.mpjpe(new.joints_3d, old.joints_3d).mean() < 30
