"""Find the timestamps and the key frames of a video file, and check that the file is complete.

For H.264 and HEVC in MP4, as in videos from phones, the timestamps can be read from the compressed
packets, which is fast. Any other video is decoded once. The result is cached, because each shot of
a long video would otherwise need another pass over the whole file.
"""

import re
import struct
import zlib
from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from fractions import Fraction
from functools import lru_cache
from itertools import chain
from pathlib import Path
from typing import NamedTuple

import av
import numpy as np

from flowpose.arrays import File, VideoTimes
from flowpose.errors import InputError, check, format_count
from flowpose.frames.video.decoder import Decoder, open_container

# A frame may depend on others that are shown up to 16 frames before or after it.
_SEEK_MARGIN_FRAMES = 32
# Containers may count a frame or two that no decoder returns.
_MAX_MISSING_FRAMES = 2
_NO_TIMES = (
    "the stream has no timestamps",
    "put it into a container, with its frame rate: ffmpeg -r RATE -i IN -c copy OUT.mp4",
)

_OnFrame = Callable[[int, av.VideoFrame], None]


class KeyFrame(NamedTuple):
    """A frame at which decoding can begin, with what is needed to recognise it after seeking.

    Attributes:
        number: The frame's number, from 0.
        timestamp: The frame's presentation timestamp, in ticks.
        checksum: The checksum of the frame's pixels.
    """

    number: int
    timestamp: int
    checksum: int

    @classmethod
    def from_frame(cls, number: int, frame: av.VideoFrame) -> "KeyFrame":
        """Describe a decoded frame that has this number."""
        return cls(number, frame.pts or 0, zlib.crc32(frame.to_ndarray(format="gray").tobytes()))


@dataclass(frozen=True)
class Index:
    """The frames that a video file has.

    Attributes:
        timestamps: The ascending timestamps of all frames, in ticks of the stream's time base.
        is_from_packets: Whether the timestamps were read without decoding. A frame can then be
            found by its timestamp, but may turn out to be undecodable.
        is_end_checked: Whether the last frame is known to be decodable.
        key_frames: Some of the key frames in their order, if the video was decoded.
    """

    timestamps: tuple[int, ...]
    is_from_packets: bool
    is_end_checked: bool
    key_frames: tuple[KeyFrame, ...] = ()


def find_index(decoder: Decoder) -> Index | None:
    """Return the index of an open video if it is cached or needs no decoding, and else None."""
    cache = _get_cache(Path(decoder.path).absolute(), decoder.state)
    if not cache:
        cache.append(_index_packets(decoder))
    return cache[-1]


def read_index(decoder: Decoder, on_frame: _OnFrame, *, check_end: bool = False) -> Index:
    """Return the index of an open video. This may use up its decoder.

    Args:
        decoder: The open video, at its start.
        on_frame: A function that gets each frame that has to be decoded, after the frame's number.
        check_end: Whether to decode the last frame of a video that is otherwise not decoded, and
            to leave it out if that fails. Later calls for this file then get the shorter index,
            too.

    Raises:
        InputError: The video is truncated or damaged, or has no timestamps.
    """
    index = find_index(decoder)
    if index is None or (check_end and not index.is_end_checked):
        index = _check_end(decoder, index, on_frame) if index else _index_frames(decoder, on_frame)
        _get_cache(Path(decoder.path).absolute(), decoder.state).append(index)
    return index


def compute_times(decoder: Decoder, index: Index, fps: float | None) -> tuple[VideoTimes, float]:
    """Convert the timestamps of a video's frames to seconds.

    Args:
        decoder: The open video.
        index: The video's index.
        fps: The true frame rate of the recording in Hz, to which the timestamps are rescaled. None
            keeps the file's timestamps.

    Returns:
        The strictly increasing time of each of the F frames in seconds after the first frame, shape
        (F,), and the mean frame rate in Hz.

    Raises:
        InputError: All frames have the same timestamp.
    """
    # Integer ticks and fractions keep the numbers exact: 60 Hz gives 60.0.
    ticks, tick_s = np.subtract(index.timestamps, index.timestamps[0]), decoder.time_base
    numbers, stated_rate = np.arange(len(ticks)), decoder.stream.guessed_rate
    # Matroska rounds to milliseconds. At a constant rate, that would only add jitter.
    is_rounded = tick_s == Fraction(1, 1000)
    if is_rounded and stated_rate and np.abs(ticks - numbers * 1000 / float(stated_rate)).max() < 1:
        ticks, tick_s = numbers, 1 / stated_rate
    span = int(ticks[-1])
    if fps and span:
        tick_s = (len(ticks) - 1) / (span * Fraction(fps))
    rate = float((len(ticks) - 1) / (span * tick_s)) if span else 0.0
    numerator, denominator = tick_s.as_integer_ratio()
    times = np.array([tick * numerator / denominator for tick in ticks.tolist()])

    distinct = np.flatnonzero(np.diff(times, prepend=-1) > 0)
    if len(distinct) < len(times):
        # Some cameras repeat a timestamp. Spread such frames evenly up to the next timestamp.
        check(len(distinct) > 1, decoder.path, *_NO_TIMES)
        end = times[-1] + np.median(np.diff(times[distinct]))
        times = np.interp(numbers, [*distinct, len(times)], [*times[distinct], end])
    return times, rate


