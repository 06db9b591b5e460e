"""Lazy sequences and prefetching, so that a long video never has to fit into memory."""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from typing import Generic, Protocol, TypeVar, overload, runtime_checkable

Item = TypeVar("Item", covariant=True)
Result = TypeVar("Result")


@runtime_checkable
class Stream(Protocol[Item]):
    """A sequence that loads each item on access. Lists and arrays also qualify."""

    def __len__(self) -> int:
        """Return the number of items."""

    def __getitem__(self, t: int, /) -> Item:
        """Return the item with the index t."""


@dataclass(frozen=True)
class LazyStream(Generic[Item]):
    """A stream that calls a function on every access. It caches nothing.

    Attributes:
        indices: The arguments for `load`: `stream[t]` is `load(indices[t])`.
    """

    load: Callable[[int], Item]
    indices: range

    def __len__(self) -> int:
        return len(self.indices)

    @overload
    def __getitem__(self, t: int) -> Item: ...

    @overload
    def __getitem__(self, t: slice) -> "LazyStream[Item]": ...

    def __getitem__(self, t: int | slice) -> object:
        if isinstance(t, slice):
            return LazyStream(self.load, self.indices[t])
        return self.load(self.indices[t])


def prefetch_map(
    function: Callable[[Item], Result], items: Iterable[Item], threads: int, ahead: int = 1
) -> Iterator[Result]:
    """Apply a function to items in background threads, and yield the results in order, like `map`.

    Args:
        function: Called once for each item. Its exceptions are raised in place of its result.
        items: Consumed in the caller's thread.
        ahead: Maximum number of items that wait for a free thread. This limits the memory.
    """
    futures: deque[Future[Result]] = deque()
    with ThreadPoolExecutor(threads) as executor:
        for item in items:
            futures.append(executor.submit(function, item))
            if len(futures) >= threads + ahead:
                yield futures.popleft().result()
        for future in futures:
            yield future.result()
