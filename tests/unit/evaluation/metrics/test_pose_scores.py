from dataclasses import replace

import numpy as np
import pytest
from far_poses import UNSCALED, far_pose

from flowpose.errors import InputError
from flowpose.evaluation.metrics.pose import POSE_METRICS, score_pose
from flowpose.evaluation.metrics.sequence import read_scores, write_scores
from flowpose.geometry.skeletons import LENGTH_BONES, METRO_14
from flowpose.io.storage import hdf5
from flowpose.types.ground_truth import GroundTruth
from flowpose.types.pose import Keypoints, Repairs

T, PX_PER_M, MIDDLE = 6, 100, 250


@pytest.fixture
def truth(walk):
    return GroundTruth(walk.copy(), np.full((T, 14, 2), np.nan), METRO_14.joints, np.arange(T) / 10)


@pytest.fixture
def evaluate(tmp_path, truth, provenance):
    """Writes the metrics of poses. Returns the evaluated frames, and the metrics of each pose."""

    def run(*joints, missing=(), detections=None, repairs=None):
        poses = [far_pose(x, PX_PER_M, MIDDLE, missing) for x in joints]
        path = tmp_path / "scores.h5"
        keypoints = np.full((T, 14, 2), np.nan) if detections is None else detections
        detected = Keypoints(keypoints, np.isfinite(keypoints).all(-1).astype(float))
        refined = [poses[0], *(replace(pose, repairs=repairs) for pose in poses[1:])]
        stored = []
        for scores in [score_pose(pose, poses[0], truth, detected, UNSCALED) for pose in refined]:
            write_scores(path, scores, provenance)
            stored.append(read_scores(path))
        return stored[-1].flags["scored"], [scores.metrics for scores in stored]

    return run


def test_every_pose_has_all_metrics(tmp_path, truth, evaluate):
    wrong = truth.joints_3d.copy()
    wrong[:, 13, 0] += 0.014
    swapped, outliers = np.zeros((T, 3), bool), np.zeros((T, 14), bool)
    swapped[0, 1] = outliers[2:, 5] = True
    repairs = Repairs(swapped, swapped, outliers, outliers & False)
    scored, (first, second) = evaluate(truth.joints_3d, wrong, repairs=repairs)
    assert list(first) == list(second) == [metric.name for metric in POSE_METRICS]
    means = [metrics["mpjpe_mm"].mean() for metrics in (first, second)]
    assert means == pytest.approx([0, 1], abs=1e-9)
    assert scored.tolist() == [True] * T
    with hdf5.open_file(tmp_path / "scores.h5") as h5:
        assert hdf5.read_text_attribute(h5["mpjpe_mm"], "unit") == "mm"
        assert hdf5.read_text_attribute(h5["accel_mm"], "unit") == "mm/frame²"
        assert hdf5.read_joint_names(h5, "mpjpe_mm") == METRO_14.joints
        assert hdf5.read(h5, "repaired").tolist() == [True] + [False] * 5
        assert hdf5.read(h5, "masked").tolist() == [False] * 2 + [True] * 4
        assert hdf5.read_text_attribute(h5["accel_m_s2"], "unit") == "m/s²"
    np.testing.assert_allclose(
        second["accel_m_s2"].values, second["accel_mm"].values / 1000 * 10**2, atol=1e-9
    )


def test_a_frame_is_scored_where_its_joints_and_hips_are_known(truth, evaluate):
    """Also where the estimate is interpolated, but not where the truth lacks a hip."""
    joints = truth.joints_3d.copy()
    truth.joints_3d[4] = np.nan
    truth.joints_3d[1, 2] = np.nan
    truth.joints_3d[3, 5:] = np.nan
    scored, (metrics,) = evaluate(joints, missing=(0,))
    assert scored.tolist() == [True, False, True, True, False, True]
    assert (metrics["mpjpe_mm"].valid.any(1) == scored).all()


def test_a_later_pose_may_not_lose_joints(truth, evaluate):
    """Or its errors would be averaged over fewer, easier ones."""
    lost = truth.joints_3d.copy()
    lost[1, 2] = np.nan
    with pytest.raises(InputError, match=r"pose: .*joints"):
        evaluate(truth.joints_3d, lost)


@pytest.mark.parametrize("scale", [0.5, 1, 1.5])
def test_a_truth_of_another_size_is_scored_with_a_warning(truth, evaluate, caplog, scale):
    """MediaPipe gives a toddler the legs of an adult. Such a video must stay in the table."""
    keypoints = far_pose(truth.joints_3d, PX_PER_M, MIDDLE).joints_2d
    truth.joints_2d[:] = scale * keypoints
    scored, _ = evaluate(truth.joints_3d, detections=keypoints)
    assert scored.all()
    assert (
        ("does not fit the video" in caplog.text)
        == (f" {scale} times" in caplog.text)
        == (scale != 1)
    )


