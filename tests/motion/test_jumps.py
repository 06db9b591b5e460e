"""Jumps of a doll that obeys gravity, and of captured people."""

import re
from dataclasses import replace
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
from check_jumps import check, film, find_true_flights, flatten_feet
from jumper import FIRST_S, PERIOD_S, jumping
from puppet import filmed, puppet, squats
from scipy.constants import g
from scipy.spatial.transform import Rotation
from test_coverage import measure_part, measure_with_gap, read
from true_steps import read_recordings, to_joints
from walker import captured

from flowpose.geometry.interpolation import resample_cubic
from flowpose.geometry.skeletons import ANKLE_OF, ANKLES, KNEES, WITH_FEET
from flowpose.motion.arcs import find_arcs
from flowpose.motion.doubts import Doubt, drop_explained
from flowpose.motion.gait import Walk
from flowpose.motion.jumps import WRONG_GRAVITY, find_jumps
from flowpose.motion.measures import measure_motion
from flowpose.motion.report import write_motion
from flowpose.motion.summary import describe_motion
from flowpose.motion.tables import compute_totals

HEIGHTS = np.array([0.12, 0.45, 0.3])
Y_UP = [1, -1, -1]
MOCAP = Path(__file__).parents[2] / "resources/mocap/feet"


def search(joints, time, seen=True, walks=()):
    """The jumps and the other candidates of joints with the axes of `puppet`."""
    joints, estimated = joints * Y_UP, np.isfinite(time)
    arcs = find_arcs(joints, time, estimated)
    return find_jumps(arcs, joints, time, seen & estimated, estimated, list(walks))


def find(*args, **keys):
    return search(*args, **keys)[0]


def recorded(name):
    """WITH_FEET of a real motion, with y up."""
    with np.load(MOCAP / "clips.npz") as file:
        return to_joints(file[name])


def filmed_without_feet(joints):
    """Film METRO_14 at 30 Hz with y up. Its heels and toes are at the ankles."""
    joints = np.hstack(
        [joints, joints[:, ANKLE_OF] + np.tile([[0, -0.05, -0.05], [0, -0.05, 0.15]], (2, 1))]
    )
    return film(joints, np.random.default_rng(0), feet=False)


def slowed(joints, factor):
    time = np.arange(len(joints)) / 30
    return resample_cubic(joints, time, np.arange(0, time[-1], 1 / 30 / factor))


def measure_film(joints, **keys):
    """Measure joints at 30 Hz with y up, after the errors of a detector and the refinement."""
    return measure_motion(film(joints, np.random.default_rng(0), **keys))


def hopping(n, period=0.5, flight=0.3):
    """Joints and times of hops of a stiff body, with half a second of standing at both ends."""
    time = np.arange(0, n * period + 1, 1 / 30)
    since = np.clip(time - 0.5, 0, n * period) % period
    joints = puppet(np.zeros((len(time), 2)), 0)
    joints[..., 1] -= np.maximum(g / 2 * since * (flight - since), 0)[:, None]
    return joints, time


def assert_exact(jumps, time_s, height_m):
    take_offs = FIRST_S + PERIOD_S * np.arange(3)
    assert [jump.take_off for jump in jumps] == pytest.approx(take_offs, abs=time_s)
    flights = np.sqrt(8 * HEIGHTS / g)
    assert [jump.flight_time for jump in jumps] == pytest.approx(flights, abs=time_s)
    assert [jump.height for jump in jumps] == pytest.approx(HEIGHTS, abs=height_m)
    assert not any(jump.doubt for jump in jumps)


@pytest.mark.parametrize("fps", [24, 30, 60])
@pytest.mark.parametrize("n_joints", [14, 18])
def test_jumps_have_their_times_and_heights_with_and_without_feet(fps, n_joints):
    joints, time = jumping(*HEIGHTS, fps=fps)
    assert_exact(find(joints[:, :n_joints], time), 0.03, 0.04)


def test_within_a_run_a_low_flight_is_a_step_and_a_high_one_a_jump():
    joints, time = jumping(*HEIGHTS)
    run = Walk([], slice(0, len(time)), 170.0, 3.0, True, False, True)
    jumps = find(joints, time, walks=[run])
    assert [jump.height for jump in jumps] == pytest.approx(HEIGHTS[1:], abs=0.03)


