"""Flows that another program has computed."""

from dataclasses import replace

import cv2
import numpy as np
import pytest

from flowpose.errors import InputError
from flowpose.flow.import_flow import import_flow
from flowpose.geometry.frames import FramesHeader, TrackingCrop, VideoInfo

# Three frames of 40 x 30 px. The crop moves 2 px to the right in each, and is enlarged twice.
HEADER = replace(
    FramesHeader.for_all_frames(VideoInfo((40, 30), 10.0, 3), np.arange(3) / 10),
    crop=TrackingCrop(np.array([[2 * t, 5, 16, 16] for t in range(3)]), (32, 32)),
)
FRAMES = np.zeros((3, 32, 32, 3), np.uint8)


def write_flows(folder, shape=(30, 40), n_files=2, suffix=".flo", valid=1):
    """File t has the flow (3 + t, -1)."""
    for t in range(n_files):
        flow, path = np.full((*shape, 2), [3 + t, -1], np.float32), str(folder / f"{1 + t}{suffix}")
        if suffix == ".flo":
            cv2.writeOpticalFlow(path, flow)
        else:
            channels = np.dstack([np.full(shape, valid), flow[..., ::-1] * 64 + 2**15])
            cv2.imwrite(path, channels.astype(np.uint16))
    return folder


@pytest.mark.parametrize("suffix", [".flo", ".png"])
def test_flows_of_the_video_lose_the_motion_of_the_crop_and_are_scaled(tmp_path, suffix):
    flows = list(import_flow(write_flows(tmp_path, suffix=suffix), HEADER, FRAMES))
    expected = np.broadcast_to(np.array([[2, -2], [4, -2]])[:, None, None], (2, 32, 32, 2))
    np.testing.assert_allclose(flows, expected, atol=1e-4)


def test_flows_of_the_frames_stay_as_they_are(tmp_path):
    first, second = import_flow(write_flows(tmp_path, (32, 32)), HEADER, FRAMES)
    assert (first == [3, -1]).all() and (second == [4, -1]).all()


@pytest.mark.parametrize(
    ("files", "problem"),
    [
        ({"n_files": 0}, r": .*\.flo\b.*\.png"),
        ({"n_files": 5}, r": \D*5\D+2\b"),
        ({"shape": (15, 20)}, "1.flo: .*20 x 15.*40 x 30.*32 x 32"),
        ({"suffix": ".png", "valid": 0}, "1.png: .*invalid"),
    ],
)
def test_files_that_do_not_fit_are_explained(tmp_path, files, problem):
    with pytest.raises(InputError, match=problem):
        list(import_flow(write_flows(tmp_path, **files), HEADER, FRAMES))


def test_a_missing_flow_is_named_before_any_is_read(tmp_path):
    for n in 0, 1, 3, 4:
        (tmp_path / f"{n}.flo").touch()
    header = FramesHeader.for_all_frames(VideoInfo((40, 30), 10.0, 5), np.arange(5) / 10)
    with pytest.raises(InputError, match=r"frame 2: 3.flo follows 1.flo"):
        import_flow(tmp_path, header, FRAMES)
