"""Convert decoded video frames to upright 8-bit RGB images."""

from functools import partial

import av
import cv2
import numpy as np
from av.sidedata.sidedata import Type
from av.video.reformatter import Interpolation, VideoReformatter
from jaxtyping import UInt8

from flowpose.arrays import RgbImage, Size
from flowpose.frames.video.bit_depth import DeepImage, apply_gain
from flowpose.frames.video.hdr import is_hdr, tone_map
from flowpose.frames.video.rotation import rotate_size


class RgbConverter:
    """Converts the frames of one pass through a video. FFmpeg's setup is reused for all of them.

    Args:
        is_large: Whether the video is large. Averaging over areas then scales it fastest.
        gain: The factor that scales a video of 16 bits to 8, if it does not use all of its bits.
    """

    def __init__(self, *, is_large: bool, gain: float | None = None) -> None:
        self._gain = gain
        method = Interpolation.AREA if is_large else Interpolation.BILINEAR
        self._scale = partial(VideoReformatter().reformat, interpolation=method, threads=1)
        self._converter = VideoReformatter()

    def convert(self, frame: av.VideoFrame, size: Size | None) -> RgbImage:
        """Convert a frame to an RGB image, rotated and mirrored as its metadata says.

        Args:
            frame: The decoded frame.
            size: The width and height of the upright image in pixels. None keeps the frame's size.
        """
        scaled = frame
        if self._gain:
            # Before the scaling, which would spread a stuck pixel's huge value to its neighbours.
            image = apply_gain(read_all_bits(frame), self._gain)
            if size:
                image = cv2.resize(
                    image, rotate_size(size, frame.rotation), None, 0, 0, cv2.INTER_AREA
                )
            return _orient(image, frame)
        if size:
            # FFmpeg reads some formats that it cannot write, such as a palette or a Bayer pattern.
            pixels = frame.format.name if frame.format.is_planar else "bgr24"
            width, height = rotate_size(size, frame.rotation)
            scaled = self._scale(frame, width, height, pixels)
        # Bicubic, as in OpenCV's decoder, tints grey slightly, and HDR's curve would magnify that.
        method = Interpolation.BILINEAR if is_hdr(frame.color_trc) else Interpolation.BICUBIC
        convert = partial(self._converter.reformat, scaled, interpolation=method, threads=1)
        if scaled.format.name == "yuv420p" and scaled.height % 2 == 0:
            rgb: RgbImage = convert(format="rgb24").to_ndarray()
            if not rgb.flags.c_contiguous:
                # FFmpeg has padded the rows, as in an upright video. NumPy copies 5 times slower.
                rgb = cv2.copyTo(rgb, None)  # type: ignore[call-overload]
        else:
            # Other frames match OpenCV's decoder only if converted via BGR, which is twice as slow.
            rgb = cv2.cvtColor(convert(format="bgr24").to_ndarray(), cv2.COLOR_BGR2RGB)
        if is_hdr(frame.color_trc):
            rgb = tone_map(rgb, frame.color_trc, frame.color_primaries)
        return _orient(rgb, frame)


def may_have_unused_bits(frame: av.VideoFrame) -> bool:
    """Tell whether a video has 16 bits, in which a camera may have stored fewer."""
    # The components of a Bayer pattern share its bits.
    bits = frame.format.bits_per_pixel if frame.format.is_bayer else frame.format.components[0].bits
    return bits == 16 and not is_hdr(frame.color_trc)


def read_all_bits(frame: av.VideoFrame) -> DeepImage:
    """Convert a frame to RGB of 16 bits, without rotating it."""
    return frame.to_ndarray(format="rgb48le")


def _orient(rgb: RgbImage, frame: av.VideoFrame) -> UInt8[np.ndarray, "_h _w 3"]:
    """Rotate and mirror the image of a frame as the frame's metadata says."""
    matrix = frame.side_data.get(Type.DISPLAYMATRIX)
    if matrix is None or frame.rotation % 90:
        return rgb
    # The rows of the matrix are the directions on the display of the frame's x and y axes.
    x_axis, y_axis = np.sign(np.frombuffer(bytes(matrix), np.int32).reshape(3, 3)[:2, :2])
    if frame.rotation % 180:
        rgb = cv2.transpose(rgb)
        x_axis, y_axis = y_axis, x_axis
    # NumPy's views would be copied by every function of OpenCV, which is slow.
    if y_axis[1] < 0:
        rgb = cv2.flip(rgb, 0)
    if x_axis[0] < 0:
        rgb = cv2.flip(rgb, 1)
    return rgb
