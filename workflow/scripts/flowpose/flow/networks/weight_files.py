"""Find a PyTorch network's weights in a checkpoint, and check, copy and download weights.

A file that belongs to another network raises an error that says what to do.
"""

import re
from collections.abc import Callable, Iterable, Iterator
from copy import deepcopy
from dataclasses import dataclass
from itertools import takewhile
from pathlib import Path
from typing import Any

import torch
from torch import Tensor, nn
from torch.overrides import TorchFunctionMode

from flowpose.arrays import File
from flowpose.errors import InputError, Message, check
from flowpose.flow.networks.checkpoint_files import check_loaded, load_tensors, walk

# Weights in one of these places of a checkpoint win over those in a later one, and over all others.
_USUAL_KEYS = ((), ("state_dict",), ("model",), ("model_state_dict",))

# Translates a name in a checkpoint to the network's, or to None if the tensor is redundant.
Renaming = Callable[[str], str | None]


@dataclass(frozen=True)
class WeightSet:
    """A tensor for each of a network's, from one place of a checkpoint.

    Attributes:
        keys: The keys that lead to the dictionary with the tensors.
        prefix: What wrapping modules have put before the tensors' names, such as "module.".
        state: The tensors, by the network's names.
        surplus: The names of learned tensors among these, for which the network has no place.
    """

    keys: tuple[str, ...]
    prefix: str
    state: dict[str, Any]
    surplus: list[str]


def read_checkpoint(path: File, name: str) -> Any:
    """Read a checkpoint file for `set_weights`, without executing code from it.

    Args:
        path: A file of `torch.save` or of safetensors.
        name: The name of the network, for error messages.

    Returns:
        The whole content of the file, as from `load_tensors`.

    Raises:
        InputError: The file is missing or damaged, has another format, or has no weights that load
            without executing code.
        FlowposeError: The operating system cannot read the file.
    """
    remedy = f"set flow.weights to a file with the state_dict of {name}"
    check(Path(path).is_file(), path, "no such file", remedy)
    content = load_tensors(path)
    if not any(_list_states(content, str)):
        # The file may have the whole module in place of its weights.
        check_loaded(content, path)
        raise InputError(f"{path}: not a checkpoint: it has no dictionary of tensors ({remedy})")
    return content


def _list_states(content: object, rename: Renaming) -> Iterator[tuple[tuple[str, ...], dict]]:
    """Yield the keys of each dictionary of a checkpoint that has weights, and those weights."""
    for keys, item in walk(content):
        state = {
            new_name: value
            for name, value in (item.items() if isinstance(item, dict) else ())
            if _is_weight(name, value) and (new_name := rename(_drop_compilation(name)))
        }
        if state:
            yield keys, state


def _is_weight(name: object, value: object) -> bool:
    """Tell whether an item can be part of a `state_dict`: a tensor, or a module's extra state."""
    return isinstance(name, str) and (torch.is_tensor(value) or name.endswith("_extra_state"))


def _drop_compilation(name: str) -> str:
    """Remove the marks of `torch.compile`, which may wrap any layer, from a tensor's name."""
    return name.replace("_orig_mod.", "")


def unwrap_names(names: Iterable[str]) -> list[str]:
    """Remove what wrapping modules have added to the names in a `state_dict`.

    That is the prefix that all names share, such as "module." of `DataParallel`, and "_orig_mod."
    of `torch.compile`, which may also wrap single layers.

    Args:
        names: All names of the `state_dict`.

    Returns:
        The shortened names, in the same order.

    Examples:
        >>> unwrap_names(["model.encoder._orig_mod.weight", "model.head.weight"])
        ['encoder.weight', 'head.weight']
    """
    paths = [_drop_compilation(name).split(".") for name in names]
    levels = zip(*(path[:-1] for path in paths), strict=False)
    shared = list(takewhile(lambda parts: len(set(parts)) == 1, levels))
    return [".".join(path[len(shared) :]) for path in paths]


def find_weights(model: nn.Module, content: object, rename: Renaming = str) -> list[WeightSet]:
    """List the places of a checkpoint that have all of a module's tensors, by names and shapes.

    `set_weights` describes the arguments.
    """
    own_state, found = model.state_dict(), []
    names = dict(zip(own_state, unwrap_names(own_state), strict=True))
    first, short = next(iter(names.items()), ("", ""))
    own_wrappers = _drop_compilation(first).removesuffix(short).split(".")[:-1]
    for keys, state in _list_states(content, rename):
        for prefix in (key.removesuffix(short) for key in state if f".{key}".endswith(f".{short}")):
            if any(
                prefix + name not in state or _shape(state[prefix + name]) != _shape(own_state[own])
                for own, name in names.items()
            ):
                continue
            # What seems a wrapper of the module may be its only part, of which the file has more.
            scope = f".{prefix}"
            for wrapper in reversed(own_wrappers):
                scope = scope.removesuffix(f"{wrapper}.")
            others = state.keys() - {prefix + name for name in names.values()}
            surplus = [n for n in others if f".{n}".startswith(scope) and _is_learned(state[n])]
            tensors = {own: state[prefix + name] for own, name in names.items()}
            found.append(WeightSet(keys, prefix, tensors, sorted(surplus)))
    return found


def _shape(value: object) -> tuple[int, ...]:
    return tuple(getattr(value, "shape", ()))


def _is_learned(value: Any) -> bool:
    """Tell a layer's tensor from a counter or a random generator's state, which are integral."""
    return torch.is_tensor(value) and value.is_floating_point() and bool(value.frac().any())


