"""Measure how much resting toes slide, against optical markers: `make results-toes`.

    python -m benchmarks.check_toes DOWNLOADS [--write]

DOWNLOADS is the folder to which benchmarks/configs/evidence.yaml has fetched two clips of OpenCap.
Each clip has a video, the joints from the markers, and the joints that WHAM and OpenCap Monocular
found in that video. flowpose runs with the defaults of its command, and the independent library
bvhio reads its BVH file. `--write` also puts the table into docs/explanations/method.md.
"""

import argparse
import json
from collections.abc import Iterable
from pathlib import Path
from tempfile import TemporaryDirectory

import bvhio
import numpy as np
import pandas as pd
from jaxtyping import Float

import flowpose
from flowpose.arrays import Times
from flowpose.exports.trajectories import uniform_times
from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.joint_angles import joint_angles
from flowpose.geometry.skeletons import KNEES, WITH_FEET
from flowpose.geometry.vectors import norm
from tools.pages import make_table, write_results

CLIPS = "walk", "stool"
# The scored joints, each with its body in OpenCap's files and its node in the BVH. The first 12 are
# in the order of `METRO_14`.
_JOINTS = {
    "r_ankle": ("talus_r", "RightFoot"),
    "r_knee": ("tibia_r", "RightLeg"),
    "r_hip": ("femur_r", "RightUpLeg"),
    "l_hip": ("femur_l", "LeftUpLeg"),
    "l_knee": ("tibia_l", "LeftLeg"),
    "l_ankle": ("talus_l", "LeftFoot"),
    "r_wrist": ("hand_r", "RightHand"),
    "r_elbow": ("ulna_r", "RightForeArm"),
    "r_shoulder": ("humerus_r", "RightArm"),
    "l_shoulder": ("humerus_l", "LeftArm"),
    "l_elbow": ("ulna_l", "LeftForeArm"),
    "l_wrist": ("hand_l", "LeftHand"),
    "r_toe": ("toes_r", "RightToeBase"),
    "l_toe": ("toes_l", "LeftToeBase"),
}
BODIES = {joint: body for joint, (body, _) in _JOINTS.items()}
_BODY, _TOES = slice(12), slice(12, 14)
# A toe rests below the first speed, and clearly moves above the second.
_RESTING_M_S, _MOVING_M_S = 0.1, 0.5

_Joints = Float[np.ndarray, "T 14 3"]  # the joints of `_JOINTS`, in metres with y up


def score(joints: _Joints, truth: _Joints, time: Times) -> dict[str, float]:
    """Score the toes, the path and the knees of one clip. docs/explanations/method.md defines the
    columns.

    Args:
        joints: The estimated joints in metres with y up, in any place and facing any way.
        truth: The same joints from the markers.
        time: The time of each frame in seconds, shape (T,).

    Returns:
        The scores by the headings of their columns.
    """
    speed, true_speed = (
        norm(np.diff(points[:, _TOES], axis=0)) / np.diff(time)[:, None]
        for points in (joints, truth)
    )
    rests, moves = true_speed < _RESTING_M_S, true_speed > _MOVING_M_S
    is_held = speed[moves] < _RESTING_M_S
    as_one_frame = (points[:, _BODY].reshape(1, -1, 3) for points in (joints, truth))
    return {
        "sliding (cm/s)": 100 * speed[rests].mean(),
        "held (%)": 100 * is_held.sum() / max(moves.sum(), 1),
        "height spread (mm)": 1000 * joints[1:, _TOES, 1][rests].std(),
        "WA-MPJPE (mm)": flowpose.steps.pa_mpjpe(*as_one_frame).mean(),
        "knees (degrees)": np.abs(_measure_knees(joints) - _measure_knees(truth)).mean(),
    }


def _measure_knees(joints: _Joints) -> Float[np.ndarray, "T 2"]:
    # OpenCap's files have no neck and no head.
    body = np.pad(joints[:, _BODY], ((0, 0), (0, 2), (0, 0)), constant_values=np.nan)
    return joint_angles(body)["flexion"][:, KNEES]


def read_opencap(
    path: Path, time: Times, bodies: Iterable[str] = BODIES.values()
) -> Float[np.ndarray, "T J 3"]:
    """Read the origins of bodies from a JSON file of OpenCap's visualizer, at times in seconds."""
    content = json.loads(path.read_bytes())
    joints = np.stack([content["bodies"][body]["translation"] for body in bodies], 1)
    return resample_linear(joints, np.array(content["time"]), time)


def select_joints(person: flowpose.Person) -> tuple[_Joints, Times]:
    """Return a person's scored joints in the world, and their times."""
    joints = person.joints_world[:, [WITH_FEET.index[name] for name in _JOINTS]]
    return joints.astype(float), person.time


def pass_through_bvh(person: flowpose.Person) -> tuple[_Joints, Times]:
    """Export a person as BVH, and read the joints back. Also return the times of the file."""
    with TemporaryDirectory() as folder:
        person.save(file := Path(folder, "pose.bvh"))
        root = bvhio.readAsHierarchy(str(file))
    nodes, time = {node.Name: node for node, *_ in root.layout()}, uniform_times(person.header)
    joints = np.empty((len(time), len(_JOINTS), 3))
    for t in range(len(time)):
        root.loadPose(t)
        joints[t] = [nodes[node].PositionWorld for _, node in _JOINTS.values()]
    return joints, time


def _score_clip(downloads: Path, clip: str) -> pd.DataFrame:
    """Score all systems in one clip, each in a row."""
    video = downloads / f"{clip}_video/video.mp4"
    person = flowpose.video_poses(video, cuts=[])[1]
    sliding = flowpose.video_poses(video, cuts=[], refinement={"plant_feet": False})[1]
    markers, time = downloads / f"{clip}_joints/sample_mocap.json", person.time
    motions = {
        "flowpose with `plant_feet: false`": select_joints(sliding),
        "flowpose": select_joints(person),
        "its `pose.bvh`": pass_through_bvh(person),
        "WHAM": (read_opencap(downloads / f"{clip}_wham/sample_wham.json", time), time),
        "OpenCap Monocular": (
            read_opencap(downloads / f"{clip}_mono/sample_mono.json", time),
            time,
        ),
        "the markers": (read_opencap(markers, time), time),
    }
    rows = [
        score(joints, read_opencap(markers, times), times) for joints, times in motions.values()
    ]
    return pd.DataFrame(rows, index=list(motions))


def main() -> None:
    """Print the mean scores of the two clips, and optionally write them into the docs."""
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("downloads", type=Path)
    parser.add_argument("--write", action="store_true", help="put the table into the docs")
    args = parser.parse_args()
    means = sum(_score_clip(args.downloads, clip) for clip in CLIPS) / len(CLIPS)
    rows = ([name, *(f"{value:.1f}" for value in row)] for name, row in means.iterrows())
    text = make_table(["", *means.columns], rows)
    print(text)
    if args.write:
        write_results("make results-toes", "feet", text)


if __name__ == "__main__":
    main()
