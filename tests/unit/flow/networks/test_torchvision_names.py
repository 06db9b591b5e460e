"""`weights` takes torchvision's names. Its server is not reached, so its files are stand-ins."""

from pathlib import Path

import numpy as np
import pytest
import torch
from guided_scene import make_scene
from plans import plan, touch
from torchvision.models import get_model_weights
from torchvision.models.optical_flow import raft_small

from flowpose.api.networks import load_estimator
from flowpose.errors import InputError
from flowpose.flow.estimate_flow import estimate_flow
from flowpose.flow.networks.raft.weights import download_raft
from flowpose.settings import FlowSettings
from flowpose.settings.downloads import TORCHVISION_PORTS


@pytest.mark.parametrize("model", ["raft_large", "raft_small"])
def test_the_names_are_those_of_torchvision(model):
    names = FlowSettings(model=model).kind.checkpoint_names
    assert set(names) == {weights.name for weights in get_model_weights(model)}


def test_the_ports_come_from_the_authors_of_raft():
    for name in TORCHVISION_PORTS.values():
        assert "princeton-vl" in get_model_weights("raft_large")[name].meta["recipe"]


def test_the_api_downloads_named_weights_once_and_verifies_them(tmp_path, monkeypatch):
    monkeypatch.setattr(torch.hub, "get_dir", lambda: tmp_path)
    torch.save(raft_small().state_dict(), file := tmp_path / "own.pth")
    requests = []

    def download(url, path, digits, **_):
        requests.append((url.rpartition("/")[2], digits))
        Path(path).write_bytes(file.read_bytes())

    def estimate(weights):
        flow = FlowSettings(model="raft_small", weights=weights, iterations=1)
        with load_estimator(flow, None, "cpu") as estimator:
            return next(estimate_flow(make_scene(2).frames, estimator, backward=False)).flow

    monkeypatch.setattr(torch.hub, "download_url_to_file", download)
    for _ in range(2):
        np.testing.assert_array_equal(estimate("C_T_V2"), estimate(str(file)))
    assert requests == [("raft_small_C_T_V2-01064c6d.pth", "01064c6d")]


def test_a_failed_download_says_where_to_put_the_file(tmp_path, monkeypatch):
    def download(*_, **__):
        raise OSError("no network")

    monkeypatch.setattr(torch.hub, "download_url_to_file", download)
    with pytest.raises(InputError, match=r"C_T_V1: .*raft_large_C_T_V1.*no network.*here\.ckpt"):
        download_raft("raft_large", "C_T_V1", tmp_path / "here.ckpt")


def test_the_workflow_fetches_named_weights_in_a_job_of_its_own(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    touch("a.mp4")
    flow = "results/video/a/flows/raft/flow_0.h5"
    jobs = plan({"videos": "a.mp4", "flows": {"raft": {"weights": "C_T_V1"}}}, [flow])
    (weights,) = (path for path in jobs[flow].inputs if "C_T_V1" in path)
    assert jobs[weights].rule == "fetch_raft"
