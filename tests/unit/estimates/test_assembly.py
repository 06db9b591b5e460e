"""From what readers return to the pose and the keypoints of the frames that are used."""

import re
from dataclasses import replace

import numpy as np
import pytest
from given_people import assemble_checked, from_arrays

from flowpose.errors import InputError
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.geometry.skeletons import HIPS, MEDIAPIPE_33, METRO_14, Skeleton, convert_joints
from flowpose.geometry.weak_perspective import SquareCrop, WeakCamera
from flowpose.types.people import People

F, SIZE, FPS = 10, (640, 480), 30
USED = np.array([1, 4, 7, 8])
# Where the person is in front of the camera, m, and the camera's focal length, px.
TRANSLATION, FOCAL = np.array([-0.45, 0.01, 4]), 600
# About the same for METRO, whose camera has no perspective: px per m, and the root's position, px.
PX_PER_M, CENTRE = 150, np.array([252, 241])
L_WRIST = METRO_14.index["l_wrist"]


def header(index=USED, crop=(40, 60, 400, 400), width=200, aspect=1.0):
    index = np.array(index)
    video = VideoInfo(SIZE, FPS, F, aspect, focal_length=f"{FOCAL} px")
    return FramesHeader(
        index, index / FPS, video, CropTransform.from_video_size(SIZE, crop, width, aspect=aspect)
    )


def in_frames(pixels):
    """Px of the video in the frames that are used: every other px from (40, 60) on."""
    return (pixels[USED] - [40, 60] + 0.5) / 2 - 0.5


def assemble(poses, detections, header):
    return assemble_checked(detections, poses, header)


def make(source, **arrays):
    """A person in all frames of the video."""
    return from_arrays(source, header(range(F)), **arrays)


def project_pinhole(world):
    """Where the camera sees joints, px of the video."""
    in_camera = world + TRANSLATION
    return FOCAL * in_camera[..., :2] / in_camera[..., 2:] + [319.5, 239.5]


def project_weak(world):
    """Where METRO says that joints are, px of the video."""
    return PX_PER_M * world[..., :2] + CENTRE


@pytest.fixture
def world(body, rng):
    """A person in all frames of the video, m."""
    return body + rng.normal(0, 0.05, (F, 14, 3))


@pytest.fixture
def joints(world):
    """The person, without a camera."""
    return make("p.npz", joints_3d=world)


@pytest.fixture
def metro_joints(joints):
    """The person as METRO sees it: in crops of 224 px, scaled by 2."""
    camera = np.tile([2 * PX_PER_M / 112, 0, 0], (F, 1))
    crop = SquareCrop(np.full(F, 2.0), np.tile(2.0 * CENTRE, (F, 1)))
    return replace(joints, weak_camera=WeakCamera(camera, crop))


@pytest.fixture
def detections(world):
    """The person in the image, px of the video."""
    return make("d.json", joints_2d=project_pinhole(world))


def test_both_are_in_the_frames_and_px_that_are_used(metro_joints, detections):
    pose, keypoints = assemble(metro_joints, detections, header())
    np.testing.assert_array_equal(pose.joints_3d, metro_joints.joints_3d[USED])
    np.testing.assert_allclose(keypoints.joints_2d, in_frames(detections.joints_2d))
    expected = in_frames(project_weak(metro_joints.joints_3d))
    np.testing.assert_allclose(pose.joints_2d, expected, atol=1e-3)
    in_video = project_weak(metro_joints.joints_3d)[USED]
    np.testing.assert_allclose(pose.paper.weak_camera.project(pose.joints_3d), in_video, atol=1e-3)
    assert pose.missing == () and (keypoints.confidence == 1).all()


def test_a_pose_is_placed_in_front_of_the_camera(joints, metro_joints, detections):
    """Exactly where it is; for METRO's, where its own projection is about the same."""
    pose, keypoints = assemble(joints, detections, header())
    np.testing.assert_allclose(pose.joints_camera, joints.joints_3d[USED] + TRANSLATION, atol=1e-6)
    np.testing.assert_allclose(pose.joints_2d, keypoints.joints_2d)
    pose, _ = assemble(metro_joints, detections, header())
    np.testing.assert_allclose(pose.root_translation, np.tile(TRANSLATION, (4, 1)), atol=0.2)


def test_crops_follow_the_view_of_the_video(metro_joints, detections):
    view = (30, 50, 400, 400), 200
    whole, _ = assemble(metro_joints, detections, header(crop=None, width=None))
    pose, _ = assemble(metro_joints, detections, header(crop=view[0], width=view[1]))
    expected = CropTransform.from_video_size(SIZE, *view).to_frame(
        whole.joints_2d.astype(np.float64)
    )
    np.testing.assert_allclose(pose.joints_2d, expected, atol=1e-3)


