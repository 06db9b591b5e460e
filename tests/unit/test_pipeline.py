"""Which result each step of a method is made from."""

import pytest

from flowpose.pipeline import make_plan
from flowpose.settings import Settings

FINETUNED = {"flow": {"adaptation": "finetune"}}


def plan(**values):
    return make_plan(Settings.parse(values))


def inputs(**values):
    return {name: " ".join(step.inputs.values()) for name, step in plan(**values).steps.items()}


def test_the_next_cycle_takes_the_adapted_flow_and_the_finetuned_network():
    found = inputs(cycles=2, **FINETUNED)
    assert found["pose_2"] == "pose_0 keypoints flow_1"
    assert found["flow_2"] == "crops pose_0 pose_2 flow_1 weights_1"
    # The adapted flow does not wait for the finetuning of its own cycle.
    assert found["flow_1"] == "crops pose_0 pose_1 flow_0 weights_0"
    assert plan(**FINETUNED).network_flows == ["flow_0", "network_flow_1"]
    assert set(plan().steps) == {"flow_0", "pose_1", "flow_1"}


def test_the_paper_begins_with_the_finetuning_and_refines_no_last_pose():
    assert inputs(mode="paper") == {
        "flow_0": "frames weights_0",
        "weights_1": "frames weights_0 pose_0 flow_0",
        "flow_1": "frames weights_1 flow_0",
        "pose_1": "pose_0 keypoints flow_1",
        "weights_2": "frames weights_1 pose_1 flow_1",
        "flow_2": "frames weights_2 flow_1",
    }
    assert plan(mode="paper").poses == ["pose_0", "pose_1", "pose_1"]


@pytest.mark.parametrize("keys", [{"finetuning": {"mode": "exact"}}, {"flow": {"model": "a.py:b"}}])
def test_only_the_fast_mode_of_raft_continues_the_earlier_flow(keys):
    assert "flow" not in plan(mode="paper", **keys).steps["flow_1"].inputs


@pytest.mark.parametrize(
    ("keys", "expected"),
    [
        ({"mode": "paper"}, "exact"),
        ({"mode": "paper", "flow": {"precision": "tf32"}}, "tf32"),
        ({"mode": "paper", "flow": {"precision": "fast"}}, "fast"),
        (FINETUNED, "exact"),
        ({"flow": {"adaptation": "finetune", "precision": "tf32"}}, "tf32"),
    ],
)
def test_the_exact_finetuning_has_float32_unless_another_precision_is_chosen(keys, expected):
    step = plan(**keys, finetuning={"mode": "exact"}).steps["weights_1"]
    assert step.settings["flow"]["precision"] == expected


def test_a_single_cycle_of_the_paper_refines_the_pose():
    assert plan(mode="paper", cycles=1).poses == ["pose_0", "pose_1"]


def test_a_sparse_first_cycle_needs_no_dense_flow_and_dis_no_weights():
    found = inputs(preset="video", cycles=2)
    assert (found["flow_0"], found["pose_1"]) == ("frames", "pose_0 keypoints")
    assert found["pose_2"] == "pose_0 keypoints flow_1"


def test_without_adaptation_all_cycles_have_the_first_flow():
    found = plan(cycles=2, flow={"adaptation": "none"})
    assert found.flows == ["flow_0"] * 3 and set(found.steps) == {"flow_0", "pose_1", "pose_2"}


@pytest.mark.parametrize(
    ("method", "change", "steps"),
    [
        ({}, {"pose": {"energy": {"sigma_bone_m": 1}}}, {"pose_1"}),
        (FINETUNED, {"finetuning": {"epochs": 9}}, {"weights_1"}),
        ({}, {"flow": {"iterations": 9}}, {"flow_0", "flow_1"}),
        ({}, {"flow": {"adaptation": "fuse"}, "device": "cpu"}, set()),
        ({"mode": "paper"}, {"paper": {"weights": {"flow": 1}}}, {"pose_1"}),
        ({"mode": "paper"}, {"finetuning": {"epochs": 1}}, {"weights_1", "weights_2"}),
    ],
)
def test_a_key_belongs_only_to_the_steps_that_use_it(method, change, steps):
    before, after = plan(**method).steps, plan(**method | change).steps
    assert {name for name, step in after.items() if step != before[name]} == steps
