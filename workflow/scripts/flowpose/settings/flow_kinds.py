"""The table of the kinds of optical flow estimators that the setting `model` can name.

Each entry says how the value is written, which class runs the estimator, and what the estimator
needs and supports. A new source of flow networks needs an entry in `FLOW_KINDS`.
"""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any


@dataclass(frozen=True, eq=False)
class FlowKind:
    """A family of optical flow estimators, such as RAFT, ptlflow's models or precomputed flows.

    Attributes:
        pattern: A regular expression that matches this family's values of the setting `model`, such
            as "ptlflow:gma". The first group captures the name or path, here "gma".
        network_class: The `Network` subclass that runs the estimator, as `module:class` relative to
            `flowpose.flow.networks`. None if the estimator is not a neural network.
        environment: The name of the conda environment in envs/ in which its jobs run.
        package: The Python package that is required in addition to PyTorch, if any. If its version
            changes, the flow is recomputed.
        defaults: This family's default values for the flow settings. Only those that differ from
            the general defaults are listed.
        is_optimised: Whether this is flowpose's own implementation of RAFT, which supports
            16 bits, int8, a fast training step, and recomputing activations to save memory.
        has_named_checkpoints: Whether the setting `weights` may be the name of a published
            checkpoint, such as `things`, instead of a path. Only the package knows these names.
        checkpoint_names: torchvision's names of the weights, which can replace a path.
    """

    pattern: str
    network_class: str | None = None
    environment: str = "base"
    package: str | None = None
    defaults: Mapping[str, Any] = field(default_factory=dict)
    is_optimised: bool = False
    has_named_checkpoints: bool = False
    checkpoint_names: tuple[str, ...] = ()


_NO_NETWORK = {"weights": None, "iterations": None, "inference": "fast", "precision": "float32"}

DIS = FlowKind("(dis)", defaults=_NO_NETWORK)
FOLDER = FlowKind(r"folder:((?:[^{}]|\{\w+\})+)", defaults=_NO_NETWORK)
RAFT_SMALL = FlowKind(
    "(raft_small)",
    network_class="raft.network:RaftNetwork",
    environment="torch",
    defaults={"weights": None},
    is_optimised=True,
    checkpoint_names=("C_T_V1", "C_T_V2"),
)
RAFT = replace(
    RAFT_SMALL,
    pattern="(raft_large)",
    defaults={},
    checkpoint_names=tuple(f"C_T{data}_V{n}" for data in ("", "_SKHT", "_SKHT_K") for n in (1, 2)),
)
CUSTOM = FlowKind(
    r"([^{}]+\.py):\w+",
    network_class="custom_network:CustomNetwork",
    environment="torch",
    defaults={"weights": None, "iterations": None, "precision": "float32"},
)
PTLFLOW = replace(
    CUSTOM,
    pattern=r"ptlflow:(\w+)",
    network_class="ptlflow_network:PtlflowNetwork",
    environment="ptlflow",
    package="ptlflow",
    has_named_checkpoints=True,
)
# ptlflow's RAFT has the same default `iterations` as flowpose's, and accepts an initial flow.
PTLFLOW_RAFT = replace(
    PTLFLOW, pattern="ptlflow:(raft|raft_small)", defaults={"weights": None, "precision": "float32"}
)

# A value has the first kind whose pattern matches, so the order matters.
FLOW_KINDS = (RAFT, RAFT_SMALL, DIS, FOLDER, PTLFLOW_RAFT, PTLFLOW, CUSTOM)


def parse_model(model: str) -> tuple[FlowKind, str]:
    """Parse the setting `model`, which names an optical flow estimator.

    Args:
        model: A value such as "raft_large", "ptlflow:gma" or "my.py:build".

    Returns:
        The family of the estimator, and the name or path within the value, such as "gma" or
        "my.py". A value that matches no family gives `(CUSTOM, model)`. No error is raised here,
        because `FlowSettings` rejects such a value later.
    """
    for kind in FLOW_KINDS:
        if match := re.fullmatch(kind.pattern, model):
            return kind, match[1]
    return CUSTOM, model
