"""The paper's energy of a pose, as a loss for PyTorch (docs/paper.md, 4, 5 and 12).

Positions are in px of the video, so its weights mean the same for any crop and size of the frames.
"""

from collections.abc import Mapping

import numpy as np
import torch
from jaxtyping import Bool, Float
from torch import Tensor
from torch.nn.functional import pairwise_distance, smooth_l1_loss

from flowpose.arrays import Flows, Joints3D, Points2D
from flowpose.geometry.skeletons import LENGTH_BONES, METRO_14
from flowpose.geometry.weak_perspective import CROP_SIZE, SquareCrop
from flowpose.paper.sampling import FlowSampler, VideoPixels
from flowpose.paper.user_terms import UserTerm
from flowpose.settings import PaperWeights
from flowpose.types.pose import Keypoints

JointsTensor = Float[Tensor, "T 14 3"]  # m
CameraTensor = Float[Tensor, "T 3"]  # scale s and shift (tx, ty) of a weak-perspective camera
Scalar = Float[Tensor, ""]


class PaperEnergy:
    """The energy of 3D joints with a weak-perspective camera.

    It is the weighted sum of six smooth L1 losses, divided by the number of frames. `residuals`
    defines them. As in the authors' code, the keypoint term is in float64 and the rest in float32.

    Args:
        initial_joints: The initial estimate of the joints, which is the prior, m.
        crop: The crops of the person that the cameras refer to.
        keypoints: The detections, px of the frames.
        flows: The T-1 flows, px of the frames.
        pixels: Converts between px of the frames and px of the video.
        weights: The weights of the six terms.
        user_terms: Further terms by their names. They get the same loss as the six others.
    """

    def __init__(
        self,
        initial_joints: Joints3D,
        crop: SquareCrop,
        keypoints: Keypoints,
        flows: Flows,
        pixels: VideoPixels,
        weights: PaperWeights,
        user_terms: Mapping[str, UserTerm] | None = None,
    ) -> None:
        self._initial_joints = torch.tensor(initial_joints, dtype=torch.float32)
        detections = np.nan_to_num(pixels.to_video(keypoints.joints_2d))
        self._keypoints = torch.tensor(detections, dtype=torch.float64)
        self._is_detected = torch.tensor(keypoints.weights(), dtype=torch.float64)[..., None]
        self._crop_center = torch.tensor(crop.start, dtype=torch.float32)[:, None]
        self._crop_half_size = crop.size // 2
        self._crop_inverse_scale = torch.tensor(crop.inverse_scale)
        self._flow_sampler = FlowSampler(flows, len(METRO_14))
        self._pixels, self._user_terms = pixels, user_terms or {}
        user_weights = {name: term.weight for name, term in self._user_terms.items()}
        self._weights = weights.model_dump() | user_weights

    def terms(self, joints: JointsTensor, camera: CameraTensor) -> dict[str, Scalar]:
        """Compute the weighted terms of the energy per frame, by their names."""
        return {
            name: self._weights[name] * _smooth_l1(residual) / len(joints)
            for name, residual in self.residuals(joints, camera).items()
        }

    def residuals(self, joints: JointsTensor, camera: CameraTensor) -> dict[str, Tensor]:
        """Compute what each term wants to be zero, for joints (m) and cameras (s, tx, ty).

        Returns:
            The residuals, by the names of `PaperWeights` and of the user's terms. They have a row
            for each frame, or for each pair of frames if they are differences over time.
        """
        joints_2d = self._project(joints, camera)
        joint_flow = _sample_flow(self._flow_sampler, self._pixels, joints_2d[:-1])
        residuals = {
            "keypoints": self._is_detected * (joints_2d - self._keypoints),
            "prior": joints - self._initial_joints,
            "temporal": joints.diff(dim=0),
            "camera": camera.diff(dim=0),
            "bones": _compute_bone_lengths(joints).diff(dim=0),
            "flow": joints_2d.diff(dim=0) - joint_flow,
        }
        for name, term in self._user_terms.items():
            residuals[name] = term.compute_residual(joints, joints_2d, joint_flow)
        return residuals

    def _project(self, joints: JointsTensor, camera: CameraTensor) -> Float[Tensor, "T 14 2"]:
        """Project joints to px of the video, like `Crop.project`, but with gradients."""
        scale, shift = camera[:, None, :1], camera[:, None, 1:]
        normalized = scale * (joints[..., :2] + shift)
        in_crop = (normalized + 1) * 0.5 * CROP_SIZE
        return (in_crop + self._crop_center - self._crop_half_size) * self._crop_inverse_scale


