"""An HDR video has about the colours of an ordinary video of the same scene."""

import av
import numpy as np
import pytest

from flowpose.frames.video.source import VideoFrames

# White, greys, skin, red and green.
COLOURS = [[255] * 3, [128] * 3, [30] * 3, [220, 170, 140], [200, 30, 30], [40, 160, 60]]
# ITU-R BT.2087.
TO_BT2020 = np.array([[0.6274, 0.3293, 0.0433], [0.0691, 0.9195, 0.0114], [0.0164, 0.088, 0.8956]])


def encode_pq(nits):
    power = (nits / 10_000) ** (2610 / 16384)
    return ((107 / 128 + 2413 / 128 * power) / (1 + 2392 / 128 * power)) ** (2523 / 32)


def encode_hlg(nits):
    scene = nits / 1000 * (nits @ [[0.2627], [0.678], [0.0593]] / 1000) ** (1 / 1.2 - 1)
    bright = 0.17883277 * np.log(np.maximum(12 * scene, 1) - 0.28466892) + 0.55991073
    return np.where(scene < 1 / 12, np.sqrt(3 * scene), bright)


@pytest.mark.parametrize(("transfer", "encode"), [(16, encode_pq), (18, encode_hlg)])
@pytest.mark.parametrize("size", [None, (48, 20)])
def test_hdr_is_converted(tmp_path, transfer, encode, size):
    signal = encode(203 * (np.array(COLOURS) / 255) ** 2.4 @ TO_BT2020.T)
    image = np.tile((65535 * signal).astype(np.uint16).repeat(16, 0), (40, 1, 1))
    frame = av.VideoFrame.from_ndarray(image, format="rgb48le")
    frame = frame.reformat(format="yuv420p10le", dst_colorspace="BT2020", dst_color_range="MPEG")
    frame.color_trc, frame.color_primaries = transfer, 9
    with av.open(tmp_path / "a.mkv", "w") as file:
        stream = file.add_stream("ffv1", rate=30, width=96, height=40, pix_fmt="yuv420p10le")
        codec = stream.codec_context
        codec.color_trc, codec.color_primaries, codec.colorspace = transfer, 9, 9
        file.mux(stream.encode(frame) + stream.encode())
    (found,) = VideoFrames(tmp_path / "a.mkv", [0], size=size)
    step = found.shape[1] // len(COLOURS)
    errors = np.abs(found[-1, step // 2 :: step] - np.array(COLOURS)).max(1)
    np.testing.assert_array_less(errors, [13, 4, 4, 10, 28, 20])
