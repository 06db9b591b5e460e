"""What the profiles say of rules, re-runs and memory, and what they ask of a cluster."""

import re
import subprocess
import sys
from pathlib import Path
from unittest.mock import Mock

import pytest
import yaml
import yte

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


@pytest.mark.parametrize(
    ("answer", "printed"), [("echo 7", "7\n"), ("echo '7;big'", "7\n"), ("exit 1", "")]
)
def test_the_generic_profile_prints_only_the_id_of_a_job(tmp_path, answer, printed):
    (tmp_path / "sbatch").write_text(f"#!/bin/sh\n{answer}\n")
    (tmp_path / "sbatch").chmod(0o755)
    properties = '{"threads": 1, "resources": {"mem_mb": 600, "runtime": 30, "gpu": 0}}'
    (tmp_path / "job.sh").write_text(f"# properties = {properties}\n")
    command = [sys.executable, ROOT / "profiles/generic/submit.py", "job.sh"]
    environment = {"PATH": str(tmp_path)}
    done = subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, text=True)
    assert done.stdout == printed and (done.returncode == 0) == bool(printed)