class PaperEnergy2D:
    """The energy of 2D joints without a 3D pose, which the authors used for Sintel.

    It has only the prior and the flow term, in float64. The flow term leaves out joints at (0, 0),
    which were not detected, and joints beyond the right or lower border.

    Args:
        keypoints: The detections, which are the prior, px of the video.
        has_person: The frames with any detection. The flow term needs both frames of a pair.
        flows: The T-1 flows, px of the frames.
        weights: The weights `prior` and `flow`.
    """

    def __init__(
        self,
        keypoints: Points2D,
        has_person: Bool[np.ndarray, "T"],
        flows: Flows,
        pixels: VideoPixels,
        weights: PaperWeights,
    ) -> None:
        self._keypoints = torch.tensor(keypoints, dtype=torch.float64)
        self._pair_has_person = torch.tensor(has_person[:-1] & has_person[1:])[:, None]
        self._flow_sampler = FlowSampler(flows, keypoints.shape[1])
        self._corners = torch.tensor(pixels.to_video(np.zeros_like(keypoints))[:-1])
        self._image_size = torch.tensor(self._flow_sampler.size)
        self._pixels, self._weights = pixels, weights

    def terms(self, joints_2d: Float[Tensor, "T J 2"]) -> dict[str, Scalar]:
        """Compute the weighted terms of the energy per frame, for joints in px."""
        starts = joints_2d[:-1]
        in_frames = torch.from_numpy(self._pixels.to_frame(starts.detach().numpy()))
        has_flow = (in_frames < self._image_size).all(-1) & starts.any(-1) & self._pair_has_person
        # The video's pixel (0, 0) may be so far outside a crop that the sampler would refuse it.
        known = starts.where(starts.any(-1, keepdim=True), self._corners)
        flow = _sample_flow(self._flow_sampler, self._pixels, known)
        flow_residual = joints_2d.diff(dim=0) - flow
        prior_term = self._weights.prior * _smooth_l1(joints_2d - self._keypoints)
        flow_term = self._weights.flow * _smooth_l1(flow_residual[has_flow])
        return {"prior": prior_term / len(joints_2d), "flow": flow_term / len(joints_2d)}


def _compute_bone_lengths(joints: JointsTensor) -> Float[Tensor, "T 15"]:
    """Compute the lengths of LENGTH_BONES, m. PyTorch adds 1e-6 to each component of a bone."""
    # As a constant of the module, it would break the gradient after an import in inference mode.
    starts, ends = torch.tensor(LENGTH_BONES).T
    return pairwise_distance(joints.index_select(1, starts), joints.index_select(1, ends))


def _sample_flow(
    sampler: FlowSampler, pixels: VideoPixels, points: Float[Tensor, "n J 2"]
) -> Float[Tensor, "n J 2"]:
    """Read the flow at points, px. As in the authors' code, it is a constant without gradient."""
    return torch.from_numpy(pixels.sample_motion(sampler, points.detach().numpy()))


def _smooth_l1(residual: Tensor) -> Scalar:
    """Sum r² / 2 over the residuals up to 1, and |r| - 1/2 over the larger ones."""
    return smooth_l1_loss(residual, torch.zeros_like(residual), reduction="sum").double()
