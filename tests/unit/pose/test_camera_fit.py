"""The path of a person is right however the camera moves, and the focal length is found."""

from dataclasses import replace

import cv2
import numpy as np
import pytest
from scipy.spatial.transform import Rotation

from flowpose.exports.pose_formats import write_npz
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.geometry.skeletons import ANKLES, HIPS, METRO_14
from flowpose.motion.coverage import find_coverage
from flowpose.motion.measures import measure_motion
from flowpose.motion.summary import describe_motion
from flowpose.pose.comparison import compare_poses
from flowpose.settings import PoseSettings
from flowpose.stages.refine_pose import refine_pose
from flowpose.storage.pose_file import read_pose, write_pose
from flowpose.storage.provenance import Provenance
from flowpose.types.first_estimate import FirstEstimate
from flowpose.types.flow import BackgroundFlow, JointFlow
from flowpose.types.pose import Keypoints, Pose, RefinedPose

SIZE, FPS, SPEED_M_S = (1000, 800), 15, 1.1
TIME = np.arange(4 * FPS) / FPS
CENTRE = (np.array(SIZE) - 1) / 2
DEFAULT_FOCAL_PX = 850


def walk(start, heading_deg=0):
    """A walker whose standing feet rest. The floor is at y = 1, and heading 0 is along x."""
    joints = {"neck": [0, -0.45, 0], "head": [0, -0.65, 0]}
    for side, z, lag in (("r", -0.1, 0), ("l", 0.1, 0.5)):
        phase = (TIME + lag) % 1
        swing = np.clip((phase - 0.6) / 0.4, 0, 1)
        x = SPEED_M_S * (0.3 - phase + (1 - np.cos(np.pi * swing)) / 2)
        ankle = np.column_stack([x, 0.92 - 0.12 * np.sin(np.pi * swing), z + 0 * x])
        hip, shoulder = np.array([0, 0.1, z]), np.array([0, -0.42, 1.8 * z])
        leg = ankle - hip
        bend = np.sqrt(0.46**2 / (leg**2).sum(1, keepdims=True) - 0.25)
        knee = hip + leg / 2 + bend * np.cross(leg, [0, 0, 1])
        limbs = hip, knee, ankle, shoulder, shoulder + [0, 0.3, 0], shoulder + [0.1, 0.55, 0]
        names = "hip", "knee", "ankle", "shoulder", "elbow", "wrist"
        joints |= {f"{side}_{name}": point for name, point in zip(names, limbs, strict=True)}
    path = np.outer(TIME, [SPEED_M_S, 0, 0])
    body = np.stack([joints[name] + path for name in METRO_14.joints], 1)
    return body @ Rotation.from_euler("y", heading_deg, degrees=True).as_matrix() + start


def follow(joints):
    """The orientations of a hand that sways, and points at a person."""
    x, _, z = joints[:, HIPS].mean(1).T
    angles = np.column_stack([np.arctan2(x, z), 0.03 * np.sin(4 * TIME), 0.03 * np.sin(7 * TIME)])
    return Rotation.from_euler("YXZ", angles).as_matrix()