def _are_equal(first: Any, second: Any) -> bool:
    """Compare two tensors, or two extra states of a module."""
    if torch.is_tensor(first) and torch.is_tensor(second):
        return torch.equal(first, second)
    return repr(first) == repr(second)


def _choose_weights(found: list[WeightSet], path: File, name: str) -> WeightSet:
    """Choose among the complete sets of weights in a checkpoint, unless that would be a guess."""
    usual = ([item for item in found if item.keys == keys] for keys in _USUAL_KEYS)
    first, *others = sets = next(filter(None, usual), found)
    if not all(_are_equal(x, item.state[key]) for item in others for key, x in first.state.items()):
        places = ", ".join(".".join([*item.keys, f"{item.prefix}*"]) for item in sets)
        problem = f"the file has several sets of weights of {name}, which differ: {places}"
        check(False, path, problem, "save the state_dict that you want in a file of its own")
    return first


def _describe_mismatch(model: nn.Module, content: object, rename: Renaming) -> Message:
    """Say how the dictionary of a checkpoint that is most like a module's differs from it."""
    states = [model.state_dict(), *(state for _, state in _list_states(content, rename))]
    expected, *candidates = (
        set(zip(unwrap_names(state), map(_shape, state.values()), strict=True)) for state in states
    )
    found = max(candidates, key=lambda item: (len(item & expected), len(item)))
    example, _ = min(expected - found or found - expected)
    return (
        f"the file matches {len(found & expected)} of the network's {len(expected)} tensors and "
        f"has {len(found)} in all; {example} differs"
    )


def set_weights(
    model: nn.Module, content: object, path: File, name: str, rename: Renaming = str
) -> None:
    """Find a module's weights in the content of a checkpoint, and load them into the module.

    Args:
        model: The module whose weights are overwritten.
        content: A `state_dict`, or anything that has one in it. The names of the tensors may have
            another prefix than the module's.
        path: The file that the weights come from, for error messages.
        name: The name of the network, for error messages.
        rename: The translation of the file's names of tensors. The default keeps them.

    Raises:
        InputError: A tensor is missing, has a wrong shape, or is not finite. Or the file has
            further layers, or several sets of weights that differ.
    """
    remedy = "change flow.weights or flow.model"
    if not (found := find_weights(model, content, rename)):
        problem = _describe_mismatch(model, content, rename)
        check(False, path, f"not a checkpoint of {name}: {problem}", remedy)
    chosen = _choose_weights(found, path, name)
    # A larger network may have all of this one's tensors, but would give another flow.
    problem = f"not a checkpoint of {name}, which lacks the file's {', '.join(chosen.surplus[:3])}"
    check(not chosen.surplus, path, problem, remedy)
    check_loaded(chosen.state, path)
    # The module's own dictionary also states the versions of its layers.
    state = model.state_dict()
    state.update(chosen.state)
    model.load_state_dict(state)
    remedy = "the file is damaged or from a training run that diverged; use another checkpoint"
    check(has_finite_weights(model), path, "some weights are not finite", remedy)


def copy_module(model: nn.Module) -> nn.Module:
    """Make a deep copy of a PyTorch module, even if it holds tensors from a training step.

    A plain `deepcopy` refuses tensors that are part of an autograd graph, which some networks, such
    as CRAFT, store as attributes. Here they are copied without their graph.
    """
    # With gradients, the copy of a TorchScript module would depend on the original.
    with torch.no_grad(), _DetachingCopies():
        copy = deepcopy(model)
    for weights, original in zip(copy.parameters(), model.parameters(), strict=True):
        weights.requires_grad_(original.requires_grad)
    return copy


class _DetachingCopies(TorchFunctionMode):
    """A context manager in which `deepcopy` detaches non-leaf tensors instead of refusing them."""

    def __torch_function__(self, function: Any, _: Any, args: Any = (), kwargs: Any = None) -> Any:
        if function is Tensor.__deepcopy__ and not args[0].is_leaf:
            return args[0].detach().clone()
        return function(*args, **kwargs or {})


def has_finite_weights(model: nn.Module) -> bool:
    """Check that all parameters of a module are finite, and that no buffer contains NaN.

    Buffers may contain infinity, because masks often do.
    """
    flags = [~weights.isfinite().all() for weights in model.parameters()]
    flags += [buffer.isnan().any() for buffer in model.buffers()]
    # A GPU is waited for only once.
    return not (flags and torch.stack(flags).cpu().any())


def download_weights(url: str, path: Path | None, where: str) -> Path:
    """Download a published checkpoint, unless the file already exists, and return its path.

    Args:
        url: The address. If the file's name ends in the first digits of its SHA-256, as those of
            torchvision and ptlflow do, the download is verified.
        path: The file to write. None uses PyTorch's hub cache, where those packages look, too.
        where: The setting that names the checkpoint, for the error message.

    Raises:
        InputError: The download has failed.
    """
    name = url.rpartition("/")[2]
    path = path or Path(torch.hub.get_dir(), "checkpoints", name)
    if not path.exists():
        digits = re.search(r"-([0-9a-f]{8,})\.", name)
        try:
            path.parent.mkdir(parents=True, exist_ok=True)
            torch.hub.download_url_to_file(url, str(path), digits and digits[1], progress=False)
        except (OSError, RuntimeError) as error:
            remedy = f"download it manually to {path}"
            raise InputError(f"{where}: cannot download {url}: {error} ({remedy})") from error
    return path
