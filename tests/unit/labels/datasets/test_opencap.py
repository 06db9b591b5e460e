"""Joints from optical markers, as body transforms of an OpenSim model."""

import json

import numpy as np
import pytest

from flowpose.errors import InputError
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.geometry.skeletons import METRO_14
from flowpose.labels.assemble_truth import assemble_truth
from flowpose.labels.datasets.joint_labels import read_opencap

# The video starts 0.1 s after the markers.
START_S = 0.1
# Where each joint is in the world at the start, m; y is up.
JOINTS = {
    "talus_r": (0.1, 0.1, 0),
    "tibia_r": (0.1, 0.5, 0),
    "femur_r": (0.1, 0.9, 0),
    "hand_r": (0.2, 0.8, 0),
    "ulna_r": (0.2, 1.1, 0),
    "humerus_r": (0.2, 1.4, 0),
}


@pytest.fixture
def motion():
    """A person who moves to the side (x) at 2 m/s, measured at 100 Hz for 0.5 s."""
    time = np.arange(51) / 100
    bodies = {}
    for name, (x, y, z) in JOINTS.items():
        for side, sign in (("r", 1), ("l", -1)):
            path = np.stack([sign * x + 2 * time, np.full(51, y), np.full(51, z)], -1)
            bodies[name[:-1] + side] = {"translation": path.tolist(), "rotation": [[0, 0, 0]] * 51}
    return {"time": time.tolist(), "bodies": bodies}


@pytest.fixture
def read(motion, tmp_path):
    """Read the motion for a camera that is 4 m in front of the person and 1 m above the floor."""
    cameras = {
        "cameras": np.array(["front"]),
        "R": np.diag([1.0, -1, -1])[None],
        "t_mm": np.array([[0.0, 1000, 4000]]),
        "K": np.array([[[1000.0, 0, 500], [0, 1000, 400], [0, 0, 1]]]),
        "distortion": np.zeros((1, 4)),
        "video_to_calibration_scale": np.ones(1),
        "video_to_calibration_offset_px": np.zeros((1, 2)),
        "start_s": np.array([START_S]),
    }
    np.savez(tmp_path / "cameras.npz", **cameras)

    def run():
        (tmp_path / "motion.json").write_text(json.dumps(motion))
        return read_opencap(tmp_path / "motion.json", tmp_path / "cameras.npz", "front")

    return run


def truth_at(labels, *times):
    """The truth in a video with frames at these times."""
    time = np.array(times)
    video = VideoInfo((1000, 800), 60.0, len(time))
    view = CropTransform.from_video_size((1000, 800), None, None)
    return assemble_truth(labels, FramesHeader(np.arange(len(time)), time, video, view))


def test_joints_are_where_the_person_is_at_the_times_of_the_frames(read):
    truth = truth_at(read(), 0, 1 / 60, 0.4, 0.41)
    wrist, neck = METRO_14.index["l_wrist"], METRO_14.index["neck"]
    for frame, time in enumerate((0, 1 / 60, 0.4)):
        x = 2 * (START_S + time)
        np.testing.assert_allclose(truth.joints_3d[frame, wrist], [x - 0.2, 0.2, 4])
        np.testing.assert_allclose(truth.joints_3d[frame, neck], [x, -0.4, 4], atol=1e-12)
        np.testing.assert_allclose(truth.joints_2d[frame, wrist], [500 + 250 * (x - 0.2), 450])
    # The markers were measured until 0.4 s after the start of the video.
    assert np.isnan(truth.joints_3d[3]).all() and np.isnan(truth.joints_2d[3]).all()


def test_only_the_head_is_missing(read):
    missing = np.isnan(truth_at(read(), 0, 0.1).joints_3d).any((0, 2))
    assert [METRO_14.joints[joint] for joint in np.flatnonzero(missing)] == ["head"]


def test_a_video_of_another_time_is_refused(read):
    with pytest.raises(InputError, match=r"motion.json: .*-0\.10.*0\.40.*0\.50.*2\.00"):
        truth_at(read(), 0.5, 2)


def test_a_model_without_arms_is_refused(read, motion):
    del motion["bodies"]["hand_l"]
    with pytest.raises(InputError, match=r"motion.json: .*KeyError: 'hand_l'"):
        read()


@pytest.mark.parametrize("time", [0.0, float("nan")])
def test_times_that_do_not_increase_are_refused(read, motion, time):
    motion["time"][7] = time
    with pytest.raises(InputError, match=r"motion\.json: time: "):
        read()


def test_positions_that_are_not_finite_are_refused(read, motion):
    motion["bodies"]["hand_l"]["translation"][3][1] = float("nan")
    with pytest.raises(InputError, match=r"motion.json: translation: "):
        read()