def test_jumps_survive_the_errors_of_a_detector_and_the_refinement():
    pose = film(jumping(*HEIGHTS)[0] * Y_UP, np.random.default_rng(0))
    # The doll's push ends more abruptly than a person's, so the smoothing takes more from it.
    assert_exact(measure_motion(pose).jumps, 0.045, 0.06)


def test_jumps_are_in_the_summary_and_the_tables_and_are_no_repetitions(tmp_path):
    joints, time = jumping(0.2, 0.4)
    motion = measure_motion(filmed(joints, time))
    assert (motion.repetitions, motion.walks, motion.uncounted, motion.doubts) == ([], [], [], [])
    result, highest = describe_motion(motion).summary
    assert re.fullmatch(
        r"2 jumps: on average 0\.(29|3[01]) m high, 0\.4[89] s in the air\.", result
    )
    assert re.fullmatch(r"The highest jump is 0\.(39|4[012]) m, at 3\.0 s\.", highest)
    write_motion(tmp_path / "csv", tmp_path / "md", motion, "jumps")
    table = pd.read_csv(tmp_path / "csv").set_index(["item", "quantity"])["value"]
    assert (table["all", "jumps"], table["all", "jumps uncertain"]) == (2, 0)
    found = [table["all", "jump height"], table["all", "highest jump"], table["1", "height"]]
    assert found == pytest.approx([0.3, 0.4, 0.2], abs=0.025)
    assert table["2", "flight time"] == pytest.approx(0.571, abs=0.02)


@pytest.mark.parametrize("factor", [2, 4, 8])
def test_a_slowed_jump_gives_the_factor_and_its_height_but_no_time(factor):
    motion = measure_film(slowed(jumping(0.3)[0][6:-3] * Y_UP, factor))
    assert [jump.height for jump in motion.jumps] == pytest.approx([0.3], abs=0.05)
    result, caveat = describe_motion(motion).summary[:2]
    assert result.startswith("Perhaps 1 jump") and "in the air" not in result
    assert f"factor of about {factor}. If so, set fps" in caveat and f"{30 * factor}." in caveat
    assert compute_totals(motion)["jumps uncertain"] == 1


@pytest.mark.parametrize("factor", [1, 2, 4])
def test_a_slowed_run_gives_the_factor_and_marks_the_steps(factor):
    joints, _ = captured("09_01")
    motion = measure_motion(filmed_without_feet(slowed(joints, factor)))
    assert (motion.slowdown, read(motion, "steps")[1]) == (factor, factor > 1)


def test_a_slow_walk_is_no_slow_motion():
    joints, _ = captured("07_01")
    assert measure_motion(filmed_without_feet(slowed(joints, 2))).slowdown == 1


def test_a_jump_onto_a_box_has_the_height_of_the_hips():
    (jump,) = find(*jumping(0.5, box=0.4))
    assert jump.height == pytest.approx(0.5, abs=0.03)


def test_a_wrong_scale_is_marked():
    joints, time = jumping(0.3)
    (jump,) = find(1.6 * joints, time)
    assert jump.doubt == WRONG_GRAVITY and jump.acceleration == pytest.approx(1.6 * g, rel=0.05)


def test_feet_that_rise_too_little_for_the_flight_are_marked():
    joints, time = jumping(0.45)
    feet = [*ANKLES, 14, 15, 16, 17]
    joints[:, feet] = joints[0, feet] + 0.4 * (joints[:, feet] - joints[0, feet])
    assert [jump.doubt for jump in find(joints, time)] == ["the feet rise much less than the hips"]


def test_a_recorded_jump_is_right_whether_its_feet_point_or_not():
    joints = recorded("16_06")
    (true,) = (flight for flight in find_true_flights(joints) if flight.kind == "jump")
    time = np.arange(len(joints)) / 30
    (pointed,), (flat,) = (find(each * Y_UP, time) for each in (joints, flatten_feet(joints)))
    assert flat.flight_time == pytest.approx(pointed.flight_time, abs=0.001)
    (jump,) = measure_film(joints).jumps
    assert jump.flight_time == pytest.approx(true.landing - true.take_off, abs=0.03)
    assert jump.height == pytest.approx(true.height, abs=0.04)


