"""Steps of people who do not walk like the textbook, and motions that are no walks."""

import json
import re
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from puppet import filmed
from scipy.ndimage import gaussian_filter1d
from stepper import BONE_M, on_treadmill, stepping

from flowpose.geometry.skeletons import WITH_FEET
from flowpose.kinematics.contacts import estimate_contact
from flowpose.kinematics.gait import _join_interrupted, find_walks
from flowpose.kinematics.measures import measure_motion
from flowpose.kinematics.motion_summary import describe_motion
from flowpose.kinematics.motion_tables import build_tables, compute_totals
from flowpose.viz.motion_page import write_motion_page
from flowpose.viz.palette import SIDE_COLOURS

GAITS = {
    "shuffling": {"lengths": (0.12, 0.12), "times": (0.4, 0.4), "lift": 0.01},
    "slow": {"lengths": (0.3, 0.3), "times": (1.6, 1.6)},
    "limping": {"lengths": (0.55, 0.25), "times": (0.8, 0.5)},
    "step-to": {"lengths": (0.4, 0), "times": (0.8, 0.8)},
    "crouched": {"lengths": (0.4, 0.4), "hips": 0.62},
    "upstairs": {"lengths": (0.28, 0.28), "way": (1, 0.6, 0), "hips": 0.68},
    "downstairs": {"lengths": (0.28, 0.28), "way": (1, -0.6, 0), "hips": 0.68},
    "backward": {"lengths": (0.4, 0.4), "way": (-1, 0, 0)},
    "sideways": {"lengths": (0.3, 0), "way": (0, 0, 1)},
}


def find_all_walks(joints, time):
    return find_walks(joints, time, np.ones(len(time), bool))


def with_errors(joints):
    """Each joint wanders by 6 mm, and the whole person by 1 cm."""
    noise = np.random.default_rng(0).standard_normal((2, *joints.shape))
    return joints + gaussian_filter1d(0.02 * noise[0] + 0.035 * noise[1, :, :1], 3, axis=0)


def from_the_side(joints, time):
    return filmed((on_treadmill(joints, time) - [0, 0.9, 0]) * [1, -1, -1], time)


@pytest.mark.parametrize("name", GAITS)
def test_all_steps_are_found_and_explain_the_speed(name):
    gait = {"times": (0.6, 0.6)} | GAITS[name]
    joints, time = stepping(**gait)
    (walk,) = find_all_walks(with_errors(joints), time)
    steps = pd.DataFrame(walk.steps)
    # A foot that ends on a higher stair, and never carries the body, looks as if it were held up.
    assert steps["side"].tolist() == (["right", "left"] * 4)[: 7 if name == "upstairs" else 8]
    assert (walk.running, walk.ground_moves) == (False, False)
    assert walk.cadence == pytest.approx(120 / sum(gait["times"]), rel=0.03)
    assert walk.speed == pytest.approx(sum(gait["lengths"]) / sum(gait["times"]), rel=0.1)
    sides = steps.groupby("side").median().loc[["right", "left"]]
    np.testing.assert_allclose(sides["duration"], gait["times"], atol=0.06)
    # Sideways, the feet start 0.2 m apart in the direction of travel.
    offsets = [0.2, -0.2] if name == "sideways" else 0
    np.testing.assert_allclose(sides["length"] - offsets, gait["lengths"], atol=0.05)


def test_a_knee_that_never_bends_makes_steps():
    joints, time = stepping((0.45, 0.45))
    hip, knee, ankle = (WITH_FEET.index[f"r_{name}"] for name in ("hip", "knee", "ankle"))
    leg = joints[:, ankle] - joints[:, hip]
    joints[:, knee] = joints[:, hip] + BONE_M * leg / np.linalg.norm(leg, axis=1, keepdims=True)
    (walk,) = find_all_walks(joints, time)
    assert (len(walk.steps), walk.speed) == (8, pytest.approx(0.75, rel=0.05))


def test_a_walk_goes_on_around_a_corner():
    joints, time = stepping(n=12)
    # Bend the floor into a half circle.
    angle = np.pi * joints[..., 0] / 6
    radius = 6 / np.pi - joints[..., 2]
    joints[..., 0], joints[..., 2] = radius * np.sin(angle), -radius * np.cos(angle)
    (walk,) = find_all_walks(joints, time)
    assert (len(walk.steps), walk.speed) == (12, pytest.approx(0.5 / 0.6, rel=0.05))


