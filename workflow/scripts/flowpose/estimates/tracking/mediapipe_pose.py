"""Run the person detector and the landmark network of MediaPipe Pose (Google, Apache 2.0).

The detector finds a region of interest (ROI) for each person. The landmark network estimates 33
landmarks in 2D and 3D in the crop of one ROI. Both are described in Bazarevsky et al., "BlazePose",
2020, and run here through LiteRT, without the package mediapipe. Their inputs and outputs are not
documented, but follow from MediaPipe's graphs PoseDetectionCpu and PoseLandmarkByRoiCpu.
"""

import struct
from collections.abc import Sequence
from concurrent.futures import ThreadPoolExecutor
from itertools import product
from pathlib import Path
from queue import SimpleQueue
from typing import NamedTuple

import cv2
import numpy as np
from ai_edge_litert.interpreter import Interpreter
from ai_edge_litert.schema_py_generated import Model
from flatbuffers.number_types import Uint32Flags
from jaxtyping import Float, UInt8

from flowpose._utils.stderr import silence_stderr
from flowpose.arrays import File, Pixels
from flowpose.errors import check, wrap_parse_errors
from flowpose.estimates.tracking.pose_score import compute_pose_confidence
from flowpose.geometry.skeletons import MEDIAPIPE_33, METRO_14, convert_joints
from flowpose.geometry.vectors import bone_lengths, norm

# The sides of the networks' square inputs.
DETECTOR_INPUT_PX = 224
LANDMARK_INPUT_PX = 256
# A landmark with a lower visibility is hidden.
MIN_VISIBILITY = 0.5
# The detector's grids of anchors: the stride in px, and the number of anchors in each cell.
_ANCHOR_GRIDS = ((8, 2), (16, 2), (32, 6))
# Non-maximum suppression drops one of two boxes whose intersection over union is larger.
_NMS_IOU = 0.3
# Outputs are identified by their number of elements. The detector's are boxes and scores.
_DETECTOR_OUTPUT_SIZES = (2254 * 12, 2254)
# The landmark network's are 2D points, presence, heatmaps and 3D points. Of its 39 points, the
# first 33 are the landmarks, and the next two are the ROI.
_LANDMARK_OUTPUT_SIZES = (39 * 5, 1, 64 * 64 * 39, 39 * 3)
# A landmark is refined by its heatmap within this distance, as in MediaPipe.
_HEATMAP_RADIUS_CELLS = 3
# The two results of the flip test agree if their mean distance is at most this.
_MAX_FLIP_DIFFERENCE_PX = 10
# If their scores differ by more than this, only the better one is used.
_MAX_FLIP_SCORE_DIFFERENCE = 0.1
# Where the table of a graph lists its outputs and its layers, in the schema of TensorFlow Lite.
_OUTPUTS_SLOT, _LAYERS_SLOT = 8, 10
_MIRRORED = MEDIAPIPE_33.mirror_permutation()
_LEGS = slice(MEDIAPIPE_33.index["l_knee"], None)

# A region of interest is a circle around a person, given by two points in px: its centre at the
# middle of the hips, and the point on it above the head. So it has a size and a rotation.
Roi = Float[np.ndarray, "2 2"]


class Landmarks(NamedTuple):
    """The output of MediaPipe's landmark (pose) network for one person's crop.

    Attributes:
        values: One row for each of the 33 landmarks, shape (33, 7). The properties `joints_2d`,
            `joints_3d`, `visibility` and `peaks` give its columns.
        roi: The predicted region of interest: the middle of the hips and a point above the head, in
            px of the crop, shape (2, 2).
        score: The confidence score of the whole pose, from 0 to 1.
    """

    values: Float[np.ndarray, "33 7"]
    roi: Roi
    score: float

    @property
    def joints_2d(self) -> Float[np.ndarray, "33 2"]:
        """The 2D landmarks in px of the network's 256 x 256 input crop, shape (33, 2)."""
        return self.values[:, :2]

    @property
    def joints_3d(self) -> Float[np.ndarray, "33 3"]:
        """The 3D landmarks in m, relative to the middle of the hips, shape (33, 3)."""
        return self.values[:, 2:5]

    @property
    def visibility(self) -> Float[np.ndarray, "33"]:
        """The probability that each landmark is visible and not occluded, shape (33,)."""
        return self.values[:, 5]

    @property
    def peaks(self) -> Float[np.ndarray, "33"]:
        """The maximum of each landmark's heatmap near the landmark, from 0 to 1, shape (33,)."""
        return self.values[:, 6]


