"""Straight limbs are straight or left out, and limbs that really bend keep their angles."""

import numpy as np
import pytest
from puppet import changed
from scipy.spatial.transform import Rotation

from benchmarks.check_limbs import film, move_doll
from flowpose.geometry.joint_angles import joint_angles
from flowpose.geometry.skeletons import KNEES, LIMBS, NECK
from flowpose.guided.expected_errors.foreshortening import find_ambiguous_flexions
from flowpose.guided.refine_pose import refine_pose
from flowpose.people.person import Person
from flowpose.settings import PoseSettings

TIME = np.arange(90) / 30
ALL_SEEN = np.ones((len(TIME), 14), bool)
# One motion out and back, with a rest of 1 s before and after it.
ONCE = np.interp(TIME, [1, 1.5, 2], [0, 1, 0])


def make_person(flexion, *, abduction=0.0, turn=0.0):
    """All four limbs bend forward by `flexion`, in degrees. Unless turned, the person faces us."""
    half, out = np.radians(flexion + 0 * TIME)[:, None] / 2, np.radians(abduction)
    joints = np.zeros((len(TIME), 14, 3))
    joints[:, NECK:] = [[0, -0.5, 0], [0, -0.7, 0]]
    for limb, y, length in zip(LIMBS, (0, -0.5), (0.42, 0.28), strict=True):
        for (start, middle, end), x in zip(limb.T, (-1, 1), strict=True):
            along = np.cos(half) * [x * np.sin(out), np.cos(out), 0]
            joints[:, start] = [0.15 * x, y, 0]
            joints[:, middle] = joints[:, start] + length * (along - np.sin(half) * [0, 0, 1])
            joints[:, end] = joints[:, start] + 2 * length * along
    return joints @ Rotation.from_euler("y", turn, degrees=True).as_matrix() + [0, 0, 10]


def flexion_of(joints):
    return joint_angles(joints)["flexion"][:, LIMBS[:, 1]]


def find_uncertain(joints, seen=ALL_SEEN):
    return find_ambiguous_flexions(joints, TIME, seen)[:, LIMBS[:, 1]]


@pytest.mark.parametrize(
    ("flexion", "turn", "is_uncertain"),
    [(15, 0, False), (25, 0, True), (45, 0, True), (65, 0, False), (25, 75, False)],
)
def test_a_slight_bend_is_known_only_from_the_side(flexion, turn, is_uncertain):
    uncertain = find_uncertain(make_person(flexion, turn=turn))
    assert (uncertain == is_uncertain).all()


def test_a_bend_of_62_degrees_needs_the_pictures_evidence_in_a_wide_stance():
    """The network bends such limbs so far. But it cannot make them shorter for a while."""
    held, once = (make_person(62 * share, abduction=45) for share in (1, ONCE.round()))
    assert find_uncertain(held).all()
    assert not find_uncertain(once).any()


def test_a_deep_squat_from_the_front_keeps_all_its_angles():
    assert not find_uncertain(make_person(100 * ONCE)).any()


def test_a_guessed_bend_takes_away_nothing_that_is_seen():
    seen = ALL_SEEN.copy()
    seen[np.ix_(ONCE > 0, LIMBS[:, 2].ravel())] = False
    assert not find_uncertain(make_person(45 * ONCE), seen).any()


def test_curls_keep_their_angles_without_the_hips():
    joints, seen = make_person(100 * ONCE), ALL_SEEN.copy()
    joints[:, LIMBS[0]], seen[:, LIMBS[0]] = np.nan, False
    assert not find_uncertain(joints, seen).any()


def refine_doll(posture, *, holds):
    """Lift the exact keypoints of a doll, seen from the front. Also return its true joints."""
    rng = np.random.default_rng(0)
    initial, truth = film(rng, move_doll(rng, posture, holds=holds), "front", "exact keypoints")
    return Person(initial, refine_pose(initial, PoseSettings())), truth


@pytest.mark.slow
def test_the_limbs_of_a_wide_stance_are_straight_or_uncertain():
    pose, _ = refine_doll("wide stance", holds=True)
    flexion = pose.compute_angles(pose.joints_camera)["flexion"][:, LIMBS[:, 1]]
    is_certain = ~pose.find_uncertain_angles()["flexion"][:, LIMBS[:, 1]]
    assert flexion[is_certain].max() < 15 and is_certain.mean() >= 0.75


@pytest.mark.slow
def test_squats_from_the_front_keep_their_range():
    pose, truth = refine_doll("squat", holds=False)
    flexion = pose.compute_angles(pose.joints_camera)["flexion"][:, KNEES[0]]
    assert np.ptp(flexion) == pytest.approx(np.ptp(flexion_of(truth)[:, 0, 0]), abs=15)


@pytest.mark.slow
def test_an_angle_that_this_view_does_not_show_is_given_but_marked():
    """This doll's straight knee is bent by the network."""
    pose, _ = refine_doll("warrior", holds=True)
    uncertain = pose.find_uncertain_angles()["flexion"]
    assert uncertain[:, LIMBS[:, 1]].any(0).sum() == 1 and uncertain[:, KNEES[0]].all()
    assert np.isfinite(pose.compute_angles(pose.joints_camera)["flexion"][:, KNEES]).all()
    # The depth of another tool is not doubted.
    assert not changed(pose, is_lifted=False).find_uncertain_angles()["flexion"].any()


@pytest.mark.slow
@pytest.mark.parametrize(("posture", "flexion"), [("hands at the shoulders", 145), ("curl", 120)])
def test_folded_elbows_from_the_front_are_right_or_marked(posture, flexion):
    """With the elbows forward, the picture does not show whether a forearm leads back."""
    pose, _ = refine_doll(posture, holds=True)
    is_right = (
        np.abs(pose.compute_angles(pose.joints_camera)["flexion"][:, LIMBS[1, 1]] - flexion) < 25
    )
    uncertain = pose.find_uncertain_angles()["flexion"][:, LIMBS[1, 1]]
    assert (is_right | uncertain).all()
