"""The authors' energy of a pose, and its minimisation. tests/test_golden.py has their numbers."""

import math

import numpy as np
import pytest
import torch
from far_poses import whole_image
from golden_check import as_variables, energy_terms
from refining import make_unscaled_clip, refine_as_authors
from torch.nn.functional import smooth_l1_loss

from flowpose.errors import InputError
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import LENGTH_BONES
from flowpose.geometry.weak_perspective import SquareCrop, WeakCamera
from flowpose.paper.energy import PaperEnergy
from flowpose.paper.optimisation import _minimize
from flowpose.settings import PaperSettings, PaperWeights
from flowpose.types.pose import Keypoints, PaperVariables, Pose

T = 5
HEIGHT, WIDTH = 40, 60
ZERO_WEIGHTS = dict.fromkeys(vars(PaperWeights()), 0)
# The camera only gives the root translation, which the tests of `geometry.camera` cover.
CAMERA = PinholeCamera(np.full((T, 2), 50.0), np.full((T, 2), 25.0))
TIME = np.arange(T) / 10


def h(a, b):
    return smooth_l1_loss(a, b, reduction="sum")


def bilinear(flow, x, y):
    """Flow between the four pixels around a point."""
    x0, y0 = math.floor(x), math.floor(y)
    top = flow[y0, x0] * (x0 + 1 - x) + flow[y0, x0 + 1] * (x - x0)
    bottom = flow[y0 + 1, x0] * (x0 + 1 - x) + flow[y0 + 1, x0 + 1] * (x - x0)
    return top * (y0 + 1 - y) + bottom * (y - y0)


