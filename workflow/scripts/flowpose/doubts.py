"""Doubts: the known reasons why a result may be wrong, which are stored with that result.

For example, `report_doubt("flow", "...")` logs a warning about a given flow. The flow's file then
has the doubt, so do all files that are computed from that file, and the tables show "flow" in their
column `doubts`. An input that is certainly wrong is refused instead, with `errors.check`.
"""

import logging
from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from typing import Literal, NamedTuple

from flowpose.errors import InputError, Message, advise_key

DoubtKind = Literal[
    "estimate",
    "person",
    "reflection",
    "sideways",
    "frames",
    "flow",
    "labels",
    "unscored",
    "loss",
    "overridden",
    "versions",
]

_log = logging.getLogger(__name__)


class Doubt(NamedTuple):
    """One reason why a result may be wrong.

    Attributes:
        kind: What is doubted. docs/reference/doubts.md explains each kind.
        message: The warning, with the measurement and the remedy.
    """

    kind: DoubtKind
    message: Message


class VerdictError(InputError):
    """An input is refused by a heuristic, which the setting `trust_inputs` overrides."""


_found: ContextVar[list[Doubt] | None] = ContextVar("found", default=None)
_is_trusting = ContextVar("is_trusting", default=False)


@contextmanager
def collect_doubts(inherited: Iterable[Doubt] = ()) -> Iterator[list[Doubt]]:
    """Collect the doubts about the result that a `with` block computes.

    Args:
        inherited: The doubts about the block's inputs.

    Yields:
        A list that grows with each reported doubt. It begins with the doubts of an enclosing block,
        but adds none to that block. So one person's doubts never pass to the next person.
    """
    doubts = list(dict.fromkeys([*(_found.get() or ()), *inherited]))
    token = _found.set(doubts)
    try:
        yield doubts
    finally:
        _found.reset(token)


@contextmanager
def override_verdicts(is_trusting: bool) -> Iterator[None]:
    """Apply the setting `trust_inputs` to each call of `judge` in a `with` block."""
    token = _is_trusting.set(is_trusting)
    try:
        yield
    finally:
        _is_trusting.reset(token)


def report_doubt(kind: DoubtKind, message: Message, *values: object) -> None:
    """Add a doubt to the result that is being computed, and log it as a warning.

    Args:
        kind: What is doubted.
        message: The warning, with a placeholder such as %s for each of `values`.
        *values: The values for the placeholders.
    """
    doubt, doubts = Doubt(kind, message % values if values else message), _found.get()
    if doubts is not None and doubt not in doubts:
        doubts.append(doubt)
    _log.warning("%s", doubt.message)


def judge(condition: object, where: object, problem: Message, remedy: Message = "") -> None:
    """Refuse an input that a heuristic finds wrong, as `errors.check` does for a certain fault.

    With `trust_inputs`, the input is used, and the result gets the doubt "overridden".

    Raises:
        VerdictError: The condition is false.
    """
    if condition:
        return
    if _is_trusting.get():
        message: Message = "%s: used because of trust_inputs, although %s"
        report_doubt("overridden", message, where, problem)
        return
    override: Message = f"If the input is right all the same, {advise_key('trust_inputs', True)}"
    raise VerdictError(f"{where}: {problem}" + (f" ({remedy})" if remedy else "") + f". {override}")


def name_kinds(doubts: Iterable[Doubt]) -> str:
    """List the kinds of some doubts for a column `doubts`, as in "estimate loss"."""
    return " ".join(sorted({doubt.kind for doubt in doubts}))
