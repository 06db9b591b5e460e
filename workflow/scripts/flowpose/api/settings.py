"""The arguments of the Python API: the settings of one video and of one method."""

from collections.abc import Mapping
from typing import Any, Literal, Self

from pydantic import ValidationInfo, field_validator

from flowpose._utils.validation import Model, make_error
from flowpose.errors import check
from flowpose.settings import (
    Count,
    EstimateSettings,
    FilterSettings,
    FinetuningSettings,
    FlowSettings,
    PaperSettings,
    PoseSettings,
    VideoSettings,
    fill_in_step,
    merge,
)
from flowpose.settings.parts import (
    ESTIMATORS,
    FINETUNINGS,
    FLOWS,
    NONE,
    OWN_VIDEO,
    OWN_VIDEO_METHOD,
    REFINEMENTS,
)

# Every algorithm has an estimator, and some of these parts.
PARTS = ("flow", "crop_flow", "finetuning", "refinement", "cycles")
_DEFAULTS: dict[str, dict[str, Any]] = {
    "filter": {"refinement": "gaussian"},
    "paper": {"flow": "raft", "finetuning": "fast", "refinement": "paper", "cycles": 2},
    "guided": {**OWN_VIDEO_METHOD, "crop_flow": None, "cycles": 1},
}
_REFINEMENT_KEYS: dict[str, type[Model]] = {
    "filter": FilterSettings,
    "paper": PaperSettings,
    "guided": PoseSettings,
}
_BUILT_IN: dict[str, Mapping[str, Any]] = {
    "estimator": ESTIMATORS,
    "flow": FLOWS,
    "crop_flow": {**FLOWS, NONE: None},
    "finetuning": {**FINETUNINGS, NONE: None},
}


class Settings(VideoSettings):
    """The keys of a video, `device`, and one method (config/README.md).

    Each part of the method is the name of a built-in part, or a dictionary that defines a new one,
    as in a config. The defaults are those of `snakemake --config video=...`.

    Attributes:
        estimator: Where the first estimate of the pose comes from.
        flow: The estimator of the first flow. None for `filter`.
        crop_flow: In `guided`, the estimator for the zoomed crops. By default, it is `flow`. It is
            None if "none" was given, which keeps the first flow.
        finetuning: How `paper` trains the network. It is None if "none" was given.
        refinement: How the pose is refined. Each algorithm has other keys.

    Examples:
        >>> settings = Settings.parse({"algorithm": "paper", "finetuning": {"epochs": 1}})
        >>> settings.cycles, settings.flow.iterations, settings.finetuning.epochs
        (2, 20, 1)
    """

    device: Literal["auto", "cpu", "cuda"] = "auto"
    algorithm: Literal["guided", "paper", "filter"]
    estimator: EstimateSettings
    flow: FlowSettings | None = None
    crop_flow: FlowSettings | None = None
    finetuning: FinetuningSettings | None = None
    refinement: PoseSettings | PaperSettings | FilterSettings
    cycles: Count = 1

    @classmethod
    def parse(cls, values: Mapping[str, Any]) -> Self:
        """Validate settings, and fill in their defaults.

        Args:
            values: The keys as a user has written them.

        Returns:
            The complete settings.

        Raises:
            InputError: A key is unknown, a value is not allowed, or the parts do not fit.
        """
        algorithm = str(values.get("algorithm", OWN_VIDEO_METHOD["algorithm"]))
        problem = f"expected one of {', '.join(_DEFAULTS)}, found {algorithm!r}"
        check(algorithm in _DEFAULTS, "algorithm", problem)
        defaults = OWN_VIDEO | {"estimator": "mediapipe"} | _DEFAULTS[algorithm]
        for part in PARTS:
            check(part in defaults or part not in values, part, f"{algorithm} has no such part")
        # As in a config, None takes the default part.
        given = {key: item for key, item in values.items() if item is not None or key not in PARTS}
        settings = super().parse(fill_in_step(merge(defaults, given)))
        settings._check_parts()
        flow = settings.flow
        if algorithm == "guided" and "crop_flow" not in given and flow and not flow.folder:
            return settings.model_copy(update={"crop_flow": flow})
        return settings

    @field_validator(*_BUILT_IN, mode="before")
    @classmethod
    def _look_up_part(cls, value: Any, info: ValidationInfo) -> Any:
        return _look_up(value, _BUILT_IN[str(info.field_name)])

    @field_validator("refinement", mode="plain")
    @classmethod
    def _parse_refinement(cls, value: Any, info: ValidationInfo) -> Model:
        algorithm = info.data["algorithm"]
        return _REFINEMENT_KEYS[algorithm].model_validate(_look_up(value, REFINEMENTS[algorithm]))

    def _check_parts(self) -> None:
        """Raise an InputError if a flow cannot do what the method needs it for."""
        if self.flow:
            self.flow.check_keys("flow")
            problem = f"{self.flow.model} is no network, so it cannot be finetuned"
            is_possible = self.flow.is_network or not self.finetuning
            check(is_possible, "flow", problem, 'add finetuning="none"')
        if self.crop_flow:
            self.crop_flow.check_keys("crop_flow")
            problem = "cannot be a folder, as flowpose chooses the crops"
            check(not self.crop_flow.folder, "crop_flow", problem)


def _look_up(part: Any, built_in: Mapping[str, Any]) -> Any:
    """Replace the name of a built-in part by its keys."""
    if not isinstance(part, str):
        return part
    if part not in built_in:
        problem = f"expected a dictionary or one of {', '.join(built_in)}, found {part!r}"
        raise make_error([((), problem)])
    return built_in[part]
