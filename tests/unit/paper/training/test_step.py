"""The scale of the loss in float16, and the state that a checkpoint keeps of an optimiser."""

from copy import deepcopy

import numpy as np
import pytest
import torch
from torch import nn

from flowpose.flow.networks.forward_pass import ForwardPass
from flowpose.paper.training.checkpoints import CheckpointFile, TrainingOptions
from flowpose.paper.training.finetuning import StepPlan, train
from flowpose.paper.training.step import Trainer


class HalfPass(ForwardPass):
    """Predicts `gain` times its only weight in each pixel, by way of float16."""

    dtype = np.float32

    def __init__(self, gain, is_float16=True):
        self.model, self.gain, self.is_float16 = nn.Linear(1, 1, bias=False), gain, is_float16
        nn.init.zeros_(self.model.weight)

    def load(self, t):
        return None

    def predict(self, inputs):
        return self.gain * self.model.weight.half().float().expand(1, 2, 1, 1)


def take_steps(forward, n_steps, **options):
    plan = StepPlan(2, [step % 2 for step in range(n_steps)], [2**-20] * n_steps)
    train(forward, plan, np.ones((2, 1, 1, 2), np.float32), "l1", TrainingOptions(**options))
    return forward.model.weight.item() * 2**20


@pytest.mark.parametrize(("is_scaled", "gradient"), [(True, -(2**-30)), (False, 0)])
def test_a_gradient_that_would_underflow_survives_by_the_scale(is_scaled, gradient):
    forward = HalfPass(2**-30, is_scaled)
    Trainer(forward, "l1", 1).step(None, torch.ones(1, 2, 1, 1), 0)
    assert forward.model.weight.grad.item() == gradient


def test_steps_that_overflow_are_skipped_and_are_not_taken_for_a_frozen_network():
    """The gradient is 8, so the scale has to fall from 2^16 to 2^12. Adam moves by its rate."""
    assert take_steps(HalfPass(8), 7) == pytest.approx(3)


def test_a_resumed_training_goes_on_with_its_scale(tmp_path):
    saved, file = [], CheckpointFile(tmp_path / "a.checkpoint", {})
    take_steps(HalfPass(8), 7, save=lambda each: saved.append(deepcopy(each)))
    file.write(saved[0])
    assert file.read().optimizer["scaler"]["scale"] == 2**14
    assert take_steps(HalfPass(8), 7, resume_from=file.read()) == pytest.approx(3)


@pytest.mark.parametrize("first", [True, False])
def test_a_training_resumes_on_a_device_with_another_precision(first):
    saved = []
    take_steps(HalfPass(0.25, first), 4, save=lambda each: saved.append(deepcopy(each)))
    assert take_steps(HalfPass(0.25, not first), 4, resume_from=saved[0]) == pytest.approx(4)


def test_restored_moments_have_the_layout_of_their_weights_and_the_options_stay():
    forward = HalfPass(1)
    forward.model = nn.Conv2d(3, 4, 3, bias=False).to(memory_format=torch.channels_last)
    moments = {name: torch.rand(4, 3, 3, 3) for name in ("exp_avg", "exp_avg_sq")}
    trainer = Trainer(forward, "l1", 1)
    state = {0: {"step": torch.tensor(5.0), **moments}}
    trainer.load_state_dict({"state": state, "scaler": {}, "param_groups": [{"fused": True}]})
    restored = trainer.adam.state[forward.model.weight]
    for name, moment in moments.items():
        assert restored[name].stride() == forward.model.weight.stride() != moment.stride()
        assert torch.equal(restored[name], moment)
    assert not trainer.adam.param_groups[0]["fused"]
