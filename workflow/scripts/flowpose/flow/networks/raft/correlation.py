"""RAFT's correlation pyramid, and the lookup in it. Both equal torchvision's up to rounding.

They are faster than those, and can be traced.
"""

from collections.abc import Sequence

import torch
from jaxtyping import Float
from torch import Tensor
from torch.nn.functional import avg_pool2d, grid_sample

N_LEVELS = 4


def build_correlation_pyramid(
    features: Float[Tensor, "b c rows columns"], next_features: Float[Tensor, "b c _ _"]
) -> list[Tensor]:
    """Correlate each cell of an image with all cells of the next one, at four resolutions.

    Args:
        next_features: The second image needs at least 16 x 16 cells.

    Returns:
        For each level, a map of the second image for each cell of the first. The shape is
        (b * rows * columns, 1, rows of the level, columns of the level).
    """
    queries = features.flatten(2).transpose(1, 2) / features.shape[1] ** 0.5
    # The correlation is linear, and pooling the features takes less time than pooling its maps.
    levels = [next_features]
    for _ in range(N_LEVELS - 1):
        levels.append(avg_pool2d(levels[-1], 2))
    return [
        (queries @ keys.flatten(2)).view(-1, 1, keys.shape[2], keys.shape[3]) for keys in levels
    ]


def look_up(
    pyramid: Sequence[Tensor], positions: Float[Tensor, "b 2 rows columns"], radius: int
) -> Float[Tensor, "b c rows columns"]:
    """Read the correlation around the position to which each cell has moved.

    Args:
        positions: x and y in the second image, in cells.
        radius: A square with the side 2 * radius + 1 is read at each level.
    """
    batch_size, _, rows, columns = positions.shape
    steps = torch.arange(-radius, radius + 1.0, device=positions.device)
    offsets = torch.stack(torch.meshgrid(steps, steps, indexing="ij"), -1).view(1, 1, -1, 2)
    centres = positions.permute(0, 2, 3, 1).reshape(-1, 1, 1, 2)
    samples = []
    for level, maps in enumerate(pyramid):
        # grid_sample wants positions from -1 to 1. A tensor of the sizes would be traced as fixed.
        scale = torch.stack([steps.new_ones(()) * 2 / (maps.shape[n] - 1) for n in (3, 2)])
        grid = (centres * (scale / 2**level) - 1) + offsets * scale
        values = grid_sample(maps, grid, align_corners=True)
        samples.append(values.view(batch_size, rows, columns, (2 * radius + 1) ** 2))
    return torch.cat(samples, -1).permute(0, 3, 1, 2)
