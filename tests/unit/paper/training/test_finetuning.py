"""Adapting RAFT's flow to a pose, and finetuning a network."""

import copy
import io
import time
import tracemalloc

import numpy as np
import pandas as pd
import psutil
import pytest
import torch
from exact_raft import estimate_flow as estimate_exactly
from guided_scene import make_pose, make_scene
from one_convolution import make_network
from torchvision.models.optical_flow import raft_large, raft_small
from tqdm import tqdm

from flowpose._utils.devices import configure_torch
from flowpose.errors import InputError
from flowpose.estimates.initial_pose import make_empty_estimates
from flowpose.flow.estimate_flow import estimate_flow
from flowpose.flow.networks.disk_cache import Cache
from flowpose.flow.networks.network import request_precision
from flowpose.flow.networks.raft import correlation, parts, training
from flowpose.flow.networks.raft.network import RaftNetwork
from flowpose.flow.networks.raft.torch_estimator import TorchEstimator
from flowpose.flow.networks.raft.weights import load_raft
from flowpose.paper.finetune import configure_for_training, finetune
from flowpose.paper.targets import draw_target
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.paper.training.finetuning import plan_steps
from flowpose.settings import FinetuningSettings, FlowSettings

SCENE = make_scene()


@pytest.fixture
def model(device):
    torch.manual_seed(0)
    return raft_small().eval().to(device)


def run_finetuning(
    model, epochs, *, scene=SCENE, flows=None, iterations=1, options=None, folder=None, **settings
):
    """Train RAFT toward the pose, or without a model one convolution. Returns the losses."""
    flows = scene.true_flows if flows is None else flows
    cache = folder and Cache(folder, "c0de", scene.frames)
    settings = FinetuningSettings(**{"epochs": epochs, "learning_rate": 1e-4} | settings)
    network = RaftNetwork(model, iterations, cache=cache) if model else make_network()
    return finetune(
        scene.frames, scene.pose, network, settings, options or TrainingOptions(), flows
    )


def estimate(model):
    estimator = TorchEstimator(RaftNetwork(model, 4))
    return np.stack([flow for flow, _ in estimate_flow(SCENE.frames, estimator)])


@pytest.mark.slow
def test_the_network_starts_from_the_motion_of_the_pose(model):
    """A flow head of zeros changes nothing. The old flow is 10 px wrong on the person."""
    for parameter in model.update_block.flow_head.parameters():
        parameter.data.zero_()
    scene = make_scene(2, (256, 256), (6, -4))
    guide = scene.make_guide(scene.masks[:1, ..., None] * np.float32([-4, -4]))
    (result,) = guide(TorchEstimator(RaftNetwork(model, 2)))
    np.testing.assert_allclose(result.flow[108, 128], [6, -4], atol=0.1)


@pytest.mark.slow
@pytest.mark.parametrize("mode", [pytest.param("exact", marks=pytest.mark.release), "fast"])
def test_both_modes_learn_the_motion_of_the_pose(downloads, device, mode):
    """The pose moves 1.4 px otherwise than the person in the images."""
    raft = RaftNetwork(load_raft(downloads(FlowSettings().weights)).to(device), 4)
    pose, before = make_pose(3, (128, 128), (4, -3)), estimate(raft.model)
    settings = FinetuningSettings(mode=mode, epochs=8, batch_norm="frozen", limb_width="8 px")
    # As in config/h36m.yaml. On a CPU, this is float32.
    with configure_torch(threads=1, tf32=True):
        finetune(SCENE.frames, pose, raft, settings, TrainingOptions(), before)
    is_drawn = (draw_target(before[0], pose, 0, "8 px") != before[0]).any(-1)
    flows = before[0], estimate(raft.model)[0]
    errors = [np.linalg.norm(flow[is_drawn] - [4, -3], axis=-1).mean() for flow in flows]
    assert errors[1] < 0.75 * errors[0]


def test_a_pose_without_anybody_is_refused():
    nobody, _ = make_empty_estimates(3)
    with pytest.raises(InputError, match=r"^finetuning: .*\bpose\b"):
        finetune(SCENE.frames, nobody, make_network(), FinetuningSettings(), TrainingOptions())


