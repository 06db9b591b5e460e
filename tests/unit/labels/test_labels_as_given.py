"""Ground truth as people have it: relative to the hips, or as COCO's annotations."""

import json

import numpy as np
import pytest
from scipy.spatial.transform import Rotation
from textured_man import FOCAL_PX, JOINTS, SIZE, draw_frames, project

import flowpose
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import root_relative
from flowpose.labels.assemble_truth import assemble_truth, read_labels

T = 20
TRUE = JOINTS[:T]
PIXELS, RELATIVE = project(TRUE), root_relative(TRUE)
with_and_without_2d = pytest.mark.parametrize("truth_2d", [None, PIXELS], ids=["3D", "3D and 2D"])


@pytest.fixture(scope="module")
def clip():
    noisy = RELATIVE + np.random.default_rng(0).normal(0, 0.02, TRUE.shape)
    frames = draw_frames()[:T]
    return flowpose.Clip.from_arrays(frames, 25, noisy, PIXELS, focal_length=f"{FOCAL_PX} px")


def turn(axis, degrees):
    return RELATIVE @ Rotation.from_euler(axis, degrees, degrees=True).as_matrix().T


@pytest.mark.slow
@with_and_without_2d
@pytest.mark.parametrize("pelvis", [0, [0, 0.09, 0.02]], ids=["the hips", "SMPL's pelvis"])
def test_relative_labels_give_all_errors_but_that_of_the_path(clip, caplog, truth_2d, pelvis):
    expected = flowpose.evaluate(clip, clip.pose, TRUE, truth_2d=truth_2d)
    found = flowpose.evaluate(clip, clip.pose, RELATIVE + pelvis, truth_2d=truth_2d)
    assert set(expected) - set(found) == {"path_mm"} and not caplog.messages
    np.testing.assert_allclose(found, expected[list(found)], rtol=1e-6, atol=1e-9)


@pytest.mark.slow
@with_and_without_2d
@pytest.mark.parametrize(
    ("truth", "message"),
    [
        (1000 * RELATIVE, r"\bmm\b"),
        (100 * (RELATIVE + [0, 0.09, 0]), r"\bcm\b"),
        (RELATIVE * [1, -1, 1], "y down"),
        (RELATIVE * [-1, 1, 1], "y down"),
        (turn("x", 180), "y down"),
        (turn("x", 90), r"\b90 degrees"),
        (turn("y", 70), r"\b70 degrees"),
        (RELATIVE * [1, 1, -1], "knees"),
    ],
    ids=["mm", "cm", "y up", "x left", "OpenGL", "z up", "another camera", "z to the camera"],
)
def test_relative_labels_in_a_wrong_unit_or_wrong_axes_are_refused(clip, truth, truth_2d, message):
    with pytest.raises(flowpose.InputError, match=f"^truth: .*{message}"):
        flowpose.evaluate(clip, clip.pose, truth, truth_2d=truth_2d)


def test_labels_that_are_level_with_the_ground_get_a_doubt(clip, caplog):
    with pytest.raises(flowpose.InputError, match="3D and 2D labels disagree"):
        flowpose.evaluate(clip, clip.pose, turn("x", 25), truth_2d=PIXELS)
    table = flowpose.evaluate(clip, clip.pose, turn("x", 25))
    assert (table["doubts"] == "labels").all() and "25 degrees" in caplog.text


def keep(points, index):
    kept = np.full_like(points, np.nan)
    kept[index] = points[index]
    return kept


@pytest.mark.slow
@pytest.mark.parametrize(
    ("in_3d", "in_2d"),
    [(np.s_[:], np.s_[:, :4]), (np.s_[:10], np.s_[10:])],
    ids=["four joints", "other frames"],
)
def test_the_keypoints_reveal_wrong_axes_if_the_2d_labels_cannot(clip, in_3d, in_2d):
    truth, truth_2d = keep(turn("x", 180), in_3d), keep(PIXELS, in_2d)
    with pytest.raises(flowpose.InputError, match=r"^truth: .*y down"):
        flowpose.evaluate(clip, clip.pose, truth, truth_2d=truth_2d)


def test_a_warning_says_if_too_few_joints_are_labelled_to_check_the_axes(clip, caplog):
    flowpose.evaluate(clip, clip.pose, keep(turn("x", 180), np.s_[:, 1:5]))
    assert any("6 labelled" in text and "y down" in text for text in caplog.messages)


@pytest.fixture
def read_coco(clip, tmp_path):
    """Write annotations, given as (frame, track ID, keypoints), and read them as ground truth."""

    def read(annotations, size=SIZE, first=0, **keys):
        images = [
            {
                "id": 100 + t,
                "file_name": f"frame_{first + t:06}.png",
                "width": size[0],
                "height": size[1],
            }
            for t in range(T)
        ]
        people = [
            {
                "image_id": 100 + t,
                "attributes": {"track_id": track},
                "keypoints": rows.ravel().tolist(),
            }
            for t, track, rows in annotations
        ]
        balls = [{"image_id": 100, "bbox": [1, 2, 3, 4]}, {"image_id": 101, "keypoints": []}]
        content = {"images": images, "annotations": balls + people}
        content["categories"] = [{"keypoints": METRO_14.joints}, {"name": "ball", "keypoints": []}]
        (file := tmp_path / "labels.json").write_text(json.dumps(content))
        labels = read_labels({"format": "coco", "file": file, **keys}, clip.header)
        return assemble_truth(labels, clip.header).joints_2d

    return read


def annotate(frames, track=None, shift=0):
    return [(t, track, np.insert(PIXELS[t] + shift, 2, 2, axis=1)) for t in frames]


def test_coco_labels_are_those_of_the_annotated_frames_and_joints(read_coco):
    """A tracker would drop the single frames as false detections."""
    frames = [0, 1, 9, 17]
    annotations, expected = annotate(frames), np.full_like(PIXELS, np.nan)
    expected[frames] = PIXELS[frames]
    annotations[1][2][5, 2], annotations[1][2][6, 2], expected[1, 5] = 0, 1, np.nan
    np.testing.assert_allclose(read_coco(annotations), expected)
    np.testing.assert_allclose(
        read_coco(annotations, first=1, frames={"first": -1, "step": 1}), expected
    )


def test_one_of_several_people_is_chosen_by_the_track_id(read_coco):
    both = annotate(range(T), 0) + annotate(range(3, T), 7, shift=20)
    np.testing.assert_allclose(read_coco(both, person_id=0), PIXELS)
    np.testing.assert_allclose(read_coco(both, person_id=7)[3:], PIXELS[3:] + 20)
    with pytest.raises(flowpose.InputError, match=r"labels.json: frame 3 .*person_id.*0, 7"):
        read_coco(both)
    with pytest.raises(flowpose.InputError, match=r"labels.json: .*track_id 1.*0, 7"):
        read_coco(both, person_id=1)
    with pytest.raises(flowpose.InputError, match=r"frame 0 has 2 people.*track_id"):
        read_coco(2 * annotate(range(T)))
    with pytest.raises(flowpose.InputError, match=r"2 people.*person_id.*0, 7"):
        read_coco(annotate(range(9), 0) + annotate(range(9, T), 7))


def test_coco_labels_of_another_image_size_are_refused(read_coco):
    with pytest.raises(flowpose.InputError, match=r"labels.json: .*\(800, 480\)"):
        read_coco(annotate(range(T)), size=(800, 480))
