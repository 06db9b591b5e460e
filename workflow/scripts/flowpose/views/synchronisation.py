"""Offsets in time at which the postures of two views agree, or their sounds.

For every offset, one rotation turns the postures of the first view into those of the other
(Kabsch 1976). The sums that this needs are cross-correlations, which the FFT gives for all offsets.
"""

from dataclasses import dataclass

import numpy as np
from jaxtyping import Float
from scipy.fft import irfft, next_fast_len, rfft
from scipy.ndimage import maximum_filter1d
from scipy.signal import fftconvolve, find_peaks

from flowpose.arrays import Values
from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.vectors import is_finite, subtract_mean
from flowpose.views.sound import SAMPLE_RATE_HZ
from flowpose.views.view_pose import ViewPose

MIN_OVERLAP_S = 1.0
_RATE_HZ = 30
# Errors of a joint that change with time, even if the person stands still.
_NOISE_M = 0.01
# Offsets that are nearer to each other than this are the same solution.
MIN_SEPARATION_S = 0.2
# The number of offsets that each of the two measures of `find_candidates` proposes.
_CANDIDATES = 4
# The length of the pieces of a motion that propose an offset of their own, and their number.
_PIECE_S = 1.2
_MAX_PIECES = 8

# Sounds are compared by how their loudness changes in some bands of frequencies, at this rate.
_SOUND_RATE_HZ = 100
_SOUND_BANDS = 16
# Quieter than any microphone's noise. It keeps the logarithm of digital silence finite.
_SILENCE = 1e-10
# A recording takes up to this time to reach its loudness.
_ONSET_S = 0.15
# The best offset of two sounds has to be this many standard deviations above chance,
_MIN_SOUND_SIGMAS = 7.0
# and this many times as good as the next one. Otherwise, it may be one beat of a rhythm.
_MIN_SOUND_RATIO = 1.5


@dataclass(frozen=True)
class Candidate:
    """How well the postures of two views agree at an offset.

    Attributes:
        offset: The time in the first video at which the other one begins, s.
        overlap: How long both see the person, s.
        rotation: The best rotation from the first camera to the other one, shape (3, 3).
        agreement: The logarithm of the variance of both motions over that of their difference. It
            is 0 for unrelated motions, and for people who stand still.
    """

    offset: float
    overlap: float
    rotation: Float[np.ndarray, "3 3"]
    agreement: float


@dataclass(frozen=True)
class PostureCorrelation:
    """The attributes of a `Candidate` for each of n offsets, which increase."""

    offsets: Values
    overlaps: Values
    rotations: Float[np.ndarray, "n 3 3"]
    agreements: Values

    def find_candidates(self, count: int) -> list[Candidate]:
        """Find the most promising offsets among the local maxima.

        Args:
            count: How many to take by each of two measures: the agreement, and its sum over the
                overlap. The first finds short overlaps, and the second is less often misled.
        """
        padded = np.pad(self.agreements, 1, constant_values=-np.inf)
        peaks = find_peaks(padded, distance=MIN_SEPARATION_S * _RATE_HZ)[0] - 1
        measures = (self.agreements * self.overlaps, self.agreements)
        best = [peaks[np.argsort(-measure[peaks])[:count]] for measure in measures]
        return [self._select(n) for n in dict.fromkeys(np.concatenate(best).tolist())]

    def find_near(self, offset: float) -> Candidate | None:
        """Find the best offset within MIN_SEPARATION_S of one in s; None without an overlap."""
        near = np.flatnonzero(np.abs(self.offsets - offset) <= MIN_SEPARATION_S)
        return self._select(int(near[self.agreements[near].argmax()])) if len(near) else None

    def _select(self, n: int) -> Candidate:
        offset, overlap = float(self.offsets[n]), float(self.overlaps[n])
        return Candidate(offset, overlap, self.rotations[n], float(self.agreements[n]))


def correlate_postures(first: ViewPose, other: ViewPose) -> PostureCorrelation:
    """Compare two views' postures every 1/30 s of offset, if they overlap by MIN_OVERLAP_S."""
    joints = np.all(is_finite(first.body), axis=0) & np.all(is_finite(other.body), axis=0)
    (a, a_seen), (b, b_seen) = (_sample_postures(view, joints) for view in (first, other))

    def correlate(x: np.ndarray, y: np.ndarray) -> np.ndarray:
        return fftconvolve(x, y[::-1], axes=0)

    n = correlate(a_seen, b_seen)[:, 0, 0].round()
    # Each end of the overlap may lose a sample.
    valid = n >= MIN_OVERLAP_S * _RATE_HZ - 2
    n = n[valid]
    sum_a, sum_b = correlate(a, b_seen)[valid], correlate(a_seen, b)[valid]
    squares = correlate((a**2).sum((1, 2), keepdims=True), b_seen)
    squares += correlate(a_seen, (b**2).sum((1, 2), keepdims=True))
    # The sum over the joints is taken of the spectra, which saves most of the transforms.
    length = next_fast_len(len(valid), real=True)
    spectra = rfft(b[::-1], length, axis=0).mT @ rfft(a, length, axis=0)
    products = irfft(spectra, length, axis=0)[: len(valid)][valid]

    u, _, vt = np.linalg.svd(products)
    u[..., 2] *= np.linalg.det(u @ vt)[:, None]
    rotations = u @ vt
    # Each view has a bias of its own. So only the motion about the mean posture is compared.
    variance = squares[valid, 0, 0] - ((sum_a**2).sum((1, 2)) + (sum_b**2).sum((1, 2))) / n
    covariance = (rotations * (products - sum_b.mT @ sum_a / n[:, None, None])).sum((1, 2))
    noise = n * a[0].size * _NOISE_M**2
    lags = np.flatnonzero(valid) - (len(b) - 1)
    return PostureCorrelation(
        offsets=first.time[0] - other.time[0] + lags / _RATE_HZ,
        overlaps=n / _RATE_HZ,
        rotations=rotations,
        agreements=np.log((variance + noise) / (variance - 2 * covariance + noise)),
    )


