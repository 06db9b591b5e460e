"""What the filter and both methods do with impossible poses and keypoints."""

from dataclasses import replace
from functools import partial

import numpy as np
import pytest
from given_people import from_arrays, video
from walker import FOCAL_PX, SIZE, JointFlow, walker

from flowpose.estimates.assemble_estimates import assemble_estimates
from flowpose.evaluation.baselines.filter_pose import filter_pose
from flowpose.geometry.weak_perspective import fit_weak_perspective
from flowpose.guided.refine_pose import refine_pose
from flowpose.io.storage.pose_file import read_initial_estimate, write_initial_estimate
from flowpose.paper.refine_pose_paper import refine_pose_paper
from flowpose.settings import FilterSettings, PaperSettings, PoseSettings, VideoSettings
from flowpose.types.bad_frames import choose_starting_pose

SCENE, T, BAD = walker(), 20, 1
FLOWS = JointFlow(SCENE.pixels)


@pytest.fixture
def initial(tmp_path, provenance):
    """The initial estimate, as read from its files. In one frame, the keypoints jump away."""
    points, header = SCENE.pixels.copy(), video(T, SIZE)
    points[BAD, :, 0] += SIZE[0] - 5 - points[BAD, :, 0].max()
    keypoints = from_arrays(
        "keypoints.npz", header, joints_2d=points, confidence=np.full((T, 14), 0.75)
    )
    poses = from_arrays(
        "pose.npz", header, joints_3d=SCENE.estimate().joints_3d, joints_2d=SCENE.pixels
    )
    settings = VideoSettings(focal_length=f"{FOCAL_PX} px")
    paths = tmp_path / "pose_0.h5", tmp_path / "keypoints.h5"
    estimate = assemble_estimates(keypoints, poses, settings, header=header)
    write_initial_estimate(*paths, estimate, provenance)
    return read_initial_estimate(*paths)


def with_confidence(initial, confidence):
    """The same estimate, with one confidence for both methods."""
    keypoints = replace(initial.keypoints, confidence=confidence, raw_confidence=None)
    return replace(initial, keypoints=keypoints)


def test_the_file_has_both_confidences(initial):
    assert (initial.keypoints.raw_confidence == 0.75).all()
    assert initial.keypoints.confidence.max(1).tolist() == [0.75 * (t != BAD) for t in range(T)]


@pytest.mark.slow
@pytest.mark.parametrize(
    ("refine", "uses_them"),
    [
        (lambda initial: refine_pose_paper(initial, FLOWS, PaperSettings(steps=20)), True),
        (lambda initial: refine_pose(initial, PoseSettings(repair=False), flows=FLOWS), False),
    ],
    ids=["paper", "guided"],
)
def test_only_the_paper_uses_the_keypoints_of_bad_frames(initial, refine, uses_them):
    joints = refine(initial).joints_camera
    used = refine(with_confidence(initial, initial.keypoints.raw_confidence)).joints_camera
    ignored = refine(with_confidence(initial, initial.keypoints.confidence)).joints_camera
    assert np.abs(used - ignored).max() > 1e-3
    np.testing.assert_array_equal(joints, used if uses_them else ignored)


def read_with_bad_pose(tmp_path, provenance, kind, is_bad=True, **settings):
    """The files of an estimator that finds somebody smaller, and elsewhere, in the frame 9."""
    joints, points, header = SCENE.estimate().joints_3d.copy(), SCENE.pixels.copy(), video(T, SIZE)
    if is_bad:
        joints[9, :, 2] += np.linspace(-0.3, 0.3, 14)
        points[9] = 0.5 * points[9] + [5 - 0.5 * points[9, :, 0].min(), 0]
    keypoints = from_arrays("keypoints.npz", header, joints_2d=points)
    poses = from_arrays("pose.npz", header, joints_3d=joints, joints_2d=points)
    if kind == "weak camera":
        poses = replace(poses, weak_camera=fit_weak_perspective(joints, points))
    settings = VideoSettings(focal_length=f"{FOCAL_PX} px", **settings)
    estimate = assemble_estimates(
        keypoints, None if kind == "2D" else poses, settings, header=header
    )
    assert estimate.pose.traits.bad_frames == (9,) * is_bad
    paths = tmp_path / "pose_0.h5", tmp_path / "keypoints.h5"
    write_initial_estimate(*paths, estimate, provenance)
    return read_initial_estimate(*paths)


