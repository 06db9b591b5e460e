"""The fingerprint changes with all that decides the finetuned weights, and with nothing else."""

import sys
from dataclasses import replace

import pytest
import torch
from guided_scene import make_scene
from one_convolution import make_network
from torchvision.models.optical_flow import raft_small

from flowpose.flow.networks.network import open_network
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.stages._fingerprint import compute_fingerprint, identify_estimates
from flowpose.stages.finetune import configure_for_training, finetune
from planning.code_digest import SCRIPTS, digest_modules

SCENE = make_scene(3)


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
    assert compute_fingerprint("a", network) != compute_fingerprint("a", make_network())


def test_the_origin_counts_and_the_hardware_does_not():
    own = compute_fingerprint("a", make_network())
    on_gpu = replace(make_network(), device="A100", precision="bfloat16")
    assert compute_fingerprint("a", on_gpu) == own != compute_fingerprint("b", on_gpu)


def test_estimates_keep_their_name_unless_they_change_by_more_than_rounding(tmp_path):
    def identify(pose_factor, flow_factor):
        pose = replace(SCENE.pose, joints_2d=pose_factor * SCENE.pose.joints_2d)
        return identify_estimates(tmp_path, pose, [flow_factor * SCENE.true_flows[0]])

    (tmp_path / "cut off.json").write_text("[[")
    first = identify(1, 1)
    assert len({first, identify(1.2, 1), identify(1, 1.2)}) == 3
    assert identify(1.01, 0.99) == first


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
