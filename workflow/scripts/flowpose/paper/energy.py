"""The energy (objective function) of the paper's pose refinement, in PyTorch.

`PaperEnergy` is the energy of a 3D pose, and `PaperEnergy2D` is the variant for 2D keypoints alone
(docs/reference/authors-code.md, sections 4, 5 and 12). The module `optimisation` minimises them.
Image positions are measured in pixels of the original video, so the weights of the terms mean the
same however the frames were cropped or scaled.
"""

from collections.abc import Mapping
from typing import Any

import numpy as np
import torch
from jaxtyping import Bool, Float
from torch import Tensor
from torch.nn.functional import pairwise_distance, smooth_l1_loss

from flowpose.arrays import Flows, Points2D, Weights
from flowpose.errors import check
from flowpose.geometry.skeletons import LENGTH_BONES, METRO_14
from flowpose.geometry.weak_perspective import CROP_SIZE, fit_weak_perspective
from flowpose.paper.sampling import FlowSampler, VideoPixels
from flowpose.paper.user_terms import POSE_TERM, load_terms
from flowpose.settings import PaperSettings, PaperWeights, TermSettings
from flowpose.types.bad_frames import choose_starting_pose
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.spans import find_usable_spans

JointsTensor = Float[Tensor, "n 14 3"]  # m
CameraTensor = Float[Tensor, "n 3"]  # scale s and shift (tx, ty) of a weak-perspective camera
Scalar = Float[Tensor, ""]

# Each finite difference over time shortens a residual by one frame. The highest order that is
# allowed is the third, the jerk, which has T - 3 values.
_MAX_DIFFERENCES = 3


