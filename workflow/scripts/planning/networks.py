"""The flow networks of a config: whether they can run, and what a job needs for each kind."""

import ast
import re
from collections.abc import Iterable
from functools import cache
from importlib.metadata import version
from importlib.util import find_spec
from pathlib import Path

from flowpose.errors import InputError, check
from flowpose.settings import DOWNLOADS, FlowSettings
from flowpose.settings.flow_kinds import FLOW_KINDS
from planning.code_digest import (
    SCRIPTS,
    TRACKED_MODULES,
    VERSION_DIGEST,
    digest_code,
    digest_tracked_code,
)
from planning.given_files import suggest_path

# The downloads of ptlflow's named checkpoints. No download of a config can have this name.
CHECKPOINTS = f"{DOWNLOADS}/ptlflow.checkpoints"
# These only load a network, or the pose of the exact mode. Finetunings read the result of
# `estimate_flow`, so the version stands for them in its key, too.
_LOADERS = (
    "flowpose._utils.devices",
    "flowpose.flow.ptlflow_models",
    "flowpose.flow.raft.weights",
    "flowpose.flow.user_module",
    "flowpose.flow.weight_files",
    "flowpose.storage.pose_file",
)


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


def digest_step_code(stage: str, flow: FlowSettings | None, uses_conda: bool) -> dict[str, str]:
    """Hash the modules that a stage runs with its estimator, and add the version of its package."""
    kind = flow.kind if flow else None
    if stage in TRACKED_MODULES:
        of_network = kind.tracked_modules if kind else ()
        code = digest_tracked_code(stage, *(f"flow.{name}" for name in of_network))
    else:
        needed = kind.imported_modules if kind else ()
        # The adaptation always needs dense inverse search, for the backward flow.
        needed += ("dis",) if stage == "adapt_flow" else ()
        others = {name for item in FLOW_KINDS for name in item.imported_modules} - set(needed)
        unused = tuple(f"flowpose.flow.{name}" for name in sorted(others))
        # The script may also import the paper's stage.
        unused += (f"flowpose.stages.paper_{stage}",)
        # `open_network` imports the network by its name, which no digest can follow.
        modules = [f"flowpose.flow.{name}" for name in needed]
        if stage == "estimate_flow":
            code = digest_code(f"{stage}.py", *modules, without=unused + _LOADERS) | VERSION_DIGEST
        else:
            code = digest_code(f"{stage}.py", *modules, without=unused)
    if kind and kind.package:
        return code | {f"the version of {kind.package}": _find_version(kind.package, uses_conda)}
    return code


@cache
def _find_version(package: str, uses_conda: bool) -> str:
    """Look up the version that is installed, or else the one that conda installs."""
    if not uses_conda and find_spec(package):
        return version(package)
    script = (SCRIPTS.parents[1] / "envs" / f"{package}.post-deploy.sh").read_text()
    return re.search(rf"{package}==(\S+)", script)[1]
