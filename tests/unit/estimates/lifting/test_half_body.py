"""Half-body shots of the demo's man, with the real networks of MediaPipe.

In the other two cameras, his face is pixelated. Without the legs, MediaPipe may then misplace him.
"""

import cv2
import numpy as np
import pytest

from flowpose.estimates.tracking.mediapipe_pose import MediaPipe
from flowpose.estimates.tracking.tracker import Tracker
from flowpose.geometry.frames import is_in_image
from flowpose.geometry.skeletons import HIPS, MEDIAPIPE_33, NECK
from flowpose.geometry.vectors import norm
from flowpose.settings import DETECTOR, LANDMARKS

DEMO = "resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam0{}.mp4"
LEGS = MEDIAPIPE_33.sides("knee") + MEDIAPIPE_33.sides("ankle")


def track(networks, image):
    """Return the most prominent person in each of eight frames that show this image."""
    tracker = Tracker(networks, rate=15)
    frames = (tracker.update(image).values() for _ in range(8))
    return [max(people, key=lambda person: person.radius) for people in frames]


def measure_trunk(person):
    return norm(person.main_joints[NECK] - person.main_joints[HIPS].mean(0))


@pytest.mark.slow
@pytest.mark.parametrize(("camera", "has_bar"), [(3, False), (4, True)])
def test_legs_below_the_picture_are_not_seen_and_the_trunk_keeps_its_size(
    downloads, camera, has_bar
):
    networks = MediaPipe(*(downloads(path) for path in (DETECTOR, LANDMARKS)))
    frame = cv2.VideoCapture(downloads(DEMO.format(camera))).read()[1]
    image = cv2.resize(frame, (360, 640), interpolation=cv2.INTER_AREA)[..., ::-1].copy()
    whole = track(networks, image)[-1]
    hips_px = round(whole.main_joints[HIPS, 1].mean())
    image[hips_px:] = 0
    image = image if has_bar else image[:hips_px]

    people = track(networks, image)[3:]
    trunk = np.mean([measure_trunk(person) for person in people])
    assert trunk == pytest.approx(measure_trunk(whole), rel=0.15)
    for person in people:
        is_seen = (person.confidence >= 0.5) & is_in_image(person.joints_2d, image.shape[1::-1])
        assert not is_seen[LEGS].any()
