"""TRC and C3D: markers for OpenSim and the tools of movement laboratories."""

import dataclasses
import warnings

import c3d
import ezc3d
import numpy as np
import pandas as pd
import pygltflib
import pytest
from pose_files import HEADER, write_pose_files
from puppet import changed

from flowpose.doubts import Doubt
from flowpose.errors import InputError
from flowpose.exports.bvh import write_bvh
from flowpose.exports.markers import (
    write_c3d,
    write_trc,
)
from flowpose.geometry.skeletons import METRO_14
from flowpose.people.person import read_person

ANKLE_Y = 0.85
# The man faces a level camera, and his ankles are 8 cm above the ground.
CAMERA_TO_WORLD = np.array([[0, 0, -1, 4], [0, -1, 0, 0.73], [-1, 0, 0, 0.1], [0, 0, 0, 1]])


@pytest.fixture
def standing(body, rng):
    """Six poses of a man who stands on level ground and moves his arms, m."""
    joints = np.tile(body, (6, 1, 1))
    joints[:, [METRO_14.index["r_ankle"], METRO_14.index["l_ankle"]], 1] = ANKLE_Y
    joints[:, METRO_14.index["neck"], 2] = body[[0, 5], 2].mean()
    joints[:, 6:12] += rng.normal(0, 0.1, (6, 1, 3))
    return joints


@pytest.fixture
def exported(tmp_path, standing, provenance):
    files = write_pose_files(tmp_path, standing, provenance, (), CAMERA_TO_WORLD)
    return read_person(*files)


def ground_aligned(joints):
    """Root-relative joints in the world of CAMERA_TO_WORLD."""
    return ([0, ANKLE_Y + 0.08, 0] - joints)[..., ::-1]


def test_trc_is_a_table_below_five_lines(tmp_path, exported, standing):
    path = tmp_path / "pose.trc"
    write_trc(path, exported)
    header_lines = [line.split("\t") for line in path.read_text().splitlines()[:6]]
    assert header_lines[0] == ["PathFileType", "4", "(X/Y/Z)", "pose.trc"]
    fields = dict(zip(header_lines[1], header_lines[2], strict=True))
    assert (fields["NumFrames"], fields["NumMarkers"], fields["Units"]) == ("26", "14", "m")
    assert float(fields["DataRate"]) == pytest.approx(50)
    assert tuple(filter(None, header_lines[3])) == ("Frame#", "Time", *METRO_14.joints)
    # A marker's name stands over its first coordinate.
    for j, joint in enumerate(METRO_14.joints):
        assert header_lines[3][2 + 3 * j] == joint and header_lines[4][2 + 3 * j] == f"X{j + 1}"
    table = pd.read_csv(path, sep="\t", skiprows=6, header=None)
    np.testing.assert_array_equal(table[0], np.arange(2, 28))
    np.testing.assert_allclose(table[1], np.arange(1, 27) / 50)
    markers = table.iloc[::5, 2:44].to_numpy().reshape(6, 14, 3)
    np.testing.assert_allclose(markers, ground_aligned(standing), atol=1e-6)


def test_c3d_is_what_another_library_reads(tmp_path, exported, standing):
    write_c3d(tmp_path / "pose.c3d", exported)
    content = ezc3d.c3d(str(tmp_path / "pose.c3d"))
    points = content["data"]["points"][:3].transpose(2, 1, 0)
    np.testing.assert_allclose(points[::5], 1000 * ground_aligned(standing), atol=1e-3)
    group = content["parameters"]["POINT"]
    names = ("LABELS", "UNITS", "RATE", "FRAMES", "X_SCREEN", "Y_SCREEN")
    fields = {name: group[name]["value"] for name in names}
    assert tuple(fields["LABELS"]) == METRO_14.joints and fields["UNITS"] == ["mm"]
    assert fields["RATE"][0] == pytest.approx(50) and fields["FRAMES"][0] == 26
    assert (fields["X_SCREEN"], fields["Y_SCREEN"]) == (["+X"], ["+Y"])


def test_c3d_marks_missing_joints_as_invalid(tmp_path, exported):
    """Without the residual -1, some readers turn NaN into a point at the origin."""
    exported.joints_camera[2, 7] = np.nan
    write_c3d(tmp_path / "pose.c3d", exported)
    data = ezc3d.c3d(str(tmp_path / "pose.c3d"))["data"]
    with (tmp_path / "pose.c3d").open("rb") as stream, warnings.catch_warnings(action="ignore"):
        by_c3d = [points[:, 3].copy() for _, points, _ in c3d.Reader(stream).read_frames()]
    for residuals in (data["meta_points"]["residuals"][0].T, np.array(by_c3d)):
        assert residuals.shape == (26, 14) and set(np.unique(residuals)) == {-1, 0}
        assert np.argwhere(residuals == -1).tolist() == [[t, 7] for t in range(8, 13)]
    assert np.argwhere(np.isnan(data["points"][0].T)).tolist() == [[t, 7] for t in range(8, 13)]
    # pupyC3D returns the stored numbers, whatever the residual. The header has their first block.
    content = (tmp_path / "pose.c3d").read_bytes()
    start = 512 * (int.from_bytes(content[16:18], "little") - 1)
    stored = np.frombuffer(content, "<f4", 26 * 14 * 4, start).reshape(26, 14, 4)
    np.testing.assert_array_equal(stored[..., :3], data["points"][:3].T)


