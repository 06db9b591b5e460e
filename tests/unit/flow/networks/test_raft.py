from argparse import Namespace
from pathlib import Path
from pickle import UnpicklingError

import cv2
import numpy as np
import pytest
import torch
from exact_raft import estimate_flow as estimate_paper_flow
from malicious_pickle import Command
from torch._subclasses.fake_tensor import FakeTensorMode
from torchvision.models.optical_flow import raft as torchvision_raft
from torchvision.models.optical_flow import raft_large, raft_small

from flowpose.errors import InputError
from flowpose.flow.consistency import add_fb_error
from flowpose.flow.networks.raft import correlation
from flowpose.flow.networks.raft.network import RaftNetwork
from flowpose.flow.networks.raft.parts import split_raft
from flowpose.flow.networks.raft.torch_estimator import TorchEstimator
from flowpose.flow.networks.raft.training import predict_flow
from flowpose.flow.networks.raft.weights import _convert_key, load_raft
from flowpose.flow.networks.tensors import as_images

BUILDERS = {"raft_large": raft_large, "raft_small": raft_small}
MODELS = [pytest.param("raft_large", marks=pytest.mark.slow), "raft_small"]

# One entry of every kind in princeton-vl's raft-things.pth and raft-small.pth. tests/test_golden.py
# loads a whole checkpoint with these names.
KEYS = {
    "module.fnet.conv1.weight": "feature_encoder.convnormrelu.0.weight",
    "module.fnet.layer1.0.conv2.bias": "feature_encoder.layer1.0.convnormrelu2.0.bias",
    "module.fnet.layer2.0.downsample.0.weight": "feature_encoder.layer2.0.downsample.0.weight",
    "module.fnet.conv2.weight": "feature_encoder.conv.weight",
    "module.cnet.norm1.running_mean": "context_encoder.convnormrelu.1.running_mean",
    "module.cnet.layer3.1.norm2.weight": "context_encoder.layer3.1.convnormrelu2.1.weight",
    "module.cnet.layer2.0.downsample.1.bias": "context_encoder.layer2.0.downsample.1.bias",
    "module.cnet.layer2.0.norm3.bias": None,
    "module.cnet.layer2.0.norm4.bias": None,
    "fnet.layer3.0.conv3.weight": "feature_encoder.layer3.0.convnormrelu3.0.weight",
    "update_block.encoder.convc2.bias": "update_block.motion_encoder.convcorr2.0.bias",
    "update_block.encoder.convf1.weight": "update_block.motion_encoder.convflow1.0.weight",
    "update_block.encoder.conv.weight": "update_block.motion_encoder.conv.0.weight",
    "update_block.gru.convz1.weight": "update_block.recurrent_block.convgru1.convz.weight",
    "update_block.gru.convq2.bias": "update_block.recurrent_block.convgru2.convq.bias",
    "update_block.gru.convr.bias": "update_block.recurrent_block.convgru1.convr.bias",
    "update_block.flow_head.conv2.weight": "update_block.flow_head.conv2.weight",
    "update_block.mask.0.weight": "mask_predictor.convrelu.0.weight",
    "update_block.mask.2.bias": "mask_predictor.conv.bias",
}


def random_model(size, device="cpu"):
    torch.manual_seed(0)
    return BUILDERS[size]().eval().to(device)


def assert_same_state(model, other):
    state, expected = model.state_dict(), other.state_dict()
    assert state.keys() == expected.keys()
    assert all(torch.equal(state[key], expected[key]) for key in expected)


@pytest.fixture
def saved(tmp_path):
    """Saves something with torch and returns the path."""

    def save(content):
        torch.save(content, tmp_path / "raft.pth")
        return tmp_path / "raft.pth"

    return save


def test_princeton_names_become_torchvision_names():
    assert {key: _convert_key(key.removeprefix("module.")) for key in KEYS} == KEYS


def test_saved_checkpoints_load(tmp_path):
    model = random_model("raft_small")
    RaftNetwork(model).save(tmp_path / "raft.pt")
    loaded = load_raft(tmp_path / "raft.pt", "raft_small")
    assert_same_state(loaded, model)
    assert not loaded.training
    assert [path.name for path in tmp_path.iterdir()] == ["raft.pt"]