def propose_offsets(first: ViewPose, other: ViewPose) -> list[Candidate]:
    """Find offsets at which two views may show the same motion.

    Returns:
        The best offsets of the whole motion, and of some pieces of it. If a view has swapped left
        and right for a long time, only a piece finds the right offset and rotation.
    """
    candidates = correlate_postures(first, other).find_candidates(_CANDIDATES)
    time = first.time[first.estimated]
    n_pieces = min(round(2 * np.ptp(time) / _PIECE_S) - 1, _MAX_PIECES)
    for start in np.linspace(time[0], time[-1] - _PIECE_S, n_pieces if n_pieces > 1 else 0):
        frames = first.time[(first.time >= start) & (first.time <= start + _PIECE_S)]
        if len(frames) > 1:
            candidates += correlate_postures(first.resample(frames), other).find_candidates(1)
    return candidates


def correlate_sounds(
    first: Float[np.ndarray, "samples"], other: Float[np.ndarray, "other_samples"]
) -> float | None:
    """Find the offset of two results of `read_sound`, by their spectral flux.

    Returns:
        The time in the first video at which the other one begins, s. None if no offset stands out.
    """
    if min(len(first), len(other)) < MIN_OVERLAP_S * SAMPLE_RATE_HZ:
        return None
    fluxes = _compute_spectral_flux(first), _compute_spectral_flux(other)
    # A clap raises all bands at once. If such changes are everywhere, the rest is more distinct.
    rests = (_standardise(flux - flux.mean(1, keepdims=True)) for flux in fluxes)
    offset = _find_clear_peak(*fluxes)
    return _find_clear_peak(*rests) if offset is None else offset


def _find_clear_peak(a: np.ndarray, b: np.ndarray) -> float | None:
    """Find the offset at which two spectral fluxes correlate best, s, if it stands out."""
    overlaps = fftconvolve(np.ones(len(a)), np.ones(len(b)))
    # For unrelated noise, this has the standard deviation 1.
    sigmas = fftconvolve(a, b[::-1], axes=0).sum(1) / np.sqrt(_SOUND_BANDS * overlaps)
    sigmas[overlaps < MIN_OVERLAP_S * _SOUND_RATE_HZ - 0.5] = 0
    offsets = (np.arange(len(sigmas)) - (len(b) - 1)) / _SOUND_RATE_HZ
    best = sigmas.argmax()
    next_best = sigmas[np.abs(offsets - offsets[best]) > MIN_SEPARATION_S].max(initial=0)
    is_clear = sigmas[best] >= max(_MIN_SOUND_SIGMAS, _MIN_SOUND_RATIO * next_best)
    return float(offsets[best]) if is_clear else None


def _compute_spectral_flux(sound: np.ndarray) -> Float[np.ndarray, "_ bands"]:
    """Compute how the log power of each band changes, with the standard deviation 1."""
    hop = SAMPLE_RATE_HZ // _SOUND_RATE_HZ
    windows = np.lib.stride_tricks.sliding_window_view(sound, 2 * hop)[::hop]
    power = np.abs(np.fft.rfft(windows * np.hanning(2 * hop).astype(sound.dtype))[:, 1:]) ** 2
    bands = np.log(power.reshape(len(power), _SOUND_BANDS, -1).mean(2) + _SILENCE)
    # Every recording begins with silence, and these beginnings must not be matched.
    is_silent = np.pad(power.sum(1) < _SILENCE, 1, constant_values=True)
    is_near_silence = maximum_filter1d(is_silent, 2 * round(_ONSET_S * _SOUND_RATE_HZ))[2:-1]
    return _standardise(np.diff(bands, axis=0) * ~is_near_silence[:, None])


def _standardise(flux: np.ndarray) -> np.ndarray:
    """Give each band the standard deviation 1."""
    return np.asarray(flux / np.maximum(flux.std(0), _SILENCE))


def _sample_postures(view: ViewPose, joints: np.ndarray) -> tuple[np.ndarray, np.ndarray]:
    """Return the centred joints at a constant rate, 0 without the person, and the mask of those."""
    time = np.arange(view.time[0], view.time[-1] + 1e-9, 1 / _RATE_HZ)
    seen = view.sees_person(time).astype(float)[:, None, None]
    return seen * subtract_mean(resample_linear(view.body[:, joints], view.time, time), 1), seen
