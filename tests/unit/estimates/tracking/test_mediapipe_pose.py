"""MediaPipe's networks, which this downloads, on a portrait of Grace Hopper."""

from pathlib import Path

import cv2
import matplotlib
import numpy as np
import pytest
from ai_edge_litert.interpreter import Interpreter
from ai_edge_litert.schema_py_generated import Model
from fake_mediapipe import BODY
from scipy.spatial.transform import Rotation

from flowpose.errors import InputError
from flowpose.estimates.tracking.mediapipe_pose import (
    DETECTOR_INPUT_PX,
    LANDMARK_INPUT_PX,
    Landmarks,
    MediaPipe,
    _prune_model,
)
from flowpose.geometry.skeletons import MEDIAPIPE_33, METRO_14, convert_joints
from flowpose.geometry.vectors import bone_lengths
from flowpose.settings import DETECTOR, LANDMARKS

PORTRAIT = Path(matplotlib.get_data_path()) / "sample_data" / "grace_hopper.jpg"
# What the package mediapipe 0.10.21 itself finds: px, m, visibility. Her hips are not in the image.
NOSE = [127.992, 53.406, 0.0194, -0.4243, -0.5810, 0.9999]
L_EYE = [138.593, 46.673, 0.0286, -0.4631, -0.5605, 0.9987]
R_SHOULDER = [93.167, 92.666, -0.1621, -0.2174, -0.4251, 0.9395]
L_HIP = [144.594, 151.115, 0.1304, -0.0076, 0.0146, 0.0190]
ROI = [[126.151, 151.451], [126.112, 28.016]]


@pytest.fixture(scope="module")
def files(downloads):
    """The networks of the default config: the detector and the landmark network."""
    return [downloads(path) for path in (DETECTOR, LANDMARKS)]


@pytest.fixture(scope="module")
def networks(files):
    return MediaPipe(*files)


def portrait(side):
    image = cv2.imread(str(PORTRAIT))[..., ::-1]
    square = cv2.copyMakeBorder(image, 0, 500, 294, 294, cv2.BORDER_REPLICATE)
    return cv2.resize(square, (side, side), interpolation=cv2.INTER_AREA)


def test_joints_are_those_of_the_package_mediapipe(networks):
    values, roi, _ = networks.infer(portrait(LANDMARK_INPUT_PX))
    joints = [MEDIAPIPE_33.index[name] for name in ("nose", "l_eye", "r_shoulder", "l_hip")]
    expected = np.array([NOSE, L_EYE, R_SHOULDER, L_HIP])
    np.testing.assert_allclose(values[joints, :2], expected[:, :2], atol=0.05)
    np.testing.assert_allclose(values[joints, 2:6], expected[:, 2:], atol=0.001)
    np.testing.assert_allclose(roi, ROI, atol=0.05)


def test_a_person_is_found_and_nobody_where_there_is_none(networks):
    (roi,) = networks.detect(portrait(DETECTOR_INPUT_PX))
    np.testing.assert_allclose(roi, np.array(ROI) * DETECTOR_INPUT_PX / LANDMARK_INPUT_PX, atol=50)
    assert roi[0, 1] - roi[1, 1] > 100
    grey = np.full((DETECTOR_INPUT_PX, DETECTOR_INPUT_PX, 3), 127, np.uint8)
    assert networks.detect(grey).shape == (0, 2, 2)
    assert networks.infer(cv2.resize(grey, (LANDMARK_INPUT_PX, LANDMARK_INPUT_PX))).score < 0.1


def test_the_flip_test_gives_the_mirrored_result_for_the_mirrored_image(networks):
    image = portrait(LANDMARK_INPUT_PX)
    values, roi, _ = networks.infer_with_flip_test(image)
    flipped_values, flipped_roi, _ = networks.infer_with_flip_test(
        np.ascontiguousarray(image[:, ::-1])
    )
    left, right = (MEDIAPIPE_33.index[f"{side}_shoulder"] for side in "lr")
    np.testing.assert_allclose(
        flipped_values[left, 0], LANDMARK_INPUT_PX - 1 - values[right, 0], atol=0.01
    )
    np.testing.assert_allclose(
        flipped_values[left, 1:], values[right, 1:] * [1, -1, 1, 1, 1, 1], atol=0.01
    )
    np.testing.assert_allclose(flipped_roi[:, 0], LANDMARK_INPUT_PX - 1 - roi[:, 0], atol=0.01)
    # They differ from a single run, but not by much.
    assert 0.1 < np.abs(values[:, :2] - networks.infer(image).joints_2d).mean() < 5