class PaperEnergy:
    """The energy of the paper's pose refinement, as a function of 3D joints and cameras.

    `flowpose.losses.PaperEnergy` describes the terms, the arguments and the attributes. That
    subclass adds only the check of a user's flows.
    """

    def __init__(
        self,
        clip: InitialEstimate,
        flows: Flows,
        weights: PaperWeights | Mapping[str, float] | None = None,
        terms: Mapping[str, TermSettings | Mapping[str, Any]] | None = None,
    ) -> None:
        settings = PaperSettings.parse({"weights": weights or {}, "terms": terms or {}})
        self.user_terms = load_terms(settings.terms, POSE_TERM)
        self._weights = dict(settings.weights) | {
            name: term.weight for name, term in settings.terms.items()
        }

        self._flow_sampler = FlowSampler(flows, len(METRO_14))
        self._pixels = pixels = VideoPixels.from_header(clip.header)

        pose = choose_starting_pose(clip.pose, clip.header.time)
        self._usable = [
            find_usable_spans(pose, clip.header, 1 + n) for n in range(_MAX_DIFFERENCES + 1)
        ]
        camera = pose.paper.weak_camera
        if camera is None:
            camera = fit_weak_perspective(pose.joints_3d, pixels.to_video(pose.joints_2d))
        self.initial_joints = _to_tensor(pose.joints_3d)
        self.initial_camera, self.crop = _to_tensor(camera.parameters), camera.crop
        self._crop_center = _to_tensor(camera.crop.start)[:, None]
        self._crop_inverse_scale = _to_tensor(camera.crop.inverse_scale)

        points = pixels.to_video(clip.keypoints.joints_2d)
        is_known = np.isfinite(points).all(-1)
        self.confidence = _to_tensor(np.where(is_known, _choose_confidence(clip), 0))
        # As in the authors' code, the keypoint term is computed in float64.
        self._keypoints = _to_tensor(np.nan_to_num(points), torch.float64)

    def __call__(self, joints: Tensor, camera: Tensor, start: int = 0) -> dict[str, Scalar]:
        """Compute the weighted terms of the energy in a window of n consecutive frames.

        Args:
            joints: The 3D joints relative to the root in m, shape (n, 14, 3), on any device. They
                have the order and the axes of the clip's initial pose.
            camera: The weak-perspective camera (s, tx, ty) of each frame, shape (n, 3).
            start: The index of the window's first frame in the clip.

        Returns:
            A differentiable scalar for each term by name, on the device of `joints`. The energy is
            their sum. As in the authors' code, no gradient passes through the lookup of the flow.

        Raises:
            InputError: A shape is wrong, the window leaves the clip, a joint is too far outside the
                image to look up the flow, or a user's term returns an invalid residual.
            ModelError: The code of a user's term has raised an exception.
        """
        residuals = self.residuals(joints, camera, start)
        # The time goes into the number of operations, so all terms are weighted at once.
        sums = torch.stack([_smooth_l1(residual) for residual in residuals.values()])
        values = sums.new_tensor([self._weights[name] for name in residuals]) * sums / len(joints)
        # Not every device has float64.
        values = values.to(joints.device, torch.float64 if joints.is_cpu else torch.float32)
        terms = dict(zip(residuals, values.unbind(), strict=True))
        # A user's term with the weight 0 has no residual, as its function is not called.
        return terms | {name: values.new_zeros(()) for name in self._weights if name not in terms}

    def residuals(self, joints: Tensor, camera: Tensor, start: int = 0) -> dict[str, Tensor]:
        """Compute the differences that the terms penalise, for the arguments of `__call__`.

        Returns:
            The unweighted residual of each term by name, on the CPU. The first axis is time, with n
            frames or n-1 changes between frames. `keypoints` and `flow` are in pixels of the
            original video, and `prior`, `temporal` and `bones` are in metres.
        """
        self._check_window(joints, camera, start)
        window = slice(start, start + len(joints))
        # The tensors are tiny, and the flow is on the CPU. Autograd follows the copies back.
        dtype = torch.promote_types(joints.dtype, torch.float32)
        joints, camera = joints.cpu().to(dtype), camera.cpu().to(dtype)
        joints_2d = self._project(joints, camera, window)
        flow = _sample_flow(self._flow_sampler, self._pixels, joints_2d[:-1], start)
        keypoints, confidence = self._keypoints[window], self.confidence[window]
        residuals = {
            "keypoints": (confidence[..., None] > 0) * (joints_2d - keypoints),
            "prior": joints - self.initial_joints[window],
            "temporal": joints.diff(dim=0),
            "camera": camera.diff(dim=0),
            "bones": _compute_bone_lengths(joints).diff(dim=0),
            "flow": joints_2d.diff(dim=0) - flow,
        }
        for name, term in self.user_terms.items():
            arguments = {
                "joints_3d": joints,
                "joints_2d": joints_2d,
                "flow": flow,
                "keypoints": keypoints.to(dtype),
                "confidence": confidence,
                "initial_joints_3d": self.initial_joints[window],
            }
            residuals[name] = term.compute_residual(arguments).cpu()
            _check_time_axis(residuals[name], len(joints), term.where)
        return {name: self._drop_cuts(item, start, len(joints)) for name, item in residuals.items()}

    def _drop_cuts(self, residual: Tensor, start: int, n_frames: int) -> Tensor:
        """Set those rows of a window's residual to 0 that compare frames across a cut."""
        # Each finite difference over time takes one row away, and joins one more frame.
        is_usable = self._usable[n_frames - len(residual)][start : start + len(residual)]
        if is_usable.all():
            return residual
        return residual * torch.from_numpy(is_usable).reshape(-1, *[1] * (residual.ndim - 1))

    def _project(
        self, joints: JointsTensor, camera: CameraTensor, window: slice
    ) -> Float[Tensor, "n 14 2"]:
        """Project 3D joints to pixels of the original video with weak-perspective cameras.

        This is a differentiable version of `WeakCamera.project`.
        """
        scale, shift = camera[:, None, :1], camera[:, None, 1:]
        normalized = scale * (joints[..., :2] + shift)
        in_crop = (normalized + 1) * 0.5 * CROP_SIZE
        in_scaled_image = in_crop + self._crop_center[window] - self.crop.size // 2
        return in_scaled_image * self._crop_inverse_scale[window]

    def _check_window(self, joints: Tensor, camera: Tensor, start: int) -> None:
        """Raise an InputError unless the joints and the cameras are those of frames of the clip."""
        n, n_frames = len(joints), len(self.initial_joints)
        problem = f"expected the shape (n, 14, 3) for n frames, found {tuple(joints.shape)}"
        check(n and joints.shape[1:] == (len(METRO_14), 3), "joints", problem)
        problem = f"expected the shape ({n}, 3), found {tuple(camera.shape)}"
        check(camera.shape == (n, 3), "camera", problem)
        problem = f"the frames {start} to {start + n - 1} are not all among the clip's {n_frames}"
        check(0 <= start <= n_frames - n, "start", problem)