class Film:
    """What a camera sees of a person, and of a background that is about 8 m away."""

    def __init__(self, joints, rotation=np.eye(3), position=0.0, focal=850.0, given=True):  # noqa: B008
        self.rotation = np.broadcast_to(rotation, (len(TIME), 3, 3))
        self.position = np.broadcast_to(position, (len(TIME), 3))
        self.focal = np.broadcast_to(focal, len(TIME))
        self.joints = (joints - self.position[:, None]) @ self.rotation
        self.truth = (joints - self.position[0]) @ self.rotation[0]
        self.pixels = (
            self.focal[:, None, None] * self.joints[..., :2] / self.joints[..., 2:] + CENTRE
        )
        video = VideoInfo(
            SIZE, FPS, len(TIME), focal_length=f"{self.focal[0]} px" if given else None
        )
        self.header = FramesHeader.for_all_frames(video, TIME)
        hips = self.joints[:, HIPS].mean(1)
        self.estimate = Pose(self.joints - hips[:, None], hips, self.pixels)
        self.confidence = np.ones((len(TIME), 14))

    def background(self, unknown=slice(0)):
        points = np.random.default_rng(0).uniform(0, SIZE, (40, 2))
        homographies = [np.eye(3)]
        for t in range(1, len(TIME)):
            wall = 8 * np.c_[(points - CENTRE) / self.focal[t - 1], np.ones(40)]
            wall = wall @ self.rotation[t - 1].T + self.position[t - 1]
            seen = (wall - self.position[t]) @ self.rotation[t]
            moved = self.focal[t] * seen[:, :2] / seen[:, 2:] + CENTRE
            homographies.append(cv2.findHomography(points, moved)[0])
        moments = (np.tile(moment, (len(TIME), 1)) for moment in (points.mean(0), points.std(0)))
        flow = BackgroundFlow(np.array(homographies), *moments)
        for values in vars(flow).values():
            values[0] = values[unknown] = np.nan
        return flow

    def refine(self, background):
        tracks = np.full((3, *self.pixels.shape), np.nan)
        for k, track in enumerate(tracks):
            track[: -k - 1] = self.pixels[k + 1 :]
        keypoints = Keypoints(self.pixels, self.confidence)
        flow = JointFlow(tracks, np.zeros((len(TIME) - 1, 14)))
        first = FirstEstimate(self.header, self.estimate, keypoints, flow, background)
        return refine_pose(first, PoseSettings()).pose

    def path_error(self, pose):
        errors = (pose.joints_camera - self.truth)[:, HIPS].mean(1)
        return np.linalg.norm(errors - errors.mean(0), axis=1).mean()

    def summary(self, pose):
        motion = measure_motion(compare_poses(self.estimate, pose, self.header))
        return " ".join(describe_motion(motion))


PASSING = walk([-2.2, 0, 4])
ALONGSIDE = np.outer(TIME, [SPEED_M_S, 0, 0]) - [2.2, 0, 0]


@pytest.fixture(scope="module")
def pan():
    film = Film(PASSING, follow(PASSING), focal=1300.0, given=False)
    return film, film.refine(film.background())


def test_a_tripod_changes_no_bit_even_if_the_background_is_hidden_or_blank():
    film = Film(PASSING)
    expected = film.refine(None).joints_camera
    for unknown, motion in ((slice(20, 50), "rests"), (slice(None), "unknown")):
        pose = film.refine(film.background(unknown))
        np.testing.assert_array_equal(pose.joints_camera, expected)
        assert pose.camera_estimate.motion == motion


def test_a_pan_gives_the_path_and_the_focal_length(pan):
    film, pose = pan
    assert pose.camera_estimate.focal_length_px == pytest.approx(1300, rel=0.02)
    assert film.path_error(pose) < 0.02
    assert np.abs(pose.joints_2d - film.pixels).mean() < 1
    assert "The camera turns" in film.summary(pose) and "estimated as 1" in film.summary(pose)


def test_a_pan_may_be_wider_than_a_right_angle_and_may_be_blurred_for_a_moment():
    near = walk([-2.2, 0, 1.3])
    film = Film(near, follow(near), focal=500.0)
    pose = film.refine(film.background(unknown=slice(10, 12)))
    assert pose.camera_estimate.rotation[-1, 2, 2] < np.cos(np.radians(110))
    assert pose.camera_estimate.motion == "turns" and film.path_error(pose) < 0.03


def test_files_keep_the_camera_and_feet_project_into_the_moving_image(pan, tmp_path):
    film, pose = pan
    # Feet without a size must be seen at their ankles.
    pose = replace(pose, feet=np.zeros((len(TIME), 4, 3)), confidence=np.ones((len(TIME), 18)))
    write_pose(tmp_path / "pose.h5", RefinedPose(pose), Provenance("test", {}, 1, "", {}))
    estimate = replace(film.estimate, feet=pose.feet)
    write_npz(
        tmp_path / "a.npz", compare_poses(estimate, read_pose(tmp_path / "pose.h5"), film.header)
    )
    with np.load(tmp_path / "a.npz") as npz:
        np.testing.assert_allclose(npz["focal_length_px"], 1300, rtol=0.02)
        pixels = npz["joints_2d_after"]
        np.testing.assert_allclose(pixels[:, 14:], pixels[:, [0, 0, 5, 5]], atol=0.01)
        np.testing.assert_allclose(npz["joints_3d_before"][:, :14], film.truth, atol=0.1)
    np.testing.assert_allclose(pose.px_per_m, film.estimate.px_per_m, rtol=0.03)