class ScriptedMediaPipe(MediaPipe):
    """Finds a person at a given x in each run; None: nobody."""

    def __init__(self, *positions):
        self._positions = iter(positions)
        self.map = map

    def infer(self, image):
        if (x := next(self._positions)) is None:
            return Landmarks(np.zeros((33, 7)), np.zeros((2, 2)), score=0.0)
        values, roi = np.zeros((33, 7)), np.zeros((2, 2))
        values[:, 0] = roi[:, 0] = x
        return Landmarks(values, roi, 0.7)


@pytest.mark.parametrize(
    ("original", "mirrored", "x"),
    [(100, 151, 102), (100, None, 100), (None, 151, 104), (100, 55, 100), (None, None, None)],
)
def test_the_flip_test_averages_results_that_agree(original, mirrored, x):
    """In the mirrored image, 151 is 104, and 55 is 200."""
    result = ScriptedMediaPipe(original, mirrored).infer_with_flip_test(
        np.zeros((LANDMARK_INPUT_PX, LANDMARK_INPUT_PX, 3), np.uint8)
    )
    assert (result.roi[0, 0] if result.score else None) == x


@pytest.mark.parametrize(("scores", "x"), [((0.5, 0.7), 200), ((0.68, 0.7), 100)])
def test_a_clearly_higher_score_wins_the_flip_test_against_the_prediction(scores, x):
    class Scored(ScriptedMediaPipe):
        def infer(self, image):
            return super().infer(image)._replace(score=next(remaining))

    remaining, image = iter(scores), np.zeros((LANDMARK_INPUT_PX, LANDMARK_INPUT_PX, 3), np.uint8)
    assert Scored(100, 55).infer_with_flip_test(image, np.full((33, 2), [100.0, 0])).roi[0, 0] == x


def test_the_mean_of_the_flip_test_keeps_the_size_of_the_body():
    """The network sees the body turned by 30 degrees, in the image and in its mirror image."""
    turned = Rotation.from_euler("y", 30, degrees=True).apply(BODY)

    class Turned(ScriptedMediaPipe):
        def infer(self, image):
            result = super().infer(image)
            result.joints_3d[:] = turned
            return result

    image = np.zeros((LANDMARK_INPUT_PX, LANDMARK_INPUT_PX, 3), np.uint8)
    mean = Turned(100, 155).infer_with_flip_test(image).joints_3d
    sizes = bone_lengths(convert_joints(np.array([mean, BODY]), MEDIAPIPE_33, METRO_14)).sum(1)
    np.testing.assert_allclose(mean[:, 2], 0, atol=1e-9)
    assert sizes[0] == pytest.approx(sizes[1])


def test_other_files_are_refused(files, tmp_path):
    detector, _ = files
    with pytest.raises(InputError, match=r"pose_detection.tflite: .*pose_landmark_lite"):
        MediaPipe(detector, detector)
    (tmp_path / "text.tflite").write_text("text")
    with pytest.raises(InputError, match=r"text.tflite: .*TensorFlow Lite"):
        MediaPipe(detector, tmp_path / "text.tflite")


def test_results_with_swapped_legs_are_not_averaged():
    """The mean would have both legs in the middle. The result nearer to the prediction wins."""

    class Striding(ScriptedMediaPipe):
        def infer(self, image):
            values, roi, _ = super().infer(image)
            # In the mirrored image, the legs are the wrong way round.
            values[25:, 0] += np.tile([10, -10], 4) * (1 if roi[0, 0] == 100 else -1)
            return Landmarks(values, roi, 0.7)

    for left in (110, 90):
        expected = np.zeros((33, 2))
        expected[:, 0] = [100] * 25 + [left, 200 - left] * 4
        image = np.zeros((LANDMARK_INPUT_PX, LANDMARK_INPUT_PX, 3), np.uint8)
        values, *_ = Striding(100, 155).infer_with_flip_test(image, expected)
        np.testing.assert_array_equal(values[:, :2], expected)


def test_pruning_removes_layers_and_changes_no_output(files):
    whole = Path(files[1]).read_bytes()
    points = Interpreter(model_content=whole).get_output_details()[0]["index"]
    n_layers, results = [], []
    for model in (whole, _prune_model(whole, [points])):
        n_layers.append(Model.GetRootAs(model).Subgraphs(0).OperatorsLength())
        network = Interpreter(model_content=model)
        network.allocate_tensors()
        image = portrait(LANDMARK_INPUT_PX)[None] / np.float32(255)
        network.set_tensor(network.get_input_details()[0]["index"], image)
        network.invoke()
        results.append(network.get_tensor(points))
    assert n_layers[1] < 0.9 * n_layers[0]
    np.testing.assert_array_equal(*results)
