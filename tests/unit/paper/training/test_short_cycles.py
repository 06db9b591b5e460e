"""The paper's fast cycles with RAFT: settled and continued flows, windows, and encoded frames."""

import copy

import numpy as np
import pytest
import torch
from guided_scene import make_scene
from torchvision.models.optical_flow import raft_large, raft_small

from flowpose.flow.estimate_flow import estimate_flow
from flowpose.flow.networks import disk_cache
from flowpose.flow.networks.disk_cache import Cache
from flowpose.flow.networks.raft.estimator import RaftEncoding, RaftEstimator, RaftParts
from flowpose.flow.networks.raft.network import RaftNetwork
from flowpose.flow.networks.raft.training import FastPass
from flowpose.paper.estimate_finetuned_flow import estimate_finetuned_flow
from flowpose.paper.finetune import finetune
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.settings import FinetuningSettings, FlowSettings

SCENE = make_scene(4)
SHAPE = 160, 160  # 400 cells


@pytest.fixture
def model():
    torch.manual_seed(0)
    return raft_small().eval()


def make_estimator(changes_px, iterations=20):
    """A RAFT whose iterations add these to the flow of its cells. Also return an encoded image."""
    changes = iter(changes_px)

    def upsample(flow, _):
        return [8 * flow.transpose(0, 2, 3, 1).repeat(8, 1).repeat(8, 2)]

    def update(hidden_state, flow, _):
        return hidden_state, flow + np.float32(next(changes)) / 8

    parts = RaftParts(print, print, lambda _: [0], lambda *_: [], update, upsample)
    cells = np.zeros((1, 1, 20, 20))
    return RaftEstimator(parts, iterations), RaftEncoding(SHAPE, cells, cells)


def move_cells(n_cells, distance_px):
    change = np.zeros((1, 2, 400))
    change[0, 0, :n_cells] = distance_px
    return change.reshape(1, 2, 20, 20)


@pytest.mark.parametrize(
    ("changes_px", "limit", "expected_px"),
    [
        # A slow motion gets four iterations all the same.
        ([move_cells(400, 0.1)] * 20, 20, 0.4),
        ([move_cells(400, 2)] * 6 + [move_cells(400, 0.9)] * 14, 20, 12.9),
        # A hand may be three of 400 cells, but two are outliers.
        ([move_cells(3, 2)] * 9 + [move_cells(2, 2)] * 11, 20, 20),
        ([move_cells(400, 2)] * 20, 7, 14),
    ],
)
def test_the_iterations_stop_when_the_flow_has_settled(changes_px, limit, expected_px):
    estimator, image = make_estimator(changes_px, limit)
    assert estimator.estimate_forward(image, image)[0, 0, 0] == pytest.approx(expected_px)


def test_a_continued_flow_takes_three_iterations_and_keeps_what_they_hardly_change():
    estimator, image = make_estimator([move_cells(400, 0.03) + move_cells(20, 0.02)] * 20)
    earlier = np.full((*SHAPE, 2), 5, np.float32)
    flow = estimator.continue_flow(image, image, earlier, np.ones(SHAPE, bool))
    np.testing.assert_allclose(flow[:8, :, 0], 5 + 2 / 3 * 0.15, rtol=1e-5)
    np.testing.assert_array_equal(flow[8:], earlier[8:])


def test_a_flow_is_continued_only_near_the_person_but_raft_sees_more():
    """The mask touches 3 x 2 cells. RAFT gets five more on each side, as far as the image reaches.

    The stand-in would fail for a window of any other size.
    """
    estimator, image = make_estimator([np.ones((1, 2, 2 + 3 + 5, 5 + 2 + 5))] * 3)
    earlier, near = np.full((*SHAPE, 2), 5, np.float32), np.zeros(SHAPE, bool)
    assert estimator.continue_flow(image, image, earlier, near) is earlier
    near[20:33, 70:75] = True
    flow = estimator.continue_flow(image, image, earlier, near)
    np.testing.assert_allclose(flow[near], 7)
    np.testing.assert_array_equal(flow[~near], 5)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("inference", "mode", "expected_px"),
    [("fast", "fast", [1, -2, 5]), ("fast", "exact", [0, 0, 0]), ("exact", "fast", [0, 0, 0])],
)
def test_each_pair_continues_its_own_flow_if_all_is_fast(model, inference, mode, expected_px):
    """With a flow head of zeros, the result is the start."""
    for weights in model.update_block.flow_head.parameters():
        weights.data.zero_()
    earlier = [np.full_like(SCENE.true_flows[0], value) for value in (1, -2, 5)]
    settings = FlowSettings(inference=inference), FinetuningSettings(mode=mode)
    found = list(
        estimate_finetuned_flow(
            SCENE.frames, earlier, SCENE.initial, RaftNetwork(model, 4), *settings
        )
    )
    assert [np.unique(result.flow).item() for result in found] == expected_px
    assert all(result.fb_error is None for result in found)


def test_a_step_trains_on_a_window_around_the_skeleton(model):
    """The frames are padded by 2 px at the top, and 3 px on the left."""
    scene = make_scene(2, (252, 250))
    flow = np.indices((252, 250), np.float32).transpose(1, 2, 0) / 100
    target = flow.copy()
    target[102:126, 61:77] = 9
    forward = FastPass(RaftNetwork(model, 20), scene.frames, [flow])
    inputs, part = forward.load_step(0, target)
    assert inputs.window == (slice(8, 21), slice(3, 15))
    np.testing.assert_array_equal(part, target[62:166, 21:117])
    # Without a skeleton, it has the whole frame.
    inputs, whole = forward.load_step(0, flow)
    assert forward.predict(inputs).shape[2:] == whole.shape[:2] == (252, 250)