class MediaPipe:
    """Loads and runs the person detector and the landmark (pose) network of MediaPipe Pose.

    Args:
        detector: The path of pose_detection.tflite.
        landmarks: The path of pose_landmark_lite.tflite, or of its full or heavy variant.
        threads: The maximum number of images that are processed at the same time.

    Attributes:
        name: The estimator's name, licence and model variant, which are stored with the results.
        map: A parallel version of the built-in `map`, which runs in `threads` threads.

    Raises:
        InputError: A file is missing, or does not contain the expected network.
    """

    def __init__(self, detector: File, landmarks: File, threads: int = 1) -> None:
        self._detector = _Network(detector, _DETECTOR_OUTPUT_SIZES, threads)
        # Only the two images of the flip test are processed at the same time.
        self._landmarks = _Network(landmarks, _LANDMARK_OUTPUT_SIZES, min(threads, 2))
        self._anchors = _make_anchors()
        self.map = ThreadPoolExecutor(threads).map
        self.name = f"MediaPipe Pose (Apache 2.0), model {Path(landmarks).stem}"

    def detect(self, image: UInt8[np.ndarray, "224 224 3"]) -> Float[np.ndarray, "n 2 2"]:
        """Detect the people in an image with MediaPipe's person detector.

        Args:
            image: An RGB image of 224 x 224 px.

        Returns:
            A region of interest for each person after non-maximum suppression, shape (n, 2, 2): the
            middle of the hips and a point above the head, in px of the image.
        """
        # Each row has the centre and size of a box, and then keypoints, relative to its anchor.
        rows, logits = self._detector(image / np.float32(127.5) - 1)
        is_person = logits[:, 0] > 0  # a probability above one half
        rows = rows[is_person]
        anchors = self._anchors[is_person]
        sizes = rows[:, 2:4]
        boxes = np.column_stack([rows[:, :2] + anchors - sizes / 2, sizes]).tolist()
        kept = np.array(cv2.dnn.NMSBoxes(boxes, logits[is_person, 0].tolist(), 0, _NMS_IOU), int)
        return rows[kept, 4:8].reshape(-1, 2, 2) + anchors[kept, None]

    def infer(self, image: UInt8[np.ndarray, "256 256 3"]) -> Landmarks:
        """Estimate one person's 33 landmarks in 2D and 3D with MediaPipe's landmark network.

        Args:
            image: An RGB crop of 256 x 256 px, centred on the hips and rotated so that the person
                is upright.

        Returns:
            The landmarks with their visibility, a new region of interest, and the pose's score.
        """
        points, presence, heatmaps, points_3d = self._landmarks(image / np.float32(255))
        points = points.reshape(39, 5)
        points_2d, peaks = _refine_with_heatmaps(points[:35, :2], heatmaps[..., :35])
        visibility = _sigmoid(points[:33, 3])
        columns = [points_2d[:33], points_3d.reshape(39, 3)[:33], visibility, peaks[:33]]
        score = compute_pose_confidence(float(presence[0]), peaks)
        return Landmarks(np.column_stack(columns), roi=points_2d[33:], score=score)

    def infer_with_flip_test(
        self, image: UInt8[np.ndarray, "256 256 3"], expected: Pixels | None = None
    ) -> Landmarks:
        """Estimate landmarks in a crop and in its mirror image, and average the two results.

        This flip test is more accurate than a single run. The results are not averaged if one has a
        clearly higher score, or if they disagree, for example because one has swapped left and
        right. In these cases, the better result is returned.

        Args:
            image: An RGB crop of 256 x 256 px in which the person is centred and upright.
            expected: The 2D landmarks that the tracker expects in this frame, in px of the crop,
                shape (33, 2); or None. They break the tie between two disagreeing results with
                similar scores: the closer result wins.

        Returns:
            The landmarks in the coordinates of the unmirrored crop.
        """
        original, flipped = self.map(self.infer, [image, cv2.flip(image, 1)])
        return _combine(original, _flip_back(flipped), expected)


