"""A network in the form of InstantHMR gets the inputs that it expects."""

import numpy as np
import pytest
from fake_instant_hmr import write_network

from flowpose.errors import InputError
from flowpose.pose.estimation.instant_hmr import InstantHMR


@pytest.mark.parametrize(
    ("options", "box_encoding"),
    [
        ({}, [0.5, -1 / 3, 0.25]),
        ({"side": 288, "cliff_focal": "True"}, [*np.arctan([100 / 525, -50 / 525]), 100 / 525]),
    ],
)
def test_it_sees_the_square_and_its_joints_are_put_into_the_image(tmp_path, options, box_encoding):
    """The person is a red square of 100 px, which fills 1 / 1.2² of the network's image."""
    image = np.zeros((300, 400, 3), np.uint8)
    image[50:150, 250:350, 0] = 255
    network = InstantHMR(write_network(tmp_path / "a.onnx", **options))
    points, joints = network(image, np.array([299.5, 99.5]), 100.0)
    wrist, nose = (network.skeleton.index[joint] for joint in ("r_wrist", "nose"))
    np.testing.assert_allclose(points[wrist], [299.5 - 0.45 * 60, 99.5 - 0.05 * 60], atol=1e-4)
    np.testing.assert_allclose(joints[wrist], [-0.45, -0.05, 0], atol=1e-6)
    colour = np.array([1 / 1.2**2 - 0.485, -0.456, -0.406]) / [0.229, 0.224, 0.225]
    np.testing.assert_allclose(joints[nose], colour + box_encoding, atol=0.005)


def test_other_files_are_refused(tmp_path):
    with pytest.raises(InputError, match=r"a.onnx: expected .*that returns 3D joints"):
        InstantHMR(write_network(tmp_path / "a.onnx", outputs=["joints_2d"]))
    (tmp_path / "text.onnx").write_text("text")
    with pytest.raises(InputError, match=r"text.onnx: not a network in ONNX"):
        InstantHMR(tmp_path / "text.onnx")