def test_frames_without_a_detection_have_no_markers(tmp_path, standing, provenance):
    exported = read_person(*write_pose_files(tmp_path, standing, provenance, missing=(2,)))
    write_c3d(tmp_path / "pose.c3d", exported)
    residuals = ezc3d.c3d(str(tmp_path / "pose.c3d"))["data"]["meta_points"]["residuals"][0].T
    assert np.flatnonzero((residuals == -1).all(1)).tolist() == [*range(6, 15)]
    write_trc(tmp_path / "pose.trc", exported)
    row = (tmp_path / "pose.trc").read_text().splitlines()[16].split("\t")
    assert row[0] == "12" and row[2:] == ["NaN"] * 42


def test_c3d_is_resampled_to_uniform_times(tmp_path, exported, standing):
    """Here the man rises evenly in time, but the camera films the last frames more slowly."""
    time = np.array([0, 0.1, 0.2, 0.3, 0.6, 1.0])
    wrist = METRO_14.index["r_wrist"]
    exported.joints_camera[:] = exported.joints_camera[0] - time[:, None, None] * [0, 1, 0]
    slow = changed(exported, header=dataclasses.replace(HEADER, time=time))
    write_c3d(tmp_path / "pose.c3d", slow)
    content = ezc3d.c3d(str(tmp_path / "pose.c3d"))
    height = content["data"]["points"][1, wrist] / 1000
    assert content["parameters"]["POINT"]["RATE"]["value"][0] == pytest.approx(25)
    np.testing.assert_allclose(height - height[0], np.linspace(0, 1, 26), atol=1e-4)


@pytest.mark.parametrize(
    ("write", "missing_joints", "named"),
    [
        (write_trc, slice(None), "r_hip, l_hip, r_ankle, l_ankle"),
        (write_c3d, [5, 6], "l_ankle"),
        (write_bvh, [5, 6], "l_ankle, r_wrist"),
    ],
)
def test_missing_joints_that_a_format_needs_are_named(
    tmp_path, exported, write, missing_joints, named
):
    exported.joints_camera[:, missing_joints] = np.nan
    with pytest.raises(InputError, match=rf"pose\.x: [^_]*\b{named}\b[^_]*pose\.csv"):
        write(tmp_path / "pose.x", exported)


def test_trc_positions_match_their_timestamps(tmp_path, exported):
    """The man rises by 1 m/s, and the second frame is late."""
    time = HEADER.time + np.array([0, 0.013, 0, 0, 0, 0])
    wrist = METRO_14.index["r_wrist"]
    exported.joints_camera[:] = exported.joints_camera[0] - time[:, None, None] * [0, 1, 0]
    uneven = changed(exported, header=dataclasses.replace(HEADER, time=time))
    write_trc(tmp_path / "pose.trc", uneven)
    table = pd.read_csv(tmp_path / "pose.trc", sep="\t", skiprows=6, header=None)
    np.testing.assert_allclose(np.diff(table[3 + 3 * wrist]), np.diff(table[1]), atol=1e-5)


def test_each_format_keeps_the_doubts(exported, tmp_path):
    long = Doubt("flow", "Gr\u00fc\u00dfe " + "very " * 70 + "odd")
    exported.doubts = (Doubt("reflection", "in a\nmirror"), long)
    expected = f"reflection: in a mirror\nflow: {long.message}"
    for suffix in "trc", "bvh", "c3d", "glb":
        exported.save(tmp_path / f"a.{suffix}")
    texts = {path.name: path.read_text("utf-8") for path in tmp_path.glob("*.txt")}
    assert texts == dict.fromkeys(["a.trc.doubts.txt", "a.bvh.doubts.txt"], f"{expected}\n")
    assert pygltflib.GLTF2().load(tmp_path / "a.glb").nodes[0].extras == {"doubts": expected}
    lines = ezc3d.c3d(str(tmp_path / "a.c3d"))["parameters"]["FLOWPOSE"]["DOUBTS"]["value"]
    assert " ".join(lines).split() == expected.encode("ascii", "backslashreplace").decode().split()
    exported.doubts = ()
    exported.save(tmp_path / "a.trc")
    assert [path.name for path in tmp_path.glob("*.txt")] == ["a.bvh.doubts.txt"]
