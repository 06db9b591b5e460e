"""Nothing is trained on, fitted or scored across a cut, or after the end of METRO's file."""

from dataclasses import replace

import numpy as np
import pytest
from given_people import from_arrays, video
from one_convolution import OneConvolution
from textured_man import FOCAL_PX, JOINTS, SIZE, draw_frames, project

import flowpose
from flowpose.estimates.initial_pose import assemble_pose
from flowpose.evaluation.baselines.filter_pose import filter_pose
from flowpose.paper import finetune as finetuning
from flowpose.paper.energy import PaperEnergy
from flowpose.settings import FilterSettings

# The man leaps from frame 9 to frame 45.
ROWS, CUT = np.r_[0:10, 45:57], 10
FRAMES = np.array(draw_frames())
NOISY = JOINTS + np.random.default_rng(0).normal(0, 0.02, JOINTS.shape)


def make_clip(rows, cuts):
    arrays = FRAMES[rows], 25, NOISY[rows], project(JOINTS[rows])
    return flowpose.Clip.from_arrays(*arrays, cuts=cuts, focal_length=f"{FOCAL_PX} px")


@pytest.fixture(scope="module")
def clip():
    return make_clip(ROWS, [CUT])


@pytest.fixture(scope="module")
def flows(clip):
    return np.asarray(flowpose.steps.estimate_flow(clip))


def spoil(flows, pairs):
    spoiled = flows.copy()
    spoiled[pairs] += 30
    return spoiled


def end_early(clip, n_frames):
    traits = replace(clip.pose.traits, n_after_end=n_frames)
    return replace(clip, pose=replace(clip.pose, traits=traits))


@pytest.mark.slow
@pytest.mark.parametrize(
    "refine", [flowpose.refine_pose, lambda clip: filter_pose(clip, FilterSettings())]
)
def test_each_shot_is_refined_as_if_it_were_alone(clip, refine):
    pose = refine(clip)
    for shot in slice(CUT), slice(CUT, None):
        alone = refine(make_clip(ROWS[shot], []))
        np.testing.assert_allclose(pose.joints_2d[shot], alone.joints_2d, atol=0.5)
    assert flowpose.Person(clip, pose).path_unknown.tolist() == [True] * CUT + [False] * 12


def test_keypoints_are_lifted_in_each_shot_alone():
    def lift(rows, cuts):
        header = video(len(rows), SIZE).with_cuts(cuts)
        person = from_arrays("a", header, joints_2d=project(JOINTS[rows]))
        return assemble_pose(person, None, header).pose.joints_3d

    np.testing.assert_allclose(lift(ROWS, [CUT])[CUT:], lift(ROWS[CUT:], []), atol=1e-4)
    assert np.isfinite(lift(ROWS[CUT - 1 :], [1])).all()


def test_a_shot_of_one_frame_keeps_its_estimate():
    clip = make_clip(ROWS[CUT - 1 :], [1])
    pose = flowpose.refine_pose(clip)
    np.testing.assert_allclose(pose.joints_camera[0], clip.pose.joints_camera[0], atol=1e-4)
    assert np.isfinite(flowpose.Person(clip, pose).joints_world[:, :14]).all()


@pytest.mark.slow
def test_the_flow_across_a_cut_changes_no_score(clip, flows):
    def evaluate(fields):
        return flowpose.evaluate(clip, clip.pose, flows=fields, true_flows=flows).loc["refined"]

    scores = evaluate(flows)
    assert scores.equals(evaluate(spoil(flows, CUT - 1))) and scores["epe_everywhere_px"] == 0
    assert evaluate(spoil(flows, CUT))["epe_everywhere_px"] > 1


@pytest.mark.slow
def test_the_acceleration_is_that_within_the_shots(clip):
    shots = make_clip(ROWS[:CUT], []), make_clip(ROWS[CUT:], [])
    whole, *alone = (
        flowpose.evaluate(item, item.pose).loc["refined", "pose_accel_m_s2"]
        for item in (clip, *shots)
    )
    assert whole == pytest.approx(np.average(alone, weights=[8, 10]), rel=1e-4)


@pytest.mark.slow
def test_the_papers_energy_joins_no_frames_across_a_cut(clip, flows):
    energy = PaperEnergy(clip, flows)
    residuals = energy.residuals(energy.initial_joints[5:], energy.initial_camera[5:], start=5)
    for name in "temporal", "camera", "bones", "flow":
        is_zero = ~residuals[name].flatten(1).any(1)
        assert is_zero.nonzero().ravel().tolist() == [CUT - 1 - 5]


@pytest.mark.slow
def test_no_pair_across_a_cut_or_after_the_end_is_trained_on(clip, flows, monkeypatch):
    plans, train = [], finetuning.train
    monkeypatch.setattr(finetuning, "train", lambda *args: plans.append(args[1]) or train(*args))
    short = end_early(clip, 4)
    flowpose.steps.finetune(short, short.pose, OneConvolution(), flows, finetuning={"epochs": 1})
    assert sorted(plans[0].order) == [*range(CUT - 1), *range(CUT, 17)]


@pytest.mark.slow
def test_frames_after_the_end_of_the_estimates_are_not_scored():
    clip, truth = make_clip(np.arange(20), []), JOINTS[:20]
    short, part = end_early(clip, 8), make_clip(np.arange(12), [])
    found = flowpose.evaluate(short, short.pose, truth).loc["refined"]
    expected = flowpose.evaluate(part, part.pose, truth[:12]).loc["refined"]
    names = ["n_scored", "mpjpe_mm", "accel_mm", "path_mm", "bone_sd_mm"]
    assert found[names].tolist() == pytest.approx(expected[names].tolist(), rel=1e-4)
    assert found["doubts"] == "estimate" and "doubts" not in flowpose.evaluate(short, short.pose)
    with pytest.raises(flowpose.InputError, match="after 6 of the 20 labelled frames"):
        flowpose.evaluate(end_early(clip, 14), clip.pose, truth)
