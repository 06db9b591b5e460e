"""The paper's energy as a public loss: windows of frames, and networks that learn from it."""

from dataclasses import replace

import numpy as np
import pytest
import torch
from guided_scene import make_scene

from flowpose.errors import InputError
from flowpose.paper.energy import PaperEnergy
from flowpose.paper.refine_pose_paper import refine_pose_paper
from flowpose.settings import PaperSettings

T = 8
SCENE = make_scene(T)
JERK = {"jerk": {"function": lambda joints_3d: joints_3d.diff(n=3, dim=0), "weight": 5}}


@pytest.fixture
def energy(rng):
    """The flow differs from pair to pair, and from the joints' motion."""
    flows = SCENE.true_flows + rng.normal(0, 2, (T - 1, 1, 1, 2)).astype(np.float32)
    return PaperEnergy(SCENE.initial, flows, terms=JERK)


@pytest.mark.parametrize(("start", "n"), [(0, 4), (3, 5), (6, 2), (7, 1)])
def test_a_window_has_the_residuals_of_its_frames(energy, start, n):
    joints = energy.initial_joints + 0.02 * torch.randn(T, 14, 3)
    window = joints[start : start + n], energy.initial_camera[start : start + n], start
    found, whole = energy.residuals(*window), energy.residuals(joints, energy.initial_camera)
    for name, residual in whole.items():
        n_rows = max(0, n - (T - len(residual)))
        torch.testing.assert_close(found[name], residual[start : start + n_rows], msg=name)
    prior = 400 * found["prior"].square().sum().item() / 2 / n
    assert energy(*window)["prior"].item() == pytest.approx(prior)


def test_the_refinement_starts_at_the_value_of_the_loss():
    keys = {"weights": {"flow": 3}, "terms": JERK}
    pose = refine_pose_paper(SCENE.initial, SCENE.true_flows, PaperSettings(steps=2, **keys))
    energy = PaperEnergy(SCENE.initial, SCENE.true_flows, **keys)
    with torch.no_grad():
        terms = energy(energy.initial_joints, energy.initial_camera)
    assert {name: term.item() for name, term in terms.items()} == {
        name: first for name, (first, _) in pose.terms.items()
    }


@pytest.mark.slow
def test_a_network_learns_the_true_motion_from_the_flow_term_alone(rng):
    """The network is a table of each frame's joints, and sees three frames at a time."""
    joints = SCENE.pose.joints_3d + rng.normal(0, 0.02, (T, 14, 3))
    noisy = replace(SCENE.initial, pose=replace(SCENE.pose, joints_3d=joints))
    energy, network = PaperEnergy(noisy, SCENE.true_flows), torch.nn.Embedding(T, 42)
    network.weight.data = energy.initial_joints.flatten(1).clone()
    adam, camera = torch.optim.Adam(network.parameters(), 2e-3), energy.initial_camera

    def measure_jitter():
        error = network.weight.detach().view(T, 14, 3).numpy() - SCENE.pose.joints_3d
        return np.abs(np.diff(error[..., :2], axis=0)).mean()

    before = measure_jitter()
    for start in rng.integers(0, T - 2, 150).tolist():
        window = torch.arange(start, start + 3)
        adam.zero_grad()
        energy(network(window).view(3, 14, 3), camera[window], start)["flow"].backward()
        adam.step()
    assert measure_jitter() < 0.5 * before


def test_the_output_of_a_network_in_bfloat16_is_computed_in_float32(energy):
    joints = energy.initial_joints.bfloat16().requires_grad_()
    with torch.autocast("cpu"):
        terms = energy(joints, energy.initial_camera)
    assert terms == energy(joints.float(), energy.initial_camera)
    sum(terms.values()).backward()
    assert joints.grad.dtype == torch.bfloat16 and joints.grad.any()


def test_the_default_device_does_not_matter():
    expected = PaperEnergy(SCENE.initial, SCENE.true_flows)
    variables = expected.initial_joints, expected.initial_camera
    with torch.device("meta"):
        found = PaperEnergy(SCENE.initial, SCENE.true_flows)(*variables)
    assert found == expected(*variables)


@pytest.mark.parametrize(
    ("joints", "camera", "start", "named"),
    [
        ((4, 17, 3), (4, 3), 0, r"joints: .*\(4, 17, 3\)"),
        ((4, 14, 3), (3,), 0, r"camera: .*\(4, 3\)"),
        ((4, 14, 3), (4, 3), 5, "start: the frames 5 to 8 .*8"),
        ((4, 14, 3), (4, 3), -1, "start: "),
    ],
)
def test_a_wrong_window_is_an_error(energy, joints, camera, start, named):
    with pytest.raises(InputError, match=named):
        energy(torch.ones(joints), torch.ones(camera), start)


def test_a_wrong_weight_is_an_error():
    flows = SCENE.true_flows
    with pytest.raises(InputError, match=r"weights.flows: .*did you mean flow"):
        PaperEnergy(SCENE.initial, flows, {"flows": 1})
