"""Build a user's pose model or person detector from a Python file, on the CPU or a free GPU."""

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
    """A user's model after it has been built, with the context that is needed to call it.

    Attributes:
        model: The callable that the user's build function has returned.
        modules: The modules that were imported from the user's folder, by name.
        folder: The working directory after the build, which research code often changes.
    """

    model: Callable[..., Any]
    modules: dict[str, ModuleType]
    folder: Path


def name_model(model: str | Callable[..., Any]) -> str:
    """Return the name by which error messages refer to a user's model.

    A string such as `my_model.py:build` is its own name. For a function, this is the function's
    name, and for another callable object, the name of its class.
    """
    return model if isinstance(model, str) else getattr(model, "__name__", type(model).__name__)


@contextmanager
def open_model(
    model: str | Callable[..., Any], weights: str | None, device: str
) -> Iterator[Callable[..., Any]]:
    """Build a user's pose model or detector, and make it available within a `with` block.

    If the model runs on a GPU, other flowpose processes cannot use that GPU until the block ends.
    Within the block, Python files next to the user's file can be imported. If the build function
    changes the working directory, that change also lasts until the block ends.

    Args:
        model: Either a string that names a function which builds the model, such as
            `my_model.py:build`, or a callable model that is already built.
        weights: The path of a weights file, or None. The build function is called as `build(device,
            weights)`, or as `build(device)` without weights.
        device: "cpu", "cuda", or "auto" for a GPU if PyTorch can use one.

    Yields:
        The callable model.

    Raises:
        InputError: The build function is missing, fails, or returns no callable; or `weights` is
            given for a model that is already built.
    """
    if not isinstance(model, str):
        check(not weights, "weights", "no effect on a model that is already built", "omit this key")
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
    """Build a user's model for use in a `with` block, by calling their function `model`.

    `model` names the function, such as `my_model.py:build`. The function gets the chosen device,
    and the path `weights` if one is given. If the device is a GPU, other flowpose processes cannot
    use it until the block ends.

    The user's function may import modules from its own folder, and may change the working
    directory. Both changes are undone when the function returns.

    Yields:
        The built model, with the modules and the working directory to restore before it is called.
    """
    paths = [str(Path(weights).absolute())] if weights else []
    modules: dict[str, ModuleType] = {}
    with ExitStack() as stack:
        device = choose_device(device, stack)
        with allow_imports(model.rpartition(":")[0], modules), chdir("."), explain_errors(model):
            built = _Built(load_function(model, model)(device, *paths), modules, Path.cwd())
        problem = f"this function must return a callable model, found {type(built.model).__name__}"
        check(callable(built.model), model, problem)
        yield built


def choose_device(device: Any, stack: ExitStack) -> str:
    """Choose the device for a user's model, and reserve it if it is a GPU.

    Args:
        device: "cpu", "cuda", or "auto" for a GPU if PyTorch can use one. If PyTorch is not
            installed, nothing is reserved, "cuda" gives "cuda:0", and "auto" gives the CPU.
        stack: The exit stack whose closing releases the GPU.

    Returns:
        The device's name, such as "cuda:3" or "cpu".

    Raises:
        FlowposeError: "cuda" is requested, but PyTorch cannot use a GPU.
    """
    if device == "cpu" or not find_spec("torch"):
        # Only PyTorch can tell us which GPU is free.
        return "cuda:0" if device == "cuda" else "cpu"
    from flowpose._utils.devices import compute_device

    return str(stack.enter_context(compute_device(device)))
