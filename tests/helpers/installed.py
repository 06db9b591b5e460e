"""Installs flowpose outside the repository, and runs its programs as a user would."""

import os
import shutil
import subprocess
import sys
import sysconfig
from dataclasses import dataclass
from pathlib import Path

from toy import ROOT, Project, Run

from flowpose.settings import DETECTOR, LANDMARKS, FlowSettings
from flowpose.settings.downloads import DEMO_VIDEO

# Few small frames and short trainings save time.
SHORT = [
    *("--config", "frames={count: 4, max_side: 128}", "finetunings={fast: {epochs: 1}}"),
    "flows={raft-int8: {precision: float32, iterations: 2}}",
    *("refinements={paper: {steps: 20}}", "device=cpu"),
]


@dataclass
class Installed:
    """A Python environment with its own flowpose, which borrows all other packages of the tests."""

    prefix: Path

    @classmethod
    def install(cls, folder: Path, source: str) -> "Installed":
        """Install from a "wheel" of the working tree, or from the "git" URL of its last commit."""
        installed = cls(folder / "venv")
        subprocess.run(
            [sys.executable, "-m", "venv", "--without-pip", installed.prefix], check=True
        )
        # Python does not read the .pth files of this folder, so the editable flowpose stays hidden.
        (installed.packages / "borrowed.pth").write_text(sysconfig.get_path("purelib"))
        target = f"git+{ROOT.as_uri()}"
        if source == "wheel":
            build = [sys.executable, "-m", "hatchling", "build", "-t", "wheel", "-d", folder]
            subprocess.run(build, cwd=ROOT, check=True)
            (target,) = map(str, folder.glob("*.whl"))
        options = "--no-deps", "--no-build-isolation", "--ignore-installed", "--no-compile"
        run = installed.run(folder, "python", "-m", "pip", "install", *options, target)
        assert run.ok, run.text
        return installed

    @property
    def packages(self) -> Path:
        (folder,) = self.prefix.glob("lib/python*/site-packages")
        return folder

    def run(self, folder: Path, program: str, *arguments: str) -> Run:
        environment = {name: text for name, text in os.environ.items() if name != "PYTHONPATH"}
        pipes = {"stdout": subprocess.PIPE, "stderr": subprocess.STDOUT, "text": True}
        command = [self.prefix / "bin" / program, *arguments]
        done = subprocess.run(command, cwd=folder, env=environment, timeout=1500, **pipes)
        return Run(done.returncode == 0, done.stdout)


def prepare_folder(folder: Path, downloads) -> Path:
    """Make a folder with the real clip clips/my.mp4, and with the downloads that a study needs."""
    (folder / "clips").mkdir(parents=True)
    shutil.copy(downloads(DEMO_VIDEO), folder / "clips/my.mp4")
    Project(folder).copy_downloads(downloads, DETECTOR, LANDMARKS, FlowSettings().weights)
    return folder