class _Network:
    """A thread-safe wrapper of a TensorFlow Lite network, with one interpreter per thread.

    Args:
        file: The path of the .tflite file.
        output_sizes: The number of elements of each wanted output, by which the outputs are
            identified. Layers that only the other outputs need are removed.
        threads: The maximum number of concurrent calls.
    """

    def __init__(self, file: File, output_sizes: tuple[int, ...], threads: int) -> None:
        with wrap_parse_errors(file, "a TensorFlow Lite model"):
            # On Windows, LiteRT may fail to open a path with letters outside ASCII.
            model = Path(file).read_bytes()
            outputs = Interpreter(model_content=model).get_output_details()
        index_by_size = {int(np.prod(output["shape"])): output["index"] for output in outputs}
        check(
            index_by_size.keys() >= set(output_sizes),
            file,
            "not the expected MediaPipe Pose model: its outputs have the sizes "
            f"{tuple(index_by_size)} instead of {output_sizes}",
            "the landmark network must be pose_landmark_lite.tflite, or its full or heavy variant",
        )
        self._outputs = [index_by_size[size] for size in output_sizes]
        if len(index_by_size) > len(output_sizes):
            model = _prune_model(model, self._outputs)
        # An interpreter for each thread is faster than one interpreter with several threads.
        self._idle = SimpleQueue[Interpreter]()
        for _ in range(threads):
            interpreter = Interpreter(model_content=model, num_threads=1)
            # LiteRT announces its XNNPACK delegate, and has no setting against that.
            with silence_stderr():
                interpreter.allocate_tensors()
            self._idle.put(interpreter)
        self._input = interpreter.get_input_details()[0]["index"]

    def __call__(self, image: Float[np.ndarray, "side side 3"]) -> list[np.ndarray]:
        """Run the network on one normalised image, and return the wanted outputs in order."""
        interpreter = self._idle.get()
        try:
            interpreter.set_tensor(self._input, image[None])
            interpreter.invoke()
            return [interpreter.get_tensor(output)[0] for output in self._outputs]
        finally:
            self._idle.put(interpreter)


def _prune_model(serialized: bytes, outputs: list[int]) -> bytes:
    """Remove from a serialised TensorFlow Lite model the layers that `outputs` do not need.

    `outputs` has the indices of the wanted output tensors. The landmark network spends 40 % of its
    time on a segmentation mask, which is not used. The FlatBuffer is patched directly, because
    unpacking and packing it takes half a second.
    """
    model = bytearray(serialized)
    graph = Model.GetRootAs(model).Subgraphs(0)
    needed_tensors = set(outputs)
    needed_layers: list[int] = []
    for n in reversed(range(graph.OperatorsLength())):
        layer = graph.Operators(n)
        if needed_tensors.intersection(layer.OutputsAsNumpy().tolist()):
            needed_tensors.update(layer.InputsAsNumpy().tolist())
            needed_layers.insert(0, n)
    table = graph._tab

    def overwrite_list(slot: int, items: Sequence[int]) -> None:
        """Overwrite a list in the FlatBuffer with a shorter one, including its length field."""
        start = table.Vector(table.Offset(slot)) - 4
        struct.pack_into(f"<{1 + len(items)}I", model, start, len(items), *items)

    # Each item, of 4 bytes, is the distance from itself to its layer.
    distances = table.GetVectorAsNumpy(Uint32Flags, table.Offset(_LAYERS_SLOT)).tolist()
    moved = [distances[old] + 4 * (old - new) for new, old in enumerate(needed_layers)]
    overwrite_list(_LAYERS_SLOT, moved)
    overwrite_list(_OUTPUTS_SLOT, outputs)
    return bytes(model)


def _make_anchors() -> Float[np.ndarray, "2254 2"]:
    """Compute the centres of the person detector's 2254 anchor boxes, in px of its input."""
    anchors = []
    for stride, per_cell in _ANCHOR_GRIDS:
        centres = np.arange(stride / 2, DETECTOR_INPUT_PX, stride)
        anchors += [(x, y) for y, x, _ in product(centres, centres, range(per_cell))]
    return np.array(anchors)