def test_a_missing_checkpoint_is_named(tmp_path):
    with pytest.raises(InputError, match=r"none.pth: .*flow.weights"):
        load_raft(tmp_path / "none.pth", "raft_large")


@pytest.mark.parametrize(
    ("content", "problem"),
    [
        (b"", "empty"),
        (b"no checkpoint", "torch.save"),
        (b"PK\x03\x04 no checkpoint", "BadZipFile"),
    ],
)
def test_a_file_of_something_else_is_named(tmp_path, content, problem):
    (tmp_path / "raft.pth").write_bytes(content)
    with pytest.raises(InputError, match=f"raft.pth: .*{problem}"):
        load_raft(tmp_path / "raft.pth", "raft_large")


@pytest.mark.parametrize("content", [[1, 2], {"state": [torch.zeros(1)]}])
def test_a_checkpoint_of_no_tensors_is_named(saved, content):
    with pytest.raises(InputError, match=r"raft.pth: .*dictionary"):
        load_raft(saved(content), "raft_large")


def test_code_in_a_checkpoint_is_not_run(saved, tmp_path):
    path = saved({"fnet.conv1.weight": Command(tmp_path / "run")})
    with pytest.raises(InputError, match=r"raft.pth: .*\bcode\b"):
        load_raft(path, "raft_large")
    assert not (tmp_path / "run").exists()


@pytest.mark.parametrize(("size", "other"), [tuple(BUILDERS), tuple(BUILDERS)[::-1]])
def test_a_checkpoint_of_the_other_size_is_named(saved, size, other):
    state = random_model(other).state_dict()
    message = rf"raft.pth: .*{size}.*{other}.*flow.model.*{other}"
    with pytest.raises(InputError, match=message):
        load_raft(saved(state), size)


def test_a_checkpoint_of_another_network_is_named(saved):
    with pytest.raises(InputError, match=r"raft.pth: .*raft_small.*\b0\b.*\b106\b"):
        load_raft(saved({"weight": torch.zeros(1)}), "raft_small")


def test_a_checkpoint_with_a_tensor_of_another_shape_is_named(saved):
    state = raft_small().state_dict()
    state["feature_encoder.conv.bias"] = torch.zeros(3)
    with pytest.raises(InputError, match=r"raft.pth: .*raft_small.*\b105\b.*\b106\b"):
        load_raft(saved(state), "raft_small")


def test_weights_that_are_not_finite_are_named(saved):
    state = raft_small().state_dict()
    state["feature_encoder.conv.bias"][0] = torch.nan
    with pytest.raises(InputError, match=r"raft.pth: .*finite"):
        load_raft(saved(state), "raft_small")


def flow_of_pair(model, frames, iterations, precision="float32", initial_flow=None):
    estimator = TorchEstimator(RaftNetwork(model, iterations, precision))
    return estimator.run(*map(estimator.encode, frames), iterations, initial_flow)


def estimate_with_errors(model, frames, iterations, threads=1):
    estimator = TorchEstimator(RaftNetwork(model, iterations), threads)
    both_ways = estimator.map_pairs(lambda _, *pair: estimator.estimate(*pair), frames)
    flows, fb_errors = zip(*(add_fb_error(*both) for both in both_ways), strict=True)
    return list(flows), fb_errors


def estimate_flows(model, frames, iterations):
    return estimate_with_errors(model, frames, iterations)[0]


def random_images(height, width, device, seed=0):
    generator = torch.Generator().manual_seed(seed)
    return torch.rand(2, 3, height, width, generator=generator).to(device) * 2 - 1


@pytest.mark.parametrize("size", MODELS)
def test_flow_is_that_of_torchvision(rng, device, size):
    model = random_model(size, device)
    frames = rng.integers(0, 255, (2, 128, 136, 3), np.uint8)
    images = as_images(torch.as_tensor(frames).permute(0, 3, 1, 2)).to(device)
    with torch.no_grad():
        expected = model(images[:1], images[1:], num_flow_updates=3)[-1][0].permute(1, 2, 0).cpu()
    assert expected.abs().max() > 0.1
    np.testing.assert_allclose(
        flow_of_pair(model, frames, iterations=3), expected, rtol=0, atol=1e-4
    )


