"""RAFT's weights from the fast mode continue a flow, but start none."""

from dataclasses import replace

import pytest
import torch
from guided_scene import make_scene
from one_convolution import OneConvolution
from plans import read_dataset, touch
from textured_man import FOCAL_PX, JOINTS, draw_frames, project
from torchvision.models.optical_flow import raft_small

import flowpose
from flowpose import steps
from flowpose.command.plan import ExtractionPlan
from flowpose.doubts import Doubt, VerdictError
from flowpose.flow.networks.fast_weights import is_marked, mark
from flowpose.flow.networks.raft.network import RaftNetwork
from flowpose.paper.training.fingerprint import compute_fingerprint
from flowpose.settings import ExtractionSettings, FinetuningSettings, FlowSettings

T = 5
FRAMES = draw_frames()[:T]
CHEAP = {"flow": {"iterations": 1}, "finetuning": {"max_steps": 1}}


def make_clip(**keys):
    keys |= {"focal_length": f"{FOCAL_PX} px", "crop": (0, 0, 360, 240), "max_side": 192}
    return flowpose.Clip.from_arrays(FRAMES, 25, JOINTS[:T], project(JOINTS[:T]), **keys)


@pytest.fixture(scope="module")
def clip():
    return make_clip()


@pytest.fixture(scope="module")
def flows(clip):
    return steps.estimate_flow(clip)


@pytest.fixture(scope="module")
def trained(clip, flows):
    return steps.finetune(clip, clip.pose, raft_small(), flows, **CHEAP)


@pytest.fixture(scope="module")
def keys(trained, tmp_path_factory):
    RaftNetwork(trained).save(path := tmp_path_factory.mktemp("fast") / "weights_1.pt")
    return {"model": "raft_small", "weights": str(path), "iterations": 1}


@pytest.mark.slow
def test_the_mark_survives_loading_and_saving_and_torchvision_ignores_it(keys, tmp_path):
    raft_small().load_state_dict(torch.load(keys["weights"]), strict=True)
    raft = steps.load_raft(keys["weights"], "raft_small")
    torch.save({"model": torch.nn.DataParallel(raft).state_dict()}, tmp_path / "again.pt")
    assert is_marked(tmp_path / "again.pt")


def test_the_original_keys_keep_the_weights_and_the_mark(trained, tmp_path, caplog):
    steps.save_raft(trained, path := tmp_path / "original.pth")
    assert is_marked(path) and "original.pth" in caplog.text and "fast mode" in caplog.text
    assert {"module.update_block.gru.convz.bias", "module.cnet.conv2.bias"} < set(torch.load(path))
    again = steps.load_raft(path, "raft_small").state_dict()
    torch.testing.assert_close(again, trained.state_dict(), atol=0, rtol=0)
    with pytest.raises(flowpose.InputError, match="OneConvolution"):
        steps.save_raft(OneConvolution(), path)


@pytest.mark.slow
def test_saving_leads_back_to_the_original_checkpoint(downloads, tmp_path, caplog):
    original = downloads("resources/downloads/raft-sintel/raft-sintel.pth")
    steps.save_raft(steps.load_raft(original), path := tmp_path / "again.pth")
    expected = torch.load(original, map_location="cpu")
    torch.testing.assert_close(torch.load(path), expected, atol=0, rtol=0)
    assert not is_marked(path) and "fast mode" not in caplog.text


@pytest.mark.slow
@pytest.mark.parametrize(
    ("build", "finetuning"),
    [
        (raft_small, "no-steps"),
        (raft_small, {"mode": "exact", "max_steps": 1}),
        (OneConvolution, {"max_steps": 1}),
    ],
)
def test_other_trainings_leave_no_mark(clip, flows, build, finetuning):
    flow = {"iterations": 1} if build is raft_small else {}
    assert not is_marked(
        steps.finetune(clip, clip.pose, build(), flows, flow=flow, finetuning=finetuning)
    )


@pytest.mark.slow
def test_every_flow_from_scratch_is_refused(clip, flows, trained, keys, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    touch("a.mp4")
    config = {"videos": "a.mp4", "flows": {"own": keys}}
    for call in (
        lambda: steps.estimate_flow(clip, flow=keys | {"precision": "int8"}),
        lambda: steps.estimate_flow(clip, trained),
        lambda: steps.adapt_flow(clip, flows, clip.pose, crop_flow=keys),
        lambda: steps.finetune(clip, clip.pose, flow=keys),
        lambda: flowpose.bootstrap(clip, flow=keys),
        lambda: flowpose.video_flow(FRAMES, fps=25, people=0, flow=keys),
        lambda: ExtractionPlan(ExtractionSettings(flow=keys)),
        lambda: read_dataset(config | {"methods": [{"algorithm": "paper", "flow": "own"}]}),
        lambda: read_dataset(config | {"methods": [{"algorithm": "guided", "crop_flow": "own"}]}),
    ):
        with pytest.raises(VerdictError, match=r"(weights_1.pt|network): .*trust.inputs"):
            call()
    methods = [{"algorithm": "paper", "flow": "own"}]
    assert "own" in read_dataset(config | {"methods": methods, "trust_inputs": True}).flows


@pytest.mark.slow
def test_later_cycles_take_the_weights_and_trust_overrides_the_refusal(clip, flows, trained, keys):
    later = steps.estimate_finetuned_flow(clip, trained, flows, **CHEAP)
    assert is_marked(steps.finetune(clip, clip.pose, trained, later, **CHEAP))
    assert not later.doubts
    trusting = make_clip(trust_inputs=True)
    short = {"cycles": 1, "finetuning": "no-steps", "refinement": {"steps": 1}}
    for result in (
        steps.estimate_flow(trusting, flow=keys),
        steps.adapt_flow(trusting, list(flows), trusting.pose, crop_flow=keys),
        flowpose.bootstrap(trusting, flow=keys, **short).flows[1],
        flowpose.video_flow(FRAMES, fps=25, people=0, flow=keys, trust_inputs=True),
    ):
        assert [doubt.kind for doubt in result.doubts] == ["overridden"]


def test_the_mark_does_not_rename_a_checkpoint():
    scene, network = make_scene(3), RaftNetwork(raft_small())
    inputs = scene.frames, scene.header, scene.pose, None, network
    before = compute_fingerprint(*inputs, FlowSettings(), FinetuningSettings())
    mark(network.model)
    assert compute_fingerprint(*inputs, FlowSettings(), FinetuningSettings()) == before


@pytest.mark.slow
@pytest.mark.parametrize(
    "save", [steps.save_raft, lambda x, path: torch.save(x.state_dict(), path)]
)
def test_saved_weights_keep_their_doubts(clip, flows, tmp_path, save):
    doubt = Doubt("reflection", 'the "person" is in a mirror \u2013 {perhaps}')
    pose = replace(clip.pose, doubts=(doubt,))
    save(steps.finetune(clip, pose, raft_small(), flows, **CHEAP), path := tmp_path / "mine.pth")
    keys = {"model": "raft_small", "weights": str(path), "iterations": 1}
    assert doubt in steps.estimate_flow(make_clip(trust_inputs=True), flow=keys).doubts
    loaded = steps.load_raft(path, "raft_small")
    again = steps.finetune(clip, clip.pose, None, flows, **CHEAP | {"flow": keys})
    for network in loaded, again:
        assert doubt in steps.estimate_finetuned_flow(clip, network, flows, **CHEAP).doubts
