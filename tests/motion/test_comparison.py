"""The comparison video: its scene, its layout, and its decoded pixels."""

import weakref
from dataclasses import replace
from itertools import combinations, groupby

import numpy as np
import pytest
from far_poses import far_pose
from hypothesis import given, settings
from hypothesis import strategies as st
from video_files import write_video

from flowpose.errors import InputError
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.geometry.skeletons import METRO_14
from flowpose.motion import comparison_video
from flowpose.motion.comparison_video import _Canvas, _draw_skeletons, _interpolate_poses
from flowpose.storage.flow_file import FlowReader, write_flows
from flowpose.storage.pose_file import write_pose
from flowpose.storage.provenance import Provenance
from flowpose.storage.truth_file import write_truth
from flowpose.types.ground_truth import GroundTruth
from flowpose.types.pose import RefinedPose, Repairs
from flowpose.video.decoding import Video, open_video
from flowpose.video.source import VideoSource
from flowpose.viz import palette
from flowpose.viz.scene import _describe_frames, read_scene

WIDTH, HEIGHT, N, FPS = 160, 160, 15, 25
INDEX = np.array([1, 5, 9, 13])
CROP = (20, 10, 120, 140)
# The frames that are used are this crop at half its size.
VIEW = CropTransform(CROP, (0.5, 0.5))
TIMES_LARGER = 4
GREY = 120
COLOURS = {
    series: palette.to_rgb(palette.COLOURS[series]) for series in ("truth", "before", "after")
}
WRIST, ANKLE = METRO_14.index["r_wrist"], METRO_14.index["r_ankle"]
# To the right, and to the left: half way around the wheel of 54 steps, 27.
RED, CYAN = (255, 0, 0), (0, 209, 255)


def pose_at(joints_px):
    """A pose whose joints are at px of the frames, 14 joints in each of 4 frames."""
    return far_pose(np.dstack([joints_px / 100, np.zeros((4, 14))]), 100, 0)


@pytest.fixture(scope="module")
def body_px():
    """Joints that are far apart, px of the frames, which move right by 4 px a frame."""
    grid = np.stack(np.meshgrid([8, 18, 28, 38], [8, 24, 40, 56]), -1).reshape(-1, 2)[:14]
    return grid + np.arange(4)[:, None, None] * np.array([4, 0])


@pytest.fixture(scope="module")
def files(tmp_path_factory, body_px):
    """A grey video, and its results. Only the first frame has a ground truth."""
    folder = tmp_path_factory.mktemp("comparison")
    provenance = Provenance("stage", {}, 1, "code", {})
    images = np.full((N, HEIGHT, WIDTH, 3), GREY, np.uint8)
    write_video(folder / "walk.avi", images, "ffv1", fps=FPS)
    header = FramesHeader(INDEX, INDEX / FPS, VideoInfo((WIDTH, HEIGHT), FPS, N), VIEW)
    poses = [pose_at(body_px), pose_at(body_px + [0, 6])]
    no_swaps = np.zeros((4, 3), bool)
    outliers = np.zeros((4, 14), bool)
    outliers[2, WRIST] = True
    write_pose(folder / "pose_0.h5", RefinedPose(poses[0]), provenance, header)
    write_pose(
        folder / "pose_1.h5",
        RefinedPose(poses[1], Repairs(no_swaps, no_swaps, outliers)),
        provenance,
    )
    true = body_px + [0, -6.0]
    true[1:] = np.nan
    truth = GroundTruth(np.full((4, 14, 3), np.nan), true, METRO_14.joints, header.time)
    write_truth(folder / "truth.h5", truth, provenance)
    shape = (3, *VIEW.size[::-1])
    for k, x in enumerate((5, -5)):
        flow = np.zeros((*shape, 2), np.float32)
        flow[..., 0] = x
        write_flows(
            folder / f"flow_{k}.h5",
            flow,
            provenance,
            lossless=False,
            precision="exact",
            device="cpu",
        )
    return folder


def draw(files, path, video=None):
    arguments = {
        "video": VideoSource(video or files / "walk.avi"),
        "scene": read_scene([files / "pose_0.h5", files / "pose_1.h5"], files / "truth.h5"),
        "flows": [files / "flow_0.h5", files / "flow_1.h5"],
        "title": "walk",
        "cycles": 1,
    }
    comparison_video.write_comparison_video(path, **arguments)


