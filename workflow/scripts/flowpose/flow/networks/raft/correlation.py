"""RAFT's all-pairs correlation pyramid, and the lookup of values in it.

`build_correlation_pyramid` and `look_up` equal torchvision's up to rounding, but they are faster,
and can be traced for the conversion to int8. `TrainablePyramid` gives them a cheaper backward pass.
"""

from collections.abc import Sequence
from contextlib import nullcontext
from typing import Any

import torch
from jaxtyping import Float
from torch import Tensor
from torch.nn.functional import avg_pool2d, grid_sample

N_LEVELS = 4
# The backward pass holds the correlation maps of this many cells at a time.
_CELLS_AT_ONCE = 512
# cuDNN's sampler refuses a larger batch. Frames of 4.2 megapixels have so many cells.
_MAX_GPU_BATCH = 65_535


def build_correlation_pyramid(
    features: Float[Tensor, "b c rows columns"], next_features: Float[Tensor, "b c _ _"]
) -> list[Tensor]:
    """Build RAFT's correlation pyramid from the feature maps of two images.

    Each feature vector of the first image is correlated with all feature vectors of the second. The
    second image is used at four resolutions, each half of the one before.

    Args:
        features: The feature map of the first image, or of a window in it.
        next_features: The feature map of the whole second image, with at least 16 x 16 positions.

    Returns:
        One tensor for each level, of shape (b * rows * columns, 1, rows of the level, columns of
        the level). It has a correlation map of the second image for each position in the first.
    """
    queries, levels = _make_queries_and_keys(features, next_features)
    return [
        (queries @ keys.flatten(2)).view(-1, 1, keys.shape[2], keys.shape[3]) for keys in levels
    ]


def _make_queries_and_keys(
    features: Float[Tensor, "b c rows columns"], next_features: Float[Tensor, "b c _ _"]
) -> tuple[Float[Tensor, "b cells c"], list[Tensor]]:
    """Return the first image's scaled feature vectors, and the second's feature map by level."""
    queries = features.flatten(2).transpose(1, 2) / features.shape[1] ** 0.5
    # The correlation is linear, and pooling the features takes less time than pooling its maps.
    levels = [next_features]
    for _ in range(N_LEVELS - 1):
        levels.append(avg_pool2d(levels[-1], 2))
    return queries, levels


def look_up(
    pyramid: Sequence[Tensor], positions: Float[Tensor, "b 2 rows columns"], radius: int
) -> Float[Tensor, "b c rows columns"]:
    """Sample RAFT's correlation pyramid around the current match of each position.

    Args:
        pyramid: The levels of the pyramid, as `build_correlation_pyramid` returns them.
        positions: For each cell (8 x 8 pixels) of the first image, the x and y in the second image
            to which the current flow moves it, in cells.
        radius: At each level, a square of side `2 * radius + 1` is sampled bilinearly.

    Returns:
        The correlation features, with `(2 * radius + 1) ** 2` channels for each level.
    """
    batch_size, _, rows, columns = positions.shape
    samples = _sample(pyramid, positions.permute(0, 2, 3, 1).reshape(-1, 1, 2), radius)
    return samples.view(batch_size, rows, columns, samples.shape[2]).permute(0, 3, 1, 2)


def _sample(
    pyramid: Sequence[Tensor], centres: Float[Tensor, "cells n 2"], radius: int
) -> Float[Tensor, "cells n c"]:
    """Sample the correlation maps of each cell around n centres, at all levels of the pyramid."""
    steps = torch.arange(-radius, radius + 1, dtype=centres.dtype, device=centres.device)
    offsets = torch.stack(torch.meshgrid(steps, steps, indexing="ij"), -1).view(1, 1, -1, 2)
    samples = []
    for level, maps in enumerate(pyramid):
        # grid_sample wants positions from -1 to 1. A tensor of the sizes would be traced as fixed.
        scale = torch.stack([steps.new_ones(()) * 2 / (maps.shape[n] - 1) for n in (3, 2)])
        grid = (centres[:, :, None] * (scale / 2**level) - 1) + offsets * scale
        samples.append(_sample_level(maps, grid)[:, 0])
    return torch.cat(samples, -1)


