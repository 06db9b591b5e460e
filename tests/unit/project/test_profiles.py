"""What the profiles say of rules, re-runs and memory, and what they ask of a cluster."""

import json
import re
import shutil
import subprocess
import sys
from pathlib import Path
from unittest.mock import Mock

import pytest
import yaml
import yte

from planning.resources import choose_short_minutes

ROOT = Path(__file__).parents[3]
SLURM, GENERIC, DEFAULT = (
    yaml.safe_load((ROOT / "profiles" / name / "config.yaml").read_text())
    for name in ("slurm", "generic", "default")
)
RULES = {
    rule: text
    for path in (ROOT / "workflow" / "rules").glob("*.smk")
    for rule, text in re.findall(r"^rule (\w+):\n((?: .*\n|\n)*)", path.read_text(), re.MULTILINE)
}
for path in (ROOT / "workflow" / "rules").glob("*.smk"):
    for rule, name in re.findall(r"^use rule (\w+) as (\w+)", path.read_text(), re.MULTILINE):
        RULES[name] = RULES[rule]


def test_the_profiles_name_only_rules_that_exist_and_leave_the_resources_to_these():
    assert SLURM["set-threads"].keys() | SLURM["groups"].keys() <= RULES.keys()
    assert "set-resources" not in SLURM
    assert all("runtime=" in text for text in RULES.values() if "gpu=" in text)
    assert all("runtime=short_minutes" in RULES[rule] for rule in SLURM["groups"])


def test_a_grouped_job_gets_minutes_and_more_for_a_long_video(tmp_path):
    """Twenty clips in a group have about twenty such jobs in a row."""
    sizes_mb = {"clip": 15, "minutes": 150, "hour": 4000}
    for name, size_mb in sizes_mb.items():
        with (tmp_path / name).open("wb") as file:
            file.truncate(size_mb * 10**6)
    (tmp_path / "images").mkdir()
    for n in range(1000):
        (tmp_path / f"images/{n}.png").touch()
    names = *sizes_mb, "images", "download"
    assert [choose_short_minutes(tmp_path / name) for name in names] == [3, 10, 30, 4, 3]


def test_the_profiles_differ_only_in_how_they_submit():
    def select(profile):
        shared = {key: value for key, value in profile.items() if "slurm" not in key}
        shared = {key: value for key, value in shared.items() if "generic" not in key}
        return shared | {
            "executor": "",
            "default-resources": {"gpu": 0} | profile["default-resources"],
        }

    assert select(SLURM) == select(GENERIC)


def test_the_same_runs_again_as_on_one_machine():
    for key in ("rerun-triggers", "max-checksum-file-size", "rerun-incomplete", "keep-going"):
        assert SLURM[key] == DEFAULT[key]


# The groups of a SLURM job, and the file with its limit.
GROUPS = {
    "version 2": ("0::/slurm/job_7/step_0\n", "slurm/job_7/memory.max"),
    "version 1": (
        "5:cpuset:/other\n4:memory:/slurm/job_7/step_0\n0::/\n",
        "memory/slurm/job_7/memory.limit_in_bytes",
    ),
}


@pytest.mark.parametrize("version", GROUPS)
@pytest.mark.parametrize(
    ("library", "options", "mb"),
    [
        ("workflow/scripts", "--cores 4", 16_000),
        ("site-packages", "--cores 4 --rerun-incomplete", 16_000),
        ("site-packages", "--profile profiles/slurm", 500_000),
        ("site-packages", "--executor=slurm", 500_000),
        ("nowhere", "--cores 4", 500_000),
    ],
)
def test_local_jobs_share_the_memory_of_an_allocation(
    tmp_path, monkeypatch, version, library, options, mb
):
    module = "flowpose/_utils/resources.py"
    code = (ROOT / "workflow/scripts" / module).read_text()
    code = code.replace("/proc/self/cgroup", "own").replace("/sys/fs/cgroup", "groups")
    own, limit = GROUPS[version]
    files = {f"{library}/{module}": code, "own": own, f"groups/{limit}": "16000000000\n"}
    for name, text in files.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("psutil.virtual_memory", lambda: Mock(total=500 * 10**9))
    monkeypatch.setattr(sys, "argv", ["snakemake", *options.split()])
    others = [folder for folder in sys.path if not Path(folder, module).exists()]
    monkeypatch.setattr(sys, "path", [*others, "site-packages"])
    profile = yte.process_yaml((ROOT / "profiles/default/config.yaml").read_text())
    assert f"mem_mb={mb}" in profile["resources"]


def run_generic(folder, script, command, answer, **resources):
    """Run a script of the generic profile, with a command of SLURM that only gives an answer."""
    (folder / command).write_text(f"#!/bin/sh\n{answer}\n")
    (folder / command).chmod(0o755)
    job = {"threads": 1, "resources": {"mem_mb": 600, "runtime": 30, "gpu": 0} | resources}
    (folder / "job.sh").write_text(f"# properties = {json.dumps(job)}\n")
    program = sys.executable if script.endswith(".py") else shutil.which("bash")
    command = [program, ROOT / "profiles/generic" / script, "job.sh"]
    environment = {"PATH": str(folder)}
    return subprocess.run(command, cwd=folder, env=environment, capture_output=True, text=True)


@pytest.mark.parametrize(
    ("answer", "printed"), [("echo 7", "7\n"), ("echo '7;big'", "7\n"), ("exit 1", "")]
)
def test_the_generic_profile_prints_only_the_id_of_a_job(tmp_path, answer, printed):
    done = run_generic(tmp_path, "submit.py", "sbatch", answer)
    assert done.stdout == printed and (done.returncode == 0) == bool(printed)


@pytest.mark.parametrize(
    ("resources", "gpus"),
    [
        ({"gpu": 1}, ["1"]),
        ({"gpu": 1, "gpu_model": "v100-32"}, ["v100-32:1"]),
        ({"gpu_model": "v100-32"}, []),
    ],
)
def test_the_generic_profile_asks_for_any_type_of_gpu_and_for_requeueing(tmp_path, resources, gpus):
    options = run_generic(tmp_path, "submit.py", "sbatch", 'echo "$@"', **resources).stdout
    assert re.findall(r"--gpus=(\S+)", options) == gpus and "--requeue" in options.split()


@pytest.mark.parametrize(
    ("state", "printed"),
    [("PREEMPTED", "failed"), ("BOOT_FAIL", "failed"), ("REQUEUED", "running")],
)
def test_the_generic_profile_waits_only_for_a_job_that_will_run(tmp_path, state, printed):
    assert run_generic(tmp_path, "status.sh", "squeue", f"echo {state}").stdout == f"{printed}\n"
