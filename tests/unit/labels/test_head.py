"""Labels with a head's centre and its top are scored at the point that the estimate has."""

from dataclasses import replace

import numpy as np
import pytest
from guided_scene import make_pose

from flowpose.evaluation.score import score
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.geometry.joint_names import find_skeleton
from flowpose.geometry.skeletons import HEAD, METRO_14, NECK
from flowpose.io.storage.truth_file import read_truth, write_truth
from flowpose.labels.assemble_truth import assemble_truth
from flowpose.labels.datasets.joint_labels import make_labels
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Keypoints

POSE = make_pose(4, (320, 320), (4, 0))
HEADER = FramesHeader.for_all_frames(VideoInfo((320, 320), 10.0, 4), np.arange(4) / 10)


def place_head(joints, height):
    """Scale the distance from the neck to the head."""
    joints = joints.copy()
    joints[:, HEAD] = joints[:, NECK] + height * (joints[:, HEAD] - joints[:, NECK])
    return joints


@pytest.mark.parametrize("name", ["head_top", "HeadTop"])
@pytest.mark.parametrize("height", [1, 1.6], ids=["centre", "top"])
def test_the_estimates_own_point_is_scored(tmp_path, provenance, name, height):
    given = {"joints_3d": POSE.joints_camera, "joints_2d": POSE.joints_2d}
    points = {key: np.c_["1", x, place_head(x, 1.6)[:, [HEAD]]] for key, x in given.items()}
    skeleton = find_skeleton([*METRO_14.joints, name], "labels")
    labels = make_labels(points, skeleton, dict.fromkeys(points, "labels"))
    write_truth(tmp_path / "truth.h5", assemble_truth(labels, HEADER), provenance)
    pose = replace(POSE, **{key: place_head(getattr(POSE, key), height) for key in given})
    initial = InitialEstimate(HEADER, pose, Keypoints(pose.joints_2d, np.ones((4, 14))))
    metrics = score(pose, initial, read_truth(tmp_path / "truth.h5")).metrics
    errors = [metrics[key].values[:, HEAD] for key in ("mpjpe_mm", "error_2d_px")]
    np.testing.assert_allclose(errors, 0, atol=0.01)
