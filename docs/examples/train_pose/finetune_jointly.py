"""Finetune RAFT and a pose network in turns on one video, without labels
(docs/tutorials/train-pose.md)."""

import argparse
from pathlib import Path

import numpy as np
import torch
from pose_network import PoseNetwork, as_pose_model, crop_person
from scipy.spatial.transform import Rotation
from torch.nn.functional import smooth_l1_loss
from tqdm import trange

import flowpose
from flowpose import steps
from flowpose.losses import PaperEnergy

FLOW = {"iterations": 6}
WINDOW_FRAMES = 4
LEARNING_RATE = 3e-5


def load_clip(video, network, **keys):
    """Make a clip whose pose is the network's. The keypoints and the crop are the tracker's."""
    model = {"model": as_pose_model(network), "skeleton": "metro14", "axes": "crop"}
    model |= {"boxes": True, "only_used_frames": True}
    return flowpose.Clip.from_video(video, estimator={"pose": model, "error_mm": 110}, **keys)


def make_energy_loss(clip, flows, weights=None):
    """The first way: the paper's energy is the network's loss."""
    energy = PaperEnergy(clip, flows, weights)

    def loss(joints, window):
        # A network such as METRO also predicts the camera. Pass that one, so that it learns, too.
        camera = energy.initial_camera[window]
        return sum(energy(joints, camera, window.start).values())

    return loss


def make_target_loss(target):
    """The second way: the network learns given joints in m, shape (T, 14, 3)."""
    target = torch.tensor(target - target[:, 2:4].mean(1, keepdims=True), dtype=torch.float32)
    return lambda joints, window: smooth_l1_loss(joints, target[window].to(joints), beta=0.01)


def refine_as_paper(clip, flows):
    """Return the joints that minimise the paper's energy."""
    return steps.refine_pose_paper(clip, flows).crop_axes.joints_3d


def refine_as_guided(clip, flows):
    """Return the guided method's joints, rotated from the camera's axes into those of the crop."""
    pose = flowpose.refine_pose(clip, flows).in_moving_camera()
    rotations = (Rotation.align_vectors([0, 0, 1], root)[0] for root in pose.root_translation)
    return pose.joints_3d @ Rotation.concatenate(list(rotations)).as_matrix().mT


LOSSES = {
    "energy": make_energy_loss,
    "paper-pose": lambda clip, flows: make_target_loss(refine_as_paper(clip, flows)),
    "guided-pose": lambda clip, flows: make_target_loss(refine_as_guided(clip, flows)),
}


def train_raft(raft, clip, pose, flows, n_steps):
    """Train RAFT toward a pose, and return it with its new flows. None is the pretrained RAFT."""
    keys = {"flow": FLOW, "finetuning": {"max_steps": n_steps}}
    raft = steps.finetune(clip, pose, raft, flows, **keys)
    return raft, np.asarray(steps.estimate_finetuned_flow(clip, raft, flows, **keys))


def train_pose_network(network, clip, loss, n_steps):
    """Train a network in place, on random windows of consecutive frames."""
    device, random = next(network.parameters()).device, np.random.default_rng(0)
    adam = torch.optim.Adam(network.parameters(), LEARNING_RATE)
    schedule = torch.optim.lr_scheduler.LinearLR(adam, 1, 0, n_steps)
    pixels = clip.pose.crop_axes.joints_2d
    low, high = pixels.min(1), pixels.max(1)
    n_frames = min(WINDOW_FRAMES, len(clip.frames))

    def draw_crop(t):
        # The tracker's box also contains the toes. Its jitter is the only augmentation.
        margin = (high[t] - low[t]).max() * random.uniform(0, 0.08, (2, 2))
        return crop_person(
            clip.frames[t], np.concatenate([low[t] - margin[0], high[t] + margin[1]])
        )

    for _ in trange(n_steps, desc="pose network", disable=None, leave=False):
        start = int(random.integers(len(clip.frames) - n_frames + 1))
        crops = torch.stack([draw_crop(start + t) for t in range(n_frames)])
        adam.zero_grad()
        loss(network(crops.to(device)), slice(start, start + n_frames)).backward()
        adam.step()
        schedule.step()


def measure_loss(loss, clip):
    """Return the loss of the network's pose in all frames of a clip."""
    joints = torch.tensor(clip.pose.crop_axes.joints_3d, dtype=torch.float32)
    return float(loss(joints, slice(0, len(joints))))


def main():
    """Run the cycles, and save both networks."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("video", nargs="?", help="default: the demo's video")
    parser.add_argument("--loss", choices=LOSSES, default="guided-pose", help="of the pose network")
    parser.add_argument("--cycles", type=int, default=2)
    parser.add_argument("--steps", type=int, default=100, help="of each network in each cycle")
    parser.add_argument(
        "--end", type=float, help="the time in s at which to stop reading the video"
    )
    parser.add_argument("--out", type=Path, default=Path("results/joint"))
    arguments = parser.parse_args()
    video = arguments.video or steps.fetch_demo_video()
    frames = {"rate": 10, "end": arguments.end, "max_side": 256}

    network, raft = PoseNetwork(), None  # METRO, or your own network, goes here.
    clip = load_clip(video, network, frames=frames)
    pose, flows = clip.pose, steps.estimate_flow(clip, flow=FLOW)
    for cycle in range(1, arguments.cycles + 1):
        raft, flows = train_raft(raft, clip, pose, flows, arguments.steps)
        loss = LOSSES[arguments.loss](clip, flows)
        before = measure_loss(loss, clip)
        train_pose_network(network, clip, loss, arguments.steps)
        clip = load_clip(video, network, frames=frames)
        after = measure_loss(loss, clip)
        print(f"cycle {cycle}: the pose network's loss went from {before:.4g} to {after:.4g}")
        pose = steps.refine_pose_paper(clip, flows)

    arguments.out.mkdir(parents=True, exist_ok=True)
    torch.save(network.state_dict(), arguments.out / "pose_network.pt")
    torch.save(raft.state_dict(), arguments.out / "raft.pt")
    print(f"Saved pose_network.pt and raft.pt in {arguments.out}.")


if __name__ == "__main__":
    main()
