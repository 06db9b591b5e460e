import threading
import time

import pytest

from flowpose._utils.streams import prefetch_map


@pytest.mark.parametrize("threads", [1, 3])
def test_work_is_done_on_all_items_and_comes_in_their_order(threads):
    def slow_if_even(t):
        if t % 2 == 0:
            time.sleep(0.01)
        return 10 * t

    assert list(prefetch_map(slow_if_even, range(20), threads)) == list(range(0, 200, 10))
    assert list(prefetch_map(slow_if_even, [], threads)) == []


def test_as_many_items_are_worked_on_as_there_are_threads():
    together = threading.Barrier(3, timeout=10)
    assert list(prefetch_map(lambda _: together.wait() >= 0, range(3), 3)) == [True] * 3


def test_items_do_not_pile_up():
    taken, go_on = [], threading.Event()

    def items():
        for t in range(9):
            taken.append(t)
            yield t

    made = prefetch_map(lambda _: go_on.wait(10), items(), 2)
    threading.Timer(0.05, go_on.set).start()
    next(made)
    assert taken == [0, 1, 2]
    assert len(list(made)) == 8


def test_an_error_of_work_comes_where_its_result_would():
    made = prefetch_map(lambda t: 1 / t, [1, 0, 1], 2)
    assert next(made) == 1
    with pytest.raises(ZeroDivisionError):
        next(made)