@pytest.mark.parametrize("gap", [(1.3, 2.0), (0.9, 1.6), (0.6, 1.25)])
def test_the_only_jump_is_no_sure_0_if_a_gap_hides_it(gap):
    joints = np.pad(jumping(0.4)[0], ((0, 90), (0, 0), (0, 0)), "edge")
    assert read(measure_film(joints * Y_UP, gap=gap), "jumps")[1]


@pytest.mark.parametrize(("start", "end"), [(0.3, 1.25), (1.35, 2.2), (1.05, 1.55)])
def test_a_slowed_jump_that_is_cut_off_is_no_sure_0(start, end):
    joints, time = jumping(0.4)
    part = slowed(joints[(time > start) & (time < end)] * Y_UP, 4)
    assert read(measure_film(part), "jumps") == (0, True)


def test_a_short_gap_does_not_hide_slow_motion():
    joints = slowed(jumping(0.4)[0][15:60] * Y_UP, 4)
    assert measure_film(joints, gap=(3.1, 3.25)).slowdown == 4


def test_a_drop_from_a_box_is_no_sure_0():
    joints, time = jumping(0.4)
    drop = joints[time > FIRST_S + 0.28]
    joints = np.concatenate([drop[[0] * 45], drop])
    jumps, candidates = search(joints, np.arange(len(joints)) / 30)
    assert not jumps and [c.reason for c in candidates] == ["both feet seem to leave the ground"]


def test_pull_ups_are_neither_jumps_nor_slow_motion():
    rise = np.sin(np.pi * np.arange(240)[:, None] / 60) ** 2
    joints = puppet(25 * (1 - rise) * [1, 1], 50 * (1 - rise) * [1, 1])
    joints[..., 1] -= 0.45 * rise
    shoulders, elbows, wrists = (WITH_FEET.sides(name) for name in ("shoulder", "elbow", "wrist"))
    joints[:, wrists] = joints[0, shoulders] + [0.1, -0.53, 0]
    joints[:, elbows] = (joints[:, shoulders] + joints[:, wrists]) / 2
    joints[:, elbows, 0] += 0.25 * np.sqrt(rise)
    motion = measure_film(joints * Y_UP)
    assert (read(motion, "jumps"), motion.slowdown) == ((0, False), 1)


def test_a_short_gap_and_a_cut_in_brisk_squats_leave_no_jumps_sure():
    joints, time = squats(3, fps=15)
    motion = measure_with_gap(joints[7:], time[:-7] / 2, 1.0, 1.1)
    assert read(motion, "jumps") == (0, False)


def test_a_gap_in_standing_leaves_no_jumps_sure():
    joints = jumping(0.4)[0][[0] * 150]
    assert read(measure_film(joints * Y_UP, gap=(2, 2.7)), "jumps") == (0, False)


def test_a_jump_with_hidden_feet_is_no_sure_0():
    jumps, candidates = search(*jumping(0.3), seen=False)
    assert not jumps and "the feet are not seen" in candidates[0].reason


def test_squat_jumps_without_a_pause_are_no_repetitions():
    joints, _ = jumping(0.3)
    crouched = np.flatnonzero(np.diff(np.sign(np.diff(joints[:, 2, 1]))) < 0) + 1
    up = joints[crouched[crouched < 30 * FIRST_S][-1] : round(30 * (FIRST_S + 0.25))]
    joints = np.tile(np.concatenate([up, up[::-1]]), (6, 1, 1))
    motion = measure_motion(filmed(joints, np.arange(len(joints)) / 30))
    assert (len(motion.jumps), motion.repetitions) == (6, [])


@pytest.mark.parametrize(("rest_s", "lead_s"), [(0, 0.2), (2.5, 1.8)])
def test_the_arms_of_squat_jumps_make_no_repetitions(rest_s, lead_s):
    """The right arm swings out and back, in each jump or before its crouch."""
    joints, _ = jumping(0.3)
    joints = np.pad(joints, ((round(30 * rest_s), 0), (0, 0), (0, 0)), "edge")
    since = np.arange(len(joints)) / 30 - (rest_s + FIRST_S - lead_s)
    swing = 2 * np.exp(-((since / 0.25) ** 2))[:, None]
    shoulder, elbow, wrist = (WITH_FEET.index[f"r_{n}"] for n in ("shoulder", "elbow", "wrist"))
    for joint, length in ((elbow, 0.3), (wrist, 0.55)):
        arm = np.hstack([np.sin(swing), np.cos(swing), 0 * swing])
        joints[:, joint] = joints[:, shoulder] + length * arm
    joints = np.tile(joints, (5, 1, 1))
    motion = measure_motion(filmed(joints, np.arange(len(joints)) / 30))
    assert (len(motion.jumps), motion.repetitions) == (5, [])