@pytest.mark.parametrize(
    "camera",
    [
        {"position": ALONGSIDE, "given": False},
        {"position": ALONGSIDE / 2, "rotation": follow(PASSING - ALONGSIDE[:, None] / 2)},
        {"focal": np.linspace(600, 850, len(TIME))},
    ],
    ids=["alongside", "with a pan", "zoom"],
)
def test_the_feet_give_the_path_if_the_camera_travels_or_zooms(camera):
    film = Film(PASSING, **camera)
    pose = film.refine(film.background())
    assert film.path_error(pose) < 0.15
    assert pose.camera_estimate.focal_length_px is None
    assert "travels or zooms. The path is taken from the feet" in film.summary(pose)


def test_the_feet_give_the_length_of_the_path_if_a_pan_has_a_blank_background():
    film = Film(PASSING, follow(PASSING))
    pose = film.refine(film.background(unknown=slice(None)))
    distance = np.linalg.norm(pose.root_translation[-1] - pose.root_translation[0])
    assert distance == pytest.approx(SPEED_M_S * TIME[-1], rel=0.1)
    assert "blank" in film.summary(pose) and "from the feet" in film.summary(pose)


def test_somebody_who_glides_past_a_blank_wall_keeps_their_path():
    """As on skates or in a wheelchair: the feet move with the hips."""
    film = Film(PASSING[0] + (ALONGSIDE - ALONGSIDE[0])[:, None])
    assert film.path_error(film.refine(film.background(unknown=slice(None)))) < 0.01


def test_feet_that_are_not_seen_give_neither_a_path_nor_repetitions():
    film = Film(PASSING, follow(PASSING))
    film.confidence[:, ANKLES] = 0.1
    assert film.refine(film.background(unknown=slice(None))).camera_estimate.position is None
    assert "No steps and no repetitions" in film.summary(film.refine(film.background()))


def test_the_summary_says_when_a_person_is_away_and_does_not_call_them_hidden():
    film = Film(PASSING)
    film.estimate = replace(film.estimate, missing=tuple(range(FPS // 2, 2 * FPS)))
    film.confidence[FPS // 2 : 2 * FPS] = 0
    summary = film.summary(film.refine(None))
    assert "0.5 to 2.0 s" in summary and "hidden" not in summary
    nobody = replace(film.estimate, missing=tuple(range(len(TIME))))
    assert find_coverage(compare_poses(nobody, nobody, film.header)).totals["covered to (s)"] == 0


@pytest.mark.parametrize("unknown", [slice(0), slice(None)], ids=["hand-held", "blank"])
def test_a_treadmill_stays_in_place(unknown):
    joints = PASSING - ALONGSIDE[:, None]
    film = Film(joints, follow(joints))
    assert film.refine(film.background(unknown)).root_translation.std(0).max() < 0.1


@pytest.mark.parametrize("focal", [550.0, 1300.0])
def test_a_walk_in_depth_tells_the_focal_length(focal):
    joints = walk([0, 0, 3.5], heading_deg=80)
    film = Film(joints, focal=focal, given=False)
    pose = film.refine(None)
    assert pose.camera_estimate.focal_length_px == pytest.approx(focal, rel=0.2)
    by_default = abs(DEFAULT_FOCAL_PX / focal - 1) * SPEED_M_S * TIME[-1] / 4
    assert film.path_error(pose) < by_default / 2


def test_a_walk_across_the_image_leaves_the_default_focal_length():
    film = Film(PASSING, focal=700.0, given=False)
    assert film.refine(film.background()).camera_estimate.focal_length_px is None
