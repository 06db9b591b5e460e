"""A small project with a network of one convolution, and all that a user may do to it."""

import hashlib
import json
import os
import shutil
import tempfile
import time
from dataclasses import dataclass, field
from pathlib import Path

import numpy as np
import torch
import yaml
from filelock import FileLock
from forked_snakemake import Fault, run_snakemake
from toy import CONFIG, N_FRAMES, ROOT, TABLE, Run, write_inputs, write_video

NETWORK = """
import importlib
import json
import sys

import torch

sys.path.append("core")
from factor import FACTOR

# No plan can see this import.
SHIFT = importlib.import_module("shi" + "ft").SHIFT
# Nothing tracks this file, so its edits need a forced run.
GAIN = json.load(open("gain.json"))


class Network(torch.nn.Conv2d):
    def forward(self, images, next_images):
        return GAIN * FACTOR * super().forward(next_images - images) + SHIFT


def build():
    return Network(3, 2, 3, padding=1)
"""
MODULE = f"""
module flowpose:
    snakefile: {str(ROOT / "workflow" / "Snakefile")!r}
    config: config

use rule * from flowpose as flowpose_*
"""
# Each switch has two positions. These decide the table, and the others must not.
SETTINGS = ("epochs", "cycles", "frames", "mode")
INPUTS = ("video", "estimates")
NETWORK_CODE = ("factor", "shift")
WITHOUT_EFFECT = ("keep", "device")
WEIGHTS = "results/a/right/weights_1.pt"


