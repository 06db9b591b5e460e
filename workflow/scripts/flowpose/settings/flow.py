"""Settings of the optical flow estimators, and of the finetuning of a flow network.

A config file can define several named sets of these settings: estimators under the key `flows`, and
finetunings under the key `finetunings`.
"""

import re
from typing import Annotated, Any, Literal, Self

from pydantic import BeforeValidator, Field, model_validator

from flowpose._utils.validation import Model, expects, make_error
from flowpose.errors import check
from flowpose.limits import MAX_SIDE_PX
from flowpose.settings.downloads import DOWNLOADS
from flowpose.settings.fields import (
    Count,
    FilePath,
    Index,
    NonNegative,
    Positive,
    Seed,
    Width,
    is_function,
)
from flowpose.settings.flow_kinds import CUSTOM, FLOW_KINDS, FOLDER, FlowKind, parse_model
from flowpose.settings.functions import (
    Function,
    FunctionSettings,
    TermName,
    TermSettings,
    check_names_of_terms,
)

# The finetuning recipe of the paper's authors, which gives the defaults of `mode: exact`.
_AUTHORS = {"epochs": 8, "max_steps": None, "learning_rate": 1e-5, "batch_norm": "train"}
OPTIONAL_KEYS = "seed", "weights", "terms", "target", "trained"

FlowModel = Annotated[
    str,
    Field(pattern=f"^({'|'.join(kind.pattern for kind in FLOW_KINDS)})$"),
    expects("raft_large, raft_small, dis, ptlflow:MODEL, FILE.py:FUNCTION or folder:PATH"),
]
# A network runs, and is finetuned, either as by the paper's authors ("exact") or with shortcuts.
Mode = Literal["fast", "exact"]


def _spell_out_function(value: Any) -> Any:
    is_short = callable(value) or (isinstance(value, str) and is_function(value))
    return {"function": value} if is_short else value


Target = Annotated[
    Literal["pose", "initial_flow"] | FunctionSettings,
    BeforeValidator(
        _spell_out_function,
        json_schema_input_type=Literal["pose", "initial_flow"] | Function | FunctionSettings,
    ),
    expects("pose, initial_flow, FILE.py:FUNCTION, or {function: FILE.py:FUNCTION, files: [FILE]}"),
]