def test_tucked_legs_do_not_add_to_the_height():
    """The centre of mass rises by 0.3 m. The legs are lifted, so the hips rise less."""
    assert [j.height for j in find(*jumping(0.3, tuck=0.35))] == pytest.approx([0.27], abs=0.03)


def test_a_jump_next_to_a_gap_is_marked_and_one_that_is_cut_off_is_left_out():
    joints, time = jumping(0.3, 0.3)
    jumps = find(joints, time, seen=(time < 0.3) | (time > 0.6))
    assert [jump.doubt for jump in jumps] == ["the feet are not always visible", ""]
    assert len(find(joints[time < 3.4], time[time < 3.4])) == 1


def test_hops_on_one_leg_are_jumps_but_from_foot_to_foot_they_are_steps():
    joints, time = hopping(6)
    lifted = joints.copy()
    lifted[:, [ANKLES[1], 16, 17], 1] -= 0.2
    # This stiff doll has no push, so only the middles of its flights can be right.
    middles = [(jump.take_off + jump.landing) / 2 for jump in find(lifted, time)]
    assert middles == pytest.approx(0.65 + 0.5 * np.arange(6), abs=0.02)
    lift = 0.2 * np.cos(2 * np.pi * (time - 0.4))
    joints[:, ANKLES, 1] -= np.maximum(np.outer(lift, [1, -1]), 0)
    assert find(joints[11:-15, :14], time[11:-15]) == []


def test_jumping_jacks_are_two_jumps_and_one_repetition_each():
    joints, time = hopping(12)
    spread = np.sin(np.pi * np.clip(time - 0.4, 0, 6))[:, None] ** 2
    joints[:, KNEES, 2] += spread * [-0.12, 0.12]
    joints[:, [*ANKLES, 14, 15, 16, 17], 2] += 0.24 * spread * [-1, 1, -1, -1, 1, 1]
    motion = measure_motion(filmed(joints, time))
    assert (len(motion.jumps), len(motion.repetitions), motion.walks) == (12, 6, [])


def test_a_burpee_is_one_repetition_with_one_jump():
    jump, _ = jumping(0.2)
    lean = np.radians(75) * np.sin(np.linspace(0, np.pi, 50)) ** 2
    ankles = jump[0, ANKLES].mean(0)
    plank = [Rotation.from_euler("z", angle).apply(jump[0] - ankles) + ankles for angle in lean]
    joints = np.tile(np.concatenate([plank, jump[6:-10]]), (4, 1, 1))
    motion = measure_motion(filmed(joints, np.arange(len(joints)) / 30))
    assert (len(motion.jumps), len(motion.repetitions)) == (4, 4)


def test_squats_before_a_jump_keep_their_count():
    squatting, (jump, _) = squats(3)[0], jumping(0.3)
    joints = np.concatenate([squatting, squatting[[-1] * 20], jump])
    motion = measure_motion(filmed(joints, np.arange(len(joints)) / 30))
    assert (len(motion.repetitions), len(motion.jumps), motion.doubts) == (3, 1, [])


@pytest.mark.parametrize("n_joints", [14, 18])
def test_squats_heel_raises_pull_ups_and_running_are_no_jumps(n_joints):
    squatting, time = squats(3)
    rise = np.sin(np.pi * time[:, None]) ** 2
    heel_raises = puppet(0 * rise + [0, 0], 0, -35 * rise)
    heel_raises[..., 1] -= heel_raises[:, 14:, 1].max(1, keepdims=True)
    pull_ups = puppet(0 * rise + [0, 0], 0) - 0.45 * rise[..., None] * [0, 1, 0]
    for joints, slowdown in ((squatting, 0.4), (heel_raises, 0.8), (pull_ups, 1.5)):
        assert find(joints[:, :n_joints], slowdown * time) == []
    joints, time = captured("09_01")
    assert find(joints * Y_UP, time) == []


