"""The script of a rule can be started alone."""

import subprocess
import sys

import pytest

from flowpose.io.atomic import sha256


def start(project, script: str, *arguments: str) -> subprocess.CompletedProcess:
    command = [sys.executable, f"workflow/scripts/{script}", *arguments]
    command += ["--configfile", project.configfile]
    return subprocess.run(command, cwd=project.folder, capture_output=True, text=True, check=False)


@pytest.mark.parametrize("target", [[], ["results/toy/right/truth.h5"]], ids=["example", "target"])
def test_a_script_alone_does_not_change_results(project, target):
    before = sha256(project.folder / "results")
    done = start(project, "assemble_truth.py", *target)
    assert done.returncode == 0, done.stderr
    folder = project.folder / "standalone"
    assert (folder / "assemble_truth/truth.h5").is_file()
    assert "finished" in (folder / "assemble_truth/logs/truth.log").read_text()
    assert (folder / "inputs/toy/Walking 1/frames.h5").exists() == (not target)
    assert sha256(project.folder / "results") == before