class PaperEnergy2D:
    """The energy with which the authors refine 2D joints when there is no 3D pose.

    They use it on the Sintel data set. It has two smooth L1 terms, both computed in float64. The
    `prior` term keeps the joints near their detections, and the `flow` term makes them move as the
    optical flow does. The flow term skips undetected joints, which are stored as (0, 0). It also
    skips joints beyond the right or lower border of the frame.

    Args:
        keypoints: The detected keypoints in pixels of the original video, shape (T, J, 2).
        has_person: Whether each frame has any detected keypoint, shape (T,). The flow term uses
            only frame pairs in which both frames have one.
        flows: The T-1 flow fields, each (H, W, 2), in pixels of the frames.
        pixels: Converts between pixels of the frames and pixels of the original video.
        weights: The weights of the terms. Only `prior` and `flow` are used.
        is_usable: The pairs of frames that have no cut between them, shape (T-1,).
    """

    def __init__(
        self,
        keypoints: Points2D,
        has_person: Bool[np.ndarray, "T"],
        flows: Flows,
        pixels: VideoPixels,
        weights: PaperWeights,
        is_usable: Bool[np.ndarray, "pairs"] | bool = True,
    ) -> None:
        self._keypoints = torch.tensor(keypoints, dtype=torch.float64)
        self._pair_has_person = torch.tensor(has_person[:-1] & has_person[1:] & is_usable)[:, None]
        self._flow_sampler = FlowSampler(flows, keypoints.shape[1])
        self._corners = torch.tensor(pixels.to_video(np.zeros_like(keypoints))[:-1])
        self._image_size = torch.tensor(self._flow_sampler.size)
        self._pixels, self._weights = pixels, weights

    def __call__(self, joints_2d: Float[Tensor, "T J 2"]) -> dict[str, Scalar]:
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


def _check_time_axis(residual: Tensor, n_frames: int, where: str) -> None:
    """Raise an InputError unless the first axis of a user's residual can be the time."""
    min_rows = max(0, n_frames - _MAX_DIFFERENCES)
    problem = (
        f"the residual has the shape {tuple(residual.shape)}, but its first axis must be the "
        f"time, with {min_rows} to {n_frames} rows for these {n_frames} frames"
    )
    remedy = "do not average over the frames; to leave out frames, fill their rows with zeros"
    check(residual.ndim and min_rows <= len(residual) <= n_frames, where, problem, remedy)


def _choose_confidence(clip: InitialEstimate) -> Weights:
    """Return the detector's confidences, with the keypoints that flowpose has discarded.

    The authors' code discards no keypoint. Only an interpolated pose is spared such keypoints,
    which would pull the pose back to the place of the impossible one.
    """
    keypoints, traits = clip.keypoints, clip.pose.traits
    if keypoints.raw_confidence is None:
        return keypoints.confidence
    interpolated = [] if traits.keeps_bad_frames else list(traits.bad_frames)
    confidence = keypoints.raw_confidence.copy()
    confidence[interpolated] = keypoints.confidence[interpolated]
    return confidence


def _to_tensor(array: np.ndarray, dtype: torch.dtype = torch.float32) -> Tensor:
    """Copy an array to a tensor on the CPU, whatever PyTorch's default device is."""
    return torch.tensor(array, dtype=dtype, device="cpu")


def _compute_bone_lengths(joints: JointsTensor) -> Float[Tensor, "n 15"]:
    """Compute the lengths of the skeleton's 15 bones in each frame, in metres.

    The lengths are not quite exact, because PyTorch's `pairwise_distance` adds 1e-6 to each
    coordinate difference.
    """
    # The indices are no module constant: a tensor that was created during an import in inference
    # mode could not take part in a backward pass.
    starts, ends = torch.tensor(LENGTH_BONES, device=joints.device).T
    return pairwise_distance(joints.index_select(1, starts), joints.index_select(1, ends))


def _sample_flow(
    sampler: FlowSampler, pixels: VideoPixels, points: Float[Tensor, "n J 2"], start: int = 0
) -> Float[Tensor, "n J 2"]:
    """Look up the optical flow at 2D points. Points and flow are in pixels of the original video.

    No gradient passes through the lookup, as in the authors' code.
    """
    return torch.from_numpy(pixels.sample_motion(sampler, points.detach().numpy(), start))


def _smooth_l1(residual: Tensor) -> Scalar:
    """Sum the smooth L1 (Huber) loss over all elements of a residual, and return it as float64.

    An element r costs r² / 2 if |r| is below 1, and |r| - 1/2 otherwise.
    """
    return smooth_l1_loss(residual, torch.zeros_like(residual), reduction="sum").double()
