"""Our Adam takes PyTorch's steps, and a training imports no `torch._dynamo`."""

import subprocess
import sys
from copy import deepcopy

import torch

from flowpose.paper.adam import Adam

WITHOUT_DYNAMO = """
import sys, torch
import flowpose.paper.finetune, flowpose.paper.refine_pose_paper
import flowpose.flow.networks.raft.network
weight = torch.ones(1, requires_grad=True)
weight.sum().backward()
flowpose.paper.adam.Adam([weight]).step(0.1)
assert not [name for name in sys.modules if name.startswith("torch._dynamo")]
assert sys.modules["torchvision.ops.roi_align"].is_compile_supported("cpu")
assert sys.modules["torch._dynamo.utils"].__file__
"""


def test_the_steps_equal_pytorchs_also_after_resuming_from_its_state():
    torch.manual_seed(0)
    ours = [torch.randn(5, dtype=kind, requires_grad=True) for kind in (torch.float, torch.cfloat)]
    ours.insert(0, torch.ones(2, requires_grad=True))
    theirs = deepcopy(ours)
    adam, reference = Adam(ours), torch.optim.Adam(theirs, lr=0.1, foreach=False)
    for step in range(6):
        if step == 3:
            (adam := Adam(ours)).load_state_dict(deepcopy(reference.state_dict()))
        for weights, optimizer in (ours, adam), (theirs, reference):
            optimizer.zero_grad()
            # The first tensor has a gradient only in every second step.
            sum(item.abs().pow(3).sum() for item in weights[step % 2 :]).backward()
        adam.step(0.1)
        reference.step()
        assert all(map(torch.equal, ours, theirs, strict=True))


def test_dynamo_is_imported_only_when_it_is_called():
    subprocess.run([sys.executable, "-c", WITHOUT_DYNAMO], check=True)
