"""The table that maps an export's pixels to the video."""

from dataclasses import replace

import cv2
import numpy as np
import pandas as pd
import pytest
from guided_scene import make_scene

from flowpose.exports.flow_formats import export_flow
from flowpose.geometry.crop_flow import convert_flow
from flowpose.geometry.frames import CropTransform, TrackingCrop

PAN_PX = np.float32([4, -2])
# The crop moves and zooms out. The frames have about half the resolution of the video.
CROP = TrackingCrop(
    np.array([[60, 40, 120, 160], [70, 30, 126, 168], [80, 30, 132, 176]]), (63, 84)
)


@pytest.fixture
def header():
    return replace(make_scene(3, (256, 320)).header, crop=CROP)


def in_frames(motion_px, t):
    """The flow between two frames, if all of the video moves alike."""
    video = CropTransform((0, 0, 320, 256))
    flow = np.full((256, 320, 2), motion_px, np.float32)
    return convert_flow(flow, (video, video), (CROP.at(t), CROP.at(t + 1)))


def test_the_table_of_an_export_leads_to_the_video(tmp_path, header):
    export_flow(tmp_path / "flo", [in_frames(PAN_PX, t) for t in (0, 1)], header, "flo")
    for t, row in pd.read_csv(tmp_path / "flo" / "pixels.csv").iterrows():
        flow = cv2.readOpticalFlow(str(tmp_path / "flo" / row["file"]))
        np.testing.assert_allclose(flow * [row.dx, row.dy] - PAN_PX, 0, atol=1e-3)
        # The middle of the frame is the middle of its crop.
        x, y, width, height = CROP.boxes[t]
        middle = row.x0 + 31 * row.dx, row.y0 + 41.5 * row.dy
        np.testing.assert_allclose(middle, [x + (width - 1) / 2, y + (height - 1) / 2], atol=1e-3)
        np.testing.assert_allclose([row.time_s, row.next_time_s], [t / 30, (t + 1) / 30], atol=1e-6)
    assert t == 1