class FlowSettings(Model):
    """Settings that choose a dense optical flow estimator, and say how it is run.

    The estimator is RAFT, dense inverse search (DIS), a model from ptlflow, a user's own network,
    or a folder of precomputed flows. The default values shown in this class apply to the model
    `raft_large`. Choosing another `model` changes some defaults, such as that of `weights`.
    """

    model: FlowModel = "raft_large"
    """The flow estimator: `raft_large`, `raft_small`, or `dis`. `dis` is dense inverse search,
    which is much faster than RAFT, and gives nearly as good a refined pose. For [other
    sources](../docs/how-to/own-network.md), write `ptlflow:MODEL` (a network of the library
    ptlflow), `FILE.py:FUNCTION` (your own network) or `folder:PATH` (saved flow files).
    """

    weights: FilePath | None = f"{DOWNLOADS}/raft-sintel/raft-sintel.pth"
    """A checkpoint of the network, such as one from the exact finetuning. Only `raft_large` has a
    default. RAFT also accepts torchvision's names, such as `C_T_V1`, and a ptlflow model accepts
    ptlflow's, such as `things`.
    """

    files: list[FilePath] = []
    """Further files or folders that your own network reads, such as its config. If one changes, the
    network's flows and finetunings are computed again.
    """

    iterations: Count | None = 20
    """Number of RAFT's update iterations for each pair of frames. Other networks use their own
    default unless this key is set.
    """

    inference: Mode = "fast"
    """How the network is run, in the [fast or the exact
    mode](../docs/explanations/paper.md#the-fast-finetuning). `exact` runs the network as the
    paper's authors do. With `fast`, RAFT stops iterating once the flow has converged.
    """

    precision: Literal["auto", "float32", "tf32", "float16", "bfloat16", "int8"] = "auto"
    """The network's number format: `auto`, `float32`, `tf32`, or for RAFT also `float16`,
    `bfloat16` or `int8`. `auto` chooses bfloat16 in the fast mode on hardware that supports it, and
    otherwise float32. `tf32` and [`float16`](../docs/how-to/cluster.md#float16) use the tensor
    cores of a GPU, and mean float32 on a CPU.
    [`int8`](../docs/explanations/method.md#raft-in-int8) applies only on a CPU, and only to the
    pretrained network and to the encoders that a fast finetuning does not train. Everything else
    runs as with `auto`.
    """

    crop_area_px: Annotated[int, Field(ge=1, le=MAX_SIDE_PX**2)] | None = None
    """Only for the guided method's `crop_flow`: the area in pixels to which [the crop around the
    person](../docs/explanations/method.md#adapting-the-flow) is scaled. A larger area takes longer.
    By default, the area is 36 % of a processed frame, or 100 % if the key `crop` has already
    cropped the frames. The default never exceeds 110,000.
    """

    use_pose_motion: bool = True
    """Only for the guided method's `crop_flow`: whether the motion of the joints guides the flow.
    `false` is a control experiment, in which the pose only locates the person.
    """

    fusion: Literal["full", "preview"] = "full"
    """Only for the guided method's `crop_flow`, which [merges several candidate
    flows](../docs/explanations/fusion.md) in rounds. `full` runs all rounds. `preview` is faster,
    because it skips the rounds that make hardly any visible difference.
    """

    @model_validator(mode="before")
    @classmethod
    def _add_defaults_of_model(cls, values: Any) -> Any:
        """Fill in the defaults that depend on `model`; for example, DIS has no `weights`."""
        if not isinstance(values, dict) or "model" not in values:
            return values
        return {**parse_model(str(values["model"]))[0].defaults, **values}

    def check_keys(self, where: str = "flow") -> None:
        """Check that the other settings are compatible with the chosen flow model.

        Args:
            where: The config key of these settings, such as "flows.raft", for the error message.

        Raises:
            InputError: The model requires a key that is not set, does not support the `precision`,
                or would ignore a key that is set.
        """
        kind, model = self.kind, self.model
        unused = f"no effect with {model}", "remove this key"
        check(self.file or not self.files, f"{where}.files", *unused)
        if not self.is_network:
            for name, default in kind.defaults.items():
                check(getattr(self, name) == default, f"{where}.{name}", *unused)
            return
        names = ", or the name of a checkpoint" if kind.has_named_checkpoints else ""
        names += "".join(f", or {name}" for name in kind.checkpoint_names)
        problem = f"must be set for {model}: give the path of a file{names}"
        check(self.file or self.weights, f"{where}.weights", problem)
        if kind.is_optimised:
            is_mistyped = re.fullmatch(r"(?i)C_T_\w*", self.weights_file or "")
            problem = f"torchvision has no weights {self.weights} for {model}"
            remedy = f"choose one of {', '.join(kind.checkpoint_names)}"
            check(not is_mistyped, f"{where}.weights", problem, remedy)
            check(self.iterations, f"{where}.iterations", f"must be set for {model}", "try 20")
            is_offered = self.precision != "int8" or self.inference == "fast"
            check(is_offered, f"{where}.precision", "int8 also needs `inference: fast`")
        else:
            problem = f"{model} offers only float32 and tf32: choose one of these"
            check(self.precision in ("float32", "tf32"), f"{where}.precision", problem)

    @property
    def kind(self) -> FlowKind:
        """The kind of flow estimator that `model` names, such as RAFT, DIS or a ptlflow model."""
        return parse_model(self.model)[0]

    @property
    def name(self) -> str:
        """The name or the path that the setting `model` contains.

        For example, this is `gma` for `ptlflow:gma`, and `my.py` for `my.py:build`.
        """
        return parse_model(self.model)[1]

    @property
    def folder(self) -> str:
        """The folder of precomputed flows if `model` is `folder:PATH`, or else an empty string."""
        return self.name if self.kind is FOLDER else ""

    @property
    def file(self) -> str:
        """The user's Python file if `model` is `FILE.py:FUNCTION`, or else an empty string."""
        return self.name if self.kind is CUSTOM else ""

    @property
    def is_network(self) -> bool:
        """Whether the estimator is a neural network, unlike DIS or a folder of flows."""
        return self.kind.network_class is not None

    @property
    def network_class(self) -> str:
        """The import name of the Python class that runs this flow model, as `module:class`.

        The module is relative to the package `flowpose.flow.networks`. The name is empty if the
        flow estimator is not a neural network.
        """
        if self.kind.is_optimised and self.precision == "int8":
            return "int8.network:Int8Network"
        return self.kind.network_class or ""

    @property
    def weights_file(self) -> str | None:
        """The path of the flow network's weights file, or None if the settings give no such path.

        There is no path if the estimator is not a network, if `weights` is not set, or if `weights`
        is the name of a downloadable checkpoint, such as `things` or `C_T_V1`.
        """
        if not (self.is_network and self.weights):
            return None
        is_name = self.kind.has_named_checkpoints and is_checkpoint_name(self.weights)
        return None if is_name or self.weights in self.kind.checkpoint_names else self.weights


def is_checkpoint_name(weights: object) -> bool:
    """Tell whether the setting `weights` names a pretrained ptlflow checkpoint, and not a file.

    The package ptlflow offers pretrained flow networks for download under names such as `things`.
    Any value without a dot or a slash is taken for such a name.
    """
    return not {".", "/"} & set(str(weights))