@pytest.mark.slow
@pytest.mark.parametrize("kind", ["3D", "weak camera", "2D"])
@pytest.mark.parametrize(
    "refine",
    [
        lambda initial: refine_pose_paper(initial, FLOWS, PaperSettings(steps=200)),
        lambda initial: filter_pose(initial, FilterSettings()),
    ],
    ids=["paper", "filter"],
)
def test_one_setting_repairs_the_pose_for_the_filter_and_the_paper(
    tmp_path, provenance, kind, refine
):
    read = partial(read_with_bad_pose, tmp_path, provenance, kind)
    clean, repaired, kept = (
        refine(initial).joints_2d[9]
        for initial in (read(is_bad=False), read(), read(interpolate_bad_poses=False))
    )
    errors_px = [np.linalg.norm(points - clean, axis=-1).mean() for points in (repaired, kept)]
    assert errors_px[0] < 5 and errors_px[1] > 10, errors_px


def shrink(points):
    return points.mean(1, keepdims=True) + 0.55 * (points - points.mean(1, keepdims=True))


def move_away(points):
    return points + [SIZE[0] - 5 - points[..., 0].max(), 0]


def assemble(joints, points, is_one_file=False, **keys):
    header = video(T, SIZE)
    both = from_arrays("both.npz", header, joints_3d=joints, joints_2d=points)
    keypoints = from_arrays("keypoints.npz", header, joints_2d=points)
    sources = (
        (both, both)
        if is_one_file
        else (keypoints, from_arrays("pose.npz", header, joints_3d=joints))
    )
    settings = VideoSettings(focal_length=f"{FOCAL_PX} px", **keys)
    return assemble_estimates(*sources, settings, header=header)


@pytest.mark.slow
@pytest.mark.parametrize("is_one_file", [False, True])
@pytest.mark.parametrize(
    ("spoil", "frames"), [(shrink, np.s_[8:11]), (shrink, np.s_[-2:]), (move_away, np.s_[1:2])]
)
def test_a_good_pose_is_kept_where_only_its_keypoints_jump(
    tmp_path, provenance, caplog, spoil, frames, is_one_file
):
    joints, points = SCENE.estimate().joints_3d, SCENE.pixels.copy()
    clean = assemble(joints, points, is_one_file)
    points[frames] = spoil(points[frames])
    paths = tmp_path / "pose_0.h5", tmp_path / "keypoints.h5"
    write_initial_estimate(*paths, assemble(joints, points, is_one_file), provenance)
    found = read_initial_estimate(*paths)
    (warning,) = caplog.messages
    assert warning.startswith("both.npz:" if is_one_file else "keypoints.npz:")
    repaired = choose_starting_pose(found.pose, found.header.time)
    assert not repaired.missing and not found.keypoints.confidence[frames].any()
    np.testing.assert_allclose(repaired.joints_3d, clean.pose.joints_3d, atol=1e-6)
    np.testing.assert_allclose(repaired.root_translation, clean.pose.root_translation, atol=0.3)
    projected = found.camera.project(repaired.joints_camera)
    assert np.linalg.norm(repaired.joints_2d - projected, axis=-1)[frames].mean() < 1
    filtered, expected = (filter_pose(each, FilterSettings()) for each in (found, clean))
    np.testing.assert_allclose(filtered.joints_3d, expected.joints_3d, atol=1e-6)


def test_neither_the_initial_estimate_nor_a_run_without_the_repair_gets_a_new_position(caplog):
    joints, points = SCENE.estimate().joints_3d, SCENE.pixels.copy()
    depth = assemble(joints, points).pose.root_translation[9, 2]
    points[8:11] = shrink(points[8:11])
    on, off = (assemble(joints, points, interpolate_bad_poses=each) for each in (True, False))
    kept = choose_starting_pose(off.pose, off.header.time)
    assert on.pose.root_translation[9, 2] == kept.root_translation[9, 2] > 1.5 * depth
    assert off.keypoints.raw_confidence[9].all() and "interpolate_bad_poses" in caplog.messages[1]


@pytest.mark.parametrize(
    ("spoil_pose", "spoil_points"),
    [
        (lambda joints: 2 * joints, lambda points: points),
        (lambda joints: joints[..., [1, 0, 2]] * [1, -1, 1], shrink),
    ],
    ids=["a pose of twice the size", "somebody who lies"],
)
def test_a_pose_that_jumps_itself_is_interpolated(spoil_pose, spoil_points):
    joints, points = SCENE.estimate().joints_3d.copy(), SCENE.pixels.copy()
    joints[8:11], points[8:11] = spoil_pose(joints[8:11]), spoil_points(points[8:11])
    assert assemble(joints, points).pose.traits.bad_frames == (8, 9, 10)
