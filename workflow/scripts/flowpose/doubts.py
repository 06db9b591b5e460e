"""Doubts: the known reasons why a result may be wrong, which are a part of that result.

For example, `report_doubt("flow", "...")` logs a warning about a given flow. The flow's attribute
`doubts` then has the doubt, so does every result that is computed from the flow, and the tables
show "flow" in their column `doubts`. A step gives its result the doubts with `passes_doubts`. An
input that is certainly wrong is refused instead, with `errors.check`.
"""

import inspect
import logging
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import replace
from functools import wraps
from typing import Any, Literal, NamedTuple, ParamSpec, TypeVar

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

_Arguments = ParamSpec("_Arguments")
_Result = TypeVar("_Result")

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


def gather_doubts(*sources: object) -> tuple[Doubt, ...]:
    """Join doubts, each one once.

    Args:
        *sources: Single doubts, and results that have an attribute `doubts`. Any other source, such
            as None or an array, has no doubts.
    """
    found = ([item] if isinstance(item, Doubt) else getattr(item, "doubts", ()) for item in sources)
    return tuple(dict.fromkeys(doubt for doubts in found for doubt in doubts))


def add_doubts(result: _Result, *sources: object) -> _Result:
    """Copy a dataclass, and add the doubts of `sources` to its field `doubts`.

    If no doubt is new, the result itself is returned, because some callers test its identity.
    """
    item: Any = result
    doubts = gather_doubts(item, *sources)
    return result if doubts == item.doubts else replace(item, doubts=doubts)


@contextmanager
def collect_doubts(*inputs: object) -> Iterator[list[Doubt]]:
    """Collect the doubts of the one step that a `with` block computes.

    A block shares nothing with an enclosing block. Only results take doubts from step to step, so
    one person's doubts never pass to the next person.

    Args:
        *inputs: The step's inputs, as `gather_doubts` takes them.

    Yields:
        A list that begins with the doubts of the inputs, and grows with each reported doubt.
    """
    doubts = list(gather_doubts(*inputs))
    token = _found.set(doubts)
    try:
        yield doubts
    finally:
        _found.reset(token)


def passes_doubts(
    *inputs: str,
) -> Callable[[Callable[_Arguments, _Result]], Callable[_Arguments, _Result]]:
    """Decorate a step, so that its result has the doubts of its inputs and those that it reports.

    Args:
        *inputs: The names of the step's arguments whose doubts the result inherits. The result must
            be a dataclass with a field `doubts`.
    """

    def decorate(step: Callable[_Arguments, _Result]) -> Callable[_Arguments, _Result]:
        signature = inspect.signature(step)
        assert signature.parameters.keys() >= set(inputs), f"{step} lacks one of {inputs}"

        @wraps(step)
        def run(*args: _Arguments.args, **kwargs: _Arguments.kwargs) -> _Result:
            arguments = signature.bind(*args, **kwargs).arguments
            with collect_doubts(*map(arguments.get, inputs)) as doubts:
                result = step(*args, **kwargs)
            return add_doubts(result, *doubts)

        return run

    return decorate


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
