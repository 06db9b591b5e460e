"""Read videos as upright RGB images with exact timestamps.

`open_video` opens a video file or a folder of images for reading, and `probe_video` returns only
its size and timestamps. All code that reads video frames goes through these two functions.
"""

import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager, suppress
from functools import partial
from itertools import chain, takewhile
from pathlib import Path

import av
import cv2
import numpy as np
from av.sidedata.sidedata import Type
from av.video.reformatter import Interpolation, VideoReformatter

from flowpose.arrays import RgbImage, Size
from flowpose.doubts import report_doubt
from flowpose.errors import InputError, advise_key, check
from flowpose.frames.video.decoder import Decoder, open_decoder
from flowpose.frames.video.file_names import fingerprint_video
from flowpose.frames.video.image_array import ImageArray, VideoInput
from flowpose.frames.video.image_folder import ImageFolder
from flowpose.frames.video.index import (
    Index,
    KeyFrame,
    compute_times,
    drop_lost_frames,
    find_index,
    read_index,
    seek_before,
)
from flowpose.frames.video.rotation import RotatedPath, rotate_image, rotate_size
from flowpose.geometry.frames import FramesHeader, VideoInfo

# Aspect ratios such as 1280:1281 come from scaling to whole px, and count as 1.
_ASPECT_TOLERANCE = 0.01
# iPhones write this tag since iOS 26.
_FOCAL_LENGTH_TAG = "com.apple.quicktime.camera.focal_length.35mm_equivalent"
# Android stores the true recording rate in this tag, while a slow motion plays at about 30 Hz.
# Apple's tag `full-frame-rate-playback-intent` is of no use: it is 0 in ordinary videos, too.
_CAPTURE_FPS_TAG = "com.android.capture.fps"

_NumberedFrames = Iterator[tuple[int, av.VideoFrame]]


class Video:
    """An open video file whose frames can be read once. Use `open_video` to create one.

    Args:
        decoder: The open file.
        fps: The true frame rate of the recording in Hz, to which the timestamps are rescaled. None
            keeps the file's timestamps.
        rotate: A clockwise rotation in degrees, applied after the rotation in the file's metadata.

    Attributes:
        size: The width and height in pixels, after both rotations.
    """

    def __init__(self, decoder: Decoder, fps: float | None, rotate: int) -> None:
        self._decoder, self._fps, self._rotate = decoder, fps, rotate
        self.size = self._measure(decoder.first)

    def probe(self, *, check_end: bool = False) -> FramesHeader:
        """Determine the size and the timestamps of all frames; see `probe_video`."""
        decoder, stream = self._decoder, self._decoder.stream
        times, fps = compute_times(decoder, read_index(decoder, check_end=check_end), self._fps)
        # Like players, prefer the ratio of the container to that of the codec.
        ratio = stream.sample_aspect_ratio or stream.codec_context.sample_aspect_ratio
        aspect = float(ratio) if ratio and abs(ratio - 1) >= _ASPECT_TOLERANCE else 1.0
        is_turned = (decoder.first.rotation + self._rotate) % 180 == 90
        tags = decoder.container.metadata | stream.metadata
        focal = re.fullmatch(r"([\d.]+)( ?mm)?", tags.get(_FOCAL_LENGTH_TAG, ""))
        capture_fps = re.fullmatch(r"\d+\.?\d*", tags.get(_CAPTURE_FPS_TAG, ""))
        info = VideoInfo(
            self.size,
            fps,
            len(times),
            aspect=1 / aspect if is_turned else aspect,
            focal_length=f"{focal[1]} mm" if focal and float(focal[1]) > 0 else None,
            capture_fps=float(capture_fps[0]) if capture_fps and not self._fps else 0.0,
            fingerprint=fingerprint_video([Path(decoder.path)], self._rotate),
        )
        return FramesHeader.for_all_frames(info, times)

    def read_images(
        self, indices: Iterable[int], size: Size | None = None
    ) -> Iterator[tuple[int, RgbImage]]:
        """Decode the selected frames of the video, and yield them as upright RGB images.

        Decoding begins shortly before the first selected frame if the video has an index, and stops
        after the last. Frames that the decoder marks as corrupt are still yielded, and get a
        warning. Only `probe` checks that the whole file is complete.

        Args:
            indices: The numbers of the wanted frames, counted from 0. Numbers beyond the last frame
                are ignored.
            size: The width and height in pixels to scale the images to. None keeps the original
                size.

        Yields:
            The frame number and the RGB image of shape (H, W, 3), in display order.

        Raises:
            InputError: The video is damaged, or changes its size.
        """
        path, index, numbers = self._decoder.path, find_index(self._decoder), set(indices)
        if index and index.is_from_packets:
            frames = _find_by_timestamp(self._decoder, index, numbers)
        else:
            frames = _find_by_counting(self._decoder, index.key_frames if index else (), numbers)
        # Creating new reformatters for each frame would take a third of the conversion's time.
        scaler, converter = VideoReformatter(), VideoReformatter()
        damaged = []
        unrotated_size = None if size is None else rotate_size(size, self._rotate)
        for number, frame in frames:
            actual = self._measure(frame)
            template = "frame {} is {} x {} px, but the first is {} x {}"
            problem = template.format(number, *actual, *self.size)
            check(actual == self.size, path, problem, "cut the video where its size changes")
            if frame.is_corrupt:
                damaged.append(number)
            with self._decoder.converting():
                rgb = _to_upright_rgb(frame, unrotated_size, scaler, converter)
            yield number, rotate_image(rgb, self._rotate)
        if damaged:
            message = "%s: these damaged frames are used anyway, so check their results: %s"
            report_doubt("frames", message, path, damaged)

    def _measure(self, frame: av.VideoFrame) -> Size:
        """Return the width and height of a frame in pixels, after both rotations."""
        return rotate_size((frame.width, frame.height), frame.rotation + self._rotate)


