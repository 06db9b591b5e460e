"""Decoding videos."""

import logging
import re
import struct
from collections import deque
from collections.abc import Container, Iterator
from contextlib import contextmanager, suppress
from fractions import Fraction
from itertools import chain
from pathlib import Path

import av
import cv2
import numpy as np
from av.container import InputContainer
from av.sidedata.sidedata import Type
from av.video.reformatter import Interpolation

from flowpose.arrays import File, RgbImage, Size, VideoTimes
from flowpose.errors import InputError, check
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.io.atomic import check_readable
from flowpose.io.video.image_folder import ImageFolder

# Containers may count a frame or two that no decoder returns.
_SLACK = 2
# Aspect ratios such as 1280:1281 come from scaling to whole px, and count as 1.
_SQUARE = 0.01
_GIVE_TIMES = "put it into a container, with its frame rate: ffmpeg -r RATE -i IN -c copy OUT.mp4"
_FOCAL_LENGTH = "com.apple.quicktime.camera.focal_length.35mm_equivalent"

_log = logging.getLogger(__name__)


class Video:
    """A video, which can be decoded once, in the order of display.

    Its `size` and `aspect` (see `VideoInfo`) are those after the rotation that the file specifies.
    """

    def __init__(
        self, path: File, container: InputContainer, threads: int, fps: float | None
    ) -> None:
        check(bool(container.streams.video), path, "a file without a video")
        self._path, self._container, self._fps = path, container, fps
        self._stream = container.streams.video[0]
        self._stream.thread_type, self._stream.codec_context.thread_count = "AUTO", threads
        self._is_avi = container.format.name == "avi"
        self._discarded = 0
        self._lost: list[int] = []
        # Times of all frames, and the duration of the last one, in units of `_unit` s.
        self._unit = self._stream.time_base or Fraction(1)
        self._times: list[int] = []
        self._duration = 0
        self._frames = self._decoded()
        first = next(self._frames, None)
        if first is None:
            raise InputError(f"{path}: no frame of the video can be decoded")
        self._frames = chain([first], self._frames)
        self.size = _turned((first.width, first.height), first)
        # Like players, prefer the ratio of the container to that of the codec.
        ratio = self._stream.sample_aspect_ratio or self._stream.codec_context.sample_aspect_ratio
        aspect = float(ratio) if ratio and abs(ratio - 1) >= _SQUARE else 1.0
        self.aspect = 1 / aspect if first.rotation % 180 == 90 else aspect
        # The videos of iPhones say their focal length since iOS 26.
        tags = container.metadata | self._stream.metadata
        found = re.fullmatch(r"([\d.]+)( ?mm)?", tags.get(_FOCAL_LENGTH, ""))
        self.focal_length = f"{found[1]} mm" if found and float(found[1]) > 0 else None

    def read_images(
        self, used: Container[int], size: Size | None = None
    ) -> Iterator[tuple[int, RgbImage]]:
        """Index and image of the frames in `used`, scaled to a size if there is one.

        This decodes the whole video. It raises an InputError if the video is truncated or damaged,
        the size of its frames changes, or they have no times.
        """
        damaged = []
        for index, frame in enumerate(self._frames):
            self._times.append(self._time(frame))
            self._duration = frame.duration
            if index in used:
                own = _turned((frame.width, frame.height), frame)
                sizes = "frame {} is {} x {} px, the first {} x {}".format(index, *own, *self.size)
                check(own == self.size, self._path, sizes, "cut the video where its size changes")
                damaged += [index] if frame.is_corrupt else []
                yield index, _upright(frame, size)
        if damaged:
            _log.warning("%s: damaged frames: %s", self._path, damaged)
        # Some containers store the times of packets, which may have another order.
        self._times.sort()
        self._check_whole()

    def read_times(self) -> bool:
        """Read `times` from the packets, which is much faster than decoding. It ends the decoding.

        Returns whether the file is complete and each packet is a frame, as in the videos of phones.
        """
        first = next(self._frames)
        usual = "mp4" in self._container.format.name and not first.interlaced_frame
        if not usual or self._stream.codec_context.name not in ("h264", "hevc"):
            return False
        n_packets = 0
        with suppress(av.error.FFmpegError), _opened(self._path) as container:
            for packet in container.demux(video=0):
                if packet.pts is not None and packet.size and not packet.is_corrupt:
                    n_packets += 1
                    self._times += [] if packet.is_discard else [packet.pts]
        self._times.sort()
        return n_packets == self._stream.frames and self._times[:1] == [first.pts]

    @property
    def times(self) -> VideoTimes:
        """When each decoded frame is shown. No two have the same time."""
        unit = self._recorded_unit()
        times = np.array([float((time - self._times[0]) * unit) for time in self._times])
        # Some cameras give two frames the same time. The second is shown half a frame later.
        first = np.flatnonzero(np.diff(times, prepend=-1) > 0)
        if len(first) == len(times):
            return times
        check(len(first) > 1, self._path, "a stream without times", _GIVE_TIMES)
        after = times[-1] + np.median(np.diff(times[first]))
        return np.interp(np.arange(len(times)), [*first, len(times)], [*times[first], after])

    @property
    def info(self) -> VideoInfo:
        """The properties of the video, after it has been decoded."""
        # Fractions are exact: the rate of 60 Hz is 60.0.
        n, span = len(self._times), (self._times[-1] - self._times[0]) * self._recorded_unit()
        fps = float((n - 1) / span) if span else 0.0
        return VideoInfo(self.size, fps, n, self.aspect, focal_length=self.focal_length)

    def _time(self, frame: av.VideoFrame) -> int:
        """The time of a frame in units of the stream.

        AVI has only decoding times (dts), and the display times that FFmpeg computes from them may
        be wrong. The last frames may have none: the interval before them is repeated.
        """
        if self._is_avi and frame.dts is not None:
            return frame.dts
        if self._is_avi and self._times:
            before, last = self._times[-2:][0], self._times[-1]
            return last + (last - before or self._duration)
        check(frame.pts is not None, self._path, "a stream without times", _GIVE_TIMES)
        return frame.pts or 0

    def _recorded_unit(self) -> Fraction:
        """How long a unit of the stream took in reality, s. It is shorter in slow motion."""
        n, span = len(self._times), self._times[-1] - self._times[0]
        return (n - 1) / (span * Fraction(self._fps)) if self._fps and span else self._unit

    def _decoded(self) -> Iterator[av.VideoFrame]:
        try:
            for packet in self._container.demux(self._stream):
                # Packets before the start that an edit list sets.
                self._discarded += packet.is_discard
                try:
                    yield from packet.decode()
                except av.error.InvalidDataError:
                    time = packet.dts if packet.pts is None else packet.pts
                    self._lost += [] if time is None else [time]
        except av.error.FFmpegError as error:
            check_readable(self._path)
            raise InputError(f"{self._path}: the video is damaged ({error.strerror})") from error

    def _check_whole(self) -> None:
        """Raise an InputError if frames are missing at the end, or cannot be decoded."""
        remedy = "the video is truncated or damaged: copy or download it again"
        n = len(self._times)
        lost = sum(self._times[0] < time < self._times[-1] for time in self._lost)
        check(not lost, self._path, f"{lost} frames cannot be decoded", remedy)
        promised = self._stream.frames - self._discarded
        problem = f"expected {promised} frames, only {n} can be decoded"
        check(n >= promised - _SLACK or self._lacks_only_skipped(), self._path, problem, remedy)
        # Matroska and WebM have a duration, but no number of frames.
        end = self._promised_end()
        if not self._stream.frames and end is not None and n > 1:
            last = (self._times[-1] + self._duration) * self._unit
            longest = int(np.diff(self._times).max()) * self._unit
            problem = f"expected {float(end):.3f} s, only {float(last):.3f} s can be decoded"
            check(last >= end - (_SLACK + 1) * longest, self._path, problem, remedy)

    def _lacks_only_skipped(self) -> bool:
        """Whether a video is complete, although its container counts more frames than were decoded.

        Containers also count empty frames, which cameras write if they have no new image. A
        truncated video ends too early.
        """
        if self._is_avi:
            # It may end with empty frames, and FFmpeg corrects the duration of truncated files.
            return not self._lost and _has_all_bytes(self._path)
        end, start = self._promised_end(), self._stream.start_time or 0
        if end is None or len(self._times) < 2:
            return False
        slack = _SLACK * int(np.median(np.diff(self._times)))
        return (self._times[-1] + self._duration + slack - start) * self._unit >= end

    def _promised_end(self) -> Fraction | None:
        """The end of the video according to its container, s; None: not known."""
        if self._stream.duration is not None:
            return self._stream.duration * self._unit
        tag = self._stream.metadata.get("DURATION", "")
        if match := re.fullmatch(r"(\d+):(\d+):(\d+\.?\d*)", tag):
            hours, minutes, seconds = map(Fraction, match.groups())
            return 3600 * hours + 60 * minutes + seconds
        # The duration of the container may be that of the sound.
        duration = self._container.duration if len(self._container.streams) == 1 else None
        return None if duration is None else Fraction(duration, av.time_base)


