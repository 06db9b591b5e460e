"""The fingerprint changes with all that decides the finetuned weights, and with nothing else."""

import sys
from argparse import Namespace
from copy import deepcopy
from dataclasses import dataclass, replace
from functools import partial

import numpy as np
import pytest
import torch
from guided_scene import make_scene
from one_convolution import OneConvolution, make_network
from torch import nn
from torchvision.models.optical_flow import raft_small

from flowpose.flow.networks.custom_network import CustomNetwork
from flowpose.flow.networks.network import open_network
from flowpose.geometry.frames import CropTransform
from flowpose.paper.finetune import configure_for_training, finetune
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.paper.training.fingerprint import compute_fingerprint
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.types.pose import PaperVariables, Pose
from planning.code_digest import SCRIPTS, digest_modules

SCENE = make_scene(3)


def fingerprint(**changes):
    arguments = {
        "frames": SCENE.frames,
        "header": SCENE.header,
        "pose": SCENE.pose,
        "flows": SCENE.true_flows,
        "network": make_network(),
        "flow_settings": FlowSettings(model="here/my.py:build"),
        "settings": FinetuningSettings(),
    }
    return compute_fingerprint(**arguments | changes)


def change_last_bit(values):
    changed = np.array(values)
    changed.reshape(-1)[-1:].view(np.uint8)[0] ^= 1
    return changed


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


@dataclass
class Options:
    gain: float


@pytest.mark.parametrize(
    "values",
    [
        (0.1, 0.2),
        ((368, 496), (432, 960)),
        ({"detach": True}, {"detach": False}),
        (Namespace(gain=1), Namespace(gain=2)),
        (Options(1), Options(2)),
        ({"a"}, {"b"}),
        (torch.relu, torch.tanh),
        (partial(torch.clamp, max=1), partial(torch.clamp, max=2)),
        (np.zeros(2), np.ones(2)),
        (torch.zeros(2), torch.ones(2)),
        (torch.zeros(2, dtype=torch.bfloat16), torch.zeros(2, dtype=torch.float16)),
        (torch.eye(2).to_sparse(), torch.ones(2, 2).to_sparse()),
        (torch.zeros(0), torch.tensor(False)),
        (nn.ReLU(), nn.Tanh()),
        (nn.BatchNorm2d(2, momentum=0.1), nn.BatchNorm2d(2, momentum=0.5)),
    ],
)
def test_a_networks_attributes_count(values):
    def name(value):
        network = make_network()
        network.model.option = deepcopy(value)
        return fingerprint(network=network)

    first, second = values
    assert name(first) == name(first) != name(second)


def test_the_names_and_the_bits_of_buffers_count_also_in_bfloat16():
    def name(buffer, value):
        network = make_network()
        network.model.register_buffer(buffer, torch.tensor([value], dtype=torch.bfloat16))
        return fingerprint(network=network)

    assert len({name("mean", 1), name("mean", 1), name("mean", 1.01), name("std", 1)}) == 3


def test_extra_state_counts():
    def name(gain):
        class WithGain(OneConvolution):
            def get_extra_state(self):
                return {"gain": gain}

        return fingerprint(network=CustomNetwork(WithGain()))

    assert name(1) == name(1) != name(2)


def test_what_differs_between_processes_does_not_count():
    def name(device):
        network = make_network()
        network.model.others = [object(), lambda: 0, torch.device(device), network.model]
        return fingerprint(network=network)

    assert name("cpu") == name("meta")


def test_each_input_counts_to_the_last_bit():
    keypoints = PaperVariables(keypoints=np.ones((3, 15, 3)))
    others = [
        fingerprint(frames=change_last_bit(SCENE.frames)),
        fingerprint(flows=change_last_bit(SCENE.true_flows)),
        fingerprint(pose=replace(SCENE.pose, joints_2d=change_last_bit(SCENE.pose.joints_2d))),
        fingerprint(pose=replace(SCENE.pose, paper=keypoints)),
        fingerprint(header=replace(SCENE.header, crop=CropTransform((0, 0, 64, 64), (2.0, 2.0)))),
        fingerprint(flow_settings=FlowSettings(model="here/my.py:other")),
        fingerprint(flow_settings=FlowSettings(model="here/my.py:build", iterations=3)),
        fingerprint(flow_settings=FlowSettings(model="here/my.py:build", precision="tf32")),
        fingerprint(settings=FinetuningSettings(epochs=4)),
    ]
    assert len({fingerprint(), *others}) == 1 + len(others)


def test_copies_the_hardware_and_the_folder_of_a_network_do_not_count():
    on_gpu = replace(make_network(), device="A100", precision="bfloat16")
    moved = FlowSettings(model="there/my.py:build", files=["there/config.yaml"])
    copy = deepcopy(SCENE.pose)
    assert fingerprint(network=on_gpu, flow_settings=moved, pose=copy) == fingerprint()


def test_what_a_training_does_not_read_does_not_count():
    """The fingerprint has only the 2D joints. A training of BatchNorm reads no flows."""
    settings = FinetuningSettings(epochs=1, batch_norm="train")
    other = Pose(SCENE.pose.joints_3d + 1, SCENE.pose.root_translation + 1, SCENE.pose.joints_2d)
    names, biases = set(), set()
    for pose, flows in (SCENE.pose, SCENE.true_flows), (other, np.add(SCENE.true_flows, 1)):
        given = {"pose": pose, "flows": flows, "settings": settings}
        names.add(fingerprint(**given | {"flows": None}))
        finetune(SCENE.frames, pose, network := make_network(), settings, TrainingOptions(), flows)
        biases.add(tuple(network.model.bias.tolist()))
    assert len(names) == len(biases) == 1


@pytest.mark.slow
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
    hashed = digest_modules("flowpose.paper.finetune", "flowpose.flow.networks.raft.network").keys()
    # That module filters the log, if an earlier test has installed its filter.
    assert ran - hashed - {"flowpose/_utils/messages.py"} == {"flowpose/errors.py"}
    assert {
        "flowpose/paper/training/schedule.py",
        "flowpose/flow/networks/raft/correlation.py",
    } < ran


@pytest.mark.parametrize(
    ("model", "mode", "default"),
    [("raft_large", "fast", 2.5e-4), ("my.py:build", "fast", 6e-5), ("raft_large", "exact", 1e-5)],
)
def test_a_written_default_is_the_same_training_and_another_seed_is_not(model, mode, default):
    def name(**keys):
        settings = FinetuningSettings(mode=mode, **keys)
        return fingerprint(flow_settings=FlowSettings(model=model), settings=settings)

    assert name() == name(learning_rate=default, seed=0) == name(learning_rate=None)
    assert len({name(), name(learning_rate=2 * default), name(seed=1)}) == 3
