"""`VERSION` stands for all code that the finetunings use, but that is not in their fingerprints.

If this fails, an edit has changed results that users have cached. If that was not your intention,
correct the edit. Otherwise raise `VERSION` in planning/networks.py, and record the new numbers.
"""

from dataclasses import replace

import numpy as np
import pytest
from golden.random_raft import write_random_raft
from guided_scene import make_scene

from flowpose.flow.checkpoints import TrainingOptions
from flowpose.flow.raft.network import RaftNetwork
from flowpose.geometry.weak_perspective import CROP_SIZE, Crop, WeakCamera
from flowpose.settings import FinetuningSettings, FlowSettings, PaperSettings
from flowpose.stages.finetune import finetune
from flowpose.stages.paper_estimate_flow import paper_estimate_flow
from flowpose.stages.paper_finetune import paper_finetune
from flowpose.stages.paper_refine_pose import paper_refine_pose
from flowpose.storage.flow_file import open_flows, write_flows
from flowpose.storage.pose_file import read_first_estimate, write_first_estimate
from flowpose.types.first_estimate import FirstEstimate
from flowpose.types.pose import Keypoints
from planning.networks import VERSION

# By version: the paper's losses, its flow's mean, its pose's last loss, and our losses.
RECORDED = {
    4: {
        "exact": [0.096860, 0.094876, 0.139056, 0.109052, 11.6906, 0.148661],
        "fast": [0.240543, 0.225982, 0.55681, 0.432392, 11.5498, 0.218539],
    }
}
# The frames need padding.
SCENE = make_scene(3, (122, 134))


def make_first_estimate() -> FirstEstimate:
    crop = Crop(np.ones(3), np.full((3, 2), CROP_SIZE / 2))
    camera = WeakCamera(np.tile([0.34, -1.2, -1.3], (3, 1)), crop)
    keypoints = Keypoints(SCENE.pose.joints_2d + 1, np.ones((3, 14)))
    return FirstEstimate(SCENE.header, replace(SCENE.pose, weak_camera=camera), keypoints)


@pytest.mark.parametrize("mode", ["exact", "fast"])
def test_results_change_only_with_the_version(mode, tmp_path, provenance):
    weights, pose, keypoints, flow = (tmp_path / name for name in ("a.pt", "b.h5", "c.h5", "d.h5"))
    write_random_raft(weights)
    write_first_estimate(pose, keypoints, make_first_estimate(), provenance)
    first = read_first_estimate(pose, keypoints)
    iterations = 2 if mode == "exact" else 5
    network = FlowSettings(iterations=iterations, precision="exact")
    settings, options = FinetuningSettings(mode=mode, epochs=1), TrainingOptions()

    with RaftNetwork.open(network, weights, "cpu", threads=1) as raft:
        results = [*paper_finetune(SCENE.frames, first.pose, raft, settings, options)[0]]
        raft.save(weights)
    with RaftNetwork.open(network, weights, "cpu", threads=1) as raft:
        flows = paper_estimate_flow(SCENE.frames, raft, first)
        write_flows(flow, flows, provenance, lossless=True)
        with open_flows(flow) as flows:
            results += np.abs(list(flows)).mean((0, 1, 2)).tolist()
            results.append(paper_refine_pose(first, flows, PaperSettings(steps=5)).loss[-1])
        results += finetune(SCENE.frames, SCENE.true_flows, raft, settings, options)[0].tolist()
    # Other processors round differently.
    assert list(map(float, results)) == pytest.approx(RECORDED[VERSION][mode], rel=1e-3), __doc__
