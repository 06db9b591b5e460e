"""The pose refinement as in the authors' code, frame by frame, for comparison."""

import numpy as np
import torch
from torch import Tensor, nn

from flowpose.geometry.skeletons import LENGTH_BONES
from flowpose.settings import PaperWeights
from flowpose.types.pose import Keypoints, Pose

CROP_SIZE_PX = 224


def refine_frame_by_frame(
    initial: Pose, keypoints: Keypoints, flow: np.ndarray, steps: int
) -> list[float]:
    """Refine a pose with Adam. Returns the loss before each step."""
    joints = torch.tensor(initial.joints_3d, requires_grad=True)
    camera = torch.tensor(initial.paper.weak_camera.parameters, requires_grad=True)
    adam = torch.optim.Adam([joints, camera], lr=1e-3)
    losses = []
    for _ in range(steps):
        adam.zero_grad()
        loss = _compute_energy(joints, camera, initial, keypoints, flow)
        loss.backward()
        adam.step()
        losses.append(loss.item())
    return losses


def _compute_energy(joints, camera, initial: Pose, keypoints: Keypoints, flow) -> Tensor:
    """The sum of all terms, as the mean over frames."""
    smooth_l1 = nn.SmoothL1Loss(reduction="sum")
    distance = nn.PairwiseDistance()
    weights = PaperWeights()
    is_detected = keypoints.weights()
    total = torch.zeros(())
    previous = None
    for t in range(len(joints)):
        pixels = _project(joints[t], camera[t], initial.paper.weak_camera.crop, t)
        lengths = torch.stack(
            [distance(joints[t, a][None], joints[t, b][None]) for a, b in LENGTH_BONES]
        )
        weight = torch.tensor(is_detected[t])[:, None]
        detections = torch.tensor(np.nan_to_num(keypoints.joints_2d[t]))
        total = total + weights.keypoints * smooth_l1(weight * detections, weight * pixels).float()
        total = total + weights.prior * smooth_l1(joints[t], torch.tensor(initial.joints_3d[t]))
        if previous is not None:
            previous_pixels, previous_lengths = previous
            joint_flow = torch.tensor(
                _sample_flow(flow[t - 1], previous_pixels), dtype=torch.float32
            )
            total = total + weights.camera * smooth_l1(camera[t], camera[t - 1])
            total = total + weights.temporal * smooth_l1(joints[t], joints[t - 1])
            total = total + weights.bones * smooth_l1(lengths, previous_lengths)
            total = total + weights.flow * smooth_l1(joint_flow, pixels - previous_pixels)
        previous = pixels, lengths
    return total / len(joints)


def _project(joints: Tensor, camera: Tensor, crop, t: int) -> Tensor:
    """Project the joints of frame t with its weak-perspective camera, px."""
    normalized = camera[0] * (joints[:, :2] + camera[1:])
    start = torch.tensor(crop.start[t], dtype=torch.float32)
    return ((normalized + 1) * 0.5 * CROP_SIZE_PX + start - crop.size // 2) * (1 / crop.scale[t])


def _sample_flow(flow: np.ndarray, pixels: Tensor) -> np.ndarray:
    """The flow at each joint, interpolated bilinearly; 0 for joints outside the image."""
    height, width = flow.shape[:2]
    joint_flow = np.zeros((len(pixels), 2))
    for joint in range(len(pixels)):
        x, y = pixels[joint, 0].item(), pixels[joint, 1].item()
        if not (0 <= x < width - 1 and 0 <= y < height - 1):
            continue
        column, row = int(x), int(y)
        right, down = x - column, y - row
        top = (1 - right) * flow[row, column] + right * flow[row, column + 1]
        bottom = (1 - right) * flow[row + 1, column] + right * flow[row + 1, column + 1]
        joint_flow[joint] = (1 - down) * top + down * bottom
    return joint_flow
