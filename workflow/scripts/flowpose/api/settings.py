"""The arguments of the Python API that are keys or parts of a config (config/README.md).

A part is the name of a built-in one, an object of its settings, or a dictionary as in a config.
"""

from collections.abc import Mapping
from typing import Any, TypeVar

from flowpose._utils.validation import Model
from flowpose.errors import check
from flowpose.flow.networks.opening import Module
from flowpose.settings import (
    EstimateSettings,
    FilterSettings,
    FinetuningSettings,
    FlowSettings,
    FrameSettings,
    PaperSettings,
    PoseSettings,
    VideoSettings,
    fill_in_step,
    merge,
)
from flowpose.settings.parts import ESTIMATORS, FINETUNINGS, FLOWS, OWN_VIDEO, REFINEMENTS

Keys = Mapping[str, Any]
EstimatorLike = str | EstimateSettings | Keys
FlowLike = str | FlowSettings | Keys
FinetuningLike = str | FinetuningSettings | Keys

_BUILT_IN: dict[type[Model], Mapping[str, Keys]] = {
    EstimateSettings: ESTIMATORS,
    FlowSettings: FLOWS,
    FinetuningSettings: FINETUNINGS,
    FilterSettings: REFINEMENTS["filter"],
    PaperSettings: REFINEMENTS["paper"],
    PoseSettings: REFINEMENTS["guided"],
}
# The key `model` for any module that is neither torchvision's RAFT nor of ptlflow.
_OWN_MODULE = "network.py:build"
_ModelT = TypeVar("_ModelT", bound=Model)


def parse_video(frames: FrameSettings | Keys | None, **keys: Any) -> VideoSettings:
    """Validate the keys of a video. Those of `frames` change the defaults for an own video.

    Raises:
        InputError: A key is unknown, or a value is not allowed.
    """
    if isinstance(frames, Model):
        frames = frames.model_dump(exclude_unset=True)
    keys["frames"] = {} if frames is None else frames
    settings = VideoSettings.parse(fill_in_step(merge(OWN_VIDEO, keys)))
    has_both = settings.focal_length and settings.intrinsics
    check(not has_both, "focal_length", "no effect together with intrinsics", "set only one")
    return settings


def select_video_keys(arguments: Keys) -> dict[str, Any]:
    """Pick those arguments of a call that are fields of `VideoSettings`, such as `fps`."""
    return {name: value for name, value in arguments.items() if name in VideoSettings.model_fields}


def parse_selection(frames: FrameSettings | Keys | None) -> dict[str, Any]:
    """List the keys of `frames` that are set. Raise an InputError for those that need a `Clip`."""
    if not isinstance(frames, Model):
        frames = VideoSettings.parse({"frames": frames or {}}).frames
    keys = frames.model_dump(exclude_unset=True, exclude_none=True)
    for name in sorted(keys.keys() & {"count", "width", "max_side", "jpeg"}):
        remedy = "use frames.end" if name == "count" else "use max_side, outside frames"
        check(False, f"frames.{name}", "only a Clip or a study can use this key", remedy)
    return keys


def parse_part(name: str, value: str | Model | Keys, kind: type[_ModelT]) -> _ModelT:
    """Validate a part, and fill in its defaults.

    Args:
        name: The name of the argument, for messages.
        kind: The class of its settings.

    Raises:
        InputError: The value or one of its keys is unknown, or a value is not allowed.
    """
    return kind.parse(list_keys(name, value, kind), prefix=f"{name}.")


def parse_flow(name: str, value: FlowLike, network: Module | None = None) -> FlowSettings:
    """Validate a flow. A module replaces its `model` and `weights`, and gets its other keys.

    Args:
        name: The name of the argument, for messages.

    Raises:
        InputError: A key is not valid or does not fit the model, or the module is none of PyTorch.
    """
    flow = parse_part(name, value, FlowSettings)
    if network is not None:
        keys = {**list_keys(name, value, FlowSettings), "model": _name_model(network, flow)}
        # The module has its weights, so this name is never opened.
        flow = parse_part(name, keys | {"weights": "network"}, FlowSettings)
        if flow.model == _OWN_MODULE:
            # Messages should name its class, and not a file that does not exist.
            flow = flow.model_copy(update={"model": type(network).__name__})
    flow.check_keys(name)
    return flow


def list_keys(name: str, value: str | Model | Keys, kind: type[Model]) -> Keys:
    """List the keys that a part sets itself."""
    if isinstance(value, kind):
        return {key: getattr(value, key) for key in value.model_fields_set}
    if isinstance(value, Mapping):
        return value
    names = _BUILT_IN[kind]
    problem = f"expected {kind.__name__}, a dictionary or one of {', '.join(names)}"
    found = repr(value) if isinstance(value, str) else type(value).__name__
    check(isinstance(value, str) and value in names, name, f"{problem}, found {found}")
    return names[str(value)]


def _name_model(network: Module, flow: FlowSettings) -> str:
    """Choose the key `model` that runs a module. It stays if it names a network of that kind."""
    name = type(network).__name__
    problem = f"expected a torch.nn.Module, found {name}"
    check(hasattr(network, "state_dict") and not isinstance(network, type), "network", problem)
    if flow.is_network and not flow.kind.is_optimised:
        return flow.model
    package = type(network).__module__.partition(".")[0]
    if package == "torchvision" and name == "RAFT":
        return flow.model if flow.is_network else "raft_large"
    return f"ptlflow:{name.lower()}" if package == "ptlflow" else _OWN_MODULE
