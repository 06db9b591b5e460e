"""PyTorch losses for training your own networks. Importing this module needs PyTorch."""

from collections.abc import Mapping
from typing import Any

from numpy.typing import ArrayLike

from flowpose._utils.extras import require
from flowpose.api.clip import Clip
from flowpose.api.flows import parse_fields
from flowpose.api.video_pixels import crop_clip
from flowpose.settings import PaperWeights, TermSettings

require("torch", "torch", "flowpose.losses")
from flowpose.paper import energy  # noqa: E402

__all__ = ["PaperEnergy"]


class PaperEnergy(energy.PaperEnergy):
    """The energy of the paper's pose refinement, as a PyTorch loss on 3D joints and cameras.

    `steps.refine_pose_paper` minimises this energy over the joints themselves. To train a pose
    network, pass the network's output instead (docs/tutorials/train-pose.md). Each term is a
    weighted smooth L1 loss, divided by the number of frames (Arko et al. 2022;
    docs/explanations/paper.md, step 4).

    Args:
        clip: The T frames of one person, with the initial pose and the keypoints.
        flows: The dense flow, in any form that `evaluate` takes.
        weights: The weights that differ from the authors', such as `{"flow": 0.1}`.
        terms: Further terms by name, such as `{"mine": {"function": f, "weight": 1}}`
            (docs/tutorials/extend.md).

    Attributes:
        initial_joints: The clip's initial pose in m, shape (T, 14, 3).
        initial_camera: The weak-perspective camera (s, tx, ty) of each frame, shape (T, 3). It is
            METRO's own if the pose is METRO's, and is otherwise fitted to the initial pose.
        crop: The square of the video to which the camera of each frame refers.
        confidence: The confidence of each keypoint, shape (T, 14). The term `keypoints` counts all
            keypoints with a confidence above 0 alike.

    Raises:
        InputError: The flows do not fit the clip, or a weight or a term is not valid.

    Examples:
        >>> from flowpose.losses import PaperEnergy
        >>> energy = PaperEnergy(clip, flows, weights={"flow": 0.1})
        >>> joints = energy.initial_joints[1:4].clone().requires_grad_()
        >>> terms = energy(joints, energy.initial_camera[1:4], start=1)
        >>> sum(terms.values()).backward()
        >>> list(terms), joints.grad.shape
        (['keypoints', 'prior', 'temporal', 'camera', 'bones', 'flow'], torch.Size([3, 14, 3]))
    """

    def __init__(
        self,
        clip: Clip,
        flows: ArrayLike,
        weights: PaperWeights | Mapping[str, float] | None = None,
        terms: Mapping[str, TermSettings | Mapping[str, Any]] | None = None,
    ) -> None:
        clip = crop_clip(clip)
        super().__init__(clip, parse_fields(clip, flows), weights, terms)
