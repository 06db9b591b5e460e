"""MotionBERT's and MMPose's poses with AlphaPose's keypoints, made from the demo's true pose."""

import json
from pathlib import Path

import numpy as np
import pytest

from flowpose.errors import InputError
from flowpose.formats import read_source
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.geometry.vectors import norm, root_relative
from flowpose.people.join import assemble_estimates
from flowpose.people.matching import read_sources
from flowpose.settings import EstimateSettings, VideoSettings

DEMO = Path(__file__).parents[3] / "resources" / "demo" / "multiview.npz"
SIZE, FOCAL, CENTRE = (1920, 1080), 1200, np.array([959.5, 539.5])
N_FRAMES = 20
# The indices of METRO's joints among those of Human3.6M, and of Halpe.
IN_H36M = [3, 2, 1, 4, 5, 6, 16, 15, 14, 11, 12, 13, 8, 10]
IN_HALPE = [16, 14, 12, 11, 13, 15, 10, 8, 6, 5, 7, 9, 18, 17]


@pytest.fixture(scope="module")
def truth():
    """The man passes the camera on its right, 20 degrees off its axis, and comes nearer, m."""
    labels = read_source("truth", {"format": "multiview", "file": DEMO, "camera": "cam01"})
    path = np.linspace([1.4, 0, 4], [1.3, 0, 3.5], N_FRAMES)
    return root_relative(labels.joints_3d[::5]) + path[:, None]


def project(joints):
    return FOCAL * joints[..., :2] / joints[..., 2:] + CENTRE


def lift(truth, option="default"):
    """Make the array of a MotionBERT without errors. Its x and y are those of its input."""
    pixels, root = project(truth), truth[:, 2:4].mean(1, keepdims=True)
    low, high = pixels.min((0, 1)), pixels.max((0, 1))
    is_centred = option in ("default", "rootrel")
    origin = (low + high) / 2 if is_centred else CENTRE
    unit = max(high - low) / 2 if is_centred else min(SIZE) / 2
    axis = np.append(origin - CENTRE, FOCAL)
    depth = FOCAL * (truth @ axis / (root @ axis) - 1)
    joints = np.dstack([pixels - origin, depth]) / unit
    if option == "pixel":
        joints = joints * unit + [*CENTRE, 0]
    # The depth of the hips is that since the start of a clip.
    joints[..., 2] += 0.01 * np.arange(len(joints))[:, None]
    rows = np.zeros((len(joints), 17, 3), np.float32)
    rows[:, IN_H36M] = root_relative(joints) if option == "rootrel" else joints
    return rows


def detect(truth, frames=range(N_FRAMES), idx=1):
    keypoints = np.zeros((len(truth), 26, 3))
    keypoints[:, IN_HALPE] = np.insert(project(truth), 2, 0.9, axis=-1)
    return [
        {"image_id": f"{t}.jpg", "keypoints": keypoints[t].ravel().tolist(), "idx": idx}
        for t in frames
    ]


@pytest.fixture
def assemble(tmp_path):
    def assemble(rows, entries, **keys):
        if isinstance(rows, np.ndarray):
            pose = {"format": "motionbert", "file": tmp_path / "X3D.npy"}
            np.save(pose["file"], rows)
        else:
            pose = {"format": "mmpose_3d", "file": tmp_path / "mmpose.json"}
            pose["file"].write_text(json.dumps(rows))
        keypoints = {"format": "coco", "file": tmp_path / "alphapose.json", **keys}
        keypoints["file"].write_text(json.dumps(entries))
        index, view = np.arange(N_FRAMES), CropTransform.from_video_size(SIZE, None, None)
        header = FramesHeader(index, index / 12, VideoInfo(SIZE, 12, N_FRAMES), view)
        settings = VideoSettings(focal_length=f"{FOCAL} px")
        sources = read_sources(pose, keypoints)
        return assemble_estimates(sources, settings, header=header).pose

    return assemble


