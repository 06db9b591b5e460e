"""The examples of our finetuning: small patches of the frames, with the features of their window.

RAFT's feature encoder normalises each image by its own statistics. So a patch alone would get other
features than it has in its frame, and what moves out of it could not be matched. Therefore the
features come from a large window of the frames, and the feature encoder is not trained.
"""

from dataclasses import dataclass
from functools import lru_cache
from typing import NamedTuple

import numpy as np
import torch
from jaxtyping import Bool, Float, UInt8
from torch import Tensor, nn

from flowpose.arrays import Flow, Flows, Frames
from flowpose.flow.pairs import select_held_out
from flowpose.flow.raft.padding import CELL_PX, pad
from flowpose.flow.raft.tensors import as_images, pad_image, upload

PATCH_PX = 128
# Encoding a window takes as long as a step. So the windows have a limited size, and each round of
# steps draws its patches from the windows of a few pairs.
_MAX_WINDOW_PX = 512
_ROUND_STEPS = 100
_ROUND_PAIRS = 12
# This fraction of the windows and patches lies anywhere, so that RAFT does not forget the
# background. The others lie where the teacher differs from the first flow.
_UNIFORM_FRACTION = 0.25
# Where it differs by less, the teacher knows nothing new.
_MIN_DIFFERENCE_PX = 0.1

# Top, left, height and width, px.
Region = tuple[int, int, int, int]


class Patches(NamedTuple):
    """A batch of training examples, on RAFT's device.

    Attributes:
        images: The patches of the first frames.
        features: Their features.
        next_features: The features of the windows in the next frames.
        corners: Where each patch begins in its window: x and y, in cells.
        teacher: The adapted flow, px.
        is_new: The pixels at which it differs from the first flow.
    """

    images: UInt8[Tensor, "b 3 h w"]
    features: Float[Tensor, "b c rows columns"]
    next_features: Float[Tensor, "b c _ _"]
    corners: Float[Tensor, "b 2 1 1"]
    teacher: Float[Tensor, "b 2 h w"]
    is_new: Bool[Tensor, "b 1 h w"]


@dataclass(frozen=True)
class _Window:
    """A part of a pair of frames, padded as RAFT needs it."""

    image: UInt8[np.ndarray, "H W 3"]
    features: Float[Tensor, "c rows columns"]
    next_features: Float[Tensor, "c rows columns"]
    teacher: Flow
    difference: Float[np.ndarray, "H W"]  # from the first flow, px


class PatchSampler:
    """Draws the patches of each step. The pairs of `select_held_out` are left out.

    Args:
        frames: The T frames of the sequence, RGB.
        first_flows: The T-1 flows before the adaptation, px.
        teacher: The T-1 adapted flows, px.
        feature_encoder: RAFT's, on its device.
    """

    def __init__(
        self, frames: Frames, first_flows: Flows, teacher: Flows, feature_encoder: nn.Module
    ) -> None:
        self._frames, self._first_flows, self._teacher = frames, first_flows, teacher
        self._feature_encoder = feature_encoder
        self._device = next(feature_encoder.parameters()).device
        self._pairs = np.setdiff1d(range(len(teacher)), select_held_out(len(teacher)))
        self._get_window = lru_cache(_ROUND_PAIRS)(self._load_window)
        # In a short video of small frames, neighbouring pairs and all rounds share these.
        self._get_features = lru_cache(2 * _ROUND_PAIRS)(self._encode)

    def draw(self, step: int, batch_size: int) -> Patches:
        """Draw a batch.

        Args:
            step: The number of the step. The same one gives the same batch.
            batch_size: The number of patches.

        Returns:
            The patches, each of a random pair of the step's round.
        """
        round_number = step // _ROUND_STEPS
        pairs = np.random.default_rng(round_number).permutation(self._pairs)[:_ROUND_PAIRS]
        rng = np.random.default_rng([round_number, step])
        windows = [self._get_window(round_number, int(t)) for t in rng.choice(pairs, batch_size)]
        patches = [self._cut_patch(window, rng) for window in windows]
        return Patches(*map(torch.stack, zip(*patches, strict=True)))

    def _load_window(self, round_number: int, t: int) -> _Window:
        """Choose the window of a pair for a round, and encode it."""
        teacher = self._teacher[t]
        difference = np.linalg.norm(teacher - self._first_flows[t], axis=-1, keepdims=True)
        rng = np.random.default_rng([round_number, t])
        region = choose_region(difference[..., 0], _MAX_WINDOW_PX, rng)
        return _Window(
            pad(_cut(self._frames[t], region)),
            self._get_features(t, region),
            self._get_features(t + 1, region),
            pad(_cut(teacher, region)),
            pad(_cut(difference, region))[..., 0],
        )

    @torch.no_grad()
    def _encode(self, t: int, region: Region) -> Float[Tensor, "c rows columns"]:
        """Compute the features of a part of a frame."""
        image = pad_image(_cut(self._frames[t], region), self._device)
        return self._feature_encoder(as_images(image[None]))[0]

    def _cut_patch(self, window: _Window, rng: np.random.Generator) -> tuple[Tensor, ...]:
        """Draw a patch of a window. It has the fields of `Patches`, without their batch axis."""
        region = choose_region(window.difference, PATCH_PX, rng)
        row, column, rows, columns = (length // CELL_PX for length in region)

        def to_tensor(image: np.ndarray) -> Tensor:
            return upload(_cut(image, region), self._device).permute(2, 0, 1)

        return (
            to_tensor(window.image),
            window.features[:, row : row + rows, column : column + columns],
            window.next_features,
            upload(np.array([column, row], np.float32), self._device).view(2, 1, 1),
            to_tensor(window.teacher),
            to_tensor(window.difference[..., None] >= _MIN_DIFFERENCE_PX),
        )


def choose_region(
    difference: Float[np.ndarray, "H W"], side_px: int, rng: np.random.Generator
) -> Region:
    """Draw a square around a pixel, which is mostly as likely as its difference.

    Args:
        difference: The distance between the teacher and the first flow at each pixel.
        side_px: The side of the square. It is cut to the size of the image.
        rng: The source of random numbers.

    Returns:
        Its top, left, height and width, px. It begins at the corner of a cell.
    """
    weights = difference.ravel().astype(np.float64)
    is_uniform = rng.random() < _UNIFORM_FRACTION or not weights.any()
    pixel = rng.choice(weights.size, p=None if is_uniform else weights / weights.sum())
    centre = np.array(np.unravel_index(pixel, difference.shape))
    size = np.minimum(difference.shape, side_px)
    top, left = np.clip(centre - size // 2, 0, difference.shape - size) // CELL_PX * CELL_PX
    return int(top), int(left), int(size[0]), int(size[1])


def _cut(image: np.ndarray, region: Region) -> np.ndarray:
    """Select a region of an image."""
    top, left, height, width = region
    return image[top : top + height, left : left + width]
