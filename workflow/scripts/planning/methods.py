"""The types `Algorithm` and `Method`.

An algorithm, such as `paper` or `guided`, is a set of Snakemake rules. A preset is a named group of
settings, such as `raft` under `flows`. A method is an algorithm with one preset of each kind that
the algorithm needs, and possibly a number of cycles; the code calls these choices the method's
`parts`. Each method is one row of the table. Lists in its presets multiply a method, and give it a
*run* for each seed.
"""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import Any

from flowpose._utils.validation import Model
from flowpose.errors import check
from flowpose.settings.parts import NONE
from planning.swept_rows import describe_values

# The algorithm that changes nothing. Its rows are the initial estimates.
INITIAL = "initial"
# The path of a result with wildcards for the presets, or a function that chooses such a path from
# the presets of a method.
Output = str | Callable[[Mapping[str, Any]], Any]


@dataclass(frozen=True)
class Algorithm:
    """The declaration of an algorithm for the Snakemake workflow: its options and its output paths.

    The file with an algorithm's Snakemake rules registers one instance in the dictionary
    `ALGORITHMS`. Users can then select the algorithm in the config, with options such as `flow:
    raft`. The output paths contain wildcards: `{sequence}` stands for the video's name, and
    `{flow}`, for example, for the value of the option `flow`.

    Attributes:
        parts: The algorithm's options with their defaults. `estimator` (the pose estimator) is
            required. The others can be `flow` (the flow estimator), `crop_flow` (the flow estimator
            for crops of the person), `finetuning`, `refinement` and `cycles` (how often flow and
            pose are improved in turn).
        pose: The path of the final pose file, or a function that maps the chosen options to this
            path.
        flow: The path of the final flow file, in the same form. Required if `parts` has `flow`.
        refinement: The class that validates the settings of the algorithm's pose refinement.
            Required if `parts` has `refinement`.
        losses: A function that maps the chosen options to the paths of the files with the training
            losses.
    """

    parts: Mapping[str, Any]
    pose: Output
    flow: Output | None = None
    refinement: type[Model] | None = None
    losses: Callable[[Mapping[str, Any]], list[str]] = lambda _: []

    def __post_init__(self) -> None:
        for part in ("flow", "refinement"):
            is_given = part not in self.parts or getattr(self, part)
            check(
                is_given, "Algorithm", f"`parts` lists {part}, so also pass the argument `{part}`"
            )


@dataclass(frozen=True)
class Method:
    """An algorithm with a specific choice of options, evaluated as one row of the results table.

    For example, the entry "paper" may give the series "paper, 2 cycles", which has the row "paper,
    2 cycles, learning_rate 0.001".

    Attributes:
        algorithm: The name of the algorithm, such as "guided".
        parts: The chosen options, such as `{"estimator": "mediapipe", "flow": "raft", "cycles":
            2}`. A preset with lists is replaced by its variant for this row and the first seed.
        entry: The `name` of the method's entry in the config, or else the algorithm's name.
        series: The entry with the options that distinguish this method from others of that entry.
            The rows of one sweep share it.
        compared_with: The name of the method to use as this one's baseline, if the config gives
            one.
        presets: The names of the presets with lists as the config has them, by part.
        swept: The row's values from the lists, by keys such as "finetuning.learning_rate".
        seeds: If the seed is a list, the name of the finetuning's variant for each seed.
    """

    algorithm: str
    parts: Mapping[str, Any]
    entry: str
    series: str = ""
    compared_with: str | None = None
    presets: Mapping[str, str] = field(default_factory=dict)
    swept: Mapping[str, Any] = field(default_factory=dict)
    seeds: Mapping[int, str] = field(default_factory=dict)

    @cached_property
    def name(self) -> str:
        """The unique name in the table: the series, followed by the swept values."""
        return ", ".join([self.series, *describe_values(self.swept)])

    @property
    def written_parts(self) -> dict[str, Any]:
        """The chosen options as the config names them, without the names of variants."""
        return {**self.parts, **self.presets}

    @property
    def runs(self) -> list["Method"]:
        """The method with each of its seeds, or else the method alone."""
        names = self.seeds.values()
        runs = [replace(self, parts={**self.parts, "finetuning": name}, seeds={}) for name in names]
        return runs or [self]

    @property
    def id(self) -> str:
        """The method's identifier: its algorithm and its chosen options, joined by dots.

        For example, `filter.mediapipe.gaussian` is the algorithm `filter` with the pose estimator
        `mediapipe` and the refinement `gaussian`. Paths of results contain the ID instead of the
        display name, so that renaming a method recomputes nothing.
        """
        return ".".join([self.algorithm, *map(str, self.parts.values())])

    def has(self, part: str) -> bool:
        """Tell whether this method uses the processing step `part`, such as "flow" or "finetuning".

        The result is False if the method's algorithm has no such step, or if the config turns the
        step off, as in `finetuning: none`.
        """
        return self.parts.get(part, NONE) != NONE