def test_pixels_that_are_not_square_become_so(metro_joints, detections):
    """A px is as wide as 4/3 of its height. METRO's camera has the same scale in both axes."""
    pose, keypoints = assemble(metro_joints, detections, header(width=None, aspect=4 / 3))
    for actual, pixels in (
        (keypoints.joints_2d, detections.joints_2d),
        (pose.joints_2d, project_weak(metro_joints.joints_3d)),
    ):
        expected = (pixels[USED] - [40, 60] + 0.5) * [533 / 400, 1] - 0.5
        np.testing.assert_allclose(actual, expected, atol=1e-3)
    assert pose.paper.weak_camera is None


def test_skeletons_are_converted(rng):
    world = rng.normal(0, 0.2, (F, 33, 3))
    visibility = rng.uniform(0.1, 1, (F, 33))
    pixels = PX_PER_M * world[..., :2] + CENTRE
    pose, keypoints = assemble(
        make("m", joints_3d=world, skeleton=MEDIAPIPE_33, axes="camera"),
        make("m", joints_2d=pixels, confidence=visibility, skeleton=MEDIAPIPE_33),
        header(crop=None, width=None),
    )
    np.testing.assert_array_equal(
        pose.joints_3d, convert_joints(world[USED], MEDIAPIPE_33, METRO_14)
    )
    np.testing.assert_allclose(keypoints.joints_2d[:, 0], pixels[USED, 28])
    np.testing.assert_array_equal(keypoints.confidence[:, 0], visibility[USED, 28])
    np.testing.assert_array_equal(keypoints.confidence[:, 12], visibility[USED, 11:13].min(1))


def test_a_pose_without_the_first_frame_is_not_shifted(joints, detections):
    pose, _ = assemble(
        joints.select_rows(np.array([4, 7, 8, 9])), detections.select_rows(USED), header()
    )
    assert pose.missing == (0,)
    np.testing.assert_array_equal(pose.joints_3d[1:], joints.joints_3d[[4, 7, 8]])


def test_half_of_the_frames_will_do(metro_joints, detections):
    _, keypoints = assemble(metro_joints, detections.select_rows(USED[:2]), header())
    assert keypoints.confidence.any(1).tolist() == [True, True, False, False]


def without(joint):
    """METRO_14 with another joint in the place of this one."""
    return Skeleton(tuple("other" if name == joint else name for name in METRO_14.joints))


def test_joints_missing_in_the_pose_are_named(metro_joints, detections):
    with pytest.raises(InputError, match=r"p.npz: .*l_knee"):
        assemble(replace(metro_joints, skeleton=without("l_knee")), detections, header())


def test_a_head_that_the_estimator_does_not_know_is_above_the_neck(joints, detections, caplog):
    """By 40 % of the distance between the hips and the neck."""
    pose, _ = assemble(replace(joints, skeleton=without("head")), detections, header())
    hips, neck = joints.joints_3d[USED][:, HIPS].mean(1), joints.joints_3d[USED, 12]
    np.testing.assert_allclose(pose.joints_3d[:, 13], neck + 0.4 * (neck - hips))
    assert re.search(r"p.npz: .*\bhead\b", caplog.text)


@pytest.mark.parametrize("n_detected", [1, 6])
def test_a_frame_with_few_joints_has_an_interpolated_translation_if_none_fits(
    joints, detections, n_detected
):
    """The few are mirrored, as if the person were behind the camera."""
    detections.confidence[4, n_detected:] = 0
    detections.joints_2d[4] = 2 * CENTRE - detections.joints_2d[4]
    pose, keypoints = assemble(joints, detections, header())
    np.testing.assert_allclose(
        pose.root_translation[1], (pose.root_translation[0] + pose.root_translation[2]) / 2
    )
    assert (keypoints.confidence[1] > 0).sum() == n_detected


def test_a_fragment_does_not_take_the_place_of_the_person(metro_joints, detections):
    """One joint, at exactly the right position; the whole person is detected 4 px off."""
    fragment = np.full((1, 14, 2), np.nan)
    fragment[0, L_WRIST] = detections.joints_2d[4, L_WRIST]
    points = np.concatenate([fragment, detections.joints_2d + 4])
    more = make("d.json", frames=[4, *range(F)], joints_2d=points)
    _, keypoints = assemble(metro_joints, more.select_person(1), header())
    assert (keypoints.confidence == 1).all()


