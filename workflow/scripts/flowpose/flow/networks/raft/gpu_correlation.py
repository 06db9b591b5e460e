"""The correlation pyramid of RAFT's exact pass on a GPU.

It gives the values and the gradients of `correlation.TrainablePyramid`, up to rounding. That class
works on a few cells at a time, to stay within a CPU's caches. A GPU needs few and large operations
instead, so here all levels of the pyramid lie side by side in one matrix, the *volume*.
"""

from functools import partial
from itertools import accumulate
from typing import Any

import torch
from jaxtyping import Float, Int
from torch import Tensor
from torch.nn.functional import pad

from flowpose.flow.networks.raft.correlation import Compiler, make_probes, make_queries_and_keys
from flowpose.flow.networks.raft.gpu_layers import ALIGNMENT

Centres = Float[Tensor, "cells 2"]
# For each level: the first column of the volume, the level's width, and its height.
Layout = Int[Tensor, "3 levels"]


class GpuPyramid:
    """The correlation pyramid of one image pair, with one backward pass for all of its lookups.

    Args:
        features: The feature maps of both images.
        radius: The radius of a lookup, in cells of each level.
        n_lookups: The number of times that `look_up` will be called.
        compiler: Is applied to the lookup and to its gradient.
    """

    def __init__(
        self, features: Float[Tensor, "2 c h w"], radius: int, n_lookups: int, compiler: Compiler
    ) -> None:
        (queries,), levels = make_queries_and_keys(*features.split(1))
        keys = torch.cat([level[0].flatten(1).T for level in levels])
        keys = pad(keys, (0, 0, 0, -len(keys) % ALIGNMENT))
        with torch.autocast(features.device.type, enabled=False):
            volume = queries.detach() @ keys.detach().T
        geometry: dict[str, Any] = {"layout": _describe_layout(levels), "radius": radius}
        self._sample = partial(compiler(_sample), volume, **geometry)
        self._centres: list[Tensor] = []
        backward = partial(_backpropagate, self._centres, partial(compiler(_spread), **geometry))
        shape = len(queries), len(levels) * (2 * radius + 1) ** 2
        self._probes = make_probes(backward, n_lookups, shape, queries, keys)

    def look_up(self, positions: Float[Tensor, "1 2 h w"]) -> Float[Tensor, "1 c h w"]:
        """Sample the pyramid as `correlation.look_up` does, without a gradient for `positions`."""
        self._centres.append(positions.detach()[0].flatten(1).T.contiguous())
        samples = self._sample(self._centres[-1]).add_(next(self._probes))
        return samples.view(1, *positions.shape[2:], -1).permute(0, 3, 1, 2)


def _describe_layout(levels: list[Tensor]) -> Layout:
    """Say where each level of the pyramid is in a row of the volume."""
    heights, widths = zip(*(level.shape[2:] for level in levels), strict=True)
    starts = [0, *accumulate(level[0, 0].numel() for level in levels[:-1])]
    # A CUDA graph cannot copy a list to the GPU.
    numbers = [levels[0].new_full((), n, dtype=torch.int) for n in (*starts, *widths, *heights)]
    return torch.stack(numbers).view(3, -1)


def _find_patches(centres: Centres, layout: Layout, radius: int) -> tuple[Tensor, ...]:
    """Locate the entries of the volume between which a lookup interpolates.

    All samples of one level have the same position between their four neighbours. So 9 x 9 samples
    need a patch of only 10 x 10 entries.

    Returns:
        The entries' columns in the volume, and whether they are inside the image, each of shape
        (cells, levels, y, x). Then the weights of the right and of the lower neighbours.
    """
    start, width, height = layout[..., None, None]
    scales = 0.5 ** torch.arange(layout.shape[1], device=layout.device)
    x, y = (centres.T[..., None] * scales)[..., None, None]
    steps = torch.arange(-radius, radius + 2, dtype=layout.dtype, device=layout.device)
    columns, rows = x.floor().int() + steps, y.floor().int() + steps[:, None]
    near_columns, near_rows = columns.clamp(0).minimum(width - 1), rows.clamp(0).minimum(height - 1)
    is_inside = (columns == near_columns) & (rows == near_rows)
    return (start + near_rows * width).long() + near_columns, is_inside, x % 1, y % 1


def _sample(
    volume: Float[Tensor, "cells _"], centres: Centres, layout: Layout, radius: int
) -> Float[Tensor, "cells c"]:
    """Sample each cell's correlation maps bilinearly around its centre, at all levels."""
    index, is_inside, right, lower = _find_patches(centres, layout, radius)
    patches = volume.gather(1, index.flatten(1)).view_as(index) * is_inside
    patches = torch.lerp(patches[..., :-1], patches[..., 1:], right)
    patches = torch.lerp(patches[..., :-1, :], patches[..., 1:, :], lower)
    # In RAFT's order of the samples, y changes fastest.
    return patches.mT.flatten(1)


def _spread(
    to_volume: Float[Tensor, "_"],
    to_samples: Float[Tensor, "cells c"],
    centres: Centres,
    layout: Layout,
    radius: int,
) -> None:
    """Add the gradient of one lookup to the flattened volume's, as the adjoint of `_sample`."""
    index, is_inside, right, lower = _find_patches(centres, layout, radius)
    patches = to_samples.unflatten(1, (-1, 2 * radius + 1, 2 * radius + 1)).mT
    patches = torch.lerp(pad(patches, (0, 0, 0, 1)), pad(patches, (0, 0, 1, 0)), lower)
    patches = torch.lerp(pad(patches, (0, 1)), pad(patches, (1, 0)), right)
    first = torch.arange(0, len(to_volume), len(to_volume) // len(index), device=index.device)
    index = index + first[:, None, None, None]
    to_volume.index_add_(0, index.flatten(), (patches * is_inside).flatten())


def _backpropagate(
    all_centres: list[Tensor],
    spread: Any,
    to_probes: tuple[Tensor, ...],
    queries: Float[Tensor, "cells c"],
    keys: Float[Tensor, "entries c"],
) -> tuple[Tensor, ...]:
    """Turn the gradients of all lookups into those of the queries and the keys."""
    to_volume = queries.new_zeros(len(queries), len(keys))
    for centres, to_samples in zip(all_centres, to_probes, strict=True):
        # If a compiled function took this view, it would copy the whole volume.
        spread(to_volume.view(-1), to_samples, centres)
    return to_volume @ keys, to_volume.T @ queries
