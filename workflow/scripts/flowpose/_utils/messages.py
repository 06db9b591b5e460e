"""Collect flowpose's logged warnings for later display, and merge repetitive warnings."""

import logging
import re
from collections import defaultdict
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from contextvars import ContextVar

from flowpose.errors import Message

# More than _MAX_OF_A_KIND similar warnings are merged. A message lists at most _MAX_NAMED names.
_MAX_OF_A_KIND, _MAX_NAMED = 2, 10

_held: ContextVar[list[str] | None] = ContextVar("held", default=None)
_log = logging.getLogger(__name__)


class _Collector(logging.Handler):
    """A logging handler that stores the text of each warning or error in the list `messages`."""

    def __init__(self) -> None:
        super().__init__(logging.WARNING)
        self.messages: list[str] = []

    def emit(self, record: logging.LogRecord) -> None:
        """Append a log record's text to `messages`, and print it if no other handler would show it.

        Python prints warnings by default only while no handler is installed. This method keeps that
        behaviour, so that collecting warnings does not hide them.
        """
        self.messages.append(record.getMessage())
        # Python prints a warning by itself only if no handler at all has got it.
        handlers = logging.getLogger("flowpose").handlers
        is_alone = all(isinstance(item, _Collector) for item in handlers + logging.root.handlers)
        if is_alone and self is handlers[-1] and logging.lastResort:
            logging.lastResort.handle(record)


@contextmanager
def collect_warnings(package: str = "flowpose") -> Iterator[list[str]]:
    """Record the warnings that flowpose logs within a `with` block, without suppressing them.

    Args:
        package: The package or module whose warnings are recorded.

    Yields:
        A list to which the text of each warning is appended as it is logged.
    """
    logger, collector = logging.getLogger(package), _Collector()
    logger.addHandler(collector)
    try:
        yield collector.messages
    finally:
        logger.removeHandler(collector)


@contextmanager
def sum_up_warnings(prefix: str = "") -> Iterator[None]:
    """Delay the warnings logged within a `with` block until its end, and merge similar ones.

    Identical warnings are logged once. Warnings are similar if they differ only in their numbers
    and in text within parentheses. Of three or more similar warnings, only the first is logged,
    with a count of the others.

    Args:
        prefix: Text to put before each warning, such as "person 2: ".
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


def name_some(names: Sequence[str]) -> Message:
    """Join up to ten names with commas, and count the rest, as in "a, b, ..., j and 5 more"."""
    more: Message = f" and {len(names) - _MAX_NAMED} more" if names[_MAX_NAMED:] else ""
    return ", ".join(names[:_MAX_NAMED]) + more


def _hold_back(record: logging.LogRecord) -> bool:
    """Filter a log record: within `sum_up_warnings`, store a warning instead of emitting it."""
    held = _held.get()
    if held is None or record.levelno != logging.WARNING:
        return True
    held.append(record.getMessage())
    return False


def _sum_up(first: str, *others: str) -> Message:
    """Merge similar warnings into one message, which quotes the first and counts the others.

    If the other warnings begin with a person's ID, as in "person 2: ...", the message also lists
    these IDs.
    """
    people = [match[1] for other in others if (match := re.match(r"person (\d+)", other))]
    people = list(dict.fromkeys(people))
    about = f" (people affected: {name_some(people)})" if people else ""
    return f"{first}. There are {len(others)} more warnings of this kind{about}"
