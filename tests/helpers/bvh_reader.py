"""Reading BVH files with an independent library."""

import bvhio
import numpy as np

from flowpose.exports.rig import NODES


def read_back(path, n=26):
    """Read the trajectory of each node with bvhio: m, y up."""
    root = bvhio.readAsHierarchy(str(path))
    positions = {node.name: np.empty((n, 3)) for node in NODES}
    for t in range(n):
        root.loadPose(t)
        for joint, *_ in root.layout():
            if joint.Name in positions:
                positions[joint.Name][t] = joint.PositionWorld
    return positions
