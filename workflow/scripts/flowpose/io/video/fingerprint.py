"""Compute a quick fingerprint that recognises a video by its content, whatever its name is."""

import hashlib
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path

# The fingerprint is computed whenever a video is opened, so only samples are read. The sizes of two
# compressed videos, and nearly all of their bytes, differ even if their images are very similar.
_N_SAMPLES, _SAMPLE_BYTES = 16, 8192


def fingerprint_video(files: Sequence[Path], rotate: int) -> str:
    """Compute a short, fast hash that identifies a video by samples of its bytes.

    The fingerprint is stored in result files and exports, so that keypoints that are read back in
    can be matched to their video. A renamed copy has the same fingerprint, whereas a re-encoded or
    differently rotated video has another one.

    Since this runs whenever a video is opened, it reads only the file sizes and about 16 samples of
    8 kB per file, and can miss a small edit. To decide whether cached results are still valid, use
    `hash_video`, which reads every byte.

    Args:
        files: The video file as a list of one path, or all images of a folder in frame order. Of a
            long list of images, only an evenly spaced subset is read.
        rotate: The angle in degrees by which the user has asked to rotate the video. It is part of
            the hash, because keypoints from one rotation do not fit another.

    Returns:
        The fingerprint as 16 hexadecimal digits.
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
