"""The pinhole camera of a video, and the sources of its focal length."""

import h5py
import numpy as np
import pytest
from PIL import ExifTags, Image
from refining import refine_pose
from video_files import write_video
from walker import JointFlow, walker

from flowpose.errors import InputError
from flowpose.frames.video.decoding import open_video
from flowpose.geometry.camera import (
    PinholeCamera,
    get_focal_length,
    look_at_rotation,
    set_intrinsics,
    solve_translation,
)
from flowpose.geometry.frames import CropTransform, FramesHeader, TrackingCrop, VideoInfo
from flowpose.geometry.vectors import root_relative
from flowpose.io.storage.frames_file import add_header, read_header
from flowpose.labels.datasets.h36m_names import INTRINSICS
from flowpose.types.pose import EstimateTraits, Keypoints, Pose

SIZE = (1920, 1080)


def make_header(video, view, n=3):
    return FramesHeader(np.arange(n), np.arange(n) / 30, video, view)


@pytest.mark.parametrize("size", [SIZE, SIZE[::-1]])
@pytest.mark.parametrize(
    ("focal_length", "px"),
    # Film is 36 mm wide, and 1920 / 36 is 53.333.
    [
        ("1500 px", 1500),
        ("1234.5px", 1234.5),
        ("27 mm", 1440),
        ("50.00 mm", 2666.667),
        (None, 1632),
    ],
)
def test_focal_lengths_are_in_px_or_35_mm_equivalents_or_the_default(size, focal_length, px):
    video = VideoInfo(size, 30, 9, focal_length=focal_length)
    np.testing.assert_allclose(get_focal_length(video), px, rtol=1e-6)


@pytest.mark.parametrize(
    "view",
    [
        CropTransform.from_video_size(SIZE, None, None),
        CropTransform.from_video_size(SIZE, (400, 100, 800, 900), 200),
        TrackingCrop(
            np.array([[0, 0, 400, 400], [50, 9, 800, 800], [700, 80, 1e3, 1e3]], int), (200, 200)
        ),
    ],
    ids=["whole", "cropped and scaled", "follows a person"],
)
def test_projection_into_frames_agrees_with_projection_into_the_video(view, rng):
    points = rng.uniform([-1, -1, 2], [1, 1, 9], (3, 14, 3))
    in_video = 1500 * points[..., :2] / points[..., 2:] + [959.5, 539.5]
    camera = PinholeCamera.from_header(
        make_header(VideoInfo(SIZE, 30, 9, focal_length="1500 px"), view)
    )
    for t in range(3):
        x, y, width, _ = view.at(t).box
        expected = (in_video[t] - [x, y] + 0.5) * view.size[0] / width - 0.5
        np.testing.assert_allclose(camera.project(points)[t], expected)
        single_frame = camera.select_frames(slice(t, t + 1)).project(points[t : t + 1])
        np.testing.assert_allclose(single_frame[0], expected)


@pytest.mark.parametrize(("aspect", "display_size"), [(64 / 45, (1024, 576)), (0.5, (720, 1152))])
def test_pixels_that_are_not_square_become_so_in_the_frames(aspect, display_size):
    """The video has 720 x 576 px. The longer side of the displayed image is 36 mm on film."""
    video = VideoInfo((720, 576), 25, 9, aspect, focal_length="18 mm")
    view = CropTransform.from_video_size(video.size, None, None, aspect=aspect)
    assert view.size == display_size
    camera = PinholeCamera.from_header(make_header(video, view))
    np.testing.assert_allclose(camera.focal, max(display_size) / 2)
    np.testing.assert_allclose(camera.centre, np.tile(np.array(display_size) / 2 - 0.5, (3, 1)))


def test_intrinsics_are_stored_and_override_the_focal_length(tmp_path):
    video = set_intrinsics(VideoInfo(SIZE, 30, 9, focal_length="26 mm"), [1500, 1400, 900, 600])
    with h5py.File(tmp_path / "header.h5", "w") as h5:
        add_header(
            h5, make_header(video, CropTransform.from_video_size(SIZE, (400, 100, 800, 800), 200))
        )
    camera = PinholeCamera.from_header(read_header(tmp_path / "header.h5"))
    # The point is at (1200, 460) in the video. The frames are a quarter of the crop's size.
    pixels = camera.project(np.tile([1.0, -0.5, 5.0], (3, 1, 1)))
    np.testing.assert_allclose(pixels[:, 0], [[800.5 / 4 - 0.5, 360.5 / 4 - 0.5]] * 3)


