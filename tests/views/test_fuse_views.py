"""Several views of motion capture, with simulated errors."""

from dataclasses import asdict, replace

import numpy as np
import pytest
from phones import HEIGHT, Phone, load_motion, repeat_cycle
from scipy.spatial.transform import Rotation
from sounds import RATE_HZ, make_noises, write_with_sound

from flowpose.errors import InputError
from flowpose.geometry.skeletons import LIMB_GROUPS, METRO_14, swap_permutations
from flowpose.geometry.vectors import norm
from flowpose.metrics.pose import mpjpe, pa_mpjpe
from flowpose.motion.measures import measure_motion
from flowpose.motion.summary import describe_motion
from flowpose.pose.comparison import compare_poses
from flowpose.settings import PoseSettings
from flowpose.storage.pose_file import read_pose
from flowpose.storage.views_file import read_views
from flowpose.types.camera import CameraEstimate
from flowpose.views.calibration_formats import write_calibration
from flowpose.views.fuse_views import fuse_views
from flowpose.views.output_files import write_fused_pose

BOXING = load_motion("box")
FRONT = Phone("front", 10, start=1.0)
# Another rate, size, lens and start. The offset is no whole number of frames of either.
SIDE = Phone("side", 95, start=0.3833, duration=4, fps=25, size=(720, 1280), focal_px=1200)
BACK = Phone("back", 220, start=0.9, duration=3.3, fps=24)
WRIST = METRO_14.index["l_wrist"]


@pytest.fixture(scope="module")
def views():
    return {phone.name: phone.film(BOXING) for phone in (FRONT, SIDE, BACK)}


@pytest.fixture(scope="module")
def fused(views):
    return fuse(views["front"], views["side"])


def fuse(*views, settings=None, height=HEIGHT, **options):
    return fuse_views(views, settings or PoseSettings(), height=height, **options)


def measure_errors(result, motion=BOXING, phone=FRONT):
    """The error of each joint relative to the hips, mm, in a view or in a fused pose."""
    return mpjpe(result.refined.pose.joints_camera, phone.see(motion))


def write_cameras(folder, *phones, unit=1.0):
    cameras = {}
    for phone in phones:
        extrinsics = phone.calibration.extrinsics.copy()
        extrinsics[:3, 3] /= unit
        cameras[phone.name] = replace(phone.calibration, extrinsics=extrinsics)
    write_calibration(folder / "cameras.toml", cameras)
    return folder / "cameras.toml"


def change_keypoints(first, **changes):
    return replace(first, keypoints=replace(first.keypoints, **changes))


def test_two_views_have_40_percent_less_error_than_one(views, fused):
    single = [
        pa_mpjpe(views[phone.name].refined.pose.joints_camera, phone.see(BOXING)).mean()
        for phone in (FRONT, SIDE)
    ]
    joints = fused.refined.pose.joints_camera
    assert pa_mpjpe(joints, FRONT.see(BOXING)).mean() < 0.6 * np.mean(single)
    assert measure_errors(fused).mean() < 0.6 * measure_errors(views["front"]).mean()


def test_the_offset_is_right_to_a_quarter_frame_and_the_rotation_to_two_degrees(fused):
    side = fused.views[1]
    assert side.offset == pytest.approx(SIDE.start - FRONT.start, abs=0.25 / 30)
    assert side.offset_source == "postures"
    true = SIDE.calibration.extrinsics @ np.linalg.inv(FRONT.calibration.extrinsics)
    error = Rotation.from_matrix(side.calibration.extrinsics[:3, :3] @ true[:3, :3].T)
    assert np.degrees(error.magnitude()) < 2
    assert side.angle == pytest.approx(85, abs=4)


def test_the_reported_cameras_give_the_reported_reprojection_errors(views, fused):
    joints, time = fused.refined.pose.joints_camera, FRONT.time
    for view in fused.views:
        first = views[view.name].first
        nearest = np.abs(first.header.time + view.offset - time[:, None])
        frames, own_frames = np.nonzero(nearest < 0.004)
        pixels = view.calibration.project(joints[frames])
        errors = norm(pixels - first.keypoints.joints_2d[own_frames])
        assert errors.mean() == pytest.approx(view.reprojection_error_px, rel=0.25)
        assert 0.003 < view.reprojection_error_m < 0.015