@pytest.fixture
def in_float64(monkeypatch):
    """Lets torchvision's RAFT run in float64; it makes coordinates and a square root in float32."""
    grid = torchvision_raft.make_coords_grid
    monkeypatch.setattr(torchvision_raft, "make_coords_grid", lambda *size: grid(*size).double())
    torch.set_default_dtype(torch.float64)
    yield
    torch.set_default_dtype(torch.float32)


def gradients(flow, parameters):
    return torch.autograd.grad(flow.square().mean(), parameters)


def assert_same_gradients(actual, expected):
    # Biases in front of a norm have no true gradient.
    noise = 1e-14 * sum(gradient.norm() for gradient in expected)
    for gradient, expected_gradient in zip(actual, expected, strict=True):
        assert (gradient - expected_gradient).norm() <= 1e-10 * expected_gradient.norm() + noise


@pytest.mark.slow
@pytest.mark.parametrize("size", MODELS)
def test_every_weight_has_the_gradient_of_torchvision(in_float64, monkeypatch, device, size):
    """Pooling drops a row and a column of the 17 x 19 cells, and the last chunk is short."""
    monkeypatch.setattr(correlation, "_CELLS_AT_ONCE", 100)
    model = random_model(size, device).double().train()
    images = random_images(136, 152, device).double()
    weights = list(model.parameters())
    expected = model(images[:1], images[1:], num_flow_updates=3)[-1]
    expected_gradients = gradients(expected, weights)
    for recompute in False, True:
        flow = predict_flow(model, images, iterations=3, recompute=recompute)
        torch.testing.assert_close(flow, expected, rtol=0, atol=1e-10)
        assert_same_gradients(gradients(flow, weights), expected_gradients)


def test_lookups_have_the_gradients_of_plain_autograd_also_outside_the_image_and_twice(device):
    generator = torch.Generator().manual_seed(0)
    features, positions, weights = (
        torch.randn(shape, generator=generator, dtype=torch.float64).to(device)
        for shape in [(2, 5, 25, 21), (3, 1, 2, 25, 21), (3, 1, 4 * 9, 25, 21)]
    )
    features, positions = features.requires_grad_(), 10 + 15 * positions
    plain = correlation.build_correlation_pyramid(*features.split(1))
    expected = torch.stack([correlation.look_up(plain, each, 1) for each in positions])
    pyramid = correlation.TrainablePyramid(features, 1, len(positions))
    found = torch.stack([pyramid.look_up(each) for each in positions])
    assert torch.equal(found, expected) and 0.1 < (found == 0).double().mean() < 0.9
    for to_result in (weights, weights.flip(0)):
        both = (
            torch.autograd.grad(result, features, to_result, retain_graph=True)
            for result in (found, expected)
        )
        torch.testing.assert_close(*both, rtol=0, atol=1e-12)


@pytest.mark.slow
def test_bfloat16_is_near_float32(frames, device):
    model = random_model("raft_large", device)
    exact, fast = (
        flow_of_pair(model, frames[:2], 2, precision) for precision in ("float32", "bfloat16")
    )
    assert fast.dtype == np.float32
    assert 0 < np.abs(fast - exact).mean() < 0.02 * np.abs(exact).mean()


@pytest.mark.slow
@pytest.mark.parametrize(
    ("height", "width", "pad"),
    [(131, 138, (3, 3, 2, 3)), (40, 136, (0, 0, 44, 44))],
)
def test_frames_are_padded_on_both_sides_and_the_flow_is_cropped(rng, device, height, width, pad):
    """To multiples of 8 and at least 128; the odd pixel goes right and below."""
    model = random_model("raft_small", device)
    frames = rng.integers(0, 255, (2, height, width, 3), np.uint8)
    left, right, above, below = pad
    padded = np.pad(frames, ((0, 0), (above, below), (left, right), (0, 0)), mode="edge")
    assert not padded.shape[1] % 8
    assert not padded.shape[2] % 8
    (flow,) = estimate_flows(model, frames, iterations=1)
    (expected,) = estimate_flows(model, padded, iterations=1)
    inner = expected[above : above + height, left : left + width]
    np.testing.assert_allclose(flow, inner, rtol=0, atol=1e-5)


