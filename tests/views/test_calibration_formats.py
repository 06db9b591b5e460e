"""Calibrations of Pose2Sim and Anipose. Anipose's own library reads ours, and writes one."""

import sys
from dataclasses import replace
from types import SimpleNamespace

import numpy as np
import pytest
from phones import Phone, load_motion

from flowpose.errors import InputError
from flowpose.geometry.vectors import transform_points
from flowpose.storage.download import fetch
from flowpose.types.views import FittedView
from flowpose.views.calibration_formats import read_calibration, write_calibration
from flowpose.views.output_files import export_calibration

ANIPOSELIB = {
    "requirement": "aniposelib==0.8.0",
    "sha256": "7dd0f72fdce0ddbb5ba1eb8b1563d4e734c33330e7daa0ca957ed18aee04e009",
}
JOINTS = load_motion("box")(np.zeros(1))
PHONES = (
    Phone('the "left" one', 0, distortion=(-0.2, 0.05, 0.001, 0.002, 0.01)),
    Phone("cam2", 80, start=0.5, distortion=(0.1, 0.01, 0, 0), fisheye=True),
)
# In the layout of Pose2Sim, which writes sizes as floats.
POSE2SIM = """[int_cam01_img]
name = "int_cam01_img"
size = [ 1088.0, 1920.0]
matrix = [ [ 1681.0, 0.0, 533.0], [ 0.0, 1682.0, 948.0], [ 0.0, 0.0, 1.0]]
distortions = [ -0.05, 0.14, 0.0, 0.0]
rotation = [ 0.0, 0.0, 1.5707963267948966]
translation = [ 0.3, 0.9, 2.9]
fisheye = false

[metadata]
adjusted = false
error = 0.0
"""


@pytest.fixture(scope="module")
def anipose(tmp_path_factory):
    """aniposelib.cameras, from its wheel. An installation would replace our build of OpenCV."""
    folder = tmp_path_factory.mktemp("aniposelib")
    fetch(folder, **ANIPOSELIB)
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(next(folder.glob("*.whl")))
        # Only its optimisers are compiled, and these tests run none.
        patch.setitem(
            sys.modules, "numba", SimpleNamespace(jit=lambda **_: lambda function: function)
        )
        from aniposelib import cameras

        yield cameras


def write_named(path, *names):
    cameras = {name: Phone(name, 0, focal_px=100.0 + n).calibration for n, name in enumerate(names)}
    write_calibration(path, cameras)
    return path


def test_anipose_reads_our_cameras_with_z_up(anipose, tmp_path):
    to_world = np.linalg.inv(PHONES[0].calibration.extrinsics)
    views = [
        FittedView(
            phone.name,
            replace(phone.calibration, extrinsics=phone.calibration.extrinsics @ to_world),
            *(phone.start, "given", 0.0, 1.0, 80.0, 2.0, 0.01, 0.0, 1),
        )
        for phone in PHONES
    ]
    export_calibration(tmp_path / "ours.toml", views, to_world)
    group = anipose.CameraGroup.load(tmp_path / "ours.toml")
    # As in Pose2Sim, names with a number come first.
    assert group.get_names() == [phone.name for phone in PHONES[::-1]]
    assert group.metadata["offsets_s"] == [0.5, 0]
    # Pose2Sim writes its markers as y, z, x.
    pixels = group.project(JOINTS[0][:, [2, 0, 1]])
    expected = [phone.calibration.project(JOINTS)[0] for phone in PHONES]
    np.testing.assert_allclose(pixels[::-1], expected, atol=1e-6)
    ours = read_calibration(tmp_path / "ours.toml", [phone.name for phone in PHONES])
    pixels = [camera.project(JOINTS[..., [2, 0, 1]])[0] for camera in ours]
    np.testing.assert_allclose(pixels, expected, atol=1e-6)


