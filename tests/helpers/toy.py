"""A small project for tests of the workflow. It runs in seconds and without downloads."""

import compileall
import json
import os
import re
import shutil
from collections import Counter
from dataclasses import dataclass
from functools import cache, reduce
from pathlib import Path

import cv2
import numpy as np
import pandas as pd
import yaml
from forked_snakemake import run_snakemake

from flowpose.estimates.sources.metro_dcpose import DCPOSE_17
from flowpose.geometry.skeletons import MEDIAPIPE_33, METRO_14, convert_joints

TABLE, SEQUENCES = "results/table.csv", "results/sequences.csv"
ROOT = Path(__file__).parents[2]
SIDE, N_FRAMES = 128, 9
CAMERAS = ("left", "right")
# File names in Human3.6M have spaces and several dots, too.
VIDEOS = {"Walking 1": "Walking 1.60457274.avi", "right": "right.avi"}
FIRST, STEP = 0, 2
# Each sequence has another estimator, so that tests can change the reader of one of them.
ESTIMATES = {
    "Walking 1": {
        "format": "metro",
        "file": "inputs/metro.npz",
        "keypoints": "inputs/dcpose.json",
        "frames": {"first": FIRST, "step": STEP},
    },
    "right": {"file": "inputs/estimates.npz", "camera": "right"},
}
DOWNLOAD = "resources/downloads/mediapipe"
NETWORKS = [
    "mediapipe/modules/pose_detection/pose_detection.tflite",
    "mediapipe/modules/pose_landmark/pose_landmark_full.tflite",
]
GUIDED = {"algorithm": "guided", "estimator": "toy", "flow": "small"}
PAPER = {"algorithm": "paper", "estimator": "toy", "flow": "small"}
# The toy videos show no person whom a tracker could follow.
WHOLE_FRAMES = {"crop": None, "follow": None, "exports": ["table.csv"]}
CONFIG = {
    "dataset": "toy",
    "device": "cpu",
    # The toy's joints are random, and form no human body.
    "trust_inputs": True,
    "frames": {"first": FIRST, "step": STEP, "max_side": None},
    **WHOLE_FRAMES,
    "sequences": {
        name: {
            "video": f"inputs/{video}",
            "estimators": {"toy": ESTIMATES[name]},
            "truth": {"file": "inputs/truth.npz", "camera": camera},
        }
        for (name, video), camera in zip(VIDEOS.items(), CAMERAS, strict=True)
    },
    "flows": {
        "small": {
            "model": "raft_small",
            "weights": "inputs/raft.pth",
            "iterations": 2,
            "precision": "float32",
        }
    },
    "finetunings": {"fast": {"epochs": 1}},
    "refinements": {"paper": {"steps": 20}},
    "methods": [{"algorithm": "filter", "estimator": "toy"}, PAPER, GUIDED],
}

# Two sequences at the same time, with one thread each, are faster than one with two threads.
NETWORK_RULES = (
    "estimate_flow",
    "adapt_flow",
    "finetune",
    "finetune_again",
    "estimate_finetuned_flow",
    "estimate_finetuned_flow_again",
)
ONE_THREAD = ["--set-threads", *(f"{rule}=1" for rule in NETWORK_RULES)]


@dataclass
class Run:
    """The result of a call of Snakemake: whether it succeeded, and its output."""

    ok: bool
    text: str

    def jobs(self) -> dict[str, int]:
        """Number of jobs of each rule that have ended in a run, or that a dry run has listed."""
        ended = re.findall(r"^Finished jobid: (\d+) \(Rule: (\w+)\)", self.text, re.MULTILINE)
        failed = re.findall(r"Error in rule (\w+):\n(?: .*\n)*? +jobid: (\d+)", self.text)
        listed = re.findall(r"^ *(?:local)?rule (\w+):$", self.text, re.MULTILINE)
        by_id = dict(ended) | {number: rule for rule, number in failed}
        rules = by_id.values() or listed
        return dict(Counter(rules))


