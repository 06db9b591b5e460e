"""All settings together: how they are validated, and which keys fit each other."""

from collections.abc import Mapping
from contextlib import suppress
from typing import Any, ClassVar, Literal, Self

from pydantic import Field, model_validator

from flowpose.errors import InputError
from flowpose.settings.downloads import MEDIAPIPE
from flowpose.settings.estimates import EstimateSettings
from flowpose.settings.fields import File, Index, key
from flowpose.settings.flow import FinetuningSettings, FlowSettings
from flowpose.settings.merging import fill_in_step, get_value, merge, without
from flowpose.settings.pose import PaperSettings, PoseSettings
from flowpose.settings.presets import PRESETS, Preset, choose_defaults, find_network_kind
from flowpose.settings.video import VideoSettings

# The fast finetuning trains only a part of RAFT, for few iterations. That takes a higher rate.
_RAFT_LEARNING_RATES = {"ours": 1.2e-4, "paper": 2.5e-4}


class Settings(VideoSettings):
    """All settings of the method for one video. config/README.md lists them.

    Examples:
        >>> settings = Settings.parse({"mode": "paper", "frames": {"count": 9}})
        >>> settings.cycles, settings.flow.iterations, settings.frames.step
        (2, 20, 5)
        >>> Settings.parse({"mode": "paper", "height": 1.7})
        Traceback (most recent call last):
        flowpose.errors.InputError: height: no effect in mode: paper
    """

    PRESETS: ClassVar[tuple[Preset, ...]] = PRESETS

    preset: Literal["video", "none"] = key(
        "none",
        "`video` gives [the defaults for own videos](#the-preset-for-own-videos). It is the "
        "default with `video` or `videos`, without `dataset`, and in Python",
    )
    mode: Literal["ours", "paper"] = key(
        "ours",
        "`ours` is our method, and `paper` that of [the authors' code](../docs/paper.md)",
    )
    cycles: Index = key(
        1,
        "number of cycles of flow adaptation and pose refinement; 0 only evaluates the initial "
        "estimates. With the paper's finetuning it is 2, and the last of several cycles keeps the "
        "pose, as in the paper",
    )
    device: Literal["auto", "cpu", "cuda"] = key(
        "auto", "`cpu`, `cuda`, or `auto` for a GPU if there is one"
    )
    mediapipe_model: File = key(
        f"{MEDIAPIPE}/pose_landmark/pose_landmark_full.tflite",
        'MediaPipe\'s landmark model. The "heavy" model did not improve the refined poses',
    )
    flow: FlowSettings = Field(default_factory=FlowSettings)
    finetuning: FinetuningSettings = Field(default_factory=FinetuningSettings)
    pose: PoseSettings = Field(default_factory=PoseSettings)
    paper: PaperSettings = Field(default_factory=PaperSettings)

    @classmethod
    def parse(cls, values: Mapping[str, Any]) -> Self:
        """Validate settings, and fill in the defaults of their preset and their mode.

        Args:
            values: The keys as a user has written them.

        Returns:
            The complete settings.

        Raises:
            InputError: Keys are unknown or have no effect, or values are not allowed. The message
                has a line for each.
        """
        settings = cls.complete(values)
        unused = settings.find_unused_keys()
        given = {
            name: reason for name, reason in unused.items() if get_value(values, name) is not None
        }
        _raise_problems(given | settings._find_conflicts())
        return settings

    @classmethod
    def parse_changed(cls, values: Mapping[str, Any], changes: Mapping[str, Any]) -> Self:
        """Validate a variant of settings. Of their keys, it keeps those that have an effect in it.

        A variant with another kind of network does not keep the weights and the iterations.

        Args:
            values: The keys of valid settings.
            changes: The keys that the variant changes.

        Returns:
            The complete settings.

        Raises:
            InputError: Changed keys are unknown or have no effect, or values are not allowed.
        """
        old, new = find_network_kind(values), find_network_kind(merge(values, changes))
        if old.network_class != new.network_class:
            values = without(values, ["flow.weights", "flow.iterations"])
        # Wrong changes are reported below, together with those that have no effect.
        with suppress(InputError):
            values = without(values, cls.complete(merge(values, changes)).find_unused_keys())
        return cls.parse(merge(values, changes))

    @classmethod
    def complete(cls, values: Mapping[str, Any]) -> Self:
        """Do what `parse` does, but accept keys that have no effect.

        Args:
            values: The keys as a user has written them.

        Returns:
            The complete settings.

        Raises:
            InputError: Keys are unknown, or values are not allowed.
        """
        # With null, a config undoes the section of the file that it is added to.
        if values.get("finetuning", {}) in (None, "null"):
            values = without(values, ["finetuning"])
        return super().parse(fill_in_step(merge(choose_defaults(values, cls.PRESETS), values)))

    @model_validator(mode="after")
    def _fill_in_learning_rate(self) -> Self:
        """Give RAFT's fast finetuning its own default. It still counts as not set."""
        is_fast_raft = self.finetuning.mode == "fast" and self.flow.kind.is_optimised
        if is_fast_raft and "learning_rate" not in self.finetuning.model_fields_set:
            vars(self.finetuning)["learning_rate"] = _RAFT_LEARNING_RATES[self.mode]
        return self

    @property
    def trained_flow(self) -> FlowSettings:
        """The section `flow` for a finetuning. In the exact mode, `auto` is float32."""
        if self.finetuning.mode == "exact" and self.flow.precision == "auto":
            return self.flow.model_copy(update={"precision": "exact"})
        return self.flow

    @property
    def has_short_cycles(self) -> bool:
        """Whether each cycle continues the flow before it (docs/paper.md, The fast finetuning)."""
        is_fast = self.flow.adaptation == "finetune" and self.finetuning.mode == "fast"
        return self.mode == "paper" and is_fast and self.flow.kind.is_optimised

    def find_unused_keys(self) -> dict[str, str]:
        """List the keys that have no effect in the chosen method.

        Returns:
            The reason for each, by its name, such as `flow.adaptation`.
        """
        unused = (
            self._find_unused_in_paper() if self.mode == "paper" else self._find_unused_in_ours()
        )
        unused = self._find_unused_by_network() | unused
        estimates = self.list_estimates()
        if not any(item.run_tracker for item in estimates):
            unused["mediapipe_model"] = "no effect if estimates has both pose and keypoints"
        has_choice = any(item.may_have_several_people for item in estimates)
        if self.person != "largest" and not has_choice:
            unused["person"] = "no effect with the estimates of one person"
        return unused

    def list_estimates(self) -> list[EstimateSettings]:
        """List the estimates of all videos to which these settings apply."""
        return [self.estimates]

    def _find_unused_by_network(self) -> dict[str, str]:
        """List the keys that the chosen estimator of the flow does not use, with the reasons."""
        network = self.flow.network
        if network is None:
            names = ["flow.weights", "flow.iterations", "flow.precision"]
            return dict.fromkeys(names, f"no effect with flow.model: {self.flow.model}")
        if not network.kind.is_optimised and self.flow.precision in ("auto", "fast"):
            return {"flow.precision": f"{network.model} offers only exact and tf32"}
        return {}

    def _find_unused_in_paper(self) -> dict[str, str]:
        """List the keys that the paper's method does not use, with the reasons."""
        unused = dict.fromkeys(["height", "pose", "flow.crop_model"], "no effect in mode: paper")
        if self.flow.adaptation == "fuse":
            unused["flow.adaptation"] = "mode: paper has only finetune or none"
        if not self.flow.is_network:
            unused["finetuning"] = f"no effect with flow.model: {self.flow.model}"
        elif self.flow.adaptation == "none":
            # The mode still decides how the first flow is estimated.
            names = [
                f"finetuning.{key}" for key in FinetuningSettings.model_fields if key != "mode"
            ]
            unused |= dict.fromkeys(names, "no effect with flow.adaptation: none")
        if self.finetuning.mode == "exact" and self.flow.precision == "auto":
            unused["flow.precision"] = "finetuning.mode: exact needs exact, tf32 or fast"
        poses = [item.pose for item in self.list_estimates()]
        if poses and all(pose == {"format": "none"} for pose in poses):
            names = [
                f"paper.weights.{name}" for name in ("temporal", "bones", "camera", "keypoints")
            ]
            unused |= dict.fromkeys(names, "no effect without a 3D pose")
        return unused

    def _find_unused_in_ours(self) -> dict[str, str]:
        """List the keys that our method does not use, with the reasons."""
        names = ["paper", "finetuning.limb_width", "finetuning.batch_norm"]
        unused = dict.fromkeys(names, "no effect without mode: paper")
        if self.flow.adaptation == "none":
            unused["flow.crop_model"] = "no effect with flow.adaptation: none"
        if self.flow.adaptation != "finetune":
            unused["finetuning"] = "no effect without flow.adaptation: finetune"
        if self.pose.smooth:
            names = [f"pose.{name}" for name in PoseSettings.model_fields if name != "smooth"]
            unused |= dict.fromkeys(names, "no effect with pose.smooth")
        elif not self.pose.follow_flow:
            names = ["pose.energy.sigma_flow_m", "pose.energy.sigma_flow_per_speed"]
            unused |= dict.fromkeys(names, "no effect with pose.follow_flow: false")
        return unused

    def _find_conflicts(self) -> dict[str, str]:
        """Say which keys do not fit the others."""
        flow, network, is_paper = self.flow, self.flow.network, self.mode == "paper"
        no_network = f"needs a network, but flow.model is {flow.model}"
        if flow.crop_model and flow.for_crops.folder:
            return {"flow.crop_model": "cannot be a folder, as flowpose chooses the crops"}
        if flow.adaptation == "finetune" and not flow.is_network:
            return {"flow.adaptation": f"finetune {no_network}"}
        if flow.adaptation == "fuse" and flow.for_crops.folder and not is_paper:
            return {
                "flow.adaptation": f"fuse {no_network}; set flow.crop_model, for example to dis"
            }
        if network is None:
            return {}
        if flow.for_crops.is_network and flow.for_crops.model != network.model:
            return {"flow.crop_model": "must be dis or flow.model, as both share flow.weights"}
        if not (network.file or flow.weights):
            names = ", or the name of a checkpoint" if network.kind.has_named_checkpoints else ""
            return {"flow.weights": f"must be set for {network.model}: a file{names}"}
        if network.kind.is_optimised and not flow.iterations:
            return {"flow.iterations": f"must be set for {network.model}"}
        return {}


def _raise_problems(problems: Mapping[str, str]) -> None:
    """Raise an InputError with a line for each key, if there are any."""
    if problems:
        raise InputError("\n".join(f"{name}: {text}" for name, text in sorted(problems.items())))