def test_the_details_have_the_offset_the_angle_and_each_error(views, fused):
    first, side = views["front"].first, fused.views[1]
    pose = compare_poses(first.pose, fused.refined.pose, first.header, fused.views)
    summary = " ".join(describe_motion(measure_motion(pose)).details)
    assert f"side begins {-side.offset:.3f} s before front" in summary
    assert f"at an angle of {side.angle:.0f} degrees" in summary
    assert all(f"{view.reprojection_error_px:.1f} px" in summary for view in fused.views)
    assert not pose.warnings


def test_the_file_keeps_the_pose_and_the_views(fused, tmp_path, provenance):
    warned = replace(fused.refined, pose=replace(fused.refined.pose, warnings=("One.", "Two.")))
    write_fused_pose(tmp_path / "fused.h5", replace(fused, refined=warned), provenance)
    pose = read_pose(tmp_path / "fused.h5")
    np.testing.assert_array_equal(pose.joints_camera, fused.refined.pose.joints_camera)
    assert pose.warnings == ("One.", "Two.")
    for read, written in zip(read_views(tmp_path / "fused.h5"), fused.views, strict=True):
        assert replace(read, calibration=written.calibration) == written
        np.testing.assert_equal(asdict(read.calibration), asdict(written.calibration))


def test_a_third_view_helps(views, fused):
    three = fuse(*views.values())
    assert measure_errors(three).mean() < 0.95 * measure_errors(fused).mean()
    assert three.views[2].offset == pytest.approx(BACK.start - FRONT.start, abs=0.5 / 30)


def test_the_flow_of_a_further_view_counts(views):
    def follow(view):
        result = fuse(views["front"], view, settings=settings, offsets=[SIDE.start - FRONT.start])
        return result.refined.pose.joints_camera[:, WRIST]

    settings = PoseSettings.parse({"energy": {"sigma_flow_m": 0.005}})
    side = views["side"]
    tracks = side.first.joint_flow.tracks.copy()
    tracks[0, 50, WRIST, 1] += 10
    first = replace(side.first, joint_flow=replace(side.first.joint_flow, tracks=tracks))
    # Down by 4 cm, in the side view's frame 50. That is frame 41.5 of the first view.
    change = np.diff(follow(replace(side, first=first)) - follow(side), axis=0)[:, 1]
    assert change.argmax() in (41, 42) and change.max() > 0.003


def test_a_long_walk_shows_the_focal_lengths():
    walk = load_motion("lift")
    phones = [
        Phone(name, deg, duration=6, fps=15, focal_px=700) for name, deg in (("a", 0), ("b", 80))
    ]
    result = fuse(*(phone.film(walk) for phone in phones))
    # The guess is 1088 px.
    assert [view.calibration.matrix[0, 0] for view in result.views] == pytest.approx(
        [700] * 2, rel=0.15
    )


@pytest.mark.parametrize("start", [0.0, 3.95])
def test_an_overlap_of_a_second_is_found_and_the_rest_is_the_first_views_own(start):
    first, other = (
        Phone("first", 10, start=2.0),
        Phone("other", 95, start, duration=3.05 if start == 0 else 2),
    )
    own = first.film(BOXING)
    result = fuse(own, other.film(BOXING))
    view, time = result.views[1], first.time
    assert view.offset == pytest.approx(start - 2, abs=0.5 / 30)
    assert view.end - view.start == pytest.approx(1, abs=0.07)
    alone = (time < view.start - 0.3) | (time > view.end + 0.3)
    before, after = (measure_errors(pose, phone=first)[alone].mean() for pose in (own, result))
    assert after < 1.1 * before
    # The pose does not jump where the other view begins or ends.
    acceleration = np.diff(result.refined.pose.joints_camera - first.see(BOXING), 2, axis=0)
    assert norm(acceleration).mean(1).max() < 0.015


