"""Collecting flowpose's warnings, so that a page can show them."""

import logging
from collections.abc import Iterator
from contextlib import contextmanager


class _Collector(logging.Handler):
    def __init__(self, prefix: str) -> None:
        super().__init__(logging.WARNING)
        self.prefix, self.messages = prefix, list[str]()

    def emit(self, record: logging.LogRecord) -> None:
        record.msg, record.args = self.prefix + record.getMessage().removeprefix(self.prefix), ()
        self.messages.append(record.msg)
        # Python prints a warning by itself only if no handler at all has got it.
        is_alone = logging.getLogger("flowpose").handlers == [self] and not logging.root.handlers
        if is_alone and logging.lastResort:
            logging.lastResort.handle(record)


@contextmanager
def collect_warnings(prefix: str = "") -> Iterator[list[str]]:
    """List the warnings within a `with`. They are logged as usual, but begin with the prefix."""
    logger, collector = logging.getLogger("flowpose"), _Collector(prefix)
    logger.addHandler(collector)
    try:
        yield collector.messages
    finally:
        logger.removeHandler(collector)
