"""A missing flow file or mask never shifts the others."""

from pathlib import Path

import numpy as np
import pytest

from flowpose.errors import InputError
from flowpose.flow.file_matching import select_first_frame_files, select_pair_files
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo

ALL = range(7)


def select(numbers, frames=ALL, function=select_pair_files):
    """Match files with these numbers to a video of 7 frames. Returns each pair's number, or -."""
    info, crop = VideoInfo((8, 8), 30.0, len(ALL)), CropTransform((0, 0, 8, 8))
    header = FramesHeader(np.array(frames), np.array(frames) / 30, info, crop)
    paths = function([Path(f"flow/cam2_{n}.flo") for n in numbers], header)
    return "".join(path.stem[-1] if path else "-" for path in paths)


@pytest.mark.parametrize(
    ("numbers", "frames", "expected"),
    [
        ("013456", ALL, "01-345"),
        ("01345", ALL, "01-345"),
        ("124567", ALL, "12-456"),
        ("01345", range(1, 7), "1-345"),
        ("026", range(0, 7, 2), "02-"),
        ("123456", ALL, "123456"),
        ("345678", ALL, "345678"),
        ("012", range(3, 7), "012"),
        ("234", range(2, 6), "234"),
    ],
)
def test_a_file_is_placed_by_its_number(numbers, frames, expected):
    assert select(numbers, frames) == expected


@pytest.mark.parametrize(
    ("numbers", "frames", "message"),
    [
        ("12456", ALL, "cam2_4.flo follows cam2_2.flo"),
        ("0134", range(2, 7), "cam2_3.flo follows cam2_1.flo"),
        ("013456", range(0, 7, 2), "cam2_3.flo follows cam2_1.flo"),
        ([0, 1, "1 (copy)", 2, 3, 4], ALL, "copy"),
        ("234567", ALL, "cam2_2.flo"),
    ],
    ids=["from 0 or 1", "a part", "of other pairs", "a copy", "the first"],
)
def test_an_ambiguous_gap_is_named(numbers, frames, message):
    with pytest.raises(InputError, match=f"flow: .*{message}"):
        select(numbers, frames)


def test_masks_of_the_whole_video_suit_any_step():
    assert select("012356", range(0, 7, 2), select_first_frame_files) == "02-"
    assert select("012356", range(1, 7), select_first_frame_files) == "123-5"
