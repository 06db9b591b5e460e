"""What flow jobs ask for lies a little above what their tensors take, as they are counted."""

import weakref

import pytest
import torch
from torch._subclasses.fake_tensor import FakeTensorMode
from torch.nn.functional import smooth_l1_loss
from torch.utils._python_dispatch import TorchDispatchMode
from torch.utils._pytree import tree_leaves
from torchvision.models.optical_flow import raft_large

from flowpose.paper.estimate_flow import torchvision_flow
from flowpose.raft.inference import Encoded, read_out, run_updates
from planning.memory import flow_job_mb


class Memory(TorchDispatchMode):
    """Counts the bytes of the tensors that exist at the same time."""

    def __init__(self):
        super().__init__()
        self.live, self.peak = weakref.WeakKeyDictionary(), 0

    def __torch_dispatch__(self, function, _, arguments=(), options=None):
        outputs = function(*arguments, **(options or {}))
        for tensor in filter(torch.is_tensor, tree_leaves(outputs)):
            self.live[tensor.untyped_storage()] = tensor.untyped_storage().nbytes()
            self.peak = max(self.peak, sum(self.live.values()))
        return outputs


def counted_mb(size, adaptation):
    """Of a training step or of a pair's flow, with tensors that have shapes but no values."""
    training = adaptation == "paper"
    with FakeTensorMode(), torch.set_grad_enabled(training):
        model = raft_large().train(training)
        images = torch.empty(2, 3, *(-(-side // 8) * 8 for side in size))
        with Memory() as memory:
            if training:
                flow = torchvision_flow(model, images, updates=20)
                smooth_l1_loss(flow, torch.zeros_like(flow)).backward()
            else:
                pair = [
                    Encoded(model.feature_encoder(image), model.context_encoder(image))
                    for image in images.split(1)
                ]
                read_out(model, *run_updates(model, *pair, 20, "exact"), "exact")
    return memory.peak / 1e6


@pytest.fixture
def frames(tmp_path):
    """Makes a file of frames of a size, with nothing in them."""

    def make(height, width):
        (tmp_path / "frames.h5").touch()
        (tmp_path / "logs").mkdir(exist_ok=True)
        (tmp_path / "logs" / "frames.size").write_text(f"{width} {height}\n")
        return str(tmp_path / "frames.h5")

    return make


@pytest.mark.parametrize("adaptation", ["none", "paper"])
def test_a_job_asks_for_more_than_its_tensors_take(frames, adaptation):
    size = (1002, 1000)
    asked = flow_job_mb(frames(*size), adaptation, gpu=False)
    # Python, PyTorch, weights and buffers take 600 to 2,000 MB.
    assert asked / 2 - 1000 < counted_mb(size, adaptation) < asked - 600


def test_a_job_on_a_gpu_asks_for_the_same_whatever_its_frames(frames):
    assert flow_job_mb(frames(1002, 1000), "finetune", gpu=True) == 8000


def test_frames_that_are_not_there_yet_are_named(tmp_path):
    """By this Snakemake knows that it has to ask again later."""
    with pytest.raises(FileNotFoundError) as error:
        flow_job_mb(str(tmp_path / "missing.h5"), "finetune", gpu=False)
    assert error.value.filename == str(tmp_path / "missing.h5")
