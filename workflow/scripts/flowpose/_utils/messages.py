"""Collecting flowpose's warnings, so that a page can show them, and summing them up."""

import logging
import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar

# More warnings of one kind become one. It names at most this many further people.
_MAX_OF_A_KIND, _MAX_NAMED = 2, 10

_held: ContextVar[list[str] | None] = ContextVar("held", default=None)
_log = logging.getLogger(__name__)


class _Collector(logging.Handler):
    def __init__(self) -> None:
        super().__init__(logging.WARNING)
        self.messages: list[str] = []

    def emit(self, record: logging.LogRecord) -> None:
        self.messages.append(record.getMessage())
        # Python prints a warning by itself only if no handler at all has got it.
        handlers = logging.getLogger("flowpose").handlers
        is_alone = all(isinstance(item, _Collector) for item in handlers + logging.root.handlers)
        if is_alone and self is handlers[-1] and logging.lastResort:
            logging.lastResort.handle(record)


@contextmanager
def collect_warnings() -> Iterator[list[str]]:
    """Fill a list with the warnings of a `with`. They are still logged."""
    logger, collector = logging.getLogger("flowpose"), _Collector()
    logger.addHandler(collector)
    try:
        yield collector.messages
    finally:
        logger.removeHandler(collector)


@contextmanager
def sum_up_warnings(prefix: str = "") -> Iterator[None]:
    """Log the warnings of a `with` at its end, with a prefix. Many of one kind become one.

    Warnings are of one kind if they differ only in their numbers, and in parentheses.
    """
    # A logger does not filter the records of its children.
    for name in list(logging.root.manager.loggerDict):
        if name.startswith("flowpose."):
            logging.getLogger(name).addFilter(_hold_back)
    messages: list[str] = []
    token = _held.set(messages)
    try:
        yield
    finally:
        _held.reset(token)
        kinds = defaultdict(list)
        for message in dict.fromkeys(messages):
            kinds[re.sub(r"\(.*?\)|\d([\d.,; -]|to \d)*", "", message)].append(message)
        for group in kinds.values():
            for message in group if len(group) <= _MAX_OF_A_KIND else [_sum_up(*group)]:
                _log.warning(prefix + message.removeprefix(prefix))


def name_some(names: Sequence[str]) -> str:
    """List the first few of many names for a message, and count the others."""
    more = f" and {len(names) - _MAX_NAMED} more" if names[_MAX_NAMED:] else ""
    return ", ".join(names[:_MAX_NAMED]) + more


def _hold_back(record: logging.LogRecord) -> bool:
    held = _held.get()
    if held is None or record.levelno != logging.WARNING:
        return True
    held.append(record.getMessage())
    return False


def _sum_up(first: str, *others: str) -> str:
    people = [match[1] for other in others if (match := re.match(r"person (\d+)", other))]
    people = list(dict.fromkeys(people))
    about = f", about the people {name_some(people)}" if people else ""
    return f"{first}. There are {len(others)} more warnings of this kind{about}"
