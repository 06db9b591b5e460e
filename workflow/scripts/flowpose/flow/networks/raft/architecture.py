"""torchvision's RAFT, imported without `torch._dynamo`.

torchvision imports one function of `torch._dynamo`, for an operator that RAFT does not use. That
import takes a third of the time of a short job, so it is put off until the function is called.
"""

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from importlib import import_module
from types import ModuleType
from typing import Any

import torch  # noqa: F401  PyTorch itself must not see the stand-in.

__all__ = ["RAFT", "get_model_weights", "raft_large", "raft_small"]

_DYNAMO = "torch._dynamo.utils"


def _is_compile_supported(*arguments: Any) -> Any:
    return import_module(_DYNAMO).is_compile_supported(*arguments)


def _load_other(name: str) -> Any:
    """Replace the stand-in by the real module, for a torchvision that needs more of the module."""
    if name.startswith("__"):
        raise AttributeError(name)
    del sys.modules[_DYNAMO]
    return getattr(import_module(_DYNAMO), name)


@contextmanager
def _defer_dynamo() -> Iterator[None]:
    """Let a stand-in provide that function in a `with` block, unless the real module is there."""
    stand_in = ModuleType(_DYNAMO)
    vars(stand_in).update(is_compile_supported=_is_compile_supported, __getattr__=_load_other)
    sys.modules.setdefault(_DYNAMO, stand_in)
    try:
        yield
    finally:
        if sys.modules.get(_DYNAMO) is stand_in:
            del sys.modules[_DYNAMO]


with _defer_dynamo():
    from torchvision.models import get_model_weights
    from torchvision.models.optical_flow import RAFT, raft_large, raft_small
