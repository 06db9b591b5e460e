"""A user's own module estimates the flow, and is finetuned."""

import numpy as np
import pytest
import torch
from guided_scene import make_pose, make_scene
from torch import nn

from flowpose.errors import InputError
from flowpose.flow.networks.custom_network import CustomNetwork
from flowpose.flow.networks.network import open_network
from flowpose.flow.networks.weight_files import read_checkpoint, set_weights
from flowpose.paper.finetune import finetune
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.settings import FinetuningSettings, FlowSettings

SCENE = make_scene(shape=(100, 150))
EXACT = FinetuningSettings(mode="exact", epochs=3, learning_rate=1e-2)
SOURCE = """
from torch import nn
from my_width import WIDTH

def build():
    return nn.Conv2d(3, WIDTH, 1)

def build_nothing():
    return {}
"""


class Function(nn.Module):
    """A module that calls a function with a layer of 1 x 1 px, and with the two images."""

    def __init__(self, function):
        super().__init__()
        self.function, self.layer = function, nn.Conv2d(3, 2, 1)

    def forward(self, images, next_images):
        return self.function(self.layer, images, next_images)


def estimate(module, **fields):
    estimator = CustomNetwork(module, name="my.py:build", **fields).make_estimator()
    return estimator.estimate_forward(*SCENE.frames[:2])


def train(module, settings=EXACT):
    network = CustomNetwork(module.eval())
    return finetune(SCENE.frames, SCENE.pose, network, settings, TrainingOptions())


@pytest.mark.parametrize(("stride", "shape"), [(None, (128, 192)), (8, (128, 152))])
def test_a_module_gets_padded_rgb_from_0_to_1_and_its_padding_is_removed(stride, shape):
    def red_and_next_blue(_, images, next_images):
        assert images.shape == next_images.shape == (1, 3, *shape)
        return torch.cat([images[:, :1], next_images[:, 2:]], dim=1)

    module = Function(red_and_next_blue)
    module.stride = stride
    expected = np.stack([SCENE.frames[:-1, ..., 0], SCENE.frames[1:, ..., 2]], axis=-1) / 255
    np.testing.assert_allclose(estimate(module), expected[0], atol=1e-6)
    flows = list(CustomNetwork(module).estimate_exactly(SCENE.frames))
    np.testing.assert_allclose(flows, expected, atol=1e-6)


@pytest.mark.parametrize("mode", ["fast", "exact"])
def test_each_step_trains_on_the_frames_and_the_target_of_its_own_pair(mode):
    """Frame t has the grey level t, and the target of pair t is 10 t."""
    frames = np.uint8(np.arange(5)[:, None, None, None] * np.ones((64, 64, 3)))
    targets, seen = np.float32(10 * frames[:-1, ..., :2]), []

    def record(layer, images, next_images):
        if torch.is_grad_enabled():
            seen.append([round(255 * item.mean().item()) for item in (images, next_images)])
        return layer(images) * 1e-6

    settings = FinetuningSettings(mode=mode, epochs=2, loss="l1", batch_norm="frozen")
    # The skeleton is outside the frames, so it changes no target.
    pose, network = make_pose(5, (64, 1000), (0, 0)), CustomNetwork(Function(record))
    losses = finetune(frames, pose, network, settings, TrainingOptions(), targets)
    in_order = [[0, 1], [1, 2], [2, 3], [3, 4]]
    assert sorted(seen[:4]) == sorted(seen[4:]) == in_order
    assert (seen == 2 * in_order) == (mode == "exact")
    np.testing.assert_allclose(losses, [[0, 10, 20, 30]] * 2, atol=1e-3)


def test_of_a_list_of_flows_the_last_is_the_result():
    module = Function(lambda layer, images, _: [layer(images) * 0, layer(images) * 0 + 2])
    assert (estimate(module) == 2).all()


def test_a_plain_module_runs_once_for_a_pair_and_a_search_finds_the_backward_flow():
    calls, image = [], SCENE.frames[0]
    module = Function(lambda _, images, __: calls.append(1) or torch.full_like(images[:, :2], 2.5))
    estimator = CustomNetwork(module).make_estimator()
    _, backward = estimator.estimate(image, np.roll(image, (3, 3), (0, 1)))
    assert len(calls) == 1
    np.testing.assert_allclose(np.median(backward, (0, 1)), [-3, -3], atol=0.1)