def test_we_read_the_cameras_of_anipose(anipose, tmp_path):
    placement = {"size": (1280, 720), "rvec": [3.0, 0.1, 0.2], "tvec": [0.1, 1.0, 4.0]}
    placement["matrix"] = PHONES[0].calibration.matrix
    cameras = [
        anipose.Camera(name="A", dist=PHONES[0].distortion, **placement),
        anipose.FisheyeCamera(name="B", dist=PHONES[1].distortion, **placement),
    ]
    anipose.CameraGroup(cameras).dump(tmp_path / "theirs.toml")
    read = read_calibration(tmp_path / "theirs.toml", ["walk-camB", "walk-camA"])
    for ours, theirs in zip(read, cameras[::-1], strict=True):
        pixels = theirs.project(JOINTS[0]).reshape(1, 14, 2)
        np.testing.assert_allclose(ours.project(JOINTS), pixels, atol=1e-6)
        local = transform_points(JOINTS, ours.extrinsics)
        np.testing.assert_allclose(
            ours.unproject(pixels), local[..., :2] / local[..., 2:], atol=1e-6
        )


def test_we_read_the_cameras_of_pose2sim(tmp_path):
    (tmp_path / "c.toml").write_text(POSE2SIM)
    (camera,) = read_calibration(tmp_path / "c.toml", ["cam01"])
    assert camera.size == (1088, 1920) and not camera.fisheye
    np.testing.assert_allclose(
        transform_points(np.array([1.0, 0, 0]), camera.extrinsics), [0.3, 1.9, 2.9]
    )


def test_anipose_keeps_the_order_of_more_than_ten_cameras(anipose, tmp_path):
    names = [f"phone {n}" for n in range(12)]
    assert anipose.CameraGroup.load(write_named(tmp_path / "c.toml", *names)).get_names() == names


@pytest.mark.parametrize(
    ("names", "video", "index"),
    [
        (("left", "Front left", "right"), "front_left", 1),
        (("cam_01", "cam_02"), "cam2", 1),
        (("int_cam01_img", "int_cam02_img"), "walk_cam02", 1),
        (("1", "2"), "2024-05-01_cam2", 1),
        (("54138969", "60457274"), "Walking 1.60457274", 1),
        (("1", "2"), "trial1_camB", None),
        (("1", "2"), "take2_left", None),
    ],
)
def test_cameras_are_found_by_name_and_never_by_order(tmp_path, names, video, index):
    path = write_named(tmp_path / "c.toml", *names)
    if index is None:
        with pytest.raises(InputError, match=f"no camera fits the video '{video}' .*are 1, 2"):
            read_calibration(path, [video])
    else:
        assert read_calibration(path, [video])[0].matrix[0, 0] == 100 + index


def test_two_videos_cannot_share_a_camera(tmp_path):
    with pytest.raises(InputError, match="the camera 'A' fits x-A and another video"):
        read_calibration(write_named(tmp_path / "c.toml", "A", "B"), ["x-A", "y-A"])


@pytest.mark.parametrize(
    ("old", "new", "message"),
    [
        ("name =", "name", "not an Anipose or Pose2Sim calibration"),
        ("matrix", "K", "no table has a camera `matrix`"),
        ("rotation", "R", "int_cam01_img.rotation: this key is missing"),
        ("0.3, 0.9,", "0.3,", "translation: expected 3 numbers"),
        ("0.3,", "nan,", "translation: expected 3 numbers"),
        ("1681.0", "0.0", "matrix: expected"),
        ("0.14, 0.0, 0.0]", "0.14]", "distortions: expected 4 or 5"),
        ("fisheye = false", 'fisheye = "no"', "fisheye: expected true or false"),
    ],
)
def test_errors_name_the_key(tmp_path, old, new, message):
    (tmp_path / "c.toml").write_text(POSE2SIM.replace(old, new))
    with pytest.raises(InputError, match=message):
        read_calibration(tmp_path / "c.toml", ["cam01"])
