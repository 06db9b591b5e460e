"""Decode videos with PyAV into upright RGB images with exact timestamps, and detect damaged files.

`open_video` opens a video file or a folder of images for reading, and `probe_video` returns only
its size and timestamps. All code that reads video frames goes through these two functions.
"""

import logging
import re
import struct
import zlib
from collections import deque
from collections.abc import Container, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass, field, replace
from fractions import Fraction
from functools import lru_cache, partial
from itertools import chain, takewhile
from pathlib import Path

import av
import cv2
import numpy as np
from av.container import InputContainer
from av.sidedata.sidedata import Type
from av.video.reformatter import Interpolation, VideoReformatter

from flowpose.arrays import File, RgbImage, Size, VideoTimes
from flowpose.errors import DecodingError, InputError, advise_key, check, format_count
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.io.storage.atomic import check_readable
from flowpose.io.storage.hashes import read_state
from flowpose.io.video.fingerprint import fingerprint_video
from flowpose.io.video.image_array import ImageArray, VideoInput
from flowpose.io.video.image_folder import ImageFolder
from flowpose.io.video.rotation import RotatedPath, rotate_image, rotate_size

# Containers may count a frame or two that no decoder returns.
_MAX_MISSING_FRAMES = 2
# A frame may depend on others that are shown up to 16 frames before or after it.
_SEEK_MARGIN_FRAMES = 32
# Aspect ratios such as 1280:1281 come from scaling to whole px, and count as 1.
_ASPECT_TOLERANCE = 0.01
_NO_TIMES_REMEDY = (
    "put it into a container, with its frame rate: ffmpeg -r RATE -i IN -c copy OUT.mp4"
)
# iPhones write this tag since iOS 26.
_FOCAL_LENGTH_TAG = "com.apple.quicktime.camera.focal_length.35mm_equivalent"
# Android stores the true recording rate in this tag, while a slow motion plays at about 30 Hz.
# Apple's tag `full-frame-rate-playback-intent` is of no use: it is 0 in ordinary videos, too.
_CAPTURE_FPS_TAG = "com.android.capture.fps"

_log = logging.getLogger(__name__)


@dataclass
class _Index:
    """Cached timestamps and key frames of one video file, shared by all readers of that file.

    Without this cache, reading each shot of a long video would require another pass over the whole
    file. Timestamps are in ticks of the video stream's time base.

    Attributes:
        packet_timestamps: The timestamps of all frames, read from the compressed packets without
            decoding. Empty if the file does not allow that, and None until it has been tried.
        is_end_checked: Whether the last frame has been test-decoded, and removed from
            `packet_timestamps` if that failed.
        timestamps: The timestamps of all frames from a complete decoding pass, for files whose
            packets give none. Empty before that pass.
        key_frames: The timestamp and the image checksum of some key frames from that pass, by frame
            number. They serve as targets for seeking.
    """

    packet_timestamps: list[int] | None = None
    is_end_checked: bool = False
    timestamps: list[int] = field(default_factory=list)
    key_frames: dict[int, tuple[int, int]] = field(default_factory=dict)


@lru_cache(maxsize=4)
def _get_index(path: Path, state: tuple[int, ...]) -> _Index:
    """Return the cache of frame timestamps for a video file, which is empty at the first call.

    `state` is the file's inode, size and modification times. As part of the cache key, it makes an
    edited file start with an empty cache.
    """
    return _Index()


