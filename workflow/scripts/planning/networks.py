"""The flow networks of a config: whether they can run, and what a job needs for each kind."""

import re
from collections.abc import Mapping
from functools import cache
from importlib.metadata import version
from importlib.util import find_spec

from flowpose.errors import check
from flowpose.io.storage.user_files import check_user_code
from flowpose.settings import DOWNLOADS, FlowSettings
from planning.code_digest import SCRIPTS, digest_modules

# The downloads of ptlflow's named checkpoints. No download of a config can have this name.
CHECKPOINTS = f"{DOWNLOADS}/ptlflow.checkpoints"


def check_networks(flows: Mapping[str, FlowSettings], uses_conda: bool) -> None:
    """Check that their packages are installed, and that their code can be read.

    Args:
        flows: Those that the methods use, by their names.
        uses_conda: Whether jobs get their packages from conda, and not from this Python.

    Raises:
        InputError: A package or a file is missing, or a file is not valid Python.
    """
    for name, network in flows.items():
        if not network.is_network:
            continue
        where = f"flows.{name}.model: {network.model}"
        if package := network.kind.package:
            is_there = uses_conda or find_spec(package)
            check(is_there, where, f"needs the package {package}", f"run make {package}")
        remedy = "run make .venv/workflow; the guided method also runs with flow: dis"
        check(uses_conda or find_spec("torch"), where, "needs PyTorch", remedy)
        if network.file:
            check_user_code(f"flows.{name}", network.model, network.files)


def locate_weights(flow: FlowSettings) -> str | None:
    """Locate `flow.weights`, also if it names a checkpoint of ptlflow. None if there is no file."""
    if flow.weights_file or not (flow.is_network and flow.weights):
        return flow.weights_file
    return f"{CHECKPOINTS}/{flow.name}/{flow.weights}.ckpt"


def digest_library_code(flow: FlowSettings, uses_conda: bool) -> dict[str, str]:
    """Hash the modules that run a network, and add the version of its package.

    A script loads the network's class by its name, so the script's own digest lacks it.
    """
    if not flow.is_network:
        return {}
    module = f"flowpose.flow.networks.{flow.network_class.partition(':')[0]}"
    package = flow.kind.package
    versions = {f"the version of {package}": _find_version(package, uses_conda)} if package else {}
    return digest_modules(module) | versions


@cache
def _find_version(package: str, uses_conda: bool) -> str:
    """Look up the version that is installed, or else the one that conda installs."""
    if not uses_conda and find_spec(package):
        return version(package)
    script = (SCRIPTS.parents[1] / "envs" / f"{package}.post-deploy.sh").read_text()
    return re.search(rf"{package}==(\S+)", script)[1]
