"""Training in float16, which runs on the CPU here, although the setting means float32 there."""

from copy import deepcopy

import numpy as np
import pytest
import torch
from guided_scene import make_scene
from torch import nn
from torchvision.models.optical_flow import raft_small

from flowpose.errors import InputError
from flowpose.flow.networks.forward_pass import ForwardPass
from flowpose.flow.networks.network import move_model, open_network
from flowpose.flow.networks.raft.network import RaftNetwork
from flowpose.gpu_check.trial import Trial
from flowpose.paper.training.checkpoints import CheckpointFile, TrainingOptions
from flowpose.paper.training.finetuning import StepPlan, train
from flowpose.paper.training.objective import Objective
from flowpose.settings import FinetuningSettings, FlowSettings

RATE = 2**-20


class HalfPass(ForwardPass):
    """Predicts `gain` times its only weight in each pixel, by way of float16."""

    dtype = np.float32

    def __init__(self, gain, scales_loss=True):
        self.model, self.gain, self.scales_loss = nn.Linear(1, 1, bias=False), gain, scales_loss
        nn.init.zeros_(self.model.weight)

    def load(self, t):
        return None

    def predict(self, inputs):
        return self.gain * self.model.weight.half().float().expand(1, 2, 1, 1)


def take_steps(forward, n_steps, shape=(1, 1), **options):
    """Train in epochs of two steps, and return a copy of each checkpoint."""
    plan, saved = StepPlan(2, [step % 2 for step in range(n_steps)], [RATE] * n_steps), []
    options = TrainingOptions(save=lambda each: saved.append(deepcopy(each)), **options)
    train(
        forward,
        plan,
        np.ones((2, *shape, 2), np.float32),
        Objective(FinetuningSettings(loss="l1")),
        options,
    )
    return saved


def count_updates(forward):
    """With a constant gradient, Adam moves the weight by its learning rate in each step."""
    return round(forward.model.weight.item() / RATE, 3)


def make_raft(precision):
    torch.manual_seed(0)
    model = move_model(raft_small(), torch.device("cpu"), precision=precision)
    return RaftNetwork(model.eval(), 2, precision)


@pytest.mark.parametrize(("scales_loss", "gradient"), [(True, -(2**-30)), (False, 0)])
def test_a_gradient_that_would_underflow_survives_by_the_scale(scales_loss, gradient):
    forward = HalfPass(2**-30, scales_loss)
    if scales_loss:
        take_steps(forward, 1)
    else:
        with pytest.raises(InputError, match="0 of 1 parameters"):
            take_steps(forward, 1)
    assert forward.model.weight.grad.item() == gradient


def test_steps_that_overflow_are_skipped_and_are_not_taken_for_a_frozen_network():
    """The gradient is 8, so the scale has to fall from 2^16 to 2^12."""
    saved = take_steps(forward := HalfPass(8), 7)
    assert [each.optimizer["scaler"]["scale"] for each in saved[:3]] == [2**14, 2**12, 2**12]
    assert saved[1].weights["weight"] == 0 and count_updates(forward) == 3


def test_a_training_of_only_skipped_steps_is_no_result():
    with pytest.raises(InputError, match=r"flow\.precision: .* 4 steps"):
        take_steps(HalfPass(8), 4)


@pytest.mark.parametrize("first", [True, False])
def test_a_training_resumes_on_a_device_with_another_precision(first):
    saved = take_steps(HalfPass(0.25, first), 4)
    take_steps(forward := HalfPass(0.25, not first), 4, resume_from=saved[0])
    assert count_updates(forward) == 4


def test_on_a_cpu_the_setting_means_float32():
    settings = FlowSettings(model="raft_small", precision="float16")
    with open_network(settings, raft_small(), "cpu", 1) as network:
        assert network.hardware == {"device": "cpu", "precision": "float32"}
        assert not network.make_exact_pass(np.zeros((2, 8, 8, 3), np.uint8)).scales_loss


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["exact", "fast"])
def test_raft_has_the_gradient_of_float32(mode):
    scene, outcomes = make_scene(2, (128, 128)), []
    for precision in "float16", "float32":
        raft = make_raft(precision)
        forward = raft.make_exact_pass(scene.frames)
        if mode == "fast":
            forward = raft.make_fast_pass(scene.frames, scene.true_flows)
        assert forward.scales_loss == (precision == "float16")
        outcomes.append(Trial(forward).compute_outcome())
    errors = outcomes[0].compare(outcomes[1])
    assert 0 < errors.flow_px < 0.01 and 0 < errors.gradient < 0.05


@pytest.mark.slow
def test_raft_skips_steps_and_a_resumed_training_equals_a_whole_one(tmp_path):
    frames, file = make_scene(3, (128, 128)).frames, CheckpointFile(tmp_path / "a.checkpoint", {})
    whole, resumed = make_raft("float16"), make_raft("float16")
    weight = whole.model.update_block.flow_head.conv1.weight
    assert weight.is_contiguous(memory_format=torch.channels_last) and not weight.is_contiguous()
    first, second, last = take_steps(whole.make_exact_pass(frames), 6, (128, 128))
    torch.testing.assert_close(first.weights, resumed.model.state_dict(), rtol=0, atol=0)
    n_skipped = 4 - second.optimizer["state"][0]["step"]
    assert 2 <= n_skipped < 4 and second.optimizer["scaler"]["scale"] == 2 ** (16 - n_skipped)

    # A training that began on a CPU has its moments with the channels first.
    for state in second.optimizer["state"].values():
        state.update({name: value.contiguous() for name, value in state.items()})
    file.write(second)
    (again,) = take_steps(resumed.make_exact_pass(frames), 6, (128, 128), resume_from=file.read())
    torch.testing.assert_close(again.weights, last.weights, rtol=0, atol=0)
    assert again.losses == last.losses
