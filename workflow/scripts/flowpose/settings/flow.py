"""The sections `flow` and `finetuning`."""

from typing import Annotated, Literal, Self

from pydantic import Field, model_validator

from flowpose._utils.validation import Model, expects
from flowpose.settings.downloads import DOWNLOADS
from flowpose.settings.fields import Count, File, Index, Positive, Width, key
from flowpose.settings.flow_kinds import (
    CUSTOM,
    FLOW_FORMS,
    FLOW_KINDS,
    FOLDER,
    FlowKind,
    parse_model,
)

_AUTHORS = {"epochs": 8, "max_steps": None, "learning_rate": 1e-5, "batch_norm": "train"}

FlowModel = Annotated[
    str,
    Field(pattern=f"^({'|'.join(kind.pattern for kind in FLOW_KINDS)})$"),
    expects(FLOW_FORMS),
]
FinetuningMode = Literal["fast", "exact"]


class FlowSettings(Model):
    """The estimators of the dense optical flow."""

    model: FlowModel = key(
        "raft_large",
        "the flow estimator for full frames: `raft_large`, `raft_small`, or `dis` (dense inverse "
        "search), which is much faster and nearly as good for the pose. Or [any "
        "other](../docs/own-network.md): `ptlflow:MODEL`, `FILE.py:FUNCTION`, or `folder:PATH`",
    )
    crop_model: FlowModel | None = key(
        None,
        "the estimator for the zoomed crops of the person, if it is not `model`. After `dis`, "
        "`raft_large` gives RAFT's flow on the person in half the time",
    )
    weights: File | None = key(
        f"{DOWNLOADS}/raft-sintel/raft-sintel.pth",
        "a checkpoint of the network, such as a finetuned one. Only `raft_large` has a default. "
        "A ptlflow model also accepts a checkpoint name, such as `things`",
    )
    iterations: Count | None = key(
        6,
        "RAFT's iterations for each pair of frames; 20 with `mode: paper` or `both`. Except in "
        "the paper's exact mode, it [stops earlier](../docs/paper.md#the-fast-finetuning) once "
        "the flow has settled. Other networks use their own default unless this is set",
    )
    precision: Literal["auto", "exact", "tf32", "fast"] = key(
        "auto",
        "`exact` is float32. `tf32` is the same on a CPU, and [faster on a GPU]"
        "(../docs/cluster.md#gpus). `fast` is mixed precision with bfloat16, which only RAFT "
        "offers; on a CPU, our method estimates its flows in [int8](../docs/method.md#raft-in-int8)"
        " instead, if that is faster and accurate. `auto` is `fast` where the hardware supports "
        "it, except in the exact finetuning",
    )
    adaptation: Literal["fuse", "finetune", "none"] = key(
        "fuse",
        "`fuse` estimates the flow again, [guided by the pose](../docs/method.md#adapting-the-flow)"
        ". `finetune` then also trains the network toward the result. `none` keeps the first flow. "
        "`mode: paper` has `finetune`, or [`none`](../docs/paper.md#without-the-finetuning) if "
        "you say so or if `model` is no network",
    )

    @property
    def for_crops(self) -> Self:
        """The settings whose `model` is the estimator for the crops."""
        return self.model_copy(update={"model": self.crop_model or self.model})

    @property
    def kind(self) -> FlowKind:
        """What `model` names."""
        return parse_model(self.model)[0]

    @property
    def name(self) -> str:
        """The name or the path in `model`, such as `gma` for `ptlflow:gma`."""
        return parse_model(self.model)[1]

    @property
    def folder(self) -> str:
        """The path of the flows, if `model` is a folder. Otherwise it is empty."""
        return self.name if self.kind is FOLDER else ""

    @property
    def file(self) -> str:
        """The Python file of a custom network. For any other `model`, it is empty."""
        return self.name if self.kind is CUSTOM else ""

    @property
    def is_network(self) -> bool:
        """Whether `model` is a network in PyTorch."""
        return self.kind.network_class is not None

    @property
    def allows_int8(self) -> bool:
        """Whether `model` and `precision` allow int8 on a CPU."""
        return self.kind.is_optimised and self.precision in ("auto", "fast")

    @property
    def network(self) -> Self | None:
        """The settings whose `model` is the network of `weights`. None if no network runs."""
        used = [self] if self.adaptation == "none" else [self, self.for_crops]
        return next((flow for flow in used if flow.is_network), None)

    @property
    def weights_file(self) -> str | None:
        """The file of the network's weights, unless it finds them by itself."""
        if not (self.network and self.weights):
            return None
        is_name = self.network.kind.has_named_checkpoints and is_checkpoint_name(self.weights)
        return None if is_name else self.weights


def is_checkpoint_name(weights: object) -> bool:
    """Tell one of ptlflow's names for checkpoints, such as `things`, from the path of a file."""
    return not {".", "/"} & set(str(weights))


class FinetuningSettings(Model):
    """How the network is finetuned. The defaults of the fields are those of the fast mode."""

    mode: FinetuningMode = key(
        "fast",
        "`exact` trains as the paper's authors do. [`fast`](../docs/paper.md#the-fast-finetuning) "
        "freezes BatchNorm and RAFT's encoders, and takes fewer steps",
    )
    epochs: Count = key(3, "number of epochs, with one step per frame pair; 8 in exact mode")
    max_steps: Index | None = key(
        160,
        "the training stops after this many steps, however long the video is. `null` is no limit, "
        "which is the default in exact mode. 0 gives a control without training",
    )
    learning_rate: Positive = key(
        6e-5,
        "Adam's highest learning rate. For RAFT, it is `1.2e-4`, or `2.5e-4` with `mode: paper`. "
        "In exact mode, it is constant: `1e-5`, or `2.5e-5` in our method",
    )
    batch_norm: Literal["frozen", "train"] = key(
        "frozen",
        "with `train`, BatchNorm uses the statistics of each single image, which [can raise the "
        "error](../docs/paper.md#the-fast-finetuning). That is the default in exact mode. Only "
        "for `mode: paper`",
    )
    loss: Literal["smooth_l1", "l1", "l2"] = key(
        "smooth_l1", "`smooth_l1`, `l1`, or `l2` for the squared distance; `l1` in our method"
    )
    limb_width: Width = key(
        "3 %",
        "width of the limbs that `mode: paper` draws into the target flow, in % of the frame's "
        "longer side or in px. The authors use `30 px` in frames of 1000 px",
    )

    def count_steps(self, n_pairs: int) -> int:
        """Count the steps of a finetuning on this many pairs of frames."""
        n_steps = self.epochs * n_pairs
        return n_steps if self.max_steps is None else min(n_steps, self.max_steps)

    @model_validator(mode="after")
    def _fill_in_exact_mode(self) -> Self:
        """Give the exact mode the authors' values. They still count as not set."""
        if self.mode == "exact":
            vars(self).update({k: v for k, v in _AUTHORS.items() if k not in self.model_fields_set})
        return self
