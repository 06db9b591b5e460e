"""The overlay has the video's size, and the main person's angles in labels that stay apart."""

from collections import defaultdict
from dataclasses import replace
from itertools import combinations, product

import numpy as np
import pytest
from page_content import read_data
from puppet import SIZE, black_video, filmed, puppet, squats

from flowpose.frames.video.source import VideoSource
from flowpose.geometry.skeletons import WITH_FEET
from flowpose.viz import overlay
from flowpose.viz.page import draw_page
from flowpose.viz.palette import BLACK, SIDE_COLOURS, measure_label
from flowpose.viz.text_labels import Label, LabelLayout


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


@pytest.mark.slow
def test_only_the_main_person_has_angles_and_they_are_at_their_joints(tmp_path, monkeypatch):
    """The squat is deepest in frame 30. The left ankle is hidden."""
    joints, time = squats(1)
    confidence = np.ones(joints.shape[:2])
    confidence[:, WITH_FEET.index["l_ankle"]] = 0.1
    main, other = filmed(joints, time, confidence), filmed(joints[::-1] + [1, 0, 0], time)
    labels = []
    monkeypatch.setattr(LabelLayout, "draw", lambda _, image, own, avoid: labels.extend(own))
    video, header = VideoSource(black_video(tmp_path, main)), main.header.select(range(30, 31))
    overlay.write_overlay(tmp_path / "a.mp4", video, {5: other, 2: main}, header, title="")
    angles = [label for label in labels if "°" in label.text]
    assert {label.text for label in labels if "°" not in label.text} == {"2", "5"}
    names = product(("hip", "knee", "elbow"), ("right", "left"))
    for label, (joint, side) in zip(angles, names, strict=True):
        angle = main.angles[f"{side} {joint} flexion"].iloc[30]
        assert label.text.rstrip("°?") == f"{joint} {round(angle)}"
        assert label.colour == SIDE_COLOURS[side]
        position = main.joints_2d[30, WITH_FEET.index[f"{side[0]}_{joint}"]]
        np.testing.assert_allclose(label.target, position, atol=0.01)
    assert (angles[2].text, angles[3].text) == ("knee 90°", "knee 90°?")


@pytest.fixture
def boxes(monkeypatch):
    """The left, top, right and bottom of the labels that are drawn, by their name and colour."""
    drawn = defaultdict(list)

    def record(image, text, corner, text_px, colour, size):
        assert size >= measure_label(text, text_px)
        drawn[text.split()[0], colour].append([*corner, *(corner + size)])

    monkeypatch.setattr("flowpose.viz.text_labels.draw_label", record)
    return drawn


def check_apart_and_inside(boxes, size):
    """Each label has a box in each frame, shape (T, 4)."""
    for a, b in combinations(boxes, 2):
        assert ((a[:, 2:] <= b[:, :2]) | (b[:, 2:] <= a[:, :2])).any(1).all()
    assert boxes.min() >= 0 and (boxes[..., 2:] <= size).all()


@pytest.mark.slow
@pytest.mark.parametrize("x", [0, -1.2])
def test_the_labels_of_a_squat_neither_overlap_nor_jump(tmp_path, boxes, x):
    """Two people are in one place, in the middle or at an edge. Both knees are in one place too."""
    joints, time = squats(1)
    person = filmed(joints + [x, 0, 0], time)
    video = VideoSource(black_video(tmp_path, person))
    people = {1: person, 2: person}
    overlay.write_overlay(tmp_path / "a.mp4", video, people, person.header, title="")
    placed = np.array(list(boxes.values()))
    assert placed.shape == (8, len(time), 4)
    check_apart_and_inside(placed, SIZE)
    # A label is 16 px high. It may pass another one on the way down, and again on the way up.
    assert (np.abs(np.diff(placed, axis=1)).max(2) > 16).sum(1).max() <= 2


@pytest.mark.slow
def test_no_label_covers_a_raised_foot(tmp_path, boxes):
    """The heels kick up behind the knees in turns, as a runner's do."""
    time = np.arange(45) / 30
    knee = 55 + 55 * np.sin(2 * np.pi * 1.5 * time[:, None] + [0, np.pi])
    # The labels of a smaller person would have the smallest font, and lie beyond the feet.
    person = filmed(puppet(0, knee), time)
    video = VideoSource(black_video(tmp_path, person))
    overlay.write_overlay(tmp_path / "a.mp4", video, {1: person}, person.header, title="")
    placed = np.array(list(boxes.values()))[:, :, None]
    feet = person.joints_2d[:, [0, 5, 14, 15, 16, 17]]
    assert placed.shape == (6, 45, 1, 4)
    assert not ((placed[..., :2] < feet) & (feet < placed[..., 2:])).all(-1).any()


def test_a_label_keeps_its_side_of_another_one_and_returns_when_there_is_room(boxes):
    image, layout = np.zeros((200, 200, 3), np.uint8), LabelLayout()
    for y in 101, 99, 101, 99, 30:
        centres = {"fixed": (100, 100), "moved": (100, y)}
        layout.draw(image, [Label(text, np.array(at), 12) for text, at in centres.items()])
    assert [box[1] + 9 for box in boxes["moved", BLACK]] == [120, 120, 120, 120, 30]


def test_labels_are_left_out_of_a_full_image(boxes):
    labels = [Label(f"{n}", np.array([0, 0]), 12) for n in range(10, 40)]
    LabelLayout().draw(np.zeros((40, 60, 3), np.uint8), labels)
    assert 4 <= len(boxes) < 30
    check_apart_and_inside(np.array(list(boxes.values())), (60, 40))


@pytest.mark.parametrize("turns", range(4))
def test_the_arc_goes_from_the_straight_limb_to_the_bent_one(turns):
    """The thigh points down, and the shank to the left. Then the leg is turned by right angles."""
    image, joints = np.zeros((101, 101, 3), np.uint8), np.array([[0.0, -40], [0, 0], [-40, 0]])
    rotation = np.linalg.matrix_power([[0, 1], [-1, 0]], turns)
    overlay._draw_arc(image, joints @ rotation + 50, 28, SIDE_COLOURS["left"])
    x, y = (np.array([[-20, 20], [20, 20], [20, -20], [-20, -20]]) @ rotation + 50).T
    assert image[y, x].any(1).tolist() == [True, False, False, False]


@pytest.mark.slow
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


@pytest.mark.slow
def test_the_page_has_the_resting_heels_and_toes_of_each_frame(tmp_path):
    joints, time = squats(1)
    joints[30:, [5, 16, 17], 1] -= 0.03 * np.arange(31)[:, None]
    person, page = filmed(joints, time), tmp_path / "page.html"
    video = VideoSource(black_video(tmp_path, person))
    draw_page(page, tmp_path / "page.mp4", {1: person}, person.header, video, title="")
    contact = read_data(page)["people"][0]["contact"]
    assert (contact[10], contact[45]) == ([14, 15, 16, 17], [14, 15])