@pytest.fixture
def frames(rng):
    return rng.integers(0, 255, (3, 128, 128, 3), np.uint8)


@pytest.mark.slow
def test_flow_is_estimated_for_every_pair_in_order(frames, device):
    model = random_model("raft_small", device)
    flows = list(estimate_flows(model, frames, iterations=2))
    assert len(flows) == 2
    images = as_images(torch.as_tensor(frames).permute(0, 3, 1, 2))[:, None].to(device)
    for t, flow in enumerate(flows):
        with torch.no_grad():
            expected = model(images[t], images[t + 1], num_flow_updates=2)[-1][0].cpu()
        assert flow.dtype == np.float32
        np.testing.assert_allclose(flow, expected.permute(1, 2, 0), atol=1e-4)


@pytest.mark.slow
@pytest.mark.parametrize(("train_mode", "batches"), [(False, 0), (True, 2)])
def test_the_paper_mode_lets_batch_norm_learn_only_in_training(frames, device, train_mode, batches):
    model = random_model("raft_large", device)
    plain = list(estimate_flows(model, frames, iterations=1))
    flows = list(estimate_paper_flow(model.train(train_mode), frames, iterations=1))
    assert np.allclose(flows, plain, atol=1e-4) != train_mode
    batch_counts = {v.item() for k, v in model.named_buffers() if k.endswith("batches_tracked")}
    assert batch_counts == {batches}


def test_frames_become_images_from_minus_one_to_one():
    frame = np.zeros((2, 3, 3), np.uint8)
    frame[0, 1] = 255, 0, 51
    image = as_images(torch.as_tensor(frame).permute(2, 0, 1)[None])
    assert image.shape == (1, 3, 2, 3)
    torch.testing.assert_close(image[0, :, 0, 1], torch.tensor([1.0, -1.0, -0.6]))


@pytest.mark.slow
@pytest.mark.skipif(not torch.backends.cuda.is_built(), reason="this PyTorch has no CUDA to fake")
@pytest.mark.parametrize("precision", ["float32", "bfloat16"])
def test_flow_is_computed_on_the_device_of_the_model(monkeypatch, precision):
    """Fake tensors know their device, and refuse to be mixed: no GPU is needed to see that."""
    # bfloat16 asks for a real GPU.
    monkeypatch.setattr(torch.cuda.amp.common, "amp_definitely_not_available", lambda: False)
    monkeypatch.setattr(torch.cuda, "is_bf16_supported", lambda: True)
    # Nor has cuDNN's way to sample a grid a fake.
    with FakeTensorMode(), torch.backends.cudnn.flags(enabled=False), torch.no_grad():
        with torch.device("cuda"):
            model, frame = raft_large().eval(), torch.empty(1, 128, 136, 3, dtype=torch.uint8)
            flow = torch.zeros(1, 2, 16, 17)
        parts = split_raft(model)
        with torch.autocast("cuda", torch.bfloat16, enabled=precision == "bfloat16"):
            features = parts.encode_features(frame)[0].float()
            hidden_state, *terms = parts.prepare(*parts.encode_context(frame))
            pyramid = [level.float() for level in parts.correlate(features, features)]
            hidden_state, flow = parts.update(hidden_state, flow, flow, *pyramid, *terms)
            (flow,) = parts.upsample(flow, hidden_state)
    assert (flow.device.type, flow.dtype, flow.shape) == ("cuda", torch.float32, (1, 128, 136, 2))


def test_the_flow_comes_with_its_forward_backward_error(frames, device):
    """It is compared with one from OpenCV, whose backward flow is estimated separately."""
    model = random_model("raft_small", device)
    (flow, _), fb_errors = estimate_with_errors(model, frames, iterations=2)
    assert np.shape(fb_errors) == (2, 16, 16)
    backward = flow_of_pair(model, frames[[1, 0]], iterations=2, initial_flow=-flow)
    y, x = np.mgrid[:128, :128].astype(np.float32)
    ends = x + flow[..., 0], y + flow[..., 1]
    backward = cv2.remap(backward, *ends, cv2.INTER_LINEAR, borderMode=cv2.BORDER_REPLICATE)
    expected = np.linalg.norm(flow + backward, axis=-1).reshape(16, 8, 16, 8).mean((1, 3))
    # OpenCV rounds the positions between pixels to 1/32.
    np.testing.assert_allclose(fb_errors[0], expected, rtol=0.02, atol=0.02)


