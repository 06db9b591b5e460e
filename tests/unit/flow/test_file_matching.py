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
    paths = function([Path(f"flow/cam2_{n}.flo") for n in numbers], make_header(frames))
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
        ("024", range(0, 7, 2), "024"),
        ("123", range(0, 7, 2), "123"),
        ("123456", range(2, 5), "34"),
        ("5", range(5, 7), "5"),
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
        ("234567", range(4), "cam2_2.flo"),
        ("345678", ALL, "cam2_3.flo .* frames 0 to 5"),
        ("024", range(1, 7, 2), "2 selected pairs"),
        ("02", range(1, 7, 2), "cam2_0.flo .* frames 1 to 3"),
        ("246", range(0, 7, 2), "cam2_2.flo .* frames 0 to 4"),
        ("4", range(5, 7), "cam2_4.flo .* frames 5 to 5"),
    ],
)
def test_an_ambiguous_gap_is_named(numbers, frames, message):
    with pytest.raises(InputError, match=f"flow: .*{message}"):
        select(numbers, frames)


def make_header(frames, images=()):
    info = VideoInfo((8, 8), 30.0, len(ALL), filenames=tuple(images))
    return FramesHeader(np.array(frames), np.array(frames) / 30, info, CropTransform((0, 0, 8, 8)))


def test_an_export_is_placed_by_the_two_frames_in_its_names():
    files = [Path(f"flo/{n:06d}_{n + 1:06d}.flo") for n in range(4)]
    assert select_pair_files(files, make_header(range(1, 4))) == files[1:3]
    for frames in range(1, 6), range(0, 7, 2):
        with pytest.raises(InputError, match=r"flo: .*(000004_000005|000000_000002)"):
            select_pair_files(files[: len(frames) - 1], make_header(frames))


def test_a_surplus_file_that_is_named_like_a_lost_image_is_refused():
    header = make_header(ALL, [f"frame_{n}.png" for n in range(2, 9)])
    files = [Path(f"flow/frame_{n}.flo") for n in range(1, 8)]
    with pytest.raises(InputError, match=r"flow: .*frame_1\.flo"):
        select_pair_files(files, header)
    assert select_pair_files(files[:-1], header) == files[:-1]


def test_masks_of_the_whole_video_suit_any_step():
    assert select("012356", range(0, 7, 2), select_first_frame_files) == "02-"
    assert select("012356", range(1, 7), select_first_frame_files) == "123-5"


@pytest.mark.parametrize("frames", [ALL, range(2, 5)])
def test_a_counter_from_1_is_not_taken_for_the_names_of_images_from_0(frames):
    header = make_header(frames, [f"{n}.png" for n in ALL])
    files = [Path(f"flow/{n + 1}.flo") for n in range(6)]
    assert select_pair_files(files, header) == files[frames.start : frames.stop - 1]


@pytest.mark.parametrize("prefix", ["f", "flow_"])
def test_other_numbers_must_be_those_of_the_selected_images(prefix):
    images = [f"f{n + 10}.png" for n in ALL]
    files = [Path(f"flow/{prefix}{n}.flo") for n in (10, 12)]
    assert select_pair_files(files, make_header([0, 2, 4], images)) == files
    with pytest.raises(InputError, match="frames 11 to 13"):
        select_pair_files(files, make_header([1, 3, 5], images))


def test_masks_of_other_frames_are_refused():
    assert select("246", range(2, 7, 2), select_first_frame_files) == "24"
    with pytest.raises(InputError, match="frames 1 to 5"):
        select("246", range(1, 7, 2), select_first_frame_files)
