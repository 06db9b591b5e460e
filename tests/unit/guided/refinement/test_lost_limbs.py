"""A doll runs on the spot, seen from its right side. The detector loses its far ankle."""

import json
from functools import cache

import cv2
import numpy as np
import pytest
from puppet import puppet

import flowpose
from flowpose.flow.sparse.joint_tracker import JointTracker
from flowpose.flow.sparse.lucas_kanade import build_image_pyramid, drop_fine_levels, track_points
from flowpose.geometry.skeletons import LIMBS
from flowpose.guided.refinement.energy import Observations
from flowpose.guided.refinement.lost_limbs import recover_lost_limbs
from flowpose.io.storage.pose_file import read_initial_estimate, write_initial_estimate

FPS, STRIDE_FRAMES, SIZE, FOCAL_PX = 30, 24, (320, 320), 600
NEAR_ANKLE, FAR_ANKLE = LIMBS[0, 2]
T = 2 * STRIDE_FRAMES
# The far knee is bent most in the frames 12 and 36.
LOST = np.abs(np.arange(T) % STRIDE_FRAMES - 12) <= 3
NEAR_PEAK_DEG = 90


@cache
def film(far_peak_deg):
    """The images, and the true joints in px. Each bone has a pattern that moves with it."""
    phase = 2 * np.pi * np.arange(T)[:, None] / STRIDE_FRAMES + [np.pi, 0]
    swing = np.sin(phase / 2) ** 4
    joints = puppet(10 * swing, 8 + (np.array([NEAR_PEAK_DEG, far_peak_deg]) - 8) * swing)[:, :14]
    joints = joints + [0, -0.05, 4]
    pixels = FOCAL_PX * joints[..., :2] / joints[..., 2:] + (np.array(SIZE) - 1) / 2
    rng = np.random.default_rng(0)
    images = np.tile(rng.integers(30, 36, (*SIZE, 1), np.uint8), (T, 1, 1, 3))
    # The far side is drawn first.
    for limb in LIMBS.transpose(2, 0, 1)[::-1].reshape(4, 3):
        for upper, lower in limb[:2], limb[1:]:
            for along, grey in zip(np.linspace(0, 1.1, 12), rng.integers(70, 255, 12), strict=True):
                centres = 16 * ((1 - along) * pixels[:, upper] + along * pixels[:, lower])
                for image, centre in zip(images, centres.round().astype(int), strict=True):
                    cv2.circle(image, centre, 16 * 8, [int(grey)] * 3, -1, cv2.LINE_AA, shift=4)
    return images, pixels


@cache
def make_clip(far_peak_deg, *, is_lost=True, confidence=0.4):
    """While the far ankle is doubtful, a lost one is put on the near one."""
    images, pixels = film(far_peak_deg)
    keypoints = np.dstack([pixels, np.full((T, 14), 0.9)])
    keypoints[LOST, FAR_ANKLE, 2] = confidence
    if is_lost:
        keypoints[LOST, FAR_ANKLE, :2] = pixels[LOST, NEAR_ANKLE]
    options = {"estimator": {"pose": {"format": "none"}}, "focal_length": f"{FOCAL_PX} px"}
    return flowpose.Clip.from_arrays(images, FPS, keypoints=keypoints, cuts=[], **options)


def refine(clip, **refinement):
    return flowpose.Person(clip, flowpose.refine_pose(clip, refinement=refinement))


def measure_peaks(person):
    """The mean peaks of the near and the far knee, degrees."""
    angles = person.angles[["right knee flexion", "left knee flexion"]].to_numpy()
    return angles.reshape(2, STRIDE_FRAMES, 2).max(1).mean(0)


@pytest.mark.slow
@pytest.mark.parametrize("far_peak_deg", [NEAR_PEAK_DEG, 55], ids=["no limp", "limp"])
def test_a_lost_leg_gets_its_own_peak_back(far_peak_deg):
    """The reference has the true keypoints. A limp of 35 degrees must stay."""
    near, far = measure_peaks(refine(make_clip(far_peak_deg, is_lost=False, confidence=0.9)))
    assert near - far == pytest.approx(NEAR_PEAK_DEG - far_peak_deg, abs=8)
    clip = make_clip(far_peak_deg)
    assert measure_peaks(refine(clip, repair=False))[1] < far - 15
    person = refine(clip)
    assert measure_peaks(person) == pytest.approx([near, far], abs=7)
    assert person.carried.sum() == person.carried[LOST, FAR_ANKLE].sum() >= 10
    assert person.seen.all()


@pytest.mark.slow
@pytest.mark.parametrize("keys", [{"is_lost": False}, {"confidence": 0.9}])
def test_keypoints_that_are_right_or_confident_are_not_carried(keys):
    assert not refine(make_clip(55, **keys)).carried.any()


