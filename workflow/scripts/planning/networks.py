"""Planning for optical flow networks: checks of their requirements, weights, and code hashes."""

import re
from collections.abc import Mapping
from functools import cache
from importlib.metadata import version
from importlib.util import find_spec

from flowpose.errors import check
from flowpose.io.storage.user_files import check_user_code
from flowpose.settings import DOWNLOADS, FlowSettings
from planning.code_digest import SCRIPTS, digest_modules

# The folder for ptlflow's checkpoints. The dot keeps it apart from the downloads of any config.
CHECKPOINTS = f"{DOWNLOADS}/ptlflow.checkpoints"


def check_networks(flows: Mapping[str, FlowSettings], uses_conda: bool) -> None:
    """Check before a run that the flow networks' packages are installed, and their code exists.

    Args:
        flows: The settings of the flow estimators that the methods use, by name.
        uses_conda: Whether the jobs get their packages from conda environments. If so, the packages
            need not be installed in this Python.

    Raises:
        InputError: A package or a user's file is missing, or a user's file is not valid Python.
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
    """Return the path of a flow network's weights, or None if the estimator has no weights file.

    For a checkpoint name of ptlflow, such as `things`, this is the path to which the workflow
    downloads the checkpoint.
    """
    if flow.weights_file or not (flow.is_network and flow.weights):
        return flow.weights_file
    return f"{CHECKPOINTS}/{flow.name}/{flow.weights}.ckpt"


def digest_library_code(flow: FlowSettings, uses_conda: bool) -> dict[str, str]:
    """Hash flowpose's modules that run a flow network, and look up the version of its package.

    A job loads the network's class by name, so these modules are not among the imports of the job's
    script, and have to be tracked separately.

    Args:
        flow: The settings of the flow estimator.
        uses_conda: Whether the jobs run in conda environments, which then determine the version.

    Returns:
        The hash of each module by its path, and an entry with the version of a package such as
        ptlflow. Empty if the estimator is not a neural network.
    """
    if not flow.is_network:
        return {}
    module = f"flowpose.flow.networks.{flow.network_class.partition(':')[0]}"
    package = flow.kind.package
    versions = {f"the version of {package}": _find_version(package, uses_conda)} if package else {}
    return digest_modules(module) | versions


@cache
def _find_version(package: str, uses_conda: bool) -> str:
    """Look up the version of a package that the jobs will use.

    With conda, or if the package is not installed, this is the version that is pinned in envs/.
    """
    if not uses_conda and find_spec(package):
        return version(package)
    script = (SCRIPTS.parents[1] / "envs" / f"{package}.post-deploy.sh").read_text()
    return re.search(rf"{package}==(\S+)", script)[1]