# Early versions of MotionBERT saved the result of --pixel before converting it to px.
# With rootrel, the file does not tell where the centre of the network's input was.
@pytest.mark.parametrize(
    ("option", "max_error_m"),
    [("default", 1e-4), ("pixel", 1e-4), ("early pixel", 1e-4), ("rootrel", 0.025)],
)
def test_the_pose_comes_back_in_m(assemble, truth, option, max_error_m):
    pose = assemble(lift(truth, option), detect(truth))
    assert norm(pose.joints_2d - project(truth)).max() < 0.01
    # The bones of the man's limbs are 0.327 m long, and not 0.35 m. That causes most of the error.
    assert norm(pose.joints_3d - root_relative(truth)).mean() < 0.04
    size = norm(truth[:, 2:4].mean(1)) / norm(pose.root_translation)
    assert size.mean() == pytest.approx(0.327 / 0.35, abs=0.01)
    errors = norm(pose.joints_3d * size[:, None, None] - root_relative(truth))
    assert errors.mean() < max_error_m


def test_wrong_keypoints_do_not_move_the_pose(assemble, truth):
    entries = detect(truth)
    for entry in entries[:5]:
        entry["keypoints"][3 * IN_HALPE[0] + 1] -= 200
    entries[7]["keypoints"][3 * 6 :] = [0] * 60
    pose = assemble(lift(truth), entries)
    assert pose.missing == (7,)
    assert norm(pose.joints_2d - project(truth))[pose.estimated].max() < 0.01


def test_rows_are_those_of_the_keypoints_and_not_frames(assemble, truth):
    frames = [2, 3, 4, *range(7, 19)]
    pose = assemble(lift(truth)[frames], detect(truth, frames))
    assert pose.missing == (0, 1, 5, 6, 19)
    assert norm(pose.joints_2d - project(truth))[frames].max() < 0.01


def test_frames_with_somebody_else_are_interpolated(assemble, truth):
    other, entries = truth - [2, 0, 0], detect(truth)
    entries.insert(4, *detect(other, [4]))
    pose = assemble(np.insert(lift(truth), 4, lift(other)[4], axis=0), entries)
    assert pose.missing == (4,)
    assert norm(pose.joints_2d - project(truth))[pose.estimated].max() < 0.01


def test_two_people_need_focus_and_idx(assemble, truth):
    entries = detect(truth - [2, 0, 0], idx=1) + detect(truth, idx=2)
    pose = assemble(lift(truth), entries, idx=2)
    assert norm(pose.joints_2d - project(truth)).max() < 0.01
    with pytest.raises(InputError, match=r"alphapose\.json: 20 poses, but 40 detections .*idx"):
        assemble(lift(truth), entries)
    with pytest.raises(InputError, match=r"several people in 20 of 20 frames .*--focus"):
        assemble(lift(truth).repeat(2, axis=0), entries)


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (lambda rows: rows[:, :14], r"expected numbers of shape \(frames, 17, 3\)"),
        (lambda rows: rows * np.nan, "values that are not finite"),
        (lambda rows: rows.astype(object), "not an npy file of plain numbers"),
        (lambda rows: rows * [1, -1, -1], "the pose does not fit the keypoints"),
        (lambda rows: rows * 0, "the pose does not fit the keypoints"),
    ],
)
def test_a_wrong_array_is_refused(assemble, truth, change, message):
    with pytest.raises(InputError, match=f"X3D.npy.*: {message}"):
        assemble(change(lift(truth)), detect(truth))


def test_the_settings_require_keypoints():
    with pytest.raises(InputError, match="keypoints: motionbert needs the keypoints"):
        EstimateSettings.parse({"pose": {"format": "motionbert", "file": "X3D.npy"}})


