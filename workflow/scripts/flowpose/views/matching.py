"""Which person of another view does what the person of the first view does, and when.

The postures and the sound propose offsets. For each, swaps are undone, and a learned model gives
the odds that the motion is the same. One person at one offset has to be clearly the best.
"""

import math
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

import numpy as np
from scipy.spatial.transform import Rotation

from flowpose._utils.text import abridge
from flowpose.arrays import Transform
from flowpose.errors import InputError, check
from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.vectors import norm
from flowpose.views.bundle_adjustment import (
    Alignment,
    adjust_bundle,
    find_shared_times,
    shares_enough,
    triangulate_keypoints,
)
from flowpose.views.evidence import Evidence, measure_evidence, read_model
from flowpose.views.synchronisation import (
    MIN_OVERLAP_S,
    MIN_SEPARATION_S,
    Candidate,
    correlate_postures,
    propose_offsets,
)
from flowpose.views.view_pose import ViewPose
from flowpose.views.voting import Swaps, outvote_swaps

# No motion repeats itself faster. Offsets that are nearer to each other belong to the same cycle.
MIN_PERIOD_S = 0.3
# Proposals with about the same offset are the same, unless their rotations differ by more.
_SAME_ROTATION_DEG = 30
# If more frames would have to be swapped, the offset is wrong by one step of a walk.
_MAX_SWAPPED_FRACTION = 0.5
# A hypothesis is clearly better than another if its odds are 20 times as high.
_CLEAR_LOG_ODDS = 3.0
# What a clear sound adds to the log odds of its offset, and takes from those of all others. It is
# no proof, because two takes may have the same music, and the sound of a video may be edited.
_SOUND_LOG_ODDS = 3.0
# A given calibration may raise the deviation by this factor, because it may be a little off.
_MAX_CALIBRATION_FACTOR = 2.0
# An offset is wrong if, with the calibration, it has this many times the deviation of another.
_WRONG_PATH_FACTOR = 1.5
# A keypoint that is more sigmas away than these counts no more.
_CLIP_SIGMAS = 5.0
# The error of the person's distance from a camera, as a fraction of it.
_SIGMA_DISTANCE = 0.06
# A long overlap is judged in this many frames.
_MAX_JUDGED_FRAMES = 900


class Match(NamedTuple):
    """The person of the first view in another one.

    Attributes:
        person: Their index among the candidates.
        start: The offset and the camera of that view, for `align_views`.
        source: Where the offset comes from: "given", "postures" or "sound".
        doubt: Why the views may not belong together; empty if they surely do.
    """

    person: int
    start: Alignment
    source: str
    doubt: str


@dataclass(frozen=True)
class _Hypothesis:
    """That a person of the other view is the one of the first view, at an offset."""

    person: int
    evidence: Evidence
    log_odds: float

    @property
    def offset(self) -> float:
        return self.evidence.offset


def match_view(
    first: ViewPose,
    people: Sequence[ViewPose],
    *,
    where: str,
    offset: float | None = None,
    extrinsics: Transform | None = None,
    sound_offset: float | None = None,
) -> Match:
    """Find the person of the first view in another one, with its offset and its camera.

    Args:
        people: The candidates in the other view, with the size of `first`.
        where: The names of the two views, for messages.
        offset: The time in the first video at which the other one begins, s; None if unknown.
        extrinsics: The transform from the first camera to the other one, m; None if unknown.
        sound_offset: The offset at which the sounds clearly agree, s; None if there is none.

    Raises:
        InputError: The views do not overlap, do not show the same motion, or do not show which of
            several offsets or people is right. Or one is mirrored, or the calibration does not fit.
    """
    model = read_model()
    if offset is not None:
        overlaps = any(correlate_postures(first, other).find_near(offset) for other in people)
        problem = f"with the offset {offset:g} s, they overlap by less than {MIN_OVERLAP_S:g} s"
        remedy = "offset is the time in the first video at which the other one begins"
        check(overlaps, where, f"{problem} with the person", remedy)
    found = _rank_hypotheses(first, people, offset, sound_offset)
    mirrored = _rank_hypotheses(first, [other.mirror() for other in people], offset, sound_offset)
    best, best_mirrored = (each[0].log_odds if each else -np.inf for each in (found, mirrored))
    check(
        best_mirrored < max(best + _CLEAR_LOG_ODDS, model.refuse_below),
        where,
        "the videos do not show the same motion, but the mirror image of one fits the other",
        "if a selfie camera has mirrored it, flip it back: ffmpeg -i in.mp4 -vf hflip out.mp4",
    )
    if best < model.refuse_below:
        raise InputError(f"{where}: {_explain_refusal(offset, sound_offset)}")

    rivals = [each for each in found if each.log_odds > best - _CLEAR_LOG_ODDS]
    if extrinsics is not None:
        rivals = _apply_calibration(first, people, rivals, extrinsics, where)
    winner = rivals[0]
    is_heard = _is_near(winner.offset, sound_offset)
    source = "given" if offset is not None else "sound" if is_heard else "postures"
    if len(rivals) > 1 or (source == "postures" and not winner.evidence.shows_time):
        raise InputError(f"{where}: {_explain_rivals(rivals)}")

    start = _make_start(winner.evidence)
    start = start if extrinsics is None else replace(start, extrinsics=extrinsics)
    # An offset must not be a way past the checks. If another cycle fits, so could another take.
    if offset is not None:
        found = _rank_hypotheses(first, [people[winner.person]], None, sound_offset)
        others = (each for each in found if abs(each.offset - winner.offset) > MIN_PERIOD_S)
        rivals += [each for each in others if each.log_odds > best - _CLEAR_LOG_ODDS]
    doubt = _explain_doubt(rivals, sound_offset, best_mirrored)
    return Match(winner.person, start, source, doubt)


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


