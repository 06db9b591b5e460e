"""Poses in other units or axes, and estimates that go on with somebody else, are refused."""

import re
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from given_people import assemble_checked, from_arrays, read

from flowpose.errors import InputError
from flowpose.frames.frame_selection import select_indices
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.geometry.skeletons import LIMBS, MIRRORED
from flowpose.io.joints.plausibility import (
    check_shape,
    check_size,
    find_jumps,
    is_mirrored,
    report_jumps,
    warn_of_small_body,
)
from flowpose.settings import FrameSettings

DEMO = Path(__file__).parents[4] / "resources" / "demo" / "mediapipe.npz"
SIZE, PX_PER_M = (640, 480), 150
HEIGHT_PX = 1.59 * PX_PER_M


def header(n, fps=10.0, size=SIZE, width=None):
    index = np.arange(n)
    return FramesHeader(
        index,
        index / fps,
        VideoInfo(size, fps, n),
        CropTransform.from_video_size(size, None, width),
    )


@pytest.fixture
def moving(body, rng):
    """A person who turns a little and moves his arms, in 30 frames, m."""
    angle = np.linspace(-0.6, 0.6, 30)
    sin, cos, zero, one = np.sin(angle), np.cos(angle), 0 * angle, 0 * angle + 1
    rotation = np.stack([cos, zero, sin, zero, one, zero, -sin, zero, cos], -1).reshape(-1, 3, 3)
    return body @ rotation + rng.normal(0, 0.02, (30, 14, 3))


@pytest.fixture
def joints_2d(moving, rng):
    """Where he is seen, px."""
    return PX_PER_M * moving[..., :2] + [300, 250] + rng.normal(0, 2, (30, 14, 2))


# Of 0.5 m a newborn, of 2.5 m the tallest; this one has 1.75 m.
@pytest.mark.parametrize("height", [0.5, 2.5])
def test_people_of_any_height_and_posture_are_accepted(moving, height):
    check_size(moving * height / 1.75, "p.npz")
    moving[:, [0, 5]] = moving[:, [2, 3]] + [0, 0.1, 0.1]
    check_size(moving * height / 1.75, "p.npz")


@pytest.mark.parametrize(
    ("factor", "length", "units"),
    [
        (1000, r"3\d\d m", ["mm", "m"]),
        (0.001, r"0\.0003\d+ m", ["m", "mm"]),
        (3.28, r"1\.\d+ m", ["m"]),
    ],
)
def test_joints_in_other_units_are_refused(moving, factor, length, units):
    with pytest.raises(InputError, match=rf"p.npz: joints_3d: \D*{length}\b.*0\.35 m") as error:
        check_size(moving * factor, "p.npz: joints_3d")
    remedy = str(error.value).partition("0.35 m")[2]
    assert re.findall(r"\b[cm]?m\b", remedy) == units


@pytest.mark.parametrize(
    ("unit_m", "is_small"), [(1, False), (1.3, False), (1.7, True), (2.2, True)]
)
def test_joints_in_heights_or_in_the_unit_of_hybrik_give_a_warning(
    moving, caplog, unit_m, is_small
):
    warn_of_small_body(moving / unit_m, "p.npz")
    assert bool(re.search("WARNING .* p.npz: .*height", caplog.text)) == is_small


def test_limbs_that_are_not_known_do_not_count(moving):
    moving[:, 6:] = np.nan
    check_size(moving, "t.npz")
    with pytest.raises(InputError, match=r"t.npz: .*\bmm\b"):
        check_size(1000 * moving, "t.npz")
    check_size(np.full((3, 14, 3), np.nan), "t.npz")


@pytest.fixture
def flexed(moving):
    """The person with knees that are 10 cm in front of the line between hip and ankle."""
    ahead = np.cross([0, 1, 0], moving[:, 3] - moving[:, 2])
    ahead /= np.linalg.norm(ahead, axis=-1, keepdims=True)
    moving[:, [1, 4]] = (moving[:, [0, 5]] + moving[:, [2, 3]]) / 2 + 0.1 * ahead[:, None]
    return moving


@pytest.mark.parametrize("mirrored", [[-1, 1, 1], [1, -1, 1], [1, 1, -1], [-1, -1, -1]])
def test_mirrored_poses_are_refused(flexed, joints_2d, mirrored):
    check_shape(flexed, joints_2d, header(30), "p.npz")
    with pytest.raises(InputError, match=r"p.npz: .*mirrored"):
        check_shape(flexed * mirrored, joints_2d, header(30), "p.npz")


