"""Keeping the networks of a worker from one video to the next. Other processes keep none."""

from collections.abc import Callable, Hashable
from contextlib import AbstractContextManager, ExitStack, nullcontext
from functools import partial
from typing import Any, TypeVar

_Network = TypeVar("_Network")

_kept: dict[Hashable, Any] = {}
_open = ExitStack()
_version: object = None


def keep_networks(version: object) -> None:
    """Let this process keep each network that it loads from now on.

    Args:
        version: Identifies their files. If it changes, they are loaded again. None keeps nothing.
    """
    global _version
    if version != _version:
        _version = version
        _kept.clear()
        _open.close()


def load_once(load: Callable[..., _Network], *arguments: Hashable) -> _Network:
    """Call a function, unless this process has kept its result for the same arguments."""
    return _get((load, *arguments), partial(load, *arguments))


def open_once(
    key: Hashable, opening: AbstractContextManager[_Network]
) -> AbstractContextManager[_Network]:
    """Do the same for a network that a `with` loads. A kept one stays open, and keeps its GPU."""
    if _version is None:
        return opening
    return nullcontext(_get(key, partial(_open.enter_context, opening)))


def _get(key: Hashable, load: Callable[[], _Network]) -> _Network:
    if _version is None:
        return load()
    if key not in _kept:
        _kept[key] = load()
    return _kept[key]
