"""Videos that browsers play."""

import av
import numpy as np
import pytest

from flowpose.frames.video.decoding import open_video
from flowpose.viz.encoding import create_video

COLOURS = [(213, 94, 0), (0, 114, 178), (255, 255, 255), (0, 0, 0), (130, 130, 130)]


def write(path, times, images, fps=30000 / 1001):
    with create_video(path, images[0].shape[1::-1], fps, title="walk") as add:
        for image, start, end in zip(images, times[:-1], times[1:], strict=True):
            add(image, start, end)
    return path


def test_images_come_back_at_their_times_in_their_colours(tmp_path):
    """Two at 29.97 a second, then a gap; the last one for a tenth of a second."""
    times = [0, 1001 / 30000, 2002 / 30000, 0.5, 0.75, 0.85]
    images = [np.full((48, 64, 3), colour, np.uint8) for colour in COLOURS]
    path = write(tmp_path / "video.mp4", times, images)
    with open_video(path) as video:
        decoded = [image for _, image in video.read_images(range(9))]
        np.testing.assert_allclose(video.probe().time, times[:-1], atol=1 / 240_000)
    assert video.size == (64, 48) and len(decoded) == 5
    np.testing.assert_allclose(np.int16(decoded), np.int16(images), atol=4)
    with av.open(str(path)) as file:
        (stream,) = file.streams
        assert (stream.codec_context.name, stream.codec_context.pix_fmt) == ("h264", "yuv420p")
        assert float(stream.duration * stream.time_base) == pytest.approx(0.85, abs=1e-4)
        # BT.601's matrix: without this tag, players assume BT.709 for large images.
        assert stream.codec_context.colorspace in (5, 6)
        assert file.metadata["title"] == "walk"
    # The index comes first, so a browser can play while it loads.
    content = path.read_bytes()
    assert content.index(b"moov") < content.index(b"mdat")


@pytest.mark.parametrize("fps", [25, 24000 / 1001])
def test_a_constant_rate_is_exact(tmp_path, fps):
    times = np.arange(8) / fps
    images = [np.zeros((16, 16, 3), np.uint8)] * 7
    with av.open(str(write(tmp_path / "video.mp4", times.tolist(), images, fps))) as file:
        stream = file.streams.video[0]
        assert float(stream.average_rate) == pytest.approx(fps, rel=1e-9) and stream.frames == 7


def test_an_unfinished_video_leaves_no_file(tmp_path):
    with (
        pytest.raises(ValueError, match="no more"),
        create_video(tmp_path / "video.mp4", (16, 16), 25, title=""),
    ):
        raise ValueError("no more")
    assert not list(tmp_path.iterdir())
