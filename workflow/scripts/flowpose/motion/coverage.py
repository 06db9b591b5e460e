"""Which seconds of a video the measures cover, and why they do not cover the others."""

from dataclasses import dataclass

import numpy as np
from jaxtyping import Float

from flowpose._utils.text import abridge
from flowpose.arrays import FrameMask
from flowpose.geometry.interpolation import find_runs
from flowpose.geometry.skeletons import LIMBS
from flowpose.pose.comparison import PoseComparison

# A shorter time without the person hides neither a step nor a repetition.
_MIN_GAP_S = 0.25

Stretch = tuple[float, float]  # a start and an end in s


@dataclass(frozen=True)
class Coverage:
    """The part of a video in which a person was measured. Times are in s after its first frame.

    Attributes:
        edges: The start of the part that the settings select, the starts of the T frames, the end
            of the last frame, and the end of the selected part, shape (T + 3,).
        duration: The duration of the whole video.
        estimated: The frames that have the person, shape (T,).
        lacks_legs: Those of them in which a joint of the legs is outside the image, shape (T,).
        is_implausible: Those in which no joint is trusted, as when the body flips, shape (T,).
        ends_at_crossing: Whether it ends because the person cannot be told from another one.
        n_other_people: How many other people were found.
    """

    edges: Float[np.ndarray, "_"]
    duration: float
    estimated: FrameMask
    lacks_legs: FrameMask
    is_implausible: FrameMask
    ends_at_crossing: bool = False
    n_other_people: int = 0

    @property
    def start(self) -> float:
        """The time of the first frame with the person; 0 if nobody was found."""
        return float(self.edges[1:-2][self.estimated][0]) if self.estimated.any() else 0.0

    @property
    def end(self) -> float:
        """The time at which the last frame with the person ends; 0 if nobody was found."""
        return float(self.edges[2:-1][self.estimated].max(initial=0))

    @property
    def gaps(self) -> list[Stretch]:
        """The stretches between `start` and `end` that lack the person."""
        return [gap for gap in self.find_gaps(self.estimated) if self.start < gap[0] < self.end]

    @property
    def implausible(self) -> list[Stretch]:
        """The stretches in which the pose is implausible."""
        return _find_stretches(self.is_implausible, self.edges[1:-1])

    @property
    def totals(self) -> dict[str, float]:
        """The numbers for the summary of motion.csv."""
        return {
            "covered from (s)": self.start,
            "covered to (s)": self.end,
            "video duration (s)": self.duration,
            "time without person (s)": float(sum(end - start for start, end in self.gaps)),
        }

    def find_gaps(self, seen: FrameMask) -> list[Stretch]:
        """Find where the selected part lacks something, also before and after the person's track.

        Args:
            seen: The frames that show it, shape (T,).
        """
        return _find_stretches(~np.pad(seen, 1), self.edges)

    def describe(self) -> str:
        """Say which seconds are covered, why the others are not, and who else was found."""
        covered, (first, last) = [(self.start, self.end)], self.edges[[0, -1]].tolist()
        sentences = [f"This covers {_list(covered)} of the video's {self.duration:.1f} s."]
        if max(first, self.duration - last) >= _MIN_GAP_S:
            sentences.append(f"The setting frames selects only {_list([(first, last)])}.")
        absences = []
        if self.start - first >= _MIN_GAP_S:
            absences.append(f"before {self.start:.1f} s")
        if last - self.end >= _MIN_GAP_S and not self.ends_at_crossing:
            absences.append(f"after {self.end:.1f} s")
        if absences:
            sentences.append(f"The person is not found {' or '.join(absences)}.")
        if self.gaps:
            sentences.append(f"The person is not seen from {_list(self.gaps)}.")
        if self.ends_at_crossing:
            sentences.append(
                f"The track ends at {self.end:.1f} s, because the person cannot be distinguished "
                "from somebody else after that. They may continue under another number in "
                "people.png."
            )
        if stretches := _find_stretches(self.lacks_legs, self.edges[1:-1]):
            sentences.append(f"The legs are not fully in the picture from {_list(stretches)}.")
        if n := self.n_other_people:
            others = "One other person was" if n == 1 else f"{n} other people were"
            sentences.append(f"{others} found: see people.png, and choose with person=N.")
        return " ".join(sentences)


def find_coverage(pose: PoseComparison) -> Coverage:
    """Find the seconds of a video that have a pose."""
    header, (before, after) = pose.header, pose.trimmed_frames
    duration = float(max(header.video.n_frames / header.video.fps, header.time[-1]))
    # A frame lasts until the next one that is used.
    end = min(header.time[-1] + 1 / header.fps, duration)
    # The times of trimmed frames are not kept. They share the rest of the video evenly.
    used = header.frame_range
    first = header.time[0] * (1 - before * used.step / max(used.start, 1))
    n_later = max(header.video.n_frames - used[-1] - used.step, 1)
    last = end + (duration - end) * min(after * used.step / n_later, 1)
    edges = np.array([first, *header.time, end, last])
    lacks_legs = pose.estimated & ~pose.in_image[:, LIMBS[0].ravel()].all(1)
    is_implausible = pose.estimated & pose.in_image.any(1) & ~pose.visible.any(1)
    return Coverage(
        edges,
        duration,
        pose.estimated,
        lacks_legs,
        is_implausible,
        pose.ends_at_crossing,
        pose.n_other_people,
    )


def _find_stretches(mask: np.ndarray, edges: np.ndarray) -> list[Stretch]:
    """Return the runs of a mask (n,) that are not too short. Its frames have the edges (n + 1,)."""
    stretches = [(float(edges[run.start]), float(edges[run.stop])) for run in find_runs(mask)]
    return [(start, end) for start, end in stretches if end - start >= _MIN_GAP_S]


def _list(stretches: list[Stretch]) -> str:
    """Return words such as "1.0 to 2.5, 7.0 to 8.0 s"."""
    return abridge([f"{start:.1f} to {end:.1f}" for start, end in stretches]) + " s"
