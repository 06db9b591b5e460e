"""Estimate one person's pose by running the landmark network on a region of interest (ROI).

An ROI is a circle around a person, given by its centre at the middle of the hips and a point above
the head. This module crops and rotates the ROI, masks occluders, runs the network, and converts the
result back to the coordinates of the image.
"""

from collections.abc import Iterable

import cv2
import numpy as np
from jaxtyping import Float, UInt8

from flowpose.arrays import RgbImage
from flowpose.estimates.tracking.colours import sample_colours
from flowpose.estimates.tracking.masks import draw_person, is_unmasked, paint_over
from flowpose.estimates.tracking.mediapipe_pose import (
    LANDMARK_INPUT_PX,
    MIN_VISIBILITY,
    Landmarks,
    MediaPipe,
    Roi,
)
from flowpose.estimates.tracking.observation import Observation
from flowpose.estimates.tracking.pose_score import MIN_SCORE, weigh_tilt
from flowpose.geometry.boxes import BoundingBox, box_centre, box_size, enclose
from flowpose.geometry.frames import warp_affine
from flowpose.geometry.skeletons import MEDIAPIPE_33, METRO_14, convert_joints

# MediaPipe's crop has a side of 1.25 diameters of the ROI. Ours is tighter by this factor, which
# gives more accurate 3D joints.
_TIGHTNESS = 0.9
_CROP_SCALE = 1.25 * _TIGHTNESS
# In this tighter crop, the network returns an ROI that is too small by this factor. Without a
# correction, the ROI would shrink from frame to frame.
_ROI_SHRINKAGE = 0.965
# The view counts as half-body if both ankles have a visibility below the first of these, and as
# full-body if one is above the second.
_ANKLE_VISIBILITY = MIN_VISIBILITY, 0.8
# In a half-body view, the network overrates the knees' visibility. Below this, 5 of 6 were hidden.
_MIN_HALF_BODY_KNEE_VISIBILITY = 0.8
_KNEES, _ANKLES = MEDIAPIPE_33.sides("knee"), MEDIAPIPE_33.sides("ankle")
# If a smaller fraction of the joints is unoccluded, the network only guesses.
_MIN_UNOCCLUDED_FRACTION = 0.5
# The network keeps reporting people who have left the image. Head, neck and shoulders are 4 joints.
_MIN_JOINTS_IN_IMAGE = 4
# A crop whose person has no pixel of this grey level is brightened, by at most this factor.
_DARK_LEVEL = 60
_MAX_GAIN = 6
# The radius of an ROI, as a fraction of the size of the person's box.
_RADIUS_PER_SIZE = 0.55
# A joint's confidence falls in proportion if its heatmap's peak is below this.
_CLEAR_PEAK = 0.65
# If a pose's score is below MIN_SCORE, the confidence of its joints is multiplied by this.
_LOW_SCORE_FACTOR = 0.2


class _RoiCrop:
    """The similarity transform between an image and the 256 x 256 crop of a person in it.

    The crop is the input of the landmark network. It is centred on the hips, and rotated so that
    the head is at the top.

    Attributes:
        scale: The px of the image per px of the crop.
        rotation: The rotation from the crop's axes to the image's axes, shape (2, 2).
    """

    def __init__(self, roi: Roi) -> None:
        x, y = (roi[1] - roi[0]) * 2 * _CROP_SCALE / LANDMARK_INPUT_PX
        # This maps the crop's upward axis onto the line from the hips to the head.
        self._matrix = np.array([[-y, -x], [x, -y]])
        self._offset = roi[0] - self._matrix @ [LANDMARK_INPUT_PX / 2, LANDMARK_INPUT_PX / 2]
        self.scale = np.sqrt(np.linalg.det(self._matrix))  # px of the image per px of the crop
        self.rotation = self._matrix / self.scale  # from the crop's axes to those of the image

    def extract(self, image: RgbImage) -> UInt8[np.ndarray, "256 256 3"]:
        """Warp the person's region of an RGB image to an upright crop of 256 x 256 px."""
        # This repeats the border of the image. With black padding, the network would squeeze limbs
        # that are outside the image into it.
        transform = np.column_stack([self._matrix, self._offset])
        return warp_affine(image, transform, (LANDMARK_INPUT_PX, LANDMARK_INPUT_PX))

    def to_image(self, points: Float[np.ndarray, "n 2"]) -> Float[np.ndarray, "n 2"]:
        """Convert points of shape (n, 2) from px of the person's crop to px of the whole image."""
        return points @ self._matrix.T + self._offset

    def from_image(self, points: Float[np.ndarray, "n 2"]) -> Float[np.ndarray, "n 2"]:
        """Convert points of shape (n, 2) from px of the whole image to px of the person's crop."""
        return (points - self._offset) @ np.linalg.inv(self._matrix).T