@pytest.mark.parametrize("wrong", [FRONT, SIDE], ids=["first", "other"])
def test_a_view_that_swaps_its_legs_is_outvoted(views, fused, wrong):
    first = wrong.estimate(BOXING)
    swapped = np.zeros((len(wrong.time), 3), bool)
    swapped[35:60, list(LIMB_GROUPS).index("legs")] = True
    index = np.arange(len(swapped))[:, None], swap_permutations(swapped)
    first = change_keypoints(first, joints_2d=first.keypoints.joints_2d[index])
    flow = replace(first.joint_flow, tracks=first.joint_flow.tracks[:, *index])
    pose = replace(first.pose, joints_3d=first.pose.joints_3d[index])
    both = {name: views[name] for name in ("front", "side")}
    both[wrong.name] = wrong.refine(replace(first, pose=pose, joint_flow=flow))

    result = fuse(*both.values())
    assert measure_errors(result).mean() < 1.25 * measure_errors(fused).mean()
    expected = [(phone is wrong) * 25 / len(wrong.time) for phone in (FRONT, SIDE)]
    assert [view.swapped_fraction for view in result.views] == pytest.approx(expected, abs=0.04)


def misplace_wrist(confidence):
    """The first view, with a wrist that is 30 cm too low for a second."""
    first, frames = FRONT.estimate(BOXING), slice(30, 60)
    pixels, joints = first.keypoints.joints_2d.copy(), first.pose.joints_3d.copy()
    pixels[frames, WRIST, 1] += 0.3 * FRONT.focal_px / 5
    joints[frames, WRIST, 1] += 0.3
    confidences = first.keypoints.confidence.copy()
    confidences[frames, WRIST] = confidence
    first = change_keypoints(first, joints_2d=pixels, confidence=confidences)
    return FRONT.refine(replace(first, pose=replace(first.pose, joints_3d=joints)))


def test_a_joint_that_one_view_hides_comes_from_the_other_and_is_visible(views):
    front = misplace_wrist(confidence=0.1)
    result = fuse(front, views["side"])
    assert measure_errors(front)[35:55, WRIST].mean() > 200
    assert measure_errors(result)[35:55, WRIST].mean() < 70
    pose = compare_poses(front.first.pose, result.refined.pose, front.first.header, result.views)
    assert pose.visible[35:55, WRIST].all()


def test_two_views_outvote_one_that_is_sure_of_a_wrong_joint(views):
    result = fuse(misplace_wrist(confidence=1), views["side"], views["back"])
    assert measure_errors(result)[35:55, WRIST].mean() < 40


def test_another_view_fills_the_frames_in_which_the_first_has_lost_the_person(views):
    first = FRONT.estimate(BOXING)
    confidence = first.keypoints.confidence.copy()
    confidence[40:55] = 0
    joints = first.pose.joints_3d.copy()
    joints[39:56] = np.linspace(joints[39], joints[55], 17)
    pose = replace(first.pose, joints_3d=joints, missing=tuple(range(40, 55)))
    front = FRONT.refine(replace(change_keypoints(first, confidence=confidence), pose=pose))
    result = fuse(front, views["side"])
    assert result.refined.pose.missing == ()
    # The other view does not see its own depth well, but it sees the heights.
    before, after = (
        np.abs(each.refined.pose.joints_camera - FRONT.see(BOXING))[42:53, :, 1].mean()
        for each in (front, result)
    )
    assert after < 0.6 * before


@pytest.mark.parametrize(
    ("lens", "unit"),
    [
        ({"distortion": (-0.35, 0.1, 0.002, 0.0)}, 1),
        ({"distortion": (0.1, 0, 0, 0), "fisheye": True}, 0.001),
        ({}, 1000),
    ],
    ids=["distortion in m", "fisheye in mm", "km"],
)
def test_a_calibration_gives_the_true_place_and_size(tmp_path, lens, unit):
    def near_the_edge(time):
        return BOXING(time) + [2.2, 0, 1.2]

    phones = [replace(phone, focal_px=600, size=(1280, 720), **lens) for phone in (FRONT, SIDE)]
    views = [phone.film(near_the_edge) for phone in phones]
    result = fuse(
        *views, height=None, calibration=write_cameras(tmp_path, *phones[::-1], unit=unit)
    )
    pose = result.refined.pose
    assert norm(pose.joints_camera - phones[0].see(near_the_edge)).mean() < 0.02
    assert pose.height == pytest.approx(HEIGHT, rel=0.02)
    assert norm(pose.joints_2d - views[0].first.keypoints.joints_2d).mean() < 3


def test_a_calibration_in_inches_is_refused(views, tmp_path):
    calibration = write_cameras(tmp_path, FRONT, SIDE, unit=0.0254)
    with pytest.raises(InputError, match=r"the person is 0\.6\d m tall, and not 1\.7 m"):
        fuse(views["front"], views["side"], calibration=calibration)