def test_a_module_that_offers_a_start_gets_it_and_takes_fewer_iterations():
    class Recurrent(nn.Module):
        def forward(self, images, next_images, initial_flow=0, iterations=100):
            return torch.zeros_like(images[:, :2]) + initial_flow + iterations

    estimator = CustomNetwork(Recurrent(), iterations=6).make_estimator()
    forward, backward = estimator.estimate(*SCENE.frames[:2])
    assert (forward == 6).all() and (backward == -6 + 2).all()
    start = SCENE.true_flows[0]
    np.testing.assert_array_equal(estimator.estimate_forward(*SCENE.frames[:2], start), start + 4)
    assert (estimate(Recurrent()) == 100).all()


def test_iterations_are_refused_for_a_module_without_them():
    with pytest.raises(InputError, match=r"^flow.iterations: .*my.py:build"):
        estimate(Function(None), iterations=3)


@pytest.mark.parametrize(
    ("function", "problem"),
    [
        (lambda layer, x, _: layer(x)[..., ::4, ::4], r"\(1, 2, 128, 192\).*\(1, 2, 32, 48"),
        (lambda layer, x, _: layer(x).permute(0, 2, 3, 1), r"\(1, 128, 192, 2\)"),
        (lambda layer, x, _: {"flow": layer(x)}, r"\bdict\b"),
        (lambda layer, x, _: layer(x) * np.nan, "150 x 100.*finite"),
    ],
)
@pytest.mark.parametrize("use", [estimate, train])
def test_a_wrong_flow_is_explained(function, problem, use):
    with pytest.raises(InputError, match=f"^flow.model: .*{problem}"):
        use(Function(function))


@pytest.mark.parametrize(
    ("function", "n_trained"),
    [
        (lambda layer, x, _: layer(x), 8),
        (lambda layer, x, _: layer(x).detach(), 0),
        (lambda layer, x, _: layer(x).round(), 0),
    ],
)
def test_a_training_that_reaches_hardly_any_weights_is_refused(function, n_trained):
    module = Function(function)
    module.unused = nn.Parameter(torch.zeros(992))
    with pytest.raises(InputError, match=rf"^flow.model: .*\b{n_trained}\b.*\b1,000\b"):
        train(module)


def test_a_module_without_weights_estimates_but_is_not_trained():
    module = Function(lambda _, images, __: images[:, :2])
    module.layer = None
    assert estimate(module).shape == (100, 150, 2)
    with pytest.raises(InputError, match=r"^flow.model: .*parameters"):
        train(module)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("keys", "adapts"),
    [
        ({"mode": "exact"}, True),
        ({"mode": "exact", "batch_norm": "frozen"}, False),
        ({"mode": "fast"}, False),
        ({"mode": "fast", "batch_norm": "train"}, True),
    ],
)
def test_the_loss_falls_and_batch_norm_adapts_only_where_asked(keys, adapts):
    settings = FinetuningSettings(epochs=3, learning_rate=1e-2, **keys)
    torch.manual_seed(0)
    module = Function(lambda layer, images, _: layer(images))
    norm, dropout = nn.BatchNorm2d(2), nn.Dropout()
    module.layer = nn.Sequential(module.layer, norm, dropout)
    dropout.register_forward_hook(lambda layer, *_: modes.add(layer.training))
    modes = set()
    losses = train(module, settings)
    assert losses[-1].mean() < losses[0].mean() and modes == {False}
    assert bool(norm.running_mean.any()) == adapts and not norm.training


@pytest.fixture
def load(tmp_path):
    """Opens a function of a file that imports another one beside it."""
    (tmp_path / "my.py").write_text(SOURCE)
    (tmp_path / "my_width.py").write_text("WIDTH = 2")

    def load(function="build", weights=None, file="my.py"):
        model = f"{tmp_path}/{file}:{function}"
        settings = FlowSettings(model=model, weights=None, iterations=None, precision="float32")
        with open_network(settings, weights, "cpu", threads=1) as network:
            return network

    return load


def test_a_file_gets_the_modules_beside_it_and_not_those_of_an_earlier_network(load, tmp_path):
    assert load().model.out_channels == 2
    (tmp_path / "other").mkdir()
    (tmp_path / "other" / "my_width.py").write_text("WIDTH = 5")
    for source in (SOURCE, SOURCE.replace("from my_width", "from .my_width")):
        (tmp_path / "other" / "my.py").write_text(source)
        assert load(file="other/my.py").model.out_channels == 5


def test_a_mask_of_infinity_is_no_divergence(tmp_path):
    module = Function(lambda layer, images, _: layer(images))
    module.register_buffer("mask", torch.tensor([0, -np.inf]))
    assert np.isfinite(train(module)).all()


def test_each_job_gets_the_same_random_weights(load):
    first, state = load().model.weight, torch.get_rng_state()
    assert torch.equal(load().model.weight, first) and torch.equal(torch.get_rng_state(), state)
    torch.rand(1)
    assert torch.equal(load().model.weight, first)


