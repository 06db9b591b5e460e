"""Lazy sequences and background prefetching, so that a long video never has to fit into memory."""

from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from dataclasses import dataclass
from typing import Generic, Protocol, TypeVar, overload, runtime_checkable

Item = TypeVar("Item", covariant=True)
Result = TypeVar("Result")


@runtime_checkable
class Stream(Protocol[Item]):
    """The protocol of an indexable sequence whose items may be loaded on access, such as frames.

    Anything with a length and integer indexing qualifies, including lists and arrays.
    """

    def __len__(self) -> int:
        """Return the number of items in the sequence."""

    def __getitem__(self, t: int, /) -> Item:
        """Return the item at index `t`, loading it if necessary."""


@dataclass(frozen=True)
class LazyStream(Generic[Item]):
    """A read-only sequence that computes each item on access by calling a function.

    No item is cached. Slicing gives another lazy sequence.

    Attributes:
        load: The function that loads one item, given an integer such as a frame number.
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

    Only a few items are processed ahead of the consumer, so the memory stays bounded.

    Args:
        function: The function to call once for each item. An exception from it is raised when its
            result would be yielded.
        items: The inputs, which are iterated in the caller's thread.
        threads: The number of background threads.
        ahead: The maximum number of items that wait for a free thread.

    Yields:
        The result for each item, in the order of `items`.
    """
    futures: deque[Future[Result]] = deque()
    with ThreadPoolExecutor(threads) as executor:
        for item in items:
            futures.append(executor.submit(function, item))
            if len(futures) >= threads + ahead:
                yield futures.popleft().result()
        for future in futures:
            yield future.result()
