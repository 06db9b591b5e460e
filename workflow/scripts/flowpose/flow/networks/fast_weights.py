"""The marks that a finetuning leaves on weights: that of the fast mode, and its doubts.

The fast mode only teaches RAFT to correct an existing flow near the person. A mark is in the
`_metadata` of the `state_dict`, which PyTorch saves with the weights, and ignores when it loads
them. Reading a mark needs no PyTorch, because the planning of a study and int8 do without it.
"""

import json
import zipfile
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

from flowpose.doubts import Doubt, gather_doubts, judge

FAST_MODE = "flowpose_fast_mode"
# The loss has compared the frames, so the photometric error cannot judge the network's flows.
FITS_FRAMES = "flowpose_fits_frames"
DOUBTS = "flowpose_doubts"


def mark(model: Any, name: str = FAST_MODE) -> None:
    """Put a mark into every `state_dict` of a PyTorch module, and of the module's copies."""
    # An attribute would change the module's fingerprint, which names the training's checkpoint.
    if not is_marked(model, name):
        _register(model, _HOOKS[name])


def _add_mark(_model: object, _state: object, _prefix: str, metadata: dict[str, Any]) -> None:
    metadata[FAST_MODE] = True


def _add_fit(_model: object, _state: object, _prefix: str, metadata: dict[str, Any]) -> None:
    metadata[FITS_FRAMES] = True


# A module that a user has pickled names its hooks.
_HOOKS = {FAST_MODE: _add_mark, FITS_FRAMES: _add_fit}


def mark_doubts(model: Any, doubts: Iterable[Doubt]) -> None:
    """Add doubts to those that every `state_dict` of a PyTorch module has."""
    if (doubts := gather_doubts(*(earlier := read_doubts(model)), *doubts)) != earlier:
        # The name is repeated in the text, so that a reader finds it in a file without unpickling.
        _register(model, partial(_add_doubts, json.dumps({DOUBTS: doubts})))


def _register(model: Any, hook: Callable[..., None]) -> None:
    from torch.nn import Module

    # A TorchScript module refuses this call as its own method, but runs the hook.
    Module.register_state_dict_post_hook(model, hook)


def _add_doubts(text: str, *arguments: Any) -> None:
    arguments[-1][DOUBTS] = text


def is_marked(weights: Any, mark: str = FAST_MODE) -> bool:
    """Tell whether a checkpoint file or a PyTorch module has a mark. None has no mark."""
    return mark in _read_metadata(weights)


def read_doubts(weights: Any) -> tuple[Doubt, ...]:
    """Read the doubts that a training has left in a checkpoint file or in a PyTorch module."""
    metadata = _read_metadata(weights)
    if (start := metadata.find(f'{{"{DOUBTS}": ')) >= 0:
        # The loading explains a damaged file.
        with suppress(ValueError):
            content, _ = json.JSONDecoder().raw_decode(metadata, start)
            return tuple(Doubt(*doubt) for doubt in content[DOUBTS])
    return ()


def _read_metadata(weights: Any) -> str:
    """Return a text with the names and the values of the marks of a file or a module."""
    if not isinstance(weights, str | Path):
        state = None if weights is None else weights.state_dict()
        layers = getattr(state, "_metadata", {}).values()
        return " ".join(f"{name} {value}" for layer in layers for name, value in layer.items())
    try:
        with zipfile.ZipFile(weights) as archive:
            # This small entry has everything but the tensors' values.
            names = [name for name in archive.namelist() if name.endswith("/data.pkl")]
            return b"".join(map(archive.read, names)).decode("latin1")
    except Exception:  # zipfile raises many types; the loading explains a missing or damaged file
        return ""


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
