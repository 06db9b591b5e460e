"""Find the cuts between the shots of an edited video (docs/how-to/own-video.md, "Shots").

People are tracked, and flow is computed, only within a shot. The cuts come from the user's
settings, or are detected. Two kinds of transition are detected:

* Hard cuts. PySceneDetect's adaptive detector proposes the frames at which the image changes
  suddenly. A proposal is accepted if neither motion (the optical flow) nor a flash explains it.
* Dissolves, which have no sudden change. The cut is placed at the frame that looks like the average
  of an earlier and a later frame with unrelated content.

A fast, blurred camera movement can look like either kind. It is rejected because the optical flow
explains it. In this module, the *details* of an image are the image minus a blurred copy of it.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import lru_cache
from itertools import chain, pairwise, product, zip_longest
from typing import NamedTuple

import cv2
import numpy as np
from jaxtyping import Float
from scenedetect import AdaptiveDetector, FrameTimecode

from flowpose.arrays import Progress, RgbImage
from flowpose.errors import check
from flowpose.frames.video.decoding import open_video
from flowpose.frames.video.image_array import VideoInput
from flowpose.geometry.frames import frame_rate
from flowpose.geometry.inverse_search import search_flow
from flowpose.geometry.warping import warp
from flowpose.settings import VideoSettings

# The sizes of the images for PySceneDetect, for the optical flow, and for comparing colours.
IMAGE_PX, _THUMBNAIL_PX, _GRID_PX = (256, 144), (128, 96), (16, 12)
# PySceneDetect's thresholds are half its defaults, because each proposed cut is verified here.
_MIN_RATIO, _MIN_CHANGE = 1.5, 8
# At a cut, the correlation of the details falls below this fraction of its value before and after.
_MAX_CORRELATION_RATIO = 0.67
# Two frames that are not neighbours count as unrelated if their correlation is below this.
_MIN_CORRELATION = 0.4
# Some videos show each image several times. So this many pairs are searched for one that differs.
_MAX_REPEATS = 6
# Before two frames are correlated, the contrast of the duller one is raised by at most this factor.
_MAX_GAIN = 10
# Details are clipped to this many grey levels, so that a caption cannot outweigh the scene.
_MAX_DETAIL = 8
# Two shots differ by at least this many grey levels. The noise on a plain wall stays below it.
_MIN_DIFFERENCE = 3
# A flash lasts at most this long, and at least this fraction of its change is in one direction.
_MAX_FLASH_S, _MIN_FLASH_FRACTION = 0.5, 0.8
# A flash changes the image by more grey levels than this. Motion in so short a time rarely does.
_MIN_FLASH_LEVELS = 25
# To find dissolves of any length, a frame is compared with those this long before and after it.
_HALF_DISSOLVES_S = 0.12, 0.25, 0.5, 1.0
# In a dissolve, a frame differs from the average of those two frames by less than this fraction of
# their difference. Shots with motion need the second, looser limit. It applies only if the frame
# has clearly fewer details than each of the two.
_MAX_BLEND_ERROR, _MAX_MOVING_BLEND_ERROR = 0.35, 0.5
# Averaging two unrelated images halves the variance of the details. Motion lowers it far less.
_MAX_BLEND_VARIANCE = 0.7
# A frame is blank if it has less than this fraction of the other frame's variance. Blank frames are
# excluded, because a fade from black does not begin a new shot.
_MAX_BLANK_VARIANCE = 0.05
# Thumbnails that are smoothed by this much look the same with and without motion blur.
_BLUR_SIGMA_PX = 3
# The flow leaves at least these fractions of the change unexplained, in a dissolve and at a cut.
_MIN_DISSOLVE_RESIDUAL, _MIN_CUT_RESIDUAL = 0.7, 0.45
# The flow can also explain a real cut between similar views. So it overrules a cut only if one of
# the two frames is blurred, that is, has less than this fraction of the other's variance.
_MAX_BLURRED_VARIANCE = 0.5

_Colours = Float[np.ndarray, "12 16 3"]


def find_cuts(
    video: VideoInput,
    frames: range,
    settings: VideoSettings,
    *,
    threads: int = 1,
    progress: Progress = iter,
) -> list[int]:
    """Find the cuts in a range of a video, by detecting them or by taking them from the settings.

    Args:
        video: A video file, a folder of images, or images in memory.
        frames: The numbers of the frames selected for processing. All frames from the first to the
            last are searched, including those that the step of the range skips.
        settings: `cuts` is either "auto" or the user's list of cuts. `fps` may override the frame
            rate.
        threads: The number of threads for decoding the video.
        progress: Wraps the loop over the frames to show its progress, like `tqdm`.

    Returns:
        The frame numbers at which a new shot begins, in ascending order. They count from the start
        of the video, and the first frame of the range is never among them.

    Raises:
        InputError: The video is damaged, or one of the user's cuts is after its end.
    """
    span = range(frames[0], frames[-1] + 1)
    with open_video(video, threads, settings.fps) as source:
        times = source.probe().time
        if settings.cuts != "auto":
            last = max(settings.cuts, default=0)
            problem = f"frame {last} is after the end of {video}"
            check(last < len(times), "cuts", problem, f"its frames are 0 to {len(times) - 1}")
            return sorted({cut for cut in settings.cuts if cut in span[1:]})
        # The decoder reports a damaged video only at its end, so it must be read to the end.
        decoded = zip_longest(source.read_images(span, IMAGE_PX), progress(span))
        images = (item[1] for item, _ in decoded if item)
        return [span[t] for t in detect_cuts(images, frame_rate(times[span]))]


@dataclass(frozen=True, eq=False)
class _Frame:
    """The small summary of one video frame that the cut detection works with.

    Attributes:
        thumbnail: The frame at 128 x 96 pixels, RGB.
        colours: The mean RGB colour of each cell of a 16 x 12 grid, shape (12, 16, 3).
        variance: The variance of the high-pass filtered thumbnail, in squared grey levels. It is
            low for blurred, blank and blended frames.
    """

    thumbnail: RgbImage
    colours: _Colours
    variance: float


class _Blend(NamedTuple):
    """A candidate for a dissolve: a frame that looks like the average of two unrelated frames.

    Attributes:
        error: How much the frame differs from that average, as a fraction of the difference between
            the two frames.
        t: The index of the frame.
        lag: The two frames have the indices t - lag and t + lag.
    """

    error: float
    t: int
    lag: int


def detect_cuts(images: Iterable[RgbImage], rate: float) -> list[int]:
    """Detect the hard cuts and dissolves in a video, and return the frames at which shots begin.

    The frames are processed as a stream, and only about two seconds of them are in memory.

    Args:
        images: Consecutive RGB frames, scaled to `IMAGE_PX` (256 x 144 pixels).
        rate: The frame rate in Hz.

    Returns:
        For each shot except the first, the index in `images` of its first frame, in ascending
        order. A dissolve is cut near its middle.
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
    # Many frames of one dissolve look like blends, and so do some near a hard cut. Only the best
    # frame of each dissolve becomes a cut.
    dissolves: list[_Blend] = []
    for blend in sorted(blends, key=lambda blend: (blend.lag, blend.error)):
        is_new = all(abs(blend.t - other.t) > blend.lag + other.lag for other in dissolves)
        if is_new and all(abs(blend.t - cut) > blend.lag for cut in cuts):
            dissolves.append(blend)
    return sorted(cuts + [blend.t for blend in dissolves])


