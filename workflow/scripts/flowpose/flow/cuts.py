"""Finding the cuts between the shots of a video (docs/own-video.md, "Shots").

PySceneDetect's adaptive detector proposes the frames in which the picture changes suddenly. A cut
is such a change that neither the optical flow nor a flash explains. A dissolve has no sudden
change. It is cut at the frame that is the mean of two unrelated ones. A blurred move of the camera
can look like either, but the flow explains it.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache
from itertools import chain, pairwise, product
from typing import NamedTuple

import cv2
import numpy as np
from jaxtyping import Float
from scenedetect import AdaptiveDetector, FrameTimecode

from flowpose.arrays import RgbImage
from flowpose.flow.dis import search_flow
from flowpose.geometry.warping import warp

# The images have this size for the detector, for the flow, and for their colours.
IMAGE_PX, _THUMBNAIL_PX, _GRID_PX = (256, 144), (128, 96), (16, 12)
# The detector's thresholds are half its defaults, because the flow checks each proposal.
_MIN_RATIO, _MIN_CHANGE = 1.5, 8
# At a cut, the correlation of the details falls below this fraction of that before and after it.
_MAX_CORRELATION_RATIO = 0.67
# Frames that are farther apart are unrelated below this correlation.
_MIN_CORRELATION = 0.4
# Some videos show each image several times. So this many pairs are searched for one that differs.
_MAX_REPEATS = 6
# The contrast of the duller image is raised by at most this factor.
_MAX_GAIN = 10
# A detail counts with at most this many grey levels, so that a caption cannot outweigh the picture.
_MAX_DETAIL = 8
# Two shots differ by at least this many grey levels. The noise on a plain wall does not.
_MIN_DIFFERENCE = 3
# A flash lasts at most this long, and this fraction of its change has the same sign.
_MAX_FLASH_S, _MIN_FLASH_FRACTION = 0.5, 0.8
# It changes the picture by more grey levels than this, and the motion in its time mostly by fewer.
_MIN_FLASH_LEVELS = 25
# A frame is compared with those that are this long before and after it.
_HALF_DISSOLVES_S = 0.12, 0.25, 0.5, 1.0
# In a dissolve, it misses their mean by less than this fraction of their difference. Moving
# shots need the second value, which holds only if the frame has fewer details than each of the two.
_MAX_BLEND_ERROR, _MAX_MOVING_BLEND_ERROR = 0.35, 0.5
# The details of a mean have half the variance. Motion does not lower it that much.
_MAX_BLEND_VARIANCE = 0.7
# With less than this fraction of another frame's variance, a frame is blank. A fade from black
# begins no shot.
_MAX_BLANK_VARIANCE = 0.05
# Thumbnails that are smoothed by this much look the same with and without motion blur.
_BLUR_SIGMA_PX = 3
# The flow leaves at least these fractions of the change unexplained, in a dissolve and at a cut.
_MIN_DISSOLVE_RESIDUAL, _MIN_CUT_RESIDUAL = 0.7, 0.45
# It also explains a cut between similar views. So one frame must be blurred, and have less than
# this fraction of the other's variance.
_MAX_BLURRED_VARIANCE = 0.5

_Colours = Float[np.ndarray, "12 16 3"]


@dataclass(frozen=True, eq=False)
class _Frame:
    """What is kept of an image.

    Attributes:
        colours: The mean colours of a coarse grid.
        variance: That of its details, in squared grey levels.
    """

    thumbnail: RgbImage
    colours: _Colours
    variance: float


class _Blend(NamedTuple):
    """Frame t is the mean of the frames t - lag and t + lag, with this relative error."""

    error: float
    t: int
    lag: int


def detect_cuts(images: Iterable[RgbImage], rate: float) -> list[int]:
    """Find where new shots begin. Only two seconds of the video are in memory.

    Args:
        images: Consecutive RGB frames of the size `IMAGE_PX`.
        rate: Their rate, Hz.

    Returns:
        The index of the first image of each shot but the first, ascending.
    """
    lags = sorted({max(1, round(seconds * rate)) for seconds in _HALF_DISSOLVES_S})
    n_flash = int(_MAX_FLASH_S * rate) + 1
    cuts, blends = [], []
    for t, is_proposed, before, after in _add_context(_propose_cuts(images), lags[-1]):
        if is_proposed and _is_cut(before[-n_flash:], after[:n_flash]):
            cuts.append(t)
        for lag in (lag for lag in lags if lag <= len(before) and lag < len(after)):
            error = _measure_blend(before[-lag], after[0], after[lag])
            frames = before[-lag:] + after[: lag + 1]
            if error is not None and _measure_residual(frames) >= _MIN_DISSOLVE_RESIDUAL:
                blends.append(_Blend(error, t, lag))
    # Many frames of a dissolve are blends, and so are some near a cut.
    dissolves: list[_Blend] = []
    for blend in sorted(blends, key=lambda blend: (blend.lag, blend.error)):
        is_new = all(abs(blend.t - other.t) > blend.lag + other.lag for other in dissolves)
        if is_new and all(abs(blend.t - cut) > blend.lag for cut in cuts):
            dissolves.append(blend)
    return sorted(cuts + [blend.t for blend in dissolves])


def _propose_cuts(images: Iterable[RgbImage]) -> Iterator[tuple[_Frame, bool]]:
    """Yield each frame, and whether the picture changes suddenly at it."""
    detector = AdaptiveDetector(_MIN_RATIO, min_scene_len=0, min_content_val=_MIN_CHANGE)
    delay, latest = detector.window_width, list[RgbImage]()
    # The detector answers with a delay, and never for the first and the last frames.
    for n, image in enumerate(_repeat_ends(images, delay)):
        # It needs the frame rate only for the least length of a shot.
        cuts = detector.process_frame(FrameTimecode(n, 1.0), cv2.cvtColor(image, cv2.COLOR_RGB2BGR))
        latest = [*latest[-delay:], image]
        if n >= 2 * delay:
            yield _summarise(latest[0]), bool(cuts)


def _repeat_ends(images: Iterable[RgbImage], count: int) -> Iterator[RgbImage]:
    for n, (image, following) in enumerate(pairwise(chain(images, [None]))):
        assert image is not None
        yield from [image] * (1 + count * (n == 0) + count * (following is None))


def _add_context(
    proposals: Iterable[tuple[_Frame, bool]], reach: int
) -> Iterator[tuple[int, bool, list[_Frame], list[_Frame]]]:
    """Yield each index and proposal, with the frames before it, and those from it on."""
    before: list[_Frame] = []
    waiting: list[tuple[_Frame, bool]] = []
    for t, proposal in enumerate(chain(proposals, [None] * reach), -reach):
        if proposal:
            waiting.append(proposal)
        if t >= 0:
            frame, is_proposed = waiting.pop(0)
            yield t, is_proposed, before, [frame, *(later for later, _ in waiting)]
            before = [*before, frame][-reach:]


def _summarise(image: RgbImage) -> _Frame:
    thumbnail = cv2.resize(image, _THUMBNAIL_PX, interpolation=cv2.INTER_AREA)
    variance = float(np.mean(_extract_details(thumbnail) ** 2))
    return _Frame(thumbnail, _average_colours(thumbnail), variance)


def _average_colours(thumbnail: RgbImage) -> _Colours:
    return cv2.resize(thumbnail, _GRID_PX, interpolation=cv2.INTER_AREA).astype(np.float32)


def _is_cut(before: Sequence[_Frame], after: Sequence[_Frame]) -> bool:
    """Tell whether a sudden change between two runs of frames is neither motion nor light."""
    usual = [_correlate_start(side) for side in (before[::-1], after) if len(side) > 1] or [1.0]
    # Between very short shots, these pairs are cuts, too.
    limit = _MAX_CORRELATION_RATIO * max(float(np.mean(usual)), _MIN_CORRELATION)
    if _correlate(before[-1], after[0]) >= limit:
        return False
    low, high = sorted([before[-1].variance, after[0].variance])
    is_blurred = low < _MAX_BLURRED_VARIANCE * high
    if is_blurred and _measure_residual([before[-1], after[0]]) < _MIN_CUT_RESIDUAL:
        return False
    difference = _difference(before[-1], after[0])
    if abs(np.mean(after[0].colours - before[-1].colours)) < _MIN_FLASH_FRACTION * difference:
        return True
    # A flash may hide all details, but the picture comes back.
    nearest = min(product(before, after), key=lambda pair: _difference(*pair))
    if _difference(*nearest) > difference / 2:
        return True
    return _difference(*nearest) >= _MIN_FLASH_LEVELS and _correlate(*nearest) < _MIN_CORRELATION


def _measure_blend(first: _Frame, middle: _Frame, last: _Frame) -> float | None:
    """Measure the error of a frame as the mean of two unrelated ones; None if it is no blend."""
    if middle.variance > _MAX_BLEND_VARIANCE * (first.variance + last.variance) / 2:
        return None
    low, high = sorted([first.variance, last.variance])
    if low <= _MAX_BLANK_VARIANCE * high:
        return None
    if middle.colours.mean() > max(first.colours.mean(), last.colours.mean()) + _MIN_FLASH_LEVELS:
        return None
    # A new exposure is gradual, too. So brightness and contrast make no difference.
    a, m, b = (frame.colours - frame.colours.mean((0, 1)) for frame in (first, middle, last))
    gain = np.sqrt((b.std() + 1) / (a.std() + 1))
    error, difference = np.abs(m - (a + b) / 2).mean(), np.abs(a * gain - b / gain).mean()
    is_dull = middle.variance < _MAX_BLEND_VARIANCE * low
    limit = _MAX_MOVING_BLEND_ERROR if is_dull else _MAX_BLEND_ERROR
    if error >= limit * difference or _correlate(first, last) >= _MIN_CORRELATION:
        return None
    return float(error / difference)


def _measure_residual(frames: Sequence[_Frame]) -> float:
    """Measure which fraction of the change in some consecutive frames is not motion."""
    steps = [_subtract_colours(*pair) for pair in pairwise(frames)]
    totals = np.sum(steps, axis=0)
    residual, change = np.abs(totals - totals.mean((1, 2), keepdims=True)).mean((1, 2, 3))
    return float(residual / change) if change else 1.0


# Each pair of a dissolve is asked for many times.
@lru_cache(maxsize=128)
def _subtract_colours(first: _Frame, second: _Frame) -> Float[np.ndarray, "2 12 16 3"]:
    """Subtract the smoothed colours of two frames: aligned by the flow, and as they are."""
    a, b = (cv2.GaussianBlur(frame.thumbnail, (0, 0), _BLUR_SIGMA_PX) for frame in (first, second))
    aligned = warp(b, search_flow(a, b))
    return np.array([_average_colours(aligned), _average_colours(b)]) - _average_colours(a)


def _difference(first: _Frame, second: _Frame) -> float:
    """Compute the mean difference of the colours, in grey levels."""
    return float(np.abs(first.colours - second.colours).mean())


def _correlate_start(frames: Sequence[_Frame]) -> float:
    """Correlate the first two of some frames that differ. The result is 1 if they all rest."""
    correlations = (_correlate(*pair) for pair in pairwise(frames[: _MAX_REPEATS + 1]))
    return next((value for value in correlations if value < 1), 1.0)


def _correlate(first: _Frame, second: _Frame) -> float:
    """Correlate the details of two frames, with equal contrast and aligned by the flow."""
    if _difference(first, second) < _MIN_DIFFERENCE:
        return 1.0
    contrast = max(first.colours.std(), second.colours.std())
    image, other = (_set_contrast(frame, float(contrast)) for frame in (first, second))
    aligned = image, warp(other, search_flow(image, other))
    a, b = (_extract_details(item).clip(-_MAX_DETAIL, _MAX_DETAIL) for item in aligned)
    # With one grey level more, two blank images agree.
    return float((np.mean(a * b) + 1) / np.sqrt((np.mean(a * a) + 1) * (np.mean(b * b) + 1)))


def _set_contrast(frame: _Frame, contrast: float) -> RgbImage:
    """Give a thumbnail's colours this standard deviation, around a middle grey."""
    gain = min(contrast / max(frame.colours.std(), 1), _MAX_GAIN)
    return (128 + gain * (frame.thumbnail - frame.colours.mean())).clip(0, 255).astype(np.uint8)


def _extract_details(image: RgbImage) -> Float[np.ndarray, "h w 3"]:
    return image.astype(np.float32) - cv2.blur(image, (7, 7))
