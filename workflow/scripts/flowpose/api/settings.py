"""Validation of the settings that users pass as arguments to the Python API.

The arguments mirror the keys of a config (docs/reference/config.md). A group of settings, such
as `flow` or `refinement`, can be given in three forms: as the name of a built-in preset like
"raft", as a dictionary like the one in a config file, or as an object of its settings class.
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

# The built-in presets of each settings class, by their names.
_BUILT_IN: dict[type[Model], Mapping[str, Keys]] = {
    EstimateSettings: ESTIMATORS,
    FlowSettings: FLOWS,
    FinetuningSettings: FINETUNINGS,
    FilterSettings: REFINEMENTS["filter"],
    PaperSettings: REFINEMENTS["paper"],
    PoseSettings: REFINEMENTS["guided"],
}
# A placeholder for the setting `model`, for a user's module that is neither torchvision's RAFT nor
# a model of ptlflow. No such file is opened.
_OWN_MODULE = "network.py:build"
_ModelT = TypeVar("_ModelT", bound=Model)


def parse_video(frames: FrameSettings | Keys | None, **keys: Any) -> VideoSettings:
    """Validate the settings that describe a video, and fill in the defaults of the Python API.

    By default, about 30 frames per second are processed. Each is cropped around the person, and
    scaled down to a longer side of at most 320 pixels.

    Args:
        frames: The settings that select and scale the frames, such as `{"start": 2}`. Keys that are
            left out keep their defaults.
        **keys: Further fields of `VideoSettings`, such as `fps`, `crop` and `focal_length`.

    Returns:
        The complete settings.

    Raises:
        InputError: A key is unknown, a value is not allowed, or both `focal_length` and
            `intrinsics` are given.
    """
    if isinstance(frames, Model):
        frames = frames.model_dump(exclude_unset=True)
    keys["frames"] = {} if frames is None else frames
    settings = VideoSettings.parse(fill_in_step(merge(OWN_VIDEO, keys)))
    has_both = settings.focal_length and settings.intrinsics
    check(not has_both, "focal_length", "no effect together with intrinsics", "set only one")
    return settings


def select_video_keys(arguments: Keys) -> dict[str, Any]:
    """Pick those arguments of a call that describe the video, such as `fps` and `crop`.

    Args:
        arguments: All arguments of the call, by their names.

    Returns:
        The arguments whose names are fields of `VideoSettings`, ready for `parse_video`.
    """
    return {name: value for name, value in arguments.items() if name in VideoSettings.model_fields}


def parse_selection(frames: FrameSettings | Keys | None) -> dict[str, Any]:
    """Validate the argument `frames` of `video_poses` or `video_flow`, which selects the frames.

    Args:
        frames: The user's settings, such as `{"start": 2, "step": 3}`, or None.

    Returns:
        The keys that the user has set to a value other than None, without any defaults.

    Raises:
        InputError: A value is not valid, or one of the keys `count`, `width`, `max_side` and `jpeg`
            is set. These two functions do not support those keys.
    """
    if not isinstance(frames, Model):
        frames = VideoSettings.parse({"frames": frames or {}}).frames
    keys = frames.model_dump(exclude_unset=True, exclude_none=True)
    for name in sorted(keys.keys() & {"count", "width", "max_side", "jpeg"}):
        remedy = "use frames.end" if name == "count" else "use max_side, outside frames"
        check(False, f"frames.{name}", "only a Clip or a Snakemake study can use this key", remedy)
    return keys


def parse_part(name: str, value: str | Model | Keys, kind: type[_ModelT]) -> _ModelT:
    """Convert a preset's name, a dictionary or a settings object into validated settings.

    Args:
        name: The name of the user's argument, such as "refinement", for error messages.
        value: The user's argument, such as "guided" or `{"repair": False}`.
        kind: The settings class to create, such as `PoseSettings`.

    Returns:
        An object of that class, with defaults for all keys that `value` does not set.

    Raises:
        InputError: The preset or a key is unknown, or a value is not allowed.
    """
    return kind.parse(list_keys(name, value, kind), prefix=f"{name}.")


def parse_flow(name: str, value: FlowLike, network: Module | None = None) -> FlowSettings:
    """Validate the settings of an optical flow estimator, which may be the user's own module.

    Args:
        name: The name of the user's argument, such as "flow", for error messages.
        value: The name of a preset such as "raft", a dictionary, or `FlowSettings`.
        network: The user's PyTorch module, or None. A module replaces the keys `model` and
            `weights`, and the other keys apply to it.

    Returns:
        The complete settings of the estimator.

    Raises:
        InputError: A key is not valid or does not fit the model, or `network` is not a PyTorch
            module.
    """
    flow = parse_part(name, value, FlowSettings)
    if network is not None:
        keys = {**list_keys(name, value, FlowSettings), "model": _name_model(network, flow)}
        # The settings require a file of weights. The module has its own, so a placeholder will do.
        flow = parse_part(name, keys | {"weights": "network"}, FlowSettings)
        if flow.model == _OWN_MODULE:
            # Messages should name the module's class, and not the placeholder.
            flow = flow.model_copy(update={"model": type(network).__name__})
    flow.check_keys(name)
    return flow


def list_keys(name: str, value: str | Model | Keys, kind: type[Model]) -> Keys:
    """Return the settings that a preset, a dictionary or a settings object sets explicitly.

    Args:
        name: The name of the user's argument, for error messages.
        value: The name of a built-in preset, a dictionary, or an object of the class `kind`.
        kind: The settings class, which determines the available presets.

    Returns:
        The keys with their values, without defaults. A dictionary is returned unvalidated.

    Raises:
        InputError: The value has none of the three forms, or names an unknown preset.
    """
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
    """Choose the value of the setting `flow.model` for a flow network passed as a PyTorch module.

    The value tells flowpose how to call the network. Examples are "raft_large" for torchvision's
    RAFT, and "ptlflow:gma" for the model GMA of the package ptlflow. A module of unknown origin
    gets a placeholder value. If the user has already set `flow.model` to a ptlflow model or to
    their own Python file, that value is kept.
    """
    name = type(network).__name__
    problem = f"expected a torch.nn.Module, found {name}"
    check(hasattr(network, "state_dict") and not isinstance(network, type), "network", problem)
    if flow.is_network and not flow.kind.is_optimised:
        return flow.model
    package = type(network).__module__.partition(".")[0]
    if package == "torchvision" and name == "RAFT":
        return flow.model if flow.is_network else "raft_large"
    return f"ptlflow:{name.lower()}" if package == "ptlflow" else _OWN_MODULE
