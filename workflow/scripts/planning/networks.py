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
from planning.code_digest import SCRIPTS, TRACKED_MODULES, VERSION_DIGEST, digest_code
from planning.given_files import suggest_path

# The downloads of ptlflow's named checkpoints. No download of a config can have this name.
CHECKPOINTS = f"{DOWNLOADS}/ptlflow.checkpoints"
# What `flowpose.flow.opening` imports on demand, for each kind of `flow.model`.
_IMPORTED = {
    "dis": ("dis",),
    "raft": ("raft.network", "raft.openvino_estimator"),
    "function": ("dis", "custom_network"),
    "ptlflow": ("dis", "custom_network", "ptlflow_network"),
}
# The mathematics of each kind of network, for the scripts of TRACKED_MODULES. It has no messages.
_SHARED = ("network", "forward_pass", "padding", "tensors")
_ADAPTERS = {
    "raft": (*_SHARED, "raft.network", "raft.training", "raft.correlation"),
    "function": (*_SHARED, "custom_network"),
    "ptlflow": (*_SHARED, "custom_network", "ptlflow_network"),
}
# These only load a network. Finetunings read the result of `estimate_flow`, so the version stands
# for them in its key, too.
_LOADERS = (
    "flowpose._utils.devices",
    "flowpose.flow.ptlflow_models",
    "flowpose.flow.raft.weights",
    "flowpose.flow.user_module",
    "flowpose.flow.weight_files",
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
        if network.kind == "ptlflow":
            check(uses_conda or find_spec("ptlflow"), where, "needs ptlflow", "type make ptlflow")
        remedy = 'type make .venv/workflow; our method also runs with "flow={model: dis}" alone'
        check(uses_conda or find_spec("torch"), where, "needs PyTorch", remedy)
        if network.kind == "function":
            file = network.model.rpartition(":")[0]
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
    return f"{CHECKPOINTS}/{flow.network.model.removeprefix('ptlflow:')}/{flow.weights}.ckpt"


def choose_environment(flow: FlowSettings | None, is_paper: bool) -> str:
    """Name the conda environment of a step. `flow` is None if it refines a pose."""
    if flow and flow.is_network:
        return "ptlflow" if flow.kind == "ptlflow" else "torch"
    return "torch" if is_paper and not flow else "base"


def digest_step_code(stage: str, flow: FlowSettings | None, uses_conda: bool) -> dict[str, str]:
    """Hash the modules that a step runs with its estimator, and add the version of ptlflow."""
    script, kind = f"{stage}.py", flow.kind if flow else None
    if script in TRACKED_MODULES:
        code = digest_code(script, *(f"flowpose.flow.{name}" for name in _ADAPTERS.get(kind, ())))
    else:
        # The adaptation always needs dense inverse search, for the backward flow.
        needed = {*_IMPORTED.get(kind, ()), *(["dis"] if stage == "adapt_flow" else [])}
        unused = sorted(set().union(*_IMPORTED.values()) - needed)
        without = tuple(f"flowpose.flow.{name}" for name in unused)
        if stage == "estimate_flow":
            code = digest_code(script, without=without + _LOADERS) | VERSION_DIGEST
        else:
            code = digest_code(script, without=without)
    if kind == "ptlflow":
        return code | {"the version of ptlflow": _find_ptlflow_version(uses_conda)}
    return code


@cache
def _find_ptlflow_version(uses_conda: bool) -> str:
    """Look up the version that is installed, or else the one that conda installs."""
    if not uses_conda and find_spec("ptlflow"):
        return version("ptlflow")
    script = (SCRIPTS.parents[1] / "envs" / "ptlflow.post-deploy.sh").read_text()
    return re.search(r"ptlflow==(\S+)", script)[1]
