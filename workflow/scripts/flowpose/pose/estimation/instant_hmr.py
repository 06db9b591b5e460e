"""A stronger network for the joints: an ONNX file in the form of InstantHMR's.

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

# The joints that are used, by their numbers among the network's 70.
_JOINTS = {
    **{"l_ear": 3, "r_ear": 4, "l_shoulder": 5, "r_shoulder": 6, "l_elbow": 7, "r_elbow": 8},
    **{"l_hip": 9, "r_hip": 10, "l_knee": 11, "r_knee": 12, "l_ankle": 13, "r_ankle": 14},
    **{"l_toe": 15, "l_heel": 17, "r_toe": 18, "r_heel": 20, "r_wrist": 41, "l_wrist": 62},
    "nose": 0,
}
_INPUTS, _OUTPUTS = ["image", "cliff_cond"], ["joints_2d", "joints_3d"]
# The network sees the person's square with this margin, and colours as in ImageNet.
_MARGIN, _MEAN, _DEVIATION = 1.2, np.array([0.485, 0.456, 0.406]), np.array([0.229, 0.224, 0.225])
# The focal length that it assumes, in diagonals of the image.
_FOCAL = 1.05


class InstantHMR:
    """A network that finds the joints of the person in a square of an image."""

    skeleton = Skeleton.with_midpoints(tuple(_JOINTS))

    def __init__(self, file: File, threads: int = 1) -> None:
        """Raises an InputError if onnxruntime is missing, or the file is not such a network."""
        remedy = "type .venv/bin/pip install onnxruntime"
        check(find_spec("onnxruntime") is not None, "onnx_model", "needs onnxruntime", remedy)
        runtime = import_module("onnxruntime")
        options = runtime.SessionOptions()
        options.intra_op_num_threads = threads
        with wrap_parse_errors(file, "a network in ONNX"):
            self._network = runtime.InferenceSession(str(file), options, ["CPUExecutionProvider"])
        inputs, outputs = self._network.get_inputs(), self._network.get_outputs()
        shapes = {of.name: of.shape[1:] for of in (*inputs, *outputs)}
        fits = [shapes.get(name) for name in _OUTPUTS] == [[70, 2], [70, 3]]
        problem = f"expected the inputs {_INPUTS}, and 70 joints in {_OUTPUTS}, found {shapes}"
        remedy = "use a version of InstantHMR that returns 3D joints"
        check(fits and [of.name for of in inputs] == _INPUTS, file, problem, remedy)
        about, side = self._network.get_modelmeta().custom_metadata_map, shapes["image"][-1]
        self._side = side if isinstance(side, int) else int(about.get("image_size", 224))
        self._takes_angles = about.get("cliff_focal", "").lower() == "true"
        self.name = f"InstantHMR, model {Path(file).stem}"

    def __call__(
        self, picture: RgbImage, middle: Float[np.ndarray, "2"], side: float
    ) -> tuple[Float[np.ndarray, "J 2"], Float[np.ndarray, "J 3"]]:
        """The joints in the smallest square around a person (px): px, and m from the hips."""
        step = _MARGIN * side / self._side
        to_picture = np.column_stack([step * np.eye(2), middle - step * (self._side - 1) / 2])
        flags = cv2.INTER_LINEAR | cv2.WARP_INVERSE_MAP
        square = cv2.warpAffine(picture, to_picture, (self._side, self._side), flags=flags)
        # Where the square is in the image (Li et al., CLIFF, ECCV 2022).
        size = np.array(picture.shape[1::-1])
        away, focal = middle + 0.5 - size / 2, _FOCAL * np.hypot(*size)
        place = np.append(2 * away / size, side / size.max())
        if self._takes_angles:
            place = np.append(np.arctan(away / focal), side / focal)
        given = np.moveaxis((square / 255 - _MEAN) / _DEVIATION, -1, 0), place
        inputs = dict(zip(_INPUTS, (of[None].astype(np.float32) for of in given), strict=True))
        (points,), (joints,) = self._network.run(_OUTPUTS, inputs)
        used, hips = list(_JOINTS.values()), joints[[_JOINTS["l_hip"], _JOINTS["r_hip"]]].mean(0)
        return middle + points[used] * _MARGIN * side / 2, joints[used] - hips
