"""A user's arrays are scored for what they are, on the pixels and joints that a name says."""

from dataclasses import replace

import numpy as np
import pytest
import torch
from scipy.spatial.transform import Rotation
from textured_man import FOCAL_PX, JOINTS, draw_frames, project

import flowpose
from flowpose import InputError, steps
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import root_relative

T = 8
TRUE, FRAMES = JOINTS[:T], draw_frames()[:T]
PIXELS = project(TRUE)
# One of the 14 joints is 14 cm off.
FOUND = TRUE + 0.14 * np.eye(14)[13, :, None] * [0, 0, 1]
OF_2D = {"error_2d_px", "motion_px", "pck_2d_percent", "pose_detections_px", "path_mm"}


def make_clip(**keys):
    return flowpose.Clip.from_arrays(
        FRAMES, 25, TRUE, PIXELS, focal_length=f"{FOCAL_PX} px", **keys
    )


@pytest.fixture(scope="module")
def clip():
    return make_clip()


def score(clip, pose=FOUND, truth=TRUE, **keys):
    return flowpose.evaluate(clip, pose, truth, **keys).loc["refined"].dropna()


def test_bare_joints_have_no_place_in_the_image(clip):
    errors = score(clip, truth_2d=PIXELS)
    assert errors["mpjpe_mm"] == pytest.approx(10) and not OF_2D & set(errors.index)


def test_given_pixels_and_a_given_place_are_scored_as_they_are(clip):
    drift = np.zeros((T, 1, 3))
    drift[: T // 2, :, 2] = 0.06
    errors = score(clip, TRUE + drift, joints_2d=PIXELS + [3, 4], truth_2d=PIXELS)
    assert errors["error_2d_px"] == pytest.approx(5) and errors["path_mm"] == pytest.approx(30)


def test_joints_relative_to_the_body_get_the_path_of_their_own_pixels(clip):
    drift = np.zeros((T, 1, 3))
    drift[: T // 2, :, 0] = 0.06
    errors = score(clip, root_relative(TRUE), joints_2d=project(TRUE + drift))
    assert errors["path_mm"] == pytest.approx(30, abs=0.1)


def test_fractions_of_the_image_are_no_pixels(clip):
    with pytest.raises(InputError, match=r"^joints_2d: .*far from the person"):
        score(clip, joints_2d=PIXELS / 1000)


@pytest.mark.parametrize("kind", ["masked", "zeros minus the hips", "-999"])
def test_an_unknown_label_is_not_scored_in_any_form(clip, kind):
    hidden = np.zeros(TRUE.shape, bool)
    hidden[2:4, [0, 6]] = True
    labels = {
        "masked": np.ma.array(TRUE + 0.3 * hidden, mask=hidden),
        "zeros minus the hips": root_relative(np.where(hidden, 0, TRUE)),
        "-999": np.where(hidden, -999, TRUE),
    }
    assert score(clip, truth=labels[kind])["mpjpe_mm"] == pytest.approx(140 * T / (14 * T - 4))


def test_labels_in_millimetres_are_still_refused_for_their_unit(clip):
    with pytest.raises(InputError, match="in mm"):
        score(clip, truth=1000 * TRUE)


@pytest.mark.slow
@pytest.mark.parametrize("mark", [np.nan, 1e10, np.inf, np.ma.masked])
def test_an_unknown_flow_is_not_scored_in_any_form(clip, mark):
    flows = np.zeros((T - 1, *FRAMES[0].shape[:2], 2), np.float32)
    true = np.ma.array(flows + [0.25, 0])
    true[:, :20] = mark
    errors = score(clip, clip.pose, flows=flows, true_flows=true)
    assert errors["epe_everywhere_px"] == 0.25 and "crop_epe_px" not in errors
    with pytest.raises(InputError, match=r"^flows: .*not finite"):
        score(clip, clip.pose, flows=true)


@pytest.mark.slow
def test_the_errors_in_a_crop_have_names_of_their_own():
    clip = make_clip(crop="person")
    true = np.zeros((T - 1, *FRAMES[0].shape[:2], 2), np.float32)
    errors = score(clip, clip.pose, flows=true + [0, 4], true_flows=true)
    assert errors["crop_epe_px"] == pytest.approx(4) and errors["crop_fl_percent"] == 100
    assert not {"epe_everywhere_px", "fl_percent", "epe_below_1_percent"} & set(errors.index)


@pytest.mark.parametrize("name", ["headtop", "Head_Top"])
def test_the_top_of_the_head_is_the_head_if_there_is_no_other(clip, name):
    errors = score(clip, skeleton=[*METRO_14.joints[:13], name])
    assert errors["mpjpe_mm"] == pytest.approx(10) and errors["n_joints"] == 14


@pytest.mark.parametrize("shape", [(T,), (1, T), (2, T // 2)])
def test_the_public_errors_take_tensors_with_any_leading_axes(shape):
    def convert(joints):
        return torch.tensor(joints, requires_grad=True).reshape(*shape, 14, 3)

    errors = steps.mpjpe(convert(FOUND), convert(TRUE))
    assert errors.shape == (*shape, 14) and errors.mean() == pytest.approx(10)
    turned = TRUE @ Rotation.random(T, rng=0).as_matrix()
    assert steps.pa_mpjpe(convert(turned), convert(TRUE)).max() < 1e-6
    assert steps.mpjpe(FOUND[0], TRUE[0]).mean() == pytest.approx(10)


@pytest.mark.parametrize(
    ("predicted", "true", "message"),
    [
        (TRUE[:, :13], TRUE[:, :13], r"^predicted: .*14 joints"),
        (TRUE[:1], TRUE, r"^true: .*shape"),
        (PIXELS, PIXELS, r"^predicted: .*shape"),
        (TRUE, 1000 * TRUE, r"^true: .*in m\?"),
    ],
)
def test_the_public_errors_refuse_other_shapes_and_units(predicted, true, message):
    with pytest.raises(InputError, match=message):
        steps.mpjpe(predicted, true)


@pytest.mark.parametrize("function", [flowpose.evaluate, flowpose.Person])
@pytest.mark.parametrize("joints", [torch.tensor(TRUE), TRUE[:, :13], TRUE[None]])
def test_a_pose_with_a_wrong_array_is_refused(clip, function, joints):
    with pytest.raises(InputError, match=r"^pose\.joints_3d: expected"):
        function(clip, replace(clip.pose, joints_3d=joints))
