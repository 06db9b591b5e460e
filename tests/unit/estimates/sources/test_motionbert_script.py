"""docs/examples/estimators/from_motionbert.py makes a file of the format npz from poses without
metres."""

import runpy
from pathlib import Path

import numpy as np
import pytest
from textured_man import FOCAL_PX, JOINTS, draw_frames, project

import flowpose
from flowpose.evaluation.metrics.pose import pa_mpjpe
from flowpose.geometry.skeletons import HUMAN36M_17, METRO_14, convert_joints
from flowpose.io.joints.plausibility import ADULT_LIMB_M, measure_limb_length

SCRIPT = Path(__file__).parents[4] / "docs/examples/estimators/from_motionbert.py"


@pytest.mark.slow
def test_a_pose_in_px_gets_the_size_of_an_adult_and_keeps_its_shape(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    px_per_m = FOCAL_PX / JOINTS[..., 2].mean(1)
    np.save("X3D.npy", convert_joints(JOINTS, METRO_14, HUMAN36M_17) * px_per_m[:, None, None])
    runpy.run_path(str(SCRIPT))
    estimator = {"pose": {"format": "npz", "file": "walk.npz"}}
    keys = {"keypoints": project(JOINTS), "focal_length": f"{FOCAL_PX} px", "estimator": estimator}
    joints = flowpose.Clip.from_arrays(draw_frames(), 25, **keys).pose.joints_3d
    np.testing.assert_allclose(measure_limb_length(joints), ADULT_LIMB_M, atol=0.001)
    assert pa_mpjpe(joints, JOINTS).max() < 0.001