def _is_same_pose(first: Pixels, second: Pixels) -> bool:
    """Check whether the two 2D poses of a flip test agree closely enough to be averaged.

    The poses agree if their mean distance is at most 10 px of the crop, and neither has the left
    and right legs swapped relative to the other.
    """
    distances = norm(first - second)
    # If only the legs are swapped, the average would put both of them in the middle.
    legs_swapped = norm(first - second[_MIRRORED])[_LEGS].sum() < distances[_LEGS].sum()
    return bool(distances.mean() <= _MAX_FLIP_DIFFERENCE_PX and not legs_swapped)


def _combine(first: Landmarks, second: Landmarks, expected: Pixels | None) -> Landmarks:
    """Merge the landmarks from a crop and from its mirror image (flip test) into one result.

    The first rule that applies decides:

    1. If one result has a clearly higher score, it is returned.
    2. If the two results agree, their average is returned.
    3. If `expected` 2D landmarks are given, the result that is closer to them is returned.
    4. The result with the higher score is returned.
    """
    better = max(first, second, key=lambda result: result.score)
    if abs(first.score - second.score) > _MAX_FLIP_SCORE_DIFFERENCE:
        return better
    if _is_same_pose(first.joints_2d, second.joints_2d):
        return _average(first, second)
    if expected is None:
        return better
    return min(first, second, key=lambda result: norm(result.joints_2d - expected).sum())


def _average(first: Landmarks, second: Landmarks) -> Landmarks:
    """Average two sets of landmarks, and rescale the 3D pose to retain the total bone length."""
    score = max(first.score, second.score)
    mean = Landmarks((first.values + second.values) / 2, (first.roi + second.roi) / 2, score)
    # The mean of two bones with different directions is shorter than they are.
    poses = np.array([first.joints_3d, second.joints_3d, mean.joints_3d])
    *sizes, mean_size = bone_lengths(convert_joints(poses, MEDIAPIPE_33, METRO_14)).sum(1)
    if mean_size > 0:
        mean.joints_3d[:] *= np.mean(sizes) / mean_size
    return mean


def _flip_back(landmarks: Landmarks) -> Landmarks:
    """Convert landmarks from a mirrored crop to the original crop, swapping left and right."""
    values = landmarks.values[_MIRRORED]
    values[:, 0] = LANDMARK_INPUT_PX - 1 - values[:, 0]  # x in the image
    values[:, 2] *= -1  # x in 3D
    roi = landmarks.roi.copy()
    roi[:, 0] = LANDMARK_INPUT_PX - 1 - roi[:, 0]
    return Landmarks(values, roi, landmarks.score)


def _sigmoid(x: Float[np.ndarray, "*shape"]) -> Float[np.ndarray, "*shape"]:
    """Compute the logistic function 1 / (1 + exp(-x)) without numerical overflow."""
    return np.exp(-np.logaddexp(0, -x))


def _refine_with_heatmaps(
    points: Float[np.ndarray, "n 2"], heatmaps: Float[np.ndarray, "side side n"]
) -> tuple[Float[np.ndarray, "n 2"], Float[np.ndarray, "n"]]:
    """Refine regressed landmarks by moving each to the local centroid of its heatmap.

    A landmark stays where it is if it lies outside the crop, or if its heatmap has no value of at
    least 0.5 nearby.

    Returns:
        The refined landmarks, and the maximum of each heatmap near its landmark, from 0 to 1.
    """
    side = len(heatmaps)
    cells = np.floor(points / LANDMARK_INPUT_PX * side).astype(int)
    is_inside = ((cells >= 0) & (cells < side)).all(-1)
    window = np.arange(-_HEATMAP_RADIUS_CELLS, _HEATMAP_RADIUS_CELLS + 1)
    x, y = (np.clip(cell, 0, side - 1)[:, None] + window for cell in cells.T)
    rows, columns = y[:, :, None], x[:, None]
    channels = np.arange(len(cells))[:, None, None]
    weights = _sigmoid(heatmaps[rows % side, columns % side, channels])
    # Cells beyond the border have wrapped around, and must not count.
    weights *= (rows % side == rows) & (columns % side == columns)
    weighted_sums = np.column_stack([(weights.sum(1) * x).sum(1), (weights.sum(2) * y).sum(1)])
    centroids = weighted_sums / weights.sum((1, 2))[:, None]
    peaks = weights.max((1, 2))
    is_confident = is_inside & (peaks >= 0.5)
    return np.where(is_confident[:, None], centroids / side * LANDMARK_INPUT_PX, points), peaks
