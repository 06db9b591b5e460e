"""Keypoints at the edge of the image are not seen, and impossible frames count as interpolated."""

import numpy as np
import pytest
from textured_man import ALL_JOINTS, FOCAL_PX, JOINTS, SIZE, draw_frames, project

import flowpose
from flowpose.geometry.skeletons import HUMAN36M_17, METRO_14
from flowpose.geometry.vectors import norm, root_relative

T, BAD = 20, 9
FRAMES, TRUE = draw_frames()[:T], JOINTS[:T]
CAMERA = {"focal_length": f"{FOCAL_PX} px"}
LOWER_LEGS = [0, 1, 4, 5]


@pytest.mark.slow
@pytest.mark.parametrize("axis", [0, 1])
@pytest.mark.parametrize("side", [0, 1])
def test_a_keypoint_at_any_edge_is_not_seen(axis, side):
    keypoints = project(TRUE)
    keypoints[5, 6, axis] = [2, SIZE[axis] - 3][side]
    clip = flowpose.Clip.from_arrays(FRAMES, 25, TRUE, keypoints, **CAMERA)
    assert np.argwhere(clip.keypoints.confidence == 0).tolist() == [[5, 6]]
    # The paper's refinement uses these.
    assert clip.keypoints.raw_confidence.all()


def test_the_edge_of_the_crop_is_not_that_of_the_image():
    bottom = int(project(TRUE)[..., 1].max()) + 2
    crop = [0, 0, SIZE[0], bottom]
    clip = flowpose.Clip.from_arrays(FRAMES, 25, TRUE, project(TRUE), crop=crop, **CAMERA)
    assert clip.keypoints.confidence.all()


@pytest.mark.slow
@pytest.mark.parametrize("source", ["arrays", "file"])
def test_legs_that_are_pressed_against_the_edge_do_not_bend_the_pose(source, tmp_path, caplog):
    """The picture ends at the thighs. In the file, the pose has these 2D joints as its own."""
    keypoints = project(TRUE)
    height = int(keypoints[:, LOWER_LEGS, 1].min())
    keypoints[:, LOWER_LEGS, 1] = height - 2
    frames = FRAMES[:, :height]
    camera = {"intrinsics": [FOCAL_PX, FOCAL_PX, *((np.array(SIZE) - 1) / 2).tolist()]}
    if source == "arrays":
        clip = flowpose.Clip.from_arrays(frames, 25, TRUE, keypoints, **camera)
    else:
        np.savez(tmp_path / "a.npz", joints=METRO_14.joints, joints_3d=TRUE, joints_2d=keypoints)
        estimator = {"format": "npz", "file": str(tmp_path / "a.npz")}
        clip = flowpose.Clip.from_video(frames, fps=25, estimator=estimator, **camera)
    assert not caplog.text
    np.testing.assert_allclose(clip.pose.joints_camera, TRUE, atol=1e-3)
    result = flowpose.Person(clip, flowpose.refine_pose(clip))
    assert norm(root_relative(result.joints_camera) - root_relative(TRUE))[:, 6:].mean() < 0.02
    assert result.angles.mask(result.uncertain).filter(like="knee flexion").isna().all(axis=None)


@pytest.fixture(scope="module")
def shrunk():
    """A clip whose pose has a third of its size in one frame, and its true 17 joints."""
    true = ALL_JOINTS[:T, [0, 1, 2, 3, 6, 7, 8, 12, 13, 14, 15, 17, 18, 19, 25, 26, 27]]
    joints = true.copy()
    joints[BAD] /= 3
    keys = {"skeleton": HUMAN36M_17.joints, **CAMERA}
    return flowpose.Clip.from_arrays(FRAMES, 25, joints, project(true), **keys), true


@pytest.mark.slow
@pytest.mark.parametrize("refine", [flowpose.refine_pose, flowpose.steps.filter_pose])
def test_an_impossible_frame_is_interpolated_and_flagged(shrunk, refine, tmp_path):
    clip, true = shrunk
    pose = refine(clip)
    errors = norm(root_relative(pose.joints_3d) - root_relative(TRUE)).mean(1)
    assert errors[BAD] < 0.035
    assert norm(clip.to_skeleton(pose) - true)[BAD].mean() < 0.035

    assert flowpose.evaluate(clip, pose, true)["n_interpolated"].tolist() == [1, 1]
    flowpose.Person(clip, pose).save(tmp_path / "pose.npz")
    with np.load(tmp_path / "pose.npz") as exported:
        assert np.flatnonzero(~exported["estimated"]).tolist() == [BAD]


@pytest.mark.slow
def test_the_initial_estimate_is_scored_with_its_impossible_frame(shrunk):
    clip, true = shrunk
    error_mm = 1000 * norm(root_relative(TRUE[BAD])).mean() * 2 / 3 / T
    assert flowpose.evaluate(clip, clip.pose, true)["mpjpe_mm"].iloc[0] == pytest.approx(error_mm)


def test_a_pose_that_is_lifted_from_keypoints_that_jump_is_interpolated():
    keypoints = project(TRUE)
    keypoints[BAD, :, 0] += 150
    keys = {"estimator": {"pose": {"format": "none"}}, **CAMERA}
    clip = flowpose.Clip.from_arrays(FRAMES, 25, None, keypoints, **keys)
    assert clip.pose.missing == (BAD,)
    pose = flowpose.steps.filter_pose(clip)
    assert norm(pose.joints_2d - project(TRUE))[BAD].mean() < 5