@contextmanager
def open_video(
    path: VideoInput, threads: int = 1, fps: float | None = None
) -> Iterator[Video | ImageFolder | ImageArray]:
    """Open a video file, a folder of images or images in memory for reading in a `with` block.

    Args:
        path: A video file or a folder of images. If it was wrapped by `rotate_video`, all images
            are rotated. An `ImageFolder` or `ImageArray` is passed through unchanged.
        threads: The number of decoder threads.
        fps: The true frame rate of the recording in Hz. A folder of images requires it. For a video
            file, it rescales the timestamps, for example of slow motion; None keeps them.

    Yields:
        A reader with the methods `probe` and `read_images`.

    Raises:
        InputError: The path is missing or is not a video, or it is a folder and `fps` is None.
        FlowposeError: The file cannot be read, because of a disk failure or a missing permission.
    """
    if isinstance(path, ImageFolder | ImageArray):
        yield path
        return
    path, rotate = (path.path, path.degrees) if isinstance(path, RotatedPath) else (path, 0)
    if Path(path).is_dir():
        remedy = f"for 30 frames a second, {advise_key('fps', 30)}"
        check(fps is not None, path, "a folder of images has no frame rate", remedy)
        yield ImageFolder(path, fps or 0, rotate)
        return
    with open_decoder(path, threads) as decoder:
        yield Video(decoder, fps, rotate)


def probe_video(
    path: VideoInput, threads: int = 1, fps: float | None = None, *, check_end: bool = False
) -> FramesHeader:
    """Determine the image size and all frame timestamps of a video or a folder of images.

    For H.264 and HEVC in MP4, the timestamps can usually be read without decoding, which is fast.
    Other videos are decoded completely.

    Args:
        path: A video file, a folder of images, or images in memory.
        threads: The number of decoder threads.
        fps: The true frame rate of the recording in Hz. A folder of images requires it. For a video
            file, it rescales the timestamps, for example of slow motion; None keeps them.
        check_end: Whether to test-decode the last frame of a video that is otherwise not decoded.
            Without this test, a damaged last frame is counted, although it cannot be read later.

    Returns:
        The frame numbers, timestamps and video properties for all frames, without a crop.

    Raises:
        InputError: The video is missing, truncated or damaged, or has no timestamps.
    """
    with open_video(path, threads, fps) as video:
        return video.probe(check_end=check_end) if isinstance(video, Video) else video.probe()


