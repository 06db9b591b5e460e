"""The colours of a page's flow show what moves in the scene."""

import cv2
import numpy as np

from flowpose.geometry.warping import pixel_grid
from flowpose.io.video.image_array import ImageArray
from flowpose.viz.flow_panels import FlowPanels


def test_the_background_is_white_in_a_pan_with_a_wide_lens():
    header = ImageArray(list(np.zeros((2, 120, 160, 3), np.uint8)), 30.0).probe()
    intrinsics = np.array([[90, 0, 80], [0, 90, 60], [0, 0, 1.0]])
    rotation, _ = cv2.Rodrigues(np.array([0, 0.1, 0]))
    grid = pixel_grid((120, 160))
    flow = cv2.perspectiveTransform(grid, intrinsics @ rotation @ np.linalg.inv(intrinsics)) - grid
    flow[30:90, 65:95] += 4
    (panel,) = next(FlowPanels(header, {"flow": [flow]}).colour(range(1), (160, 120)))
    assert panel[:, :60].min() > 250 and panel[60, 80].min() < 100
