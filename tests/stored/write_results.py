"""Let a commit of flowpose write its tiny results. README.md has the command."""

import os
import shutil
import sys
from pathlib import Path

import cv2
import numpy as np
import torch
from fake_mediapipe import BODY, FakeMediaPipe
from one_convolution import OneConvolution
from toy import new_project, use_spots
from video_files import write_video

import flowpose
from flowpose.api import clip
from flowpose.paper.training.checkpoints import Checkpoint, CheckpointFile

INPUTS = Path(__file__).resolve().parent / "inputs"
N_FRAMES, WIDTH, HEIGHT = 4, 128, 144
NETWORK = """import torch


class Network(torch.nn.Conv2d):
    def forward(self, images, next_images):
        return super().forward(torch.cat([images, next_images], dim=1))


def build():
    torch.manual_seed(0)
    return Network(6, 2, 1)
"""
STUDY = {
    "dataset": "toy",
    "device": "cpu",
    "frames": {"first": 0, "step": 1, "max_side": 32},
    "crop": None,
    "follow": None,
    "sequences": {
        "spot": {
            "video": "inputs/clips/spot.mkv",
            "truth": {"format": "npz", "file": "inputs/truth.npz"},
            "true_flow": {"format": "files", "folder": "inputs/flow"},
        }
    },
    "flows": {"toy": {"model": "inputs/network.py:build"}},
    "finetunings": {"fast": {"epochs": 1}},
    "refinements": {"paper": {"steps": 5}},
    "methods": [{"algorithm": "paper", "flow": "toy", "cycles": 1}],
}
SETTINGS = {
    "exports": ["flo", "denseflow"],
    "flow": {"model": "network.py:build"},
    "heights": [1.7],
}


def write_inputs():
    """Write a video of a spot that moves by 2 px in each frame, its labels, and a network."""
    (INPUTS / "clips").mkdir(parents=True)
    images = np.zeros((N_FRAMES, HEIGHT, WIDTH, 3), np.uint8)
    for t, image in enumerate(images):
        image[62:74, 56 + 2 * t : 68 + 2 * t] = 255
    write_video(INPUTS / "clips/spot.mkv", images, "ffv1", fps=30)
    names = ["l_shoulder", "r_shoulder", "l_elbow", "r_elbow", "l_wrist", "r_wrist"]
    names += ["l_hip", "r_hip", "l_knee", "r_knee", "l_ankle", "r_ankle"]
    body = np.array([BODY[[*range(11, 17), *range(23, 29)]]] * N_FRAMES)
    pixels = 60 * body[..., :2] + [[[61.5 + 2 * t, 67.5]] for t in range(N_FRAMES)]
    np.savez(INPUTS / "truth.npz", joints=names, joints_2d=pixels, joints_3d=body + [0, 0, 3])
    (INPUTS / "network.py").write_text(NETWORK)
    (INPUTS / "mediapipe.txt").write_text("This file stands in for MediaPipe's weights.\n")


def write_study(out):
    project = new_project(Path("study").resolve(), STUDY)
    use_spots(project)
    shutil.copytree(INPUTS, project.folder / "inputs")
    (project.folder / "inputs/flow").mkdir()
    for t in range(N_FRAMES - 1):
        flow = np.full((HEIGHT, WIDTH, 2), [2, 0], np.float32)
        cv2.writeOpticalFlow(str(project.folder / f"inputs/flow/{t}.flo"), flow)
    run = project.snakemake()
    assert run.ok, run.text
    results = project.folder / "results"
    for pattern in "toy/**/*.h5", "toy/**/*.pt":
        for file in results.glob(pattern):
            copy = out / "study" / file.relative_to(results / "toy/spot")
            copy.parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(file, copy)
    for file in results.glob("checkpoints/*/[!.]*"):
        shutil.copy(file, out / f"study/finished{file.suffix}")


def write_unfinished_checkpoint(path):
    model = OneConvolution()
    optimizer = torch.optim.Adam(model.parameters())
    (loss := model(torch.ones(1, 3, 2, 2), torch.ones(1, 3, 2, 2)).sum()).backward()
    optimizer.step()
    checkpoint = Checkpoint(model.state_dict(), [loss.item()], optimizer.state_dict())
    CheckpointFile(path, {"device": "cpu", "precision": "float32"}).write(checkpoint)


def write_data_set(out):
    shutil.copytree(INPUTS, "command")
    os.chdir("command")
    flowpose.steps.extract_videos({"spot": "clips/spot.mkv"}, "results", SETTINGS)
    shutil.copytree("results", out / "command", ignore=shutil.ignore_patterns("lock", "sha256"))


# The workers import this module, too.
clip.MediaPipe, clip.locate_file = FakeMediaPipe, lambda _: "mediapipe.txt"

if __name__ == "__main__":
    out = Path("out").resolve()
    if not INPUTS.exists():
        write_inputs()
    write_study(out)
    write_unfinished_checkpoint(out / "study/unfinished.checkpoint")
    write_data_set(out)
    shutil.make_archive(INPUTS.with_name(sys.argv[1]), "zip", out)
