"""Convert the images of an HDR video, such as a phone's, to ordinary colours (SDR).

Without a conversion, the images look washed out: white is 191 of 255 in HLG, and 148 in PQ. The
curves are those of ITU-R BT.2100. PyAV has a conversion of its own, but takes seconds to set it up
for each pass through a video.
"""

from functools import cache

import cv2
import numpy as np
from av.video.reformatter import ColorPrimaries, ColorTrc
from jaxtyping import Float, UInt8, UInt16

from flowpose.arrays import RgbImage

# The values of white paper in HLG and in PQ (ITU-R BT.2408).
_HLG_WHITE, _PQ_WHITE = 0.75, 0.58
# HLG stores the light of the scene, which a display raises to this power.
_HLG_GAMMA = 1.2
# Linear light is stored in 16 bits, of which white takes this value. The rest is for highlights.
_WHITE = 2**14
# Light above this fraction of white is compressed, so that highlights keep some contrast.
_KNEE = 0.8
# Linear RGB of BT.2020 to that of BT.709 (ITU-R BT.2407).
_TO_BT709 = np.array(
    [[1.6605, -0.5876, -0.0728], [-0.1246, 1.1329, -0.0083], [-0.0182, -0.1006, 1.1187]], np.float32
)
# This many rows are converted at a time, so that they stay in the processor's cache.
_N_ROWS = 32


def is_hdr(transfer: int) -> bool:
    """Tell whether FFmpeg's number of a transfer function is that of HLG or PQ."""
    return transfer in (ColorTrc.ARIB_STD_B67, ColorTrc.SMPTE2084)


def tone_map(image: RgbImage, transfer: int, primaries: int) -> RgbImage:
    """Convert an image from HLG or PQ to the colours of BT.709.

    Args:
        image: The RGB values as the video stores them, shape (H, W, 3).
        transfer: FFmpeg's number of the video's transfer function.
        primaries: FFmpeg's number of the video's primary colours.
    """
    result = np.empty_like(image)
    for row in range(0, len(image), _N_ROWS):
        light = cv2.LUT(image[row : row + _N_ROWS], _make_decoding_table(transfer))
        if primaries == ColorPrimaries.BT2020:
            light = cv2.transform(light, _TO_BT709)
        cv2.LUT(light, _make_encoding_table(transfer), result[row : row + _N_ROWS])
    return result


@cache
def _make_decoding_table(transfer: int) -> UInt16[np.ndarray, "256"]:
    """Tabulate the linear light of each 8-bit value of an HDR video."""
    signal = np.linspace(0, 1, 256)
    is_pq = transfer == ColorTrc.SMPTE2084
    light = _decode_pq(signal) if is_pq else _decode_hlg(signal)
    white = np.interp(_PQ_WHITE if is_pq else _HLG_WHITE, signal, light)
    return np.asarray((_WHITE * light / white).round().clip(0, 2**16 - 1), np.uint16)


@cache
def _make_encoding_table(transfer: int) -> UInt8[np.ndarray, "65536"]:
    """Tabulate the 8-bit value of each level of linear light, for a display with a gamma of 2.4."""
    light = (np.arange(2**16) / _WHITE) ** (1 if transfer == ColorTrc.SMPTE2084 else _HLG_GAMMA)
    excess = np.maximum(light - _KNEE, 0)
    compressed = np.minimum(light, _KNEE) + excess / (1 + excess / (1 - _KNEE))
    return np.asarray((255 * compressed ** (1 / 2.4)).round(), np.uint8)


def _decode_hlg(signal: Float[np.ndarray, "n"]) -> Float[np.ndarray, "n"]:
    """Compute the linear light of HLG's values, both from 0 to 1."""
    bright = (np.exp((signal - 0.55991073) / 0.17883277) + 0.28466892) / 12
    return np.asarray(np.where(signal <= 0.5, signal**2 / 3, bright))


def _decode_pq(signal: Float[np.ndarray, "n"]) -> Float[np.ndarray, "n"]:
    """Compute the linear light of PQ's values, both from 0 to 1."""
    root = signal ** (1 / 78.84375)
    ratio = np.maximum(root - 0.8359375, 0) / (18.8515625 - 18.6875 * root)
    return np.asarray(ratio ** (1 / 0.1593017578125))