def test_a_calibration_of_other_places_is_refused(views, tmp_path):
    calibration = write_cameras(tmp_path, FRONT, replace(SIDE, azimuth_deg=-75))
    with pytest.raises(InputError, match="fit each other, but not the calibration"):
        fuse(views["front"], views["side"], calibration=calibration)


class TestPeriodicMotion:
    phones = Phone("a", 10, duration=3, fps=20), Phone("b", 95, start=1.25, duration=3, fps=20)

    @pytest.fixture
    def views(self):
        return [phone.film(repeat_cycle(speed=0.5)) for phone in self.phones]

    def test_the_user_is_asked(self, views):
        with pytest.raises(InputError, match=r"repeats itself, so the offsets .*Set offset"):
            fuse(*views)

    def test_a_rough_offset_is_refined_but_proves_nothing(self, views, caplog):
        result = fuse(*views, offsets=[1.1])
        view, warning = result.views[1], "a and b may not show the same motion"
        assert (view.offset, view.offset_source) == (pytest.approx(1.25, abs=0.015), "given")
        assert warning in caplog.text and warning in result.refined.pose.warnings[-1]

    def test_the_path_decides_if_the_cameras_are_known(self, views, tmp_path):
        view = fuse(*views, calibration=write_cameras(tmp_path, *self.phones)).views[1]
        assert (view.offset, view.offset_source) == (pytest.approx(1.25, abs=0.015), "postures")

    def test_the_sound_decides(self, views, tmp_path):
        noises, with_sound = make_noises(5), []
        for view, phone in zip(views, self.phones, strict=True):
            # The sound reaches each phone a little later than the light.
            start = round((phone.start + phone.azimuth_deg / 3000) * RATE_HZ)
            path = write_with_sound(tmp_path / view.video, noises[start : start + 3 * RATE_HZ])
            with_sound.append(replace(view, video=path))
        view = fuse(*with_sound).views[1]
        assert (view.offset, view.offset_source) == (pytest.approx(1.25, abs=0.015), "sound")


def test_somebody_who_stands_still_needs_an_offset():
    views = [phone.film(lambda time: BOXING(0 * time)) for phone in (FRONT, SIDE)]
    with pytest.raises(InputError, match="Set offset"):
        fuse(*views)
    assert fuse(*views, offsets=[-0.6]).views[1].offset == pytest.approx(-0.6, abs=0.03)


@pytest.mark.parametrize(
    ("other", "motion", "offset", "message"),
    [
        (SIDE, "jacks", None, "front.mp4 and side.mp4: .* different takes or of different people"),
        (SIDE, "jacks", 0.0, "not show the same motion at the offset 0 s"),
        (replace(SIDE, start=4.1, duration=2), "box", None, "may not overlap in time"),
        (SIDE, "box", 2.5, "with the offset 2.5 s, they overlap by less than 1 s"),
        (replace(SIDE, duration=0.8), "box", None, r"side.mp4: the person is visible for 0\.8 s"),
    ],
)
def test_views_of_different_things_are_refused(views, other, motion, offset, message):
    with pytest.raises(InputError, match=message):
        fuse(views["front"], other.film(load_motion(motion)), offsets=[offset])


@pytest.mark.parametrize(
    ("motion", "degrees", "message"),
    [("turns", 5, "side.mp4: the camera rotates by up to 2.5"), ("travels", 0, "moves or zooms")],
)
def test_a_moving_camera_is_refused(views, motion, degrees, message):
    side, angles = views["side"], np.linspace(0, degrees, len(SIDE.time))[:, None]
    camera = CameraEstimate(motion, Rotation.from_euler("y", angles, degrees=True).as_matrix())
    refined = replace(side.refined, pose=replace(side.refined.pose, camera_estimate=camera))
    with pytest.raises(InputError, match=message):
        fuse(views["front"], replace(side, refined=refined))


@pytest.mark.parametrize(("azimuth", "warning"), [(22, "are only 1"), (185, "face each other")])
def test_cameras_on_one_line_get_a_warning_and_do_no_harm(views, caplog, azimuth, warning):
    result = fuse(views["front"], replace(SIDE, azimuth_deg=azimuth).film(BOXING))
    assert warning in caplog.text
    assert measure_errors(result).mean() < measure_errors(views["front"]).mean()
