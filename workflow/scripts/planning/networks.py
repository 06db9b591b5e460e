"""The flow networks of a config: whether they can run, and which weights are compiled."""

from collections.abc import Iterable
from importlib.util import find_spec
from pathlib import Path
from typing import Any

from snakemake.exceptions import WorkflowError

from flowpose.errors import InputError, check
from flowpose.settings import FlowSettings
from planning.code_digest import digest_source
from planning.dataset import Dataset
from planning.given_files import suggest_path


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
                digest_source(Path(file))
            except SyntaxError as error:
                place = f"{error.filename}, line {error.lineno}"
                raise InputError(f"{where}: {place}: {error.msg}") from error


def find_checkpoint(dataset: Dataset, folder: str, name: str) -> tuple[Any, str]:
    """Find what a job of `compile_raft` compiles.

    Args:
        dataset: The data set of the run.
        folder: The folder of its output within that of the data set; empty for `flow.weights`.
        name: The name of that file, without `.int8.h5`.

    Returns:
        The file of the weights, and the name of the model.
    """
    if folder:
        sequence = dataset.sequence(folder.removesuffix(dataset.cache))
        return sequence.file(name), sequence.settings.flow.network.model
    first = next(iter(dataset.sequences))
    for variant in dataset.variants:
        sequence = dataset.sequence(f"{variant}/{first}")
        flow = sequence.settings.flow
        is_compiled = flow.weights_file and flow.precision != "exact"
        if is_compiled and sequence.int8_file("raft_0") == f"{dataset.folder}/{name}.int8.h5":
            return sequence.file("raft_0"), flow.network.model
    raise WorkflowError(f"With this config, there is no {name}.int8.h5: see flow.")