def test_a_frame_without_a_pose_is_interpolated_and_flagged(metro_joints, detections):
    """The second of those used; the frames after it keep their positions."""
    metro_joints.weak_camera.parameters[:, 0] = 2 + 0.001 * np.arange(F)
    pose, _ = assemble(metro_joints.select_rows(np.arange(F) != 4), detections, header())
    assert pose.missing == (1,)
    np.testing.assert_allclose(
        pose.joints_3d[1], (metro_joints.joints_3d[1] + metro_joints.joints_3d[7]) / 2
    )
    scale = pose.paper.weak_camera.parameters[:, 0]
    np.testing.assert_allclose(scale, 2 + 0.001 * np.array([1, 4, 7, 8]))
    np.testing.assert_array_equal(pose.joints_3d[2], metro_joints.joints_3d[7])


def test_only_the_missing_joint_of_a_frame_is_interpolated(metro_joints, detections):
    metro_joints.joints_3d[4, L_WRIST] = np.nan
    pose, _ = assemble(metro_joints, detections, header())
    expected = metro_joints.joints_3d[USED]
    expected[1, L_WRIST] = (
        metro_joints.joints_3d[1, L_WRIST] + metro_joints.joints_3d[7, L_WRIST]
    ) / 2
    np.testing.assert_allclose(pose.joints_3d, expected)
    assert pose.missing == (1,)


def test_a_frame_without_detections_has_an_interpolated_translation(joints, detections, caplog):
    fewer = detections.select_rows(np.flatnonzero(np.arange(F) != 4))
    pose, keypoints = assemble(joints, fewer, header())
    assert keypoints.confidence.any(1).tolist() == [True, False, True, True]
    assert np.isnan(keypoints.joints_2d[1]).all()
    np.testing.assert_allclose(
        pose.root_translation[1], (pose.root_translation[0] + pose.root_translation[2]) / 2
    )
    assert re.search(r"d.json: .*interpolated\D+4\b", caplog.text)


@pytest.fixture
def joints_with_2d(joints, detections):
    """The joints, of an estimator that also says where they are in the image."""
    return make("p.npz", joints_3d=joints.joints_3d, joints_2d=detections.joints_2d + 1)


def test_detections_of_somebody_else_are_noticed_though_the_pose_fits_them(
    joints_with_2d, detections
):
    elsewhere = replace(detections, joints_2d=0.7 * detections.joints_2d)
    with pytest.raises(InputError, match=r"d.json: \D*0\.\d\b"):
        assemble(joints_with_2d, elsewhere, header())


def test_joints_that_were_not_detected_have_weight_0(metro_joints, detections):
    detections.confidence[USED[2], L_WRIST] = 0
    _, keypoints = assemble(metro_joints, replace(detections, skeleton=without("head")), header())
    weights = keypoints.weights()
    assert (weights[:, 13] == 0).all() and weights[2, L_WRIST] == 0
    assert weights.sum() == len(USED) * 13 - 1


def test_keypoints_in_few_frames_give_a_warning(metro_joints, detections, caplog):
    _, keypoints = assemble(metro_joints, detections.select_rows(USED[:1]), header())
    assert keypoints.confidence.any(1).tolist() == [True, False, False, False]
    assert len(caplog.messages) == 1 and re.search(r"d.json: \D*1\D+4\b", caplog.text)
    with pytest.raises(InputError, match=r"d.json: \D*0\D+4\b"):
        assemble(metro_joints, detections.select_rows(np.array([0])), header())


def test_a_pose_in_few_frames_is_refused(joints, detections):
    with pytest.raises(InputError, match=r"p.npz: \D*1\D+4\b"):
        assemble(joints.select_rows(USED[:1]), detections, header())


def test_a_pose_whose_joints_are_always_on_one_point_is_refused(joints, detections):
    with pytest.raises(InputError, match=r"p.npz: \D*0 frames"):
        assemble(replace(joints, joints_3d=np.ones((F, 14, 3))), detections, header())


def test_the_edge_rule_does_not_depend_on_the_checks(metro_joints, detections):
    detections.joints_2d[4, L_WRIST, 0] = 1
    unchecked = replace(detections, needs_checks=False)
    assert assemble(metro_joints, unchecked, header())[1].confidence[1, L_WRIST] == 0
    unclamped = replace(detections, clamped_to_image=False)
    assert assemble(metro_joints, unclamped, header())[1].confidence.all()


