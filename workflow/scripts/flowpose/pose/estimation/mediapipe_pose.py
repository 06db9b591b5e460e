"""The two networks of MediaPipe Pose (Google, Apache 2.0), which find people and their joints.

What the networks expect and return is not documented. It follows from MediaPipe's graphs
PoseDetectionCpu and PoseLandmarkByRoiCpu.
"""

from concurrent.futures import ThreadPoolExecutor
from itertools import product
from pathlib import Path
from queue import SimpleQueue

import cv2
import flatbuffers
import numpy as np
from ai_edge_litert.interpreter import Interpreter
from ai_edge_litert.schema_py_generated import ModelT
from jaxtyping import Float, UInt8

from flowpose.arrays import File, Pixels
from flowpose.errors import check, wrap_parse_errors
from flowpose.geometry.skeletons import MEDIAPIPE_33
from flowpose.geometry.vectors import norm

# The sides of the square images in which people and joints are found, px.
PEOPLE_SIDE, SIDE = 224, 256
# The detector has several guesses for each cell of its grids: the cell's side (px), and how many.
_GRIDS = ((8, 2), (16, 2), (32, 6))
# Of two people whose boxes overlap by more than this part, one is dropped.
_OVERLAP = 0.3
# The sizes of the outputs that are used: boxes and scores; joints, presence, heat maps, 3D joints.
_OF_DETECTOR, _OF_LANDMARKS = (2254 * 12, 2254), (39 * 5, 1, 64 * 64 * 39, 39 * 3)
# The joints are where their heat maps say, within this distance (cells) of the network's answer.
_REACH = 3
# Two looks at the same pose differ by less than this on average, px.
_ALIKE = 10
_MIRRORED = MEDIAPIPE_33.mirror_permutation()
_LEGS = slice(MEDIAPIPE_33.index["l_knee"], None)

# The middle of the hips, and the point of the circle around a body toward the head, px.
Circle = Float[np.ndarray, "2 2"]
# Each landmark has x and y (px), x, y and z (m from the hips), and its visibility (0 to 1).
Found = tuple[Float[np.ndarray, "33 6"], Circle]


class _Network:
    """A network in a file of TensorFlow Lite, which several threads can call at the same time."""

    def __init__(self, file: File, outputs: tuple[int, ...], threads: int) -> None:
        with wrap_parse_errors(file, "a network of TensorFlow Lite"):
            details = Interpreter(str(file)).get_output_details()
        found = {int(np.prod(output["shape"])): output["index"] for output in details}
        problem = f"not this network of MediaPipe Pose: it has {(*found,)} outputs, not {outputs}"
        remedy = "mediapipe_model can be pose_landmark_lite.tflite, or the full or heavy one"
        check(found.keys() >= set(outputs), file, problem, remedy)
        self._outputs = [found[size] for size in outputs]
        model = Path(file).read_bytes()
        if len(found) > len(outputs):
            model = _only_for(self._outputs, model)
        # A copy for each thread is faster than one that is divided among the threads.
        self._idle = SimpleQueue[Interpreter]()
        for _ in range(threads):
            interpreter = Interpreter(model_content=model, num_threads=1)
            interpreter.allocate_tensors()
            self._idle.put(interpreter)
        self._input = interpreter.get_input_details()[0]["index"]

    def __call__(self, picture: Float[np.ndarray, "side side 3"]) -> list[np.ndarray]:
        interpreter = self._idle.get()
        try:
            interpreter.set_tensor(self._input, picture[None])
            interpreter.invoke()
            return [interpreter.get_tensor(output)[0] for output in self._outputs]
        finally:
            self._idle.put(interpreter)


def _only_for(outputs: list[int], network: bytes) -> bytes:
    """A network without the layers that these outputs do not need.

    The network for landmarks spends 40 % of its time on a mask of the person, which is not used.
    """
    model = ModelT.InitFromPackedBuf(network, 0)
    graph, needed, layers = model.subgraphs[0], set(outputs), []
    for layer in reversed(graph.operators):
        if needed.intersection(layer.outputs):
            needed.update(layer.inputs)
            layers.append(layer)
    graph.operators, graph.outputs = layers[::-1], outputs
    builder = flatbuffers.Builder(len(network))
    builder.Finish(model.Pack(builder), b"TFL3")
    return bytes(builder.Output())


