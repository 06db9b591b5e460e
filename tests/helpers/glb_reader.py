"""Playing GLB files by glTF's specification, without the library that writes them."""

import json

import numpy as np
from scipy.spatial.transform import Rotation

TYPES = {5123: "<u2", 5126: "<f4"}
WIDTHS = {"SCALAR": 1, "VEC3": 3, "VEC4": 4, "MAT4": 16}


class Glb:
    def __init__(self, path):
        content = path.read_bytes()
        end = 20 + int.from_bytes(content[12:16], "little")
        self.json, self.binary = json.loads(content[20:end]), content[end + 8 :]
        (animation,) = self.json["animations"]
        self.channels = {}
        for channel in animation["channels"]:
            sampler, target = animation["samplers"][channel["sampler"]], channel["target"]
            keys = self.read(sampler["input"])[:, 0], self.read(sampler["output"])
            self.channels[target["node"], target["path"]] = keys

    def read(self, index):
        accessor = self.json["accessors"][index]
        start = self.json["bufferViews"][accessor["bufferView"]]["byteOffset"]
        width, dtype = WIDTHS[accessor["type"]], TYPES[accessor["componentType"]]
        values = np.frombuffer(self.binary, dtype, width * accessor["count"], start)
        return values.reshape(-1, width).copy()

    def locate(self, node, time):
        """A node's transform to the world at its last key until `time`, or at rest for None."""
        nodes = self.json["nodes"]
        state = {"translation": [0, 0, 0], "rotation": [0, 0, 0, 1], "scale": 1} | nodes[node]
        for (target, path), (times, values) in self.channels.items():
            if target == node and time is not None:
                state[path] = values[max(np.searchsorted(times, time + 1e-4) - 1, 0)]
        matrix = np.eye(4)
        matrix[:3, :3] = Rotation.from_quat(state["rotation"]).as_matrix() * state["scale"]
        matrix[:3, 3] = state["translation"]
        parents = [n for n, other in enumerate(nodes) if node in other.get("children", ())]
        return self.locate(parents[0], time) @ matrix if parents else matrix

    def joints(self, time, skin=0):
        """The joints' positions by name."""
        nodes = self.json["skins"][skin]["joints"]
        return {self.json["nodes"][n]["name"]: self.locate(n, time)[:3, 3] for n in nodes}

    def attribute(self, name, mesh=0):
        return self.read(self.json["meshes"][mesh]["primitives"][0]["attributes"][name])

    def vertices(self, time, mesh=0):
        """The positions of a mesh's vertices, by linear blend skinning."""
        (node,) = (node for node in self.json["nodes"] if node.get("mesh") == mesh)
        skin = self.json["skins"][node["skin"]]
        matrices = np.array([self.locate(joint, time) for joint in skin["joints"]])
        matrices @= self.read(skin["inverseBindMatrices"]).reshape(-1, 4, 4).mT
        rest, bones, weights = (
            self.attribute(name, mesh) for name in ("POSITION", "JOINTS_0", "WEIGHTS_0")
        )
        blended = np.einsum("vb,vbij->vij", weights, matrices[bones])
        return np.einsum("vij,vj->vi", blended[:, :3, :3], rest) + blended[:, :3, 3]
