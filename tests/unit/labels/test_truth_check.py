"""Ground truth that does not fit the video. A textured man walks past."""

import re

import numpy as np
import pytest
from textured_man import FOCAL_PX, JOINTS, SIZE, draw_frames, project

import flowpose
from flowpose.errors import DOES_NOT_FIT
from flowpose.geometry.frames import CropTransform, FramesHeader, TrackingCrop, VideoInfo
from flowpose.geometry.skeletons import METRO_14, MIRRORED
from flowpose.labels.assemble_truth import assemble_truth
from flowpose.types.ground_truth import Labels

T = 50
FRAMES, TRUE = draw_frames()[:T], JOINTS[:T]
WHOLE = CropTransform((0, 0, *SIZE))
MOVING = TrackingCrop(np.array([[t, t % 3, 340 - t, 230] for t in range(T)]), (300, 200))


def exchange(*joints):
    return [MIRRORED[n] if n in joints else n for n in range(14)]


@pytest.fixture
def warn(caplog):
    """Assemble labels with the video, whose focal length is not known, and return the warnings."""

    def run(joints_3d=None, joints_2d=None, crop=WHOLE):
        joints_3d = np.nan * TRUE if joints_3d is None else joints_3d
        joints_2d = np.nan * project(TRUE) if joints_2d is None else joints_2d
        header = FramesHeader(np.arange(T), np.arange(T) / 25, VideoInfo(SIZE, 25.0, T), crop)
        frames = [crop.at(t).apply(image) for t, image in enumerate(FRAMES)]
        caplog.clear()
        assemble_truth(Labels("a.npz", joints_3d, METRO_14, joints_2d, METRO_14), header, frames)
        return caplog.text

    return run


@pytest.mark.parametrize("crop", [WHOLE, MOVING], ids=["whole", "moving crop"])
def test_right_labels_get_no_message(warn, crop, rng):
    noisy = TRUE + rng.normal(0, 0.005, TRUE.shape)
    noisy[10:20] = noisy[:, 13] = np.nan
    assert not warn(noisy, project(noisy), crop)
    assert not warn(noisy, crop=crop)
    assert not warn(joints_2d=project(noisy), crop=crop)


@pytest.mark.parametrize(
    ("order", "problem"),
    [
        (exchange(*range(6)), "hips.*shoulders"),
        (exchange(*range(6, 12)), "hips.*shoulders"),
        (exchange(0, 1, 4, 5), "hips.*knees"),
        (MIRRORED, "knees.*mirrored"),
        ([*range(6), 13, *range(7, 13), 6], "elbow.*wrist"),
    ],
    ids=["legs", "arms", "knees and ankles", "sides", "another order"],
)
def test_wrong_names_of_joints_get_a_warning(warn, order, problem):
    assert re.search(f"a.npz: .*{DOES_NOT_FIT}.*{problem}", warn(TRUE[:, order]))


def test_2d_labels_with_exchanged_legs_get_a_warning(warn, body):
    from_the_front = project(np.tile(body + [0, 0, 4], (T, 1, 1)))
    assert not warn(joints_2d=from_the_front)
    assert re.search(r"hips.*shoulders", warn(joints_2d=from_the_front[:, exchange(*range(6))]))


def test_a_single_labelled_joint_gets_no_message(warn):
    assert not warn(joints_2d=np.where(np.arange(14)[:, None] == 12, project(TRUE), np.nan))


def test_2d_labels_must_have_the_order_of_the_3d_labels(warn):
    assert re.search(r"2D.* r_ankle, l_ankle", warn(TRUE, project(TRUE)[:, exchange(0, 5)]))


@pytest.mark.parametrize("dimensions", [2, 3])
@pytest.mark.parametrize(
    "joints",
    [
        pytest.param((TRUE * [-1, 1, 1])[:, MIRRORED], id="mirrored"),
        pytest.param(TRUE + [1, 0, 0.5], id="another camera or person"),
        pytest.param(JOINTS[np.arange(T) * 3 // 2], id="another rate"),
        pytest.param(JOINTS[3 : T + 3], id="0.12 s early"),
        pytest.param(JOINTS[25:], id="1 s early"),
    ],
)
def test_labels_of_other_images_get_a_warning(warn, joints, dimensions):
    text = warn(joints) if dimensions == 3 else warn(joints_2d=project(joints), crop=MOVING)
    assert re.search(rf"{DOES_NOT_FIT}.*\btime\b", text)


@pytest.mark.parametrize(("scale", "problem"), [(0.75, "pixels"), (9, "outside")])
def test_2d_labels_of_another_resolution_get_a_warning(warn, scale, problem):
    assert re.search(f"{DOES_NOT_FIT}.*{problem}", warn(joints_2d=scale * project(TRUE)))


def test_evaluate_blames_the_truth_but_not_for_a_bad_estimate(caplog, rng):
    late = JOINTS[5 : T + 5] + rng.normal(0, 0.03, TRUE.shape)
    clip = flowpose.Clip.from_arrays(FRAMES, 25, late, project(late), focal_length=f"{FOCAL_PX} px")
    caplog.clear()
    flowpose.evaluate(clip, clip.pose, TRUE)
    assert not caplog.text
    for wrong in (TRUE[:, exchange(*range(6))], JOINTS[5 : T + 5]):
        caplog.clear()
        flowpose.evaluate(clip, clip.pose, wrong)
        assert re.search(f"truth: .*{DOES_NOT_FIT}", caplog.text)