class MediaPipe:
    """The networks that find people and their joints. Wrong files raise an InputError."""

    def __init__(self, detector: File, landmarks: File, threads: int = 1) -> None:
        self._detector = _Network(detector, _OF_DETECTOR, threads)
        self._landmarks = _Network(landmarks, _OF_LANDMARKS, min(threads, 2))
        # As many threads as can use the networks.
        self.map = ThreadPoolExecutor(threads).map
        # The middle of the cell for each of the detector's guesses, px.
        grids = [(np.arange(side / 2, PEOPLE_SIDE, side), n) for side, n in _GRIDS]
        self._cells = np.array([(x, y) for at, n in grids for y, x, _ in product(at, at, range(n))])
        self.name = f"MediaPipe Pose (Apache 2.0), model {Path(landmarks).stem}"

    def people(self, picture: UInt8[np.ndarray, "224 224 3"]) -> Float[np.ndarray, "n 2 2"]:
        """The `Circle` of each person in an image."""
        rows, scores = self._detector(picture / np.float32(127.5) - 1)
        # A score above 0 is a probability above one half.
        likely = scores[:, 0] > 0
        rows, cells = rows[likely], self._cells[likely]
        boxes = np.column_stack([rows[:, :2] + cells - rows[:, 2:4] / 2, rows[:, 2:4]]).tolist()
        kept = np.array(cv2.dnn.NMSBoxes(boxes, scores[likely, 0].tolist(), 0, _OVERLAP), int)
        return rows[kept, 4:8].reshape(-1, 2, 2) + cells[kept, None]

    def body(self, picture: UInt8[np.ndarray, "256 256 3"]) -> Found | None:
        """The landmarks of the person whose circle fills an image; None: there is nobody."""
        points, presence, heat, world = self._landmarks(picture / np.float32(255))
        if presence[0] < 0.5:
            return None
        points = points.reshape(39, 5)
        pixels = _refined(points[:35, :2], heat[..., :35])
        rows = np.column_stack([pixels[:33], world.reshape(39, 3)[:33], _sigmoid(points[:33, 3])])
        return rows, pixels[33:]

    def body_in_two_looks(
        self, picture: UInt8[np.ndarray, "256 256 3"], expected: Pixels | None = None
    ) -> Found | None:
        """The mean of what `body` finds in an image and in the mirrored image.

        This is nearer to the truth than one look. If only one of them finds somebody, it counts.
        They may differ, because one has confused left and right or sees somebody else. Then the one
        counts that is nearer to the `expected` landmarks (px); without these, the first.
        """
        plain, mirrored = self.map(self.body, [picture, cv2.flip(picture, 1)])
        if mirrored is None:
            return plain
        rows, circle = mirrored
        rows[:, 0], circle[:, 0] = SIDE - 1 - rows[:, 0], SIDE - 1 - circle[:, 0]
        rows[:, 2] *= -1
        rows = rows[_MIRRORED]
        if plain is None:
            return rows, circle
        apart, exchanged = (norm(plain[0][:, :2] - of[:, :2]) for of in (rows, rows[_MIRRORED]))
        # If only the legs are exchanged, their mean would be between them.
        if apart.mean() > _ALIKE or exchanged[_LEGS].sum() < apart[_LEGS].sum():
            near = plain[0][:, :2] if expected is None else expected
            looks = plain, (rows, circle)
            return min(looks, key=lambda of: norm(of[0][:, :2] - near).sum())
        return (plain[0] + rows) / 2, (plain[1] + circle) / 2


def _sigmoid(x: Float[np.ndarray, "*shape"]) -> Float[np.ndarray, "*shape"]:
    return np.exp(-np.logaddexp(0, -x))


def _refined(
    pixels: Float[np.ndarray, "n 2"], heat: Float[np.ndarray, "side side n"]
) -> Float[np.ndarray, "n 2"]:
    """Points at the mean of their heat maps around them, where these are sure."""
    side = len(heat)
    cells = np.floor(pixels / SIDE * side).astype(int)
    inside = ((cells >= 0) & (cells < side)).all(-1)
    near = np.arange(-_REACH, _REACH + 1)
    x, y = (np.clip(cell, 0, side - 1)[:, None] + near for cell in cells.T)
    rows, columns = y[:, :, None], x[:, None]
    weights = _sigmoid(heat[rows % side, columns % side, np.arange(len(cells))[:, None, None]])
    weights *= (rows % side == rows) & (columns % side == columns)
    sums = np.column_stack([(weights.sum(1) * x).sum(1), (weights.sum(2) * y).sum(1)])
    means = sums / weights.sum((1, 2))[:, None]
    sure = inside & (weights.max((1, 2)) >= 0.5)
    return np.where(sure[:, None], means / side * SIDE, pixels)
