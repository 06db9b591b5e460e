"""The order of a folder's images, and the gaps in it, by their names."""

import hashlib
import uuid
from datetime import datetime, timedelta
from pathlib import Path

import pytest

from flowpose.io.frame_order import find_break, sort_frames

N = 40


def digest(n):
    return hashlib.md5(bytes([n])).hexdigest()


def clock(n):
    """A new year begins during the video."""
    return datetime(2023, 12, 31, 23, 59, 59, 500_000) + timedelta(seconds=n / 30)


NAMES = {
    "counter": lambda n: f"cam2_{n}",
    "counter after a dot": lambda n: f"take1.{n}",
    "counter that looks like a time": lambda n: f"{n + 40:06}",
    "nanoseconds": lambda n: f"{1_600_000_000 * 10**9 + round(n * 1e9 / 30)}",
    "jitter": lambda n: f"{33 * n + [0, 3, -4, 2][n % 4] + 20 * (n == 9) + 100}ms",
    "seconds": lambda n: f"{round(1_600_000_000.05 + n / 30, 3)}",
    "seconds from 0": lambda n: f"t={n / 30:.3g}s",
    "decimal comma": lambda n: f"{n / 25:g}".replace(".", ","),
    "seconds and nanoseconds": lambda n: f"{1_600_000_000 + n // 30}_{n % 30 * 33_333_333}",
    "date": lambda n: f"{clock(n):%Y-%m-%dT%H-%M-%S.%f}Z",
    "date as digits": lambda n: f"cam1_{clock(n):%Y%m%d%H%M%S%f}"[:-3],
    "date and milliseconds": lambda n: f"{clock(n):%Y%m%d_%H%M%S}_{clock(n).microsecond // 1000}",
    "date and counter": lambda n: f"{clock(n):%Y%m%d_%H%M%S}_{n}",
    "time of day": lambda n: f"{clock(n) - timedelta(hours=9):%H.%M.%S.%f}",
    "Roboflow": lambda n: f"walk_mp4-{n}_jpg.rf.{digest(n)}",
    "short hash first": lambda n: f"{digest(n)[:6]}_{n:06}",
    "UUID": lambda n: f"{uuid.UUID(digest(n))}-frame{n}",
}


@pytest.mark.parametrize("name", NAMES.values(), ids=NAMES)
def test_frames_are_ordered_and_a_missing_one_is_named(name):
    files = [Path(f"{name(n)}.png") for n in range(N)]
    assert sort_frames(sorted(files, reverse=True)) == files
    assert not find_break(files)
    del files[20]
    assert sort_frames(sorted(files, reverse=True)) == files
    assert f"{files[20]} follows {files[19]}" in find_break(files)


@pytest.mark.parametrize(
    "names",
    [
        "1_garden 2_street 3_forest",
        "1_left 1_right 2_left 2_right",
        "0 5 6 10 15 20",
        " ".join(digest(n) for n in range(5)),
        f"0.{digest(0)} 1.{digest(1)} 1.{digest(2)} 2.{digest(3)}",
        "IMG_20240305_101500 IMG_20240305_101512 IMG_20240306_090000",
    ],
)
def test_other_images_are_no_frames(names):
    assert find_break([Path(f"{name}.jpg") for name in names.split()])