@pytest.mark.parametrize("n_frames", [1, 2, 3, 5])
def test_few_frames_of_a_jump_and_unknown_joints_give_no_jump(n_frames):
    joints, time = jumping(0.3)
    assert find(joints[36:][:n_frames], time[:n_frames]) == []
    assert find(np.nan * joints, time) == []


@pytest.mark.slow
def test_captured_jumps_are_found_after_the_refinement():
    recordings = read_recordings(MOCAP, "training")
    chosen = [r for r in recordings if r.name in ("105_48", "118_13", "118_21", "16_06")]
    table = pd.DataFrame(row for r in chosen for row in check(r, None, 30, feet=True))
    assert (table["jumps"].sum(), table["missed"].sum()) == (4, 0) and "false" not in table
    assert table["flight time (ms)"].abs().mean() < 40


def test_a_jump_that_is_lost_in_the_air_marks_the_count():
    joints, time = jumping(0.2, 0.4)
    pose = filmed(joints, time)
    is_lost = (time > FIRST_S + PERIOD_S - 0.2) & (time < FIRST_S + PERIOD_S + 0.8)
    motion = measure_motion(replace(pose, estimated=~is_lost))
    assert "jumps" in [doubt.count for doubt in motion.doubts]
    assert compute_totals(motion)["jumps uncertain"] == 1


@pytest.mark.parametrize("start", [2.85, 3.2, 3.35])
def test_a_short_gap_in_a_flight_marks_that_jump(start):
    first, second = measure_with_gap(*jumping(0.3, 0.3), start, start + 0.2).jumps
    assert not first.doubt and "not visible" in second.doubt


def test_hidden_legs_mark_the_count_of_jumps():
    joints, time = jumping(0.3, 0.3, 0.3)
    joints = np.concatenate([joints[:68], joints[[67] * 75], joints[68:]])
    time = np.arange(len(joints)) / 30
    confidence = np.ones(joints.shape[:2])
    confidence[np.ix_(time > 3.5, [*ANKLES, *KNEES])] = 0.1
    summary, _ = describe_motion(measure_motion(filmed(joints, time, confidence)))
    assert summary[0].startswith("Perhaps 1 jump at 1.0 s")
    assert "The number of jumps is uncertain: the feet are not seen" in " ".join(summary)


@pytest.mark.parametrize(("n", "period"), [(3, 1.2), (4, 1.0), (5, 1.2)])
def test_quick_squats_between_jumps_are_all_counted(n, period):
    deep = np.sin(np.pi * np.arange(round(n * period * 30)) / 30 / period)[:, None] ** 2 * [1, 1]
    squatting, jump = puppet(45 * deep, 90 * deep, 45 * deep), jumping(0.3)[0]
    squatting += (jump[0, 0] - squatting[:, :1]) * [0, 1, 0]
    joints = np.concatenate([jump[:62], squatting, jump[6:]])
    motion = measure_motion(filmed(joints, np.arange(len(joints)) / 30))
    assert (len(motion.repetitions), len(motion.jumps)) == (n, 2)
    assert (motion.doubts, motion.uncounted) == ([], [])


def test_a_jump_explains_travel_but_no_gap():
    reasons = "the person travels, but no steps are found", "the feet are not seen"
    travel, gap = (Doubt("steps", 0.8, 1.8, reason, 2) for reason in reasons)
    assert drop_explained([travel, gap], find(*jumping(0.3))) == [gap]


@pytest.mark.parametrize(
    ("start", "end", "n_whole"),
    [(0, 3.3, 1), (0, 3.52, 1), (1.0, 5, 1), (1.4, 5, 1), (1.15, 5, 1), (0, 1.45, 0)],
)
def test_a_jump_that_is_cut_off_marks_the_count(start, end, n_whole):
    motion = measure_part(*jumping(0.3, 0.3), start, end, is_selected=True)
    assert read(motion, "jumps") == (n_whole, True)
    assert {doubt.reason for doubt in motion.doubts} == {"a jump is cut off"}


def test_a_running_step_that_is_cut_off_is_no_jump():
    joints, time = captured("09_01")
    for end in range(10, len(time)):
        assert search(joints[:end] * Y_UP, time[:end]) == ([], [])