def _propose_cuts(images: Iterable[RgbImage]) -> Iterator[tuple[_Frame, bool]]:
    """Yield a summary of each frame, and whether PySceneDetect finds a sudden change there."""
    detector = AdaptiveDetector(_MIN_RATIO, min_scene_len=0, min_content_val=_MIN_CHANGE)
    delay, latest = detector.window_width, list[RgbImage]()
    # The detector answers with a delay, and never for the first and last frames. Hence the padding.
    for n, image in enumerate(_repeat_ends(images, delay)):
        # Any frame rate will do: the detector needs it only for a minimum length of shots.
        cuts = detector.process_frame(FrameTimecode(n, 1.0), cv2.cvtColor(image, cv2.COLOR_RGB2BGR))
        latest = [*latest[-delay:], image]
        if n >= 2 * delay:
            yield _summarise(latest[0]), bool(cuts)


def _repeat_ends(images: Iterable[RgbImage], count: int) -> Iterator[RgbImage]:
    """Yield the images in order, with `count` extra copies of the first and of the last image."""
    for n, (image, following) in enumerate(pairwise(chain(images, [None]))):
        assert image is not None
        yield from [image] * (1 + count * (n == 0) + count * (following is None))


def _add_context(
    proposals: Iterable[tuple[_Frame, bool]], reach: int
) -> Iterator[tuple[int, bool, list[_Frame], list[_Frame]]]:
    """Slide a window over a stream of frames, to give each frame its neighbours on both sides.

    Args:
        proposals: Each frame, with a flag that says whether a cut was proposed at it.
        reach: How many neighbours to provide on each side.

    Yields:
        For each frame: its index, its flag, a list of up to `reach` earlier frames, and a list of
        the frame itself and up to `reach` later frames.
    """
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
    """Compute the features of one video frame that are used to detect cuts.

    They are a thumbnail, the mean colours on a 16 x 12 grid, and a measure of sharpness (the
    variance of the high-pass filtered thumbnail).
    """
    thumbnail = cv2.resize(image, _THUMBNAIL_PX, interpolation=cv2.INTER_AREA)
    variance = float(np.mean(_extract_details(thumbnail) ** 2))
    return _Frame(thumbnail, _average_colours(thumbnail), variance)


