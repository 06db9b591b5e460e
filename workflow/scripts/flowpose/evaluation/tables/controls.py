"""Tell a study's controls from the methods under test, for the printed table and the figures.

Snakemake imports this module while it plans its jobs, so it must not import NumPy.
"""

import re

from flowpose.settings.flow_kinds import CUSTOM, parse_model

_OF_STEPS = {
    *(f"finetuning.{key}" for key in ("epochs", "learning_rate", "limb_width")),
    *(f"finetuning.weights.{key}" for key in ("target", "photometric")),
}
# The algorithms that only draw a pose's motion over the initial flow.
DRAWN = "drawn", "drawn-paper"


def list_idle_without_steps(model: str, weights: str | None) -> set[str]:
    """List the settings that have no effect in a finetuning with `max_steps: 0`.

    Args:
        model: The flow's key `model`.
        weights: The flow's key `weights`. Without them, or in a user's code, the seed may draw the
            network's weights.
    """
    is_seeded = not weights or parse_model(model)[0] is CUSTOM
    return _OF_STEPS if is_seeded else {*_OF_STEPS, "finetuning.seed"}


def is_control(name: str, algorithm: str, max_steps: int | None) -> bool:
    """Tell whether a row of a study that is compared with another method is only a control.

    Any other such row is a researcher's own variant of that method, and is shown like a method.

    Args:
        name: The row's name. That of a control begins with the word "control" or "ablation".
        algorithm: The row's algorithm. Those that only draw a pose are always controls.
        max_steps: The step limit of the row's finetuning, if any. 0 is always a control.
    """
    is_named = re.match(r"(?i)(control|ablation)\b", name) is not None
    return is_named or algorithm in DRAWN or max_steps == 0
