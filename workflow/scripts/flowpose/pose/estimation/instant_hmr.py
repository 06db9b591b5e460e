"""An optional network for more accurate joints: an ONNX file with the interface of InstantHMR.

Its inputs, outputs and joints are documented at github.com/mohamdev/InstantHMR (commit 36ae387).
"""

from importlib import import_module
from importlib.util import find_spec
from pathlib import Path

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, RgbImage
from flowpose.errors import check, wrap_parse_errors
from flowpose.geometry.skeletons import Skeleton

# The joints that are used, and their indices among the network's 70.
_JOINT_INDICES = {
    "l_ear": 3,
    "r_ear": 4,
    "l_shoulder": 5,
    "r_shoulder": 6,
    "l_elbow": 7,
    "r_elbow": 8,
    "l_hip": 9,
    "r_hip": 10,
    "l_knee": 11,
    "r_knee": 12,
    "l_ankle": 13,
    "r_ankle": 14,
    "l_toe": 15,
    "l_heel": 17,
    "r_toe": 18,
    "r_heel": 20,
    "r_wrist": 41,
    "l_wrist": 62,
    "nose": 0,
}
_INPUT_NAMES = ["image", "cliff_cond"]
_OUTPUT_NAMES = ["joints_2d", "joints_3d"]
# The network expects a crop that is this many times as large as the person's bounding square.
_CROP_SCALE = 1.2
# It expects colours that are normalised as for ImageNet.
_IMAGENET_MEAN = np.array([0.485, 0.456, 0.406])
_IMAGENET_STD = np.array([0.229, 0.224, 0.225])
# It assumes this focal length, in diagonals of the image.
_FOCAL_LENGTH_DIAGONALS = 1.05


class InstantHMR:
    """A network that estimates the 2D and 3D joints of a person whose bounding box is given.

    Args:
        file: The ONNX file.
        threads: The number of threads for the network.

    Attributes:
        skeleton: The joints that it returns.
        name: The estimator's name and model, for the results.

    Raises:
        InputError: onnxruntime is not installed, or the file is not such a network.
    """

    skeleton = Skeleton.with_midpoints(tuple(_JOINT_INDICES))

    def __init__(self, file: File, threads: int = 1) -> None:
        remedy = "type .venv/bin/pip install onnxruntime"
        check(find_spec("onnxruntime") is not None, "onnx_model", "needs onnxruntime", remedy)
        runtime = import_module("onnxruntime")
        options = runtime.SessionOptions()
        options.intra_op_num_threads = threads
        with wrap_parse_errors(file, "a network in ONNX"):
            self._network = runtime.InferenceSession(str(file), options, ["CPUExecutionProvider"])

        inputs, outputs = self._network.get_inputs(), self._network.get_outputs()
        shapes = {tensor.name: tensor.shape[1:] for tensor in (*inputs, *outputs)}
        has_inputs = [tensor.name for tensor in inputs] == _INPUT_NAMES
        has_outputs = [shapes.get(name) for name in _OUTPUT_NAMES] == [[70, 2], [70, 3]]
        check(
            has_inputs and has_outputs,
            file,
            f"expected the inputs {_INPUT_NAMES}, and 70 joints in {_OUTPUT_NAMES}, found {shapes}",
            "use a version of InstantHMR that returns 3D joints",
        )

        metadata = self._network.get_modelmeta().custom_metadata_map
        side = shapes["image"][-1]  # not a number if the network's input is dynamic
        self._input_px = side if isinstance(side, int) else int(metadata.get("image_size", 224))
        self._takes_angles = metadata.get("cliff_focal", "").lower() == "true"
        self.name = f"InstantHMR, model {Path(file).stem}"

    def __call__(
        self, image: RgbImage, centre: Float[np.ndarray, "2"], side: float
    ) -> tuple[Float[np.ndarray, "J 2"], Float[np.ndarray, "J 3"]]:
        """Estimate the joints of one person.

        Args:
            image: The whole frame, RGB.
            centre: The centre of the smallest square around the person, px.
            side: The side of that square, px.

        Returns:
            The joints of `skeleton` in px of the image, shape (J, 2), and in m from the middle of
            the hips, shape (J, 3).
        """
        scale = _CROP_SCALE * side / self._input_px
        to_image = np.column_stack([scale * np.eye(2), centre - scale * (self._input_px - 1) / 2])
        flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
        crop = cv2.warpAffine(image, to_image, (self._input_px, self._input_px), flags=flags)
        crop = np.moveaxis((crop / 255 - _IMAGENET_MEAN) / _IMAGENET_STD, -1, 0)
        inputs = {
            "image": crop[None].astype(np.float32),
            "cliff_cond": self._encode_box(image, centre, side)[None].astype(np.float32),
        }
        (joints_2d,), (joints_3d,) = self._network.run(_OUTPUT_NAMES, inputs)
        used = list(_JOINT_INDICES.values())
        root = joints_3d[[_JOINT_INDICES["l_hip"], _JOINT_INDICES["r_hip"]]].mean(0)
        return centre + joints_2d[used] * _CROP_SCALE * side / 2, joints_3d[used] - root

    def _encode_box(
        self, image: RgbImage, centre: Float[np.ndarray, "2"], side: float
    ) -> Float[np.ndarray, "3"]:
        """Tell the network where the square is in the image (Li et al., CLIFF, ECCV 2022)."""
        size = np.array(image.shape[1::-1])
        offset = centre + 0.5 - size / 2
        if self._takes_angles:
            focal = _FOCAL_LENGTH_DIAGONALS * np.hypot(*size)
            return np.append(np.arctan(offset / focal), side / focal)
        return np.append(2 * offset / size, side / size.max())
