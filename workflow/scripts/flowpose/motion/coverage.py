"""Which seconds of a video the measures cover."""

from dataclasses import dataclass
from itertools import pairwise

import numpy as np

from flowpose._utils.text import abridge
from flowpose.geometry.interpolation import find_runs
from flowpose.pose.comparison import PoseComparison

# A shorter time without the person hides neither a step nor a repetition.
_MIN_GAP_S = 0.3


@dataclass(frozen=True)
class Coverage:
    """The part of a video in which a person was measured. Times are in s after its first frame.

    Attributes:
        start: The time of the first frame with the person.
        end: The time at which the last such frame ends.
        duration: The duration of the whole video.
        gaps: The start and the end of each stretch in between that lacks the person.
        ends_at_crossing: Whether it ends because the person cannot be told from another one.
    """

    start: float
    end: float
    duration: float
    gaps: list[tuple[float, float]]
    ends_at_crossing: bool = False

    @property
    def totals(self) -> dict[str, float]:
        """The numbers for the summary of motion.csv."""
        return {
            "covered from (s)": self.start,
            "covered to (s)": self.end,
            "video duration (s)": self.duration,
            "time without person (s)": float(sum(end - start for start, end in self.gaps)),
        }

    def describe(self) -> str:
        """Say which seconds are covered, and whether there are gaps or a mix-up with somebody."""
        span = f"{self.start:.1f} to {self.end:.1f} s"
        text = f"This covers {span} of the video's {self.duration:.1f} s."
        if self.gaps:
            gaps = abridge([f"{start:.1f} to {end:.1f}" for start, end in self.gaps])
            text += f" The person is not seen from {gaps} s."
        if self.ends_at_crossing:
            text += (
                f" The track ends at {self.end:.1f} s, because the person cannot be told from "
                "somebody else after that. They may go on under another number in people.png."
            )
        return text


def find_coverage(pose: PoseComparison) -> Coverage:
    """Find the seconds of a video that have a pose. Start and end are 0 if nobody was found."""
    header = pose.header
    duration = max(header.video.n_frames / header.video.fps, header.time[-1])
    # A frame lasts until the next one that is used.
    edges = np.append(header.time, min(header.time[-1] + 1 / header.fps, duration)).tolist()
    runs = find_runs(pose.estimated)
    if not runs:
        return Coverage(0.0, 0.0, float(duration), [])
    gaps = [(edges[before.stop], edges[after.start]) for before, after in pairwise(runs)]
    long_gaps = [(start, end) for start, end in gaps if end - start >= _MIN_GAP_S]
    start, end = edges[runs[0].start], edges[runs[-1].stop]
    return Coverage(start, end, float(duration), long_gaps, pose.ends_at_crossing)