@pytest.mark.parametrize("treadmill", [False, True])
def test_the_contact_is_that_of_the_footprints(treadmill):
    joints, time = stepping()
    in_air = joints[:, WITH_FEET.sides("ankle"), 1] - 0.08
    contact = estimate_contact(on_treadmill(joints, time) if treadmill else joints, time)
    assert contact[in_air < 1e-9].min() > 0.5 and contact[in_air > 0.03].max() < 0.5


@pytest.mark.parametrize("lift", [0.1, 0.4])
def test_marching_on_the_spot_has_no_speed(lift):
    joints, time = stepping((0, 0), lift=lift)
    # A raised foot is also ahead of the other one.
    feet = [i for name in ("ankle", "heel", "toe") for i in WITH_FEET.sides(name)]
    joints[:, feet, 0] += 0.7 * (joints[:, feet, 1] - joints[0, feet, 1])
    assert find_all_walks(with_errors(joints), time) == []


def test_walking_lunges_hops_and_crawling_are_no_walks():
    joints, time = stepping((0.8, 0.8), (1.5, 1.5))
    above_knees = [i for i, name in enumerate(WITH_FEET.joints) if i < 14 and "ankle" not in name]
    joints[:, above_knees, 1] -= 0.35 * np.cos(np.pi * (time[:, None] - 0.5) / 1.5) ** 2
    assert find_all_walks(joints, time) == []

    joints, time = stepping((0.5, 0.5))
    hops = joints[:1] + (joints[:, :1] - joints[:1, :1])
    assert find_all_walks(with_errors(hops), time) == []
    assert find_all_walks(*stepping((0.3, 0.3), hips=0.4)) == []


def test_a_limp_is_reported_for_each_side():
    motion = measure_motion(from_the_side(*stepping((0.5, 0.3), (0.75, 0.5), n=10)))
    sides = build_tables(motion)["sides"].set_index("side")
    assert sides["steps"].to_dict() == {"right": 5, "left": 5}
    np.testing.assert_allclose(sides["step length (m)"], [0.5, 0.3], atol=0.02)
    totals = compute_totals(motion)
    assert totals["step length asymmetry (%)"] == pytest.approx(50, abs=5)
    # The slower swing is taken to end a little earlier. So this is less than the true 40 %.
    assert totals["step time asymmetry (%)"] == pytest.approx(35, abs=5)
    # The left foot stands for longer, while the right one makes its slow swing.
    assert totals["contact time asymmetry (%)"] == pytest.approx(-24, abs=8)
    assert any(line.startswith("Right and left: step time 0.7") for line in describe_motion(motion))


def test_steps_count_only_in_frames_with_an_estimate():
    pose = from_the_side(*stepping(n=14))
    time = pose.header.time
    # Away for three steps, and missed in two single frames.
    estimated = ((time < 3.5) | (time > 5.3)) & ~np.isin(np.arange(len(time)), [40, 200])
    first, second = measure_motion(replace(pose, estimated=estimated)).walks
    assert (len(first.steps), len(second.steps)) == (5, 6)
    assert first.steps[-1].time < 3.5 and second.steps[0].time > 5.3
    assert np.isnan(second.steps[0].duration)


def test_the_page_has_the_mean_gait_cycle(tmp_path):
    motion = measure_motion(from_the_side(*stepping(n=10)))
    # The right knee is at 0 at each strike, and rises steadily to the next.
    strikes = [step.time for step in motion.walks[0].steps[::2]]
    cycle = np.interp(motion.time, strikes, range(5))
    motion.angles["right knee flexion"] = 50 * (cycle % 1) + 4 * (cycle // 1 % 2)
    motion.angles["left knee flexion"][:] = np.nan
    overlay, path = tmp_path / "overlay.mp4", tmp_path / "page.html"
    overlay.touch()
    write_motion_page(path, motion, overlay, title="", slowdown=1.0)
    cycles = json.loads(re.search(r'id="data">(.*?)</script>', path.read_text())[1])["cycles"]
    assert list(cycles) == ["Hip flexion", "Knee flexion", "Ankle dorsiflexion"]
    assert list(cycles["Knee flexion"]) == [SIDE_COLOURS["right"]]
    knee = cycles["Knee flexion"][SIDE_COLOURS["right"]]
    assert (knee["count"], knee["mean"][25], knee["deviation"][25]) == (4, 27, 2)
    assert 62 < knee["toeOff"] < 72


def test_a_scuff_does_not_end_a_swing_but_the_contact_of_a_sprinter_does():
    assert _join_interrupted([slice(20, 66), slice(69, 74)]) == [slice(20, 74)]
    sprint = [slice(0, 11), slice(14, 25), slice(28, 39)]
    assert _join_interrupted(sprint) == sprint
