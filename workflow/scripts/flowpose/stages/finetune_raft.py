"""The stage that teaches RAFT the adapted flow (docs/method.md, "Finetuning").

All of RAFT is trained on small patches of the frames, for a fixed number of steps. So the cost does
not grow with the length or the size of the video.
"""

import numpy as np
import torch
from jaxtyping import Bool, Float
from torch import Tensor

from flowpose.arrays import Flow, Flows, Frames, Mask, Values
from flowpose.flow.estimator import Estimator
from flowpose.flow.pairs import select_held_out
from flowpose.flow.raft.finetuning import TrainingOptions, train
from flowpose.flow.raft.padding import as_images, pad_image, unpad, upload
from flowpose.flow.raft.training import predict_flow
from flowpose.geometry.warping import pixel_grid
from flowpose.settings import FinetuningSettings

# The smallest images that RAFT takes without padding.
_PATCH_PX = 128
# This fraction of the patches lies anywhere, so that RAFT does not forget the background.
_UNIFORM_FRACTION = 0.25
# RAFT's authors clip the gradients to this norm, too.
_MAX_GRADIENT_NORM = 1.0
_CHECKPOINT_INTERVAL_STEPS = 10


def finetune_raft(
    frames: Frames,
    first_flows: Flows,
    teacher: Flows,
    estimator: Estimator,
    settings: FinetuningSettings,
    options: TrainingOptions,
) -> Values:
    """Train all of RAFT toward the adapted flow, mostly where that differs from the first flow.

    The pairs of `select_held_out` are left out. BatchNorm keeps its statistics. RAFT gets neither
    the pose nor the zoom, so its new weights are an ordinary checkpoint.

    Args:
        frames: The T frames of the sequence, RGB.
        first_flows: The T-1 flows before the adaptation, px.
        teacher: The T-1 adapted flows, px.
        estimator: RAFT, which is changed in place. It is trained in float32.
        settings: The number of steps, and the learning rate.
        options: The checkpoints and the progress.

    Returns:
        The L1 loss before each step, px.
    """
    assert estimator.raft is not None
    model = estimator.raft.eval()
    device = next(model.parameters()).device
    pairs = np.setdiff1d(range(len(teacher)), select_held_out(len(teacher)))
    adam = torch.optim.Adam(model.parameters(), settings.learning_rate, fused=True)

    def load_example(step: int) -> tuple[Tensor, ...]:
        rng = np.random.default_rng(step)
        t = int(rng.choice(pairs))
        target = teacher[t]
        patch = _choose_patch(np.linalg.norm(target - first_flows[t], axis=-1), rng)
        images = (pad_image(frames[n][patch], device) for n in (t, t + 1))
        return *images, upload(target[patch], device), upload(_stays_inside(target[patch]), device)

    def compute_loss(
        image: Tensor,
        next_image: Tensor,
        target: Float[Tensor, "h w 2"],
        valid: Bool[Tensor, "h w"],
    ) -> Tensor:
        images = as_images(torch.stack([image, next_image]))
        flow = predict_flow(model, images, updates=estimator.updates)
        errors = unpad(flow, (target.shape[0], target.shape[1]))[0] - target.permute(2, 0, 1)
        return (errors.abs() * valid).mean()

    def before_update(step: int) -> None:
        torch.nn.utils.clip_grad_norm_(model.parameters(), _MAX_GRADIENT_NORM)
        adam.param_groups[0]["lr"] = settings.learning_rate * (1 - step / settings.steps)

    return train(
        model,
        adam,
        options,
        n_steps=settings.steps,
        checkpoint_interval=_CHECKPOINT_INTERVAL_STEPS,
        load_example=load_example,
        compute_loss=compute_loss,
        before_update=before_update,
    )


def _choose_patch(
    difference: Float[np.ndarray, "H W"], rng: np.random.Generator
) -> tuple[slice, slice]:
    """Draw the rows and columns of a patch, around a pixel that is as likely as its difference."""
    weights = difference.ravel().astype(np.float64)
    is_uniform = rng.random() < _UNIFORM_FRACTION or not weights.any()
    pixel = rng.choice(weights.size, p=None if is_uniform else weights / weights.sum())
    centre = np.array(np.unravel_index(pixel, difference.shape))
    last_start = np.maximum(np.array(difference.shape) - _PATCH_PX, 0)
    top, left = np.clip(centre - _PATCH_PX // 2, 0, last_start).tolist()
    return slice(top, top + _PATCH_PX), slice(left, left + _PATCH_PX)


def _stays_inside(flow: Flow) -> Mask:
    """Find the pixels of a patch that the next patch shows, too. Only these can be matched."""
    height, width = flow.shape[:2]
    ends = pixel_grid((height, width)) + flow
    return np.asarray(((ends >= 0) & (ends <= (width - 1, height - 1))).all(-1))