def test_intrinsics_for_a_larger_image_are_refused():
    with pytest.raises(InputError, match=r"intrinsics: .*\(960, 540\).*640 x 360"):
        set_intrinsics(VideoInfo((640, 360), 30, 9), [1500, 1500, 960, 540])


def test_the_intrinsics_of_human36m_remove_the_errors_of_a_guessed_camera():
    """Keypoints, flow and estimate are exact, so all errors come from the camera."""
    scene, (size, intrinsics) = walker(), INTRINSICS["60457274"]
    n, video, view = (
        len(scene.time),
        VideoInfo(size, 50, 999),
        CropTransform.from_video_size(size, None, 200),
    )
    relative = root_relative(scene.joints)
    root, confidence = (scene.joints - relative)[:, 0], np.ones((n, 14))
    in_video = intrinsics[:2] * scene.joints[..., :2] / scene.joints[..., 2:] + intrinsics[2:]
    pixels, joints = view.to_frame(in_video), relative @ look_at_rotation(root).mT

    def measure_errors_mm(video):
        camera = PinholeCamera.from_header(make_header(video, view, n))
        estimate = Pose(
            joints,
            solve_translation(joints, pixels, confidence, camera),
            pixels,
            traits=EstimateTraits(in_crop_camera=True),
        )
        flow = JointFlow(pixels, view.size[::-1])
        keypoints = Keypoints(pixels, confidence)
        # The walker's feet slide a little, so that planting them would add an error.
        settings = {"network": False, "plant_feet": False}
        pose = refine_pose(estimate, keypoints, flow, camera, scene.time, **settings)
        errors = root_relative(pose.joints_3d) - relative, pose.root_translation - root
        return [1000 * np.linalg.norm(error, axis=-1).mean() for error in errors]

    mpjpe, root_error = measure_errors_mm(set_intrinsics(video, intrinsics))
    assert mpjpe < 1 and root_error < 20
    mpjpe, root_error = measure_errors_mm(video)
    assert mpjpe > 7 and root_error > 1000


def test_unproject_inverts_project(rng):
    camera = PinholeCamera(rng.uniform(300, 900, (3, 2)), rng.uniform(0, 900, (3, 2)))
    points = rng.uniform([-3, -3, 0.3], [3, 3, 9], (3, 14, 3))
    expected = points[..., :2] / points[..., 2:]
    np.testing.assert_allclose(camera.unproject(camera.project(points)), expected)


def test_points_beside_and_behind_the_camera_stay_on_their_side():
    camera = PinholeCamera(np.full((1, 2), 500.0), np.full((1, 2), 100.0))
    points = np.array([[[0.1, -0.1, 0.2], [0.1, -0.1, 0], [0.1, -0.1, -3]]])
    np.testing.assert_allclose(camera.project(points)[0], [[350, -150]] * 3)


@pytest.mark.parametrize(
    ("tag_value", "focal_length"),
    [("26", "26 mm"), ("50.00mm", "50.00 mm"), ("wide", None), (None, None)],
)
def test_phones_write_the_focal_length_into_videos(tmp_path, tag_value, focal_length):
    tag = "com.apple.quicktime.camera.focal_length.35mm_equivalent"
    path = write_video(
        tmp_path / "phone.mp4",
        np.zeros((3, 32, 64, 3), np.uint8),
        "libx264",
        container={"movflags": "use_metadata_tags"},
        tags={tag: tag_value} if tag_value else {},
    )
    with open_video(path) as video:
        assert video.probe().video.focal_length == focal_length


@pytest.mark.parametrize(("tag_value", "focal_length"), [(28, "28 mm"), (0, None), (None, None)])
def test_cameras_write_the_focal_length_into_images(tmp_path, tag_value, focal_length):
    """In EXIF, 0 means unknown."""
    exif = Image.Exif()
    if tag_value is not None:
        exif.get_ifd(ExifTags.IFD.Exif)[ExifTags.Base.FocalLengthIn35mmFilm] = tag_value
    Image.new("RGB", (64, 32)).save(tmp_path / "1.jpg", exif=exif)
    with open_video(tmp_path, fps=30) as images:
        assert images.info.focal_length == focal_length
