"""Decoding the sound of a video."""

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import av
import numpy as np
from av.container import InputContainer
from jaxtyping import Float

from flowpose.arrays import File
from flowpose.video.decoding import open_container

SAMPLE_RATE_HZ = 8000
# Timestamps may be rounded to 1 ms. A sound that is further from them is padded or cut.
_MAX_DRIFT_S = 0.003


def read_sound(path: File) -> Float[np.ndarray, "samples"] | None:
    """Decode the sound of a video as one channel at SAMPLE_RATE_HZ, from its first frame on.

    As in a player, each packet sounds at its own timestamp. Fragmented files and joined clips have
    gaps and overlaps between their packets.

    The result is None for a folder of images, and if the sound is missing or cannot be decoded.
    """
    if not Path(path).is_file():
        return None
    try:
        with open_container(path) as container:
            if not container.streams.audio:
                return None
            blocks = list(_resample(container, _find_video_start(path)))
    # The filter raises a ValueError if the format changes within the file.
    except (av.error.FFmpegError, ValueError):
        return None
    return np.concatenate(blocks) if blocks else None


def _find_video_start(path: File) -> float:
    """Find the time in the file of the first frame that can be decoded, s."""
    with open_container(path) as container:
        # AVI has no display times, and those that FFmpeg guesses may be a frame late.
        if container.format.name == "avi":
            video = container.streams.video[0]
            return float((video.start_time or 0) * (video.time_base or 0))
        return next((frame.time or 0.0 for frame in container.decode(video=0)), 0.0)


def _resample(container: InputContainer, start_s: float) -> Iterator[Float[np.ndarray, "_"]]:
    """Yield the sound in blocks without gaps, which begin at this time of the file."""
    graph = av.filter.Graph()
    graph.link_nodes(
        graph.add_abuffer(template=container.streams.audio[0]),
        graph.add("asetpts", f"PTS-({start_s})/TB"),
        graph.add("aresample", f"async=1:first_pts=0:min_hard_comp={_MAX_DRIFT_S}"),
        graph.add("aformat", f"flt:{SAMPLE_RATE_HZ}:mono"),
        graph.add("abuffersink"),
    ).configure()
    for frame in container.decode(audio=0):
        graph.push(frame)
        with suppress(BlockingIOError):
            while True:
                yield graph.pull().to_ndarray()[0]