@dataclass
class History:
    """A project with the data set `a`, and with `b`, which uses the first weights of `a`.

    Attributes:
        folder: The working directory.
        store: A folder for the inputs and for clean runs, which all histories share.
        switches: Those that are on.
        is_module: Whether flowpose is a module of the user's workflow, without its profile.
        trainings: The date and the weights of each finished training.
    """

    folder: Path
    store: Path
    switches: frozenset[str] = field(default_factory=frozenset)
    is_module: bool = False
    trainings: dict[Path, tuple[int, str]] = field(default_factory=dict)

    @classmethod
    def finished(cls, folder: Path, store: Path, is_module: bool = False) -> "History":
        """Make a project in which `a` is finished."""
        history = cls(folder, store, is_module=is_module)
        shutil.copytree(history._run_clean("a"), folder)
        history.check_trainings()
        return history

    def set(self, switches: frozenset[str]) -> None:
        """Write the configs, the inputs and the network. An edited file keeps its date."""
        self.switches, on = switches, switches.__contains__
        for name, text in self._list_files().items():
            path = self.folder / name
            path.parent.mkdir(parents=True, exist_ok=True)
            if not path.exists() or path.read_bytes() != text:
                path.write_bytes(text)
                os.utime(path, (1e9, 1e9))
        config = {
            "dataset": "a",
            "mode": "ours" if on("mode") else "paper",
            "cycles": 1 + on("cycles"),
            "device": "auto" if on("device") else "cpu",
            "keep": {"flows": not on("keep")},
            "frames": {"first": 0, "step": 2, "count": 3 + on("frames")},
            "sequences": {"right": CONFIG["sequences"]["right"]},
            "flow": {"model": "network.py:build"},
            "finetuning": {"epochs": 2 + on("epochs"), "learning_rate": 0.01},
        }
        if on("mode"):
            config["flow"]["adaptation"] = "finetune"
        else:
            config["paper"] = {"steps": 5}
        second = {name: config[name] for name in ("frames", "sequences")}
        second |= {"dataset": "b", "mode": "paper", "cycles": 0, "device": "cpu"}
        second["flow"] = {"model": "network.py:build", "weights": WEIGHTS}
        for name, values in (("a", config), ("b", second)):
            (self.folder / f"{name}.yaml").write_text(yaml.safe_dump(values))

    def switch(self, name: str) -> None:
        self.set(self.switches ^ {name})

    def run(self, *arguments: str, dataset: str = "a", fault: Fault | None = None) -> Run:
        """Ask for the table, unless the arguments begin with another target."""
        targets = [] if arguments and not arguments[0].startswith("-") else [TABLE]
        snakefile = "user.smk" if self.is_module else str(ROOT / "Snakefile")
        options = [] if "--snakefile" in arguments else ["--snakefile", snakefile]
        options += ["--cores", "1", "--configfile", f"{dataset}.yaml"]
        options += ["--rerun-incomplete", "--scheduler", "greedy"]
        code, text = run_snakemake([*targets, *arguments, *options], self.folder, fault=fault)
        # What `snakemake --unlock` does after a kill.
        shutil.rmtree(self.folder / ".snakemake" / "locks", ignore_errors=True)
        self.check_trainings()
        return Run(code == 0, text)

    def check_trainings(self) -> None:
        """A finished training must stay as it is, and no two of them may give the same weights."""
        for path, (date, _) in self.trainings.items():
            assert path.exists(), f"{path} is lost"
            assert path.stat().st_mtime_ns == date, f"{path} was trained again"
        for path in set(self.folder.glob("results/checkpoints/*.checkpoint")) - set(self.trainings):
            if not (checkpoint := torch.load(path))["optimizer"]:
                values = [value.tolist() for value in checkpoint["weights"].values()]
                # Two networks compute the same: FACTOR 3 with GAIN 1, and FACTOR 2 with GAIN 1.5.
                weights = str([values, "factor" in self.switches])
                assert weights not in [item for _, item in self.trainings.values()], (
                    f"{path} is a repeat"
                )
                self.trainings[path] = path.stat().st_mtime_ns, weights

    def fail(self, fault: Fault, *arguments: str) -> Run:
        """Run `a` with a fault, and check that nothing is lost.

        Snakemake deletes only the outputs of a job that it starts.
        """
        before, started = self.read_results(), self.folder / "started.txt"
        started.write_text("")
        run = self.run(*arguments, fault=fault)
        after, replaced = self.read_results(), set(started.read_text().splitlines())
        for path, content in before.items():
            is_temporary = "keep" in self.switches and "flow_" in path and "scores" not in path
            if path not in replaced and not is_temporary:
                assert after.get(path) == content, f"{path} is lost\n{run.text}"
        return run

    def check_table(self, dataset: str = "a") -> None:
        """One more run must give the table of a clean run, and a second one must do nothing."""
        run = self.run(dataset=dataset)
        assert run.ok, run.text
        clean = (self._run_clean(dataset) / TABLE).read_text()
        assert (self.folder / TABLE).read_text() == clean, f"the table is stale\n{run.text}"
        again = self.run(dataset=dataset)
        assert again.ok and "Nothing to be done" in again.text, again.text

    def read_results(self) -> dict[str, bytes]:
        """Read all results, without logs, records and checkpoints."""
        paths = (self.folder / "results").rglob("[!.]*")
        return {
            str(path.relative_to(self.folder)): path.read_bytes()
            for path in sorted(paths)
            if path.suffix in (".h5", ".pt", ".csv", ".md", ".tex") and len(path.suffixes) == 1
        }

    def read_dates(self) -> dict[Path, int]:
        """Read the date of each file among the results, also of the hidden ones."""
        paths = (self.folder / "results").rglob("*")
        return {path: path.stat().st_mtime_ns for path in paths if path.is_file()}

    def forget(self) -> None:
        """Delete Snakemake's own records, as a copy of the results with `rsync -a` does."""
        shutil.rmtree(self.folder / ".snakemake", ignore_errors=True)

    def mix_up_dates(self, seed: int) -> None:
        """Do what a copy without the dates does."""
        self.forget()
        paths = [path for path in sorted(self.read_dates()) if path not in self.trainings]
        now = time.time()
        for path, age in zip(paths, np.random.default_rng(seed).random(len(paths)), strict=True):
            os.utime(path, (now - age, now - age))

    def _list_files(self) -> dict[str, bytes]:
        with FileLock(self.store / "inputs.lock"):
            if not (inputs := self.store / "inputs").exists():
                write_inputs(inputs)
                drift = np.arange(N_FRAMES)[:, None] * [1.0, 0.5]
                write_video(inputs / "other.avi", drift, np.random.default_rng(1))
                arrays = dict(np.load(inputs / "estimates.npz"))
                np.savez(inputs / "other.npz", **arrays | {"image_px": arrays["image_px"] * 1.01})
        video = "other.avi" if "video" in self.switches else "right.avi"
        estimates = "other.npz" if "estimates" in self.switches else "estimates.npz"
        return {
            "inputs/right.avi": (inputs / video).read_bytes(),
            "inputs/estimates.npz": (inputs / estimates).read_bytes(),
            "inputs/truth.npz": (inputs / "truth.npz").read_bytes(),
            "network.py": NETWORK.encode(),
            "core/factor.py": b"FACTOR = 3" if "factor" in self.switches else b"FACTOR = 2",
            "core/shift.py": b"SHIFT = 1" if "shift" in self.switches else b"SHIFT = 0",
            "gain.json": b"1.5" if "gain" in self.switches else b"1",
            "user.smk": MODULE.encode(),
        }

    def _run_clean(self, dataset: str) -> Path:
        """Return a folder in which a data set has run once, from nothing."""
        switches = self.switches - set(WITHOUT_EFFECT)
        weights = (self.folder / WEIGHTS).read_bytes() if dataset == "b" else b""
        name = hashlib.sha256(json.dumps(sorted(switches)).encode() + weights).hexdigest()
        with FileLock(self.store / f"{name}.lock"):
            if not (self.store / name).exists():
                clean = History(Path(tempfile.mkdtemp(dir=self.store)), self.store)
                clean.set(switches)
                if weights:
                    (clean.folder / WEIGHTS).parent.mkdir(parents=True)
                    (clean.folder / WEIGHTS).write_bytes(weights)
                run = clean.run(dataset=dataset)
                assert run.ok, run.text
                clean.folder.rename(self.store / name)
        return self.store / name
