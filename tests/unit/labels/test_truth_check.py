"""Ground truth that does not fit the video. A textured man walks past."""

import re

import numpy as np
import pytest
from textured_man import FOCAL_PX, JOINTS, SIZE, draw_frames, project

import flowpose
from flowpose.doubts import VerdictError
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
def verdict(caplog):
    """Assemble labels with the video, whose focal length is not known, and return the verdict."""

    def run(joints_3d=None, joints_2d=None, crop=WHOLE):
        joints_3d = np.nan * TRUE if joints_3d is None else joints_3d
        joints_2d = np.nan * project(TRUE) if joints_2d is None else joints_2d
        header = FramesHeader(np.arange(T), np.arange(T) / 25, VideoInfo(SIZE, 25.0, T), crop)
        frames = [crop.at(t).apply(image) for t, image in enumerate(FRAMES)]
        caplog.clear()
        labels = Labels("a.npz", joints_3d, METRO_14, joints_2d, METRO_14)
        try:
            assemble_truth(labels, header, frames)
        except VerdictError as error:
            return str(error)
        assert not caplog.text
        return ""

    return run


@pytest.mark.slow
@pytest.mark.parametrize("crop", [WHOLE, MOVING], ids=["whole", "moving crop"])
def test_right_labels_get_no_message(verdict, crop, rng):
    noisy = TRUE + rng.normal(0, 0.005, TRUE.shape)
    noisy[10:20] = noisy[:, 13] = np.nan
    assert not verdict(noisy, project(noisy), crop)
    assert not verdict(noisy, crop=crop)
    assert not verdict(joints_2d=project(noisy), crop=crop)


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
def test_wrong_names_of_joints_are_refused(verdict, order, problem):
    assert re.search(f"a.npz: .*does not fit the video.*{problem}", verdict(TRUE[:, order]))


def test_2d_labels_with_exchanged_legs_are_refused(verdict, body):
    from_the_front = project(np.tile(body + [0, 0, 4], (T, 1, 1)))
    assert not verdict(joints_2d=from_the_front)
    assert re.search(r"hips.*shoulders", verdict(joints_2d=from_the_front[:, exchange(*range(6))]))


def test_a_single_labelled_joint_gets_no_message(verdict):
    assert not verdict(joints_2d=np.where(np.arange(14)[:, None] == 12, project(TRUE), np.nan))


def test_2d_labels_must_have_the_order_of_the_3d_labels(verdict):
    assert re.search(r"2D.* r_ankle, l_ankle", verdict(TRUE, project(TRUE)[:, exchange(0, 5)]))


@pytest.mark.slow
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
def test_labels_of_other_images_are_refused(verdict, joints, dimensions):
    text = verdict(joints) if dimensions == 3 else verdict(joints_2d=project(joints), crop=MOVING)
    assert re.search(r"does not fit the video.*\btime\b", text)


@pytest.mark.parametrize(("scale", "problem"), [(0.75, "pixels"), (9, "outside")])
def test_2d_labels_of_another_resolution_are_refused(verdict, scale, problem):
    assert re.search(f"does not fit the video.*{problem}", verdict(joints_2d=scale * project(TRUE)))


@pytest.mark.slow
def test_evaluate_blames_the_truth_but_not_for_a_bad_estimate(caplog, rng):
    late = JOINTS[5 : T + 5] + rng.normal(0, 0.03, TRUE.shape)
    clip = flowpose.Clip.from_arrays(FRAMES, 25, late, project(late), focal_length=f"{FOCAL_PX} px")
    caplog.clear()
    flowpose.evaluate(clip, clip.pose, TRUE)
    assert not caplog.text
    for wrong in (TRUE[:, exchange(*range(6))], JOINTS[5 : T + 5]):
        with pytest.raises(flowpose.InputError, match=r"truth: .*does not fit.*trust_inputs"):
            flowpose.evaluate(clip, clip.pose, wrong)


@pytest.mark.slow
def test_trusted_labels_are_scored_and_the_table_says_so():
    clip = flowpose.Clip.from_arrays(FRAMES, 25, TRUE, project(TRUE), trust_inputs=True)
    table = flowpose.evaluate(clip, clip.pose, JOINTS[5 : T + 5])
    assert (table["mpjpe_mm"] > 50).all() and (table["doubts"] == "overridden").all()
    assert "doubts" not in flowpose.evaluate(clip, clip.pose, TRUE)
