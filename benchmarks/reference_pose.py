"""Optimise a pose in the way of the authors' code, as the baseline of the speed benchmark.

Like that code, this module deliberately loops over the frames and the joints in Python.
"""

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
    """Minimise the paper's pose energy with Adam, frame by frame as the authors' code does.

    The function exists only to be timed, so it does not return the optimised joints.

    Args:
        initial: The initial 3D pose of T frames, with its weak-perspective camera.
        keypoints: The detected 2D joints in pixels, with their confidences.
        flow: The optical flow in pixels, shape (T-1, H, W, 2).
        steps: The number of optimiser steps.

    Returns:
        The loss before each step.
    """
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
    """Compute the paper's pose energy in a loop over the frames, and return its mean per frame.

    The terms keep the joints near the 2D keypoints and the initial pose, make them move with the
    optical flow, and penalise changes of the camera, the joints and the bone lengths between
    frames.
    """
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
    """Project the 3D joints of frame t to pixels, with its weak-perspective camera and crop."""
    normalized = camera[0] * (joints[:, :2] + camera[1:])
    start = torch.tensor(crop.start[t], dtype=torch.float32)
    return ((normalized + 1) * 0.5 * CROP_SIZE_PX + start - crop.size // 2) * (1 / crop.scale[t])


def _sample_flow(flow: np.ndarray, pixels: Tensor) -> np.ndarray:
    """Interpolate the flow bilinearly at each joint. Joints outside the image get a flow of 0."""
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
