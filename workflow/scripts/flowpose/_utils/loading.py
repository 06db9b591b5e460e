"""Cache loaded networks in a worker process, so that they are not loaded again for each video.

Caching is off until `keep_networks` is called. Only the workers that process a data set call it.
"""

import atexit
from collections.abc import Callable, Hashable
from contextlib import AbstractContextManager, ExitStack, nullcontext
from functools import partial
from typing import Any, TypeVar

_Network = TypeVar("_Network")

_kept: dict[Hashable, Any] = {}
_open = ExitStack()
# Closing a network imports modules, which fails once Python has begun to shut down.
atexit.register(_open.close)
_version: object = None


def keep_networks(version: object) -> None:
    """Make this process cache the neural networks that `load_once` and `open_once` load.

    Args:
        version: Any value that changes when the networks' files change, such as their hashes. The
            cache is emptied whenever this value differs from that of the previous call. None turns
            caching off.
    """
    global _version
    if version != _version:
        _version = version
        _kept.clear()
        _open.close()


def load_once(load: Callable[..., _Network], *arguments: Hashable) -> _Network:
    """Load a network by calling `load(*arguments)`, or return it from this process's cache.

    The cache is used only after `keep_networks` has turned it on. Otherwise, every call loads the
    network again.

    Args:
        load: The function or class that loads the network.
        *arguments: The arguments for `load`. Together with `load`, they are the cache key.

    Returns:
        The result of `load`.
    """
    return _get((load, *arguments), partial(load, *arguments))


def open_once(
    key: Hashable, opening: AbstractContextManager[_Network]
) -> AbstractContextManager[_Network]:
    """Wrap a context manager that loads a network, so that the network can be cached.

    If `keep_networks` has turned caching on, the network is loaded only once per key. It is then
    not released at the end of the `with` block, but stays in memory for the next call.

    Args:
        key: Identifies the network in the cache.
        opening: A context manager, not yet entered, that loads the network.

    Returns:
        A context manager that gives the network. Without caching, this is `opening` itself.
    """
    if _version is None:
        return opening
    return nullcontext(_get(key, partial(_open.enter_context, opening)))


def _get(key: Hashable, load: Callable[[], _Network]) -> _Network:
    """Return the cached network for a key, calling `load` if it is missing or caching is off."""
    if _version is None:
        return load()
    if key not in _kept:
        _kept[key] = load()
    return _kept[key]
