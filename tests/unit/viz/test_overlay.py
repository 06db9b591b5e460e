"""The overlay has the video's size and the main person's angles. No foot is below the ground."""

from dataclasses import replace

import numpy as np
import pytest
from page_content import read_data
from puppet import black_video, filmed, squats

from flowpose.geometry.skeletons import WITH_FEET
from flowpose.io.video.source import VideoSource
from flowpose.viz import overlay
from flowpose.viz.page import draw_page
from flowpose.viz.palette import SIDE_COLOURS


@pytest.mark.parametrize(
    ("size", "expected"),
    [((720, 1280), (720, 1280)), ((1920, 1080), (1920, 1080)), ((3840, 2160), (1920, 1080))],
)
def test_the_overlay_keeps_the_size_up_to_1080p(tmp_path, size, expected):
    person = filmed(*(values[:3] for values in squats(1)))
    header = replace(person.header, video=replace(person.header.video, size=size))

    class Black(VideoSource):
        def read_images(self, info, frames, size):
            return (np.zeros((*size[::-1], 3), np.uint8) for _ in frames)

    boxes = overlay.write_overlay(tmp_path / "a.mp4", Black("none"), {}, header, title="")
    assert boxes == [(0, 0, *expected)]


def test_only_the_main_person_has_angles_and_they_are_at_their_joints(tmp_path, monkeypatch):
    """The squat is deepest in frame 30. The left ankle is hidden."""
    joints, time = squats(1)
    confidence = np.ones(joints.shape[:2])
    confidence[:, WITH_FEET.index["l_ankle"]] = 0.1
    main, other = filmed(joints, time, confidence), filmed(joints[::-1] + [1, 0, 0], time)
    labels = []
    monkeypatch.setattr(overlay, "draw_label", lambda _, *label: labels.append(label))
    video, header = VideoSource(black_video(tmp_path, main)), main.header.select(range(30, 31))
    overlay.write_overlay(tmp_path / "a.mp4", video, {5: other, 2: main}, header, title="")
    angles = [label for label in labels if "°" in label[0]]
    assert len(angles) == 6 and {label[0] for label in labels[:2]} == {"2", "5"}
    names = [(side, joint) for side in ("right", "left") for joint in ("knee", "hip", "elbow")]
    for (text, corner, text_px, colour, _), (side, joint) in zip(angles, names, strict=True):
        angle = main.angles[f"{side} {joint} flexion"].iloc[30]
        assert text.rstrip("°?") == str(round(angle)) and colour == SIDE_COLOURS[side]
        position = main.joints_2d[30, WITH_FEET.index[f"{side[0]}_{joint}"]]
        assert np.abs(corner - position).max() < text_px
    assert (angles[0][0], angles[3][0]) == ("90°", "90°?")


def test_the_page_lifts_a_pose_only_while_it_is_below_the_ground(tmp_path):
    joints, time = squats(1)
    person, page = filmed(joints, time), tmp_path / "page.html"
    person.joints_camera += 0.05 * np.sin(2 * np.pi * time)[:, None, None] * person.up
    video = VideoSource(black_video(tmp_path, person))
    draw_page(page, tmp_path / "page.mp4", {1: person}, person.header, video, title="")
    drawn_cm = np.array(read_data(page)["people"][0]["joints"])[..., 1].min(1)
    true_cm = 100 * person.joints_world[..., 1].min(1)
    assert true_cm.min() < -3 < 3 < true_cm.max()
    np.testing.assert_allclose(drawn_cm, true_cm.clip(0), atol=0.06)