@pytest.mark.parametrize(
    ("precision", "mode", "expected"),
    [
        ("auto", "fast", "auto"),
        ("int8", "fast", "auto"),
        ("auto", "exact", "float32"),
        ("int8", "exact", "float32"),
        ("bfloat16", "exact", "bfloat16"),
    ],
)
def test_auto_is_float32_in_an_exact_inference_or_finetuning(precision, mode, expected):
    trained = configure_for_training(
        FlowSettings(precision=precision), FinetuningSettings(mode=mode)
    )
    estimated = FlowSettings(precision=precision, inference=mode)
    assert request_precision(trained) == request_precision(estimated) == expected


def test_raft_has_its_own_learning_rate(model):
    """The first step of Adam is its learning rate."""
    bias = model.update_block.flow_head.conv2.bias.data.zero_()
    run_finetuning(model, 1, max_steps=1, learning_rate=None)
    assert bias.abs().tolist() == pytest.approx([2.5e-4] * 2, rel=1e-3)


@pytest.mark.slow
def test_the_fast_mode_changes_neither_the_encoders_nor_batch_norm(device):
    """The large RAFT's context encoder has BatchNorm."""
    torch.manual_seed(0)
    model = raft_large().to(device)
    before = copy.deepcopy(model.state_dict())
    run_finetuning(model.train(), 1, iterations=2)
    for name, value in model.state_dict().items():
        assert torch.equal(value, before[name]) == ("encoder" in name), name


@pytest.mark.slow
def test_the_fast_mode_encodes_each_frame_once_and_its_memory_does_not_grow(model, tmp_path):
    """`tracemalloc` sees the encodings, as they are arrays. Those of a frame have 0.3 MB."""
    calls, peaks = [], []
    model.feature_encoder.register_forward_hook(lambda *_: calls.append(1))
    for run, n_frames in enumerate((5, 5, 25)):
        scene = make_scene(n_frames)
        flows = scene.true_flows
        calls.clear()
        tracemalloc.start()
        run_finetuning(model, 2, scene=scene, flows=flows, folder=tmp_path / str(run))
        peaks.append(tracemalloc.get_traced_memory()[1])
        tracemalloc.stop()
        assert len(calls) == len(np.unique(scene.frames, axis=0))
    assert peaks[2] - peaks[1] < 1e6


@pytest.mark.slow
def test_the_result_is_an_ordinary_checkpoint(model, device, tmp_path):
    before = estimate(model)
    run_finetuning(model, 1)
    RaftNetwork(model).save(tmp_path / "weights_1.pt")
    flows = estimate(load_raft(tmp_path / "weights_1.pt", "raft_small").to(device))
    np.testing.assert_allclose(flows, estimate(model), atol=1 / 128)
    assert np.abs(flows - before).mean() > 0.01


@pytest.mark.slow
def test_frames_may_be_smaller_than_raft_accepts(model):
    assert np.isfinite(run_finetuning(model, 1, scene=make_scene(3, (70, 150)))).all()


def test_a_fast_step_has_rafts_flow_and_gradients_in_its_last_iteration(model):
    frames, has_gradient = make_scene(3, (122, 134)).frames[[0, 2, 1]], []
    _, expected = estimate_exactly(model, frames, iterations=3)
    forward = training.FastPass(
        RaftNetwork(model, 6), frames, np.zeros((2, 122, 134, 2), np.float32)
    )
    model.update_block.flow_head.register_forward_hook(
        lambda _, __, change: has_gradient.append(change.requires_grad)
    )
    flow = forward.predict(forward.load(1))[0].permute(1, 2, 0).detach().cpu()
    np.testing.assert_allclose(flow, expected, atol=0.005)
    assert has_gradient == [False, False, True]


@pytest.mark.parametrize(
    ("keys", "rates"),
    [
        ({"mode": "exact"}, [1e-5] * 8),
        ({"mode": "exact", "max_steps": 2}, [1e-5] * 2),
        ({"mode": "exact", "learning_rate": None}, [1e-5] * 8),
        ({}, [6e-5, 4e-5, 2e-5]),
        ({"max_steps": 0}, []),
    ],
)
def test_each_mode_has_its_own_epochs_and_learning_rates(keys, rates):
    """The gradient of the L1 loss is constant, so each step of Adam is its learning rate."""
    network = make_network()
    bias = network.model.bias.data.zero_()
    far = np.full_like(SCENE.true_flows[:1], 100)
    settings = FinetuningSettings(**keys, loss="l1", batch_norm="frozen")
    losses = finetune(SCENE.frames[:2], SCENE.pose, network, settings, TrainingOptions(), far)
    assert len(losses) == len(rates)
    assert bias.tolist() == pytest.approx([sum(rates)] * 2, rel=1e-3)


