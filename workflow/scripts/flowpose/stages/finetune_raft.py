"""The stage that teaches RAFT the adapted flow (docs/method.md, "Finetuning").

RAFT is trained on small patches of the frames, for a fixed number of steps. So the cost does not
grow with the length or the size of the video.
"""

from copy import deepcopy

import torch
from jaxtyping import Float
from torch import Tensor
from torchvision.models.optical_flow import RAFT
from torchvision.models.optical_flow._utils import make_coords_grid, upsample_flow

from flowpose.arrays import Flows, Frames, Values
from flowpose.flow.raft.correlation import build_pyramid, look_up
from flowpose.flow.raft.finetuning import TrainingOptions, train
from flowpose.flow.raft.patches import Patches, PatchSampler
from flowpose.flow.raft.tensors import as_images
from flowpose.flow.raft.weights import LoadedRaft
from flowpose.settings import FinetuningSettings

# A single patch would leave most of a GPU idle. On a CPU, more steps gain more than larger ones.
_GPU_BATCH_SIZE = 8
# Only the last updates are trained, which saves a third of the time.
_TRAINED_UPDATES = 3
# The loss of an update counts this many times as much as that of the next, as in RAFT's training.
_EARLIER_UPDATE_WEIGHT = 0.8
# RAFT's authors clip the gradients to this norm, too.
_MAX_GRADIENT_NORM = 1.0
# With Adam's usual momentum of 0.9, the flow of the background drifts more.
_BETAS = (0.5, 0.999)
# The learning rate rises during this fraction of the steps.
_WARM_UP_FRACTION = 0.1
_CHECKPOINT_INTERVAL_STEPS = 10


def finetune_raft(
    frames: Frames,
    first_flows: Flows,
    teacher: Flows,
    raft: LoadedRaft,
    settings: FinetuningSettings,
    options: TrainingOptions,
) -> Values:
    """Train RAFT toward the adapted flow where that is new, and toward its old self elsewhere.

    The pairs of `select_held_out` are left out. The feature encoder and the statistics of BatchNorm
    stay as they are. RAFT gets neither the pose nor the zoom, so its new weights are an ordinary
    checkpoint.

    Args:
        frames: The T frames of the sequence, RGB.
        first_flows: The T-1 flows before the adaptation, px.
        teacher: The T-1 adapted flows, px.
        raft: RAFT, which is changed in place. It must have the weights from before the first
            step, even if the run is resumed.
        settings: The number of steps, and the learning rate.
        options: The checkpoints and the progress.

    Returns:
        The L1 loss before each step, px.
    """
    model = raft.model.eval()
    original = deepcopy(model)
    sampler = PatchSampler(frames, first_flows, teacher, model.feature_encoder)
    batch_size = 1 if next(model.parameters()).is_cpu else _GPU_BATCH_SIZE
    adam = torch.optim.Adam(model.parameters(), settings.learning_rate, _BETAS, fused=True)

    def compute_loss(step: int) -> Tensor:
        patches = sampler.draw(step, batch_size)
        # A patch lacks the context of its frame, so its flow is a little off. If the first flow
        # were the target, RAFT would learn to make up for that, and be off on whole frames.
        with torch.no_grad():
            (old_flow,) = predict_patches(original, patches, raft.updates, n_results=1)
        target = torch.where(patches.is_new, patches.teacher, old_flow)
        flows = predict_patches(model, patches, raft.updates, n_results=_TRAINED_UPDATES)
        errors = torch.stack([(flow - target).abs().mean() for flow in reversed(flows)])
        weights = _EARLIER_UPDATE_WEIGHT ** torch.arange(len(errors), device=errors.device)
        return (weights * errors).sum() / weights.sum()

    def before_update(step: int) -> None:
        torch.nn.utils.clip_grad_norm_(model.parameters(), _MAX_GRADIENT_NORM)
        warm_up = (step + 1) / (_WARM_UP_FRACTION * settings.steps)
        decay = (1 - step / settings.steps) ** 2
        adam.param_groups[0]["lr"] = settings.learning_rate * min(warm_up, decay)

    return train(
        model,
        adam,
        options,
        n_steps=settings.steps,
        checkpoint_interval=_CHECKPOINT_INTERVAL_STEPS,
        # Drawing a batch may run RAFT's encoder, so it does not happen in the background.
        load_example=lambda step: (step,),
        compute_loss=compute_loss,
        before_update=before_update,
    )


def predict_patches(
    model: RAFT, patches: Patches, updates: int, *, n_results: int
) -> list[Float[Tensor, "b 2 h w"]]:
    """Predict the flow of patches, with gradients through the last updates.

    Args:
        model: RAFT.
        patches: The patches, with their features.
        updates: Number of recurrent updates.
        n_results: The number of last updates whose flows are returned.

    Returns:
        Their flows in order, px.
    """
    pyramid = build_pyramid(patches.features, patches.next_features)
    encoded = model.context_encoder(as_images(patches.images))
    hidden_size = model.update_block.hidden_state_size
    hidden_state, context = encoded[:, :hidden_size].tanh(), encoded[:, hidden_size:].relu()
    grid = make_coords_grid(1, *context.shape[2:], context.device) + patches.corners
    flow, results = torch.zeros_like(grid), []
    for update in range(updates):
        is_result = update >= updates - n_results
        with torch.set_grad_enabled(is_result and torch.is_grad_enabled()):
            flow = flow.detach()
            correlation = look_up(pyramid, grid + flow, model.corr_block.radius)
            hidden_state, change = model.update_block(hidden_state, context, correlation, flow)
            flow = flow + change
        if is_result:
            mask = None if model.mask_predictor is None else model.mask_predictor(hidden_state)
            results.append(upsample_flow(flow, mask))
    return results
