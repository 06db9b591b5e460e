"""Prepare the optical flow networks for a Snakemake run, before any job starts.

The functions check that a network's packages are installed, and locate its weights. They also hash
its code, so that jobs are rerun when that code changes.
"""

import re
from collections.abc import Mapping
from functools import cache
from importlib.metadata import version
from importlib.util import find_spec

from flowpose._utils.extras import require
from flowpose.io.storage.user_files import check_user_code
from flowpose.settings import DOWNLOADS, FlowSettings
from planning.code_digest import SCRIPTS, digest_modules

# The folder for the checkpoints that each package publishes. The dot keeps it apart from the
# downloads of any config.
CHECKPOINTS = {name: f"{DOWNLOADS}/{name}.checkpoints" for name in ("torchvision", "ptlflow")}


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
        if not uses_conda:
            require("torch", "workflow", where)
            if package := network.kind.package:
                require(package, package, where)
        if network.file:
            check_user_code(f"flows.{name}", network.model, network.files)


def locate_weights(flow: FlowSettings) -> str | None:
    """Return the path of a flow network's weights, or None if the estimator has no weights file.

    If the setting `weights` names a published checkpoint, such as `C_T_V1` or `things`, the
    result is the path to which the workflow downloads that checkpoint.
    """
    if flow.weights_file or not (flow.is_network and flow.weights):
        return flow.weights_file
    return f"{CHECKPOINTS[flow.kind.package or 'torchvision']}/{flow.name}/{flow.weights}.ckpt"


def digest_library_code(flow: FlowSettings, uses_conda: bool) -> dict[str, str]:
    """Hash the source code that runs a flow network, so that Snakemake reruns jobs if it changes.

    The workflow already hashes the modules that each job's script imports. That misses the
    network's modules, which are imported dynamically, so this function hashes them. But the
    network's class is imported dynamically, so its modules have to be hashed here.

    Args:
        flow: The settings of the flow estimator.
        uses_conda: Whether the jobs run in conda environments. If so, the version of a package such
            as ptlflow is the one pinned for conda, and not the installed one.

    Returns:
        The hash of each flowpose module that the network uses, by its path. If the network comes
        from a package such as ptlflow, one more entry has that package's version. The dictionary is
        empty if the estimator is not a neural network.
    """
    if not flow.is_network:
        return {}
    module = f"flowpose.flow.networks.{flow.network_class.partition(':')[0]}"
    package = flow.kind.package
    versions = {f"the version of {package}": _find_version(package, uses_conda)} if package else {}
    return digest_modules(module) | versions


@cache
def _find_version(package: str, uses_conda: bool) -> str:
    """Look up which version of a Python package the Snakemake jobs will use.

    Normally, this is the installed version. If the jobs run in conda environments, or if the
    package is not installed, it is the version pinned in `envs/<package>.post-deploy.sh`.
    """
    if not uses_conda and find_spec(package):
        return version(package)
    script = (SCRIPTS.parents[1] / "envs" / f"{package}.post-deploy.sh").read_text()
    return re.search(rf"{package}==(\S+)", script)[1]
