"""Steps, repetitions and ranges of motion of people whose motion is known."""

from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from puppet import BONE_M, filmed, puppet, squats
from walker import captured
from walks import find_all_walks

from flowpose.motion.measures import measure_motion
from flowpose.motion.report import write_motion
from flowpose.motion.summary import describe_motion


def striding(fps=30, speed=1.2, stride=1.1, seconds=4.4):
    """The right foot lands after 0.3 s, and then once a stride (s). It stays for 60 % of it."""
    time = np.arange(round(seconds * fps)) / fps
    phase = ((time[:, None] - 0.3) / stride + [0, 0.5]) % 1
    reach = 0.3 * stride * speed
    forward_offset = np.interp(phase, [0, 0.6, 1], [reach, -reach, reach])
    drop = 0.73 - 0.04 * np.sin(np.pi * np.maximum(phase - 0.6, 0) / 0.4)
    half_flexion = np.degrees(np.arccos(np.hypot(forward_offset, drop) / (2 * BONE_M)))
    hip = np.degrees(np.arctan2(forward_offset, drop)) + half_flexion
    return puppet(hip, 2 * half_flexion, 2 * half_flexion - hip), time


@pytest.mark.parametrize("fps", [25, 60])
@pytest.mark.parametrize("treadmill", [False, True])
def test_steps_have_their_times_and_lengths(fps, treadmill):
    joints, time = striding(fps)
    joints[..., 0] += 0 if treadmill else 1.2 * time[:, None]
    (walk,) = find_all_walks(joints * [1, -1, -1], time)
    assert (walk.running, walk.ground_moves) == (False, treadmill)
    assert (walk.cadence, walk.speed) == pytest.approx((120 / 1.1, 1.2), rel=0.005)
    steps = pd.DataFrame(walk.steps)
    assert steps["side"].tolist() == ["right", "left"] * 4
    np.testing.assert_allclose(steps["time"], 0.3 + 0.55 * np.arange(8), atol=0.015)
    np.testing.assert_allclose(steps["contact"], [0.66] * 7 + [np.nan], atol=0.025)
    np.testing.assert_allclose(steps["length"], [np.nan] + [0.66] * 7, atol=0.02)


def test_a_path_that_is_too_long_for_the_steps_does_not_change_the_speed():
    """This happens if the focal length is wrong, and the person walks toward the camera."""
    joints, time = striding()
    joints[..., 0] += 1.1 * 1.2 * time[:, None]
    (walk,) = find_all_walks(joints * [1, -1, -1], time, camera=(10, 1, 0))
    assert walk.speed == pytest.approx(1.2, rel=0.005) and not walk.ground_moves


@pytest.mark.parametrize("clip", ["07_01", "07_04", "08_06", "09_01", "09_06"])
def test_real_walks_and_runs_have_the_speed_of_their_hips_on_a_treadmill_too(clip):
    joints, time = captured(clip)
    velocity = np.polyfit(time, joints[:, 2:4].mean(1), 1)[0] * [1, 0, 1]
    (walk,), (on_treadmill,) = (
        find_all_walks(joints - n * time[:, None, None] * velocity, time) for n in (0, 1)
    )
    assert walk.running == clip.startswith("09")
    assert walk.speed == pytest.approx(np.linalg.norm(velocity), rel=0.04)
    # These clips have no toes, and a runner's ankle hardly rests.
    assert on_treadmill.speed == pytest.approx(walk.speed, rel=0.1 if walk.running else 0.05)
    # Only runners leave the ground.
    assert (walk.steps[0].contact < 60 / walk.cadence) == walk.running


def test_steps_are_no_repetitions_and_pedalling_is_no_walk():
    joints, time = striding()
    motion = measure_motion(filmed(joints, time))
    assert (len(motion.walks), motion.repetitions) == (1, [])
    crank = 2 * np.pi * time[:, None] / 1.1 + [0, np.pi]
    motion = measure_motion(
        filmed(puppet(50 - 22 * np.cos(crank), 70 - 38 * np.cos(crank + 0.4)), time)
    )
    assert (motion.walks, len(motion.repetitions)) == ([], 4)


def test_the_tables_of_three_squats(tmp_path):
    write_motion(tmp_path / "csv", tmp_path / "md", measure_motion(filmed(*squats(3))), "squats")
    table = pd.read_csv(tmp_path / "csv").set_index(["item", "quantity"])["value"]
    header = (tmp_path / "csv").read_text().splitlines()[0]
    assert header == "section,item,quantity,unit,value,uncertain"
    assert [table["all", quantity] for quantity in ("repetitions", "steps", "period")] == [3, 0, 2]
    assert [
        table["left hip flexion", quantity] for quantity in ("smallest", "largest", "range")
    ] == [0, 65, 65]
    assert table["left hip flexion", "largest at"] in (1, 3, 5)
    assert (table["2", "turn"], table["2", "left knee flexion range"]) == (3, 90)
    # The angle is above a tenth of its range from 0.205 s to 1.795 s.
    assert (table["2", "start"], table["2", "duration"]) == pytest.approx((2.205, 1.59), abs=0.03)
    assert "3 repetitions of the legs: one every 2.00 s." in (tmp_path / "md").read_text()


@pytest.mark.parametrize(
    ("height", "keys"), [(None, "height and focal_length"), (1.7, "focal_length")]
)
def test_a_walk_asks_only_for_the_settings_that_are_missing(height, keys):
    pose = filmed(*striding())
    pose = replace(
        pose, header=replace(pose.header, video=replace(pose.header.video, focal_length=None))
    )
    summary, _ = describe_motion(measure_motion(replace(pose, height=height)))
    assert f"Lengths and speed may be 10 to 20 % off. Set {keys}." in summary