@pytest.mark.slow
@pytest.mark.usefixtures("two_threads")
def test_flows_of_pairs_at_the_same_time_agree_with_those_one_after_the_other(frames):
    model = random_model("raft_large", "cpu")
    expected, actual = (estimate_with_errors(model, frames, 4, threads) for threads in (1, 2))
    for fields, others in zip(actual, expected, strict=True):
        for field, other in zip(fields, others, strict=True):
            np.testing.assert_allclose(field, other, atol=1e-4)


@pytest.mark.usefixtures("two_threads")
@pytest.mark.parametrize(("side", "is_parallel"), [(128, True), (1000, False)])
def test_only_pairs_of_small_frames_are_computed_at_the_same_time(side, is_parallel):
    """Large ones would need too much memory. Afterwards, the number of threads is as before."""
    estimator = TorchEstimator(RaftNetwork(random_model("raft_small"), 1), threads=2)
    with estimator._share_threads(side**2) as n_pairs:
        assert n_pairs == (2 if is_parallel else 1)
        assert torch.get_num_threads() == (1 if is_parallel else 2)
    assert torch.get_num_threads() == 2


@pytest.mark.slow
@pytest.mark.parametrize("prefix", ["", "_orig_mod.", "model.", "net.flow._orig_mod.module."])
def test_a_training_scripts_checkpoint_loads_from_inside_any_wrapper(saved, prefix):
    model = random_model("raft_small")
    state = {prefix + name: value for name, value in model.state_dict().items()}
    options = Namespace(lr=2e-5, output_dir=Path("runs"))
    content = {"model": state, "args": options, "best_epe": np.float64(1.5)}
    assert_same_state(load_raft(saved(content), "raft_small"), model)
    # Other code in the process still cannot load such objects.
    with pytest.raises(UnpicklingError, match="Namespace"):
        torch.load(saved(options), weights_only=True)


def test_a_layer_may_have_been_compiled_alone(saved):
    model = random_model("raft_small")
    state = model.state_dict().items()
    state = {name.replace("update_block.", "update_block._orig_mod."): x for name, x in state}
    assert_same_state(load_raft(saved(state), "raft_small"), model)


def test_of_two_networks_in_one_wrapper_neither_is_chosen(saved):
    both = torch.nn.ModuleDict({"student": raft_small(), "teacher": raft_small()})
    with pytest.raises(InputError, match=r"raft.pth: .*raft_small"):
        load_raft(saved(both.state_dict()), "raft_small")


def test_code_among_a_training_scripts_options_is_named_and_not_run(saved, tmp_path):
    options = Namespace(hook=Command(tmp_path / "run"))
    with pytest.raises(InputError, match=r"raft.pth: .*\bcode\b.* calls \w+\.\w+"):
        load_raft(saved({"model": raft_small().state_dict(), "args": options}), "raft_small")
    assert not (tmp_path / "run").exists()


def test_a_gpu_samples_many_cells_in_batches_that_cudnn_takes(monkeypatch):
    class OnGpu(torch.Tensor):
        is_cpu = False

    def sample_as_cudnn(maps, grid, **options):
        assert len(maps) <= 100
        return torch.nn.functional.grid_sample(maps, grid, **options)

    torch.manual_seed(0)
    pyramid = correlation.build_correlation_pyramid(*torch.randn(2, 1, 4, 16, 17))
    positions = 16 * torch.rand(1, 2, 16, 17)
    expected = correlation.look_up(pyramid, positions, 2)
    monkeypatch.setattr(correlation, "_MAX_GPU_BATCH", 100)
    monkeypatch.setattr(correlation, "grid_sample", sample_as_cudnn)
    found = correlation.look_up([maps.as_subclass(OnGpu) for maps in pyramid], positions, 2)
    assert torch.equal(found, expected)