@contextmanager
def open_video(
    path: File, threads: int = 1, fps: float | None = None
) -> Iterator[Video | ImageFolder]:
    """Open a video or a folder of images; raises an InputError if it is neither.

    A folder needs `fps`, the recorded frames per second. The times of a video are scaled to it, for
    example for slow motion.
    """
    if Path(path).is_dir():
        remedy = "set fps, for example: --config fps=30"
        check(fps is not None, path, "a folder of images does not say its frame rate", remedy)
        yield ImageFolder(path, fps or 0)
        return
    check(Path(path).is_file(), path, "no such video")
    try:
        container = _opened(path)
    except av.error.FFmpegError as error:
        check_readable(path)
        raise InputError(
            f"{path}: not a video that can be opened (truncated, or of an unknown format)"
        ) from error
    with container:
        yield Video(path, container, threads, fps)


def _opened(path: File) -> InputContainer:
    # `file:`, as names may have a colon. Tags with invalid text do not matter.
    return av.open(f"file:{path}", metadata_errors="replace")


def probe_video(path: File, threads: int = 1, fps: float | None = None) -> FramesHeader:
    """The header of all frames of a video; see `open_video` and `Video.read_images` for errors.

    Unusual videos are decoded for this. Of the others, a last frame may turn out to be damaged.
    """
    with open_video(path, 1, fps) as video:
        if isinstance(video, ImageFolder) or video.read_times():
            return FramesHeader.for_all_frames(video.info, video.times)
    with open_video(path, threads, fps) as video:
        deque(video.read_images(range(0)), maxlen=0)
        return FramesHeader.for_all_frames(video.info, video.times)


