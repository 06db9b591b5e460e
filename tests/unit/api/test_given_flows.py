"""Every public function and class that takes a clip's flows treats them alike."""

import numpy as np
import pytest
import torch
from textured_man import FOCAL_PX, JOINTS, draw_frames, project
from torchvision.models.optical_flow import raft_small

import flowpose
from flowpose import steps
from flowpose.losses import PaperEnergy

T = 6
FRAMES, NETWORK = draw_frames()[:T], raft_small().eval()
CHEAP = {"flow": {"iterations": 1}, "finetuning": "no-steps"}
TAKERS = {
    "refine_pose": flowpose.refine_pose,
    "adapt_flow": lambda clip, flows: steps.adapt_flow(clip, flows, clip.pose),
    "finetune": lambda clip, flows: steps.finetune(clip, clip.pose, NETWORK, flows, **CHEAP),
    "estimate_finetuned_flow": lambda clip, flows: steps.estimate_finetuned_flow(
        clip, NETWORK, flows, **CHEAP
    ),
    "refine_pose_paper": lambda clip, flows: steps.refine_pose_paper(
        clip, flows, refinement={"steps": 1}
    ),
    "evaluate": lambda clip, flows: flowpose.evaluate(clip, clip.pose, flows=flows),
    "evaluate, initial": lambda clip, flows: flowpose.evaluate(
        clip, clip.pose, initial_flows=flows
    ),
    "PaperEnergy": PaperEnergy,
}


def make_clip(frames=FRAMES, crop=(0, 0, 360, 240)):
    keys = {"focal_length": f"{FOCAL_PX} px", "crop": crop, "max_side": 240}
    return flowpose.Clip.from_arrays(frames, 25, JOINTS[:T], project(JOINTS[:T]), **keys)


@pytest.fixture(scope="module")
def clip():
    return make_clip()


@pytest.fixture(scope="module")
def wrong_flows(clip):
    """Wrong flows, by the pattern of their message."""
    own, spoilt = steps.estimate_flow(clip), steps.estimate_flow(clip)
    with_nan = np.asarray(own)
    with_nan[3, 0, 0, 0] = spoilt.source.results[3].flow[0, 0, 0] = np.nan
    return [
        ("not finite", with_nan),
        ("not finite", spoilt),
        (r"\(5, H, W, 2\)", np.asarray(own)[1:]),
        (r"\(5, H, W, 2\)", torch.tensor(np.asarray(own)).permute(0, 3, 1, 2)),
        ("120 x 80 px", np.asarray(own)[:, ::2, ::2]),
        (r"range\(1, 6\)", own[1:]),
        ("another crop", steps.estimate_flow(make_clip(crop=(20, 0, 360, 240)))),
    ]


@pytest.mark.slow
@pytest.mark.parametrize("name", TAKERS)
def test_wrong_flows_are_refused(clip, wrong_flows, name):
    argument = "initial_flows" if "initial" in name else "flows"
    for pattern, flows in wrong_flows:
        with pytest.raises(flowpose.InputError, match=f"^{argument}: .*{pattern}"):
            TAKERS[name](clip, flows)


def test_true_flows_of_other_frames_are_refused(clip, wrong_flows):
    own = steps.estimate_flow(clip)
    for pattern, flows in wrong_flows:
        # A true flow may be unknown at some pixels.
        if pattern != "not finite":
            with pytest.raises(flowpose.InputError, match=f"^true_flows: .*{pattern}"):
                flowpose.evaluate(clip, clip.pose, flows=own, true_flows=flows)


@pytest.mark.slow
@pytest.mark.parametrize("name", TAKERS)
def test_the_flows_of_another_video_get_a_warning(clip, caplog, name):
    backward = steps.estimate_flow(make_clip(FRAMES[::-1]))
    caplog.clear()
    TAKERS[name](clip, backward)
    assert any("flows: the flow does not fit the video" in message for message in caplog.messages)


def test_the_energy_takes_tensors_and_flows_of_the_videos_size(clip):
    whole = flowpose.video_flow(FRAMES, fps=25, people=0, frames={"step": 1})
    residuals = []
    for flows in (
        whole,
        torch.tensor(np.asarray(whole), requires_grad=True),
        steps.estimate_flow(clip),
    ):
        energy = PaperEnergy(clip, flows)
        residuals.append(energy.residuals(energy.initial_joints, energy.initial_camera)["flow"])
    assert torch.equal(residuals[0], residuals[1])
    assert (residuals[0] - residuals[2]).abs().median() < 0.5
