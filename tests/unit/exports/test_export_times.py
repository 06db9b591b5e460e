"""TRC, C3D, MOT and BVH agree in time, also if the pose begins late and skips frames."""

import json
import subprocess
import sys
import warnings
from dataclasses import replace

import c3d
import ezc3d
import numpy as np
import pytest
from puppet import changed, filmed, squats

from flowpose.errors import InputError

FPS = 60
# The tool that scales a model has a reader of its own, `MarkerData`.
READ_WITH_OPENSIM = """
import json, opensim
markers = opensim.TimeSeriesTableVec3("pose.trc")
height = markers.flatten().getDependentColumn("r_hip_2").to_numpy().tolist()
start = opensim.MarkerData("pose.trc").getStartFrameTime()
print(json.dumps([markers.getIndependentColumn(), height, start]))
"""


def film_squat(first, start_s=None):
    """A squat of 2 s in every second frame from `first` on. It is deepest after 1 s.

    With `start_s`, the camera had another rate before that frame.
    """
    pose = filmed(*squats(1, fps=FPS // 2))
    index = first + 2 * pose.header.index
    time = pose.header.time + (start_s or first / FPS)
    return changed(pose, header=replace(pose.header, index=index, time=time))


def find_lowest(time, height):
    """When a height is lowest, also between frames, s."""
    around = slice(np.argmin(height) - 1, np.argmin(height) + 2)
    a, b, _ = np.polyfit(time[around] - time[0], height[around], 2)
    return time[0] - b / (2 * a)


def read_with_ezc3d(path, joint):
    content = ezc3d.c3d(str(path))
    header, height = content["header"]["points"], content["data"]["points"][1, joint]
    return (header["first_frame"] + np.arange(len(height))) / header["frame_rate"], height


def read_with_c3d(path, joint):
    with path.open("rb") as stream, warnings.catch_warnings(action="ignore"):
        reader = c3d.Reader(stream)
        rows = [(number, points[joint, 1]) for number, points, _ in reader.read_frames()]
    numbers, height = np.transpose(rows)
    return (numbers - 1) / reader.point_rate, height


# The second ends with the last frame that C3D can count.
@pytest.mark.slow
@pytest.mark.parametrize(("first", "start_s"), [(150, None), (65413, None), (150, 4.007)])
def test_markers_are_lowest_at_the_true_time(tmp_path, first, start_s):
    pose = film_squat(first, start_s)
    for name in ("pose.trc", "pose.c3d"):
        pose.save(tmp_path / name)
    hip = pose.joints.index("r_hip")
    table = np.loadtxt(tmp_path / "pose.trc", skiprows=6)
    for time, height in (
        (table[:, 1], table[:, 3 + 3 * hip]),
        ((table[:, 0] - 1) / FPS, table[:, 3 + 3 * hip]),
        read_with_ezc3d(tmp_path / "pose.c3d", hip),
        read_with_c3d(tmp_path / "pose.c3d", hip),
    ):
        np.testing.assert_allclose(time, table[:, 1], atol=1e-5)
        assert find_lowest(time, height) == pytest.approx(pose.header.time[0] + 1, abs=0.001)


@pytest.mark.release
def test_opensim_reads_the_times_of_c3d_in_trc(tmp_path):
    pose = film_squat(150, 4.007)
    for name in ("pose.trc", "pose.c3d", "pose.bvh"):
        pose.save(tmp_path / name)
    time, _ = read_with_ezc3d(tmp_path / "pose.c3d", 0)
    # OpenSim has no build for our Python.
    uv = [sys.executable, "-m", "uv", "run", "--no-project", "--python=3.13", "--with=opensim~=4.6"]
    printed = subprocess.check_output([*uv, "python", "-c", READ_WITH_OPENSIM], cwd=tmp_path)
    trc_time, height, start = json.loads(printed.splitlines()[-1])
    np.testing.assert_allclose(trc_time, time, atol=1e-5)
    assert find_lowest(time, np.array(height)) == pytest.approx(5.007, abs=0.005)
    assert start == time[0]

    # BVH has the same frames, without a start time.
    rows = (tmp_path / "pose.bvh").read_text().partition("Frame Time:")[2].splitlines()
    assert float(rows[0]) == pytest.approx(1 / FPS)
    assert find_lowest(time, np.loadtxt(rows[1:])[:, 1]) == pytest.approx(5.007, abs=0.001)


def test_c3d_is_refused_where_it_cannot_count_the_frames(tmp_path):
    with pytest.raises(InputError, match=r"pose\.c3d: \D*65535\b.*pose\.trc.* 1092 s"):
        film_squat(65414).save(tmp_path / "pose.c3d")
