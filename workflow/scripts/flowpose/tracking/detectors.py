"""The key `detector`: a user's function, or a model of Hugging Face, that finds people's boxes."""

from collections.abc import Callable, Iterator
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from typing import Any

import cv2
import numpy as np

from flowpose._utils.loading import open_once
from flowpose._utils.tensors import to_numpy
from flowpose._utils.user_code import explain_errors
from flowpose._utils.user_models import choose_device, open_model
from flowpose.arrays import RgbImage
from flowpose.errors import check
from flowpose.settings.fields import is_function
from flowpose.tracking.boxes import BoundingBox, box_size, clip_boxes
from flowpose.tracking.hugging_face import HuggingFaceDetector

# From an RGB image to a row for each person: left, top, right and bottom in px, and a score.
Detector = Callable[[RgbImage], Any]

_MIN_SCORE = 0.5
# Non-maximum suppression drops one of two boxes whose intersection over union is larger.
_NMS_IOU = 0.5
# Coordinates that are all below this are fractions of the image.
_MAX_FRACTION = 2
_REMEDY = "return a row for each person: left, top, right and bottom in px, and a score from 0 to 1"


def open_detector(detector: str | Detector, device: str) -> AbstractContextManager[Detector | None]:
    """Build a detector, which can be used within a `with`. "mediapipe" gives None.

    Args:
        detector: A value of the key `detector`, or the built function.
        device: "cpu", "cuda", or "auto" for a GPU if PyTorch can use one.

    Raises:
        InputError: It cannot be found or built.
    """
    if detector == "mediapipe":
        return nullcontext()
    if callable(detector) or is_function(detector):
        return open_model(detector, None, device)
    return open_once(detector, _open_hugging_face(detector, device))


@contextmanager
def _open_hugging_face(name: str, device: str) -> Iterator[Detector]:
    with ExitStack() as stack:
        yield HuggingFaceDetector(name, choose_device(device, stack))


def detect_people(detector: Detector, image: RgbImage) -> list[BoundingBox]:
    """Run a detector on an RGB image.

    Returns:
        The boxes of which it is sure in px, without duplicates, the largest first.

    Raises:
        InputError: It fails, or its result has a wrong shape or unit.
    """
    with explain_errors("detector"):
        # A copy, because the detector may draw on it.
        result = detector(image.copy())
    rows = to_numpy([] if result is None else result, "detector")
    if not rows.size:
        return []
    is_numeric = rows.dtype.kind in "iuf"
    problem = (
        f"expected the shape (n, 5), found {rows.shape if is_numeric else type(result).__name__}"
    )
    check(is_numeric and rows.shape[1:] == (5,), "detector", problem, _REMEDY)
    boxes, scores = rows[:, :4].astype(float), rows[:, 4].astype(float)
    for is_right, problem in (
        (np.isfinite(rows).all(), "a value is not finite"),
        (((scores >= 0) & (scores <= 1)).all(), "a score is not between 0 and 1"),
        ((boxes[:, 2:] >= boxes[:, :2]).all(), "a box ends before it begins"),
        (not 0 < boxes.max() < _MAX_FRACTION, "the boxes are fractions of the image"),
    ):
        check(is_right, "detector", problem, _REMEDY)
    boxes = clip_boxes(boxes, (image.shape[1], image.shape[0]))
    rectangles = np.hstack([boxes[:, :2], boxes[:, 2:] - boxes[:, :2]])
    kept = cv2.dnn.NMSBoxes(rectangles.tolist(), scores.tolist(), _MIN_SCORE, _NMS_IOU)
    return sorted((boxes[n] for n in kept), key=lambda box: -box_size(box))