def _average_colours(thumbnail: RgbImage) -> _Colours:
    """Compute the mean RGB colour of each cell of a 16 x 12 grid over a thumbnail."""
    return cv2.resize(thumbnail, _GRID_PX, interpolation=cv2.INTER_AREA).astype(np.float32)


def _is_cut(before: Sequence[_Frame], after: Sequence[_Frame]) -> bool:
    """Decide whether a sudden change in the video is a real cut, and not motion or a flash.

    The change is not a cut in any of these cases:

    * Motion: the two frames next to the change are similar once they are aligned by optical flow.
    * Motion blur: one of these two frames is blurred, and the flow explains much of their
      difference.
    * A flash: mainly the brightness changes, and some frame in `before` resembles some frame in
      `after`.
    """
    usual = [_correlate_start(side) for side in (before[::-1], after) if len(side) > 1] or [1.0]
    # Between very short shots, the neighbouring pairs are cuts, too. So the baseline has a floor.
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
    # A flash may hide all details, but the same scene returns after it.
    nearest = min(product(before, after), key=lambda pair: _difference(*pair))
    if _difference(*nearest) > difference / 2:
        return True
    return _difference(*nearest) >= _MIN_FLASH_LEVELS and _correlate(*nearest) < _MIN_CORRELATION


def _measure_blend(first: _Frame, middle: _Frame, last: _Frame) -> float | None:
    """Measure how closely the image `middle` matches a half-way cross-fade from `first` to `last`.

    Returns:
        The ratio |middle - (first + last) / 2| / |first - last| of mean absolute colour
        differences, which is 0 for a perfect cross-fade. The result is None if the ratio is too
        large for a cross-fade. It is also None if `first` and `last` show the same scene, if one of
        them is blank, or if `middle` is brighter or has more contrast than a cross-fade would give.
    """
    if middle.variance > _MAX_BLEND_VARIANCE * (first.variance + last.variance) / 2:
        return None
    low, high = sorted([first.variance, last.variance])
    if low <= _MAX_BLANK_VARIANCE * high:
        return None
    if middle.colours.mean() > max(first.colours.mean(), last.colours.mean()) + _MIN_FLASH_LEVELS:
        return None
    # A change of exposure is gradual, too. So differences of brightness and contrast are removed.
    a, m, b = (frame.colours - frame.colours.mean((0, 1)) for frame in (first, middle, last))
    gain = np.sqrt((b.std() + 1) / (a.std() + 1))
    error, difference = np.abs(m - (a + b) / 2).mean(), np.abs(a * gain - b / gain).mean()
    is_dull = middle.variance < _MAX_BLEND_VARIANCE * low
    limit = _MAX_MOVING_BLEND_ERROR if is_dull else _MAX_BLEND_ERROR
    if error >= limit * difference or _correlate(first, last) >= _MIN_CORRELATION:
        return None
    return float(error / difference)


