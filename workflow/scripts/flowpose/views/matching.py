"""Which person of another view does what the person of the first view does, and when.

The postures propose offsets. For each, swaps are undone and the cameras are adjusted. A match has
to explain the motion, and to fit the keypoints. If several do, the clearly best one is taken.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import cached_property

import numpy as np
from scipy.spatial.transform import Rotation

from flowpose._utils.text import abridge
from flowpose.arrays import Transform, Values
from flowpose.errors import InputError, check
from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.vectors import norm
from flowpose.views.bundle_adjustment import (
    Alignment,
    adjust_bundle,
    find_shared_times,
    triangulate_keypoints,
)
from flowpose.views.synchronisation import (
    MIN_OVERLAP_S,
    MIN_SEPARATION_S,
    Candidate,
    correlate_postures,
    propose_offsets,
)
from flowpose.views.triangulation import SIGMA_ACROSS_M
from flowpose.views.view_pose import ViewPose
from flowpose.views.voting import Swaps, outvote_swaps

# The same motion has an agreement of at least _MIN_AGREEMENT + _CHANCE_AGREEMENT_S / overlap,
# because short pieces of different motions agree better by chance. In rendered and real pairs of
# some seconds, different motions had up to 0.6, and the same motion mostly more than 0.85.
_MIN_AGREEMENT = 0.6
_CHANCE_AGREEMENT_S = 0.45
# An offset with this fraction of the agreement of an accepted one is examined, too.
_RIVAL_AGREEMENT = 0.7
# No motion repeats itself faster. Offsets that are nearer to each other belong to the same cycle.
_MIN_PERIOD_S = 0.3
# A person whose joints move less than this about their mean posture does not show the time.
_MIN_MOTION_M = 0.03
# The keypoints of a match are on average nearer than this many sigmas to the triangulated joints.
_MAX_DEVIATION = 1.8
# A given calibration may raise that deviation by this factor, because it may be a little off.
_MAX_CALIBRATION_FACTOR = 2.0
# An offset is wrong if, with the calibration, it has this many times the deviation of another.
_WRONG_PATH_FACTOR = 1.5
# A keypoint that is more sigmas away than these counts no more.
_CLIP_SIGMAS = 5.0
# The error of the person's distance from a camera, as a fraction of it.
_SIGMA_DISTANCE = 0.06
# If more frames would have to be swapped, the offset is wrong by one step of a walk.
_MAX_SWAPPED_FRACTION = 0.5
# By chance, the errors of two offsets differ by this fraction over one second, and less over more.
_CHANCE_DIFFERENCE = 0.3
_MIN_DIFFERENCE = 0.05
# Any periodic motion also fits where the videos barely overlap. Such an offset is no rival unless
# it fits clearly better, or has at least this fraction of the overlap.
_MIN_RIVAL_OVERLAP = 0.4
# A long overlap is judged in this many frames.
_MAX_JUDGED_FRAMES = 900


@dataclass(frozen=True)
class Match:
    """A person of another view, aligned with the person of the first view.

    Attributes:
        person: The index of that person among the candidates.
        alignments: Those of the first view and of the other one.
        views: The two views, with left and right corrected.
        time: The times of the first view's frames in which both see the person, s.
    """

    person: int
    alignments: Sequence[Alignment]
    views: Sequence[ViewPose]
    time: Values

    @property
    def offset(self) -> float:
        """The time in the first video at which the other one begins, s."""
        return self.alignments[1].offset

    @cached_property
    def deviation(self) -> float:
        """The result of `measure_deviation` in the whole overlap."""
        return self.measure_deviation(self.time)

    def measure_deviation(self, time: Values, *, of_motion: bool = False) -> float:
        """Measure how far the keypoints and the paths of the two views are from each other.

        Args:
            time: The times of the first view at which to compare them, s.
            of_motion: Whether to leave out the depths, and the errors that are the same at all of
                these times. The rest is what tells one cycle of a motion from another.

        Returns:
            The mean Mahalanobis distance from the triangulated joints.
        """
        time = time[:: 1 + len(time) // _MAX_JUDGED_FRAMES]
        result, weights = triangulate_keypoints(self.views, self.alignments, time)
        distances = np.array([np.median(norm(view.root)) for view in self.views])
        deviations, shifts = result.deviations, result.shifts / distances[:, None]
        if of_motion:
            across = result.across - np.median(result.across, axis=1, keepdims=True)
            deviations = norm(across) / SIGMA_ACROSS_M
            shifts = shifts - np.median(shifts, axis=1, keepdims=True)
        deviations = np.hypot(deviations, shifts[..., None] / _SIGMA_DISTANCE).mean(0)
        return float(np.average(deviations.clip(max=_CLIP_SIGMAS), weights=weights.min(0)))


def match_view(
    first: ViewPose,
    people: Sequence[ViewPose],
    *,
    where: str,
    offset: float | None,
    extrinsics: Transform | None,
    find_sound_offset: Callable[[], float | None],
) -> tuple[int, Alignment, str]:
    """Find the person of the first view in another one, with its offset and its camera.

    Args:
        people: The candidates in the other view, with the size of `first`.
        where: The names of the two views, for messages.
        offset: The time in the first video at which the other one begins, s; None if unknown.
        extrinsics: The transform from the first camera to the other one, m; None if unknown.
        find_sound_offset: Gives the offset from the sound, or None. It is called only if needed.

    Returns:
        The index of the person, their alignment, and where its offset comes from: "given",
        "postures" or "sound".

    Raises:
        InputError: The views do not overlap, do not show the same motion, or do not show which of
            several offsets or people is right. Or the calibration does not fit them.
    """
    # A calibration that is a little off must not decide which offsets are tried.
    free_first, *free = (replace(view, is_calibrated=False) for view in (first, *people))

    def select(matches: Sequence[Match]) -> list[Match]:
        if extrinsics is not None and matches:
            matches = _apply_calibration(matches, extrinsics, where)
        # The limit comes last. Otherwise, a wrong cycle could outlive the right one.
        best = _select_best(matches)
        return best if any(match.deviation <= _MAX_DEVIATION for match in best) else []

    source, matches = "given", []
    if offset is None:
        source, matches = "postures", select(_search(free_first, free))
        if len(matches) != 1 and (offset := find_sound_offset()) is not None:
            source = "sound"
    if offset is not None:
        at_offset = _try_offset(free_first, free, offset)
        problem = f"with the offset {offset:g} s, they share less than {MIN_OVERLAP_S:g} s"
        remedy = "offset is the time in the first video at which the other one begins"
        check(at_offset or source == "sound", where, f"{problem} with the person", remedy)
        matches = (
            select([each for each in at_offset if each.deviation <= _MAX_DEVIATION]) or matches
        )
    if len(matches) != 1:
        problem = _explain(first, matches, offset if source == "given" else None)
        raise InputError(f"{where}: {problem}")
    start = matches[0].alignments[1]
    start = start if extrinsics is None else replace(start, extrinsics=extrinsics)
    return matches[0].person, start, source


def align_views(
    views: Sequence[ViewPose], starts: Sequence[Alignment]
) -> tuple[list[ViewPose], list[Alignment], list[Swaps]]:
    """Adjust the cameras of views, and undo the swaps that they show.

    Args:
        views: The same person in V views, with the same size.
        starts: The offset and the extrinsics of each view after the first. Unless the views are
            calibrated, only the rotation of the extrinsics is used.

    Returns:
        The corrected views, their alignments, and what was swapped in the frames of each.
    """
    first, alignments = views[0], [Alignment()]
    for view, start in zip(views[1:], starts, strict=True):
        extrinsics = start.extrinsics.copy()
        if not view.is_calibrated:
            time = find_shared_times(first, view, start.offset)
            first_root = resample_linear(first.root, first.time, time).mean(0)
            root = resample_linear(view.root, view.time, time - start.offset).mean(0)
            extrinsics[:3, 3] = root - extrinsics[:3, :3] @ first_root
        alignments.append(Alignment(start.offset, extrinsics))
    # Swaps would mislead the adjustment, and better cameras show them more clearly.
    corrected, swaps = outvote_swaps(views, alignments)
    alignments = adjust_bundle(corrected, alignments)
    corrected, final_swaps = outvote_swaps(views, alignments)
    if not all(map(np.array_equal, swaps, final_swaps)):
        alignments = adjust_bundle(corrected, alignments)
    return corrected, alignments, final_swaps


def _search(first: ViewPose, people: Sequence[ViewPose]) -> list[Match]:
    """Find all people and offsets at which the motion is that of the first view."""
    found = [
        (person, candidate)
        for person, other in enumerate(people)
        for candidate, swapped_fraction in _correct(first, other, propose_offsets(first, other))
        if swapped_fraction <= _MAX_SWAPPED_FRACTION
    ]
    agreements = [candidate.agreement for _, candidate in found if _is_same_motion(candidate)]
    # If one cycle of a motion just passes the limit, those that just miss it are its rivals.
    min_agreement = _RIVAL_AGREEMENT * min(agreements, default=np.inf)
    matches: list[Match] = []
    for person, candidate in sorted(found, key=lambda pair: -pair[1].agreement):
        if candidate.agreement >= min_agreement and _is_new(candidate.offset, person, matches):
            match = _align(first, people[person], person, _make_start(candidate))
            # In a slow motion, the adjustment may lead to an offset that is known already.
            matches += [match] if _is_new(match.offset, person, matches) else []
    return matches


def _is_new(offset: float, person: int, matches: Sequence[Match]) -> bool:
    """Whether no match of a person has about this offset."""
    known = (match.offset for match in matches if match.person == person)
    return all(abs(offset - other) > _MIN_PERIOD_S for other in known)


def _try_offset(first: ViewPose, people: Sequence[ViewPose], offset: float) -> list[Match]:
    """Align each person who is seen at a known offset."""
    matches = []
    for person, other in enumerate(people):
        proposals = [
            correlate_postures(first, other).find_near(offset),
            *propose_offsets(first, other),
        ]
        near = [
            replace(candidate, offset=offset)
            for candidate in proposals
            if candidate and abs(candidate.offset - offset) <= MIN_SEPARATION_S
        ]
        if corrected := [candidate for candidate, _ in _correct(first, other, near)]:
            best = max(corrected, key=lambda candidate: candidate.agreement)
            # Without a motion that shows the time, the offset stays.
            best = best if _is_same_motion(best) else replace(best, offset=offset)
            matches.append(_align(first, other, person, _make_start(best)))
    return matches


def _correct(
    first: ViewPose, other: ViewPose, candidates: Sequence[Candidate]
) -> Iterator[tuple[Candidate, float]]:
    """Yield each candidate as it is without swaps, and the fraction of its frames that had them."""
    views = [first, other]
    for candidate in candidates:
        corrected, swaps = outvote_swaps(views, [Alignment(), _make_start(candidate)])
        if better := correlate_postures(*corrected).find_near(candidate.offset):
            swapped_s = sum(
                swapped.sum(0) * view.frame_interval
                for view, swapped in zip(views, swaps, strict=True)
            )
            yield better, float(np.max(swapped_s) / better.overlap)


def _make_start(candidate: Candidate) -> Alignment:
    """Convert a candidate to an alignment that only rotates."""
    extrinsics = np.eye(4)
    extrinsics[:3, :3] = candidate.rotation
    return Alignment(candidate.offset, extrinsics)


def _align(first: ViewPose, other: ViewPose, person: int, start: Alignment) -> Match:
    """Align two views."""
    views, alignments, _ = align_views([first, other], [start])
    return Match(person, alignments, views, find_shared_times(first, other, alignments[1].offset))


def _apply_calibration(matches: Sequence[Match], extrinsics: Transform, where: str) -> list[Match]:
    """Keep the matches whose two paths are the same with these cameras. Raise if none fits."""
    deviations = []
    for match in matches:
        first, other = (replace(view, is_calibrated=True) for view in match.views)
        deviations.append(_align(first, other, 0, Alignment(match.offset, extrinsics)).deviation)
    best = matches[int(np.argmin(deviations))]
    rotation = Rotation.from_matrix(best.alignments[1].extrinsics[:3, :3] @ extrinsics[:3, :3].T)
    fits = min(deviations) <= _MAX_CALIBRATION_FACTOR * best.deviation
    # Views that do not even fit each other get another message.
    check(
        fits or best.deviation > _MAX_DEVIATION,
        where,
        f"the videos fit each other, but not the calibration: their keypoints are "
        f"{min(deviations) / best.deviation:.1f} times as far apart with it, and its rotation "
        f"differs by {np.degrees(rotation.magnitude()):.0f} degrees from the estimated one",
        "was a camera moved, or are the names mixed up? Leave out calibration, or set offset",
    )
    limit = _WRONG_PATH_FACTOR * min(deviations)
    return [match for match, value in zip(matches, deviations, strict=True) if value <= limit]


def _is_same_motion(candidate: Candidate) -> bool:
    """Whether the postures agree better than those of different motions do."""
    return candidate.agreement >= _MIN_AGREEMENT + _CHANCE_AGREEMENT_S / candidate.overlap


def _select_best(matches: Sequence[Match]) -> list[Match]:
    """Drop each match that is clearly worse than another, or that overlaps far less."""
    best = [match for match in matches if not any(_beats(rival, match) for rival in matches)]
    best = best or list(matches)
    longest = max((len(match.time) for match in best), default=0)
    return [match for match in best if len(match.time) >= _MIN_RIVAL_OVERLAP * longest]


def _beats(one: Match, other: Match) -> bool:
    """Whether a match is clearly better than another."""
    if one is other:
        return False
    interval, shift = one.views[0].frame_interval, other.offset - one.offset
    # Some parts of a motion are harder to detect. So the two are compared in the same frames of the
    # first view, or else in the same frames of the other view.
    same_first = np.intersect1d(one.time, other.time)
    same_other = one.time[
        (one.time + shift >= other.time[0]) & (one.time + shift <= other.time[-1])
    ]
    same_other = same_other[one.views[0].sees_person(same_other + shift)]
    times = (one.time, other.time)
    if len(same_first) * interval >= MIN_OVERLAP_S / 2:
        times = (same_first, same_first)
    elif len(same_other) * interval >= MIN_OVERLAP_S / 2 and one.person == other.person:
        times = (same_other, same_other + shift)
    margin = _CHANCE_DIFFERENCE / np.sqrt(min(map(len, times)) * interval)
    own, rival = (
        match.measure_deviation(time, of_motion=True)
        for match, time in zip((one, other), times, strict=True)
    )
    return bool(rival > own * (1 + max(margin, _MIN_DIFFERENCE)))


def _explain(first: ViewPose, matches: Sequence[Match], given_offset: float | None) -> str:
    """Say why there is not exactly one match, and what the user can do."""
    set_offset = "Set offset to the time in the first video at which the other one begins, in s."
    if len({match.person for match in matches}) > 1:
        return (
            "several people in the other video move like the person in the first one. Choose one "
            "with the key person of that view (docs/views.md)."
        )
    if matches:
        offsets = abridge([f"{offset:.2f}" for offset in sorted(m.offset for m in matches)])
        return (
            f"the motion repeats itself, so the offsets {offsets} s fit equally well, and no sound "
            f"decides. {set_offset}"
        )
    motion = np.sqrt(np.nanmean(np.var(first.body[first.estimated], axis=0).sum(-1)))
    if given_offset is None and motion < _MIN_MOTION_M:
        return f"the person moves too little to show the time, and no sound shows it. {set_offset}"
    causes = "They may be of different takes or of different people, or may not overlap in time."
    if given_offset is not None:
        return f"the videos do not show the same motion at the offset {given_offset:g} s. {causes}"
    return (
        f"the videos do not show the same motion for {MIN_OVERLAP_S:g} s or longer. {causes} Or "
        f"the poses may be too inexact to show the time. {set_offset}"
    )
