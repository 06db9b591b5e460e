"""The colours of a page's flow show what moves in the scene."""

import cv2
import numpy as np

from flowpose.frames.video.image_array import ImageArray
from flowpose.geometry.warping import pixel_grid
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


def test_a_preview_moves_with_its_thing_and_never_crosses_a_cut():
    """A square moves 5 px to the right in each pair. Only every fourth pair has a flow."""
    header = ImageArray(list(np.zeros((12, 120, 160, 3), np.uint8)), 30.0).probe()
    flows = np.zeros((3, 120, 160, 2), np.float32)
    for n, flow in enumerate(flows):
        flow[50:70, 40 + 20 * n : 60 + 20 * n, 0] = 5
    panels = FlowPanels(header.with_cuts([7, 10]), {"flow": list(flows)}, step=4)
    columns = [
        np.flatnonzero(panel[60, :, 2] < 128).tolist()
        for (panel,) in panels.colour(range(12), (160, 120))
    ]
    assert columns[:10] == [list(range(40 + 5 * t, 60 + 5 * t)) for t in range(10)]
    # The last shot has no flow of its own.
    assert (next(panels.colour(range(10, 12), (160, 120)))[0] == 200).all()


def test_the_title_of_a_preview_counts_the_frames_of_the_video():
    """Only every second frame of the video is processed."""
    header = ImageArray(list(np.zeros((5, 120, 160, 3), np.uint8)), 30.0).probe()
    header, flows = header.select(range(0, 5, 2)), {"flow": np.zeros((2, 120, 160, 2), np.float32)}
    assert FlowPanels(header, flows).titles == ["flow (of every 2nd frame)"]
    for step, nth in (2, "4th"), (6, "12th"), (11, "22nd"):
        assert FlowPanels(header, flows, step).titles == [f"flow (preview of every {nth} frame)"]


def test_the_last_frame_of_a_shot_has_no_flow():
    """Its own pair crosses the cut, or does not exist."""
    header = ImageArray(list(np.zeros((5, 120, 160, 3), np.uint8)), 30.0).probe().with_cuts([3])
    flows = np.zeros((4, 120, 160, 2), np.float32)
    flows[:, 50:70, 40:60, 0] = 5
    panels = FlowPanels(header, {"flow": list(flows)}).colour(range(5), (160, 120))
    assert [(panel == 200).all() for (panel,) in panels] == [False, False, True, False, True]
