"""Saving of RAFT's weights under the names of the original repository (princeton-vl).

The module `weights` translates the names in the other direction.
"""

import logging
import re
from collections import OrderedDict
from pathlib import Path

import torch
from torchvision.models.optical_flow import RAFT

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.flow.networks.fast_weights import is_marked
from flowpose.io.storage.atomic import atomic_write

# Names in torchvision's checkpoints -> names in princeton-vl's.
_RENAMES = [
    (r"^(\w+_encoder)\.conv\.", r"\1.conv2."),
    (r"convnormrelu\.", "convnormrelu1."),
    (r"convnormrelu(\d)\.0\.", r"conv\1."),
    (r"convnormrelu(\d)\.1\.", r"norm\1."),
    (r"^feature_encoder\.", "fnet."),
    (r"^context_encoder\.", "cnet."),
    (r"motion_encoder\.conv(?:(c)orr|(f)low)(\d)\.0\.", r"encoder.conv\1\2\3."),
    (r"motion_encoder\.conv\.0\.", "encoder.conv."),
    (r"recurrent_block\.convgru(\d)\.conv([zrq])\.", r"gru.conv\2\1."),
    (r"^mask_predictor\.convrelu\.0\.", "update_block.mask.0."),
    (r"^mask_predictor\.conv\.", "update_block.mask.2."),
]
# The original scripts wrap the network in `DataParallel` before they load a checkpoint.
_PREFIX = "module."

_log = logging.getLogger(__name__)


def save_raft(network: object, path: File) -> None:
    """Write the weights of torchvision's RAFT as the original repository's checkpoints have them.

    Raises:
        InputError: The network is not RAFT.
    """
    problem = f"expected torchvision's RAFT, found {type(network).__name__}"
    remedy = "save another network with torch.save(network.state_dict(), path)"
    check(isinstance(network, RAFT), "network", problem, remedy)
    assert isinstance(network, RAFT)
    check(not Path(path).is_dir(), path, "this is a folder", "name a file, such as raft.pth")
    own = network.state_dict()
    state: OrderedDict[str, torch.Tensor] = OrderedDict()
    has_one_gru = not any(".convgru2." in key for key in own)
    for key, value in own.items():
        for pattern, replacement in _RENAMES:
            key = re.sub(pattern, replacement, key)
        if has_one_gru:
            key = re.sub(r"(gru\.conv[zrq])1", r"\1", key)
        # The original stores the norm of a block's shortcut twice.
        for name in key.replace(".downsample.1.", ".norm3."), key:
            state[_PREFIX + name] = value.detach().cpu().contiguous()
    # The marks and the doubts are in the metadata, where flowpose finds them in the file.
    vars(state)["_metadata"] = {"": vars(own)["_metadata"][""]}
    if is_marked(network):
        message = (
            "%s: these weights are from the fast mode, which only teaches RAFT to correct an "
            "existing flow near the person. Code that estimates a flow from scratch may get a much "
            "worse one (for such code, finetune in the exact mode)"
        )
        _log.warning(message, path)
    with atomic_write(path) as temporary:
        torch.save(state, temporary)