class Video:
    """An open video file whose frames can be decoded once, in display order.

    Use `open_video` to create one. The properties `times` and `info` are available only after
    `read_images` has finished. To get that information earlier, call `probe`.

    Args:
        path: The video file.
        container: The video file, opened with PyAV. The caller must close it.
        threads: The number of decoder threads.
        fps: The true frame rate of the recording in Hz, to which the timestamps are rescaled. None
            keeps the file's timestamps.
        rotate: A clockwise rotation in degrees, applied after the rotation in the file's metadata.

    Attributes:
        size: The width and height in pixels, after both rotations.
        aspect: The pixel aspect ratio (width divided by height), after both rotations.
        focal_length: The 35 mm equivalent focal length from the file's metadata, such as "26 mm".
            None if unknown.

    Raises:
        InputError: The file has no video stream, or no frame can be decoded.
    """

    def __init__(
        self, path: File, container: InputContainer, threads: int, fps: float | None, rotate: int
    ) -> None:
        check(bool(container.streams.video), path, "the file has no video stream", "is it audio?")
        self._path = path
        self._container = container
        self._threads = threads
        self._fps = fps
        self._rotate = rotate
        self._stream = container.streams.video[0]
        self._stream.thread_type = "AUTO"
        self._stream.codec_context.thread_count = threads
        self._is_avi = container.format.name == "avi"
        self._n_discarded = 0
        self._undecodable_timestamps: list[int] = []
        # Timestamps and durations are in ticks of `_time_base` s.
        self._time_base = self._stream.time_base or Fraction(1)
        self._stated_rate = self._stream.guessed_rate
        self._timestamps: list[int] = []
        self._last_duration = 0
        self._index = _get_index(Path(path).absolute(), read_state(path))
        self._n_skipped = 0

        # Peek at the first frame, which has the size and the rotation.
        self._frames = self._decode_frames()
        first = next(self._frames, None)
        if first is None:
            raise DecodingError(f"{path}: no frame of the video can be decoded (copy it again)")
        self._first = first
        self._frames = chain([first], self._frames)
        self.size = rotate_size((first.width, first.height), first.rotation + rotate)
        # Like players, prefer the ratio of the container to that of the codec.
        ratio = self._stream.sample_aspect_ratio or self._stream.codec_context.sample_aspect_ratio
        aspect = float(ratio) if ratio and abs(ratio - 1) >= _ASPECT_TOLERANCE else 1.0
        self.aspect = 1 / aspect if (first.rotation + rotate) % 180 == 90 else aspect
        tags = container.metadata | self._stream.metadata
        match = re.fullmatch(r"([\d.]+)( ?mm)?", tags.get(_FOCAL_LENGTH_TAG, ""))
        self.focal_length = f"{match[1]} mm" if match and float(match[1]) > 0 else None
        match = re.fullmatch(r"\d+\.?\d*", tags.get(_CAPTURE_FPS_TAG, ""))
        self._capture_fps = float(match[0]) if match and not fps else 0.0

    def read_images(
        self, indices: Container[int], size: Size | None = None
    ) -> Iterator[tuple[int, RgbImage]]:
        """Decode the selected frames of the video, and yield them as upright RGB images.

        If the timestamps of all frames are already known, decoding stops after the last selected
        frame. Otherwise the whole video is decoded, to collect the timestamps and to check for
        damage. Frames that the decoder marks as corrupt are still yielded, and get a warning.

        Args:
            indices: The numbers of the wanted frames, counted from 0.
            size: The width and height in pixels to scale the images to. None keeps the original
                size.

        Yields:
            The frame number and the RGB image of shape (H, W, 3), in display order.

        Raises:
            InputError: The video is truncated or damaged, changes its size, or has no timestamps.
        """
        # Creating new reformatters for each frame would take a third of the conversion's time.
        scaler, converter = VideoReformatter(), VideoReformatter()
        damaged = []
        unrotated_size = None if size is None else rotate_size(size, self._rotate)
        select = self._decode_again if self._index.timestamps else self._decode_all
        if self._packet_timestamps:
            select = self._decode_selected
        for index, frame in select(indices):
            actual = rotate_size((frame.width, frame.height), frame.rotation + self._rotate)
            problem = "frame {} is {} x {} px, but the first is {} x {}"
            problem = problem.format(index, *actual, *self.size)
            check(actual == self.size, self._path, problem, "cut the video where its size changes")
            if frame.is_corrupt:
                damaged.append(index)
            rgb = _to_upright_rgb(frame, unrotated_size, scaler, converter)
            yield index, rotate_image(rgb, self._rotate)
        if damaged:
            message = "%s: these damaged frames are used anyway, so check their results: %s"
            _log.warning(message, self._path, damaged)

    def skip_to(self, index: int) -> None:
        """Seek close to a frame, so that `read_images` need not decode the video from its start.

        Decoding resumes at a key frame at or before the wanted frame. If no suitable position is
        known, the call does nothing.

        Args:
            index: The number of the first frame that will be read.
        """
        if self._packet_timestamps and index > _SEEK_MARGIN_FRAMES:
            timestamp = self._packet_timestamps[index - _SEEK_MARGIN_FRAMES]
            self._container.seek(timestamp, stream=self._stream)
            self._frames = self._decode_frames()
        elif earlier := [number for number in self._index.key_frames if number <= index]:
            self._skip_to_key_frame(earlier)

    def check_end(self) -> None:
        """Try to decode the video's last frame, and remove it from the frame count if that fails.

        This matters for files whose frames are counted without decoding (H.264 and HEVC in MP4).
        The corrected count is cached for later calls of `probe` on the same file.
        """
        if self._packet_timestamps and not self._index.is_end_checked:
            # Damage to other frames is reported later, if these frames are read at all.
            with suppress(InputError):
                self.skip_to(last := len(self._packet_timestamps) - 1)
                deque(self._decode_selected([last]), maxlen=0)
                self._index.packet_timestamps = self._timestamps
            self._index.is_end_checked = True

    def probe(self) -> FramesHeader:
        """Determine the video's size, frame rate and timestamps, without consuming its frames.

        If the timestamps are neither cached nor readable from the packets, a second reader decodes
        the whole file.

        Returns:
            The frame numbers, timestamps and video properties for all frames, without a crop.

        Raises:
            InputError: The video is truncated or damaged, or has no timestamps.
        """
        if known := self._packet_timestamps or self._index.timestamps:
            self._timestamps = known
            return FramesHeader.for_all_frames(self.info, self.times)
        with open_video(RotatedPath(self._path, self._rotate), self._threads, self._fps) as video:
            # Decode everything, but convert no frame to RGB.
            deque(video.read_images(range(0)), maxlen=0)
            return FramesHeader.for_all_frames(video.info, video.times)

    @property
    def times(self) -> VideoTimes:
        """The time of each of the F frames in seconds after the first frame, shape (F,).

        The times are strictly increasing: frames that repeat a timestamp are spread evenly up to
        the next one. Available after `read_images` has finished.
        """
        ticks, tick_s = self._count_ticks()
        numerator, denominator = tick_s.as_integer_ratio()
        times = np.array([tick * numerator / denominator for tick in ticks])
        distinct = np.flatnonzero(np.diff(times, prepend=-1) > 0)
        if len(distinct) == len(times):
            return times
        # Some cameras repeat a timestamp. Spread such frames evenly up to the next timestamp.
        check(len(distinct) > 1, self._path, "the stream has no timestamps", _NO_TIMES_REMEDY)
        end = times[-1] + np.median(np.diff(times[distinct]))
        return np.interp(np.arange(len(times)), [*distinct, len(times)], [*times[distinct], end])

    @property
    def info(self) -> VideoInfo:
        """The video's size, mean frame rate, frame count and other properties.

        Available after `read_images` has finished.
        """
        n_frames = len(self._timestamps)
        # Fractions keep the rate exact: 60 Hz gives 60.0.
        ticks, tick_s = self._count_ticks()
        span_s = ticks[-1] * tick_s
        fps = float((n_frames - 1) / span_s) if span_s else 0.0
        info = VideoInfo(self.size, fps, n_frames, self.aspect, focal_length=self.focal_length)
        fingerprint = fingerprint_video([Path(self._path)], self._rotate)
        return replace(info, capture_fps=self._capture_fps, fingerprint=fingerprint)

    @property
    def _packet_timestamps(self) -> list[int]:
        """The cached timestamps of all frames in ticks, or [] if finding them needs decoding."""
        if self._index.packet_timestamps is None:
            self._index.packet_timestamps = self._read_packet_timestamps()
        return self._index.packet_timestamps

    def _read_packet_timestamps(self) -> list[int]:
        """Read the sorted timestamps of all frames from the compressed packets, without decoding.

        This is reliable only for complete, non-interlaced H.264 or HEVC in MP4, where each packet
        is one frame, as in videos from phones. For any other file, the list is empty.
        """
        is_mp4 = "mp4" in self._container.format.name
        is_known_codec = self._stream.codec_context.name in ("h264", "hevc")
        if not is_mp4 or not is_known_codec or self._first.interlaced_frame:
            return []
        n_packets, timestamps = 0, []
        with suppress(av.error.FFmpegError), _open_container(self._path) as container:
            for packet in container.demux(video=0):
                if packet.pts is not None and packet.size and not packet.is_corrupt:
                    n_packets += 1
                    if not packet.is_discard:
                        timestamps.append(packet.pts)
        timestamps.sort()
        is_complete = n_packets == self._stream.frames and timestamps[:1] == [self._first.pts]
        return timestamps if is_complete and len(set(timestamps)) == len(timestamps) else []

    def _decode_all(self, indices: Container[int]) -> Iterator[tuple[int, av.VideoFrame]]:
        """Decode the whole video, and yield (frame number, frame) for the frames in `indices`.

        This is used the first time that a file is read. It also checks that the video is not
        truncated, and caches all timestamps and some key frames, so that later reads can seek.
        """
        key_frames, latest = {}, 0
        for index, frame in enumerate(self._frames):
            self._timestamps.append(self._get_timestamp(frame))
            self._last_duration = frame.duration
            if frame.key_frame and index >= latest + _SEEK_MARGIN_FRAMES:
                key_frames[index], latest = _identify(frame), index
            if index in indices:
                yield index, frame
        # Some containers store the times of packets, which may have another order.
        self._timestamps.sort()
        self._check_complete()
        self._index.timestamps, self._index.key_frames = self._timestamps, key_frames

    def _decode_again(self, indices: Container[int]) -> Iterator[tuple[int, av.VideoFrame]]:
        """Yield the wanted frames with their numbers, from a video that was fully decoded before.

        The earlier pass has cached the timestamps and checked for damage, so decoding stops after
        the last wanted frame.
        """
        self._timestamps = self._index.timestamps
        last = max((n for n in range(len(self._timestamps)) if n in indices), default=-1)
        for index, frame in zip(range(self._n_skipped, last + 1), self._frames, strict=False):
            if index in indices:
                yield index, frame

    def _skip_to_key_frame(self, numbers: list[int]) -> None:
        """Seek to a key frame of the video. If seeking fails, decode from the start instead.

        Seeking is inexact in many video formats. So the key frame is recognised by its timestamp
        and a checksum of its pixels, which were cached when the file was first decoded.

        Args:
            numbers: The frame numbers of known key frames, in ascending order. The last one is the
                target. If seeking overshoots the target, the method seeks to the previous key frame
                and decodes forward.
        """
        wanted = self._index.key_frames[numbers[-1]]
        for start in reversed(numbers[-2:]):
            with suppress(av.error.FFmpegError, InputError):
                self._container.seek(self._index.key_frames[start][0], stream=self._stream)
                frames = self._decode_frames()
                keys = (frame for frame in frames if frame.key_frame)
                for frame in takewhile(lambda key: (key.pts or 0) <= wanted[0], keys):
                    if _identify(frame) == wanted:
                        self._frames, self._n_skipped = chain([frame], frames), numbers[-1]
                        return
        self._frames = self._decode_from_start()

    def _decode_from_start(self) -> Iterator[av.VideoFrame]:
        """Reopen the video file and yield its frames from the start, as a fallback for seeking."""
        with _open_container(self._path) as container:
            yield from Video(self._path, container, self._threads, self._fps, self._rotate)._frames

    def _decode_selected(self, indices: Container[int]) -> Iterator[tuple[int, av.VideoFrame]]:
        """Decode the frames listed in `indices`, and yield (frame number, frame) for each.

        Each frame is identified by its timestamp, so this also works after seeking. Decoding stops
        after the last wanted frame. If the last one or two frames of the video cannot be decoded,
        the video is treated as that much shorter. An undecodable frame elsewhere raises an
        InputError.
        """
        timestamps = self._packet_timestamps
        wanted = {timestamp: n for n, timestamp in enumerate(timestamps) if n in indices}
        while wanted and (frame := next(self._frames, None)):
            if frame.pts in wanted:
                yield wanted.pop(frame.pts), frame
        lost = {*wanted, *self._undecodable_timestamps}
        self._undecodable_timestamps = list(lost)
        self._timestamps = [timestamp for timestamp in timestamps if timestamp not in lost]
        self._check_complete()

    def _get_timestamp(self, frame: av.VideoFrame) -> int:
        """Return the timestamp of a decoded frame, in ticks of the video stream's time base.

        This is normally the presentation timestamp (pts). AVI files store only decoding timestamps
        (dts), and the pts that FFmpeg derives from them may be wrong, so the dts is used there. If
        the last frames of an AVI file have no dts, the previous frame interval is repeated.
        """
        if self._is_avi and frame.dts is not None:
            return frame.dts
        if self._is_avi and self._timestamps:
            last = self._timestamps[-1]
            interval = last - self._timestamps[-2] if len(self._timestamps) > 1 else 0
            return last + (interval or self._last_duration)
        check(frame.pts is not None, self._path, "the stream has no timestamps", _NO_TIMES_REMEDY)
        return frame.pts or 0

    def _count_ticks(self) -> tuple[list[int], Fraction]:
        """Express the frame times exactly, as integer ticks since the first frame.

        Returns:
            The ticks of each frame, and the duration of one tick in seconds. The duration is
            rescaled if the user has given the true frame rate.
        """
        ticks, tick_s = np.subtract(self._timestamps, self._timestamps[0]), self._time_base
        # Matroska rounds to milliseconds. At a constant rate, that would only add jitter.
        if tick_s == Fraction(1, 1000) and self._stated_rate:
            numbers = np.arange(len(ticks))
            if np.abs(ticks - numbers * 1000 / float(self._stated_rate)).max() < 1:
                ticks, tick_s = numbers, 1 / self._stated_rate
        if self._fps and ticks[-1]:
            tick_s = (len(ticks) - 1) / (int(ticks[-1]) * Fraction(self._fps))
        return ticks.tolist(), tick_s

    def _decode_frames(self) -> Iterator[av.VideoFrame]:
        """Yield all decodable frames from the current position in the video file.

        Packets that are undecodable, or that the file marks as discarded, are recorded for the
        later check of whether the video is complete.
        """
        try:
            for packet in self._container.demux(self._stream):
                # An edit list may trim the video. The packets before its start are discarded.
                if packet.is_discard:
                    self._n_discarded += 1
                try:
                    yield from packet.decode()
                except av.error.InvalidDataError:
                    timestamp = packet.dts if packet.pts is None else packet.pts
                    if timestamp is not None:
                        self._undecodable_timestamps.append(timestamp)
        except av.error.FFmpegError as error:
            check_readable(self._path)
            problem = f"the video is damaged: {error.strerror} (copy or download it again)"
            raise DecodingError(f"{self._path}: {problem}") from error

    def _check_complete(self) -> None:
        """Raise an InputError if the decoded video is truncated, or has lost frames in the middle.

        The decoded frames are compared with the frame count or the duration that the file declares.
        Up to two missing frames at the end are tolerated.
        """
        remedy = "the video is truncated or damaged: copy or download it again"
        first, last = self._timestamps[0], self._timestamps[-1]
        # A frame that is lost in the middle would shift the indices of all later ones.
        lost = [timestamp for timestamp in self._undecodable_timestamps if first < timestamp < last]
        check(not lost, self._path, f"{format_count(len(lost), 'frame')} cannot be decoded", remedy)

        n_decoded = len(self._timestamps)
        n_declared = self._stream.frames - self._n_discarded
        has_all_frames = n_decoded >= n_declared - _MAX_MISSING_FRAMES
        problem = f"expected {n_declared} frames, only {n_decoded} can be decoded"
        check(has_all_frames or self._only_empty_frames_missing(), self._path, problem, remedy)

        # Matroska and WebM have a duration, but no number of frames.
        declared_s = self._declared_duration()
        if not self._stream.frames and declared_s is not None and n_decoded > 1:
            decoded_s = (last + self._last_duration) * self._time_base
            max_interval_s = int(np.diff(self._timestamps).max()) * self._time_base
            tolerance_s = (_MAX_MISSING_FRAMES + 1) * max_interval_s
            problem = (
                f"expected {float(declared_s):.3f} s, only {float(decoded_s):.3f} s can be decoded"
            )
            check(decoded_s >= declared_s - tolerance_s, self._path, problem, remedy)

    def _only_empty_frames_missing(self) -> bool:
        """Check whether a video is complete although it has fewer frames than its file declares.

        Containers also count the empty frames that a camera writes when it has no new image. Such a
        video still reaches its declared end, whereas a truncated video does not.
        """
        if self._is_avi:
            # It may end with empty frames, and FFmpeg corrects the duration of truncated files.
            return not self._undecodable_timestamps and _is_complete_avi(self._path)
        declared_s = self._declared_duration()
        if declared_s is None or len(self._timestamps) < 2:
            return False
        start = self._stream.start_time or 0
        decoded_end = self._timestamps[-1] + self._last_duration
        tolerance = _MAX_MISSING_FRAMES * int(np.median(np.diff(self._timestamps)))
        return (decoded_end + tolerance - start) * self._time_base >= declared_s

    def _declared_duration(self) -> Fraction | None:
        """Return the video's duration in seconds according to the file's metadata, or None."""
        if self._stream.duration is not None:
            return self._stream.duration * self._time_base
        tag = self._stream.metadata.get("DURATION", "")
        if match := re.fullmatch(r"(\d+):(\d+):(\d+\.?\d*)", tag):
            hours, minutes, seconds = map(Fraction, match.groups())
            return 3600 * hours + 60 * minutes + seconds
        # The duration of the container may be that of the sound.
        duration = self._container.duration if len(self._container.streams) == 1 else None
        return None if duration is None else Fraction(duration, av.time_base)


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
        A reader with the methods `probe`, `skip_to` and `read_images`.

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
    if not Path(path).is_file():
        raise DecodingError(f"{path}: no such video (check the path)")
    try:
        container = _open_container(path)
    except av.error.FFmpegError as error:
        check_readable(path)
        problem = "not a video that can be opened: truncated or unknown format (try another copy)"
        raise DecodingError(f"{path}: {problem}") from error
    with container:
        yield Video(path, container, threads, fps, rotate)


