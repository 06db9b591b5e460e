"""Loading of RAFT's checkpoints into torchvision's implementation.

The original RAFT repository (princeton-vl) names its layers differently from torchvision. Both
namings are accepted.
"""

import re
from pathlib import Path

import torch
from torchvision.models import get_model_weights
from torchvision.models.optical_flow import RAFT, raft_large, raft_small

from flowpose.arrays import File
from flowpose.errors import InputError, check
from flowpose.flow.networks.fast_weights import is_marked, mark, mark_doubts, read_doubts
from flowpose.flow.networks.weight_files import (
    download_weights,
    find_weights,
    read_checkpoint,
    set_weights,
)

_BUILDERS = {"raft_large": raft_large, "raft_small": raft_small}

# Names in princeton-vl's checkpoints -> names in torchvision's. A wrapper's prefix may come first.
_RENAMES = [
    (r"\bfnet\.", "feature_encoder."),
    (r"\bcnet\.", "context_encoder."),
    (r"\b(\w+_encoder)\.(conv|norm)1\.", r"\1.convnormrelu.\2."),
    (r"\b(\w+_encoder)\.conv2\.", r"\1.conv."),
    (r"(layer\d\.\d)\.(conv|norm)(\d)\.", r"\1.convnormrelu\3.\2."),
    (r"convnormrelu(\d?)\.conv\.", r"convnormrelu\1.0."),
    (r"convnormrelu(\d?)\.norm\.", r"convnormrelu\1.1."),
    (r"\bupdate_block\.encoder\.convc(\d)\.", r"update_block.motion_encoder.convcorr\1.0."),
    (r"\bupdate_block\.encoder\.convf(\d)\.", r"update_block.motion_encoder.convflow\1.0."),
    (r"\bupdate_block\.encoder\.conv\.", r"update_block.motion_encoder.conv.0."),
    (r"\.gru\.conv([zrq])(\d?)\.", r".recurrent_block.convgru\2.conv\1."),
    (r"convgru\.", "convgru1."),
    (r"\bupdate_block\.mask\.0\.", "mask_predictor.convrelu.0."),
    (r"\bupdate_block\.mask\.2\.", "mask_predictor.conv."),
]


def load_raft(path: File, model: str = "raft_large") -> RAFT:
    """Load RAFT from a checkpoint of the original repository, of torchvision or of flowpose.

    Args:
        path: The checkpoint file. No code in it is executed.
        model: The architecture, "raft_large" or "raft_small".

    Returns:
        torchvision's RAFT with these weights, on the CPU and in evaluation mode.

    Raises:
        InputError: The architecture is unknown, or the file is missing, is damaged or has the
            weights of another network.
    """
    check(model in _BUILDERS, f"model: {model}", f"must be {' or '.join(_BUILDERS)}")
    content = read_checkpoint(path, model)
    # The random initial weights must not change the caller's random numbers.
    with torch.random.fork_rng(devices=[]):
        raft = _BUILDERS[model]()
        (other,) = _BUILDERS.keys() - {model}
        is_wrong = not find_weights(raft, content, _convert_key)
        if is_wrong and find_weights(_BUILDERS[other](), content, _convert_key):
            remedy = f"set flow.model to {other}, or change flow.weights"
            problem = f"expected weights of {model}, found those of {other}"
            raise InputError(f"{path}: {problem} ({remedy})")
    set_weights(raft, content, path, model, _convert_key)
    if is_marked(path):
        mark(raft)
    mark_doubts(raft, read_doubts(path))
    return raft.eval()


def download_raft(model: str, name: str, path: Path | None = None) -> Path:
    """Download weights of RAFT that torchvision publishes, unless the file already exists.

    Args:
        model: The architecture, "raft_large" or "raft_small".
        name: torchvision's name of the weights, such as "C_T_V1".
        path: The file to write. None uses PyTorch's hub cache.

    Returns:
        The path of the checkpoint file.

    Raises:
        InputError: The download has failed.
    """
    return download_weights(get_model_weights(model)[name].url, path, f"flow.weights: {name}")


def _convert_key(key: str) -> str | None:
    """Translate a tensor's name from the original RAFT repository to torchvision's name.

    The original checkpoints store some normalisation layers under two names. For the redundant
    name, the result is None.
    """
    # The norm of a block's shortcut is stored twice.
    if re.search(r"layer\d\.\d\.norm[34]\.", key):
        return None
    for pattern, replacement in _RENAMES:
        key = re.sub(pattern, replacement, key)
    return key
