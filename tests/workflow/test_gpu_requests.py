"""The documented ways to ask for a GPU, with Snakemake's SLURM plugin and a recording sbatch."""

import os
import re
import subprocess

import pytest
from toy import CONFIG, ROOT, new_project, write_inputs

pytestmark = pytest.mark.release

# This sbatch runs the job at once, and fails with it.
COMMANDS = {
    "sbatch": 'echo "$@" >> submitted; for last; do :; done; sh -c "${last#--wrap=}" >&2 && echo 7',
    "srun": 'while [ "${1#-}" != "$1" ]; do shift; done; exec "$@"',
    **dict.fromkeys(["sacct", "sacctmgr", "scancel", "scontrol", "sinfo", "squeue", "sshare"], ""),
}
RESULTS = "results/toy/right"


@pytest.fixture
def cluster(tmp_path, monkeypatch):
    """A project with the frames of one sequence, on a cluster whose nodes have no GPU."""
    for name, code in COMMANDS.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{code}\n")
        (tmp_path / name).chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path), prepend=os.pathsep)
    monkeypatch.setenv("CUDA_VISIBLE_DEVICES", "")
    project = new_project(tmp_path / "project", CONFIG | {"device": "cuda"})
    write_inputs(project.folder / "inputs")
    assert project.snakemake(target=f"{RESULTS}/frames.h5").ok
    return project


def test_a_job_gets_its_type_of_gpu_and_never_runs_on_the_cpu(cluster):
    page = (ROOT / "docs/how-to/cluster.md").read_text()
    documented = re.search(r"`--set-resources (\S+:gpu_model=a100)`", page)[1]
    typed = subprocess.check_output(["bash", "-c", f"echo {documented}"], text=True).split()
    no_gpu = "estimate_flow:gpu=0"
    for resources, option in (
        (typed, "--gpus=a100:1"),
        ([no_gpu, "estimate_flow:gres=gpu:a100:1"], "--gres=gpu:a100:1"),
        ([no_gpu, "estimate_flow:slurm_extra='--gpus-per-node=1'"], "--gpus-per-node=1"),
    ):
        options = ["--profile", "profiles/slurm", "--retries", "0", "--set-resources", *resources]
        flow = f"{RESULTS}/flows/small/flow_0.h5"
        run = cluster.snakemake(*options, target=flow, fork_jobs=False)
        submitted = (cluster.folder / "submitted").read_text().splitlines()[-1]
        assert not run.ok and option in submitted.partition("--wrap")[0].split(), run.text
        (log,) = cluster.folder.glob(f"{RESULTS}/logs/estimate_flow.*.log")
        assert "this job needs a GPU" in log.read_text(), run.text
        log.unlink()
