"""MediaPipe's networks, which this downloads, on a portrait of Grace Hopper."""

from pathlib import Path

import cv2
import matplotlib
import numpy as np
import pytest

from flowpose.errors import InputError
from flowpose.geometry.skeletons import MEDIAPIPE_33
from flowpose.io.download import fetch
from flowpose.io.manifest import extract_member, write_manifest
from flowpose.pose.estimation.mediapipe_pose import PEOPLE_SIDE, SIDE, MediaPipe
from planning.configuration import complete

PORTRAIT = Path(matplotlib.get_data_path()) / "sample_data" / "grace_hopper.jpg"
# What the package mediapipe 0.10.21 itself finds: px, m, visibility. Her hips are not in the image.
NOSE = [127.992, 53.406, 0.0194, -0.4243, -0.5810, 0.9999]
L_EYE = [138.593, 46.673, 0.0286, -0.4631, -0.5605, 0.9987]
R_SHOULDER = [93.167, 92.666, -0.1621, -0.2174, -0.4251, 0.9395]
L_HIP = [144.594, 151.115, 0.1304, -0.0076, 0.0146, 0.0190]
CIRCLE = [[126.151, 151.451], [126.112, 28.016]]


@pytest.fixture(scope="module")
def files(tmp_path_factory):
    """The networks of the default config: the one that finds people, and the one for joints."""
    folder = tmp_path_factory.mktemp("mediapipe")
    config = complete({"dataset": "a", "video": "a.mp4", "flow": {"weights": "a.pth"}})
    fetched = fetch(folder / "fetched", **config["downloads"]["mediapipe"])
    manifest = folder / "fetched" / "VERIFIED.sha256"
    write_manifest(manifest, fetched)
    landmarks = str(Path(config["mediapipe_model"]).relative_to("resources/downloads/mediapipe"))
    detector = "mediapipe/modules/pose_detection/pose_detection.tflite"
    return [extract_member(manifest, member, folder)[0] for member in (detector, landmarks)]


@pytest.fixture(scope="module")
def networks(files):
    return MediaPipe(*files)


def portrait(side):
    picture = cv2.imread(str(PORTRAIT))[..., ::-1]
    square = cv2.copyMakeBorder(picture, 0, 500, 294, 294, cv2.BORDER_REPLICATE)
    return cv2.resize(square, (side, side), interpolation=cv2.INTER_AREA)


def test_joints_are_those_of_the_package_mediapipe(networks):
    rows, circle = networks.body(portrait(SIDE))
    joints = [MEDIAPIPE_33.index[name] for name in ("nose", "l_eye", "r_shoulder", "l_hip")]
    expected = np.array([NOSE, L_EYE, R_SHOULDER, L_HIP])
    np.testing.assert_allclose(rows[joints, :2], expected[:, :2], atol=0.05)
    np.testing.assert_allclose(rows[joints, 2:], expected[:, 2:], atol=0.001)
    np.testing.assert_allclose(circle, CIRCLE, atol=0.05)


def test_a_person_is_found_and_nobody_where_there_is_none(networks):
    (circle,) = networks.people(portrait(PEOPLE_SIDE))
    np.testing.assert_allclose(circle, np.array(CIRCLE) * PEOPLE_SIDE / SIDE, atol=50)
    assert circle[0, 1] - circle[1, 1] > 100
    grey = np.full((PEOPLE_SIDE, PEOPLE_SIDE, 3), 127, np.uint8)
    assert networks.people(grey).shape == (0, 2, 2)
    assert networks.body(cv2.resize(grey, (SIDE, SIDE))) is None


def test_two_looks_find_the_same_in_the_mirrored_image(networks):
    picture = portrait(SIDE)
    rows, circle = networks.body_in_two_looks(picture)
    others, other_circle = networks.body_in_two_looks(np.ascontiguousarray(picture[:, ::-1]))
    left, right = (MEDIAPIPE_33.index[f"{side}_shoulder"] for side in "lr")
    np.testing.assert_allclose(others[left, 0], SIDE - 1 - rows[right, 0], atol=0.01)
    np.testing.assert_allclose(others[left, 1:], rows[right, 1:] * [1, -1, 1, 1, 1], atol=0.01)
    np.testing.assert_allclose(other_circle[:, 0], SIDE - 1 - circle[:, 0], atol=0.01)
    # They differ from a single look, but not by much.
    assert 0.1 < np.abs(rows[:, :2] - networks.body(picture)[0][:, :2]).mean() < 5


class Looks(MediaPipe):
    """Finds a person at a given x in each look; None: nobody."""

    def __init__(self, *places):
        self._places, self.map = iter(places), map

    def body(self, picture):
        if (x := next(self._places)) is None:
            return None
        rows, circle = np.zeros((33, 6)), np.zeros((2, 2))
        rows[:, 0] = circle[:, 0] = x
        return rows, circle


@pytest.mark.parametrize(
    ("plain", "mirrored", "x"),
    [(100, 151, 102), (100, None, 100), (None, 151, 104), (100, 55, 100), (None, None, None)],
)
def test_two_looks_count_if_they_agree(plain, mirrored, x):
    """In the mirrored image, 151 is 104, and 55 is 200."""
    found = Looks(plain, mirrored).body_in_two_looks(np.zeros((SIDE, SIDE, 3), np.uint8))
    assert (found and found[1][0, 0]) == x


def test_other_files_are_refused(files, tmp_path):
    detector, _ = files
    with pytest.raises(
        InputError, match=r"pose_detection.tflite: .* outputs, not .*mediapipe_model"
    ):
        MediaPipe(detector, detector)
    (tmp_path / "text.tflite").write_text("text")
    with pytest.raises(InputError, match=r"text.tflite: not a network of TensorFlow Lite"):
        MediaPipe(detector, tmp_path / "text.tflite")


def test_looks_with_exchanged_legs_are_not_averaged():
    """The mean would have both legs in the middle. The look counts that fits the frame before."""

    class Striding(Looks):
        def body(self, picture):
            rows, circle = super().body(picture)
            # In the mirrored image, the legs are the wrong way round.
            rows[25:, 0] += np.tile([10, -10], 4) * (1 if circle[0, 0] == 100 else -1)
            return rows, circle

    for left in (110, 90):
        expected = np.zeros((33, 2))
        expected[:, 0] = [100] * 25 + [left, 200 - left] * 4
        picture = np.zeros((SIDE, SIDE, 3), np.uint8)
        rows, _ = Striding(100, 155).body_in_two_looks(picture, expected)
        np.testing.assert_array_equal(rows[:, :2], expected)
