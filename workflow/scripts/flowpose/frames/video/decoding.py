"""Read videos as upright RGB images with exact timestamps.

`open_video` opens a video file or a folder of images for reading, and `probe_video` returns only
its size and timestamps. All code that reads video frames goes through these two functions.
"""

import heapq
import os
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from copy import deepcopy
from dataclasses import dataclass, field
from functools import lru_cache
from itertools import chain, takewhile
from pathlib import Path

import av

from flowpose.arrays import File, RgbImage, Size
from flowpose.doubts import report_doubt
from flowpose.errors import InputError, advise_key, check
from flowpose.frames.video.bit_depth import choose_samples, find_gain
from flowpose.frames.video.conversion import RgbConverter, may_have_unused_bits, read_all_bits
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
from flowpose.frames.video.proxy import PROXY_SIDE_PX, Proxy, ProxyFrame, choose_proxy_size
from flowpose.frames.video.rotation import RotatedPath, rotate_image, rotate_size
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.io.storage.hashes import State, read_state

# Aspect ratios such as 1280:1281 come from scaling to whole px, and count as 1.
_ASPECT_TOLERANCE = 0.01
# iPhones write this tag since iOS 26.
_FOCAL_LENGTH_TAG = "com.apple.quicktime.camera.focal_length.35mm_equivalent"
# Android stores the true recording rate in this tag, while a slow motion plays at about 30 Hz.
# Apple's tag `full-frame-rate-playback-intent` is of no use: it is 0 in ordinary videos, too.
_CAPTURE_FPS_TAG = "com.android.capture.fps"

_NumberedFrames = Iterator[tuple[int, av.VideoFrame]]


@dataclass
class _FileCache:
    """What is known of a video file from earlier readings. Even opening a 4K file is slow.

    Attributes:
        size: The width and height in pixels, after the rotation in the file's metadata.
        gain: The factor that scales the frames to 8 bits, if FFmpeg's would leave them dark.
        headers: The results of `Video.probe`, by the frame rate and the rotation.
        is_end_checked: Whether the last frame in the `headers` is known to be decodable.
        proxy: Small copies of the frames, if the video is large.
    """

    size: Size | None = None
    gain: float | None = None
    headers: dict[tuple[float | None, int], FramesHeader] = field(default_factory=dict)
    is_end_checked: bool = False
    proxy: Proxy = field(default_factory=Proxy)


@lru_cache(maxsize=1)
def _get_file_cache(path: Path, state: State, process: int) -> _FileCache:
    """Return the cache of the latest video. An edited file, or a forked process, gets a new one."""
    return _FileCache()


