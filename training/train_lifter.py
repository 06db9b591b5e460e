"""Train the network of flowpose.pose.lifting on motion capture: see docs/lifter.md.

`python training/train_lifter.py` writes the weights where the workflow reads them.
"""

import argparse
import os
import sys
import time
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from itertools import pairwise
from pathlib import Path

# One thread makes the examples, another one trains. More threads are slower for a small network.
os.environ["OPENBLAS_NUM_THREADS"] = "1"

import numpy as np
import torch
from torch import Tensor, nn

ROOT = Path(__file__).parents[1]
sys.path.insert(0, str(ROOT / "workflow" / "scripts"))

from flowpose._utils.devices import resolve_precision  # noqa: E402
from flowpose.datasets.h36m_labels import H36M_32, read_motions  # noqa: E402
from flowpose.geometry.interpolation import resample_linear  # noqa: E402
from flowpose.geometry.skeletons import METRO_14, convert_joints  # noqa: E402
from flowpose.pose.lifting import (  # noqa: E402
    AVERAGE_SIZE_M,
    MIRROR,
    MOMENTS_S,
    WEIGHTS_FILE,
    body_size,
    features,
    in_pointing_camera,
)

# This person's clips are for the tests alone.
HELD_BACK = "07"
BATCH, WIDTH, N_BLOCKS, RATE = 512, 512, 2, 2e-3
CLIP_RATE, HUMAN36M_RATE = 30, 50
# With bfloat16, the training is faster.
FAST = resolve_precision(torch.device("cpu"), "auto") == "fast"
N_MOMENTS, NOW = len(MOMENTS_S), int(np.argmin(np.abs(MOMENTS_S)))
# From the trunk outward.
LEGS, ARMS = ((2, 1, 0), (3, 4, 5)), ((8, 7, 6), (9, 10, 11))
# Mean lengths of shank, thigh, hips, trunk, shoulders, upper arm and forearm in legs. They are near
# the true bodies in docs/lifter.md. The skeletons of the clips have short forearms and trunks.
PROPORTIONS = np.array([0.5, 0.5, 0.24, 0.62, 0.46, 0.345, 0.32], np.float32)
LEG_M = 0.86


def cmu_clips(*, held_back: bool) -> "Clips":
    """The clips of the person who is held back, or those of all others."""
    with np.load(ROOT / "resources" / "mocap" / "cmu.npz") as file:
        names = [name for name in file.files if name.startswith(HELD_BACK) == held_back]
        return Clips([file[name].astype(np.float32) / 1000 for name in names])


def human36m_clips(path: Path, *, held_back: bool) -> "Clips":
    """The actions in data_3d_h36m.npz of the subjects for testing, or of those for training."""
    clips = []
    for subject in ("S9", "S11") if held_back else ("S1", "S5", "S6", "S7", "S8"):
        for joints in read_motions(path, subject):
            x, y, z = np.moveaxis(convert_joints(joints, H36M_32, METRO_14)[:, :12], -1, 0)
            times = np.arange(len(joints)) / HUMAN36M_RATE
            wanted = np.arange(0, times[-1], 1 / CLIP_RATE)
            clips.append(
                resample_linear(np.stack([x, z, -y], -1).astype(np.float32), times, wanted)
            )
    return Clips(clips)