@pytest.fixture(scope="module")
def drawn(files, tmp_path_factory):
    """The frames of the comparison as canvases, and their times."""
    path = tmp_path_factory.mktemp("drawn") / "comparison.mp4"
    draw(files, path)
    with open_video(path) as video:
        images = []
        for _, image in video.read_images(range(99)):
            images.append(_Canvas((WIDTH, HEIGHT)))
            images[-1].pixels[...] = image
        return images, video.times


def mean_colour(area, x, y):
    """The mean colour of 3 x 3 px."""
    x, y = round(x), round(y)
    return area[y - 1 : y + 2, x - 1 : x + 2].reshape(-1, 3).mean(0)


def shown(point):
    """Where a point of the frames is in the video's image as it is shown."""
    return (VIEW.to_video(np.asarray(point, float)) + 0.5) * TIMES_LARGER - 0.5


def test_every_frame_from_the_first_used_to_the_last_is_there_in_time(drawn):
    images, times = drawn
    assert len(images) == 13
    np.testing.assert_allclose(times, np.arange(13) / FPS, atol=1e-5)


def test_joints_are_drawn_where_they_are_in_their_colours(drawn, body_px):
    images, _ = drawn
    for t, frame in enumerate(INDEX - 1):
        for joint in (WRIST, ANKLE):
            for series, down in (("before", 0), ("after", 6)):
                actual = mean_colour(images[frame].image, *shown(body_px[t, joint] + [0, down]))
                np.testing.assert_allclose(actual, COLOURS[series], atol=40, err_msg=series)
    # Half way between two frames that are used, half way between the poses.
    middle = body_px[:2, WRIST].mean(0)
    actual = mean_colour(images[2].image, *shown(middle))
    np.testing.assert_allclose(actual, COLOURS["before"], atol=40)


def test_missing_joints_are_not_drawn(drawn, body_px):
    """Only the first frame has a ground truth, so none can be interpolated."""
    images, _ = drawn
    true = body_px[:, WRIST] + [0, -6]
    black = mean_colour(images[0].image, *shown(true[0]))
    np.testing.assert_allclose(black, COLOURS["truth"], atol=40)
    for frame, point in ((2, true[:2].mean(0)), (4, true[1]), (12, true[3])):
        np.testing.assert_allclose(mean_colour(images[frame].image, *shown(point)), GREY, atol=6)


def test_the_video_is_unchanged_beside_the_lines(drawn):
    images, _ = drawn
    beside = images[7].image[60:600, 8:60]
    np.testing.assert_allclose(beside, GREY, atol=6)
    # The outline of the crop: a white line between black ones.
    x = (CROP[0] - 0.5 + 0.5) * TIMES_LARGER
    line = images[7].image[300, round(x) - 4 : round(x) + 5].mean(-1)
    assert line.max() > 180 and line.min() < 60


def test_flows_have_the_colours_of_their_directions(drawn):
    images, _ = drawn
    for image in (images[0], images[-1]):
        for panel, colour in zip(image.panels[:2], (RED, CYAN), strict=True):
            np.testing.assert_allclose(mean_colour(panel, 60, 60), colour, atol=25)


def test_frames_with_outliers_get_a_remark(drawn):
    """Frame 9 of the video, and those nearer to it than to 5 and 13."""
    images, _ = drawn
    is_marked = [
        np.allclose(mean_colour(image.footer, -5, 8), (230, 159, 0), atol=12) for image in images
    ]
    assert np.flatnonzero(is_marked).tolist() == [6, 7, 8, 9]


def test_images_and_flows_are_freed_after_drawing(files, tmp_path, monkeypatch):
    """However long the video is."""
    alive = {"images": weakref.WeakSet(), "fields": weakref.WeakSet()}
    peak = dict.fromkeys(alive, 0)

    class Array(np.ndarray):
        """One that is hashed as the object that it is."""

        __hash__ = object.__hash__
        __eq__ = object.__eq__

    def watched(kind, array):
        array = array.view(Array)
        alive[kind].add(array)
        peak[kind] = max(peak[kind], len(alive[kind]))
        return array

    def read_images(video, used, size, decoded=Video.read_images):
        return ((n, watched("images", image)) for n, image in decoded(video, used, size))

    def field(flows, t, read=FlowReader.__getitem__):
        return watched("fields", read(flows, t))

    monkeypatch.setattr(Video, "read_images", read_images)
    monkeypatch.setattr(FlowReader, "__getitem__", field)
    draw(files, tmp_path / "comparison.mp4")
    assert 0 < peak["images"] <= 3 and 0 < peak["fields"] <= 3