def _open_container(path: File) -> InputContainer:
    """Open a video file with PyAV, and return the container, which the caller must close."""
    # Without `file:`, a name with a colon would be taken for a protocol.
    return av.open(f"file:{path}", metadata_errors="replace")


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
        if check_end and isinstance(video, Video):
            video.check_end()
        return video.probe()


def _identify(frame: av.VideoFrame) -> tuple[int, int]:
    """Return a frame's timestamp and a checksum of its pixels, to recognise it after seeking."""
    return frame.pts or 0, zlib.crc32(frame.to_ndarray(format="gray").tobytes())


def _is_complete_avi(path: File) -> bool:
    """Check that an AVI file is not truncated, by comparing its size with its RIFF headers."""
    size = Path(path).stat().st_size
    end = 0
    with Path(path).open("rb") as file:
        while end < size:
            file.seek(end)
            name, length = struct.unpack("<4sI", file.read(8).ljust(8, b"\0"))
            if name != b"RIFF":
                break
            end += 8 + length
    # An unfinished recording has length 0.
    return 8 < end <= size


def _to_upright_rgb(
    frame: av.VideoFrame, size: Size | None, scaler: VideoReformatter, converter: VideoReformatter
) -> RgbImage:
    """Convert a decoded video frame to an RGB array, rotated and mirrored as its metadata says."""
    scaled = (
        scaler.reformat(frame, *rotate_size(size, frame.rotation), threads=1) if size else frame
    )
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