def test_mediapipes_own_joints_stand_in_where_a_frame_has_no_keypoints(
    joints_with_2d, detections, monkeypatch
):
    """Otherwise the lifting network would hold the last pose that has keypoints."""
    monkeypatch.setattr(People, "needs_lifting", True)
    detections.confidence[:, L_WRIST] = 0
    _, keypoints = assemble(joints_with_2d, detections.select_rows(USED[:2]), header())
    expected = in_frames(detections.joints_2d + (np.arange(F) > USED[1])[:, None, None])
    expected[:, L_WRIST] = np.nan
    np.testing.assert_allclose(keypoints.detected_joints(), expected)
    assert keypoints.confidence[:, 0].tolist() == [1, 1, 0.5, 0.5]


def test_fractions_of_the_image_are_refused(joints, detections):
    fractions = replace(detections, joints_2d=detections.joints_2d / SIZE)
    with pytest.raises(InputError, match=r"p.npz: .*\b0\.\d px.*200 x 200"):
        assemble(joints, fractions, header())


def test_a_crop_that_misses_the_person_is_refused(metro_joints, detections):
    with pytest.raises(InputError, match=r"p.npz: .*\d ?%.*200 x 200.*crop"):
        assemble(metro_joints, detections, header(crop=(400, 60, 200, 200)))


def test_detections_of_somebody_elsewhere_are_refused(metro_joints, detections):
    shifted = replace(detections, joints_2d=detections.joints_2d + 150)
    with pytest.raises(InputError, match=r"d.json: \D*0\.\d\b"):
        assemble(metro_joints, shifted, header())


@pytest.mark.parametrize("which", ["joints", "metro_joints", "joints_with_2d"])
def test_joints_in_mm_are_refused_with_and_without_a_camera(which, detections, request):
    estimates = request.getfixturevalue(which)
    with pytest.raises(InputError, match=r"p.npz: .*\bmm\b"):
        assemble(replace(estimates, joints_3d=1000 * estimates.joints_3d), detections, header())


@pytest.mark.slow
@pytest.mark.parametrize("which", ["joints", "joints_with_2d"])
@pytest.mark.parametrize(
    ("axes", "degrees"),
    [
        # With z up, with y up, and those of a room that is seen from a corner.
        (lambda x, y, z: (x, z, -y), 90),
        (lambda x, y, z: (x, -y, -z), 180),
        (lambda x, y, z: (0.6 * x + 0.8 * z, 0.6 * z - 0.8 * x, -y), 102),
    ],
)
def test_a_pose_in_the_axes_of_the_world_is_rotated_to_those_of_the_camera(
    which, axes, degrees, detections, request, caplog
):
    estimates = request.getfixturevalue(which)
    rotated = np.stack(axes(*np.moveaxis(estimates.joints_3d, -1, 0)), -1)
    pose, _ = assemble(replace(estimates, joints_3d=rotated, axes="world"), detections, header())
    np.testing.assert_allclose(
        pose.joints_camera, estimates.joints_3d[USED] + TRANSLATION, atol=0.01
    )
    assert not caplog.text
    with pytest.raises(InputError, match=f"p.npz: .* {degrees} degrees.*axes: world"):
        assemble(replace(estimates, joints_3d=rotated), detections, header())


@pytest.mark.parametrize("source", ["p.npz", "d.json"])
def test_estimates_that_change_to_another_person_are_refused(metro_joints, detections, source):
    """From the seventh of ten frames at 10 Hz on."""
    used = replace(header(range(F), None, None), time=np.arange(F) / 10)
    # To the right, m and px.
    shift = 2.0 * (np.arange(F) > 5)
    if source == "p.npz":
        metro_joints.weak_camera.parameters[:, 1] += shift
    else:
        detections.joints_2d[:] += shift[:, None, None] * [PX_PER_M, 0]
    with pytest.raises(InputError, match=rf"{source}: \D*5\D+6\b"):
        assemble(metro_joints, detections, used)


def test_a_pose_is_refused_only_if_it_fits_the_image_in_few_frames(monkeypatch, joints, detections):
    points = detections.joints_2d.copy()
    points[4] = 2 * CENTRE - points[4]
    pose, _ = assemble(joints, replace(detections, joints_2d=points), header())
    assert header().index[list(pose.traits.bad_frames)].tolist() == [4]
    np.testing.assert_array_equal(
        pose.joints_3d, assemble(joints, detections, header())[0].joints_3d
    )
    points[5:] = 2 * CENTRE - points[5:]
    message = r"p.npz and d.json: .*frame 4\b"
    # Otherwise, the pose would be refused earlier, for being upside down.
    monkeypatch.setattr("flowpose.estimates.placement._MAX_ROTATION_DEG", 360)
    with pytest.raises(InputError, match=message):
        assemble(joints, replace(detections, joints_2d=points), header())