def list_rois(box: BoundingBox, *, may_lack_legs: bool = False) -> list[Roi]:
    """List candidate regions of interest for a person of unknown orientation in a bounding box.

    Args:
        box: Left, top, right and bottom in px.
        may_lack_legs: Whether the box may contain only the upper body. If so, a fifth region is
            inserted at index 1, for an upright person whose hips are at the bottom of the box.

    Returns:
        Four regions, for a person whose head points up, down, right or left. Each consists of the
        middle of the hips and a point above the head, px, shape (2, 2).
    """
    centre, radius = box_centre(box), _RADIUS_PER_SIZE * box_size(box)
    directions = np.array([(0, -1), (0, 1), (1, 0), (-1, 0)])
    upright, *rotated = (np.array([centre, centre + radius * up]) for up in directions)
    half_body = np.array([[centre[0], box[3]], upright[1]])
    return [upright, half_body, *rotated] if may_lack_legs else [upright, *rotated]


def enclose_roi(roi: Roi) -> BoundingBox:
    """Convert a region of interest (hips and a point above the head) to a square box, in px.

    The box is centred on the hips, and its side is about the person's height.
    """
    half_size = np.linalg.norm(roi[1] - roi[0]) / _RADIUS_PER_SIZE / 2
    return np.concatenate([roi[0] - half_size, roi[0] + half_size])


def observe_person(
    networks: MediaPipe,
    image: RgbImage,
    roi: Roi,
    occluders: Iterable[Observation],
    *,
    flip_test: bool = True,
    prediction: Observation | None = None,
) -> Observation | None:
    """Estimate the pose of the person in one region of interest of a frame.

    The region is cropped, and rotated so that the head is at the top. A dark crop is brightened.
    Other people are painted over, and MediaPipe's landmark network runs on the crop.

    Args:
        networks: MediaPipe's networks, of which only the landmark network is used.
        image: The RGB frame, shape (H, W, 3).
        roi: The region, given by two points in pixels: the expected middle of the hips and a point
            above the head, shape (2, 2).
        occluders: The poses of other people, who are painted over.
        flip_test: Whether to average with the result for the mirrored crop, at twice the cost.
        prediction: The pose expected in this frame, if any. It helps to decide whether the results
            for the crop and for the mirrored crop disagree.

    Returns:
        The pose, with its 2D joints in pixels of `image`. None if the person is mostly occluded, or
        has left the image.
    """
    crop = _RoiCrop(roi)
    crop_image = _brighten(crop.extract(image))
    mask = np.zeros(crop_image.shape[:2], np.uint8)
    for occluder in occluders:
        draw_person(mask, crop.from_image(occluder.main_joints), occluder.radius / crop.scale)
    paint_over(crop_image, mask)

    if flip_test:
        expected = None if prediction is None else crop.from_image(prediction.joints_2d)
        result = networks.infer_with_flip_test(crop_image, expected)
    else:
        result = networks.infer(crop_image)
    return _make_observation(result, crop, mask, image)