def test_the_steps_do_not_grow_with_the_video_and_come_from_all_of_it():
    _, order, rates = plan_steps(10_000, FinetuningSettings(learning_rate=1), 0.1)
    assert len(set(order)) == len(rates) == 120
    assert np.histogram(order, 5, (0, 10_000))[0].min() > 15
    assert np.argmax(rates) == 11 and max(rates) == 1 and 0 < rates[-1] < rates[0] < 0.1
    assert len(plan_steps(10_000, FinetuningSettings(mode="exact"), 0.1).order) == 80_000


def test_the_limit_may_end_an_epoch_early(tmp_path):
    saved, csv = [], tmp_path / "loss.csv"
    options = TrainingOptions(save=lambda item: saved.append(copy.deepcopy(item)), loss_csv=csv)
    losses = run_finetuning(None, 3, scene=make_scene(5), options=options, max_steps=6)
    assert np.isfinite(losses).sum(1).tolist() == [4, 2]
    assert [(len(item.losses), bool(item.optimizer)) for item in saved] == [(4, True), (6, False)]
    for row in pd.read_csv(csv).itertuples():
        expected = losses[row.epoch - 1, row.pair]
        assert row.loss == pytest.approx(expected, rel=1e-5)


@pytest.mark.slow
def test_in_bfloat16_the_correlation_and_the_positions_stay_in_float32(model, monkeypatch):
    types, raft = set(), RaftNetwork(model, 5, "bfloat16")

    def look_up(pyramid, positions, radius):
        types.add((pyramid[0].dtype, positions.dtype))
        return correlation.look_up(pyramid, positions, radius)

    monkeypatch.setattr(parts, "look_up", look_up)
    model.update_block.flow_head.register_forward_hook(
        lambda _, __, change: types.add(change.dtype)
    )
    exact = run_finetuning(copy.deepcopy(model), 1, iterations=5)
    types.clear()
    settings = FinetuningSettings(epochs=1, learning_rate=1e-4)
    losses = finetune(SCENE.frames, SCENE.pose, raft, settings, TrainingOptions(), SCENE.true_flows)
    assert types == {(torch.float32, torch.float32), torch.bfloat16}
    np.testing.assert_allclose(losses, exact, rtol=0.05)
    assert all(weights.grad is not None for weights in model.update_block.flow_head.parameters())

    estimator = TorchEstimator(raft)
    image = estimator.encode(SCENE.frames[0])
    assert image.context.dtype == torch.bfloat16
    pyramid = estimator.parts.correlate(image.features, image.features)
    assert {level.dtype for level in pyramid} == {torch.float32}


def test_the_loss_is_in_the_bar_and_in_a_file_that_grows(tmp_path):
    csv, screen, n_lines = tmp_path / "loss.csv", io.StringIO(), []
    options = TrainingOptions(
        save=lambda _: n_lines.append(len(pd.read_csv(csv))),
        progress=lambda steps: tqdm(steps, file=screen),
        loss_csv=csv,
    )
    losses = run_finetuning(None, 2, options=options).ravel()
    table = pd.read_csv(csv)
    assert n_lines == [2, 4] and f"loss={losses[2:].mean():.4g}" in screen.getvalue()
    assert table.iloc[:, :3].to_numpy().tolist() == [[1, 1, 0], [2, 1, 1], [3, 2, 0], [4, 2, 1]]
    np.testing.assert_allclose(table["loss"], losses, rtol=1e-5)


@pytest.mark.slow
def test_only_one_thread_reads_ahead(model, two_threads):
    """Threads of torch's own for it would cost as much as all of the speed gained."""
    process, counted = psutil.Process(), []

    def count(steps):
        for step in steps:
            counted.append(process.num_threads())
            yield step

    for _ in range(2):  # those that compute are there after the first
        # The thread of an earlier run needs a moment to end.
        time.sleep(0.2)
        counted.clear()
        before = process.num_threads()
        run_finetuning(model, 3, options=TrainingOptions(progress=count))
    assert max(counted) <= before + 1