def _has_all_bytes(path: File) -> bool:
    """Whether an AVI file is complete: each of its parts begins with its length."""
    size, end = Path(path).stat().st_size, 0
    with Path(path).open("rb") as file:
        while end < size:
            file.seek(end)
            name, length = struct.unpack("<4sI", file.read(8).ljust(8, b"\0"))
            if name != b"RIFF":
                break
            end += 8 + length
    # An unfinished recording has length 0.
    return 8 < end <= size


def _turned(size: Size, frame: av.VideoFrame) -> Size:
    """Width and height, exchanged if the frame is shown on its side."""
    return size[::-1] if frame.rotation % 180 == 90 else size


def _upright(frame: av.VideoFrame, size: Size | None) -> RgbImage:
    """RGB of a frame, rotated and mirrored as its file specifies, and scaled to a size.

    Apart from mirroring, the result is identical to OpenCV's. That needs the conversion by way of
    BGR, as videos with 10 bits are rounded differently otherwise.
    """
    scaled = frame if size is None else frame.reformat(*_turned(size, frame), threads=1)
    bgr = scaled.to_ndarray(format="bgr24", interpolation=Interpolation.BICUBIC, threads=1)
    rgb = cv2.cvtColor(bgr, cv2.COLOR_BGR2RGB)
    matrix = frame.side_data.get(Type.DISPLAYMATRIX)
    if matrix is None or frame.rotation % 90:
        return rgb
    # A point x, y of the frame is shown at x', y' = x * to_x[0] + y * to_y[0], ...
    to_x, to_y = np.sign(np.frombuffer(bytes(matrix), np.int32).reshape(3, 3)[:2, :2])
    if frame.rotation % 180:
        rgb, to_x, to_y = cv2.transpose(rgb), to_y, to_x
    # NumPy's views would be copied by every function of OpenCV, which is slow.
    rgb = cv2.flip(rgb, 0) if to_y[1] < 0 else rgb
    return cv2.flip(rgb, 1) if to_x[0] < 0 else rgb