def seek_before(decoder: Decoder, index: Index, number: int) -> None:
    """Move a decoder close before the frame with this number, given an index from packets."""
    if number <= _SEEK_MARGIN_FRAMES:
        return
    decoder.seek(wanted := index.timestamps[number])
    first = next(decoder.frames, None)
    if first and first.key_frame and first.pts is not None and first.pts <= wanted:
        decoder.frames = chain([first], decoder.frames)
    else:
        decoder.seek(index.timestamps[number - _SEEK_MARGIN_FRAMES])


def drop_lost_frames(decoder: Decoder, index: Index, missed: Collection[int]) -> Index:
    """Remove the frames that could not be decoded from an index that was read from packets.

    Args:
        decoder: The video, after some of its frames were decoded.
        index: The video's index.
        missed: The timestamps of the frames that were wanted, but that the decoder has not yielded.

    Raises:
        InputError: A lost frame is not one of the last two.
    """
    lost = {*missed, *decoder.undecodable}
    if not lost:
        return index
    timestamps = tuple(timestamp for timestamp in index.timestamps if timestamp not in lost)
    _check_complete(decoder, timestamps, lost, last_duration=0)
    return replace(index, timestamps=timestamps)


@lru_cache(maxsize=4)
def _get_cache(path: Path, state: tuple[int, ...]) -> list[Index | None]:
    """Return the list of the indices that were made of a file. The last is the most thorough.

    As part of the cache's key, `state` makes an edited file start with an empty list.
    """
    return []


def _index_packets(decoder: Decoder) -> Index | None:
    """Read the timestamps of all frames from the compressed packets, without decoding.

    This is reliable only for complete, non-interlaced H.264 or HEVC in MP4, where each packet is
    one frame. For any other file, the result is None.
    """
    is_mp4 = "mp4" in decoder.container.format.name
    is_known_codec = decoder.stream.codec_context.name in ("h264", "hevc")
    if not is_mp4 or not is_known_codec or decoder.first.interlaced_frame:
        return None
    n_packets, timestamps = 0, []
    with suppress(av.error.FFmpegError), open_container(decoder.path) as container:
        for packet in container.demux(video=0):
            if packet.pts is not None and packet.size and not packet.is_corrupt:
                n_packets += 1
                if not packet.is_discard:
                    timestamps.append(packet.pts)
    timestamps.sort()
    is_complete = n_packets == decoder.stream.frames and timestamps[:1] == [decoder.first.pts]
    if not is_complete or len(set(timestamps)) < len(timestamps):
        return None
    return Index(tuple(timestamps), is_from_packets=True, is_end_checked=False)


def _check_end(decoder: Decoder, index: Index, on_frame: _OnFrame) -> Index:
    """Decode the last frames of a video, and remove those that fail from its index."""
    # Damage to other frames is reported later, if these frames are read at all.
    with suppress(InputError):
        seek_before(decoder, index, len(index.timestamps) - 1)
        missed, numbers = {index.timestamps[-1]}, {t: n for n, t in enumerate(index.timestamps)}
        for frame in decoder.frames:
            if frame.pts is not None and frame.pts in numbers:
                missed.discard(frame.pts)
                on_frame(numbers[frame.pts], frame)
        index = drop_lost_frames(decoder, index, missed)
    return replace(index, is_end_checked=True)


def _index_frames(decoder: Decoder, on_frame: _OnFrame) -> Index:
    """Decode a whole video to collect its timestamps and key frames, and check it for damage."""
    timestamps: list[int] = []
    key_frames, latest, duration = [], 0, 0
    for number, frame in enumerate(decoder.frames):
        timestamps.append(_get_timestamp(decoder, frame, timestamps[-2:], duration))
        duration = frame.duration
        on_frame(number, frame)
        if frame.key_frame and number >= latest + _SEEK_MARGIN_FRAMES:
            with decoder.converting():
                key_frames.append(KeyFrame.from_frame(number, frame))
            latest = number
    # Some containers store the times of packets, which may have another order.
    timestamps.sort()
    _check_complete(decoder, timestamps, decoder.undecodable, duration)
    return Index(
        tuple(timestamps), is_from_packets=False, is_end_checked=True, key_frames=tuple(key_frames)
    )