def test_another_video_is_refused(files, tmp_path):
    short = write_video(tmp_path / "short.avi", np.zeros((9, HEIGHT, WIDTH, 3), np.uint8), "ffv1")
    with pytest.raises(InputError, match=r"short\.avi: it ends before frame 13 \(is it another"):
        draw(files, tmp_path / "comparison.mp4", video=short)
    wide = write_video(tmp_path / "wide.avi", np.zeros((9, 32, 64, 3), np.uint8), "ffv1")
    with pytest.raises(InputError, match=r"wide\.avi: 64 x 32 px, expected 160 x 160 \("):
        draw(files, tmp_path / "comparison.mp4", video=wide)
    with pytest.raises(InputError, match=r"gone\.avi: no such video"):
        draw(files, tmp_path / "comparison.mp4", video=tmp_path / "gone.avi")
    assert not list(tmp_path.glob("*comparison*"))


@settings(deadline=None, max_examples=30)
@given(st.integers(16, 4000), st.integers(16, 4000))
def test_no_areas_overlap_whatever_the_size_of_the_video(width, height):
    canvas = _Canvas((width, height))
    assert [side % 2 for side in canvas.size] == [0, 0]
    assert canvas.image.shape[1::-1] == canvas.view.size
    assert len({panel.shape for panel in canvas.panels}) == 1
    for a, b in combinations([canvas.header, canvas.image, *canvas.panels, canvas.footer], 2):
        assert not np.shares_memory(a, b)


@pytest.mark.parametrize(
    ("size", "shown"),
    [
        ((640, 480), (640, 480)),
        ((3840, 2160), (1920, 1080)),
        ((128, 96), (640, 480)),
    ],
)
def test_only_large_and_small_videos_are_scaled(size, shown):
    assert _Canvas(size).view.size == shown


@pytest.mark.parametrize(
    ("size", "aspect", "shown"),
    [
        ((1440, 1080), 4 / 3, (1920, 1080)),
        ((1080, 1440), 3 / 4, (1080, 1920)),
        ((320, 240), 4 / 3, (854, 480)),
    ],
)
def test_the_pixel_aspect_ratio_is_applied(size, aspect, shown):
    assert _Canvas(size, aspect).view.size == shown


def inked(image):
    """Columns and rows that are not all white."""
    dark = (image < 250).any(-1)
    return np.flatnonzero(dark.any(0)), np.flatnonzero(dark.any(1))


def test_later_skeletons_are_thinner_and_on_top(body):
    image = np.full((300, 300, 3), 255, np.uint8)
    joints = body[:, :2] * 120 + 150
    _draw_skeletons(image, dict.fromkeys(COLOURS, joints), 3)
    # Across the right shin, half way down: black, orange, blue, orange, black.
    x, y = np.round(joints[[0, 1]].mean(0)).astype(int)
    row = image[y, x - 12 : x + 13].astype(int)
    actual = [np.abs(row - colour).max(-1) < 40 for colour in COLOURS.values()]
    order = [series for column in np.transpose(actual) for series in np.flatnonzero(column)]
    assert [series for series, _ in groupby(order)] == [0, 1, 2, 1, 0]
    assert (row[[0, -1]] > 250).all()


def test_a_missing_joint_has_no_bones():
    image = np.full((100, 100, 3), 255, np.uint8)
    joints = np.full((14, 2), np.nan)
    joints[METRO_14.index["l_knee"]] = 30, 40
    joints[METRO_14.index["r_knee"]] = 70, 40
    joints[METRO_14.index["head"]] = 1e12, np.inf
    _draw_skeletons(image, {"after": joints}, 3)
    columns, rows = inked(image)
    assert np.ptp(rows) < 12 and set(columns) <= {*range(22, 39), *range(62, 79)}
    # Joints on the left are hollow.
    assert (image[40, 30] > 240).all() and tuple(image[40, 70]) == COLOURS["after"]


