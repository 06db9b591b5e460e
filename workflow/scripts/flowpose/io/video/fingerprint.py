"""Recognising a video by its content, whatever its name and its folder are."""

import hashlib
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

# The fingerprint is computed whenever a video is opened, so only samples are read. The sizes of two
# compressed videos, and nearly all of their bytes, differ even if the pictures are very similar.
_N_SAMPLES, _SAMPLE_BYTES = 16, 8192


def fingerprint_video(files: Sequence[Path], rotate: int) -> str:
    """Hash the size and evenly spaced samples of a video file, or of the images of a folder.

    A copy of the video has the same fingerprint. A video that was encoded again has another one.

    Args:
        files: The video file, or all images in the order of their frames.
        rotate: The key `rotate`, degrees. Keypoints of one rotation do not fit another.

    Returns:
        16 hexadecimal digits.
    """
    digest = hashlib.sha256(str(rotate).encode())
    for file in files[:: max(1, len(files) // _N_SAMPLES)]:
        # The decoder reports a file that cannot be read, if that frame is used at all.
        with suppress(OSError), file.open("rb") as stream:
            size = file.stat().st_size
            digest.update(str(size).encode())
            for start in range(0, size, max(_SAMPLE_BYTES, size // _N_SAMPLES)):
                stream.seek(start)
                digest.update(stream.read(_SAMPLE_BYTES))
    return digest.hexdigest()[:16]
