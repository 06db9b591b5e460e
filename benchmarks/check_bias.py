"""Measure the pose's systematic errors, against optical markers: `make results-bias`.

    python -m benchmarks.check_bias DOWNLOADS [--write]

DOWNLOADS has the two clips of `check_toes`. flowpose runs with the defaults of its command, so
without the person's height. `--write` also puts the table into docs/reference/limits.md.
"""

import argparse
from pathlib import Path

import numpy as np
from jaxtyping import Float

import flowpose
from benchmarks.check_toes import BODIES, CLIPS, read_opencap
from flowpose.geometry.joint_angles import joint_angles
from flowpose.geometry.skeletons import KNEES, WITH_FEET
from flowpose.geometry.vectors import norm
from tools.pages import make_table, write_results

_BODIES = BODIES | {"r_heel": "calcn_r", "l_heel": "calcn_l"}
_HIPS, _ANKLES = list(WITH_FEET.sides("hip")), list(WITH_FEET.sides("ankle"))
_STRAIGHT_DEG = 10

_Joints = Float[np.ndarray, "T 18 3"]  # the joints of `WITH_FEET`, in metres


def measure_bias(joints: _Joints, truth: _Joints) -> dict[str, float]:
    """Subtract the markers' values from those of an estimate, as a mean over both legs.

    Args:
        joints: The estimated joints in metres, in any place and facing any way.
        truth: The same joints from the markers. Only those of the legs and feet are needed.

    Returns:
        The signed errors by the headings of their columns. docs/reference/limits.md defines them.
    """
    flexion, true_flexion = (joint_angles(points)["flexion"] for points in (joints, truth))
    error = flexion - true_flexion
    knees, true_knees = flexion[:, KNEES], true_flexion[:, KNEES]
    return {
        "straight knee (degrees)": error[:, KNEES][true_knees < _STRAIGHT_DEG].mean(),
        "peak of the knee (degrees)": (knees.max(0) - true_knees.max(0)).mean(),
        "range of the knee (degrees)": (np.ptp(knees, axis=0) - np.ptp(true_knees, axis=0)).mean(),
        "dorsiflexion of the ankle (degrees)": error[:, _ANKLES].mean(),
        "length of the legs (%)": 100 * (_measure_legs(joints) / _measure_legs(truth) - 1),
    }


def _measure_legs(joints: _Joints) -> float:
    thighs, shanks = (norm(joints[:, KNEES] - joints[:, ends]) for ends in (_HIPS, _ANKLES))
    return float((thighs + shanks).mean())


def _measure_clip(downloads: Path, clip: str) -> dict[str, float]:
    person = flowpose.video_poses(downloads / f"{clip}_video/video.mp4", cuts=[])[1]
    markers = downloads / f"{clip}_joints/sample_mocap.json"
    truth = np.full(person.joints_world.shape, np.nan)
    truth[:, [WITH_FEET.index[name] for name in _BODIES]] = read_opencap(
        markers, person.time, _BODIES.values()
    )
    return measure_bias(person.joints_world, truth)


def main() -> None:
    """Print the systematic errors of each clip, and optionally write them into the docs."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("downloads", type=Path)
    parser.add_argument("--write", action="store_true", help="put the table into the docs")
    args = parser.parse_args()
    errors = {clip: _measure_clip(args.downloads, clip) for clip in CLIPS}
    rows = ([clip, *(f"{value:+z.0f}" for value in row.values())] for clip, row in errors.items())
    print(text := make_table(["flowpose minus the markers", *errors[CLIPS[0]]], rows))
    if args.write:
        write_results("make results-bias", "errors", text)


if __name__ == "__main__":
    main()
