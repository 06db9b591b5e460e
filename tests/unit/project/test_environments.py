"""The ways to install what flowpose runs on agree with each other."""

import os
import re
import shutil
import subprocess
import tomllib
from pathlib import Path

import pytest
import yaml
from packaging.requirements import Requirement

ENVS = Path(__file__).parents[3] / "envs"
CONTAINER = (ENVS / "Containerfile").read_text()
# Snakemake makes the environment for the scripts of rules: itself it runs outside of it.
EXECUTORS = {f"snakemake-executor-plugin-{name}" for name in ("slurm", "cluster-generic")}
SNAKEMAKE = {"snakemake", "pygments", *EXECUTORS}
COMMAND = {"click", "pyyaml"}
BUILD = {"hatchling", "editables"}


def requirements(path: Path) -> dict[str, Requirement]:
    lines = (line.partition("#")[0].strip() for line in path.read_text().splitlines())
    found = (Requirement(line) for line in lines if line and not line.startswith("-"))
    return {requirement.name: requirement for requirement in found}


def locked(file: str) -> set[tuple[str, str]]:
    """Packages and their versions in a file."""
    text = (ENVS / file).read_text()
    return set(re.findall(r"^([\w.-]+)==([^\s;]+)", text, re.MULTILINE))


ALL = locked("requirements.txt")
REQUIRED = requirements(ENVS / "requirements-pose.in") | requirements(ENVS / "requirements.in")


@pytest.mark.parametrize(
    ("file", "without"),
    [("torch.yaml", set()), ("base.yaml", {"openvino", "safetensors", "torch", "torchvision"})],
)
def test_conda_environments_have_what_scripts_need(file, without):
    *_, pip = yaml.safe_load((ENVS / file).read_text())["dependencies"]
    pins = {tuple(line.split("==")) for line in pip["pip"]}
    assert {name for name, _ in pins} == set(REQUIRED) - SNAKEMAKE - BUILD - COMMAND - without
    assert pins <= ALL


def test_ptlflow_adds_the_same_packages_with_conda_and_with_make_and_replaces_none():
    torch, extended = (
        set(yaml.safe_load((ENVS / file).read_text())["dependencies"][-1]["pip"])
        for file in ("torch.yaml", "ptlflow.yaml")
    )
    extended.add((ENVS / "ptlflow.post-deploy.sh").read_text().split()[-1])
    added = dict(locked("requirements-ptlflow.txt"))
    assert extended == torch | {f"{name}=={version}" for name, version in added.items()}
    assert not added.keys() & dict(locked("requirements-dev.txt")).keys()


def test_the_library_declares_the_same_packages_as_the_workflow():
    project = tomllib.loads((ENVS.parent / "pyproject.toml").read_text())["project"]
    lines = project["dependencies"] + project["optional-dependencies"]["torch"]
    names = {Requirement(line).name for line in lines}
    assert names - {"pip"} == set(REQUIRED) - SNAKEMAKE - BUILD
    workflow = list(map(Requirement, project["optional-dependencies"]["workflow"]))
    assert {item.name for item in workflow} == {"flowpose", *SNAKEMAKE}
    for item in [*map(Requirement, lines), *workflow]:
        assert all(version in item.specifier for name, version in ALL if name == item.name), item


@pytest.mark.parametrize("status", [0, 3])
def test_the_post_deploy_script_runs_in_plain_sh(tmp_path, status):
    (tmp_path / "python").write_text(f'#!/bin/sh\necho "$@"\nexit {status}\n')
    (tmp_path / "python").chmod(0o755)
    command = [shutil.which("dash") or "/bin/sh", ENVS / "ptlflow.post-deploy.sh"]
    environment = os.environ | {"PATH": str(tmp_path)}
    done = subprocess.run(command, env=environment, capture_output=True, text=True)
    assert done.returncode == status and re.search("pip install --no-deps .*ptlflow==", done.stdout)


def test_the_small_installation_has_the_same_versions_without_pytorch():
    small = locked("requirements-pose.txt")
    assert small < ALL and small < locked("requirements-dev.txt")
    assert dict(small).keys() > EXECUTORS
    assert {"torch", "torchvision"} <= {name for name, _ in ALL - small}


def test_all_environments_have_the_same_python():
    version = (ENVS.parent / ".python-version").read_text().strip()
    project = tomllib.loads((ENVS.parent / "pyproject.toml").read_text())["project"]
    assert project["requires-python"].startswith(f">={version},")
    assert f"FROM python:{version}-" in CONTAINER
    assert f"container: python:{version}-" in (ENVS.parent / ".github/workflows/ci.yml").read_text()
    pins = {yaml.safe_load(path.read_text())["dependencies"][0] for path in ENVS.glob("*.yaml")}
    assert pins == {f"python={version}"}


def test_container_copies_what_is_there():
    copied = [line.split()[1:-1] for line in CONTAINER.splitlines() if line.startswith("COPY ")]
    paths = [ENVS / path for paths in copied for path in paths]
    assert paths and all(path.exists() for path in paths)