def collect_evidence(
    first: ViewPose, other: ViewPose, offset: float | None = None
) -> Iterator[Evidence]:
    """Examine each offset that the postures propose, or else only a known one in s."""
    proposals = propose_offsets(first, other)
    if offset is not None:
        # The proposals still give the rotations with which swaps are found.
        nearest = correlate_postures(first, other).find_near(offset)
        near = (each for each in (nearest, *proposals) if each and _is_near(each.offset, offset))
        proposals = [replace(each, offset=offset) for each in near]
    examined: list[Candidate] = []
    for proposal in proposals:
        if any(_is_same_proposal(proposal, each) for each in examined):
            continue
        examined.append(proposal)
        views, swaps = outvote_swaps([first, other], [Alignment(), _make_start(proposal)])
        swapped_s = swaps[0].sum(0) * first.frame_interval + swaps[1].sum(0) * other.frame_interval
        shared_s = len(find_shared_times(first, other, proposal.offset)) * first.frame_interval
        is_swapped = swapped_s.max() > _MAX_SWAPPED_FRACTION * shared_s
        if not is_swapped and shares_enough(first, other, proposal.offset):
            evidence = measure_evidence(views[0], views[1], proposal.offset)
            if shares_enough(first, other, evidence.offset):
                yield evidence


def _rank_hypotheses(
    first: ViewPose, people: Sequence[ViewPose], offset: float | None, sound_offset: float | None
) -> list[_Hypothesis]:
    """List the people and the offsets that may be right, beginning with the most probable."""
    found = []
    for person, other in enumerate(people):
        evidences = list(collect_evidence(first, other, offset))
        if offset is None and sound_offset is not None:
            evidences += collect_evidence(first, other, sound_offset)
        for evidence in evidences:
            log_odds = read_model().compute_log_odds(evidence.features)
            if sound_offset is not None:
                log_odds += _SOUND_LOG_ODDS * (1 if _is_near(evidence.offset, sound_offset) else -1)
            found.append(_Hypothesis(person, evidence, log_odds))
    distinct: list[_Hypothesis] = []
    for each in sorted(found, key=lambda hypothesis: -hypothesis.log_odds):
        known = (better.offset for better in distinct if better.person == each.person)
        if all(offset is None and abs(each.offset - other) > MIN_PERIOD_S for other in known):
            distinct.append(each)
    return distinct


def _is_near(offset: float, other: float | None) -> bool:
    return other is not None and bool(abs(offset - other) <= MIN_SEPARATION_S)


def _is_same_proposal(one: Candidate, other: Candidate) -> bool:
    degrees = math.degrees(Rotation.from_matrix(one.rotation @ other.rotation.T).magnitude())
    return abs(one.offset - other.offset) <= MIN_SEPARATION_S / 2 and degrees < _SAME_ROTATION_DEG


def _make_start(found: Candidate | Evidence) -> Alignment:
    """Make an alignment that only rotates."""
    extrinsics = np.eye(4)
    extrinsics[:3, :3] = found.rotation
    return Alignment(found.offset, extrinsics)