class Clips:
    """Motion capture of some people; joints in m, y up."""

    def __init__(self, clips: list[np.ndarray]) -> None:
        self.joints = np.concatenate(clips)
        self.n_frames = np.array([len(clip) for clip in clips])
        self.start = np.cumsum(self.n_frames) - self.n_frames
        self.lengths = np.stack([lengths(clip) for clip in clips])
        # Long clips repeat themselves.
        weight = np.minimum(self.n_frames, 15 * CLIP_RATE)
        self.weight = weight / weight.sum()

    def draw(self, rng: np.random.Generator, moments: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
        """Joints (n, moments, 12, 3) at any speed, and the lengths of these bodies.

        Args:
            moments: (n, moments) s.
        """
        n = len(moments)
        clip = rng.choice(len(self.n_frames), n, p=self.weight)
        last = self.n_frames[clip] - 1
        pace = CLIP_RATE * rng.uniform(0.7, 1.4, n)
        # Some people move very slowly, or hold a pose.
        pace *= np.where(rng.random(n) < 0.2, rng.random(n) ** 2, 1)
        margin = np.minimum(MOMENTS_S[-2] * pace, last / 2)
        now = margin + rng.random(n) * (last - 2 * margin)
        frame = np.clip(now[:, None] + pace[:, None] * moments, 0, last[:, None] - 1e-3)
        before = frame.astype(int)
        part = (frame - before).astype(np.float32)[..., None, None]
        before += self.start[clip][:, None]
        joints = (1 - part) * self.joints[before] + part * self.joints[before + 1]
        return joints, self.lengths[clip]


def lengths(joints: np.ndarray) -> np.ndarray:
    """The lengths that PROPORTIONS names, m."""

    def length(*bones: tuple[int, int]) -> float:
        return np.mean([np.linalg.norm(joints[:, a] - joints[:, b], axis=-1) for a, b in bones])

    trunk = np.linalg.norm(joints[:, [2, 3]].mean(1) - joints[:, [8, 9]].mean(1), axis=-1)
    return np.array(
        [
            length((0, 1), (5, 4)),
            length((1, 2), (4, 3)),
            length((2, 3)),
            np.median(trunk),
            length((8, 9)),
            length((8, 7), (9, 10)),
            length((7, 6), (10, 11)),
        ],
        np.float32,
    )


def normal(rng: np.random.Generator, *shape: int) -> np.ndarray:
    """Normally distributed numbers."""
    return rng.standard_normal(shape, np.float32)


def rotations(vectors: np.ndarray) -> np.ndarray:
    """Rotation vectors (..., 3) as matrices (..., 3, 3)."""
    angle = np.linalg.norm(vectors, axis=-1, keepdims=True) + 1e-9
    x, y, z = np.moveaxis(vectors / angle, -1, 0)
    zero, angle = np.zeros_like(x), angle[..., None]
    rows = [zero, -z, y], [z, zero, -x], [-y, x, zero]
    cross = np.stack([np.stack(row, -1) for row in rows], -2)
    turned = np.eye(3) + np.sin(angle) * cross + (1 - np.cos(angle)) * cross @ cross
    return turned.astype(np.float32)


def trunk_axes(joints: np.ndarray) -> np.ndarray:
    """The trunk's axes (..., 3, 3): left, up, front."""
    up = joints[..., [8, 9], :].mean(-2) - joints[..., [2, 3], :].mean(-2)
    up /= np.linalg.norm(up, axis=-1, keepdims=True) + 1e-6
    left = joints[..., 3, :] - joints[..., 2, :] + joints[..., 9, :] - joints[..., 8, :]
    left -= (left * up).sum(-1, keepdims=True) * up
    left /= np.linalg.norm(left, axis=-1, keepdims=True) + 1e-6
    return np.stack([left, up, np.cross(left, up)], -2)


def video_moments(rng: np.random.Generator, n: int) -> np.ndarray:
    """The moments (n, moments) that the network sees, s. Some are near the ends of a video."""
    before, after = np.where(rng.random((2, n, 1)) < 0.2, rng.uniform(0, 0.8, (2, n, 1)), 1)
    return np.clip(MOMENTS_S, -before, after).astype(np.float32)


def straightened(thigh: np.ndarray, shank: np.ndarray, by: np.ndarray) -> list[np.ndarray]:
    """Thigh and shank (..., 3) of a knee that is less bent: by up to `by` if it is nearly straight.

    In the clips, the knees of people who stand are bent by about 20 degrees, real ones by about 5.
    """
    sizes = [np.linalg.norm(bone, axis=-1, keepdims=True) for bone in (thigh, shank)]
    along, out = ((thigh / sizes[0] + sign * shank / sizes[1]) / 2 for sign in (1, -1))
    old = np.arcsin(np.clip(np.linalg.norm(out, axis=-1, keepdims=True), 1e-4, 0.999))
    new = np.maximum(old - by / 2 * np.maximum(np.cos(2 * old), 0), old / 8)
    along, out = along * np.cos(new) / np.cos(old), out * np.sin(new) / np.sin(old)
    return [sizes[0] * (along + out), sizes[1] * (along - out)]


def exercising(rng: np.random.Generator, joints: np.ndarray, moments: np.ndarray) -> np.ndarray:
    """The same people, but they squat, sit, lunge, bow or lift a leg, which few clips show.

    Legs and trunk move between standing and a random posture. The arms move as before.
    """
    n = len(joints)
    phase = rng.uniform(0, 2 * np.pi, (n, 1)) + rng.uniform(0, 4, (n, 1)) * moments

    def deep(shift: np.ndarray | float = 0.0) -> np.ndarray:
        return np.clip(0.55 + 0.7 * np.cos(phase + shift), 0, 1)

    def limb(forward: np.ndarray, outward: np.ndarray) -> np.ndarray:
        flat = np.cos(outward)
        return np.stack([np.sin(outward), -flat * np.cos(forward), flat * np.sin(forward)], -1)

    hips = joints[:, :, [2, 3]].mean(2, keepdims=True)
    old = (joints - hips) @ np.swapaxes(trunk_axes(joints), -1, -2)
    lean = 0.06 * normal(rng, n, 1) + rng.uniform(-0.15, 1, (n, 1)) * deep(0.6 * normal(rng, n, 1))
    new = old @ np.swapaxes(rotations(lean[..., None] * [1, 0, 0]), -1, -2)
    # Radians: how far thigh and shank point forward, and outward.
    both = rng.uniform([0.7, -0.7, -0.05, -0.15], [1.9, 0.2, 0.45, 0.15], (n, 1, 4))
    apart, alone = rng.uniform(-0.03, 0.17, (n, 1)), rng.random((n, 1, 1)) < 0.3
    for (hip, knee, ankle), side in zip(LEGS, (-1, 1), strict=True):
        own = rng.uniform([-0.4, -1.7, -0.1, -0.2], [1.6, 0.4, 0.5, 0.3], (n, 1, 4))
        own *= rng.random((n, 1, 1)) < 0.7
        angles = np.where(alone, own, both) * deep()[..., None] + 0.05 * normal(rng, n, 1, 4)
        thigh, shank, thigh_out, shank_out = np.moveaxis(angles, -1, 0)
        shank = np.clip(shank - 0.08, thigh - 2.4, thigh)
        for start, end, way in (
            (hip, knee, limb(thigh, side * (apart + thigh_out))),
            (knee, ankle, limb(shank, side * (apart + shank_out))),
        ):
            length = np.linalg.norm(old[:, :, end] - old[:, :, start], axis=-1, keepdims=True)
            new[:, :, end] = new[:, :, start] + length * way
    return new - new[:, :, [0, 5]].mean(2, keepdims=True)


def people(rng: np.random.Generator, clips: Clips, moments: np.ndarray) -> np.ndarray:
    """Joints (n, moments, 12, 3) of people with other bodies and postures.

    Half of them move their arms as somebody else does. Trunk and limbs are turned a little, by the
    same angles at all moments.
    """
    n = len(moments)
    old, old_lengths = clips.draw(rng, moments)
    new_lengths = LEG_M * PROPORTIONS * np.exp(0.06 * normal(rng, n, 7))
    shank, thigh, hips, trunk, shoulders, upper_arm, forearm = (new_lengths / old_lengths).T[
        ..., None, None
    ]
    arms = old[:, :, [7, 6, 10, 11]] - old[:, :, [8, 7, 9, 10]]
    some = n // 2
    other, other_lengths = clips.draw(rng, moments[:some])
    others = other[:, :, [7, 6, 10, 11]] - other[:, :, [8, 7, 9, 10]]
    turn = np.swapaxes(trunk_axes(old[:some]), -1, -2) @ trunk_axes(other)
    longer = (old_lengths[:some] / other_lengths)[:, None, [5, 6, 5, 6], None]
    arms[:some] = others @ np.swapaxes(turn, -1, -2) * longer

    def turned(vectors: np.ndarray, turns: np.ndarray) -> np.ndarray:
        return vectors @ np.swapaxes(turns, -1, -2)

    joints = np.empty_like(old)
    bend = rotations(0.1 * normal(rng, n, 3))
    pelvis, chest = old[:, :, [2, 3]].mean(2), old[:, :, [8, 9]].mean(2)
    half = (old[:, :, 3] - old[:, :, 2]) / 2 * hips
    joints[:, :, 2], joints[:, :, 3] = pelvis - half, pelvis + half
    chest = pelvis + turned((chest - pelvis) * trunk, bend)
    half = turned((old[:, :, 9] - old[:, :, 8]) / 2 * shoulders, bend)
    joints[:, :, 8], joints[:, :, 9] = chest - half, chest + half
    straighter = rng.uniform(0.05, 0.35, (n, 1, 1)).astype(np.float32)
    for root, middle, end in LEGS:
        turn = rotations(0.08 * normal(rng, n, 3))
        upper, lower = old[:, :, middle] - old[:, :, root], old[:, :, end] - old[:, :, middle]
        upper, lower = straightened(upper, lower, straighter)
        joints[:, :, middle] = joints[:, :, root] + turned(upper * thigh, turn)
        joints[:, :, end] = joints[:, :, middle] + turned(lower * shank, turn)
    for i, (root, middle, end) in enumerate(ARMS):
        turn = rotations(0.22 * normal(rng, n, 3)) @ bend
        upper, lower = arms[:, :, 2 * i], arms[:, :, 2 * i + 1]
        joints[:, :, middle] = joints[:, :, root] + turned(upper * upper_arm, turn)
        turn = rotations(0.2 * normal(rng, n, 3)) @ turn
        joints[:, :, end] = joints[:, :, middle] + turned(lower * forearm, turn)
    joints[::4] = exercising(rng, joints[::4], moments[::4])
    flip = rng.random(n) < 0.5
    joints[flip] = joints[flip][:, :, MIRROR] * np.array([-1, 1, 1], np.float32)
    return joints


def cameras(rng: np.random.Generator, n: int) -> np.ndarray:
    """Rotations (n, 3, 3) into cameras on all sides; most of them look a little down."""
    usual = 0.12 + 0.15 * normal(rng, n)
    pitch = np.where(rng.random(n) < 0.7, usual, rng.uniform(-0.3, 0.6, n))
    yaw, roll, zero = rng.uniform(-np.pi, np.pi, n), 0.08 * normal(rng, n), np.zeros(n)
    # To the camera, people who lie or stand on their hands look like this.
    roll = np.where(rng.random(n) < 0.06, rng.uniform(-np.pi, np.pi, n), roll)
    turns = [(zero, zero, roll), (pitch, zero, zero), (zero, yaw, zero)]
    around_z, around_x, around_y = (rotations(np.stack(turn, -1)) for turn in turns)
    # From y up to y down and z forward.
    return np.array([[1], [-1], [-1]], np.float32) * (around_z @ around_x @ around_y)


def confidences(rng: np.random.Generator, n: int) -> np.ndarray:
    """Confidence (n, moments, 12): in some examples, some joints are hidden, or never found."""
    seen = 1 - 0.1 * rng.random((n, N_MOMENTS, 12), np.float32)
    hidden = (rng.random((n, 1, 12)) < 0.25) & (rng.random((n, 1, 1)) < 0.3)
    first = rng.integers(0, N_MOMENTS, (n, 1, 12))
    end = first + rng.integers(1, 2 * N_MOMENTS, (n, 1, 12))
    first[rng.random(first.shape) < 0.5] = 0
    moment = np.arange(N_MOMENTS)[:, None]
    hidden = hidden & (first <= moment) & (moment < end)
    seen = np.where(hidden, rng.random((n, 1, 12), np.float32), seen)
    lacking = (rng.random((n, 1, 12)) < 0.15) & (rng.random((n, 1, 1)) < 0.1)
    return np.where(lacking, 0, seen).astype(np.float32)


def errors_in_image(rng: np.random.Generator, seen: np.ndarray) -> np.ndarray:
    """Errors (n, moments, 12, 2) of detected joints, m: trembling, hidden joints, and jumps."""
    n = len(seen)
    noise = normal(rng, n, N_MOMENTS + 1, 12, 2)
    errors = 0.012 * (0.8 * noise[:, 1:] + 0.6 * noise[:, :-1]) * (7 - 6 * seen[..., None])
    jumps = rng.random(seen.shape) < 0.004
    errors += 0.15 * jumps[..., None] * normal(rng, *errors.shape)
    worst = 1 - seen.min(1, keepdims=True)[..., None]
    return errors + 0.05 * worst * normal(rng, n, 1, 12, 2)


def other_estimate(rng: np.random.Generator, joints: np.ndarray) -> np.ndarray:
    """Depths (n, moments, 12) as another estimator tells them, m; NaN in a quarter of the examples.

    Each bone has an error of its own, so that those of hands and feet are largest. Most of it
    stays the same for a second. Sometimes a limb points toward the camera instead of away from it.
    """
    n = len(joints)
    trend = np.tanh(MOMENTS_S / 0.4)[:, None]
    errors = normal(rng, n, 1, 12) + 0.5 * trend * normal(rng, n, 1, 12)
    errors += 0.25 * normal(rng, n, N_MOMENTS, 12)
    errors *= 0.12 * np.exp(0.5 * normal(rng, n, 1, 1))
    true = joints[..., 2] - joints[..., [2, 3], 2].mean(-1, keepdims=True)
    depths = np.empty_like(true)
    depths[..., 2] = true[..., 2] + 0.3 * errors[..., 2]
    depths[..., 3] = true[..., 3] - 0.3 * errors[..., 2]
    depths[..., 8] = true[..., 8] + 0.6 * errors[..., 3] + 0.35 * errors[..., 8]
    depths[..., 9] = true[..., 9] + 0.6 * errors[..., 3] - 0.35 * errors[..., 8]
    for limb in LEGS + ARMS:
        sign = np.where(rng.random((n, 1)) < 0.04, -1, 1)
        for start, end in pairwise(limb):
            bone = sign * (true[..., end] - true[..., start])
            depths[..., end] = depths[..., start] + bone + 0.6 * errors[..., end]
    depths += 0.1 * normal(rng, n, 1, 1) * joints[..., 1]
    depths *= np.exp(0.1 * normal(rng, n, 1, 1))
    return np.where(rng.random((n, 1, 1)) < 0.25, np.nan, depths)


def exchanged_sides(rng: np.random.Generator, n: int) -> np.ndarray:
    """Moments (n, moments) at which a detector confuses left and right: some, in a few examples."""
    first = rng.integers(0, N_MOMENTS, (n, 1))
    end = first + rng.integers(1, N_MOMENTS, (n, 1))
    moment = np.arange(N_MOMENTS)
    return (first <= moment) & (moment < end) & (rng.random((n, 1)) < 0.06)


def examples(rng: np.random.Generator, clips: Clips, n: int) -> tuple[Tensor, Tensor]:
    """What the network sees of people (n, features), and their poses (n, 12, 3), m."""
    joints = people(rng, clips, video_moments(rng, n))
    # The camera stands still, or it goes with the person.
    follows = (rng.random(n) < 0.25)[:, None, None]
    joints -= np.where(follows, joints.mean(2), joints[:, NOW].mean(1)[:, None])[:, :, None]
    to_camera = np.swapaxes(cameras(rng, n), -1, -2)[:, None]
    away = np.exp(rng.uniform(np.log(2), np.log(9), n)).astype(np.float32)
    # Detectors have each joint a little beside its centre, always on the same side of the body.
    beside = 0.015 * normal(rng, n, 1, 12, 3) @ trunk_axes(joints)
    detected = (joints + beside) @ to_camera
    detected[..., 2] = np.maximum(detected[..., 2] + away[:, None, None], 0.3)
    joints = joints @ to_camera
    seen = confidences(rng, n)
    detected[..., :2] += errors_in_image(rng, seen)
    points, turn = in_pointing_camera(detected / detected[..., 2:], seen)
    joints = joints @ np.swapaxes(turn, -1, -2)
    depths = other_estimate(rng, joints)
    pose = joints[:, NOW] - joints[:, NOW].mean(1, keepdims=True)
    pose *= (AVERAGE_SIZE_M / body_size(pose))[:, None, None]
    # The pose has left and right as the detector has them in this frame.
    exchanged = exchanged_sides(rng, n)
    for values in (points, seen, depths):
        values[exchanged] = values[exchanged][:, MIRROR]
    pose[exchanged[:, NOW]] = pose[exchanged[:, NOW]][:, MIRROR]
    x = features(points, seen, depths)
    return torch.from_numpy(x), torch.from_numpy(pose.astype(np.float32))


class Network(nn.Module):
    """A perceptron with skip connections; `lifting._network` is the same in NumPy."""

    def __init__(self) -> None:
        super().__init__()
        inner = [nn.Linear(WIDTH, WIDTH) for _ in range(2 * N_BLOCKS)]
        first, last = nn.Linear(N_MOMENTS * 12 * 4, WIDTH), nn.Linear(WIDTH, 12 * 4)
        self.layers = nn.ModuleList([first, *inner, last])
        with torch.no_grad():
            for layer in inner[1::2]:
                layer.weight.zero_()
            # Poses have joints some 0.3 m from their middle; the first expected error is 0.08 m.
            last.weight *= 0.3
            last.bias[36:] = -2.5

    def forward(self, x: Tensor) -> tuple[Tensor, Tensor]:
        """Joints (n, 12, 3), m, and the logarithms of their expected errors (n, 12)."""
        first, *inner, last = self.layers
        x = gelu(first(x))
        for one, two in zip(inner[::2], inner[1::2], strict=True):
            x = x + two(gelu(one(normalised(x))))
        x = last(normalised(x))
        return x[:, :36].unflatten(1, (12, 3)), x[:, 36:]


def gelu(x: Tensor) -> Tensor:
    """The activation, in the form that needs no error function."""
    return nn.functional.gelu(x, approximate="tanh")


def normalised(x: Tensor) -> Tensor:
    """Each example with mean 0 and variance 1."""
    return nn.functional.layer_norm(x, x.shape[1:])


def batches(rng: np.random.Generator, clips: Clips, n: int) -> Iterator[tuple[Tensor, Tensor]]:
    """Make examples in one thread while another one trains."""
    with ThreadPoolExecutor(1) as pool:
        coming = pool.submit(examples, rng, clips, BATCH)
        for _ in range(n):
            ready = coming.result()
            coming = pool.submit(examples, rng, clips, BATCH)
            yield ready


def distances(network: Network, x: Tensor, pose: Tensor) -> tuple[Tensor, Tensor]:
    """Distances to the true joints (n, 12), m, and the loss of the expected ones."""
    with torch.autocast("cpu", enabled=FAST):
        joints, log_error = (output.float() for output in network(x))
    distance = (joints - pose).norm(dim=-1)
    # The likelihood in an exponential distribution. It does not move the joints.
    surprise = distance.detach() * torch.exp(-log_error) + log_error
    return distance, surprise.mean()


def train(clips: Clips, held_back: Clips, steps: int, seed: int) -> Network:
    """Train on some clips, and print the error for others."""
    torch.set_num_threads(1)
    torch.manual_seed(seed)
    test = examples(np.random.default_rng(seed + 1), held_back, 2000)
    network = Network()
    solver = torch.optim.AdamW(network.parameters(), betas=(0.9, 0.98), weight_decay=1e-2)
    start = time.monotonic()
    for step, batch in enumerate(batches(np.random.default_rng(seed), clips, steps), 1):
        solver.param_groups[0]["lr"] = RATE * min(step / 200, 1 - (step - 1) / steps)
        distance, surprise = distances(network, *batch)
        solver.zero_grad()
        (10 * distance.mean() + 0.3 * surprise).backward()
        nn.utils.clip_grad_norm_(network.parameters(), 1)
        solver.step()
        if step % 500 == 0 or step == steps:
            with torch.no_grad():
                error = distances(network, *test)[0].mean()
            print(
                f"{step} of {steps} steps, {(time.monotonic() - start) / 60:.1f} min: "
                f"{1000 * distance.mean():.0f} mm, held back {1000 * error:.0f} mm",
                flush=True,
            )
    return network


def save(network: Network, path: Path) -> None:
    """Write the weights and biases of all layers in half precision."""
    arrays = {name: value.half().numpy() for name, value in network.state_dict().items()}
    np.savez_compressed(path, **arrays)


if __name__ == "__main__":
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--steps", type=int, default=50_000)
    parser.add_argument("--seed", type=int, default=0)
    parser.add_argument("--output", type=Path, default=WEIGHTS_FILE)
    parser.add_argument("--human36m", type=Path, help="learn from this data_3d_h36m.npz instead")
    options = parser.parse_args()
    if options.human36m and options.output == WEIGHTS_FILE:
        parser.error("Human3.6M is for research only: name another file with --output")
    read = partial(human36m_clips, options.human36m) if options.human36m else cmu_clips
    save(
        train(read(held_back=False), read(held_back=True), options.steps, options.seed),
        options.output,
    )
