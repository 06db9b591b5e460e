"""Somebody whose limbs rest moves if they pass the background, as in a wheelchair."""

from unittest.mock import Mock

import cv2
import numpy as np
import pytest
from fake_mediapipe import BODY
from given_people import from_arrays, video

from flowpose.estimates.identities.prominence import CameraMotion
from flowpose.estimates.sources.conversion import renumber_with_video
from flowpose.estimates.tracking.observation import Observation
from flowpose.estimates.tracking.recorder import Track
from flowpose.frames.video.image_array import ImageArray

T = np.arange(16)
HEADER = video(len(T), (480, 270))
# The speeds of the person and of the background in the image, px per frame.
SCENES = pytest.mark.parametrize(
    ("person", "background", "moves"),
    [(4, 0, True), (0, -4, True), (-4, -4, False), (0, 0, False)],
    ids=["rolls", "the camera follows", "a pan sweeps over them", "rests"],
)


def measure(by_keypoints, by_flow, background):
    flow = np.zeros((len(T), 3, 14, 2))
    flow[..., 0] = by_flow * np.arange(1, 4)[:, None]
    columns = {
        "joints_2d": 80 * BODY[:, :2] + 130 + np.outer(T, [by_keypoints, 0])[:, None],
        "flow": flow,
        "fb_error": np.zeros((len(T), 14)),
        "colours": np.zeros((len(T), 4, 3)),
        "scores": np.ones(len(T)),
        "is_detected": np.zeros(len(T)),
    }
    homography = np.tile([[1.0, 0, background], [0, 1, 0], [0, 0, 1]], (len(T), 1, 1))
    camera = CameraMotion(HEADER.time, homography)
    return Track(0, Mock(Observation), T, columns).to_tracklet(0, HEADER, camera)


@SCENES
def test_a_tracked_person_moves_if_they_pass_the_background(person, background, moves):
    tracklet = measure(person, person, background)
    assert (tracklet.moves[:-3] == moves).all() and tracklet.motion.any() == moves


@pytest.mark.parametrize("speeds", [(4, 0, 0), (0, 4, 0), (4, 4, np.nan)])
def test_the_keypoints_and_the_flow_must_agree_and_the_background_must_be_known(speeds):
    assert not measure(*speeds).motion.any()


@SCENES
def test_the_video_tells_the_same_of_another_tools_people(body, rng, person, background, moves):
    wall = cv2.resize(rng.integers(0, 255, (34, 70, 3), np.uint8), (560, 270))
    images = [wall[:, -background * t :][:, :480].copy() for t in T]
    adult = 110 * body[:, :2] + [330, 135] + np.outer(T, [background, 0])[:, None]
    child = 60 * body[:, :2] + [150, 135] + np.outer(T, [person, 0])[:, None]
    people = from_arrays("a.json", HEADER, [*T, *T], joints_2d=np.vstack([adult, child]))
    people = renumber_with_video(people, HEADER, ImageArray(images, 30))
    assert people.spectators == (() if moves else (2,))
    # Of two people whose limbs rest, the one who travels is the main person.
    assert (people.select_person(1).joints_2d == (child if moves else adult)).all()
