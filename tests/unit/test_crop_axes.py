"""A pose with the axes of a crop is scored, stored and exported in the camera's."""

from dataclasses import replace

import h5py
import numpy as np
import pytest
from scipy.spatial.transform import Rotation
from textured_man import FOCAL_PX, JOINTS, SIZE, project

import flowpose
from flowpose.geometry.crop_axes import turn_placed_joints
from flowpose.io.storage.pose_file import read_pose, write_pose

# The man is about 20 degrees beside the camera's axis.
TRUE = JOINTS[:12] - JOINTS[:12, 2:4].mean((0, 1)) + [1.3, 0.2, 3.6]
HIPS = TRUE[:, 2:4].mean(1, keepdims=True)
TO_CROP = np.array([Rotation.align_vectors([0, 0, 1], hips[0])[0].as_matrix() for hips in HIPS])
IN_CROP = (TRUE - HIPS) @ TO_CROP.mT
UNTURNED_MM = 1000 * np.linalg.norm(IN_CROP - (TRUE - HIPS), axis=-1).mean()


def make_clip(joints=IN_CROP, axes="crop", cuts=()):
    frames = np.full((len(TRUE), *SIZE[::-1], 3), 128, np.uint8)
    keys = {"axes": axes, "cuts": cuts, "focal_length": f"{FOCAL_PX} px"}
    return flowpose.Clip.from_arrays(frames, 25, joints, project(TRUE), **keys)


def evaluate(clip, pose):
    return flowpose.evaluate(clip, pose, TRUE, truth_2d=project(TRUE))


@pytest.fixture(scope="module")
def clip():
    return make_clip()


@pytest.mark.slow
@pytest.mark.parametrize("origin", [0, HIPS, [0, 0.5, 0.2]], ids=["hips", "camera", "chest"])
def test_an_exact_pose_has_no_error_wherever_its_origin_is(origin):
    clip = make_clip(IN_CROP + origin)
    errors = evaluate(clip, clip.pose).iloc[0]
    assert errors[["mpjpe_mm", "n_mpjpe_mm", "accel_mm", "path_mm"]].max() < 0.1
    assert errors[["error_2d_px", "motion_px", "pose_detections_px"]].max() < 0.02
    assert errors["mpjpe_reference"] == pytest.approx(UNTURNED_MM, abs=0.01) and UNTURNED_MM > 50
    np.testing.assert_allclose(clip.pose.joints_camera, TRUE, atol=1e-3)
    # A pose network is trained in its own axes.
    for pose, expected in (clip.pose, TRUE), (clip.pose.crop_axes, IN_CROP):
        np.testing.assert_allclose(np.diff(pose.joints_3d, 1, 1), np.diff(expected, 1, 1), 0, 1e-4)


def test_the_filter_scores_as_with_a_pose_in_the_cameras_axes(clip):
    clips = clip, make_clip(TRUE - HIPS, "camera")
    crop, camera = (evaluate(item, flowpose.steps.filter_pose(item)).iloc[1] for item in clips)
    for name, tolerance in ("mpjpe_mm", 1), ("path_mm", 3), ("error_2d_px", 0.1):
        assert crop[name] == pytest.approx(camera[name], abs=tolerance), name
    assert camera["mpjpe_reference"] == pytest.approx(camera["mpjpe_mm"], abs=1e-3)
    assert crop["mpjpe_reference"] > crop["mpjpe_mm"] + 20


@pytest.mark.slow
def test_the_papers_pose_is_turned_and_keeps_its_own_projection(clip):
    flows = np.zeros((len(TRUE) - 1, *clip.frames[0].shape[:2], 2), np.float32)
    pose = flowpose.steps.refine_pose_paper(clip, flows, refinement={"steps": 1})
    errors = evaluate(clip, pose).iloc[1]
    assert errors["mpjpe_mm"] < 5 and errors["mpjpe_reference"] == pytest.approx(UNTURNED_MM, abs=5)
    np.testing.assert_array_equal(pose.crop_axes.joints_2d, pose.joints_2d)
    assert flowpose.steps.mpjpe(pose.joints_3d, TRUE).mean() < 5


@pytest.mark.slow
@pytest.mark.parametrize("axes", ["crop", "camera"])
def test_the_guided_pose_has_no_error_in_the_authors_protocol(axes):
    clip = make_clip(IN_CROP if axes == "crop" else TRUE - HIPS, axes)
    pose = flowpose.refine_pose(clip)
    assert pose.crop_axes is None
    assert evaluate(clip, pose)["mpjpe_reference"].isna().tolist() == [False, True]