def _sample_level(
    maps: Float[Tensor, "cells 1 _ _"], grid: Float[Tensor, "cells n c 2"]
) -> Float[Tensor, "cells 1 n c"]:
    """Sample each cell's map bilinearly, in as few calls as the device allows."""
    if maps.is_cpu or len(maps) <= _MAX_GPU_BATCH:
        return grid_sample(maps, grid, align_corners=True)
    batches = zip(maps.split(_MAX_GPU_BATCH), grid.split(_MAX_GPU_BATCH), strict=True)
    return torch.cat([_sample_level(*batch) for batch in batches])


class TrainablePyramid:
    """The correlation pyramid of one image pair, with one backward pass for all of its lookups.

    Plain autograd would fill a whole pyramid with the gradient of each lookup, which is 1.3 GB for
    images of 1000 x 1000 px. Here, the lookups read a pyramid without gradients, and each adds a
    *probe* of zeros to its result. A probe's gradient is thus the gradient of its lookup.
    `_Probes.backward` gets the gradients of all probes at once, and sends them to the features.

    Args:
        features: The feature maps of both images.
        radius: The radius of a lookup, as in `look_up`.
        n_lookups: The number of times that `look_up` will be called.
    """

    def __init__(
        self, features: Float[Tensor, "2 c rows columns"], radius: int, n_lookups: int
    ) -> None:
        self._radius, self._positions = radius, list[Tensor]()
        # 16 bits are too coarse for the correlation.
        device = features.device.type
        with nullcontext() if features.is_meta else torch.autocast(device, enabled=False):
            self._pyramid = build_correlation_pyramid(*features.detach().split(1))
        queries, levels = _make_queries_and_keys(*features.split(1))
        keys = (level[0] for level in levels)
        self._probes = iter(_Probes.apply(self._positions, radius, n_lookups, queries[0], *keys))

    def look_up(
        self, positions: Float[Tensor, "1 2 rows columns"]
    ) -> Float[Tensor, "1 c rows columns"]:
        """Sample the pyramid as `look_up` does. As in RAFT, `positions` get no gradient."""
        self._positions.append(positions := positions.detach())
        samples = look_up(self._pyramid, positions, self._radius).contiguous()
        return samples.add_(next(self._probes))


class _Probes(torch.autograd.Function):
    """The zeros through which the gradients of all lookups reach the queries and the keys."""

    @staticmethod
    def forward(
        ctx: Any,
        positions: list[Tensor],
        radius: int,
        n_lookups: int,
        queries: Float[Tensor, "cells c"],
        *levels: Float[Tensor, "c _ _"],
    ) -> tuple[Tensor, ...]:
        """Return a probe for each lookup. The lookups will add their `positions` to the list."""
        ctx.save_for_backward(queries, *levels)
        ctx.positions, ctx.radius = positions, radius
        shape = 1, N_LEVELS * (2 * radius + 1) ** 2, *levels[0].shape[1:]
        return tuple(queries.new_zeros(()).expand(shape) for _ in range(n_lookups))

    @staticmethod
    def backward(ctx: Any, *to_probes: Tensor) -> tuple[Tensor | None, ...]:
        """Send the gradients of all lookups to the maps of a few cells at a time, and onward."""

        def group_by_cell(tensors: Sequence[Tensor], cells: slice) -> Float[Tensor, "cells n _"]:
            return torch.stack([each[0].flatten(1).T[cells] for each in tensors], 1)

        queries, *levels = ctx.saved_tensors
        to_queries, *to_levels = (each.new_zeros(each.shape) for each in (queries, *levels))
        for start in range(0, len(queries), _CELLS_AT_ONCE):
            cells = slice(start, start + _CELLS_AT_ONCE)
            centres = group_by_cell(ctx.positions, cells)
            # A lookup is linear in the maps, so its gradient is the same for maps of zeros.
            pyramid = [keys.new_zeros(len(centres), 1, *keys.shape[1:]) for keys in levels]
            with torch.enable_grad():
                samples = _sample([maps.requires_grad_() for maps in pyramid], centres, ctx.radius)
            to_pyramid = torch.autograd.grad(samples, pyramid, group_by_cell(to_probes, cells))
            # The maps are the product `queries @ keys`.
            for keys, to_keys, to_maps in zip(levels, to_levels, to_pyramid, strict=True):
                to_queries[cells] += to_maps.flatten(1) @ keys.flatten(1).T
                to_keys += (queries[cells].T @ to_maps.flatten(1)).view_as(keys)
        return None, None, None, to_queries, *to_levels
