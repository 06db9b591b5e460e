"""Load and run a person detector other than MediaPipe's, as chosen by the config key `detector`.

The detector is a function of the user, or an object detection model from Hugging Face. The tracker
uses the detector's bounding boxes to start and to correct tracks.
"""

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
from flowpose.estimates.tracking.hugging_face import HuggingFaceDetector
from flowpose.geometry.boxes import BoundingBox, box_size, clip_boxes
from flowpose.settings.fields import is_function
from flowpose.settings.video import DetectorSettings

# Maps an RGB image to one row per person: left, top, right and bottom in px, and a score.
Detector = Callable[[RgbImage], Any]

_MIN_SCORE = 0.5
# Non-maximum suppression drops one of two boxes whose intersection over union is larger.
_NMS_IOU = 0.5
# If all coordinates are below this, they are probably fractions of the image size, and not px.
_MAX_FRACTION = 2
_REMEDY = "return a row for each person: left, top, right and bottom in px, and a score from 0 to 1"


def open_detector(
    detector: str | DetectorSettings | Detector, device: str
) -> AbstractContextManager[Detector | None]:
    """Load the person detector that the config key `detector` names, as a context manager.

    Args:
        detector: "mediapipe", the name of a model on Hugging Face, a function that builds a
            detector (such as `my_detector.py:build`), such a function with its weights, or a
            callable that is the detector itself.
        device: "cpu", "cuda", or "auto" for a GPU if PyTorch can use one.

    Returns:
        A context manager that gives a function from an RGB image to boxes with scores. For
        "mediapipe" it gives None, because that detector is built into the tracker.

    Raises:
        InputError: On entering the context, if the detector cannot be found or built.
    """
    if detector == "mediapipe":
        return nullcontext()
    if isinstance(detector, DetectorSettings):
        return open_model(detector.model, detector.weights, device)
    if callable(detector) or is_function(detector):
        return open_model(detector, None, device)
    return open_once(detector, _open_hugging_face(detector, device))


@contextmanager
def _open_hugging_face(name: str, device: str) -> Iterator[Detector]:
    """Load a person detector from Hugging Face, as a context manager.

    If the detector runs on a GPU, that GPU is reserved for this process until the `with` block
    ends.
    """
    with ExitStack() as stack:
        yield HuggingFaceDetector(name, choose_device(device, stack))


def detect_people(detector: Detector, image: RgbImage) -> list[BoundingBox]:
    """Run a user's person detector on an image, and validate and filter its boxes.

    Args:
        detector: A function that returns one row per person: left, top, right and bottom in px, and
            a score from 0 to 1.
        image: The RGB image, shape (H, W, 3).

    Returns:
        The boxes with a score above 0.5 that remain after non-maximum suppression, clipped to the
        image, the largest first.

    Raises:
        InputError: The detector raises an exception, or its result has a wrong shape or unit.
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
    problem = "the result contains NaN or infinite values"
    check(np.isfinite(rows).all(), "detector", problem, _REMEDY)
    problem = "a score is not between 0 and 1"
    check(((scores >= 0) & (scores <= 1)).all(), "detector", problem, _REMEDY)
    problem = "a box has a negative width or height"
    check((boxes[:, 2:] >= boxes[:, :2]).all(), "detector", problem, _REMEDY)
    problem = "the boxes are in fractions of the image, not in px"
    check(not 0 < boxes.max() < _MAX_FRACTION, "detector", problem, _REMEDY)
    boxes = clip_boxes(boxes, (image.shape[1], image.shape[0]))
    rectangles = np.hstack([boxes[:, :2], boxes[:, 2:] - boxes[:, :2]])
    kept = cv2.dnn.NMSBoxes(rectangles.tolist(), scores.tolist(), _MIN_SCORE, _NMS_IOU)
    return sorted((boxes[n] for n in kept), key=lambda box: -box_size(box))
