"""An interrupted finetuning is resumed with the same numbers, to the last bit."""

import random
import time
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from unittest.mock import patch

import numpy as np
import pytest
import torch
from guided_scene import make_scene
from malicious_pickle import Command
from one_convolution import OneConvolution, make_network
from torchvision.models.optical_flow import raft_large, raft_small

from flowpose.errors import FlowposeError
from flowpose.flow.networks.custom_network import CustomNetwork
from flowpose.flow.networks.raft.network import RaftNetwork
from flowpose.paper.finetune import finetune
from flowpose.paper.training import checkpoints
from flowpose.paper.training.checkpoints import (
    Checkpoint,
    CheckpointFile,
    DivergenceError,
    TrainingOptions,
    resumable_training,
)
from flowpose.settings import FinetuningSettings

N_PAIRS = 2
SCENE = make_scene(N_PAIRS + 1)


def open_file(folder, device="cpu"):
    return CheckpointFile(folder / "d1gest.checkpoint", {"device": device})


class InterruptionError(Exception):
    """Stands for a job that is killed."""


def run_finetuning(mode, network, options, **keys):
    """Take six steps, with a checkpoint after every second one. Returns the losses."""
    settings = FinetuningSettings(mode=mode, epochs=3, **keys)
    return finetune(SCENE.frames, SCENE.pose, network, settings, options, SCENE.true_flows)


class Steps:
    """Counts the steps of a finetuning, and interrupts the work before one of them."""

    def __init__(self, interrupted=None):
        self.interrupted, self.n = interrupted, 0

    def __call__(self, loop):
        for n in loop:
            # It also loops over the pairs, before its training.
            if loop.stop > N_PAIRS:
                if n == self.interrupted:
                    raise InterruptionError
                self.n += 1
            yield n


def raft_with_batch_norm():
    """The small RAFT has no BatchNorm of its own."""
    model = raft_small()
    model.context_encoder.convnormrelu.append(torch.nn.BatchNorm2d(32))
    return model


@pytest.mark.slow
@pytest.mark.parametrize(
    ("mode", "build", "batch_norm"),
    [
        ("fast", raft_small, "frozen"),
        ("exact", OneConvolution, "train"),
        pytest.param("fast", raft_large, "train", marks=pytest.mark.release),
        pytest.param("exact", raft_large, "train", marks=pytest.mark.release),
        ("exact", raft_with_batch_norm, "train"),
    ],
)
def test_a_resumed_run_equals_an_uninterrupted_one(tmp_path, device, mode, build, batch_norm):
    """Interrupted between the first checkpoint and the second."""
    # On a GPU, the gradients of RAFT's lookups are summed in any order.
    tolerance = 0.02 if device.type == "cuda" else 0

    def run(steps, **options):
        torch.manual_seed(0)
        model = build().eval().to(device)
        options = TrainingOptions(progress=steps, **options)
        network = CustomNetwork(model) if build is OneConvolution else RaftNetwork(model, 1)
        losses = run_finetuning(mode, network, options, batch_norm=batch_norm)
        return model.state_dict(), losses

    whole = run(Steps())
    file = open_file(tmp_path)
    with pytest.raises(InterruptionError):
        run(Steps(interrupted=3), save=file.write)
    checkpoint = file.read()
    assert len(checkpoint.losses) == 2
    remaining = Steps()
    resumed = run(remaining, resume_from=checkpoint, save=file.write)
    assert remaining.n == 4
    # The last checkpoint has all steps, so nothing remains to be trained.
    again = run(Steps(interrupted=0), resume_from=file.read())
    for weights, losses in (resumed, again):
        torch.testing.assert_close(weights, whole[0], rtol=0, atol=tolerance)
        np.testing.assert_allclose(losses, whole[1], rtol=tolerance)


def make_small_gpu(failing_step, fits_with_recomputation=True, error=None):
    """Make a small RAFT with BatchNorm, whose backward pass runs out of memory from a step on."""
    torch.manual_seed(0)
    model, steps = raft_with_batch_norm().eval(), iter(range(99))
    network = RaftNetwork(model, 1)
    forward = network.make_exact_pass(SCENE.frames)
    network.make_exact_pass = lambda *_: forward

    def allocate(_):
        if next(steps) >= failing_step and not (forward.recompute and fits_with_recomputation):
            raise error or torch.OutOfMemoryError("Tried to allocate 9 GiB")

    # The other layers have their gradients by then.
    model.feature_encoder.convnormrelu[0].weight.register_hook(allocate)
    return network


