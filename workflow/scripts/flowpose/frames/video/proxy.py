"""Keep small copies of a large video's frames, which video editors call a proxy.

The search for cuts, people.png, the preview flow and the web page need only small images. With a
proxy, the first of these steps decodes the video for all of them.
"""

import io
import threading
import weakref
from contextlib import suppress
from tempfile import TemporaryFile
from typing import IO, NamedTuple

import cv2
import numpy as np

from flowpose.arrays import RgbImage, Size

# The longer side of the copies in pixels. The web page shows the video at this size.
PROXY_SIDE_PX = 640
_JPEG_QUALITY = 95
# This is about ten minutes of video. Later frames are decoded again whenever they are needed.
_MAX_FILE_BYTES = 10**9


def choose_proxy_size(size: Size) -> Size | None:
    """Choose the size of a video's proxy, or None if the video is small, and so fast to decode."""
    if max(size) < 2 * PROXY_SIDE_PX:
        return None
    # Even sides are faster to convert.
    width, height = (max(2, round(side * PROXY_SIDE_PX / max(size)) // 2 * 2) for side in size)
    return width, height


class ProxyFrame(NamedTuple):
    """The small copy of one frame.

    Attributes:
        number: The frame's number in the video, from 0.
        jpeg: The upright image, compressed.
        is_damaged: Whether the decoder has marked the frame as corrupt.
    """

    number: int
    jpeg: bytes
    is_damaged: bool

    @classmethod
    def from_image(cls, number: int, image: RgbImage, *, is_damaged: bool) -> "ProxyFrame":
        """Compress a small RGB image."""
        bgr = cv2.cvtColor(image, cv2.COLOR_RGB2BGR)
        _, jpeg = cv2.imencode(".jpg", bgr, [cv2.IMWRITE_JPEG_QUALITY, _JPEG_QUALITY])
        return cls(number, jpeg.tobytes(), is_damaged)

    def to_image(self, size: Size) -> RgbImage:
        """Decompress the RGB image, and scale it to this width and height in pixels."""
        image = np.asarray(cv2.imdecode(np.frombuffer(self.jpeg, np.uint8), cv2.IMREAD_COLOR_RGB))
        return cv2.resize(image, size, interpolation=cv2.INTER_AREA)


class Proxy:
    """The small copies of the frames that were decoded so far, in a temporary file without a name.

    The file is deleted with this object. Several threads may use the object at once.
    """

    def __init__(self) -> None:
        self._file: IO[bytes] | None = None
        self._entries: dict[int, tuple[int, int, bool]] = {}
        self._lock = threading.Lock()

    def __contains__(self, number: int) -> bool:
        return number in self._entries

    def add(self, frame: ProxyFrame) -> None:
        """Store a frame if there is room. A full disk only costs the time of another decoding."""
        with self._lock, suppress(OSError):
            if self._file is None:
                self._file = TemporaryFile(buffering=0)  # noqa: SIM115
                weakref.finalize(self, self._file.close)
            start, length = self._file.seek(0, io.SEEK_END), len(frame.jpeg)
            if start < _MAX_FILE_BYTES and self._file.write(frame.jpeg) == length:
                self._entries[frame.number] = start, length, frame.is_damaged

    def read(self, number: int) -> ProxyFrame:
        """Load the stored frame with this number."""
        start, length, is_damaged = self._entries[number]
        assert self._file is not None
        with self._lock:
            self._file.seek(start)
            return ProxyFrame(number, self._file.read(length), is_damaged)
