"""What a checkpoint keeps of the optimiser."""

import numpy as np
import torch
from one_convolution import make_network

from flowpose.paper.training.objective import Objective
from flowpose.paper.training.step import Trainer
from flowpose.settings import FinetuningSettings


def test_a_trainer_takes_only_the_moments_from_a_checkpoint():
    trainer = Trainer(
        make_network().make_exact_pass(np.zeros((2, 8, 8, 3), np.uint8)),
        Objective(FinetuningSettings(loss="l1")),
    )
    weights = trainer.adam.param_groups[0]["params"][0]
    moments = {name: torch.rand_like(weights) for name in ("exp_avg", "exp_avg_sq")}
    state = {0: {"step": torch.tensor(5.0), **moments}}
    trainer.load_state_dict({"state": state, "scaler": {}, "param_groups": [{"fused": True}]})
    torch.testing.assert_close(trainer.state_dict()["state"], state, rtol=0, atol=0)
    assert not trainer.adam.param_groups[0]["fused"]
