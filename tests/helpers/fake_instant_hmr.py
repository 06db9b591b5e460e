"""An ONNX file with the inputs and outputs of InstantHMR, which always finds the same person.

The nose shows what it was given: in 3D, it is `cliff_cond` plus the mean colour of the image.
"""

import numpy as np
import onnx
from onnx import TensorProto, helper, numpy_helper

# A person who stands and faces the camera, m from the hips. Pairs of joints are left and right.
JOINTS = np.zeros((70, 3), np.float32)
for pair, (x, y) in {
    **{(3, 4): (0.08, -0.7), (5, 6): (0.2, -0.5), (7, 8): (0.3, -0.25), (62, 41): (0.45, -0.05)},
    **{(9, 10): (0.1, 0), (11, 12): (0.1, 0.4), (13, 14): (0.1, 0.8)},
    **{(15, 18): (0.15, 0.88), (17, 20): (0.1, 0.86)},
}.items():
    JOINTS[pair, :2] = (x, y), (-x, y)


def write_network(path, side=224, outputs=("joints_2d", "joints_3d"), **metadata):
    def tensor(name, *shape):
        return helper.make_tensor_value_info(name, TensorProto.FLOAT, [1, *shape])

    constants = {"flat": JOINTS[:, :2], "rig": JOINTS + [0, -0.9, 0], "nose": np.eye(70, 1)}
    graph = helper.make_graph(
        [
            helper.make_node("Identity", ["flat"], ["joints_2d"]),
            helper.make_node("ReduceMean", ["image"], ["colour"], axes=[2, 3], keepdims=0),
            helper.make_node("Add", ["colour", "cliff_cond"], ["given"]),
            helper.make_node("Mul", ["nose", "given"], ["shown"]),
            helper.make_node("Add", ["rig", "shown"], ["joints_3d"]),
        ],
        "fake",
        [tensor("image", 3, side, side), tensor("cliff_cond", 3)],
        [tensor(name, 70, int(name[-2])) for name in outputs],
        [
            numpy_helper.from_array(np.float32(value)[None], name)
            for name, value in constants.items()
        ],
    )
    model = helper.make_model(graph, opset_imports=[helper.make_opsetid("", 17)], ir_version=8)
    helper.set_model_props(model, metadata)
    onnx.save(model, path)
    return path
