"""Each architecture of ptlflow trains for two steps, or is refused: `make test-architectures`.

The weights are random. MatchFlow needs an extension for CUDA, so test_ptlflow.py only loads it.
"""

import importlib
import os
import socket

import pytest
import torch
from guided_scene import make_scene

from flowpose.errors import InputError
from flowpose.flow.networks.network import open_network
from flowpose.flow.networks.ptlflow_models import build_model
from flowpose.flow.networks.weight_files import copy_module
from flowpose.paper.finetune import finetune
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.settings import FinetuningSettings, FlowSettings

IS_REQUESTED = "FLOWPOSE_ARCHITECTURES" in os.environ
pytestmark = pytest.mark.skipif(not IS_REQUESTED, reason="left out: make test-architectures")

NAMES = importlib.import_module("ptlflow").get_model_names() if IS_REQUESTED else []
# The reason for each that is refused.
REFUSED = {
    "matchflow": "QuadTreeAttention is not compiled",
    "matchflow_raft": "QuadTreeAttention is not compiled",
    "scv4": "torch_scatter not found",
    "scv8": "torch_scatter not found",
    "separableflow": "Could not import libs.GANet",
    "splatflow": "No module named 'cupy'",
    "streamflow": r"\d+ x \d+ px",
    "waft_dinov3_a2": "thirdparty/dinov3",
    # It downloads its backbone.
    "memfof": "offline",
}
# These need larger frames than the others.
SIDES_PX = {"dicl": 384, "vcn": 384, "vcn_small": 384}


@pytest.fixture(autouse=True)
def offline(monkeypatch, tmp_path):
    def refuse(*_):
        raise OSError("offline")

    monkeypatch.setattr(socket, "getaddrinfo", refuse)
    monkeypatch.setenv("TORCH_HOME", str(tmp_path))


def train_two_steps(name, weights):
    torch.manual_seed(0)
    torch.save({"state_dict": build_model(name).state_dict()}, weights)
    flow = FlowSettings(model=f"ptlflow:{name}", weights=weights)
    scene = make_scene(2, (SIDES_PX.get(name, 128),) * 2)
    settings = FinetuningSettings(max_steps=2, learning_rate=1e-8)
    with open_network(flow, None, "cpu", threads=1) as network:
        weights.unlink()
        # Two iterations reach all weights, and save time.
        network.iterations = 2 if network.takes("iterations") else None
        # Without flows, it first estimates them. That fills the caches of some models.
        losses = finetune(scene.frames, scene.pose, network, settings, TrainingOptions())
    return network.model, losses


@pytest.mark.parametrize("name", NAMES)
def test_it_trains_for_two_steps_or_is_refused_with_the_reason(name, tmp_path):
    if name in REFUSED:
        with pytest.raises(InputError, match=f"ptlflow:{name}: .*{REFUSED[name]}"):
            train_two_steps(name, tmp_path / "weights.ckpt")
        return
    model, losses = train_two_steps(name, tmp_path / "weights.ckpt")
    assert losses.shape == (2, 1)
    # Some have layers for occlusions, and some stop the gradient between their scales.
    trainable = [weights for weights in model.parameters() if weights.requires_grad]
    assert sum(weights.grad is not None for weights in trainable) > 0.4 * len(trainable)
    # The next cycle of the Python API does this.
    copy_module(model)
