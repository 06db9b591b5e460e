"""Decoding the sound of a video."""

from pathlib import Path

import av
import numpy as np
from jaxtyping import Float

from flowpose.arrays import File
from flowpose.video.decoding import open_container

SAMPLE_RATE_HZ = 8000


def read_sound(path: File) -> Float[np.ndarray, "samples"] | None:
    """Decode the sound of a video as one channel at SAMPLE_RATE_HZ, from its first frame on.

    The result is None for a folder of images, and if the sound is missing or cannot be decoded.
    """
    if not Path(path).is_file():
        return None
    resampler = av.AudioResampler(format="flt", layout="mono", rate=SAMPLE_RATE_HZ)
    try:
        with open_container(path) as container:
            if not container.streams.audio:
                return None
            video = container.streams.video[0]
            video_start = float((video.start_time or 0) * (video.time_base or 0))
            blocks, start = [], None
            for frame in container.decode(audio=0):
                start = frame.time if start is None else start
                blocks += [block.to_ndarray()[0] for block in resampler.resample(frame)]
    # The resampler raises a ValueError if the format changes within the file.
    except (av.error.FFmpegError, ValueError):
        return None
    if not blocks:
        return None
    delay = round(((start or 0) - video_start) * SAMPLE_RATE_HZ)
    return np.pad(np.concatenate(blocks), (max(delay, 0), 0))[max(-delay, 0) :]
