"""The marks that a finetuning leaves on weights, above all that of the fast mode.

The fast mode only teaches RAFT to correct an existing flow near the person. A mark is in the
`_metadata` of the `state_dict`, which PyTorch saves with the weights, and ignores when it loads
them. This module does not import PyTorch, because the planning of a study and int8 do without it.
"""

import zipfile
from pathlib import Path
from typing import Any

from flowpose.doubts import judge

FAST_MODE = "flowpose_fast_mode"
# The loss has compared the frames, so the photometric error cannot judge the network's flows.
FITS_FRAMES = "flowpose_fits_frames"


def mark(model: Any, name: str = FAST_MODE) -> None:
    """Put a mark into every `state_dict` of a PyTorch module, and of the module's copies."""
    # An attribute would change the module's fingerprint, which names the training's checkpoint.
    if not is_marked(model, name):
        model.register_state_dict_post_hook(_HOOKS[name])


def _add_mark(_model: object, _state: object, _prefix: str, metadata: dict[str, Any]) -> None:
    metadata[FAST_MODE] = True


def _add_fit(_model: object, _state: object, _prefix: str, metadata: dict[str, Any]) -> None:
    metadata[FITS_FRAMES] = True


# A module that a user has pickled names its hooks.
_HOOKS = {FAST_MODE: _add_mark, FITS_FRAMES: _add_fit}


def is_marked(weights: Any, mark: str = FAST_MODE) -> bool:
    """Tell whether a checkpoint file or a PyTorch module has a mark. None has no mark."""
    if not isinstance(weights, str | Path):
        state = None if weights is None else weights.state_dict()
        return any(mark in item for item in getattr(state, "_metadata", {}).values())
    try:
        with zipfile.ZipFile(weights) as archive:
            # This small entry has everything but the tensors' values.
            names = [name for name in archive.namelist() if name.endswith("/data.pkl")]
            return any(mark.encode() in archive.read(name) for name in names)
    except Exception:  # zipfile raises many types; the loading explains a missing or damaged file
        return False


def check_fit_for_new_flow(weights: Any, where: str) -> None:
    """Refuse weights from the fast mode for a flow from scratch, unless `trust_inputs` is set.

    Args:
        weights: A checkpoint file, a PyTorch module, or None.
        where: The key that names the file, for the message.

    Raises:
        VerdictError: The weights have the mark.
    """
    judge(
        not is_marked(weights),
        f"{where}: {weights}" if isinstance(weights, str | Path) else "network",
        "these weights are from the fast mode, which only teaches RAFT to correct an existing flow "
        "near the person, so a flow from scratch may be much worse",
        "use pretrained weights, or weights from finetuning: exact",
    )
