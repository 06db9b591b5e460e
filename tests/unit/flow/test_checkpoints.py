"""An interrupted finetuning is resumed with the same numbers, to the last bit."""

import logging
import random

import numpy as np
import pytest
import torch
from guided_scene import make_scene
from torchvision.models.optical_flow import raft_large, raft_small

from flowpose.flow.raft import finetuning
from flowpose.flow.raft.adaptation import finetune_all, finetune_heads
from flowpose.flow.raft.estimation import estimate_flow
from flowpose.flow.raft.finetuning import (
    Checkpoint,
    CheckpointFile,
    FinetuneConfig,
)
from flowpose.flow.raft.weights import move_raft
from flowpose.paper.adapt import adapt

N_PAIRS = 2
SCENE = make_scene(N_PAIRS + 1)
FINGERPRINT = {"threads": 1, "inputs": {"frames.h5": "d1gest"}}
BUILDERS = {"small": raft_small, "large": raft_large}


class InterruptionError(Exception):
    """Stands for a job that is killed."""


def finetune(method, model, config, precision):
    """The losses of a finetuning."""
    if method == "paper":
        return adapt(model, SCENE.frames, SCENE.pose, config, updates=1)[0]
    guide, options = SCENE.make_guide(), {"updates": 1, "precision": precision}
    if method == "heads":
        return finetune_heads(model, guide, config, **options)[0]
    return finetune_all(model, SCENE.frames, guide, config, **options)[0]


def network(device, size="small", precision="exact"):
    torch.manual_seed(0)
    return move_raft(BUILDERS[size]().eval(), device, precision=precision)


class Steps:
    """Counts the steps of finetuning; interrupts the work before one of them."""

    def __init__(self, interrupted=None):
        self.interrupted, self.n, self.is_prepared = interrupted, 0, False

    def __call__(self, order):
        # The first loop prepares the targets, and takes no steps.
        is_training, self.is_prepared = self.is_prepared, True
        return self.counted(order) if is_training else order

    def counted(self, order):
        for n in order:
            if n == self.interrupted:
                raise InterruptionError
            self.n += 1
            yield n


@pytest.mark.parametrize(
    ("method", "precision"),
    [("heads", "exact"), ("heads", "fast"), ("all", "exact"), ("paper", "exact")],
)
def test_a_resumed_run_equals_an_uninterrupted_one(tmp_path, device, method, precision):
    """Interrupted in the second of three epochs."""
    # On a GPU, the gradients of RAFT's lookups are summed in any order.
    tolerance = 0.02 if device.type == "cuda" and method != "heads" else 0

    def run(steps, **options):
        model = network(device, "large", precision)
        losses = finetune(method, model, FinetuneConfig(3, progress=steps, **options), precision)
        flows = estimate_flow(model, SCENE.frames, updates=1, precision=precision)
        return model.state_dict(), losses, np.stack([flow for flow, _ in flows])

    whole = run(Steps())
    file = CheckpointFile(tmp_path / "flow_1.h5", FINGERPRINT)
    with pytest.raises(InterruptionError):
        run(Steps(interrupted=N_PAIRS + 1), save=file.write)
    checkpoint = file.read()
    assert checkpoint.losses.shape == (1, N_PAIRS)
    remaining = Steps()
    resumed = run(remaining, resume_from=checkpoint, save=file.write)
    assert remaining.n == 2 * N_PAIRS
    # The last checkpoint has all epochs, so only the flow remains to be computed.
    last = file.read()
    assert last.losses.shape == (3, N_PAIRS)
    again = run(Steps(interrupted=0), resume_from=last)
    for weights, losses, flow in (resumed, again):
        torch.testing.assert_close(weights, whole[0], rtol=0, atol=tolerance)
        np.testing.assert_allclose(losses, whole[1], rtol=tolerance)
        np.testing.assert_allclose(flow, whole[2], rtol=0, atol=tolerance)


@pytest.fixture
def checkpoint_path(tmp_path):
    """The checkpoint of a network with one parameter."""
    weight = torch.nn.Parameter(torch.linspace(0, 1, 50))
    adam = torch.optim.Adam([weight], fused=True)
    weight.sum().backward()
    adam.step()
    file = CheckpointFile(tmp_path / "flow_1.h5", FINGERPRINT)
    file.write(Checkpoint({"weight": weight.detach()}, adam.state_dict(), torch.rand(2, 3)))
    return file.path


def test_a_checkpoint_with_another_fingerprint_is_ignored(checkpoint_path, caplog):
    assert CheckpointFile(checkpoint_path.with_name("flow_1.h5"), FINGERPRINT).read() is not None
    with caplog.at_level(logging.INFO):
        for other in ({**FINGERPRINT, "threads": 2}, {"threads": 1}, {}):
            assert CheckpointFile(checkpoint_path.with_name("flow_1.h5"), other).read() is None
            assert "was made with other inputs, settings or code" in caplog.messages[-1]


def test_a_damaged_checkpoint_is_never_resumed(checkpoint_path, caplog):
    """A truncated file or a flipped bit either changes nothing, or is rejected and logged."""
    whole = checkpoint_path.read_bytes()
    expected = CheckpointFile(checkpoint_path.with_name("flow_1.h5"), FINGERPRINT).read()
    rng = random.Random(0)
    damaged = [whole[: rng.randrange(len(whole))] for _ in range(20)]
    for offset in [*rng.sample(range(len(whole)), 200), *range(len(whole) - 100, len(whole))]:
        flipped = bytearray(whole)
        flipped[offset] ^= 1 << rng.randrange(8)
        damaged.append(bytes(flipped))
    n_rejected = 0
    for content in damaged:
        checkpoint_path.write_bytes(content)
        caplog.clear()
        checkpoint = CheckpointFile(checkpoint_path.with_name("flow_1.h5"), FINGERPRINT).read()
        if checkpoint is None:
            n_rejected += 1
            assert str(checkpoint_path) in caplog.messages[-1]
        else:
            assert torch.equal(checkpoint.weights["weight"], expected.weights["weight"])
            assert torch.equal(checkpoint.losses, expected.losses)
            assert checkpoint.optimizer["param_groups"] == expected.optimizer["param_groups"]
            for name, value in expected.optimizer["state"][0].items():
                assert torch.equal(checkpoint.optimizer["state"][0][name], value)
    assert n_rejected > 20


def test_code_in_the_file_is_not_run(checkpoint_path, tmp_path, caplog):
    class Evil:
        def __reduce__(self):
            return (tmp_path.joinpath("made").touch, ())

    torch.save({"weights": Evil()}, checkpoint_path)
    assert CheckpointFile(checkpoint_path.with_name("flow_1.h5"), FINGERPRINT).read() is None
    assert not (tmp_path / "made").exists()


@pytest.mark.parametrize("error", [OSError(28, "No space left on device"), RuntimeError("write")])
def test_the_finetuning_continues_if_a_checkpoint_cannot_be_saved(
    checkpoint_path, monkeypatch, caplog, error
):
    file = CheckpointFile(checkpoint_path.with_name("flow_1.h5"), FINGERPRINT)
    checkpoint = file.read()

    def refuse(*_):
        raise error

    monkeypatch.setattr(finetuning.torch, "save", refuse)
    file.write(checkpoint)
    assert "an interruption would lose the epochs so far" in caplog.text
    # The previous checkpoint is still there.
    assert torch.equal(file.read().losses, checkpoint.losses)
    assert list(checkpoint_path.parent.iterdir()) == [checkpoint_path]