def _find_by_timestamp(decoder: Decoder, index: Index, numbers: set[int]) -> _NumberedFrames:
    """Decode the frames with these numbers, given an index that was read from packets.

    If the last one or two frames of the video cannot be decoded, they are left out. An undecodable
    frame elsewhere raises an InputError.
    """
    wanted = {index.timestamps[n]: n for n in numbers if n < len(index.timestamps)}
    seek_before(decoder, index, min(wanted.values(), default=0))
    while wanted and (frame := next(decoder.frames, None)):
        if frame.pts in wanted:
            yield wanted.pop(frame.pts), frame
    drop_lost_frames(decoder, index, wanted)


def _find_by_counting(
    decoder: Decoder, key_frames: Sequence[KeyFrame], numbers: set[int]
) -> _NumberedFrames:
    """Decode the frames with these numbers, by counting from a known key frame before them."""
    first, last = min(numbers, default=0), max(numbers, default=-1)
    earlier = [key for key in key_frames if key.number <= first]
    frames = _count_from_key_frame(decoder, earlier) if earlier else enumerate(decoder.frames)
    for number, frame in frames:
        if number in numbers:
            yield number, frame
        if number >= last:
            return


def _count_from_key_frame(decoder: Decoder, key_frames: Sequence[KeyFrame]) -> _NumberedFrames:
    """Yield the numbered frames from the last of these key frames on.

    Seeking is inexact in many formats. If it overshoots the key frame, decoding begins at the key
    frame before. If that fails as well, the frames begin at the start of the video.
    """
    target = key_frames[-1]
    for start in reversed(key_frames[-2:]):
        if frame := _seek_key_frame(decoder, start.timestamp, target):
            yield from enumerate(chain([frame], decoder.frames), target.number)
            return
    with open_decoder(decoder.path, decoder.threads) as other:
        yield from enumerate(other.frames)


def _seek_key_frame(decoder: Decoder, timestamp: int, target: KeyFrame) -> av.VideoFrame | None:
    """Seek to a timestamp, and decode up to a key frame. Return this frame, or None if missed."""
    with suppress(av.error.FFmpegError, InputError):
        decoder.seek(timestamp)
        keys = (frame for frame in decoder.frames if frame.key_frame)
        for frame in takewhile(lambda key: (key.pts or 0) <= target.timestamp, keys):
            if KeyFrame.from_frame(target.number, frame) == target:
                return frame
    return None


def _to_upright_rgb(
    frame: av.VideoFrame, size: Size | None, scaler: VideoReformatter, converter: VideoReformatter
) -> RgbImage:
    """Convert a decoded video frame to an RGB array, rotated and mirrored as its metadata says."""
    scaled = frame
    if size:
        # FFmpeg reads some formats that it cannot write, such as a palette or a Bayer pattern.
        pixels = frame.format.name if frame.format.is_planar else "bgr24"
        scaled = scaler.reformat(frame, *rotate_size(size, frame.rotation), pixels, threads=1)
    convert = partial(converter.reformat, scaled, interpolation=Interpolation.BICUBIC, threads=1)
    if scaled.format.name == "yuv420p" and scaled.height % 2 == 0:
        rgb: RgbImage = np.ascontiguousarray(convert(format="rgb24").to_ndarray())
    else:
        # Other frames match OpenCV's decoder only if converted via BGR, which is twice as slow.
        rgb = cv2.cvtColor(convert(format="bgr24").to_ndarray(), cv2.COLOR_BGR2RGB)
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