@pytest.mark.parametrize("in_place", [False, True])
def test_joints_that_a_user_has_changed_are_the_ones_that_count(in_place):
    clip = make_clip()
    pose = clip.pose if in_place else replace(clip.pose, joints_3d=clip.pose.joints_3d.copy())
    pose.joints_3d[:, 13, 0] += 0.14
    errors = evaluate(clip, pose).iloc[1]
    assert errors["mpjpe_mm"] == pytest.approx(10, abs=0.1) and pose.crop_axes is None
    smooth = flowpose.steps.filter_pose(replace(clip, pose=pose))
    assert flowpose.steps.mpjpe(smooth.joints_3d, TRUE)[:, 13].mean() == pytest.approx(140, abs=5)


def test_pixels_that_a_user_has_changed_reach_the_steps(clip):
    pose = replace(clip.pose, joints_2d=clip.pose.joints_2d + 3)
    np.testing.assert_array_equal(pose.crop_axes.joints_2d, pose.joints_2d)
    np.testing.assert_array_equal(pose.crop_axes.joints_3d, clip.pose.crop_axes.joints_3d)


@pytest.mark.slow
def test_unstated_axes_are_asked_for_only_if_the_labels_contradict_the_cameras():
    clip = make_clip(TRUE - HIPS, None)
    assert evaluate(clip, clip.pose)["mpjpe_mm"].max() < 0.01
    with pytest.raises(flowpose.InputError, match=r"^the pose: `axes` is missing"):
        evaluate(clip, IN_CROP)
    with pytest.raises(flowpose.InputError, match=r"^the initial estimate: `axes` is missing"):
        evaluate(clip := make_clip(IN_CROP, None), clip.pose)
    # The labels never choose the axes.
    errors = evaluate(clip := make_clip(IN_CROP, "camera"), clip.pose)["mpjpe_mm"]
    assert errors.tolist() == pytest.approx([UNTURNED_MM] * 2, abs=0.01)


def test_a_shot_that_is_too_short_for_the_guided_method_is_turned_too():
    pose = flowpose.refine_pose(make_clip(cuts=[10]))
    np.testing.assert_allclose(pose.joints_camera[10:], TRUE[10:], atol=1e-3)


def test_the_exports_have_the_cameras_axes(clip, tmp_path):
    flowpose.Person(clip, replace(clip.pose)).save(tmp_path / "pose.npz")
    with np.load(tmp_path / "pose.npz") as saved:
        for stage in "before", "after":
            np.testing.assert_allclose(saved[f"joints_3d_{stage}"], TRUE, atol=1e-3)
            np.testing.assert_allclose(saved[f"joints_2d_{stage}"], project(TRUE), atol=0.02)


def test_the_file_has_the_cameras_axes_and_returns_the_pose_unchanged(clip, tmp_path, provenance):
    write_pose(path := tmp_path / "pose.h5", clip.pose, provenance)
    with h5py.File(path) as h5:
        joints = h5["joints_3d"][()] + h5["root_translation"][()][:, None]
        np.testing.assert_allclose(joints, TRUE, atol=1e-3)
        np.testing.assert_allclose(h5["joints_2d"], clip.camera.project(TRUE), atol=0.02)
    pose = read_pose(path)
    for name in "joints_3d", "root_translation", "joints_2d", "joints_camera":
        np.testing.assert_array_equal(getattr(pose, name), getattr(clip.pose, name))
    with h5py.File(path) as h5:
        np.testing.assert_array_equal(h5["joints_3d"], pose.joints_3d)
        np.testing.assert_array_equal(h5["crop_axes/joints_3d"], clip.pose.crop_axes.joints_3d)


def test_a_frame_without_a_usable_shape_stays_finite_and_spoils_no_other(clip):
    placed = clip.pose.crop_axes.joints_3d + clip.pose.crop_axes.root_translation[:, None]
    placed[0] = HIPS[0]
    placed[1] = HIPS[1] + np.linspace(-0.9, 0.9, 14)[:, None] * [0.01, 0, 1]
    placed[2] = np.nan
    turned = turn_placed_joints(placed)
    assert (turned[:2, 2:4, 2] > 1).all() and (turned[:2, 2:4, 2] < 8).all()
    np.testing.assert_allclose(turned[3:], TRUE[3:], atol=1e-3)