def _apply_calibration(
    first: ViewPose,
    people: Sequence[ViewPose],
    rivals: Sequence[_Hypothesis],
    extrinsics: Transform,
    where: str,
) -> list[_Hypothesis]:
    """Keep the rivals whose two paths are the same with these cameras. Raise if none fits."""
    deviations = [
        _measure_deviation(first, people[each.person], Alignment(each.offset, extrinsics))
        for each in rivals
    ]
    best = rivals[int(np.argmin(deviations))]
    free = [replace(view, is_calibrated=False) for view in (first, people[best.person])]
    factor = min(deviations) / _measure_deviation(free[0], free[1], _make_start(best.evidence))
    rotation = Rotation.from_matrix(best.evidence.rotation @ extrinsics[:3, :3].T)
    problem = (
        f"their keypoints are {factor:.1f} times as far apart with the calibration, and its "
        f"rotation differs by {np.degrees(rotation.magnitude()):.0f} degrees from the estimated "
        "one"
    )
    remedy = "was a camera moved, or are the names mixed up?"
    if best.log_odds >= read_model().warn_below:
        problem = f"the videos fit each other, but not the calibration: {problem}"
        remedy += " Calibrate again, or leave out calibration"
    else:
        problem = f"the videos do not fit the calibration: {problem}"
        remedy += " The videos may also be of different takes"
    check(factor <= _MAX_CALIBRATION_FACTOR, where, problem, remedy)
    limit = _WRONG_PATH_FACTOR * min(deviations)
    return [each for each, value in zip(rivals, deviations, strict=True) if value <= limit]


def _measure_deviation(first: ViewPose, other: ViewPose, start: Alignment) -> float:
    """Align two views, and return the mean Mahalanobis distance of their keypoints and paths."""
    views, alignments, _ = align_views([first, other], [start])
    time = find_shared_times(first, other, alignments[1].offset)
    time = time[:: 1 + len(time) // _MAX_JUDGED_FRAMES]
    result, weights = triangulate_keypoints(views, alignments, time)
    shifts = result.shifts / np.array([[np.median(norm(view.root))] for view in views])
    deviations = np.hypot(result.deviations, shifts[..., None] / _SIGMA_DISTANCE).mean(0)
    return float(np.average(deviations.clip(max=_CLIP_SIGMAS), weights=weights.min(0)))


def _explain_refusal(offset: float | None, sound_offset: float | None) -> str:
    """Say that the motions differ."""
    when = f"for {MIN_OVERLAP_S:g} s or longer" if offset is None else f"at the offset {offset:g} s"
    heard = (
        ""
        if sound_offset is None
        else f" Their audio tracks match at the offset {sound_offset:.2f} s."
    )
    return (
        f"the videos do not show the same motion {when}. They may be of different takes or of "
        f"different people, or may not overlap in time.{heard} If they show the same take, check "
        "the pose of each view alone."
    )


def _explain_rivals(rivals: Sequence[_Hypothesis]) -> str:
    """Say why no person and offset is clearly the best, and what the user can do."""
    set_offset = "Set offset to the time in the first video at which the other one begins, in s."
    if len({each.person for each in rivals}) > 1:
        return (
            "several people in the other video move like the person in the first one. Choose one "
            "with the key person of that view (docs/views.md)."
        )
    if not rivals[0].evidence.shows_time:
        return (
            "the person moves too little to synchronise the videos, and the audio does not give "
            f"an offset. {set_offset}"
        )
    offsets = abridge([f"{offset:.2f}" for offset in sorted(each.offset for each in rivals)])
    if rivals[0].log_odds < read_model().warn_below:
        return (
            "the poses do not show whether the videos are from the same take. They are similar "
            f"at the offsets {offsets} s, but none is a clear match. Film with sound, or include "
            "a motion that happens only once."
        )
    return (
        f"the motion repeats itself, so the offsets {offsets} s fit equally well, and the audio "
        f"does not resolve the ambiguity. {set_offset}"
    )


def _explain_doubt(
    rivals: Sequence[_Hypothesis], sound_offset: float | None, mirrored_log_odds: float
) -> str:
    """Say why the first of the rivals may be wrong. Without a doubt, this is empty."""
    winner, is_sure = rivals[0], rivals[0].log_odds >= read_model().warn_below
    if sound_offset is not None and not _is_near(winner.offset, sound_offset):
        return f"their audio tracks match at another offset, {sound_offset:.2f} s"
    if mirrored_log_odds > winner.log_odds + _CLEAR_LOG_ODDS / 2:
        return "the mirror image of one fits better, as if it came from a selfie camera"
    if not is_sure and not winner.evidence.shows_time:
        return "the person moves too little to confirm it"
    if len(rivals) > 1 and rivals[1].log_odds > winner.log_odds + _CLEAR_LOG_ODDS:
        return f"the offset {rivals[1].offset:.2f} s fits clearly better than the given one"
    if len(rivals) > 1:
        return (
            f"the postures also fit at the offset {rivals[1].offset:.2f} s, as might another take"
        )
    return (
        ""
        if is_sure
        else "their motions are similar, but two different takes can be just as similar"
    )
