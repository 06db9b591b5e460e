"""Reading and writing frames and flows in the background."""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from typing import Generic, Protocol, TypeVar, runtime_checkable

Item = TypeVar("Item", covariant=True)
Result = TypeVar("Made")


@runtime_checkable
class Stream(Protocol[Item]):
    """A sequence of which each item is read when it is needed."""

    def __len__(self) -> int:
        """The number of items."""

    def __getitem__(self, t: int, /) -> Item:
        """Read an item."""


@dataclass(frozen=True)
class LazyStream(Generic[Item]):
    """A stream whose items a function makes from their numbers."""

    make: Callable[[int], Item]
    numbers: range

    def __len__(self) -> int:
        return len(self.numbers)

    def __getitem__(self, t: int) -> Item:
        return self.make(self.numbers[t])


def slice_stream(stream: Stream[Item], numbers: range) -> Stream[Item]:
    """Some items of a stream."""
    return LazyStream(stream.__getitem__, numbers)


def prefetch_map(
    work: Callable[[Item], Result], items: Iterable[Item], threads: int, ahead: int = 1
) -> Iterator[Result]:
    """Yield `work(item)` for each item, in order, computed by threads in the background.

    At most `ahead` items wait for a thread, which limits the memory. Errors of `work` are
    raised instead of yielding its result.
    """
    coming: deque[Future[Result]] = deque()
    with ThreadPoolExecutor(threads) as workers:
        for item in items:
            coming.append(workers.submit(work, item))
            if len(coming) >= threads + ahead:
                yield coming.popleft().result()
        for made in coming:
            yield made.result()
