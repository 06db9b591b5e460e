import threading
import time

import pytest

from flowpose._utils.streams import prefetch_map


@pytest.mark.parametrize("threads", [1, 3])
def test_all_results_come_in_the_order_of_the_items(threads):
    def slow_if_even(t):
        if t % 2 == 0:
            time.sleep(0.01)
        return 10 * t

    assert list(prefetch_map(slow_if_even, range(20), threads)) == list(range(0, 200, 10))
    assert list(prefetch_map(slow_if_even, [], threads)) == []


def test_all_threads_run_at_once():
    barrier = threading.Barrier(3, timeout=10)
    assert list(prefetch_map(lambda _: barrier.wait() >= 0, range(3), 3)) == [True] * 3


def test_items_do_not_pile_up():
    consumed, release = [], threading.Event()

    def items():
        for t in range(9):
            consumed.append(t)
            yield t

    results = prefetch_map(lambda _: release.wait(10), items(), 2)
    threading.Timer(0.05, release.set).start()
    next(results)
    assert consumed == [0, 1, 2]
    assert len(list(results)) == 8


def test_an_error_is_raised_in_place_of_its_result():
    results = prefetch_map(lambda t: 1 / t, [1, 0, 1], 2)
    assert next(results) == 1
    with pytest.raises(ZeroDivisionError):
        next(results)