@pytest.mark.slow
def test_after_running_out_of_memory_a_training_goes_on_with_recomputation(tmp_path, caplog):
    def run(failing_step):
        network, file = make_small_gpu(failing_step), open_file(tmp_path / str(failing_step))
        losses = run_finetuning("exact", network, TrainingOptions(save=file.write))
        assert len(file.read().losses) == 6
        return network.model.state_dict(), torch.tensor(losses)

    whole = run(99)
    assert not caplog.messages
    # In the first step, and in the middle of the second epoch.
    for failing_step, kept in (0, 0), (3, 2):
        torch.testing.assert_close(run(failing_step), whole, rtol=0, atol=0)
        assert f"memory; continuing after step {kept} " in caplog.messages[-1]
    # In the second step of a resumed training.
    file, network = open_file(tmp_path), make_small_gpu(1)
    with pytest.raises(InterruptionError):
        options = TrainingOptions(save=file.write, progress=Steps(interrupted=2))
        run_finetuning("exact", make_small_gpu(99), options)
    run_finetuning("exact", network, TrainingOptions(file.read()))
    torch.testing.assert_close(network.model.state_dict(), whole[0], rtol=0, atol=0)


@pytest.mark.slow
def test_only_cudas_own_error_about_memory_leads_to_recomputation():
    full, other = (torch.AcceleratorError(f"CUDA error: {text}") for text in ("out of memory", "?"))
    assert run_finetuning("exact", make_small_gpu(5, error=full), TrainingOptions()).size == 6
    with pytest.raises(torch.AcceleratorError):
        run_finetuning("exact", make_small_gpu(0, error=other), TrainingOptions())


def test_a_training_that_does_not_fit_with_recomputation_either_fails():
    with pytest.raises(torch.OutOfMemoryError):
        run_finetuning("exact", make_small_gpu(0, False), TrainingOptions())


def test_a_checkpoint_resumes_with_other_threads(tmp_path, two_threads, caplog):
    def run(steps):
        with resumable_training(open_file(tmp_path), progress=steps) as options:
            return run_finetuning("fast", make_network(), options)

    with pytest.raises(InterruptionError):
        run(Steps(interrupted=3))
    torch.set_num_threads(1)
    assert run(remaining := Steps()).size == 6 and remaining.n == 4
    assert "step 2" in caplog.text


@pytest.fixture
def finished_path(tmp_path):
    open_file(tmp_path).write(Checkpoint({}, [0.5]))
    return open_file(tmp_path).path


def test_a_finished_checkpoint_is_not_replaced_or_deleted_by_another_job(finished_path, tmp_path):
    content = finished_path.read_bytes()
    with (
        pytest.raises(DivergenceError),
        resumable_training(open_file(tmp_path)) as options,
    ):
        options.save(Checkpoint({}, [0.7], {"state": {}}))
        options.save(Checkpoint({}, [0.7]))
        raise DivergenceError
    assert finished_path.read_bytes() == content


def test_a_read_error_is_not_taken_for_damage(finished_path, tmp_path):
    with patch.object(Path, "read_bytes", side_effect=OSError(5, "Input/output error")):
        with pytest.raises(FlowposeError, match=r"d1gest.checkpoint: .*Input/output"):
            open_file(tmp_path).read()
        open_file(tmp_path).write(Checkpoint({}, [0.7]))
    assert open_file(tmp_path).read().losses == [0.5]


def test_a_damaged_checkpoint_is_trained_again_and_replaced(finished_path, tmp_path):
    finished_path.write_bytes(finished_path.read_bytes()[:-50])
    with resumable_training(open_file(tmp_path)) as options:
        run_finetuning("fast", make_network(), options)
    assert len(open_file(tmp_path).read().losses) == 6


def test_a_finished_checkpoint_keeps_its_hardware(tmp_path):
    open_file(tmp_path, "A100").write(Checkpoint({}, [0.5]))
    file = open_file(tmp_path)
    assert file.read().losses == [0.5] and file.hardware == {"device": "A100"}


def test_a_job_waits_for_another_that_does_the_same_training(tmp_path):
    def find_losses():
        with resumable_training(open_file(tmp_path)) as options:
            return options.resume_from and options.resume_from.losses

    with ThreadPoolExecutor() as pool:
        with resumable_training(open_file(tmp_path)) as options:
            second = pool.submit(find_losses)
            time.sleep(0.2)
            options.save(Checkpoint({}, [0.5]))
        assert second.result() == [0.5]


@pytest.mark.parametrize(
    ("broken", "message"), [("loss", r"loss.*\b2\b.*nan"), ("gradient", r"weights.*\b2\b")]
)
def test_a_training_that_diverges_stops_and_leaves_no_checkpoint(tmp_path, broken, message):
    """It breaks in the second epoch, when there is a checkpoint already."""
    network = make_network()
    bias = network.model.bias

    def break_second_step(steps):
        for step in steps:
            if step == 1 and broken == "loss":
                bias.data.fill_(np.nan)
            elif step == 1:
                bias.register_hook(lambda gradient: gradient * np.nan)
            yield step

    settings = FinetuningSettings(epochs=12)
    with (
        pytest.raises(DivergenceError, match=rf"{message}.*finetuning.learning_rate"),
        resumable_training(open_file(tmp_path), progress=break_second_step) as options,
    ):
        finetune(SCENE.frames[:2], SCENE.pose, network, settings, options, SCENE.true_flows[:1])
    assert not list(tmp_path.glob("[!.]*"))


