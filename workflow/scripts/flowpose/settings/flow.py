"""The keys of the parts in `flows` and `finetunings`."""

from typing import Annotated, Any, Literal

from pydantic import Field, model_validator

from flowpose._utils.validation import Model, expects
from flowpose.errors import check
from flowpose.settings.downloads import DOWNLOADS
from flowpose.settings.fields import Count, FilePath, Index, Positive, Width, key
from flowpose.settings.flow_kinds import CUSTOM, FLOW_KINDS, FOLDER, FlowKind, parse_model

_AUTHORS = {"epochs": 8, "max_steps": None, "learning_rate": 1e-5, "batch_norm": "train"}

FlowModel = Annotated[
    str,
    Field(pattern=f"^({'|'.join(kind.pattern for kind in FLOW_KINDS)})$"),
    expects("raft_large, raft_small, dis, ptlflow:MODEL, FILE.py:FUNCTION or folder:PATH"),
]
# A network runs, and is finetuned, either as by the paper's authors ("exact") or with shortcuts.
Mode = Literal["fast", "exact"]


class FlowSettings(Model):
    """An estimator of the dense optical flow."""

    model: FlowModel = key(
        "raft_large",
        "the flow estimator: `raft_large`, `raft_small`, or `dis` (dense inverse search, much "
        "faster and nearly as good for the pose). For [other sources](../docs/own-network.md), "
        "write `ptlflow:MODEL`, `FILE.py:FUNCTION` or `folder:PATH`",
    )
    weights: FilePath | None = key(
        f"{DOWNLOADS}/raft-sintel/raft-sintel.pth",
        "a checkpoint of the network, such as a finetuned one. Only `raft_large` has a default. "
        "A ptlflow model also accepts a checkpoint name, such as `things`",
    )
    files: list[FilePath] = key(
        [],
        "further files or folders that your own network reads, such as its config. If one changes, "
        "the network's flows and finetunings are computed again",
    )
    iterations: Count | None = key(
        20,
        "number of RAFT's update iterations for each pair of frames. Other networks use their own "
        "default unless this key is set",
    )
    inference: Mode = key(
        "fast",
        "the [mode](../docs/paper.md#the-fast-finetuning) of inference. `exact` runs the network "
        "as the paper's authors do, and saves the flow near the person without rounding. With "
        "`fast`, RAFT stops iterating once the flow has converged",
    )
    precision: Literal["auto", "float32", "tf32", "bfloat16", "int8"] = key(
        "auto",
        "the network's number format: `float32`, `tf32`, or for RAFT also `bfloat16` or `int8`. "
        "`tf32` is [faster on a GPU](../docs/cluster.md#gpus), and means float32 on a CPU. `auto` "
        "is bfloat16 in the fast mode if the hardware supports it, and otherwise float32. On a "
        "CPU, [`int8`](../docs/method.md#raft-in-int8) applies to the pretrained network and to "
        "the frozen encoders of a fast finetuning; everything else runs as with `auto`",
    )
    crop_area_px: Count | None = key(
        None,
        "only for the guided method's `crop_flow`: the number of pixels to which [the person's "
        "crop](../docs/method.md#adapting-the-flow) is zoomed; more take longer. `null` is the "
        "area of a cropped frame, or 36 % of a whole one, but at most 110,000",
    )
    use_pose_motion: bool = key(
        True,
        "only for the guided method's `crop_flow`: `false` is a control experiment, in which the "
        "pose only locates the person, and the motion of its joints is not used",
    )
    fusion: Literal["full", "preview"] = key(
        "full",
        "only for the guided method's `crop_flow`: `preview` is faster than `full`, as it skips "
        "the rounds of [merging candidate flows](../docs/fusion.md) whose gain is hardly visible",
    )

    @model_validator(mode="before")
    @classmethod
    def _add_defaults_of_model(cls, values: Any) -> Any:
        if not isinstance(values, dict) or "model" not in values:
            return values
        return {**parse_model(str(values["model"]))[0].defaults, **values}

    def check_keys(self, where: str = "flow") -> None:
        """Check that the keys fit the model. `where` names this part in the message.

        Raises:
            InputError: The model needs a key that is not set, or does not offer a value.
        """
        kind, model = self.kind, self.model
        check(self.file or not self.files, f"{where}.files", f"no effect with {model}")
        if not self.is_network:
            for name, default in kind.defaults.items():
                check(getattr(self, name) == default, f"{where}.{name}", f"no effect with {model}")
            return
        names = ", or the name of a checkpoint" if kind.has_named_checkpoints else ""
        problem = f"must be set for {model}: give the path of a file{names}"
        check(self.file or self.weights, f"{where}.weights", problem)
        if kind.is_optimised:
            check(self.iterations, f"{where}.iterations", f"must be set for {model}")
            is_offered = self.precision != "int8" or self.inference == "fast"
            check(is_offered, f"{where}.precision", "int8 needs inference: fast")
        else:
            problem = f"{model} offers only float32 and tf32"
            check(self.precision in ("float32", "tf32"), f"{where}.precision", problem)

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
    def network_class(self) -> str:
        """Its subclass of `Network`, as `module:class` in `flowpose.flow.networks`; or empty."""
        if self.kind.is_optimised and self.precision == "int8":
            return "int8.network:Int8Network"
        return self.kind.network_class or ""

    @property
    def weights_file(self) -> str | None:
        """The file of the network's weights, unless it finds them by itself."""
        if not (self.is_network and self.weights):
            return None
        is_name = self.kind.has_named_checkpoints and is_checkpoint_name(self.weights)
        return None if is_name else self.weights


def is_checkpoint_name(weights: object) -> bool:
    """Tell one of ptlflow's names for checkpoints, such as `things`, from the path of a file."""
    return not {".", "/"} & set(str(weights))


class FinetuningSettings(Model):
    """How the network is finetuned. The defaults of the fields are those of the fast mode."""

    mode: Mode = key(
        "fast",
        "`exact` trains as the paper's authors do. [`fast`](../docs/paper.md#the-fast-finetuning) "
        "freezes BatchNorm and RAFT's encoders, and takes fewer optimiser steps",
    )
    epochs: Count = key(3, "passes over all frame pairs, with a step per pair; 8 in exact mode")
    max_steps: Index | None = key(
        160,
        "maximum number of optimiser steps, however long the video is. `null` means no limit, and "
        "is the default in exact mode. 0 is a control experiment without training",
    )
    learning_rate: Positive | None = key(
        None,
        "Adam's peak learning rate. `null` means `2.5e-4` for RAFT, of which only some layers are "
        "trained, and `6e-5` for other networks. In exact mode, the rate is a constant `1e-5`",
    )
    batch_norm: Literal["frozen", "train"] = key(
        "frozen",
        "`frozen` keeps BatchNorm's pretrained statistics. `train`, the default in exact mode, "
        "uses those of each single image, which [can raise the "
        "error](../docs/paper.md#against-the-exact-mode)",
    )
    loss: Literal["smooth_l1", "l1", "l2"] = key(
        "smooth_l1", "loss on the flow: `smooth_l1`, `l1`, or `l2` (the squared distance)"
    )
    limb_width: Width = key(
        "3 %",
        "width of the limbs that are drawn into the target flow, in % of the frame's longer side "
        "or in px of the original video. The paper's authors use `30 px` in videos of 1000 px",
    )

    @model_validator(mode="before")
    @classmethod
    def _add_defaults_of_exact_mode(cls, values: Any) -> Any:
        is_exact = isinstance(values, dict) and values.get("mode") == "exact"
        return _AUTHORS | values if is_exact else values