@dataclass
class Project:
    """A folder with a copy of the workflow. `configfile` replaces the config of the demo."""

    folder: Path
    configfile: str | list[str] | None = "config/toy.yaml"

    @property
    def config(self) -> dict:
        return yaml.safe_load((self.folder / "config" / "toy.yaml").read_text())

    def write_config(self, config: dict) -> None:
        (self.folder / "config" / "toy.yaml").write_text(yaml.safe_dump(config, sort_keys=False))

    def set(self, key: str, value) -> None:
        """Set a key of the config, such as `sequences.right.video`."""
        config, (*sections, last) = self.config, key.split(".")
        reduce(lambda parent, name: parent.setdefault(name, {}), sections, config)[last] = value
        self.write_config(config)

    def snakemake(self, *arguments: str, target: str | list[str] = TABLE, **options: bool) -> Run:
        """Run the workflow. The options are those of `run_snakemake`."""
        targets = [target] if isinstance(target, str) else target
        files = [self.configfile] if isinstance(self.configfile, str) else self.configfile
        toy = ["--configfile", *files, *ONE_THREAD] if files else []
        arguments = ["--cores", "2", *toy, *arguments, "--", *targets]
        code, text = run_snakemake(arguments, self.folder, **options)
        return Run(code == 0, text)

    def planned(self, *arguments: str, target: str | list[str] = TABLE) -> dict[str, int]:
        """Number of jobs of each rule that a run would execute."""
        run = self.snakemake("--dry-run", *arguments, target=target)
        assert run.ok, run.text
        return run.jobs()

    def read_table(self, file: str = SEQUENCES) -> pd.DataFrame:
        return pd.read_csv(self.folder / file)

    def edit(self, file: str, old: str, new: str) -> None:
        path = self.folder / file
        text = path.read_text()
        assert old in text, f"{file} has no {old!r}"
        path.write_text(text.replace(old, new, 1))

    def keep_only(self, *names: str) -> None:
        """Remove the other sequences from the config."""
        self.set("sequences", {name: self.config["sequences"][name] for name in names})

    def copy_downloads(self, downloads, *paths: str) -> None:
        """Give the project these paths in resources/downloads, from the fixture `downloads`."""
        for path in map(Path, paths):
            package = Path(*path.parts[:3])
            source = downloads(str(path)).parents[len(path.parts) - 1]
            for file in package / "fetched/VERIFIED.sha256", path:
                (self.folder / file).parent.mkdir(parents=True, exist_ok=True)
                shutil.copy2(source / file, self.folder / file)

    def copy(self, folder: Path) -> "Project":
        shutil.copytree(self.folder, folder, symlinks=True, copy_function=_copy_file)
        return Project(folder)


def _copy_file(source: str, target: str) -> None:
    """Python replaces its bytecode as a whole, so the copies of a project can share those files."""
    (os.link if source.endswith(".pyc") else shutil.copy2)(source, target)


def copy_sources(folder: Path) -> None:
    """Copy the workflow with its configs and resources, but without downloads and results."""
    _compile_sources()
    ignored = shutil.ignore_patterns("downloads", "*jaxtyping*.pyc", "*.pyc.*", "*.json")
    for name in ("config", "envs", "profiles", "resources", "workflow"):
        shutil.copytree(ROOT / name, folder / name, ignore=ignored, symlinks=True)
    shutil.copy(ROOT / "Snakefile", folder)
    # This folder caches the digests of code by its content, so all projects can share it.
    shutil.rmtree(digests := folder / "workflow/scripts/stages/__pycache__")
    digests.symlink_to(ROOT / "workflow/scripts/stages/__pycache__")


@cache
def _compile_sources() -> None:
    """Otherwise each project would compile the library again."""
    compileall.compile_dir(ROOT / "workflow/scripts", quiet=1)


def new_project(folder: Path, config: dict) -> Project:
    """Create a project with this config, without inputs and results."""
    copy_sources(folder)
    project = Project(folder)
    project.write_config(config)
    return project


def use_spots(project):
    """Replace the networks by fake_mediapipe.py, which finds a person at each bright spot."""
    for file in ("fetched/VERIFIED.sha256", *NETWORKS):
        path = project.folder / DOWNLOAD / file
        path.parent.mkdir(parents=True, exist_ok=True)
        path.touch()
    real = "from flowpose.estimates.tracking.mediapipe_pose import MediaPipe"
    fake = "from fake_mediapipe import FakeMediaPipe as MediaPipe"
    path = f"import sys; sys.path.append({str(ROOT / 'tests' / 'helpers')!r})"
    project.edit("workflow/scripts/stages/find_people.py", real, f"{path}\n{fake}")