@pytest.fixture
def checkpoint_path(tmp_path):
    """The checkpoint of a network with one parameter."""
    weight = torch.nn.Parameter(torch.linspace(0, 1, 50))
    adam = torch.optim.Adam([weight], fused=True)
    weight.sum().backward()
    adam.step()
    file = open_file(tmp_path)
    file.write(Checkpoint({"weight": weight.detach()}, [0.5, 0.25], adam.state_dict()))
    return file.path


@pytest.mark.slow
def test_a_damaged_checkpoint_is_never_resumed(checkpoint_path, caplog):
    """A truncated file or a flipped bit either changes nothing, or is rejected and logged."""
    whole = checkpoint_path.read_bytes()
    expected = open_file(checkpoint_path.parent).read()
    rng = random.Random(0)
    damaged = [whole[: rng.randrange(len(whole))] for _ in range(20)]
    for offset in [*rng.sample(range(len(whole)), 200), *range(len(whole) - 100, len(whole))]:
        flipped = bytearray(whole)
        flipped[offset] ^= 1 << rng.randrange(8)
        damaged.append(bytes(flipped))
    # The attributes of a tensor in the archive's directory, which say that it is a folder.
    attributes = whole.rindex(b"PK\x01\x02", 0, whole.rindex(b"/data/0")) + 38
    damaged.append(whole[:attributes] + b"\x10" + whole[attributes + 1 :])
    n_rejected = 0
    for content in damaged:
        checkpoint_path.write_bytes(content)
        caplog.clear()
        checkpoint = open_file(checkpoint_path.parent).read()
        if checkpoint is None:
            n_rejected += 1
            assert str(checkpoint_path) in caplog.messages[-1]
        else:
            assert torch.equal(checkpoint.weights["weight"], expected.weights["weight"])
            assert checkpoint.losses == expected.losses
            assert checkpoint.optimizer["param_groups"] == expected.optimizer["param_groups"]
            for name, value in expected.optimizer["state"][0].items():
                assert torch.equal(checkpoint.optimizer["state"][0][name], value)
    assert n_rejected > 20


def test_code_in_the_file_is_not_run(checkpoint_path, tmp_path, caplog):
    torch.save({"weights": Command(tmp_path / "made")}, checkpoint_path)
    assert open_file(checkpoint_path.parent).read() is None
    assert not (tmp_path / "made").exists()


@pytest.mark.parametrize("error", [OSError(28, "No space left on device"), RuntimeError("write")])
def test_the_finetuning_continues_if_a_checkpoint_cannot_be_saved(
    checkpoint_path, monkeypatch, caplog, error
):
    file = open_file(checkpoint_path.parent)
    checkpoint = file.read()

    def refuse(*_):
        raise error

    monkeypatch.setattr(checkpoints.torch, "save", refuse)
    file.write(checkpoint)
    assert [record.levelname for record in caplog.records] == ["WARNING"]
    # The previous checkpoint is still there.
    assert file.read().losses == checkpoint.losses
    assert list(checkpoint_path.parent.iterdir()) == [checkpoint_path]


def finish(folder, name, wrap=lambda weights: weights):
    """Do what a job does with a training that may have been done before. Returns its result."""
    file, result, weights = open_file(folder), folder / name, {"bias": torch.arange(1e4)}
    if not file.read():
        file.write(Checkpoint(weights, [0.5]))
    torch.save(wrap(weights), result)
    file.share_weights(result)
    return result


def assert_is_whole(folder):
    checkpoint = open_file(folder).read()
    assert checkpoint.losses == [0.5] and checkpoint.weights["bias"].equal(torch.arange(1e4))


@pytest.mark.parametrize("wrap", [lambda weights: weights, lambda weights: {"state_dict": weights}])
def test_finished_weights_are_on_the_disk_once_and_outlive_either_name(tmp_path, wrap):
    result = finish(tmp_path, "a.pt", wrap)
    sizes = {file.stat().st_ino: file.stat().st_size for file in tmp_path.iterdir()}
    assert sum(sizes.values()) < 1.1 * result.stat().st_size
    content = result.read_bytes()
    result.unlink()
    assert_is_whole(tmp_path)
    assert finish(tmp_path, "a.pt", wrap).stat().st_nlink == 2
    (tmp_path / "d1gest.pt").unlink()
    assert result.read_bytes() == content


def test_two_results_of_one_training_keep_their_own_dates(tmp_path):
    assert not finish(tmp_path, "a.pt").samefile(finish(tmp_path, "b.pt"))


def test_weights_that_were_edited_through_the_result_are_not_reused(tmp_path, caplog):
    torch.save({"bias": torch.zeros(10_000)}, finish(tmp_path, "a.pt"))
    assert open_file(tmp_path).read() is None and "changed" in caplog.text
    finish(tmp_path, "a.pt")
    assert_is_whole(tmp_path)


def test_a_disk_without_hard_links_keeps_both_files(tmp_path):
    with patch.object(Path, "hardlink_to", side_effect=PermissionError):
        finish(tmp_path, "a.pt").unlink()
    assert_is_whole(tmp_path)