def _brighten(crop: UInt8[np.ndarray, "256 256 3"]) -> UInt8[np.ndarray, "256 256 3"]:
    """Scale up the brightness of a crop if its centre, where the person is, is very dark."""
    brightest = np.percentile(crop[64:192:4, 96:160:4], 99)
    if brightest >= _DARK_LEVEL:
        return crop
    return cv2.convertScaleAbs(crop, alpha=min(_DARK_LEVEL / max(brightest, 1), _MAX_GAIN))


def _make_observation(
    result: Landmarks, crop: _RoiCrop, mask: UInt8[np.ndarray, "256 256"], image: RgbImage
) -> Observation | None:
    """Convert the output of MediaPipe's landmark network from a crop to the whole image.

    The result also has the joints' confidences, the person's bounding box, and colours sampled from
    the body for tracking. `mask` marks the pixels of the crop that other people cover. Returns None
    if most joints lie on these pixels, or if the person is outside the image.
    """
    new_roi = _make_next_roi(crop.to_image(result.roi), result.visibility)
    size = image.shape[1], image.shape[0]
    main_joints_in_crop = convert_joints(result.joints_2d, MEDIAPIPE_33, METRO_14)
    if is_unmasked(mask, main_joints_in_crop).mean() < _MIN_UNOCCLUDED_FRACTION:
        return None
    main_joints = crop.to_image(main_joints_in_crop)
    in_image = np.all((main_joints >= 0) & (main_joints < size), axis=-1)
    if in_image.sum() < _MIN_JOINTS_IN_IMAGE or not 0 < main_joints[:, 0].mean() < size[0]:
        return None

    joints_3d = result.joints_3d.copy()
    joints_3d[:, :2] = joints_3d[:, :2] @ crop.rotation.T
    joints_2d = crop.to_image(result.joints_2d)
    confidence = _correct_knee_visibility(result.visibility) * is_unmasked(mask, result.joints_2d)
    confidence *= np.minimum(result.peaks / _CLEAR_PEAK, 1)
    score = result.score * weigh_tilt(new_roi[1] - new_roi[0])
    return Observation(
        joints_2d=joints_2d,
        joints_3d=joints_3d,
        confidence=confidence * (1 if score >= MIN_SCORE else _LOW_SCORE_FACTOR),
        roi=new_roi,
        main_joints=main_joints,
        box=enclose(main_joints, size),
        colours=sample_colours(image, main_joints),
        score=score,
    )


def _make_next_roi(roi: Roi, visibility: Float[np.ndarray, "33"]) -> Roi:
    """Enlarge the region around a person that MediaPipe predicts, for cropping the next frame.

    The predicted region is slightly too small, so without this correction the crop would shrink
    from frame to frame. If the ankles are not visible, the region is enlarged further, to leave
    room for the hidden legs. Without that room, the network would squeeze the whole skeleton into
    the visible upper body.
    """
    widening = 1 / (_TIGHTNESS * _ROI_SHRINKAGE)
    scale = np.interp(visibility[_ANKLES].max(), _ANKLE_VISIBILITY, [widening, 1]) / _ROI_SHRINKAGE
    return np.array([roi[0], roi[0] + scale * (roi[1] - roi[0])])


def _correct_knee_visibility(visibility: Float[np.ndarray, "33"]) -> Float[np.ndarray, "33"]:
    """Return the visibility of the 33 landmarks, with a correction for knees that may be hidden.

    If only the upper body is in view, MediaPipe overestimates the visibility of the knees. So if
    both ankles are hidden, a knee's visibility is capped at that of the more visible ankle. Knees
    with a high visibility are left unchanged.
    """
    ankles, knees = visibility[_ANKLES].max(), visibility[_KNEES]
    corrected = visibility.copy()
    if ankles < MIN_VISIBILITY:
        is_confident = knees >= _MIN_HALF_BODY_KNEE_VISIBILITY
        corrected[_KNEES] = np.where(is_confident, knees, np.minimum(knees, ankles))
    return corrected