class NaiveEnergy:
    """docs/reference/authors-code.md, 5 in float64: joint by joint and frame by frame."""

    def __init__(self, joints, camera, keypoints, keypoint_weights, flow, weights):
        self.prior = torch.tensor(joints, dtype=torch.float64)
        self.crop, self.flow = camera.crop, torch.tensor(flow).double()
        self.weights = weights
        self.keypoints, self.keypoint_weights = keypoints, keypoint_weights

    def project(self, joints, camera, t):
        crop = (camera[0] * (joints[:, :2] + camera[1:]) + 1) * 0.5 * 224
        start = torch.tensor(self.crop.start[t])
        return (crop + start - self.crop.size // 2) / self.crop.scale[t]

    def flow_term(self, points, next_points, t):
        total = torch.zeros((), dtype=torch.float64)
        for p, q in zip(points, next_points, strict=True):
            x, y = p.tolist()
            inside = 0 <= x < WIDTH - 1 and 0 <= y < HEIGHT - 1
            flow = bilinear(self.flow[t], x, y) if inside else torch.zeros_like(p)
            total = total + h(flow, q - p)
        return total

    def terms(self, joints, cameras):
        """The unweighted terms of each frame; those between frames stand with the second."""
        frames = []
        pixels = [self.project(joints[t], cameras[t], t) for t in range(T)]
        for t in range(T):
            frame = {"prior": h(joints[t], self.prior[t])}
            frame["keypoints"] = sum(
                h(w * torch.tensor(k), w * p)
                for w, k, p in zip(
                    self.keypoint_weights[t], self.keypoints[t], pixels[t], strict=True
                )
                if w
            )
            if t > 0:
                frame["temporal"] = h(joints[t], joints[t - 1])
                frame["camera"] = h(cameras[t], cameras[t - 1])
                frame["bones"] = sum(
                    h(*((x[a] - x[b] + 1e-6).norm() for x in (joints[t], joints[t - 1])))
                    for a, b in LENGTH_BONES
                )
                frame["flow"] = self.flow_term(pixels[t - 1], pixels[t], t - 1)
            frames.append(frame)
        return frames

    def __call__(self, joints, cameras):
        terms = self.terms(joints, cameras)
        return sum(getattr(self.weights, n) * v for f in terms for n, v in f.items()) / T


@pytest.fixture
def problem(walk, rng):
    """A pose partly outside the image, its camera, detections with gaps, weights, and flow."""
    crop = SquareCrop(rng.uniform(4.5, 5.5, T), rng.uniform(100, 140, (T, 2)), 224)
    camera = rng.uniform([0.7, -0.2, -0.2], [0.9, 0.2, 0.2], (T, 3)).astype(np.float32)
    joints, camera = walk[:T].astype(np.float32), WeakCamera(camera, crop)
    keypoints = camera.project(joints).astype(np.float64) + rng.normal(0, 3, (T, 14, 2))
    weights = (rng.uniform(size=(T, 14)) < 0.8).astype(float)
    keypoints[weights == 0] = np.nan
    flow = rng.normal(0, 3, (T - 1, HEIGHT, WIDTH, 2)).astype(np.float32)
    return joints, camera, keypoints, weights, flow


def make_energy(joints, camera, points, detected, flow, weights):
    pose = Pose(joints, np.zeros((T, 3)), camera.project(joints), paper=PaperVariables(camera))
    return PaperEnergy(make_unscaled_clip(pose, Keypoints(points, detected), flow), flow, weights)


def add_terms(energy, variables):
    return sum(energy(*variables).values())


@pytest.fixture
def perturbed(problem, rng):
    """Joints and cameras near those of the problem, where every term of the energy is above 0."""
    joints, camera, *_ = problem
    noise = rng.normal(0, 0.03, (T, 45)).astype(np.float32)
    return as_variables(joints + noise[:, :42].reshape(T, 14, 3), camera.parameters + noise[:, 42:])


def in_float64(variables):
    return [variable.detach().double().requires_grad_() for variable in variables]


def flat_gradient(loss, variables):
    return torch.cat([gradient.flatten() for gradient in torch.autograd.grad(loss, variables)])


def test_energy_and_gradient_are_those_of_the_specification(problem, perturbed):
    exact = in_float64(perturbed)
    naive = NaiveEnergy(*problem, PaperWeights())(*exact)
    loss = add_terms(make_energy(*problem, PaperWeights()), perturbed)
    assert loss.item() == pytest.approx(naive.item(), rel=1e-5)
    gradient, expected = flat_gradient(loss, perturbed), flat_gradient(naive, exact)
    assert (gradient - expected).norm() <= 1e-5 * expected.norm()


def test_each_term_is_weighted_and_averaged_over_all_frames(problem, perturbed):
    naive = NaiveEnergy(*problem, PaperWeights()).terms(*in_float64(perturbed))
    for name in ZERO_WEIGHTS:
        energy = make_energy(*problem, PaperWeights(**ZERO_WEIGHTS | {name: 7}))
        expected = [frame[name].item() for frame in naive if name in frame]
        terms = energy_terms(energy, *perturbed)
        np.testing.assert_allclose(terms[name], expected, rtol=1e-4, err_msg=name)
        assert add_terms(energy, perturbed).item() == pytest.approx(7 * sum(expected) / T, rel=1e-5)


def test_detections_are_compared_in_float64_and_the_rest_in_float32(problem, perturbed):
    energy = make_energy(*problem, PaperWeights())
    terms = energy_terms(energy, *perturbed)
    assert {name for name, term in terms.items() if term.dtype == np.float64} == {"keypoints"}
    assert flat_gradient(add_terms(energy, perturbed), perturbed).dtype == torch.float32


def standing_still(body, shift=(0, 0)):
    """A pose that does not move, and is detected `shift` px from where it is."""
    camera = WeakCamera(np.tile([0.5, 0.01, 0.0], (T, 1)), whole_image(T, WIDTH, HEIGHT))
    joints = np.tile(body, (T, 1, 1))
    pixels = camera.project(joints)
    pose = Pose(joints, np.zeros((T, 3)), pixels, paper=PaperVariables(camera))
    return pose, Keypoints(pixels + np.float32(shift), np.ones((T, 14)))


def refine(pose, keypoints, motion=(0, 0), *, weights=ZERO_WEIGHTS, **options):
    flow = np.broadcast_to(np.float32(motion), (T - 1, HEIGHT, WIDTH, 2))
    return refine_as_authors(pose, keypoints, flow, CAMERA, TIME, weights=weights, **options)


def test_a_pose_that_agrees_with_everything_does_not_change(body):
    pose, keypoints = standing_still(body)
    result = refine(pose, keypoints, weights={})
    np.testing.assert_array_equal(result.loss, np.zeros(11))
    np.testing.assert_array_equal(result.joints_3d, np.float32(pose.joints_3d))
    weak = result.paper.weak_camera
    np.testing.assert_array_equal(weak.parameters, np.float32(pose.paper.weak_camera.parameters))
    assert weak.crop is pose.paper.weak_camera.crop
    np.testing.assert_array_equal(result.joints_2d, pose.joints_2d)


def test_estimates_without_such_a_camera_get_one_that_fits(body):
    pose, keypoints = standing_still(body)
    other = Pose(pose.joints_3d, pose.root_translation, pose.joints_2d)
    result = refine(other, keypoints, weights={}, steps=1, learning_rate=1e-9)
    assert result.loss[0] < 1e-6
    np.testing.assert_allclose(result.joints_2d, pose.joints_2d, atol=1e-3)


@pytest.mark.slow
def test_joints_move_as_the_flow_does(body):
    pose = refine(*standing_still(body), [1.5, -0.5], weights=ZERO_WEIGHTS | {"flow": 1}, steps=400)
    motion = np.diff(pose.joints_2d, axis=0)
    np.testing.assert_allclose(motion, np.broadcast_to([1.5, -0.5], motion.shape), atol=0.05)


@pytest.mark.slow
def test_joints_go_to_where_they_were_detected(body):
    """Confidences only tell whether there is a detection."""
    pose, keypoints = standing_still(body, shift=(2, -1))
    keypoints.confidence[1, 2:] = 0.1
    keypoints.confidence[1, :2] = 0
    keypoints.joints_2d[1, :2] = np.nan
    result = refine(pose, keypoints, weights=ZERO_WEIGHTS | {"keypoints": 1}, steps=400)
    residual = result.joints_2d - keypoints.joints_2d
    assert np.isnan(residual[1, :2]).all()
    assert np.nanmax(np.abs(residual)) < 0.05
    np.testing.assert_allclose(result.joints_camera[..., 2].mean(1), 3.3, atol=0.1)


def paraboloid(x):
    """A loss with its minimum at 1."""
    return {"only": ((x - 1) ** 2).sum()}


@pytest.mark.parametrize(("limit", "steps"), [(7, 7), (20, 11)])
def test_minimisation_stops_after_eleven_equal_losses_or_all_steps(limit, steps):
    _, losses, _ = _minimize(
        lambda x: {"a": 5 + 0 * x.sum()}, [np.ones(3)], PaperSettings(steps=limit)
    )
    assert losses.tolist() == steps * [5]


def test_minimisation_stops_if_the_rounded_loss_does_not_change():
    _, losses, _ = _minimize(paraboloid, [np.zeros(3)], PaperSettings(steps=500, learning_rate=0.1))
    rounded = [f"{loss:.4f}" for loss in losses]
    stops = [n for n in range(10, len(losses)) if len(set(rounded[n - 10 : n + 1])) == 1]
    assert stops == [len(losses) - 1] and len(losses) < 500
    assert len(set(losses[-11:])) == 11


def test_steps_are_those_of_pytorchs_adam(rng):
    start, scale = rng.normal(size=(2, 4, 3))
    expected = torch.tensor(start, requires_grad=True)
    adam = torch.optim.Adam([expected], lr=0.02)
    for _ in range(30):
        adam.zero_grad()
        (torch.tensor(scale) * expected**2).sum().backward()
        adam.step()
    options = PaperSettings(steps=30, learning_rate=0.02)
    (actual,), *_ = _minimize(lambda x: {"a": (torch.tensor(scale) * x**2).sum()}, [start], options)
    np.testing.assert_allclose(actual, expected.detach().numpy(), rtol=1e-9)


def test_an_energy_that_grows_without_limit_is_an_error(body):
    pose, keypoints = standing_still(body, shift=(5, 0))
    with (
        np.errstate(all="ignore"),
        pytest.raises(InputError, match=r"pose: .*\b2\b.*refinement.learning_rate"),
    ):
        refine(pose, keypoints, weights={}, learning_rate=1e30)
