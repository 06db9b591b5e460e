"""The API changes nothing in its caller's process."""

import gc
import os
import subprocess
import sys
from pathlib import Path

import pytest
import torch
from guided_scene import make_scene
from torchvision.models.optical_flow import raft_small

from flowpose.flow import estimate_flow as stage
from flowpose.flow.networks.network import open_network
from flowpose.settings import FlowSettings

ROOT = Path(__file__).parents[3]
NETWORK = """
import torch


class Noisy(torch.nn.Conv2d):
    def forward(self, images, next_images):
        from my_gain import GAIN
        from .my_shift import SHIFT

        return GAIN * super().forward(next_images - images) + SHIFT * torch.rand(())


def build():
    return Noisy(3, 2, 1)
"""
PROGRAM = """
import importlib, pkgutil, sys, zipfile
from pathlib import Path

# What other packages change when they are imported is their own affair.
import h5py, pandas, scipy.signal, scipy.stats, torch, torchvision, requests
from process_state import read_state

torch.save(torchvision.models.optical_flow.raft_small().state_dict(), "raft.pth")
zipfile.ZipFile("empty.zip", "w").close()
torch.set_num_threads(3)
c_functions = []
sys.addaudithook(lambda event, values: event == "ctypes.dlsym" and c_functions.append(values[1]))
before = read_state()

import flowpose
from flowpose.io.storage.manifest import unzip
from textured_man import JOINTS, draw_frames, project

for module in pkgutil.walk_packages(flowpose.__path__, "flowpose."):
    importlib.import_module(module.name)
unzip(Path("empty.zip"), Path("empty"))
joints = JOINTS[:3]
clip = flowpose.Clip.from_arrays(
    draw_frames()[:3], joints_3d=joints, keypoints=project(joints), skeleton="metro14", fps=25
)
flowpose.refine_pose(clip, flowpose.steps.estimate_flow(clip))
short = {"cycles": 1, "finetuning": {"epochs": 1}, "refinement": {"steps": 2}}
raft = {"model": "raft_small", "weights": "raft.pth", "iterations": 1, "precision": "int8"}
for flow in (raft, {"model": "mine/my_network.py:build"}):
    flowpose.bootstrap(clip, flow=flow, **short)

after = read_state()
for name in before:
    assert before[name] == after[name], f"{name}: {before[name]} -> {after[name]}"
assert "mallopt" not in c_functions
left = [name for name in sys.modules if name.startswith(("my_", "_user", "openvino_telemetry"))]
assert not left, left
"""


@pytest.mark.slow
def test_imports_and_calls_leave_the_state_of_a_new_process(tmp_path):
    (tmp_path / "mine").mkdir()
    for name, text in {"network": NETWORK, "gain": "GAIN = 2", "shift": "SHIFT = 0.1"}.items():
        (tmp_path / f"mine/my_{name}.py").write_text(text)
    path = os.pathsep.join(str(ROOT / folder) for folder in ("workflow/scripts", "tests/helpers"))
    options = {"cwd": tmp_path, "env": os.environ | {"PYTHONPATH": path}, "text": True}
    run = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, **options)
    assert run.returncode == 0, run.stderr


@pytest.mark.slow
def test_an_interrupted_flow_does_not_set_the_threads_later(monkeypatch):
    """A notebook keeps the traceback, and with it the generators, until the next error."""

    def fail(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr(stage, "add_fb_error", fail)
    threads, flow = torch.get_num_threads(), FlowSettings(model="raft_small", iterations=1)
    with (
        pytest.raises(KeyboardInterrupt) as error,
        open_network(flow, raft_small(), "cpu", threads + 1) as raft,
    ):
        list(stage.estimate_flow(make_scene(5).frames, raft.make_estimator(2)))
    del error
    gc.collect()
    assert torch.get_num_threads() == threads
