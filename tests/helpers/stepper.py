"""A person who steps from footprint to footprint, so that all steps are known exactly."""

import numpy as np

from flowpose.geometry.skeletons import WITH_FEET

BONE_M = 0.43
# From the ankle, m: forward, up and right.
FOOT = {"ankle": (0, 0, 0), "heel": (-0.05, -0.07, 0), "toe": (0.17, -0.07, 0)}
# From the middle of the hips, for the right side.
UPPER_BODY = {"shoulder": (0, 0.5, 0.18), "elbow": (0, 0.2, 0.2), "wrist": (0.1, -0.05, 0.2)}
MIRROR = np.array([[1, 1, 1], [1, 1, -1]])


def stepping(
    lengths=(0.5, 0.5), times=(0.6, 0.6), *, n=8, lift=0.07, hips=0.78, way=(1, 0, 0), fps=30
):
    """WITH_FEET in m with y up, and the times, of somebody who faces +x and starts from standing.

    Args:
        lengths, times: those of the right and the left steps, m and s. The right foot begins.
        n: the number of steps. Each swing takes the last 3/4 of its step time.
        lift: by how much a swinging foot is raised, m.
        hips: their height above the ankles, m.
        way: the direction of travel. On stairs, it points up or down.
    """
    durations = np.resize(times, n)
    strikes = 0.3 + np.cumsum(durations)
    time = np.arange(round((strikes[-1] + 0.5) * fps)) / fps
    strides = np.diff(np.cumsum(np.resize(lengths, n)), prepend=0)
    strides[1:] += np.resize(lengths, n - 1)
    phase = np.clip(1 + (time[:, None] - strikes) / (0.75 * durations), 0, 1)
    moves = (strides * np.sin(np.pi * phase / 2) ** 2)[..., None] * np.array(way, float)
    moves[..., 1] += lift * np.sin(np.pi * phase) ** 2
    ankles = moves.reshape(len(time), -1, 2, 3).sum(1) + MIRROR * [0, 0.08, 0.1]

    kernel = np.ones(round(np.mean(times) * fps) | 1)
    padded = np.pad(ankles.mean(1), ((len(kernel) // 2,) * 2, (0, 0)), "edge")
    root = np.apply_along_axis(np.convolve, 0, padded, kernel / len(kernel), "valid") + [0, hips, 0]
    pairs = {name: ankles + offset for name, offset in FOOT.items()}
    pairs |= {name: root[:, None] + MIRROR * offset for name, offset in UPPER_BODY.items()}
    pairs["hip"] = root[:, None] + MIRROR * [0, 0, 0.1]
    leg = ankles - pairs["hip"]
    length = np.linalg.norm(leg, axis=-1, keepdims=True)
    bulge = np.sqrt(np.maximum(BONE_M**2 - length**2 / 4, 0))
    pairs["knee"] = pairs["hip"] + leg / 2 + bulge * np.cross([0, 0, 1], leg / length)
    joints = {f"{s}_{name}": pair[:, i] for name, pair in pairs.items() for i, s in enumerate("rl")}
    joints |= {"neck": root + [0, 0.5, 0], "head": root + [0, 0.7, 0]}
    return np.stack([joints[name] for name in WITH_FEET.joints], axis=1), time


def on_treadmill(joints, time):
    """The same motion on a belt that keeps the hips near the origin."""
    slope, start = np.polyfit(time, joints[:, 2:4].mean(1), 1)
    return joints - (start + time[:, None, None] * slope) * [1, 0, 1]