class FinetuningWeights(Model):
    """The weights of the built-in terms of a finetuning's loss. The defaults are the paper's."""

    target: NonNegative = 1.0
    """Weight of the distance between the flow and its target."""

    photometric: NonNegative = 0.0
    """Weight of [the difference in colour](../docs/explanations/images.md) between a frame and the
    next frame, warped by the flow.
    """


class FinetuningSettings(Model):
    """Settings for finetuning an optical flow network on one video.

    The training targets are flow fields derived from the motion of the person's estimated pose. The
    default values shown in this class are for a quick training (`mode: fast`). With `mode: exact`,
    the defaults become the paper's recipe: 8 epochs without a step limit, a learning rate of 1e-5,
    and BatchNorm in training mode.
    """

    mode: Mode = "fast"
    """`exact` trains as the paper's authors do.
    [`fast`](../docs/explanations/paper.md#the-fast-finetuning) freezes BatchNorm and RAFT's
    encoders, and takes fewer optimiser steps.
    """

    epochs: Count = 3
    """Number of passes over all pairs of consecutive frames, with one optimiser step for each pair.
    In exact mode, the default is 8.
    """

    max_steps: Index | None = 120
    """Maximum number of optimiser steps, however long the video is. `null` means no limit, and is
    the default in exact mode. 0 is a control experiment without training.
    """

    learning_rate: Positive | None = None
    """The peak learning rate of the optimiser Adam. In fast mode, the default is `2.5e-4` for RAFT,
    of which only some layers are trained, and `6e-5` for other networks. In exact mode, the rate is
    constant, and its default is `1e-5`.
    """

    batch_norm: Literal["frozen", "train"] = "frozen"
    """The statistics that the BatchNorm layers use in training. `frozen` keeps the pretrained
    statistics. `train` computes them from each single image, which [can raise the
    error](../docs/explanations/paper.md#against-the-exact-mode). In exact mode, the default is
    `train`.
    """

    loss: Literal["smooth_l1", "l1", "l2"] = "smooth_l1"
    """The loss on each term's residual: `smooth_l1`, `l1`, or `l2` (the square)."""

    weights: FinetuningWeights = Field(default_factory=FinetuningWeights)
    terms: dict[TermName, TermSettings] = {}
    """[Further terms of the loss](../docs/reference/terms.md#terms-of-a-finetuning), by name."""

    target: Target = "pose"
    """The flow that the network should learn. `pose` draws the pose's motion over the initial flow,
    `initial_flow` draws nothing, and `FILE.py:FUNCTION` is [your
    own](../docs/reference/terms.md#the-target).
    """

    trained: list[str] = ["*"]
    """Patterns such as `"*.bias"`, which [choose by
    name](../docs/reference/terms.md#the-trained-weights) among the parameters that the mode trains.
    """

    limb_width: Width = "3 %"
    """Width of the limbs that are drawn into the target flow, in % of the frame's longer side or in
    px of the original video. The paper's authors use `30 px` in videos of 1000 px.
    """

    seed: Seed = 0
    """The seed of the order of the pairs in fast mode, and of whatever your own network, terms or
    target draw from the global generators of PyTorch, NumPy or Python. A list gives
    [one row with the mean and the standard deviation](../docs/reference/results.md#seeds).
    """

    @property
    def functions(self) -> dict[str, FunctionSettings]:
        """The user's functions that the finetuning calls, by keys such as "terms.smooth"."""
        terms = {f"terms.{name}": term for name, term in self.terms.items() if term.weight}
        return {**terms} if isinstance(self.target, str) else {**terms, "target": self.target}

    def dump_for_reruns(self) -> dict[str, Any]:
        """List the values that identify a stored finetuning.

        The keys in `OPTIONAL_KEYS` count only if they have an effect, so that a training has the
        same name as before those keys existed.
        """
        values, defaults = (each.model_dump(mode="json") for each in (self, FinetuningSettings()))
        values["terms"] = {name: term for name, term in values["terms"].items() if term["weight"]}
        idle = {key for key in OPTIONAL_KEYS if values[key] == defaults[key]}
        return {key: value for key, value in values.items() if key not in idle}

    @model_validator(mode="after")
    def _check_terms(self) -> Self:
        check_names_of_terms(self.terms, FinetuningWeights)
        weights = [*dict(self.weights).values(), *(term.weight for term in self.terms.values())]
        if self.max_steps != 0 and not any(weights):
            problem = "every term has the weight 0 (for a control, set max_steps: 0 instead)"
            raise make_error([(("weights",), problem)])
        return self

    @model_validator(mode="before")
    @classmethod
    def _add_defaults_of_exact_mode(cls, values: Any) -> Any:
        """Fill in the default finetuning hyperparameters for `mode: exact`.

        This mode reproduces the paper's training recipe: 8 epochs without a step limit, a learning
        rate of 1e-5, and BatchNorm in training mode. Values that the user has set take precedence.
        """
        is_exact = isinstance(values, dict) and values.get("mode") == "exact"
        return _AUTHORS | values if is_exact else values