def write_inputs(folder: Path) -> None:
    """Write videos of a moving texture, estimates, ground truth, and random weights of RAFT."""
    # The process that only distributes the tests should not wait for these.
    import torch
    from torchvision.models.optical_flow import raft_small

    folder.mkdir()
    rng = np.random.default_rng(0)
    drift = np.stack([np.arange(N_FRAMES) * 1.5, np.arange(N_FRAMES) * -1.0], axis=-1)
    for video in VIDEOS.values():
        write_video(folder / video, drift, rng)
    body = rng.uniform(-0.4, 0.4, (len(MEDIAPIPE_33), 3))
    # These random shoulders have left and right in the other order than the hips. The refinement
    # would try to correct this.
    shoulders = [MEDIAPIPE_33.index[f"{side}_shoulder"] for side in "lr"]
    body[shoulders] = body[shoulders[::-1]]
    world = np.tile(body, (len(CAMERAS), N_FRAMES, 1, 1)).astype(np.float32)
    world += rng.normal(0, 0.01, world.shape).astype(np.float32)
    pixels = world[..., :2] * 100 + SIDE / 2 + drift[:, None]
    np.savez(
        folder / "estimates.npz",
        cameras=np.array(CAMERAS),
        image_size_px=np.array([[SIDE, SIDE]] * len(CAMERAS)),
        world_m=world,
        image_px=pixels.astype(np.float32),
        visibility=np.ones(world.shape[:3], np.float32),
    )
    write_metro_and_dcpose(folder, world[0], pixels[0])
    joints = rng.uniform(-400, 400, (14, 3)) + [0, 0, 4000]
    joints = joints + np.pad(drift, ((0, 0), (0, 1)))[:, None] * 10
    intrinsics = np.array([[400.0, 0, SIDE / 2], [0, 400, SIDE / 2], [0, 0, 1]])
    np.savez(
        folder / "truth.npz",
        cameras=np.array(CAMERAS),
        joints_world_mm=joints,
        R=np.tile(np.eye(3), (len(CAMERAS), 1, 1)),
        t_mm=np.zeros((len(CAMERAS), 3)),
        K=np.tile(intrinsics, (len(CAMERAS), 1, 1)),
        distortion=np.zeros((len(CAMERAS), 4)),
        video_to_calibration_scale=np.ones(len(CAMERAS)),
        video_to_calibration_offset_px=np.zeros((len(CAMERAS), 2)),
    )
    torch.manual_seed(0)
    torch.save(raft_small().state_dict(), folder / "raft.pth")


def write_metro_and_dcpose(folder: Path, world: np.ndarray, pixels: np.ndarray) -> None:
    """Write the same estimates as files of METRO and DCPose, for the frames that are used."""
    joints = convert_joints(world, MEDIAPIPE_33, METRO_14)[FIRST::STEP]
    pixels = convert_joints(pixels, MEDIAPIPE_33, METRO_14)[FIRST::STEP]
    named = {joint: j for j, joint in enumerate(METRO_14.joints)}
    people, entries = {}, []
    for t in range(len(joints)):
        # 100 px per metre, in a crop that is not scaled.
        camera = np.float32([100 / 112, *(pixels[t, 2] - SIDE / 2) / 100 - joints[t, 2, :2]])
        crop = {"scale": 1.0, "start_pt": np.array([SIDE // 2, SIDE // 2]), "img_size": 224}
        record = {"pred_3d_joints_from_smpl": joints[t], "pred_camera": camera}
        people[t] = {0: record | {"proc_param": crop}}
        keypoints = [
            pixels[t, named[joint]].tolist() + [0.9] if joint in named else [0, 0, 0]
            for joint in DCPOSE_17.joints
        ]
        entries.append({"image_path": f"{t:08}.jpg", "keypoints": keypoints})
    np.savez(folder / "metro.npz", results=np.array(people, object))
    (folder / "dcpose.json").write_text(json.dumps({"Info": entries}))


def write_video(path: Path, drift: np.ndarray, rng: np.random.Generator, side: int = SIDE) -> None:
    """Write a lossless video of a smooth random texture that moves."""
    texture = cv2.GaussianBlur(rng.uniform(0, 255, (2 * side, 2 * side, 3)), (0, 0), 3)
    texture = cv2.normalize(texture, None, 0, 255, cv2.NORM_MINMAX).astype(np.uint8)
    writer = cv2.VideoWriter(str(path), cv2.VideoWriter_fourcc(*"FFV1"), 50, (side, side))
    for x, y in drift:
        shift = np.float32([[1, 0, x - side / 2], [0, 1, y - side / 2]])
        writer.write(cv2.warpAffine(texture, shift, (side, side), borderMode=cv2.BORDER_REFLECT))
    writer.release()