class Video:
    """A video file, which is opened only if the cache has no answer. `open_video` creates one.

    Args:
        path: The file.
        stack: The stack that closes the file.
        threads: The number of decoder threads.
        fps: The true frame rate of the recording in Hz, to which the timestamps are rescaled. None
            keeps the file's timestamps.
        rotate: A clockwise rotation in degrees, applied after the rotation in the file's metadata.

    Attributes:
        size: The width and height in pixels, after both rotations.
    """

    def __init__(
        self, path: File, stack: ExitStack, threads: int, fps: float | None, rotate: int
    ) -> None:
        self._path, self._fps, self._rotate = path, fps, rotate
        self._open = lambda: stack.enter_context(open_decoder(path, threads))
        self._cache = _get_file_cache(Path(path).absolute(), read_state(path), os.getpid())
        self._unused: Decoder | None = None
        if self._cache.size is None:
            self._unused = self._open()
            if may_have_unused_bits(self._unused.first):
                self._cache.gain = _measure_gain(path, threads)
            self._cache.size = _measure(self._unused.first)
        self.size = rotate_size(self._cache.size, rotate)
        self._proxy_size = choose_proxy_size(self._cache.size)

    def probe(self, *, check_end: bool = False) -> FramesHeader:
        """Determine the size and the timestamps of all frames; see `probe_video`."""
        cache, key = self._cache, (self._fps, self._rotate)
        if check_end and not cache.is_end_checked:
            cache.headers, cache.is_end_checked = {key: self._read_header(check_end=True)}, True
        elif key not in cache.headers:
            cache.headers[key] = self._read_header(check_end=cache.is_end_checked)
        return deepcopy(cache.headers[key])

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
                size. Small images of a large video come from its proxy, so their frames are decoded
                only once.

        Yields:
            The frame number and the RGB image of shape (H, W, 3), in display order.

        Raises:
            InputError: The video is damaged, or changes its size.
        """
        numbers, damaged = set(indices), []
        size = None if size is None else rotate_size(size, self._rotate)
        images: Iterator[tuple[int, RgbImage, bool]]
        if self._proxy_size and size and max(size) <= PROXY_SIDE_PX:
            small = self._read_proxy(numbers)
            images = ((frame.number, frame.to_image(size), frame.is_damaged) for frame in small)
        else:
            images = self._decode(numbers, size)
        for number, image, is_damaged in images:
            if is_damaged:
                damaged.append(number)
            yield number, rotate_image(image, self._rotate)
        if damaged:
            message = "%s: these damaged frames are used anyway, so check their results: %s"
            report_doubt("frames", message, self._path, damaged)

    def _take_decoder(self) -> Decoder:
        """Return a decoder that is at the start of the video, for one pass."""
        decoder, self._unused = self._unused or self._open(), None
        return decoder

    def _make_converter(self) -> RgbConverter:
        return RgbConverter(is_large=bool(self._proxy_size), gain=self._cache.gain)

    def _decode(self, numbers: set[int], size: Size | None) -> Iterator[tuple[int, RgbImage, bool]]:
        """Yield the number and the image of these frames, and whether each frame is damaged."""
        if not numbers:
            return
        decoder, converter = self._take_decoder(), self._make_converter()
        for number, frame in _find_frames(decoder, numbers):
            actual = rotate_size(_measure(frame), self._rotate)
            template = "frame {} is {} x {} px, but the first is {} x {}"
            problem = template.format(number, *actual, *self.size)
            check(actual == self.size, self._path, problem, "cut the video where its size changes")
            with decoder.converting():
                image = converter.convert(frame, size)
            yield number, image, frame.is_corrupt

    def _read_proxy(self, numbers: set[int]) -> Iterator[ProxyFrame]:
        """Yield the small copies of these frames, and make those that the proxy lacks.

        A new copy is compressed, too. So no result depends on which frames the proxy has.
        """
        proxy = self._cache.proxy
        stored = {number for number in numbers if number in proxy}

        def make_missing() -> Iterator[ProxyFrame]:
            for number, image, is_damaged in self._decode(numbers - stored, self._proxy_size):
                proxy.add(frame := ProxyFrame.from_image(number, image, is_damaged=is_damaged))
                yield frame

        return heapq.merge(map(proxy.read, sorted(stored)), make_missing())

    def _read_header(self, *, check_end: bool) -> FramesHeader:
        """Read the timestamps and the properties of the video from the file."""
        decoder, converter = self._take_decoder(), self._make_converter()

        def keep(number: int, frame: av.VideoFrame) -> None:
            # Whoever has the end checked goes on to search for cuts.
            if check_end and self._proxy_size and _measure(frame) == self._cache.size:
                with decoder.converting():
                    image = converter.convert(frame, self._proxy_size)
                small = ProxyFrame.from_image(number, image, is_damaged=frame.is_corrupt)
                self._cache.proxy.add(small)

        index, stream = read_index(decoder, keep, check_end=check_end), decoder.stream
        times, fps = compute_times(decoder, index, self._fps)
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
    with ExitStack() as stack:
        yield Video(path, stack, threads, fps, rotate)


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


def _measure(frame: av.VideoFrame) -> Size:
    """Return the width and height of a frame in pixels, after the rotation in its metadata."""
    return rotate_size((frame.width, frame.height), frame.rotation)


def _measure_gain(path: File, threads: int) -> float | None:
    """Find the factor that scales a video of 16 bits to 8, or None if it uses all of its bits."""
    with open_decoder(path, threads) as decoder:
        n_frames = len(read_index(decoder, lambda *_: None).timestamps)
    with open_decoder(path, threads) as decoder, decoder.converting():
        samples = _find_frames(decoder, set(choose_samples(n_frames)))
        gain = find_gain(read_all_bits(frame) for _, frame in samples)
    return gain if gain > 1 / 256 else None


def _find_frames(decoder: Decoder, numbers: set[int]) -> _NumberedFrames:
    """Decode the frames with these numbers, in the fastest way that the video allows."""
    index = find_index(decoder)
    if index and index.is_from_packets:
        return _find_by_timestamp(decoder, index, numbers)
    return _find_by_counting(decoder, index.key_frames if index else (), numbers)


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
