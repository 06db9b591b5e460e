"""The defaults that depend on other keys."""

from collections.abc import Iterable, Mapping
from typing import Any, NamedTuple

from flowpose.settings.flow_kinds import DIS, FOLDER, RAFT, FlowKind, parse_model
from flowpose.settings.merging import get_value, merge


class Preset(NamedTuple):
    """Defaults that apply if some keys have certain values. For `flow.model`, that is its kind."""

    conditions: Mapping[str, Any]
    defaults: Mapping[str, Any]


# Without a finetuning, the paper's second cycle would repeat the first.
_WITHOUT_FINETUNING = {"cycles": 1, "flow": {"adaptation": "none"}}
# A later preset overrides an earlier one.
PRESETS = (
    # Fast motion needs a high rate.
    Preset(
        {"preset": "video"},
        {"crop": "person", "frames": {"first": 0, "rate": 30, "max_side": 320}},
    ),
    # This is fast, and needs no PyTorch.
    Preset(
        {"preset": "video", "mode": "ours"},
        {"flow": {"model": "dis"}, "pose": {"flow": "sparse"}},
    ),
    Preset({"mode": "paper"}, {"cycles": 2, "flow": {"iterations": 20, "adaptation": "finetune"}}),
    Preset({"mode": "paper", "flow.adaptation": "none"}, _WITHOUT_FINETUNING),
    Preset({"mode": "paper", "flow.model": DIS}, _WITHOUT_FINETUNING),
    Preset({"mode": "paper", "flow.model": FOLDER}, _WITHOUT_FINETUNING),
    Preset(
        {"mode": "paper", "finetuning.mode": "exact"},
        {"flow": {"precision": "exact"}, "frames": {"jpeg": True}},
    ),
    # The adapted flow is a more accurate target than the paper's.
    Preset({"mode": "ours", "flow.adaptation": "finetune"}, {"finetuning": {"loss": "l1"}}),
    Preset(
        {"mode": "ours", "flow.adaptation": "finetune", "finetuning.mode": "exact"},
        {"finetuning": {"learning_rate": 2.5e-5}},
    ),
    # Nothing could estimate the flow on the crops.
    Preset(
        {"mode": "ours", "flow.model": FOLDER, "flow.crop_model": None},
        {"flow": {"adaptation": "none"}},
    ),
)


def choose_defaults(values: Mapping[str, Any], presets: Iterable[Preset]) -> dict[str, Any]:
    """Merge the presets that apply to some settings, and then the defaults of their network.

    Args:
        values: The keys as a user has written them.
        presets: `PRESETS`, and any further ones.

    Returns:
        The defaults that replace those of the fields.
    """
    known = {
        "mode": values.get("mode", "ours"),
        "flow.model": parse_model(str(get_value(values, "flow.model")))[0],
    }
    defaults: dict[str, Any] = {}
    for preset in presets:
        actual = {name: known.get(name, get_value(values, name)) for name in preset.conditions}
        if actual == preset.conditions:
            defaults = merge(defaults, preset.defaults)
    return merge(defaults, {"flow": dict(find_network_kind(values).defaults)})


def find_network_kind(values: Mapping[str, Any]) -> FlowKind:
    """Find the kind of the network in keys that are not validated yet. By default, it is RAFT."""
    models = (get_value(values, name) for name in ("flow.model", "flow.crop_model"))
    kinds = (parse_model(str(model))[0] for model in models if model)
    return next((kind for kind in kinds if kind.network_class), RAFT)
