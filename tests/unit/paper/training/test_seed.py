"""A finetuning's seed governs its order of pairs, and all that a user's network draws."""

import random
from copy import deepcopy

import numpy as np
import pytest
import torch
from guided_scene import make_scene
from one_convolution import OneConvolution

from flowpose.flow.networks.custom_network import CustomNetwork
from flowpose.flow.networks.network import open_network
from flowpose.paper.finetune import finetune
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.paper.training.finetuning import plan_steps
from flowpose.settings import FinetuningSettings, FlowSettings

SCENE = make_scene(3)
DRAWS = {"torch": lambda: torch.rand(()), "numpy": np.random.rand, "python": random.random}


class Noisy(OneConvolution):
    def __init__(self, draw):
        super().__init__()
        self.draw, self.drawn = draw, []

    def forward(self, images, next_images):
        noise = self.draw()
        if torch.is_grad_enabled():
            self.drawn.append(float(noise))
        return super().forward(images, next_images) + noise


def train(draw, seed, **options):
    settings, model = FinetuningSettings(mode="exact", epochs=2, seed=seed), Noisy(draw)
    network, options = CustomNetwork(model), TrainingOptions(**options)
    return finetune(SCENE.frames, SCENE.pose, network, settings, options), model.drawn


def test_the_seed_shuffles_only_the_fast_mode():
    def order(**keys):
        return plan_steps(9, FinetuningSettings(epochs=1, **keys), 1).order

    assert order() == [4, 5, 2, 6, 3, 8, 7, 0, 1] != order(seed=1)
    assert order(mode="exact", seed=1) == list(range(9))


@pytest.mark.slow
@pytest.mark.parametrize("draw", DRAWS.values(), ids=DRAWS)
def test_a_network_draws_by_the_seed_also_after_an_interruption(draw):
    saved = []
    losses, drawn = train(draw, 1, save=lambda checkpoint: saved.append(deepcopy(checkpoint)))
    assert len({*drawn, *train(draw, 2)[1]}) == 8
    np.testing.assert_array_equal(train(draw, 1)[0], losses)
    np.testing.assert_array_equal(train(draw, 1, resume_from=saved[0])[0], losses)


def test_the_callers_generators_are_left_alone():
    network, states = CustomNetwork(Noisy(lambda: sum(draw() for draw in DRAWS.values()))), []
    for max_steps in 0, 2:
        for seed in torch.manual_seed, np.random.seed, random.seed:
            seed(5)
        if max_steps:
            settings = FinetuningSettings(max_steps=max_steps)
            finetune(SCENE.frames, SCENE.pose, network, settings, TrainingOptions())
        states.append([float(draw()) for draw in DRAWS.values()])
    assert states[0] == states[1]


def test_the_seed_chooses_the_weights_that_no_checkpoint_sets(tmp_path):
    (file := tmp_path / "my.py").write_text("import torch\nbuild = lambda: torch.nn.Linear(1, 1)")

    def build(**seed):
        with open_network(FlowSettings(model=f"{file}:build"), None, "cpu", 1, **seed) as network:
            return network.model.weight.item()

    torch.manual_seed(0)
    assert torch.nn.Linear(1, 1).weight.item() == build() != build(seed=1) == build(seed=1)