@pytest.mark.parametrize(("degrees", "mirrored"), [(9, False), (18, False), (30, True)])
def test_overextended_knees_are_no_mirror_image(flexed, degrees, mirrored):
    middle = (flexed[:, [0, 5]] + flexed[:, [2, 3]]) / 2
    backward = (middle - flexed[:, [1, 4]]) / 0.1
    half_leg = np.linalg.norm(middle - flexed[:, [2, 3]], axis=-1, keepdims=True)
    flexed[:, [1, 4]] = middle + backward * half_leg * np.tan(np.radians(degrees / 2))
    assert is_mirrored(flexed) == mirrored


def test_the_elbows_decide_if_the_knees_are_nearly_straight():
    """The person faces +x with y down, so that the right side is at -z."""
    joints, sides = np.zeros((2, 14, 3)), np.array([[0, 0, -0.15], [0, 0, 0.15]])
    legs, arms = [[0, 0], [0.03, 0.42], [0, 0.84]], [[0, -0.5], [-0.08, -0.25], [0, 0]]
    joints[:, LIMBS] = np.pad([legs, arms], ((0, 0), (0, 0), (0, 1)))[:, :, None] + sides
    assert not is_mirrored(joints) and is_mirrored(joints * [1, 1, -1])
    joints[:, LIMBS[0, 1], 0] *= -1
    assert not is_mirrored(joints)


def test_left_and_right_swapped_in_some_frames_are_not_reported_as_mirrored(flexed, joints_2d):
    flexed[::3] = flexed[::3, MIRRORED]
    check_shape(flexed, joints_2d, header(30), "p.npz")


@pytest.mark.parametrize(
    ("px_per_unit", "value_range", "width"), [(240, "-1 to 1", None), (640, "0 to 1", 320)]
)
def test_joints_that_are_fractions_of_the_image_give_a_warning(
    moving, joints_2d, px_per_unit, value_range, width, caplog
):
    used = header(30, width=width)
    check_shape(moving, used.crop.to_frame(joints_2d), used, "p.npz")
    assert not caplog.text
    check_shape(moving * PX_PER_M / px_per_unit, used.crop.to_frame(joints_2d), used, "p.npz")
    assert re.search(f"p.npz: .* {value_range}", caplog.text)


def test_a_child_in_metres_gives_no_warning(moving, joints_2d, caplog):
    check_shape(0.55 * moving, joints_2d, header(30), "p.npz")
    assert not caplog.text


@pytest.mark.slow
@pytest.mark.parametrize(
    ("camera", "step"), [("cam01", 1), ("cam02", 6), ("cam02", 20), ("cam03", 6), ("cam04", 20)]
)
def test_real_estimates_are_accepted(camera, step, caplog):
    """In cam02, left and right are exchanged in a third of the frames."""
    size = (1080 if camera < "cam03" else 1088), 1920
    used = header(100, 60.0, size, 432).select(range(0, 100, step))
    person = read("mediapipe", used, file=DEMO, camera=camera)
    pose, _ = assemble_checked(person, person, used)
    assert pose.missing == () and "axes" not in caplog.text


ESTIMATES = from_arrays("p.npz", header(1), joints_2d=np.ones((1, 14, 2)))


def find_bad_frames(joints_2d, header, people, px_per_m=None):
    jumps = find_jumps(joints_2d, header, people, px_per_m)
    report_jumps(jumps, header, "", strict=people.needs_checks)
    return jumps.is_bad


def shift_person(body, heights):
    """A person whose hips are so many of his heights to the right, px."""
    joints_2d = PX_PER_M * body[:, :2] + np.array([100, 250])
    return joints_2d + np.multiply.outer(np.asarray(heights), [[HEIGHT_PX, 0]])


@pytest.mark.parametrize(("fps", "shift"), [(5, 1.9), (10, -3.2), (60, 1.9)])
def test_somebody_else_is_noticed_and_the_suggested_segments_have_one_person(body, fps, shift):
    """From 1.4 to 3.2 s and after it, others are followed."""
    used = header(5 * fps, fps)
    first, second = np.searchsorted(used.time, [1.4 - 1e-6, 3.2 - 1e-6])
    joints_2d = shift_person(body, shift * (used.index >= first) + shift * (used.index >= second))
    with pytest.raises(InputError) as error:
        find_bad_frames(joints_2d, used, ESTIMATES)
    text = str(error.value)
    assert re.search(rf"\b{first - 1}\D+{first}\D+{used.time[first - 1]:.2f}\D+1\.40\b", text)
    assert re.search(rf" {second - 1}\D+{second}\b", text)
    segments = []
    for settings in re.findall(r"(?:frames\.\w+ [\d.]+(?:, )?)+", text):
        keys = {key: float(s) for key, s in re.findall(r"frames\.(\w+) ([\d.]+\d)", settings)}
        segments.append(select_indices(FrameSettings(first=0, **keys), used.time))
    n = len(joints_2d)
    assert sorted(segments, key=min) == [range(first), range(first, second), range(second, n)]
    assert len(segments[0]) == max(map(len, segments))