def _get_timestamp(
    decoder: Decoder, frame: av.VideoFrame, earlier: Sequence[int], last_duration: int
) -> int:
    """Return the timestamp of a decoded frame, given those of up to two frames before it.

    This is normally the presentation timestamp (pts). AVI files store only decoding timestamps
    (dts), and the pts that FFmpeg derives from them may be wrong, so the dts is used there. If the
    last frames of an AVI file have no dts, the previous frame interval is repeated.
    """
    is_avi = decoder.container.format.name == "avi"
    if is_avi and frame.dts is not None:
        return frame.dts
    if is_avi and earlier:
        return earlier[-1] + (earlier[-1] - earlier[0] or last_duration)
    check(frame.pts is not None, decoder.path, *_NO_TIMES)
    return frame.pts or 0


def _check_complete(
    decoder: Decoder, timestamps: Sequence[int], lost: Collection[int], last_duration: int
) -> None:
    """Raise an InputError if a video is truncated, or has lost frames in the middle.

    The decoded frames are compared with the frame count or the duration that the file declares. Up
    to two missing frames at the end are tolerated.

    Args:
        decoder: The video, after its frames were decoded.
        timestamps: The ascending timestamps of the decodable frames.
        lost: The timestamps of the undecodable frames.
        last_duration: The duration of the last decodable frame, in ticks.
    """
    path, remedy = decoder.path, "the video is truncated or damaged: copy or download it again"
    # A frame that is lost in the middle would shift the numbers of all later ones.
    n_lost = sum(timestamps[0] < timestamp < timestamps[-1] for timestamp in lost)
    check(not n_lost, path, f"{format_count(n_lost, 'frame')} cannot be decoded", remedy)

    n_decoded, n_declared = len(timestamps), decoder.stream.frames - decoder.n_discarded
    end = timestamps[-1] + last_duration
    has_all_frames = n_decoded >= n_declared - _MAX_MISSING_FRAMES
    problem = f"expected {n_declared} frames, only {n_decoded} can be decoded"
    check(
        has_all_frames or _lacks_only_empty_frames(decoder, timestamps, end), path, problem, remedy
    )

    # Matroska and WebM have a duration, but no number of frames.
    declared_s = _read_declared_duration(decoder)
    if not decoder.stream.frames and declared_s is not None and n_decoded > 1:
        decoded_s = end * decoder.time_base
        max_interval_s = int(np.diff(timestamps).max()) * decoder.time_base
        tolerance_s = (_MAX_MISSING_FRAMES + 1) * max_interval_s
        problem = (
            f"expected {float(declared_s):.3f} s, only {float(decoded_s):.3f} s can be decoded"
        )
        check(decoded_s >= declared_s - tolerance_s, path, problem, remedy)


def _lacks_only_empty_frames(decoder: Decoder, timestamps: Sequence[int], end: int) -> bool:
    """Tell whether a video is complete although it has fewer frames than its file declares.

    Containers also count the empty frames that a camera writes when it has no new image. Such a
    video's last frame still ends, at the timestamp `end`, where the file says that the video ends.
    """
    if decoder.container.format.name == "avi":
        # It may end with empty frames, and FFmpeg corrects the duration of truncated files.
        return not decoder.undecodable and _is_complete_avi(decoder.path)
    declared_s = _read_declared_duration(decoder)
    if declared_s is None or len(timestamps) < 2:
        return False
    start = decoder.stream.start_time or 0
    tolerance = _MAX_MISSING_FRAMES * int(np.median(np.diff(timestamps)))
    return (end + tolerance - start) * decoder.time_base >= declared_s


def _read_declared_duration(decoder: Decoder) -> Fraction | None:
    """Return a video's duration in seconds according to the file's metadata, or None."""
    stream, container = decoder.stream, decoder.container
    if stream.duration is not None:
        return stream.duration * decoder.time_base
    if match := re.fullmatch(r"(\d+):(\d+):(\d+\.?\d*)", stream.metadata.get("DURATION", "")):
        hours, minutes, seconds = map(Fraction, match.groups())
        return 3600 * hours + 60 * minutes + seconds
    # The duration of the container may be that of the sound.
    duration = container.duration if len(container.streams) == 1 else None
    return None if duration is None else Fraction(duration, av.time_base)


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
