"""Building a user's pose model or detector on a device."""

from collections.abc import Callable, Iterator
from contextlib import ExitStack, chdir, contextmanager
from importlib.util import find_spec
from pathlib import Path
from types import ModuleType
from typing import Any, NamedTuple

from flowpose._utils.loading import open_once
from flowpose._utils.user_code import allow_imports, explain_errors, load_function
from flowpose.errors import check


class _Built(NamedTuple):
    """A model with its own modules, and its working directory, which research code often sets."""

    model: Callable[..., Any]
    modules: dict[str, ModuleType]
    folder: Path


def name_model(model: str | Callable[..., Any]) -> str:
    """Name a model for messages: as in the config, or by its function or class."""
    return model if isinstance(model, str) else getattr(model, "__name__", type(model).__name__)


@contextmanager
def open_model(
    model: str | Callable[..., Any], weights: str | None, device: str
) -> Iterator[Callable[..., Any]]:
    """Build a model, which can be used within a `with`. A callable is the model itself.

    Args:
        model: The function that builds it, such as `my_model.py:build`.
        weights: A path that this function gets after the device.
        device: "cpu", "cuda", or "auto" for a GPU if PyTorch can use one.

    Raises:
        InputError: The function is missing, fails, or returns no callable.
    """
    if not isinstance(model, str):
        check(not weights, "weights", "no effect, as the model is built already")
        yield model
        return
    with (
        open_once((model, weights, device), _build(model, weights, device)) as built,
        allow_imports(model.rpartition(":")[0], built.modules),
        chdir(built.folder),
    ):
        yield built.model


@contextmanager
def _build(model: str, weights: str | None, device: str) -> Iterator[_Built]:
    """Call the user's function. Only its GPU stays reserved within the `with`."""
    paths = [str(Path(weights).absolute())] if weights else []
    modules: dict[str, ModuleType] = {}
    with ExitStack() as stack:
        device = choose_device(device, stack)
        with allow_imports(model.rpartition(":")[0], modules), chdir("."), explain_errors(model):
            built = _Built(load_function(model, model)(device, *paths), modules, Path.cwd())
        problem = f"expected it to return a function of images, found {type(built.model).__name__}"
        check(callable(built.model), model, problem)
        yield built


def choose_device(device: Any, stack: ExitStack) -> str:
    """Reserve a GPU until the stack closes. Return its name, such as "cuda:3", or "cpu"."""
    if device == "cpu" or not find_spec("torch"):
        # Only PyTorch can tell us which GPU is free.
        return "cuda:0" if device == "cuda" else "cpu"
    from flowpose._utils.devices import compute_device

    return str(stack.enter_context(compute_device(device)))