def test_another_shot_of_the_same_place_is_noticed_by_its_scale(body):
    """Not by the person's size in the image, which changes when he crouches."""
    scale = np.where(np.arange(18) < 9, 1, 0.5)
    joints_2d = shift_person(body, [0] * 18) * scale[:, None, None]
    joints_2d += (250 - joints_2d[:, [2, 3]].mean(1))[:, None]
    find_bad_frames(joints_2d, header(18), ESTIMATES, np.ones(18))
    with pytest.raises(InputError, match=r"p.npz: \D*8\D+9\b"):
        find_bad_frames(joints_2d, header(18), ESTIMATES, scale)
    # He comes nearer, from 6 to 2 m in 1.7 s; in one frame the estimate fails.
    near = 1 / np.linspace(6, 2, 18)
    near[5] *= 3
    assert np.flatnonzero(find_bad_frames(joints_2d, header(18), ESTIMATES, near)).tolist() == [5]


def test_frames_without_anybody_do_not_hide_a_change(body):
    joints_2d = shift_person(body, [0] * 9 + [2] * 9)
    joints_2d[8:10] = np.nan
    with pytest.raises(InputError, match=r"p.npz: \D*7\D+10\D+0\.70\D+1\.00\b"):
        find_bad_frames(joints_2d, header(18), ESTIMATES)


@pytest.mark.parametrize("outliers", [[0], [4, 6, 8], [16, 17], [7, 8, 9]])
def test_short_outliers_are_no_identity_switch(body, outliers):
    joints_2d = shift_person(body, 3 * np.isin(np.arange(18), outliers))
    assert np.flatnonzero(find_bad_frames(joints_2d, header(18), ESTIMATES)).tolist() == outliers
    own = replace(ESTIMATES, needs_checks=False, may_have_bad_frames=False)
    assert not find_bad_frames(joints_2d, header(18), own).any()


@pytest.mark.parametrize("fps", [10, 50])
@pytest.mark.parametrize("factors", [[0.56, 0.9, 0.9], [0.5, 0.7, 0.72, 1, 0.9, 1, 0.5]])
def test_a_pose_that_shrinks_at_once_and_recovers_slowly_is_no_switch(body, fps, factors, caplog):
    """The second series is like that of a real estimator on Human3.6M, which confused the arms."""
    scale = np.ones(4 * fps)
    scale[20 : 20 + len(factors)] /= factors
    is_bad = find_bad_frames(
        shift_person(body, [0] * 4 * fps), header(4 * fps, fps), ESTIMATES, scale
    )
    np.testing.assert_array_equal(is_bad, scale > 1.5)
    assert re.search(r"p.npz: \D*20\b", caplog.text)


@pytest.mark.parametrize(("n_other", "is_usable"), [(19, True), (25, False)])
def test_somebody_else_in_up_to_a_fifth_of_the_frames_is_bridged(body, n_other, is_usable):
    is_other = np.isin(range(100), range(30, 30 + n_other))
    arguments = shift_person(body, 3 * is_other), header(100), ESTIMATES
    if is_usable:
        np.testing.assert_array_equal(find_bad_frames(*arguments), is_other)
    else:
        with pytest.raises(InputError, match=r"p.npz: \D*29\D+30\b"):
            find_bad_frames(*arguments)


@pytest.mark.parametrize("fps", [5, 10, 30, 60])
def test_cyclists_are_accepted(body, fps):
    """Of 60 km/h, ten heights a second. They cross the image and stop in a second."""
    time = np.arange(3 * fps) / fps
    path = 10 * np.where(time < 2, time, 2 + (time - 2) - (time - 2) ** 2 / 2)
    assert not find_bad_frames(shift_person(body, path), header(len(time), fps), ESTIMATES).any()


@pytest.mark.parametrize("fps", [5, 10, 30, 60])
def test_a_somersault_is_accepted(body, fps):
    """Tucked to half of his size, he leaps 2.5 m far and 1 m high in 0.9 s, and stands still."""
    time = np.arange(2 * fps) / fps
    air = ((time - 0.5) / 0.9).clip(0, 1)
    angle = 2 * np.pi * air
    sin, cos = np.sin(angle), np.cos(angle)
    rotated = body[:, :2] @ np.stack([cos, sin, -sin, cos], -1).reshape(-1, 2, 2)
    tucked = rotated * np.where((air > 0) & (air < 1), 0.5, 1)[:, None, None]
    position = np.stack([2.5 * air, -4 * air * (1 - air)], -1)
    joints_2d = PX_PER_M * (tucked + position[:, None]) + 250
    assert not find_bad_frames(joints_2d, header(len(time), fps), ESTIMATES).any()
