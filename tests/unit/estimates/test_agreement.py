"""Files of other tools that do not fit the video, or each other. A textured man walks past."""

import json
import re

import numpy as np
import pytest
from scipy.spatial.transform import Rotation
from textured_man import FOCAL_PX, JOINTS, N_FRAMES, draw_frames, project

from flowpose import Clip, refine_pose
from flowpose.errors import InputError
from flowpose.geometry.camera import look_at_rotation
from flowpose.geometry.skeletons import COCO_17, HIPS, HUMAN36M_17, METRO_14
from flowpose.geometry.vectors import norm, root_relative
from tools import ROOT

FRAMES = draw_frames()
STEP = 5


@pytest.fixture
def estimate(tmp_path):
    """Make the initial estimate. A source is a dictionary, or else an array of the format `npz`."""

    def run(joints_3d=JOINTS, joints_2d=None, *, pose=None, keypoints=None, axes="camera", **keys):
        own_2d = {} if joints_2d is None else {"joints_2d": joints_2d}
        np.savez(tmp_path / "pose.npz", joints=METRO_14.joints, joints_3d=joints_3d, **own_2d)
        np.savez(tmp_path / "exact.npz", joints=METRO_14.joints, joints_2d=project(JOINTS))
        estimator = {
            "error_mm": 30,
            "pose": pose or {"format": "npz", "file": str(tmp_path / "pose.npz"), "axes": axes},
            "keypoints": keypoints or {"format": "npz", "file": str(tmp_path / "exact.npz")},
        }
        keys = {"fps": 25, "frames": {"step": STEP}} | keys
        return Clip.from_video(FRAMES, estimator=estimator, focal_length=f"{FOCAL_PX} px", **keys)

    return run


def measure_error(pose):
    return norm(root_relative(pose.joints_3d) - root_relative(JOINTS[::STEP])).mean()


def test_a_pose_needs_no_2d_joints_and_right_files_get_no_warning(estimate, caplog):
    clip = estimate(root_relative(JOINTS))
    np.testing.assert_allclose(clip.pose.joints_camera, JOINTS[::STEP], atol=1e-3)
    assert not caplog.text


def test_the_export_of_videopose3d_keeps_its_size(estimate, tmp_path):
    rows = np.zeros((N_FRAMES, 17, 3), np.float32)
    rows[:, [HUMAN36M_17.index[name] for name in METRO_14.joints]] = root_relative(JOINTS)
    np.save(tmp_path / "walk.npy", rows)
    clip = estimate(pose={"format": "videopose3d", "file": str(tmp_path / "walk.npy")})
    np.testing.assert_allclose(clip.pose.joints_camera, JOINTS[::STEP], atol=1e-3)


@pytest.mark.slow
def test_an_estimator_that_saw_a_crop_is_turned_into_the_axes_of_the_camera(estimate):
    hips = JOINTS[:, HIPS].mean(1, keepdims=True)
    turned = (JOINTS - hips) @ look_at_rotation(hips[:, 0]).mT
    weak = project(hips) + FOCAL_PX * turned[..., :2] / hips[..., 2:]
    assert measure_error(refine_pose(estimate(turned, weak, axes="crop"))) < 0.01
    assert measure_error(refine_pose(estimate(turned, weak))) > 0.02


def test_the_axes_of_a_crop_must_be_those_of_a_camera(estimate):
    upside_down = Rotation.from_euler("x", np.pi).as_matrix()
    with pytest.raises(InputError, match=r"pose\.npz"):
        estimate(root_relative(JOINTS) @ upside_down, project(JOINTS), axes="crop")


def test_2d_joints_in_the_order_of_coco_are_refused(estimate):
    """The names and the 3D joints have the order of Human3.6M."""
    in_coco = [METRO_14.index.get(name, -1) for name in COCO_17.joints]
    order = [in_coco[HUMAN36M_17.index[name]] for name in METRO_14.joints]
    with pytest.raises(InputError, match=r"pose\.npz: .*order"):
        estimate(JOINTS, project(JOINTS)[:, order])


@pytest.mark.parametrize("fault", ["other view", "axes"])
def test_mediapipes_skeleton_is_checked_like_any_other(fault, caplog):
    demo = np.load(ROOT / "resources/demo/mediapipe.npz")
    joints, keypoints = demo["world_m"][:, ::30], demo["image_px"][0, ::30] / 8
    frames = np.zeros((len(keypoints), 240, 135, 3), np.uint8)
    Clip.from_arrays(frames, 2, joints[0], keypoints, skeleton="mediapipe33")
    assert not caplog.text
    wrong = {
        "other view": joints[2],
        "axes": joints[0] @ Rotation.from_euler("x", 1).as_matrix(),
    }
    with pytest.raises(InputError, match="same person"):
        Clip.from_arrays(frames, 2, wrong[fault], keypoints, skeleton="mediapipe33")


def test_exchanged_legs_are_named(estimate):
    with pytest.raises(InputError, match=r"pose\.npz.*\blegs\b"):
        estimate(JOINTS, project(JOINTS)[:, [5, 4, 3, 2, 1, 0, *range(6, 14)]])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("frames", "fits"),
    [
        (np.arange(60), True),
        (np.arange(0, 75, 1.25).astype(int), False),
        (np.arange(15, 75), False),
    ],
    ids=["ends early", "20 Hz", "trimmed"],
)
def test_keypoints_of_other_frames_get_a_warning(estimate, tmp_path, caplog, frames, fits):
    in_coco = [METRO_14.index.get(name, -1) for name in COCO_17.joints]
    rows = np.insert(project(JOINTS)[frames][:, in_coco], 2, 0.9, axis=-1)
    entries = [{"image_id": n, "keypoints": row.ravel().tolist()} for n, row in enumerate(rows)]
    (path := tmp_path / "keypoints.json").write_text(json.dumps(entries))
    keypoints = {"format": "coco", "file": str(path)}
    estimate(pose={"format": "none"}, keypoints=keypoints, frames={"step": 1})
    assert ("25 Hz" in caplog.text) != fits


@pytest.mark.slow
def test_half_an_adult_needs_a_height(estimate, caplog):
    estimate(JOINTS / 2.2, height=1.7)
    assert not caplog.text
    estimate(JOINTS / 2.2)
    assert re.search(r"pose\.npz: .*\b4\d ?%.*height", caplog.text)


@pytest.mark.slow
def test_a_pose_without_depth_gets_a_warning(estimate, caplog):
    estimate(np.insert(project(JOINTS) / 100, 2, 0, axis=-1))
    assert re.search(r"pose\.npz: .*depth", caplog.text)


@pytest.mark.slow
@pytest.mark.parametrize("is_2d", [False, True])
def test_markers_whose_depths_never_change_get_a_warning(estimate, tmp_path, caplog, is_2d):
    """Sports2D gives each marker the z that it has in a usual body."""
    markers = JOINTS.copy()
    if is_2d:
        markers[..., 2] = root_relative(JOINTS)[..., 2].mean(0)
    names = "".join(f"{name}\t\t\t" for name in METRO_14.joints)
    rows = ("\t".join(map(str, [n, n / 25, *row.ravel()])) for n, row in enumerate(markers))
    lines = ["PathFileType", "Units", "m", f"Frame#\tTime\t{names}", "", *rows]
    (path := tmp_path / "walk.trc").write_text("\n".join(lines))
    estimate(pose={"format": "trc", "file": str(path)})
    assert bool(re.search(r"walk\.trc: .*depth", caplog.text)) == is_2d
