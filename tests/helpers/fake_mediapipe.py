"""A stand-in for the networks of MediaPipe, which finds a person at each bright spot.

A spot is the middle of a person's hips, and its brightness tells the person's size in 3D. If there
are several, the landmark network chooses the brightest one, like the real network chooses the
person in front.
"""

import cv2
import numpy as np

from flowpose.estimates.tracking.mediapipe_pose import Landmarks, MediaPipe

# Joints of a standing person relative to the middle of the hips, m. The ROI's radius is 1 m.
_HEIGHTS = [*[-0.7] * 11, -0.5, -0.5, -0.25, -0.25, *[0.0] * 10, 0.4, 0.4, *[0.8] * 6]
_SIDES = [0.0, *[0.05] * 3, *[-0.05] * 3, 0.08, -0.08, 0.03, -0.03, *[0.2, -0.2] * 6]
_SIDES += [0.1, -0.1] * 5
BODY = np.column_stack([_SIDES, _HEIGHTS, np.zeros(33)])
UP = np.array([0, -1])
# The radius of a person's ROI, divided by the width of the spot.
RADIUS = 5
# A usual score of a real person.
SCORE = 0.65
_DARKEST = 100


class FakeMediaPipe(MediaPipe):
    def __init__(self, *_):
        self.name = "bright spots"
        self.map = map

    def detect(self, image):
        """The ROIs of all people, the brightest first. Spots that are cut off are nobody."""
        grey = np.maximum.reduce(cv2.split(image))
        _, labels, stats, centres = cv2.connectedComponentsWithStats(np.uint8(grey > _DARKEST))
        corners, sizes, areas = stats[:, :2], stats[:, 2:4], stats[:, 4]
        is_whole = ((corners > 0) & (corners + sizes < grey.shape[::-1])).all(1)
        spots = sorted(np.flatnonzero(is_whole), key=lambda n: -int(grey[labels == n].max()))
        centres, radii = centres[spots], RADIUS * np.sqrt(areas[spots])
        rois = [[x, x + radius * UP] for x, radius in zip(centres, radii, strict=True)]
        return np.array(rois).reshape(-1, 2, 2)

    def infer(self, image):
        rois = self.detect(image)
        if not len(rois):
            # Far outside the image, so that it fits no box.
            return Landmarks(np.full((33, 7), 1e5), np.array([[0.0, 1], [0, 0]]), score=0.0)
        centre, top = rois[0]
        pixels = centre + np.linalg.norm(top - centre) * BODY[:, :2]
        values = np.column_stack([pixels, BODY * image.max() / 255, np.full((33, 2), 0.9)])
        # In the tight crop that it gets, the real network returns a smaller ROI.
        return Landmarks(values, np.array([centre, centre + 0.965 * (top - centre)]), SCORE)
