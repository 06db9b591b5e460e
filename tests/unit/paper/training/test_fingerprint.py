"""The fingerprint changes with all that decides the finetuned weights, and with nothing else."""

import sys
from dataclasses import replace

import pytest
import torch
from guided_scene import make_scene
from one_convolution import make_network
from torchvision.models.optical_flow import raft_small

from flowpose.flow.networks.network import open_network
from flowpose.paper import targets
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.stages._fingerprint import compute_fingerprint
from flowpose.stages.finetune import configure_for_training, finetune
from planning.code_digest import SCRIPTS, digest_modules

SCENE = make_scene(3)
OTHER_FLOWS = [flow + 1e-3 for flow in SCENE.true_flows]


def fingerprint(finetuning=None, flow=None, **changes):
    settings = FinetuningSettings(**finetuning or {})
    flow = configure_for_training(FlowSettings(**flow or {}), settings)
    given = {"frames": SCENE.frames, "pose": SCENE.pose, "flows": SCENE.true_flows}
    given |= {"network": make_network(), "settings": settings, "flow": flow}
    return compute_fingerprint(**given | changes)


@pytest.mark.parametrize(
    "changes",
    [
        {"frames": SCENE.frames[::-1]},
        {"flows": OTHER_FLOWS},
        {"flow": {"iterations": 2}},
        {"flow": {"precision": "float32"}},
        {"flow": {"precision": "int8"}},
        {"flow": {"model": "raft_small"}},
        {"finetuning": {"epochs": 2}},
        {"finetuning": {"max_steps": 5}},
        {"finetuning": {"learning_rate": 1e-4}},
        {"finetuning": {"loss": "l1"}},
        {"finetuning": {"batch_norm": "train"}},
        {"finetuning": {"limb_width": "9 px"}},
    ],
)
def test_each_input_and_setting_counts(changes):
    assert fingerprint(**changes) != fingerprint()


@pytest.mark.parametrize(
    "edit",
    [
        lambda model: model.bias.data.add_(1e-6),
        lambda model: model.bias.requires_grad_(False),
        lambda model: model.register_buffer("mean", torch.ones(3), persistent=False),
    ],
    ids=["weights", "frozen", "buffer"],
)
def test_the_weights_count_and_so_does_which_of_them_are_trained(edit):
    network = make_network()
    edit(network.model)
    assert fingerprint(network=network) != fingerprint()


@pytest.mark.parametrize("keys", [{}, {"batch_norm": "train"}])
def test_the_pose_counts_by_what_is_drawn(monkeypatch, keys):
    own, moved = fingerprint(keys), SCENE.pose.joints_2d.copy()
    moved[-1, 0] += 0.01
    assert fingerprint(keys, pose=replace(SCENE.pose, joints_2d=moved)) != own
    assert fingerprint(keys, pose=replace(SCENE.pose, joints_3d=SCENE.pose.joints_3d * 2)) == own
    draw = targets.draw_skeleton_target
    monkeypatch.setattr(targets, "draw_skeleton_target", lambda *given: 2 * draw(*given))
    assert fingerprint(keys) != own


def test_the_drawing_counts_outside_the_limbs_even_if_the_flows_do_not(monkeypatch):
    own, draw = fingerprint({"mode": "exact"}), targets.draw_skeleton_target
    monkeypatch.setattr(targets, "draw_skeleton_target", lambda flow, *rest: draw(2 * flow, *rest))
    assert fingerprint({"mode": "exact"}) != own


def test_settings_that_plan_the_same_steps_are_the_same_training():
    assert fingerprint({"max_steps": 4}) == fingerprint({"max_steps": 4, "epochs": 8})
    assert fingerprint({"max_steps": 4}) == fingerprint({"max_steps": None, "epochs": 2})
    assert fingerprint({"learning_rate": 6e-5}) == fingerprint()


def test_paths_hardware_and_unused_flows_do_not_count():
    here, there = ({"model": f"{n}/my.py:build", "weights": f"{n}.pt", "files": [n]} for n in "ab")
    assert fingerprint(flow=here) == fingerprint(flow=there)
    on_gpu = replace(make_network(), device="A100", precision="bfloat16")
    assert fingerprint(network=on_gpu) == fingerprint()
    assert fingerprint({"mode": "exact"}, flows=OTHER_FLOWS) == fingerprint({"mode": "exact"})


def test_the_stage_and_the_network_import_all_code_that_a_training_runs(tmp_path):
    """Only their imports can count as its code. The settings are there with their values."""
    settings, called = FinetuningSettings(epochs=1), set()
    flow, weights = FlowSettings(model="raft_small"), tmp_path / "raft.pth"
    torch.save(raft_small().state_dict(), weights)
    sys.setprofile(lambda frame, *_: called.add(frame.f_code.co_filename))
    try:
        with open_network(configure_for_training(flow, settings), weights, "cpu", 1) as raft:
            called.clear()
            finetune(SCENE.frames, SCENE.pose, raft, settings, TrainingOptions(), SCENE.true_flows)
    finally:
        sys.setprofile(None)
    ran = {name.removeprefix(f"{SCRIPTS}/") for name in called if name.startswith(str(SCRIPTS))}
    hashed = digest_modules(
        "flowpose.stages.finetune", "flowpose.flow.networks.raft.network"
    ).keys()
    assert ran - hashed == {"flowpose/errors.py"}
    assert {
        "flowpose/paper/training/schedule.py",
        "flowpose/flow/networks/raft/correlation.py",
    } < ran
