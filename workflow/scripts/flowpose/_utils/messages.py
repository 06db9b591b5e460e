"""Collecting flowpose's warnings, so that a page can show them."""

import logging
from collections.abc import Iterator
from contextlib import contextmanager


class _Collector(logging.Handler):
    def __init__(self, prefix: str) -> None:
        super().__init__(logging.WARNING)
        self.prefix, self.records = prefix, list[logging.LogRecord]()

    def emit(self, record: logging.LogRecord) -> None:
        record.msg, record.args = self.prefix + record.getMessage().removeprefix(self.prefix), ()
        self.records.append(record)
        # Python prints a warning by itself only if no handler at all has got it.
        handlers = logging.getLogger("flowpose").handlers
        is_alone = all(isinstance(item, _Collector) for item in handlers + logging.root.handlers)
        if is_alone and self is handlers[-1] and logging.lastResort:
            logging.lastResort.handle(record)


@contextmanager
def collect_warnings(prefix: str = "") -> Iterator[list[str]]:
    """Fill a list with the warnings of a `with` when it ends. They are logged with the prefix."""
    logger, collector, messages = logging.getLogger("flowpose"), _Collector(prefix), list[str]()
    logger.addHandler(collector)
    try:
        yield messages
    finally:
        logger.removeHandler(collector)
        messages += [record.msg for record in collector.records]
