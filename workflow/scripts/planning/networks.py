"""The flow networks of a config: whether they can run, and what a job needs for each kind."""

import ast
import re
from collections.abc import Iterable
from functools import cache
from importlib.metadata import version
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from flowpose.errors import InputError, check
from flowpose.settings import DOWNLOADS, FlowSettings
from flowpose.settings.flow_kinds import FLOW_KINDS, FlowKind
from planning.code_digest import SCRIPTS, digest_code, digest_files, find_module
from planning.given_files import suggest_path

# The downloads of ptlflow's named checkpoints. No download of a config can have this name.
CHECKPOINTS = f"{DOWNLOADS}/ptlflow.checkpoints"
# It stands for all code that a finetuning runs, but that `digest_training_code` leaves out. Raise
# it if an edit there changes the weights, which repeats all trainings. test_version.py says when.
VERSION = 4


def check_networks(networks: Iterable[FlowSettings], uses_conda: bool) -> None:
    """Check that their packages are installed, and that their code can be read.

    Args:
        networks: The result of `Dataset.networks`.
        uses_conda: Whether jobs get their packages from conda, and not from this Python.

    Raises:
        InputError: A package or a file is missing, or a file is not valid Python.
    """
    for network in networks:
        where = f"flow.model: {network.model}"
        if package := network.kind.package:
            is_there = uses_conda or find_spec(package)
            check(is_there, where, f"needs {package}", f"run make {package}")
        remedy = 'run make .venv/workflow; our method also runs with "flow={model: dis}" alone'
        check(uses_conda or find_spec("torch"), where, "needs PyTorch", remedy)
        if file := network.file:
            if not Path(file).is_file():
                raise InputError(f"{where}: no such file ({suggest_path(file)})")
            try:
                ast.parse(Path(file).read_bytes(), file)
            except SyntaxError as error:
                place = f"{error.filename}, line {error.lineno}"
                raise InputError(f"{where}: {place}: {error.msg}") from error


def locate_weights(flow: FlowSettings) -> str | None:
    """Locate `flow.weights`, also if it names a checkpoint of ptlflow. None if there is no file."""
    if flow.weights_file or not (flow.network and flow.weights):
        return flow.weights_file
    return f"{CHECKPOINTS}/{flow.network.name}/{flow.weights}.ckpt"


def runs_network(inputs: Any) -> bool:
    """Tell by its inputs whether a job runs a network. It then has `weights`, maybe empty."""
    return inputs.get("weights") is not None


@cache
def digest_flow_code(
    script: str, stage: str, kind: FlowKind, uses_conda: bool, *, int8: bool = False
) -> dict[str, str]:
    """Hash the modules that a script runs for a stage, with a kind of estimator.

    Args:
        stage: The name of a module in `flowpose.stages`.
        uses_conda: Whether jobs get their packages from conda, and not from this Python.
        int8: Whether the job may compile RAFT to int8.
    """
    # The adaptation always needs dense inverse search, for the backward flow.
    needed = kind.imported_modules + (("dis",) if stage == "adapt_flow" else ())
    others = {name for item in FLOW_KINDS for name in item.imported_modules} - set(needed)
    unused = [f"flowpose.flow.{name}" for name in sorted(others)]
    if not stage.startswith("paper_"):
        unused.append(f"flowpose.stages.paper_{stage}")
    if stage == "estimate_flow":
        # Only the exact mode reads a pose.
        unused.append("flowpose.storage.pose_file")
    # `open_network` imports the network by its name, which no digest can follow.
    code = digest_code(script, *(f"flowpose.flow.{name}" for name in needed), without=(*unused,))
    if stage.endswith("finetune"):
        return code | digest_training_code(stage, kind, uses_conda)
    if stage == "paper_estimate_flow":
        # It runs the network as a training step does.
        code = code | _digest_modules(f"flow.{name}" for name in kind.tracked_modules)
    return code | _list_package(kind, uses_conda) | (digest_int8_code() if int8 else {})


def digest_int8_code() -> dict[str, str]:
    """Hash the modules that compile RAFT to int8, and that store the result."""
    script = find_module("flowpose.flow.raft.compilation", SCRIPTS)[-1]
    return digest_code(str(script), "flowpose.storage.int8_file")


def digest_training_code(stage: str, kind: FlowKind, uses_conda: bool) -> dict[str, str]:
    """Hash the few modules whose edits repeat a training: its stage, its loop and its network."""
    names = f"stages.{stage}", "flow.finetuning", *(f"flow.{name}" for name in kind.tracked_modules)
    own_version = {"flowpose's VERSION": str(VERSION)}
    return _digest_modules(names) | own_version | _list_package(kind, uses_conda)


def _digest_modules(names: Iterable[str]) -> dict[str, str]:
    """Hash modules of the library, without those that they import."""
    return digest_files(find_module(f"flowpose.{name}", SCRIPTS)[-1] for name in names)


def _list_package(kind: FlowKind, uses_conda: bool) -> dict[str, str]:
    """Give the version of a network's package, if it has one."""
    name = kind.package
    return {f"the version of {name}": _find_version(name, uses_conda)} if name else {}


@cache
def _find_version(package: str, uses_conda: bool) -> str:
    """Look up the version that is installed, or else the one that conda installs."""
    if not uses_conda and find_spec(package):
        return version(package)
    script = (SCRIPTS.parents[1] / "envs" / f"{package}.post-deploy.sh").read_text()
    return re.search(rf"{package}==(\S+)", script)[1]
