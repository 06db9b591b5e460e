"""Re-identification: somebody who leaves the image and comes back is the same person."""

from collections import defaultdict
from dataclasses import dataclass, field

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import RgbImage
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import norm
from flowpose.pose.estimation.observation import Observation

# The parts of the body whose colours are compared, each as lines between two joints. Left and right
# are pooled, so that the direction of view matters little.
_BODY_PARTS = {
    "trunk": METRO_14.bones("r_shoulder l_hip", "l_shoulder r_hip"),
    "upper arms": METRO_14.bones("r_shoulder r_elbow", "l_shoulder l_elbow"),
    "thighs": METRO_14.bones("r_hip r_knee", "l_hip l_knee"),
    "shanks": METRO_14.bones("r_knee r_ankle", "l_knee l_ankle"),
}
# The colours are sampled at these fractions of each line. The ends may be beside the body.
_SAMPLE_FRACTIONS = np.linspace(0.25, 0.75, 5)[:, None]
# A part counts if it was in the image in at least this fraction of the samples.
_MIN_SEEN_FRACTION = 0.25
# The weights of lightness and of the two colour axes of CIELAB. Shadows change the lightness.
_LAB_WEIGHTS = (0.5, 1, 1)
# Two tracks may be of one person if their parts differ by less than this on average, in CIELAB.
# In 13 videos, one person differed by up to 6 over time, and by 4 to 13 between cameras on opposite
# sides. Two people mostly differed by more than 15, but by only 4 if both wore dark clothes.
_MAX_COLOUR_DIFFERENCE = 12
# A look-alike who was seen for a smaller fraction of another one's time is no rival. It may be a
# passer-by, or a reflection.
_MIN_RIVAL_FRACTION = 0.5
# Nobody moves faster than this while they are not seen. It is about 5 m/s.
_MAX_SPEED_RADII_PER_S = 6


@dataclass
class Tracklet:
    """What is needed to tell whose track it is.

    Attributes:
        start: The time of its first observation, s.
        first: That observation.
        end: The time of its last observation, s.
        last: That observation.
        colours: Samples of each of the body's parts, in CIELAB.
        n_samples: How often colours were sampled.
    """

    start: float
    first: Observation
    end: float
    last: Observation
    colours: dict[str, list[np.ndarray]] = field(default_factory=lambda: defaultdict(list))
    n_samples: int = 0

    def sample_colours(self, image: RgbImage) -> None:
        """Add the colours of the last observation.

        Args:
            image: Its frame, RGB.
        """
        self.n_samples += 1
        for part, bones in _BODY_PARTS.items():
            starts, ends = self.last.main_joints[np.array(bones).T][:, :, None]
            points = (starts + _SAMPLE_FRACTIONS * (ends - starts)).reshape(-1, 2).round()
            points = points[((points >= 0) & (points < image.shape[1::-1])).all(-1)].astype(int)
            if len(points):
                rgb = image[None, points[:, 1], points[:, 0]] / np.float32(255)
                self.colours[part].append(np.median(cv2.cvtColor(rgb, cv2.COLOR_RGB2Lab)[0], 0))

    def compute_appearance(self) -> dict[str, Float[np.ndarray, "3"]]:
        """Summarise the colours.

        Returns:
            The median colour of each part that was often in the image, in weighted CIELAB.
        """
        return {
            part: np.median(samples, axis=0) * _LAB_WEIGHTS
            for part, samples in self.colours.items()
            if len(samples) >= _MIN_SEEN_FRACTION * self.n_samples
        }


def link_tracklets(tracklets: dict[int, Tracklet]) -> list[list[int]]:
    """Group the tracks of each person.

    A track continues an earlier one of the same shot if the person could have got there in time,
    and has the same colours. If that holds for several people, it is of a new one: a second number
    does less harm than an identity switch.

    Args:
        tracklets: The tracks by their IDs.

    Returns:
        The IDs of each person's tracks, in the order of time.
    """
    appearances = {track_id: track.compute_appearance() for track_id, track in tracklets.items()}
    people: list[list[int]] = []
    for track_id in sorted(tracklets, key=lambda track_id: tracklets[track_id].start):
        matches = [
            person
            for person in people
            if _can_follow(tracklets[person[-1]], tracklets[track_id])
            and any(_looks_alike(appearances[other], appearances[track_id]) for other in person)
        ]
        durations = [sum(tracklets[i].end - tracklets[i].start for i in ids) for ids in matches]
        min_duration = _MIN_RIVAL_FRACTION * max(durations, default=0)
        matches = [ids for ids, s in zip(matches, durations, strict=True) if s >= min_duration]
        if len(matches) == 1:
            matches[0].append(track_id)
        else:
            people.append([track_id])
    return people


def _can_follow(earlier: Tracklet, later: Tracklet) -> bool:
    """Tell whether a person can get from the end of one track to the start of another."""
    gap_s = later.start - earlier.end
    distance_radii = float(norm(later.first.centre - earlier.last.centre)) / earlier.last.radius
    is_reachable = gap_s > 0 and distance_radii <= _MAX_SPEED_RADII_PER_S * gap_s
    return later.first.shot == earlier.last.shot and is_reachable


def _looks_alike(first: dict[str, np.ndarray], second: dict[str, np.ndarray]) -> bool:
    """Tell whether the parts that two appearances share have about the same colours."""
    differences = [norm(first[part] - second[part]) for part in first.keys() & second.keys()]
    return bool(differences) and bool(np.mean(differences) < _MAX_COLOUR_DIFFERENCE)
