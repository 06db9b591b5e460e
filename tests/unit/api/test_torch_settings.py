"""A caller's settings of PyTorch change no result, and the caller keeps them."""

import pkgutil
from contextlib import contextmanager
from copy import deepcopy
from functools import partial
from importlib import import_module

import numpy as np
import pytest
import torch
from one_convolution import OneConvolution
from process_state import read_torch_state
from textured_man import JOINTS, draw_frames, project
from torchvision.models.optical_flow import raft_small

import flowpose
from flowpose._utils.devices import configure_torch

BACKENDS = torch.backends


@contextmanager
def calling(function, *values):
    """Call a function of PyTorch with the first value, and afterwards with the second."""
    function(values[0])
    try:
        yield
    finally:
        function(values[1])


def setting(backend, name, *values):
    return partial(calling, partial(setattr, backend, name), *values)


SETTINGS = {
    "no_grad": torch.no_grad,
    "inference_mode": torch.inference_mode,
    "set_grad_enabled": partial(calling, torch.set_grad_enabled, False, True),
    "autocast": partial(torch.autocast, "cpu"),
    "float64": partial(calling, torch.set_default_dtype, torch.float64, torch.float32),
    "deterministic": partial(calling, torch.use_deterministic_algorithms, True, False),
    "tf32": setting(BACKENDS.cuda.matmul, "fp32_precision", "tf32", "none"),
    "ieee in cuDNN": setting(BACKENDS.cudnn.conv, "fp32_precision", "ieee", "tf32"),
    "bf16 everywhere": setting(BACKENDS, "fp32_precision", "bf16", "none"),
    "allow_tf32": setting(BACKENDS.cuda.matmul, "allow_tf32", True, False),
    "medium": partial(calling, torch.set_float32_matmul_precision, "medium", "highest"),
}


@pytest.fixture(autouse=True)
def default_precision():
    """PyTorch's older switches go back to "ieee", which later tests would inherit."""
    yield
    BACKENDS.cuda.matmul.fp32_precision = BACKENDS.mkldnn.matmul.fp32_precision = "none"


@pytest.fixture(scope="module")
def clip():
    joints, frames = JOINTS[:3], draw_frames()[:3]
    given = {"joints_3d": joints, "keypoints": project(joints), "skeleton": "metro14", "fps": 25}
    return flowpose.Clip.from_arrays(frames, **given)


def bootstrap(clip, network):
    short = {"finetuning": {"epochs": 1}, "refinement": {"steps": 3}}
    flow = {} if isinstance(network, OneConvolution) else {"flow": {"iterations": 1}}
    flows, poses, finetuned = flowpose.bootstrap(clip, network, cycles=1, **short, **flow)
    weights = [value.numpy(force=True) for value in finetuned.parameters()]
    return np.array(flows), poses[-1].joints_3d, weights


@pytest.fixture(
    scope="module", params=[OneConvolution, pytest.param(raft_small, marks=pytest.mark.slow)]
)
def network(request):
    return request.param()


@pytest.fixture(scope="module")
def expected(clip, network):
    return bootstrap(clip, network)


@pytest.mark.release
@pytest.mark.parametrize("name", SETTINGS)
def test_a_cycle_gives_the_same_numbers(clip, network, expected, name):
    with SETTINGS[name]():
        # In inference mode, this copy has tensors that cannot be trained.
        own, before = deepcopy(network), read_torch_state()
        found = bootstrap(clip, own)
        assert read_torch_state() == before
    np.testing.assert_equal(found, expected)


def test_the_default_device_does_not_count(clip, network, expected):
    with torch.device("meta"):
        found = bootstrap(clip, network)
    np.testing.assert_equal(found, expected)


@pytest.mark.parametrize("name", SETTINGS)
@pytest.mark.parametrize("tf32", [False, True])
def test_a_gpu_gets_the_precision_that_is_asked_for(name, tf32):
    with SETTINGS[name]():
        before = read_torch_state()
        with configure_torch(1, tf32=tf32):
            state = read_torch_state()
        assert read_torch_state() == before
    assert state["cudnn.allow_tf32"] == state["matmul.allow_tf32"] == tf32
    assert (state["cudnn.conv"] == "tf32") == (state["cuda.matmul"] == "tf32") == tf32
    assert state["mkldnn.conv"] == state["mkldnn.matmul"] == "none" and not state["deterministic"]


def test_no_module_keeps_a_tensor_from_its_import():
    """The API imports them in its first call, which may be in inference mode."""
    for module in pkgutil.walk_packages(flowpose.__path__, "flowpose."):
        values = vars(import_module(module.name)).values()
        assert not any(map(torch.is_tensor, values)), module.name