@pytest.mark.parametrize(("time", "across"), [(2, 0), (4, -1)])
def test_the_3d_view_orbits_once_in_eight_seconds(time, across):
    """A joint 0.6 m to the right of the hips, and one 0.6 m to their left."""
    pose = np.full((1, 14, 3), np.nan)
    right, left = METRO_14.index["r_wrist"], METRO_14.index["l_wrist"]
    pose[0, [right, left]] = [[0.6, 0, 0], [-0.6, 0, 0]]
    canvas = _Canvas((1920, 1080))
    canvas.draw_3d_view({"after": pose[0]}, 1, time)
    image = canvas.panels[2]
    middle = image.shape[1] / 2
    columns = np.argwhere(np.abs(image.astype(int) - COLOURS["after"]).max(-1) < 30)[:, 1]
    px_per_m = 0.48 * len(image)
    # The right one is full, the left one a ring, of which less is blue.
    reach = np.median(columns) - middle
    assert reach == pytest.approx(0.6 * px_per_m * across, abs=2)
    assert np.abs(columns - middle).max() <= abs(reach) + 4


T = 6
HEADER = FramesHeader(
    np.arange(T) * 5 + 1,
    np.array([0.0, 0.1, 0.2, 0.4, 0.5, 0.6]) + 0.02,
    VideoInfo((640, 480), 50.0, 40),
    CropTransform((100, 50, 400, 400), (0.5, 0.5)),
)


@pytest.fixture
def scene_files(tmp_path, walk, provenance):
    """Writes the files of a sequence, whose truth is the pose a hand's width to the right."""

    def write(header=HEADER, has_truth=True):
        paths = [tmp_path / name for name in ("pose_0.h5", "pose_2.h5", "truth.h5")]
        pose = far_pose(walk, 70, [107, 100], (2,))
        write_pose(paths[0], RefinedPose(pose), provenance, header)
        write_pose(paths[1], RefinedPose(replace(pose, joints_3d=walk + 0.01)), provenance)
        true = walk + [0.08, 0, 0] if has_truth else np.full_like(walk, np.nan)
        pixels = pose.joints_2d + 9 if has_truth else np.full((T, 14, 2), np.nan)
        write_truth(paths[2], GroundTruth(true, pixels, METRO_14.joints, header.time), provenance)
        return paths[:2], paths[2], pose

    return write


def test_joints_are_in_px_of_the_frames_and_relative_to_the_hips(scene_files):
    poses, truth, pose = scene_files()
    scene = read_scene(poses, truth)
    assert set(scene.joints_2d) == set(scene.joints_3d) == {"before", "after", "truth"}
    np.testing.assert_allclose(scene.joints_2d["before"], pose.joints_2d, rtol=1e-6)
    np.testing.assert_allclose(scene.joints_2d["truth"] - scene.joints_2d["before"], 9, atol=1e-3)
    for series in ("before", "after", "truth"):
        np.testing.assert_allclose(scene.joints_3d[series][:, 2:4].mean(1), 0, atol=1e-9)
        np.testing.assert_allclose(scene.joints_3d[series], scene.joints_3d["before"], atol=1e-6)
    assert scene.remarks == ("", "", "no estimate: pose interpolated", "", "", "")


def test_missing_series_are_left_out(scene_files):
    poses, truth, _ = scene_files(has_truth=False)
    assert set(read_scene(poses, truth).joints_2d) == {"before", "after"}
    assert set(read_scene(poses[:1], truth).joints_3d) == {"before"}


def test_poses_are_interpolated_and_nan_does_not_spread(rng):
    joints = rng.normal(size=(3, 14, 2))
    joints[1, 4] = np.nan
    poses = {"before": joints}
    np.testing.assert_array_equal(_interpolate_poses(poses, 0)["before"], joints[0])
    np.testing.assert_array_equal(_interpolate_poses(poses, 2)["before"], joints[2])
    half = _interpolate_poses(poses, 0.25)["before"]
    assert np.isnan(half[4]).all() and np.isfinite(np.delete(half, 4, 0)).all()
    np.testing.assert_allclose(half[3], 0.75 * joints[0, 3] + 0.25 * joints[1, 3])


def test_remarks_say_what_was_done():
    no_swaps = np.zeros((4, 3), bool)
    detections, pose, outliers = no_swaps.copy(), no_swaps.copy(), np.zeros((4, 14), bool)
    detections[1, 1] = detections[2] = pose[2, 2] = True
    outliers[2, [6, 13]] = outliers[3, 0] = True
    remarks = _describe_frames(
        np.array([True, True, True, False]), Repairs(detections, pose, outliers)
    )
    assert remarks == (
        "",
        "left and right keypoints repaired: legs",
        "left and right keypoints repaired: hips, legs, arms; "
        "left and right of the pose repaired: arms; "
        "keypoints ignored: r_wrist, head",
        "no estimate: pose interpolated; keypoints ignored: r_ankle",
    )
    assert _describe_frames(np.ones(2, bool), None) == ("", "")
