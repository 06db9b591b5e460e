"""Open a video file with PyAV, and decode its frames in their order. `index` numbers the frames."""

from collections.abc import Iterator
from contextlib import contextmanager
from fractions import Fraction
from itertools import chain
from pathlib import Path

import av
from av.container import InputContainer

from flowpose.arrays import File
from flowpose.errors import DecodingError, check
from flowpose.io.storage.atomic import check_readable
from flowpose.io.storage.hashes import read_state
from flowpose.limits import check_frame_size


class Decoder:
    """One pass through the frames of a video file. Use `open_decoder` to create one.

    Attributes:
        path: The video file.
        state: The result of `read_state` for the file when it was opened.
        container: The file, opened with PyAV.
        threads: The number of decoder threads.
        stream: The file's first video stream.
        time_base: The duration in seconds of a tick, which is the unit of all timestamps.
        first: The video's first frame, which has the size and the rotation.
        frames: The decodable frames from the current position on, in display order.
        undecodable: The timestamps of the packets so far that could not be decoded.
        n_discarded: The number of packets so far that the file marks as not to be shown.
    """

    def __init__(self, path: File, container: InputContainer, threads: int) -> None:
        check(bool(container.streams.video), path, "the file has no video stream", "is it audio?")
        self.path, self.state = path, read_state(path)
        self.container, self.threads = container, threads
        self.stream = container.streams.video[0]
        codec = self.stream.codec_context
        check_frame_size(path, codec.width, codec.height)
        codec.thread_type, codec.thread_count = "AUTO", threads
        tick_s = self.stream.time_base or Fraction(1)
        self.time_base = Fraction(tick_s.numerator, tick_s.denominator)
        self.undecodable: set[int] = set()
        self.n_discarded = 0

        frames = self._decode()
        first = next(frames, None)
        if first is None:
            raise DecodingError(f"{path}: no frame of the video can be decoded (copy it again)")
        self.first = first
        self.frames: Iterator[av.VideoFrame] = chain([first], frames)

    def seek(self, timestamp: int) -> None:
        """Continue `frames` at a key frame before a timestamp. In many formats, this is inexact."""
        self.container.seek(timestamp, stream=self.stream)
        self.frames = self._decode()

    @contextmanager
    def converting(self) -> Iterator[None]:
        """Raise an InputError if FFmpeg fails to convert a frame's pixels in a `with` block."""
        try:
            yield
        except av.error.FFmpegError as error:
            if isinstance(error, MemoryError):
                raise
            kind = f"pixel format {self.first.format.name}, colour matrix {self.first.colorspace}"
            problem = f"FFmpeg cannot convert the video's colours to RGB ({kind})"
            remedy = "export the video again as ordinary H.264, with the colours of BT.709"
            raise DecodingError(f"{self.path}: {problem}; {remedy}") from error

    def _decode(self) -> Iterator[av.VideoFrame]:
        """Yield the decodable frames from the current position on, and record the other packets."""
        try:
            for packet in self.container.demux(self.stream):
                # An edit list may trim the video. The packets before its start are discarded.
                if packet.is_discard:
                    self.n_discarded += 1
                try:
                    yield from packet.decode()
                except av.error.InvalidDataError:
                    timestamp = packet.dts if packet.pts is None else packet.pts
                    if timestamp is not None:
                        self.undecodable.add(timestamp)
        except av.error.FFmpegError as error:
            check_readable(self.path)
            problem = f"the video is damaged: {error.strerror} (copy or download it again)"
            raise DecodingError(f"{self.path}: {problem}") from error


@contextmanager
def open_decoder(path: File, threads: int) -> Iterator[Decoder]:
    """Open a video file for decoding with this number of threads, in a `with` block.

    Raises:
        InputError: The file is missing, is not a video, or has no frame that can be decoded.
        FlowposeError: The file cannot be read, because of a disk failure or a missing permission.
    """
    with open_container(path) as container:
        yield Decoder(path, container, threads)


def open_container(path: File) -> InputContainer:
    """Open a video file with PyAV, and return the container, which the caller must close.

    Raises:
        InputError: The file is missing, or is not a video.
        FlowposeError: The file cannot be read.
    """
    if not Path(path).is_file():
        raise DecodingError(f"{path}: no such video (check the path)")
    try:
        # Without `file:`, a name with a colon would be taken for a protocol.
        return av.open(f"file:{path}")
    except av.error.FFmpegError as error:
        check_readable(path)
        problem = "not a video that can be opened: truncated or unknown format (try another copy)"
        raise DecodingError(f"{path}: {problem}") from error
