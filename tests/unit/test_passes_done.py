"""An interrupted finetuning goes on where it was, with the same numbers to the last bit."""

import logging
import random

import numpy as np
import pytest
import torch
from torchvision.models.optical_flow import raft_large, raft_small

from flowpose.adaptation import finetuning
from flowpose.adaptation.finetuning import (
    Course,
    PassesDone,
    PassesFile,
)
from flowpose.method.adapt import finetune_read_out
from flowpose.method.estimate_flow import estimate_flow
from flowpose.paper.adapt import adapt
from flowpose.pose.pose_file import Pose
from flowpose.raft.checkpoint import place_raft

SIDE, N_FRAMES = 128, 3
N_PAIRS = N_FRAMES - 1
BELONGS_TO = {"threads": 1, "inputs": {"frames.h5": "d1gest"}}
BUILDERS = {"small": raft_small, "large": raft_large}


class InterruptionError(Exception):
    """As a job that is killed."""


@pytest.fixture(scope="module")
def video():
    """Frames, targets of their flow, and a pose."""
    rng = np.random.default_rng(0)
    frames = rng.integers(0, 255, (N_FRAMES, SIDE + 16, SIDE, 3), np.uint8)
    flows = rng.normal(0, 2, (N_FRAMES - 1, SIDE + 16, SIDE, 2)).astype(np.float32)
    joints = rng.uniform(40, 90, (14, 2)) + 2.0 * np.arange(N_FRAMES)[:, None, None]
    pose = Pose(np.zeros((N_FRAMES, 14, 3)), np.zeros((N_FRAMES, 3)), joints.astype(np.float32))
    return frames, flows, pose


def finetune(way, model, video, course, precision="exact"):
    """The losses of a finetuning."""
    frames, flows, pose = video
    if way == "paper":
        return adapt(model, frames, flows, pose, course, pairs=range(N_PAIRS), updates=1)[0]
    return finetune_read_out(model, frames, flows, flows, course, precision=precision)[0]


def network(device, size="small", precision="exact"):
    torch.manual_seed(0)
    return place_raft(BUILDERS[size]().eval(), device, precision=precision)


class Steps:
    """Counts the steps of finetuning; interrupts the work before one of them."""

    def __init__(self, interrupted=None):
        self.interrupted, self.n = interrupted, 0

    def __call__(self, order):
        # The reference's estimates of the flow to draw on are no steps.
        return self.counted(order) if isinstance(order, range) else order

    def counted(self, order):
        for n in order:
            if n == self.interrupted:
                raise InterruptionError
            self.n += 1
            yield n


@pytest.mark.parametrize(
    ("way", "precision"),
    [("read_out", "exact"), ("read_out", "fast"), ("paper", "exact")],
)
def test_going_on_gives_what_no_interruption_gives(tmp_path, video, device, way, precision):
    """Interrupted in the second of three passes."""
    if device.type == "cuda" and way != "read_out":
        pytest.skip("on a GPU the gradient of torchvision's lookups has no fixed order")

    def run(steps, **how):
        model = network(device, "large", precision)
        losses = finetune(way, model, video, Course(3, progress=steps, **how), precision)
        flow, _ = zip(*estimate_flow(model, video[0], updates=1, precision=precision), strict=True)
        return model.state_dict(), losses, np.stack(list(flow))

    whole = run(Steps())
    file = PassesFile(tmp_path / "passes", BELONGS_TO)
    with pytest.raises(InterruptionError):
        run(Steps(interrupted=N_PAIRS + 1), save=file.write)
    start = file.read()
    assert start.losses.shape == (1, N_PAIRS)
    left = Steps()
    resumed = run(left, start=start, save=file.write)
    assert left.n == 2 * N_PAIRS
    # What was kept last is all of it: nothing but the flow is left to be done then.
    last = file.read()
    assert last.losses.shape == (3, N_PAIRS)
    again = run(Steps(interrupted=0), start=last)
    for weights, losses, flow in (resumed, again):
        assert all(torch.equal(value, whole[0][name]) for name, value in weights.items())
        np.testing.assert_array_equal(losses, whole[1])
        np.testing.assert_array_equal(flow, whole[2])


@pytest.fixture
def kept(tmp_path):
    """A file with the passes of a network of one weight."""
    weight = torch.nn.Parameter(torch.linspace(0, 1, 50))
    adam = torch.optim.Adam([weight], fused=True)
    weight.sum().backward()
    adam.step()
    file = PassesFile(tmp_path / "passes", BELONGS_TO)
    file.write(PassesDone({"weight": weight.detach()}, adam.state_dict(), torch.rand(2, 3)))
    return file.path


def test_passes_are_of_use_to_the_same_finetuning_only(kept, caplog):
    assert PassesFile(kept.with_name("passes"), BELONGS_TO).read() is not None
    with caplog.at_level(logging.INFO):
        for other in ({**BELONGS_TO, "threads": 2}, {"threads": 1}, {}):
            assert PassesFile(kept.with_name("passes"), other).read() is None
            assert "was made with other inputs, settings or code" in caplog.messages[-1]


def test_damage_is_never_gone_on_from(kept, caplog):
    """Truncated anywhere, or with any byte flipped: as it was, or not used, and the log says so."""
    whole = kept.read_bytes()
    expected = PassesFile(kept.with_name("passes"), BELONGS_TO).read()
    rng = random.Random(0)
    damaged = [whole[: rng.randrange(len(whole))] for _ in range(20)]
    for place in [*rng.sample(range(len(whole)), 200), *range(len(whole) - 100, len(whole))]:
        flipped = bytearray(whole)
        flipped[place] ^= 1 << rng.randrange(8)
        damaged.append(bytes(flipped))
    refused = 0
    for content in damaged:
        kept.write_bytes(content)
        caplog.clear()
        found = PassesFile(kept.with_name("passes"), BELONGS_TO).read()
        if found is None:
            refused += 1
            assert str(kept) in caplog.messages[-1]
        else:
            assert torch.equal(found.weights["weight"], expected.weights["weight"])
            assert torch.equal(found.losses, expected.losses)
            assert found.adam["param_groups"] == expected.adam["param_groups"]
            for name, value in expected.adam["state"][0].items():
                assert torch.equal(found.adam["state"][0][name], value)
    assert refused > 20


def test_code_in_the_file_is_not_run(kept, tmp_path, caplog):
    class Evil:
        def __reduce__(self):
            return (tmp_path.joinpath("made").touch, ())

    torch.save({"weights": Evil()}, kept)
    assert PassesFile(kept.with_name("passes"), BELONGS_TO).read() is None
    assert not (tmp_path / "made").exists()


@pytest.mark.parametrize("error", [OSError(28, "No space left on device"), RuntimeError("write")])
def test_the_finetuning_continues_if_a_checkpoint_cannot_be_saved(kept, monkeypatch, caplog, error):
    file = PassesFile(kept.with_name("passes"), BELONGS_TO)
    done = file.read()

    def refuse(*_):
        raise error

    monkeypatch.setattr(finetuning.torch, "save", refuse)
    file.write(done)
    assert "an interruption would lose the passes so far" in caplog.text
    # Those of the pass before are still there.
    assert torch.equal(file.read().losses, done.losses)
    assert list(kept.parent.iterdir()) == [kept]
