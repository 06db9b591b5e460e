"""A finetuning that raises its loss gets a warning, and no other does."""

import logging
import re

import numpy as np
import pytest
from guided_scene import make_scene
from one_convolution import make_network

from flowpose.paper.training.checkpoints import CheckpointFile, TrainingOptions, resumable_training
from flowpose.paper.training.finetuning import StepPlan, train
from flowpose.paper.training.objective import Objective
from flowpose.settings import FinetuningSettings

FRAMES = make_scene(7).frames


def run(errors_px, rate, options=None):
    """Train once on each pair, toward the network's own flow plus that pair's error."""
    forward, pairs = make_network().make_exact_pass(FRAMES), list(range(len(errors_px)))
    targets = [flow + error for flow, error in zip(forward.estimate(pairs), errors_px, strict=True)]
    plan = StepPlan(len(pairs), pairs, [rate] * len(pairs))
    return train(
        forward, plan, targets, Objective(FinetuningSettings()), options or TrainingOptions()
    )


def test_the_warning_has_both_losses_and_the_learning_rate(caplog):
    losses = run([0.5] * 6, rate=30)
    (message,) = caplog.messages
    before, after = map(float, re.search(r"from (\S+) to (\S+)", message).groups())
    assert before == 0.5**2 / 2 and after == pytest.approx(losses[0, -3:].mean(), rel=0.01)
    assert re.search(r"\b30\b.*finetuning.learning_rate", message)


def test_a_first_pair_with_a_high_loss_does_not_hide_the_rise(caplog):
    losses = run([1000, *[0.5] * 5], rate=30)
    assert losses[0, -1] < losses[0, 0] and "has raised the loss" in caplog.text


@pytest.mark.parametrize(
    ("errors_px", "rate"),
    [([0.1, 0.1, 0.1, 20, 20, 20], 1e-4), ([0.001] * 6, 0.01)],
    ids=["the last pairs are harder", "the loss starts near 0"],
)
def test_a_harmless_rise_gets_no_warning(caplog, errors_px, rate):
    losses = run(errors_px, rate)
    assert np.mean(losses[0, -3:]) > 100 * losses[0, 0] and not caplog.messages


def test_a_reused_training_warns_again(tmp_path, caplog):
    for _ in range(2):
        with resumable_training(CheckpointFile(tmp_path / "a.checkpoint", {})) as options:
            run([0.5] * 6, 30, options)
    first, reuse, second = caplog.messages
    assert "reusing" in reuse and first == second


def test_the_log_has_each_epochs_loss_and_the_file_of_all_steps(tmp_path, caplog):
    with caplog.at_level(logging.INFO):
        losses = run([1, 2, 3], 1e-4, TrainingOptions(loss_csv=tmp_path / "loss.csv"))
    assert f"loss {losses.mean():.4g}" in caplog.text and str(tmp_path / "loss.csv") in caplog.text
