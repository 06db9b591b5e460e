"""The fingerprint changes with all that decides the finetuned weights, and with nothing else."""

import sys
from dataclasses import replace

import numpy as np
import pytest
import torch
from guided_scene import make_scene
from one_convolution import make_network
from torchvision.models.optical_flow import raft_small

from flowpose.flow.networks.network import open_network
from flowpose.geometry.frames import CropTransform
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
    def identify(header=SCENE.header, flow=SCENE.true_flows[0], **changes):
        return identify_estimates(tmp_path, replace(SCENE.pose, **changes), header, [flow])

    (tmp_path / "cut off.json").write_text("[[")
    first, points = identify(), SCENE.pose.joints_2d
    centre = points.mean((0, 1))
    others = [
        identify(joints_2d=points + 1),
        identify(joints_2d=centre + 1.05 * (points - centre)),
        identify(joints_2d=points + np.array([0.3, -0.3, 0.3])[:, None, None]),
        identify(joints_3d=SCENE.pose.joints_3d + (0, 0, 0.03)),
        identify(header=replace(SCENE.header, crop=CropTransform((2, 0, 128, 128)))),
        identify(flow=1.2 * SCENE.true_flows[0]),
    ]
    assert len({first, *others}) == 7
    assert identify(joints_2d=1.002 * points, flow=0.99 * SCENE.true_flows[0]) == first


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