@pytest.mark.parametrize("poses", [(5,), (T, 5)])
def test_poses_of_another_length_than_the_truth_are_refused(tmp_path, truth, evaluate, poses):
    with pytest.raises(InputError, match=r"pose: .*\(5, 14, 3\)"):
        evaluate(*(truth.joints_3d[:n] for n in poses))
    assert not (tmp_path / "scores.h5").exists()


def test_all_poses_count_the_joints_of_the_first(truth, evaluate):
    first, second = truth.joints_3d.copy(), truth.joints_3d.copy()
    first[2, 13] = np.nan
    second[2, 13] += 1
    _, metrics = evaluate(first, second)
    assert [s["mpjpe_mm"].mean() for s in metrics] == pytest.approx([0, 0], abs=1e-9)
    assert [s["pck_150_percent"].mean() for s in metrics] == [100, 100]


def test_the_2d_motion_is_compared_for_joints_with_ground_truth(truth, evaluate):
    """The pose does not move; the truth knows one joint, which moves by (3, 4)."""
    still = np.repeat(truth.joints_3d[:1], T, axis=0)
    joint = METRO_14.index["l_wrist"]
    truth.joints_2d[:, joint] = np.arange(T)[:, None] * np.array([3.0, 4])
    truth.joints_2d[2, joint] = np.nan
    _, (metrics,) = evaluate(still, missing=(5,))
    expected = np.zeros((T - 1, 14), bool)
    expected[[0, 3, 4], joint] = True
    np.testing.assert_array_equal(metrics["motion_px"].valid, expected)
    np.testing.assert_allclose(metrics["motion_px"].values[expected], 5, rtol=1e-5)


def test_without_ground_truth_a_pose_has_its_plausibility_metrics(tmp_path, truth, evaluate):
    """All poses are compared with the same detections, where these count; bones have names."""
    joints = truth.joints_3d.copy()
    truth.joints_3d[:] = np.nan
    detections = PX_PER_M * joints[..., :2] + MIDDLE + [3, 4]
    detections[2, 5] = np.nan
    scored, all_metrics = evaluate(joints, joints, missing=(0,), detections=detections)
    assert not scored.any()
    for metrics in all_metrics:
        errors = metrics["pose_detections_px"]
        assert (
            errors.mean() == pytest.approx(5, rel=1e-5) and errors.valid.sum() == (T - 1) * 14 - 1
        )
        assert metrics["bone_sd_mm"].values.shape == (1, len(LENGTH_BONES))
        available = [name for name, values in metrics.items() if values.valid.any()]
        assert available == [
            "pose_detections_px",
            "bone_sd_mm",
            "pose_accel_m_s2",
            "pose_jerk_m_s3",
        ]
    with hdf5.open_file(tmp_path / "scores.h5") as h5:
        assert hdf5.read_joint_names(h5, "bone_sd_mm")[0] == "r_ankle-r_knee"
        assert hdf5.read_text_attribute(h5["bone_sd_mm"], "axes") == "sequence bone"


def test_detections_are_used_as_the_repair_left_them(rng):
    """Swaps are undone. Outliers and undetected keypoints are removed."""
    points, confidence = rng.uniform(0, 99, (T, 14, 2)), np.full((T, 14), 0.1)
    confidence[4, 2] = 0
    points[5, 3] = np.nan
    arms, outliers = np.zeros((T, 3), bool), np.zeros((T, 14), bool)
    arms[1, 2] = outliers[3, 7] = True
    repairs = Repairs(arms, np.zeros((T, 3), bool), outliers, outliers & False)
    used = Keypoints(points, confidence).apply_repairs(repairs).detected_joints()
    left, right = METRO_14.index["l_wrist"], METRO_14.index["r_wrist"]
    np.testing.assert_array_equal(used[1, left], points[1, right])
    np.testing.assert_array_equal(used[1, :6], points[1, :6])
    np.testing.assert_array_equal(used[[0, 2]], points[[0, 2]])
    assert np.argwhere(np.isnan(used[..., 0])).tolist() == [[3, 7], [4, 2], [5, 3]]
    points[4, 2] = np.nan
    np.testing.assert_array_equal(
        Keypoints(points, confidence).apply_repairs(None).detected_joints(), points
    )


def test_repairs_are_flagged_per_frame(truth):
    """A frame is flagged if any of its joints or limbs is."""
    outliers, swapped = np.zeros((T, 14), bool), np.zeros((T, 3), bool)
    outliers[[1, 3], 4] = swapped[2, 1] = True
    pose = far_pose(truth.joints_3d, PX_PER_M, MIDDLE, (5,))
    poses = [
        pose,
        replace(pose, repairs=Repairs(swapped, swapped & False, outliers, outliers & False)),
    ]
    keypoints = Keypoints(pose.joints_2d, np.zeros((T, 14)))
    flagged = [
        {name: np.flatnonzero(flags[name]).tolist() for name in flags if name != "scored"}
        for flags in (score_pose(item, pose, truth, keypoints, UNSCALED).flags for item in poses)
    ]
    assert flagged == [
        {"interpolated": [5], "repaired": [], "masked": []},
        {"interpolated": [5], "repaired": [2], "masked": [1, 3]},
    ]
