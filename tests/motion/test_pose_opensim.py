"""pose.mot, pose.osim and pose.trc, as the real OpenSim reads them."""

import sys
from importlib.util import find_spec

import numpy as np
import pytest
from puppet import BONE_M, detected, filmed, squats

from flowpose.errors import InputError
from flowpose.geometry.skeletons import WITH_FEET
from flowpose.motion.exports.writers import export_pose
from flowpose.pose.comparison import compare_poses

needs_opensim = pytest.mark.skipif(
    sys.version_info >= (3, 14), reason="opensim has no wheels for this Python"
)
if find_spec("opensim"):
    import opensim


@pytest.fixture(scope="module")
def pose():
    """Two squats in 4 s. The last marker, the left toe, is never seen."""
    confidence = np.where(np.array(WITH_FEET.joints) == "l_toe", 0.1, 1.0)
    return filmed(*squats(2, fps=5), confidence)


@pytest.fixture(scope="module")
def folder(pose, tmp_path_factory):
    folder = tmp_path_factory.mktemp("opensim")
    for name in ("pose.mot", "pose.trc"):
        export_pose(folder / name, pose)
    return folder


def read_motion(path):
    table = opensim.TimeSeriesTable(str(path))
    assert table.getTableMetaDataAsString("inDegrees") == "yes"
    columns = zip(table.getColumnLabels(), table.getMatrix().to_numpy().T, strict=True)
    return {"time": np.array(table.getIndependentColumn()), **dict(columns)}


@needs_opensim
def test_the_motion_has_the_true_angles_until_the_end(folder, pose):
    motion = read_motion(folder / "pose.mot")
    np.testing.assert_allclose(motion["time"], np.arange(21) / 5)
    depth = np.sin(np.pi * motion["time"] / 2) ** 2
    for name, degrees in (("knee_angle", 90), ("hip_flexion", 65)):
        for side in "rl":
            np.testing.assert_allclose(motion[f"{name}_{side}"], degrees * depth, atol=0.5)
    dorsiflexion = pose.angles(pose.after)["flexion"][:, WITH_FEET.index["r_ankle"]]
    assert dorsiflexion.max() > 20
    # The feet have little weight, so the solver stops before it has fitted them exactly.
    np.testing.assert_allclose(motion["ankle_angle_r"], dorsiflexion, atol=2)
    for name in ("pelvis_tilt", "pelvis_list", "pelvis_rotation"):
        np.testing.assert_allclose(motion[name], 0, atol=3)


@needs_opensim
def test_the_scaled_model_follows_the_markers_of_the_trc(folder):
    table = opensim.TimeSeriesTableVec3(str(folder / "pose.trc"))
    columns = table.flatten()  # its matrix is valid only as long as it exists
    markers = columns.getMatrix().to_numpy().reshape(21, 18, 3)
    assert table.getColumnLabels() == WITH_FEET.joints
    assert np.isnan(markers[:, -1]).all() and np.isfinite(markers[:, :-1]).all()

    model = opensim.Model(str(folder / "pose.osim"))
    state = model.initSystem()
    knee = model.getMarkerSet().get("r_knee")
    np.testing.assert_allclose(knee.get_location().to_numpy(), [0, -BONE_M, 0], atol=1e-3)
    frame = 16
    motion = read_motion(folder / "pose.mot")
    for coordinate in model.getCoordinateSet():
        value = motion[coordinate.getName()][frame]
        is_length = coordinate.getName() in ("pelvis_tx", "pelvis_ty", "pelvis_tz")
        coordinate.setValue(state, value if is_length else np.radians(value))
    for j, name in enumerate(WITH_FEET.joints[:-1]):
        if name not in ("neck", "head"):
            position = model.getMarkerSet().get(name).getLocationInGround(state).to_numpy()
            np.testing.assert_allclose(position, markers[frame, j], atol=0.01, err_msg=name)


@needs_opensim
def test_abduction_has_the_same_sign_on_both_sides(tmp_path):
    """Somebody without feet spreads the straight legs by 20 degrees each."""
    joints, time = squats(1, fps=1)
    joints = joints[[0, 0, 0]]
    for length, name in ((BONE_M, "knee"), (2 * BONE_M, "ankle")):
        spread = np.array(
            [[0, np.cos(np.radians(20)), z * np.sin(np.radians(20))] for z in (-1, 1)]
        )
        joints[:, WITH_FEET.sides(name)] = joints[:, WITH_FEET.sides("hip")] + length * spread
    pose, _, header = detected(joints, time)
    export_pose(tmp_path / "pose.mot", compare_poses(pose, pose, header))
    motion = read_motion(tmp_path / "pose.mot")
    np.testing.assert_allclose([motion["hip_adduction_r"], motion["hip_adduction_l"]], -20, atol=1)
    assert "ankle_angle_r" not in motion


def test_a_missing_package_is_named(pose, tmp_path, monkeypatch):
    monkeypatch.setitem(sys.modules, "opensim", None)
    with pytest.raises(InputError, match=r"pose\.mot: needs the package opensim \(run pip"):
        export_pose(tmp_path / "pose.mot", pose)