def test_saved_weights_load_without_flowpose_and_with_it(load, tmp_path):
    network, own = load(), nn.Conv2d(3, 2, 1)
    network.model.bias.data.fill_(7)
    network.save(tmp_path / "weights_1.pt")
    own.load_state_dict(torch.load(tmp_path / "weights_1.pt"))
    assert (own.bias == 7).all() and (load(weights=tmp_path / "weights_1.pt").model.bias == 7).all()


@pytest.mark.parametrize("damage", ["empty", "cut", "flipped"])
def test_damaged_weights_are_named_with_a_remedy(load, tmp_path, damage):
    network, path = load(), tmp_path / "weights_1.pt"
    network.save(path)
    content = bytearray(path.read_bytes())
    content[content.index(network.model.bias.detach().numpy().tobytes())] ^= 1
    path.write_bytes({"empty": b"", "cut": content[:-100], "flipped": content}[damage])
    with pytest.raises(InputError, match=r"weights_1.pt: damaged.*delete"):
        load(weights=path)


@pytest.mark.parametrize("key", ["state_dict", "model"])
def test_the_checkpoint_of_a_training_script_loads(load, tmp_path, key):
    own = nn.Conv2d(3, 2, 1)
    state = {f"module.{name}": value for name, value in own.state_dict().items()}
    torch.save({"epoch": 3, key: state}, tmp_path / "last.ckpt")
    assert torch.equal(load(weights=tmp_path / "last.ckpt").model.weight, own.weight)


@pytest.mark.parametrize(
    ("content", "problem"),
    [
        (nn.Conv2d(3, 2, 1), r"\bcode\b"),
        (nn.Conv2d(3, 2, 3).state_dict(), r"\b1\b.*\b2\b.*\bweight\b"),
    ],
)
def test_a_wrong_checkpoint_is_explained(load, tmp_path, content, problem):
    torch.save(content, tmp_path / "my.pt")
    with pytest.raises(InputError, match=f"my.pt: .*{problem}"):
        load(weights=tmp_path / "my.pt")


@pytest.mark.parametrize(
    ("function", "problem"), [("make", r":make: .*\bmake\b"), ("build_nothing", r"\bdict\b")]
)
def test_a_wrong_function_is_explained(load, function, problem):
    with pytest.raises(InputError, match=f"^flow.model: .*{problem}"):
        load(function)


@pytest.mark.parametrize("is_file_wrapped", [False, True])
def test_either_the_checkpoint_or_the_network_may_be_wrapped(tmp_path, is_file_wrapped):
    # Both have a prefix of their own, too: "layer.".
    plain, inner = Function(None), Function(None)
    wrapped = nn.ModuleDict({"model": nn.DataParallel(inner)})
    source, target = (wrapped, plain) if is_file_wrapped else (plain, wrapped)
    set_weights(target, source.state_dict(), tmp_path, "mine")
    assert torch.equal(plain.layer.weight, inner.layer.weight)


def test_extra_state_is_saved_and_loaded(tmp_path):
    class WithGain(nn.Conv2d):
        gain = 1

        def get_extra_state(self):
            return {"gain": self.gain}

        def set_extra_state(self, state):
            self.gain = state["gain"]

    saved, loaded, path = WithGain(3, 2, 1), WithGain(3, 2, 1), tmp_path / "weights.pt"
    saved.gain = 2
    CustomNetwork(saved).save(path)
    set_weights(loaded, read_checkpoint(path, "mine"), path, "mine")
    assert loaded.gain == 2


def test_the_name_of_a_users_file_may_have_dots(tmp_path):
    (tmp_path / "my_width.py").write_text("WIDTH = 5")
    (tmp_path / "net_v1.2.py").write_text(SOURCE.replace("from my_width", "from .my_width"))
    settings = FlowSettings(model=f"{tmp_path}/net_v1.2.py:build")
    with open_network(settings, None, "cpu", 1) as network:
        assert network.model.out_channels == 5


def test_a_file_that_switches_gradients_off_on_import_is_still_finetuned(tmp_path):
    (tmp_path / "net.py").write_text(
        "import torch\n"
        "torch.set_grad_enabled(False)\n"
        "class Net(torch.nn.Conv2d):\n"
        "    def forward(self, images, _): return super().forward(images)\n"
        "def build(): return Net(3, 2, 1)\n"
    )
    with open_network(FlowSettings(model=f"{tmp_path}/net.py:build"), None, "cpu", 1) as network:
        losses = finetune(SCENE.frames, SCENE.pose, network, EXACT, TrainingOptions())
    assert losses[-1].mean() != losses[0].mean() and torch.is_grad_enabled()
