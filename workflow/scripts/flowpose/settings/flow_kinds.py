"""The kinds of `flow.model`: how each is written, what runs it, and what it offers."""

import re
from collections.abc import Mapping
from dataclasses import dataclass, field, replace
from typing import Any


@dataclass(frozen=True, eq=False)
class FlowKind:
    """A kind of `flow.model`. Its modules are named relative to `flowpose.flow.networks`.

    Attributes:
        pattern: A regular expression for the value. Its group is the name or the path in it.
        network_class: Its subclass of `Network`, as `module:class`. None if it has no network.
        environment: The conda environment of its jobs.
        package: The package that it needs beside PyTorch. Another version reruns its jobs.
        defaults: The keys of `flow` whose defaults differ from those of `raft_large`.
        is_optimised: Whether it has our own implementation of RAFT: bfloat16, int8, a fast training
            step, and recomputed activations.
        has_named_checkpoints: Whether `flow.weights` may be a name, such as `things`.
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
# It takes as many iterations as our RAFT, and an initial flow.
PTLFLOW_RAFT = replace(
    PTLFLOW, pattern="ptlflow:(raft|raft_small)", defaults={"weights": None, "precision": "float32"}
)

# The first one that matches counts.
FLOW_KINDS = (RAFT, RAFT_SMALL, DIS, FOLDER, PTLFLOW_RAFT, PTLFLOW, CUSTOM)


def parse_model(model: str) -> tuple[FlowKind, str]:
    """Split a value of `flow.model` into its kind, and the name or the path in it.

    A value that is not valid counts as a custom network. The validation refuses it.
    """
    for kind in FLOW_KINDS:
        if match := re.fullmatch(kind.pattern, model):
            return kind, match[1]
    return CUSTOM, model
