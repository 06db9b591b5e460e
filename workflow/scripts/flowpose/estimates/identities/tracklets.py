"""The types of a track's pieces, and of the person to whom they have been linked."""

from dataclasses import dataclass, fields, replace
from typing import NamedTuple, Self

import numpy as np
from jaxtyping import Bool, Float

from flowpose.arrays import Values
from flowpose.estimates.scores import BEST_FRACTION


@dataclass(frozen=True)
class Tracklet:
    """A track, or a piece of a track, with the per-frame features for linking and ranking people.

    Attributes:
        track_id: The ID of the track that the tracklet belongs to.
        rows: The indices of the tracklet's n frames within that track.
        time: The timestamp of each frame, s, shape (n,).
        centre: The centre of the person's bounding box, px, shape (n, 2).
        size: The longer side of the bounding box, px, shape (n,).
        motion: How fast the person moves, judged from the limbs and from the whole body, in units
            of `size` per second, shape (n,).
        moves: Whether the person clearly moves in each frame, shape (n,).
        prominence: The score by which people are ranked: `size`, reduced if the person stands still
            or is near the image's edge, shape (n,).
        scores: The confidence score of each pose, from 0 to 1, shape (n,).
        is_detected: Whether an external person detector or tracker has confirmed that this is a
            person.
        max_interval_s: The longest time between consecutive frames that does not count as a gap, s.
        tool_id: For a track imported from another tool, its ID in that tool; otherwise "". Two
            tracklets that both have such an ID are never linked, because the tool has told them
            apart.
    """

    track_id: int
    rows: range
    time: Values
    centre: Float[np.ndarray, "n 2"]
    size: Values
    motion: Values
    moves: Bool[np.ndarray, "n"]
    prominence: Values
    scores: Values
    is_detected: bool = False
    max_interval_s: float = np.inf
    tool_id: str = ""

    @property
    def duration(self) -> float:
        """The time from the tracklet's first frame to its last, including gaps, in s."""
        return float(self.time[-1] - self.time[0])

    @property
    def seen_s(self) -> float:
        """The time in s for which the person is visible: the duration without the gaps."""
        return float(np.minimum(np.diff(self.time), self.max_interval_s).sum())

    def select_frames(self, frames: slice) -> Self:
        """Return a shorter tracklet that has only the given slice of this tracklet's frames."""
        values = {field.name: getattr(self, field.name) for field in fields(self)}
        arrays = {name: x[frames] for name, x in values.items() if not np.isscalar(x)}
        return replace(self, **arrays)


class Identity(NamedTuple):
    """One person in a shot, as the list of tracklets that have been linked to that person.

    Attributes:
        tracklets: The person's tracklets in chronological order.
        ends_at_crossing: Whether the last tracklet ends because the person crossed another person,
            and could not be re-identified afterwards.
    """

    tracklets: list[Tracklet]
    ends_at_crossing: bool = False

    @property
    def score(self) -> float:
        """The confidence of the person's track: the upper quartile of its pose scores, 0 to 1."""
        return float(np.quantile(self.join("scores"), 1 - BEST_FRACTION))

    @property
    def is_detected(self) -> bool:
        """Whether an external detector or tracker has confirmed that this track shows a person.

        That is either a person detector that the user has chosen instead of the default one, or the
        tool from which the track was imported. A confirmed track is not dropped as a false
        positive.
        """
        return any(tracklet.is_detected for tracklet in self.tracklets)

    def join(self, name: str) -> np.ndarray:
        """Concatenate a per-frame attribute, such as "size", over all the person's tracklets."""
        return np.concatenate([getattr(tracklet, name) for tracklet in self.tracklets])