@pytest.mark.slow
def test_a_step_computes_the_flow_that_the_estimator_continues():
    """Within a window, that holds away from its border."""
    torch.manual_seed(0)
    scene, raft = make_scene(2, (320, 320)), RaftNetwork(raft_large().eval(), 20)
    flows = [np.full((320, 320, 2), [3, -2], np.float32)]
    estimator = raft.make_estimator()
    expected = estimator.run(*map(estimator.encode, scene.frames), 3, flows[0])
    forward, target = FastPass(raft, scene.frames, flows), flows[0].copy()
    target[80:, 104:] = 0
    inputs, _ = forward.load_step(0, target)
    assert inputs.window == (slice(5, 40), slice(8, 40))
    found = forward.predict(inputs)[0].permute(1, 2, 0).detach()
    np.testing.assert_allclose(found[-80:, -80:], expected[-80:, -80:], atol=1e-3)
    # The same window gives the same flow everywhere.
    near = np.zeros((320, 320), bool)
    near[80:, 104:] = True
    continued = estimator.continue_flow(*map(estimator.encode, scene.frames), flows[0], near)
    change = (continued - flows[0])[80:, 104:]
    is_taken = change.any(-1)
    assert is_taken.mean() > 0.5
    expected = found.numpy()[40:, 40:] - [3, -2]
    np.testing.assert_allclose(1.5 * change[is_taken], expected[is_taken], atol=1e-3)


def run_cycle(model, folder, threads=1, **keys):
    """Estimate, finetune, and continue the flow, each with a network of its own, as jobs do."""
    model, settings = copy.deepcopy(model), FinetuningSettings(epochs=2, **keys)
    raft = RaftNetwork(model, 4, cache=folder and Cache(folder, "c0de", SCENE.frames))

    initial = [result.flow for result in estimate_flow(SCENE.frames, raft.make_estimator(threads))]
    finetune(SCENE.frames, SCENE.pose, raft, settings, TrainingOptions(), initial)
    continued = estimate_finetuned_flow(
        SCENE.frames, initial, SCENE.initial, raft, FlowSettings(), settings, threads=threads
    )
    return [initial, [result.flow for result in continued], model.state_dict()]


@pytest.mark.slow
def test_each_frame_is_encoded_once_and_the_results_are_those_without_a_folder(model, tmp_path):
    expected, calls = run_cycle(model, None), []
    for encoder in (model.feature_encoder, model.context_encoder):
        encoder.register_forward_hook(lambda *_: calls.append(1))
    torch.testing.assert_close(run_cycle(model, tmp_path), expected, rtol=0, atol=0)
    assert len(calls) == 2 * len(SCENE.frames)

    # A killed job may leave a part of a file, and a disk may change a bit.
    cut, flipped, empty, *_ = tmp_path.glob("encodings/*.npz")
    cut.write_bytes(cut.read_bytes()[:5000])
    content = bytearray(flipped.read_bytes())
    content[5000] ^= 1
    flipped.write_bytes(content)
    empty.write_bytes(b"")
    torch.testing.assert_close(run_cycle(model, tmp_path), expected, rtol=0, atol=0)
    assert len(calls) == 2 * len(SCENE.frames) + 3


@pytest.mark.release
@pytest.mark.parametrize("batch_norm", ["frozen", "train"])
def test_the_folder_changes_nothing_with_threads_or_batch_norm(tmp_path, two_threads, batch_norm):
    """The flow encodes each frame with one thread. PyTorch would round differently with both."""
    torch.manual_seed(0)
    model = raft_large().eval()
    results = [run_cycle(model, folder, 2, batch_norm=batch_norm) for folder in (None, tmp_path)]
    torch.testing.assert_close(*results, rtol=0, atol=0)


@pytest.mark.parametrize("change", ["weights", "precision", "code"])
def test_other_encoders_do_not_take_these_frames(model, tmp_path, change):
    def encode(cache, precision="float32"):
        estimator = RaftNetwork(model, 1, precision, cache=cache).make_estimator()
        return estimator.encode(SCENE.frames[0]).features.float()

    cache = Cache(tmp_path, "c0de", SCENE.frames)
    earlier = encode(cache, "bfloat16" if change == "precision" else "float32")
    if change == "weights":
        model.feature_encoder.conv.bias.data += 1
    if change == "code":
        model.feature_encoder.register_forward_hook(lambda _, __, features: 2 * features)
        cache = cache._replace(code="edited")
    expected = encode(None)
    assert torch.equal(encode(cache), expected) and not torch.equal(earlier, expected)


@pytest.mark.slow
def test_a_new_sequence_takes_the_place_of_an_old_one(model, tmp_path, monkeypatch):
    """The encodings of a sequence have 1.2 MB."""
    monkeypatch.setattr(disk_cache, "MAX_CACHE_BYTES", 1.5e6)
    calls = []
    model.feature_encoder.register_forward_hook(lambda *_: calls.append(1))
    for frames in (SCENE.frames, 255 - SCENE.frames, 255 - SCENE.frames):
        raft = RaftNetwork(model, 1, cache=Cache(tmp_path, "c0de", frames))
        list(estimate_flow(frames, raft.make_estimator()))
    assert len(calls) == 2 * len(SCENE.frames)
    assert sum(path.stat().st_size for path in tmp_path.rglob("*.npz")) <= 1.5e6
