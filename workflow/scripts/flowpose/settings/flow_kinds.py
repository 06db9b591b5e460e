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
    """One kind of optical flow estimator, such as RAFT, a ptlflow model or a folder of flows.

    Attributes:
        pattern: A regular expression for the values of the setting `model` that are of this kind.
            The first group captures the model's name or path.
        network_class: The `Network` subclass that runs the estimator, as `module:class` relative to
            `flowpose.flow.networks`. None if the estimator is not a neural network.
        environment: The name of the conda environment in envs/ in which its jobs run.
        package: The Python package that is required in addition to PyTorch, if any. A new version
            of the package reruns the estimator's jobs.
        defaults: The flow settings whose defaults differ from those of `raft_large`.
        is_optimised: Whether this is flowpose's own implementation of RAFT, which supports
            bfloat16, int8, a fast training step, and recomputing activations to save memory.
        has_named_checkpoints: Whether the setting `weights` may be the name of a published
            checkpoint, such as `things`, instead of a path.
    """

    pattern: str
    network_class: str | None = None
    environment: str = "base"
    package: str | None = None
    defaults: Mapping[str, Any] = field(default_factory=dict)
    is_optimised: bool = False
    has_named_checkpoints: bool = False


_NO_NETWORK = {"weights": None, "iterations": None, "inference": "fast", "precision": "float32"}

DIS = FlowKind("(dis)", defaults=_NO_NETWORK)
FOLDER = FlowKind(r"folder:((?:[^{}]|\{\w+\})+)", defaults=_NO_NETWORK)
RAFT = FlowKind(
    "(raft_large)", network_class="raft.network:RaftNetwork", environment="torch", is_optimised=True
)
RAFT_SMALL = replace(RAFT, pattern="(raft_small)", defaults={"weights": None})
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
    """Determine which kind of flow estimator a value of the setting `model` names.

    Args:
        model: A value such as "raft_large", "ptlflow:gma" or "my.py:build".

    Returns:
        The kind, and the name or path within the value, such as "gma" or "my.py". An invalid value
        is returned unchanged as a user's own network; `FlowSettings` rejects it afterwards.
    """
    for kind in FLOW_KINDS:
        if match := re.fullmatch(kind.pattern, model):
            return kind, match[1]
    return CUSTOM, model
