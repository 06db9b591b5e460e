"""RAFT's all-pairs correlation pyramid, and the lookup of values in it.

Both functions equal torchvision's up to rounding, but they are faster, and can be traced for the
conversion to int8.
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
