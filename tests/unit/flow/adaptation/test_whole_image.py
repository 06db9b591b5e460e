"""The flow of the video's whole image, and the table that maps an export's pixels to the video."""

from dataclasses import replace

import cv2
import numpy as np
import pandas as pd
import pytest
from far_poses import far_pose
from guided_scene import make_scene

from flowpose.exports.flow_formats import export_flow
from flowpose.flow.adaptation.crops import convert_flow
from flowpose.flow.adaptation.whole_image import (
    FlowMerger,
    PersonFlow,
    extend_flow,
    show_whole_image,
)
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


def extend(flows, header, images):
    person = PersonFlow(header, [flows], make_scene(3).pose)
    return extend_flow([person], show_whole_image([header]), images)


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


def test_the_whole_image_has_the_flow_of_the_frames_and_its_own_around_them(header):
    """The camera pans. The flow of the frames says something else, so that it can be told apart."""
    texture = make_scene(2, (256, 320)).frames[0]
    whole = show_whole_image([header]).crop
    images = [whole.apply(np.roll(texture, (-2 * t, 4 * t), (0, 1))) for t in range(3)]
    flows = list(extend([in_frames([-6, 8], t) for t in (0, 1)], header, images))
    assert np.shape(flows) == (2, 128, 160, 2)
    for flow in flows:
        np.testing.assert_allclose(flow[35:85, 48:78] - [-3, 4], 0, atol=1e-3)
        np.testing.assert_allclose(flow[10:-10, 110:150].mean((0, 1)), PAN_PX / 2, atol=0.1)


def test_frames_that_show_the_whole_image_keep_their_flow(rng):
    scene = make_scene(3)
    flows = rng.normal(0, 3, scene.true_flows.shape).astype(np.float32)
    np.testing.assert_allclose(list(extend(flows, scene.header, scene.frames)), flows, atol=1e-4)


def test_a_small_person_in_a_large_video_does_not_make_huge_files(header):
    video = replace(header.video, size=(3840, 2160))
    width, height = show_whole_image([replace(header, video=video)]).crop.size
    assert (width * height, width / height) == pytest.approx((16 * 63 * 84, 16 / 9), rel=0.01)


@pytest.mark.parametrize("order", [1, -1])
def test_a_pixel_has_the_flow_of_the_nearest_body_or_of_the_one_in_front(body, order):
    """The right arm of the person in front covers the other's chest. That one comes in frame 1."""
    header, people = make_scene(3, (256, 320)).header, []
    for number, x, depth, first in ((1, 190, 3, 0), (2, 140, 5, 1)):
        pose = far_pose(np.stack([body] * 3), 100, [x, 128])
        pose = replace(pose, root_translation=np.tile([0.0, 0, depth], (3, 1)))
        flows = np.full((2, 256, 320, 2), number, np.float32)
        people.append(PersonFlow(replace(header, index=header.index + first), [flows], pose))
    merger, still = FlowMerger(people[::order], header.crop), np.zeros((256, 320, 2), np.float32)
    # Both bellies, the arm over the chest, and the background on both sides.
    rows, columns = [110, 110, 85, 200, 200], [190, 140, 140, 290, 30]
    owners = [merger.merge(frame, still)[0][rows, columns, 0] for frame in range(4)]
    np.testing.assert_allclose(owners, [[1] * 5, [1, 2, 1, 1, 2], [2] * 5, [0] * 5], atol=1e-3)
