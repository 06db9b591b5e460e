"""All sequences and processes share one folder of encoded frames, with one limit."""

import multiprocessing
import os
import shutil
import time

import numpy as np
import pytest

from flowpose.flow.networks import disk_cache
from flowpose.flow.networks.disk_cache import FolderCache


@pytest.fixture
def folder(tmp_path, monkeypatch):
    """It has room for ten arrays."""
    monkeypatch.setattr(disk_cache, "MAX_CACHE_BYTES", 85_000)
    return tmp_path / "cache"


def count_hits(cache, numbers):
    computed = []
    for n in numbers:
        assert cache.get(str(n), lambda n=n: computed.append(n) or np.full(1000, n))[0] == n
    return len(numbers) - len(computed)


def run_job(folder, sequence, numbers):
    """Count the hits of a job that starts a minute after the last one."""
    for path in folder.glob("*.npz"):
        os.utime(path, (path.stat().st_mtime - 60,) * 2)
    return count_hits(FolderCache(folder, sequence), numbers)


def test_the_sequence_that_was_not_used_for_longest_makes_room(folder):
    assert [run_job(folder, name, range(4)) for name in "abacac"] == [0, 0, 4, 0, 4, 4]
    assert len(list(folder.glob("b-*"))) <= 2


def test_a_sequence_that_is_too_long_keeps_as_many_frames_as_fit(folder):
    run_job(folder, "old", range(10))
    orders = range(50), range(49, -1, -1), range(50)
    assert [run_job(folder, "long", order) for order in orders] == [0, 10, 10]


def test_two_long_sequences_at_the_same_time_do_not_delete_each_others_frames(folder):
    caches = [FolderCache(folder, name) for name in "ab"]
    # The clock of the files may be a few ms behind.
    time.sleep(0.05)
    for n in range(30):
        for cache in caches:
            count_hits(cache, [n])
    assert [count_hits(cache, range(30)) for cache in caches] == [5, 5]


@pytest.mark.slow
def test_the_limit_holds_for_processes_that_write_at_the_same_time(folder):
    caches, context = (
        [FolderCache(folder, name) for name in "abcd"],
        multiprocessing.get_context("fork"),
    )
    jobs = [context.Process(target=count_hits, args=(cache, range(8))) for cache in caches]
    for job in jobs:
        job.start()
    for job in jobs:
        job.join()
    assert not any(job.exitcode for job in jobs) and 9 <= len(list(folder.glob("*.npz"))) <= 10


@pytest.mark.parametrize("n_before", [3, 20])
def test_a_deleted_folder_is_filled_again(folder, n_before):
    cache = FolderCache(folder, "a")
    count_hits(cache, range(n_before))
    shutil.rmtree(folder)
    assert [count_hits(cache, range(10)) for _ in range(2)] == [0, 10]