def _measure_residual(frames: Sequence[_Frame]) -> float:
    """Measure which fraction of the image change over some frames is not explained by motion.

    The differences between consecutive frames are summed once with and once without alignment by
    optical flow, and the result is the ratio of the two. It is near 0 if the content only moves,
    and near 1 for a scene cut or a dissolve. A uniform change of brightness is ignored. If the
    frames do not change at all, the result is defined as 1.
    """
    steps = [_subtract_colours(*pair) for pair in pairwise(frames)]
    totals = np.sum(steps, axis=0)
    residual, change = np.abs(totals - totals.mean((1, 2), keepdims=True)).mean((1, 2, 3))
    return float(residual / change) if change else 1.0


# The windows of a dissolve overlap, so the same pair of frames is requested many times.
@lru_cache(maxsize=128)
def _subtract_colours(first: _Frame, second: _Frame) -> Float[np.ndarray, "2 12 16 3"]:
    """Compute the colour change from one frame to the next, with and without motion compensation.

    Returns:
        Two RGB difference images (`second` minus `first`), blurred and scaled down to 16 x 12
        pixels. For element 0, `second` is warped onto `first` by optical flow before the
        subtraction. Element 1 is the plain difference.
    """
    a, b = (cv2.GaussianBlur(frame.thumbnail, (0, 0), _BLUR_SIGMA_PX) for frame in (first, second))
    aligned = warp(b, search_flow(a, b))
    return np.array([_average_colours(aligned), _average_colours(b)]) - _average_colours(a)


def _difference(first: _Frame, second: _Frame) -> float:
    """Compute the mean absolute difference of two frames' coarse colour grids, in grey levels."""
    return float(np.abs(first.colours - second.colours).mean())


def _correlate_start(frames: Sequence[_Frame]) -> float:
    """Measure how similar neighbouring frames normally are, at the start of a list of frames.

    The result is the image correlation of the first pair of consecutive frames that differ, as some
    videos repeat frames. It is 1 if the first seven frames all look the same. The detection of
    scene cuts compares the correlation across a suspected cut with this value.
    """
    correlations = (_correlate(*pair) for pair in pairwise(frames[: _MAX_REPEATS + 1]))
    return next((value for value in correlations if value < 1), 1.0)


def _correlate(first: _Frame, second: _Frame) -> float:
    """Measure how similar the content of two frames is, regardless of motion and contrast.

    Small copies of the two frames are scaled to equal contrast, aligned by optical flow and
    high-pass filtered. The result is their normalised correlation: near 1 for the same scene, and
    low for unrelated ones. Frames with almost equal colours give exactly 1.
    """
    if _difference(first, second) < _MIN_DIFFERENCE:
        return 1.0
    contrast = max(first.colours.std(), second.colours.std())
    image, other = (_set_contrast(frame, float(contrast)) for frame in (first, second))
    aligned = image, warp(other, search_flow(image, other))
    a, b = (_extract_details(item).clip(-_MAX_DETAIL, _MAX_DETAIL) for item in aligned)
    # Adding 1 makes two blank images correlate perfectly, and avoids a division by zero.
    return float((np.mean(a * b) + 1) / np.sqrt((np.mean(a * a) + 1) * (np.mean(b * b) + 1)))


def _set_contrast(frame: _Frame, contrast: float) -> RgbImage:
    """Return a frame's thumbnail with a normalised brightness and contrast.

    The mean grey level becomes 128. The values are scaled so that their standard deviation,
    measured on a 16 x 12 pixel copy, equals `contrast`. The scale factor is at most 10, so as not
    to amplify the noise of a nearly blank frame.
    """
    gain = min(contrast / max(frame.colours.std(), 1), _MAX_GAIN)
    return (128 + gain * (frame.thumbnail - frame.colours.mean())).clip(0, 255).astype(np.uint8)


def _extract_details(image: RgbImage) -> Float[np.ndarray, "h w 3"]:
    """High-pass filter an image, by subtracting the mean of the 7 x 7 pixels around each pixel."""
    return image.astype(np.float32) - cv2.blur(image, (7, 7))
