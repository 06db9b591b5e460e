"""The energy (objective function) of the pose refinement of Arko et al. (2022), in PyTorch.

`PaperEnergy` is the energy of a 3D pose, and `PaperEnergy2D` is the variant for 2D keypoints alone
(docs/paper.md, sections 4, 5 and 12). The module `optimisation` minimises them. Image positions are
measured in pixels of the original video, so the weights of the terms mean the same however the
frames were cropped or scaled.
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
    """The energy that Arko et al. (2022) minimise over 3D poses and weak-perspective cameras.

    The energy is a weighted sum of six smooth L1 losses, divided by the number of frames:

    * `keypoints`: the projected joints should lie on the detected 2D keypoints.
    * `prior`: the 3D joints should stay near the initial estimate.
    * `temporal`: the 3D joints should move little from frame to frame.
    * `camera`: the camera parameters should change little from frame to frame.
    * `bones`: the bone lengths should change little from frame to frame.
    * `flow`: the projected joints should move as the optical flow does.

    As in the authors' code, the keypoint term is computed in float64 and the others in float32.

    Args:
        initial_joints: The initial estimate of the joints relative to the root in metres, shape (T,
            14, 3).
        crop: The square crop around the person in each frame, to which the camera parameters refer.
        keypoints: The detected 2D keypoints, in pixels of the cropped and scaled frames.
        flows: The T-1 flow fields, each (H, W, 2), in pixels of the cropped and scaled frames.
        pixels: Converts between pixels of the cropped and scaled frames and pixels of the original
            video.
        weights: The weights of the six terms.
        user_terms: Additional terms by name. Their residuals get the same smooth L1 loss.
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
        """Compute each weighted term of the pose energy, averaged over the frames.

        Args:
            joints: The 3D joints relative to the root in metres, shape (T, 14, 3).
            camera: The scale s and the shift (tx, ty) of each frame's weak-perspective camera,
                shape (T, 3).

        Returns:
            A differentiable float64 scalar for each term, by name. The energy is their sum.
        """
        return {
            name: self._weights[name] * _smooth_l1(residual) / len(joints)
            for name, residual in self.residuals(joints, camera).items()
        }

    def residuals(self, joints: JointsTensor, camera: CameraTensor) -> dict[str, Tensor]:
        """Compute the residuals of the pose energy: the differences that each term penalises.

        Args:
            joints: The 3D joints relative to the root in metres, shape (T, 14, 3).
            camera: The scale s and the shift (tx, ty) of each frame's weak-perspective camera,
                shape (T, 3).

        Returns:
            A dictionary from the name of each energy term to its unweighted residual, including any
            terms that the user has defined. The first axis is time, with T frames or T-1 changes
            between frames. The terms `keypoints` and `flow` are in pixels of the original video.
            The terms `prior`, `temporal` and `bones` are in metres.

        Raises:
            InputError: A joint is too far outside the image to look up the flow, or a user's term
                returns an invalid residual.
            ModelError: The code of a user's term has raised an exception.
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
        """Project 3D joints to pixels of the original video with weak-perspective cameras.

        This is a differentiable version of `WeakCamera.project`.
        """
        scale, shift = camera[:, None, :1], camera[:, None, 1:]
        normalized = scale * (joints[..., :2] + shift)
        in_crop = (normalized + 1) * 0.5 * CROP_SIZE
        return (in_crop + self._crop_center - self._crop_half_size) * self._crop_inverse_scale


class PaperEnergy2D:
    """The energy with which Arko et al. (2022) refine 2D joints when there is no 3D pose.

    They use it on the Sintel data set. It has two smooth L1 terms, both computed in float64. The
    `prior` term keeps the joints near their detections, and the `flow` term makes them move as the
    optical flow does. The flow term skips undetected joints, which are stored as (0, 0). It also
    skips joints beyond the right or lower border of the frame.

    Args:
        keypoints: The detected keypoints in pixels of the original video, shape (T, J, 2).
        has_person: Whether each frame has any detected keypoint, shape (T,). The flow term uses
            only frame pairs in which both frames have one.
        flows: The T-1 flow fields, each (H, W, 2), in pixels of the cropped and scaled frames.
        pixels: Converts between pixels of the cropped and scaled frames and pixels of the original
            video.
        weights: The weights of the terms. Only `prior` and `flow` are used.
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
        """Compute the weighted prior and flow terms of the 2D energy, averaged over the frames.

        Args:
            joints_2d: The joints in pixels of the original video, shape (T, J, 2).

        Returns:
            Differentiable scalars under the names "prior" and "flow". The energy is their sum.

        Raises:
            InputError: A joint is too far outside the image to look up the flow.
        """
        starts = joints_2d[:-1]
        in_frames = torch.from_numpy(self._pixels.to_frame(starts.detach().numpy()))
        has_flow = (in_frames < self._image_size).all(-1) & starts.any(-1) & self._pair_has_person
        # Undetected joints are at the video's pixel (0, 0), which may be so far outside a crop that
        # the sampler would refuse it. So they are sampled at the frame's corner instead.
        sample_points = starts.where(starts.any(-1, keepdim=True), self._corners)
        flow = _sample_flow(self._flow_sampler, self._pixels, sample_points)
        flow_residual = joints_2d.diff(dim=0) - flow
        prior_term = self._weights.prior * _smooth_l1(joints_2d - self._keypoints)
        flow_term = self._weights.flow * _smooth_l1(flow_residual[has_flow])
        return {"prior": prior_term / len(joints_2d), "flow": flow_term / len(joints_2d)}


def _compute_bone_lengths(joints: JointsTensor) -> Float[Tensor, "T 15"]:
    """Compute the lengths of the skeleton's 15 bones in each frame, in metres.

    The lengths are not quite exact, because PyTorch's `pairwise_distance` adds 1e-6 to each
    coordinate difference.
    """
    # The indices are no module constant: a tensor that was created during an import in inference
    # mode could not take part in a backward pass.
    starts, ends = torch.tensor(LENGTH_BONES).T
    return pairwise_distance(joints.index_select(1, starts), joints.index_select(1, ends))


def _sample_flow(
    sampler: FlowSampler, pixels: VideoPixels, points: Float[Tensor, "n J 2"]
) -> Float[Tensor, "n J 2"]:
    """Look up the optical flow at 2D points. Points and flow are in pixels of the original video.

    No gradient passes through the lookup, as in the code of Arko et al. (2022).
    """
    return torch.from_numpy(pixels.sample_motion(sampler, points.detach().numpy()))


def _smooth_l1(residual: Tensor) -> Scalar:
    """Sum the smooth L1 (Huber) loss over all elements of a residual, and return it as float64.

    An element r costs r² / 2 if |r| is below 1, and |r| - 1/2 otherwise.
    """
    return smooth_l1_loss(residual, torch.zeros_like(residual), reduction="sum").double()