@pytest.mark.slow
def test_a_wrong_angle_that_is_not_repaired_has_a_larger_expected_error():
    right, wrong = (refine(make_clip(90, is_lost=lost, confidence=0.9)) for lost in (False, True))
    assert not right.uncertain["left knee flexion"].any()
    assert wrong.uncertain["left knee flexion"][LOST].any()
    assert not wrong.uncertain["right elbow flexion"].any()


@pytest.mark.slow
def test_a_dense_flow_keeps_the_votes_of_the_sparse_one():
    clip = make_clip(90)
    pose = flowpose.refine_pose(clip, np.zeros((T - 1, *SIZE, 2), np.float32))
    np.testing.assert_array_equal(pose.repairs.carried.any(1), LOST)


@pytest.mark.slow
def test_the_votes_reach_a_studys_files_and_the_exports(tmp_path, provenance):
    clip, files = make_clip(90), (tmp_path / "pose_0.h5", tmp_path / "keypoints.h5")
    write_initial_estimate(*files, clip, provenance)
    votes = read_initial_estimate(*files).joint_flow.votes
    np.testing.assert_allclose(votes[LOST, FAR_ANKLE], film(90)[1][LOST, FAR_ANKLE], atol=5)

    person = refine(clip)
    for suffix in "npz", "csv", "coco.json":
        person.save(tmp_path / f"pose.{suffix}")
    np.testing.assert_array_equal(np.load(tmp_path / "pose.npz")["carried"][:, FAR_ANKLE], LOST)
    table = np.genfromtxt(tmp_path / "pose.csv", delimiter=",", names=True)
    np.testing.assert_array_equal(table["carried"].reshape(T, 14), person.carried)
    coco = json.loads((tmp_path / "pose.coco.json").read_text())
    left_ankle = coco["categories"][0]["keypoints"].index("left_ankle")
    assert [row["carried"][left_ankle] for row in coco["annotations"]] == LOST.tolist()


def vote(confidence, gap=()):
    """The votes for the true joints of the doll. Nobody is found in the frames of the gap."""
    (images, pixels), tracker, rows = film(90), JointTracker(), []
    for t, image in enumerate(images):
        if t not in gap:
            rows.append(tracker.n_frames)
            tracker.update(build_image_pyramid(image), pixels[t], confidence[t])
        elif tracker.is_active:
            tracker.update(build_image_pyramid(image), np.full((14, 2), np.nan), np.zeros(14))
    return tracker.result(rows)["votes"]


@pytest.mark.slow
@pytest.mark.parametrize("scale", [1, 0.5])
def test_votes_come_from_five_frames_away_in_both_directions(scale):
    """A vote goes six frames far, and a single one does not count. Any scale will do."""
    confidence = np.full((T, 14), 0.9)
    confidence[:9, 6] = confidence[17:31, 6] = confidence[40:, 6] = 0.3
    has_vote = np.isfinite(vote(scale * confidence)).all(-1)
    expected = np.r_[4:9, 17:22, 26:31, 40:45]
    assert np.argwhere(has_vote).tolist() == [[t, 6] for t in expected]


def test_no_vote_crosses_frames_that_were_left_out():
    confidence = np.full((T, 14), 0.9)
    confidence[30:, 6] = 0.3
    assert np.isnan(vote(confidence, gap=range(20, 30))).all()


def test_votes_follow_a_swap_but_do_not_count_near_its_ends():
    swapped, keypoints = np.zeros((40, 3), bool), np.tile(film(90)[1][0], (40, 1, 1))
    swapped[10:30, 1] = True
    weights = np.ones((40, 14))
    confidence = np.where(np.arange(14) < 6, 0.4, 0.8) * weights
    observations = Observations(
        np.arange(40) / FPS, keypoints, confidence, 0 * keypoints[1:], weights[1:]
    )
    votes = np.full_like(keypoints, np.nan)
    votes[:, NEAR_ANKLE] = 300
    moved, is_lost = recover_lost_limbs(observations, votes, swapped)
    assert np.flatnonzero(is_lost[:, NEAR_ANKLE]).tolist() == [0, 1, 2, 3, 37, 38, 39]
    assert np.flatnonzero(is_lost[:, FAR_ANKLE]).tolist() == list(range(17, 24))
    np.testing.assert_array_equal(moved.flow_weights == 0, is_lost[:-1])
    np.testing.assert_array_equal(moved.confidence, np.where(is_lost, 0.8, confidence))


def test_a_large_person_is_tracked_in_the_same_way_without_the_fine_levels():
    images, pixels = film(90)
    first, second = (
        build_image_pyramid(cv2.resize(image, None, fx=3, fy=3)) for image in images[:2]
    )
    small, points = drop_fine_levels(first, 700), 3 * pixels[0]
    assert sum(level.size for level in small) < first[0].size / 10
    expected = track_points(first, second, points, 700)
    np.testing.assert_array_equal(track_points(small, second, points, 700), expected)
    # If the person has become smaller, the finest level that is left is used.
    np.testing.assert_allclose(track_points(small, second, points, 600)[2:4], expected[2:4], atol=2)