def lift_boxes(truth):
    """Make the joints of an MMPose without errors: scaled to a box, mirrored, and on a floor."""
    pixels, root = project(truth), truth[:, 2:4].mean(1, keepdims=True)
    depth = FOCAL * (np.vecdot(truth, root) / np.vecdot(root, root) - 1)
    joints = root_relative(np.dstack([pixels, depth]))
    x, y, z = np.moveaxis(1.6 * joints / np.ptp(pixels, axis=1).max(1)[:, None, None], -1, 0)
    rows = np.zeros((len(truth), 17, 3))
    rows[:, IN_H36M] = np.dstack([-x, z, -y])
    rows[..., 2] -= rows[..., 2].min(1, keepdims=True)
    return rows


def as_mmpose(frames, first_id=0):
    """Make the content of the inferencer's file from the joints of the people in each frame."""
    return [
        {
            "frame_id": t,
            "instances": [{"keypoints": p.tolist(), "keypoint_scores": [1] * 17} for p in people],
        }
        for t, people in enumerate(frames, first_id)
    ]


@pytest.mark.parametrize("is_demo", [False, True])
def test_the_pose_of_mmpose_comes_back_in_m(assemble, truth, is_demo):
    frames = as_mmpose(lift_boxes(truth)[:, None], first_id=int(is_demo))
    pose = assemble({"instance_info": frames} if is_demo else frames, detect(truth))
    assert not pose.missing and norm(pose.joints_2d - project(truth)).max() < 0.01
    size = norm(truth[:, 2:4].mean(1)) / norm(pose.root_translation)
    assert size.mean() == pytest.approx(0.327 / 0.35, abs=0.01)
    assert norm(pose.joints_3d * size[:, None, None] - root_relative(truth)).mean() < 0.002


def test_the_keypoints_select_among_the_people_of_mmpose(assemble, truth, rng):
    """MMPose also gives a pose if it finds nobody, as in the frames 3 and 4."""
    rows = lift_boxes(truth)
    frames = [[rows[t - 7], rows[t]][:: 1 if t % 2 else -1] for t in range(N_FRAMES)]
    frames[3] = frames[4] = rng.normal(0, 0.4, (1, 17, 3))
    entries = detect(truth, [t for t in range(N_FRAMES) if t != 3])
    entries = detect(truth + [-4, 0, 4], range(8, 15)) + entries
    pose = assemble(as_mmpose(frames), entries)
    assert pose.missing == (3, 4)
    assert norm(pose.joints_2d - project(truth))[pose.estimated].max() < 0.01


@pytest.mark.parametrize(
    ("change", "message"),
    [
        (lambda rows: rows[..., :2], "2D keypoints, not a pose .*with format: mmpose"),
        (lambda rows: rows[:, :14], r"expected 17 joints in 3D, found \(14, 3\)"),
        (lambda rows: rows[:10], "10 rows, but the video has 20 frames"),
        (lambda rows: -rows, "the pose does not fit the keypoints"),
        (lambda rows: rows * np.nan, "the pose does not fit the keypoints"),
    ],
)
def test_a_wrong_file_of_mmpose_is_refused(assemble, truth, change, message):
    with pytest.raises(InputError, match=f"mmpose.json.*: .*{message}"):
        assemble(as_mmpose(change(lift_boxes(truth))[:, None]), detect(truth))


def test_mmpose_stays_with_one_of_two_people_who_look_alike_in_the_image(assemble, truth, rng):
    """The other one has opposite depths, fits almost as well, and is alone in frame 9."""
    rows = lift_boxes(truth)
    own = rows + rng.normal(0, 0.01, rows.shape)
    other = rows * [1, -1, 1] + rng.normal(0, 0.012, rows.shape)
    other[9] = lift_boxes(truth)[3]
    frames = [[own[t], other[t]][:: 1 if t % 3 else -1] for t in range(N_FRAMES)]
    frames[9] = [other[9]]
    pose = assemble(as_mmpose(frames), detect(truth))
    alone = assemble(as_mmpose(own[:, None]), detect(truth))
    assert pose.missing == (9,)
    assert norm(pose.joints_3d - alone.joints_3d)[pose.estimated].max() < 1e-6
