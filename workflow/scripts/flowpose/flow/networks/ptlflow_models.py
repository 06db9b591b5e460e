"""Calls into ptlflow, a third-party collection of optical flow networks.

These functions build, download and run a model by its name, and turn ptlflow's failures into
messages that say what to do. `ptlflow_network` builds on them.
"""

import io
import warnings
from contextlib import redirect_stdout
from difflib import get_close_matches
from pathlib import Path
from types import ModuleType
from typing import Any

from jaxtyping import Float
from torch import Tensor

from flowpose._utils.extras import advise_installing
from flowpose._utils.stderr import silence_stderr
from flowpose.errors import InputError, check, describe_full_gpu
from flowpose.flow.networks.weight_files import download_weights


def build_model(model: str) -> Any:
    """Build an optical flow model of the ptlflow package, with untrained weights.

    Args:
        model: The name of the model in ptlflow, such as "sea_raft_m".

    Returns:
        The PyTorch module.

    Raises:
        InputError: ptlflow is not installed, has no such model, or cannot build it on this machine.
    """
    ptlflow = _import_ptlflow(model)
    try:
        return ptlflow.get_model(model)
    except (ValueError, OSError) as error:
        # Some models need a compiled extension, and some download a backbone.
        reason = " ".join(str(error).split("':\n")[-1].split())
        problem = f"ptlflow cannot build this model on this machine: {reason}"
        raise InputError(f"flow.model: ptlflow:{model}: {problem}") from error


def run_model(model: Any, name: str, pair: Float[Tensor, "1 2 3 h w"]) -> Any:
    """Run a model of the ptlflow package on one pair of images.

    Args:
        model: The PyTorch module.
        name: The value of the setting `flow.model`, for error messages.
        pair: The two images, in BGR order and with values from 0 to 1.

    Returns:
        The flow from the first image to the second in pixels, shape (1, 2, h, w).

    Raises:
        InputError: The model fails on the pair, for example because the images are too small.
    """
    try:
        return model({"images": pair})["flows"][:, 0]
    except (RuntimeError, AssertionError, IndexError) as error:
        if describe_full_gpu(error):
            raise
        problem = f"failed on two frames of {pair.shape[-1]} x {pair.shape[-2]} px: {error}"
        remedy = "some models need larger frames; those that need three frames cannot be used"
        raise InputError(f"flow.model: {name}: {problem} ({remedy})") from error


def download_checkpoint(model: str, checkpoint: str, path: Path | None = None) -> Path:
    """Download pretrained weights of a ptlflow model, unless the file already exists.

    Args:
        model: The name of the model in ptlflow, such as "sea_raft_m".
        checkpoint: The name of the weights in ptlflow, such as "things".
        path: The file to write. None uses PyTorch's hub cache, where ptlflow itself looks.

    Returns:
        The path of the checkpoint file.

    Raises:
        InputError: ptlflow is not installed or has no such model or checkpoint, or the download has
            failed.
    """
    reference = _import_ptlflow(model).get_model_reference(model)
    urls = getattr(reference, "pretrained_checkpoints", {})
    where, remedy = f"flow.weights: {checkpoint}", f"set it to a file, or one of: {', '.join(urls)}"
    check(checkpoint in urls, where, f"ptlflow:{model} has no checkpoint of this name", remedy)
    return download_weights(urls[checkpoint], path, where)


def _import_ptlflow(model: str) -> ModuleType:
    """Import and return the ptlflow package, after checking that it offers the given model.

    The messages that ptlflow prints about missing optional packages are suppressed. A missing
    package or an unknown model raises an InputError.
    """
    try:
        with silence_stderr(), redirect_stdout(io.StringIO()), warnings.catch_warnings():
            import ptlflow
    except ModuleNotFoundError as error:
        problem = f"ptlflow:{model} needs the missing package {error.name}"
        raise InputError(f"flow.model: {problem} ({advise_installing('ptlflow')})") from error
    names = ptlflow.get_model_names()
    similar = ", ".join(get_close_matches(model, names, n=4) or names)
    check(model in names, f"flow.model: ptlflow:{model}", "no such model", f"ptlflow has {similar}")
    return ptlflow
