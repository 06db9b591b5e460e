"""Estimate the optical flow of a video again, after the flow network was finetuned on that video.

This is the second of three steps that the paper's method repeats: finetune the network, estimate
the flow again, and refine the pose against that flow. See docs/explanations/paper.md.

After a finetuning in the fast mode, RAFT updates the earlier flow only on the person's limbs and
trunk. The training has taught it nothing about the background, where its changes are errors.
"""

from collections.abc import Iterator
from dataclasses import replace

import cv2
import numpy as np

from flowpose._utils.streams import LazyStream, Stream
from flowpose.arrays import Flows, Frames, Mask, Pixels
from flowpose.flow.estimate_flow import estimate_flow
from flowpose.flow.estimator import Encoded
from flowpose.flow.networks.network import Network
from flowpose.geometry.skeletons import FLOW_BONES, HIPS, SHOULDERS
from flowpose.geometry.vectors import is_finite, person_height
from flowpose.paper.cycles import continues_flow
from flowpose.settings import FinetuningSettings, FlowSettings
from flowpose.types.bad_frames import choose_starting_pose
from flowpose.types.flow import FlowResult
from flowpose.types.initial_estimate import InitialEstimate

# The margin around the bones, as a fraction of the person's height. That is about 8 cm, which
# covers a limb and the usual error of the estimate.
_MARGIN_HEIGHTS = 0.05
# RAFT computes one vector for 8 x 8 pixels, so it cannot draw a thinner limb.
_MIN_MARGIN_PX = 4
_PARTS = [*map(list, FLOW_BONES), [*HIPS, *SHOULDERS]]


def estimate_finetuned_flow(
    frames: Frames,
    earlier_flows: Flows | None,
    initial: InitialEstimate | None,
    network: Network,
    flow: FlowSettings,
    finetuning: FinetuningSettings,
    *,
    threads: int = 1,
) -> Iterator[FlowResult]:
    """Estimate the optical flow between consecutive frames with a finetuned network.

    There is a shortcut for RAFT, which applies if both `finetuning.mode` and `flow.inference` are
    "fast". RAFT then starts from `earlier_flows`, runs a few iterations, and updates the flow only
    near the person. Without the shortcut, the network estimates the whole flow from scratch.

    Args:
        frames: The T RGB frames of the sequence, each of shape (H, W, 3).
        earlier_flows: The T-1 flow fields from before the finetuning, each (H, W, 2), in pixels.
            Only the shortcut needs them.
        initial: The initial pose and 2D keypoints, which locate the person for the shortcut.
        network: The network with the finetuned weights.
        flow: The settings of the flow estimator.
        finetuning: The settings with which the network was finetuned.
        threads: The number of CPU threads to use if `flow.inference` is "fast".

    Returns:
        An iterator that computes the T-1 flow fields on demand, in pixels of the frames. The
        results have no forward-backward error maps.
    """
    if flow.inference == "exact":
        return map(FlowResult, network.estimate_exactly(frames))
    if finetuning.mode == "exact" or finetuning.batch_norm == "train":
        # The training has changed the encoders, so no encoded frame and no int8 network fits them.
        network = replace(network, cache=None)
    estimator = network.make_estimator(threads)
    if not continues_flow(flow, finetuning):
        return estimate_flow(frames, estimator, backward=False)
    assert earlier_flows is not None and initial is not None
    masks = mask_near_person(initial)

    def continue_pair(t: int, frame: Encoded, next_frame: Encoded) -> FlowResult:
        return FlowResult(estimator.continue_flow(frame, next_frame, earlier_flows[t], masks[t]))

    return estimator.map_pairs(continue_pair, frames)


def mask_near_person(initial: InitialEstimate) -> Stream[Mask]:
    """Compute a mask of the pixels on the person's limbs and trunk in each frame.

    A mask covers the bones and the trunk of the projected pose, with a margin of 5 % of the
    person's height.

    Args:
        initial: The initial estimate of one person in T frames.

    Returns:
        T boolean masks of shape (H, W), each drawn when it is accessed. The mask of a frame without
        any joints is all False.
    """
    joints = choose_starting_pose(initial.pose, initial.header.time).joints_2d
    margin_px = np.fmax(_MARGIN_HEIGHTS * person_height(joints), _MIN_MARGIN_PX)
    width, height = initial.header.crop.size

    def draw(points: Pixels) -> Mask:
        mask = np.zeros((height, width), np.uint8)
        for part in _PARTS:
            corners = points[part][is_finite(points[part])]
            if len(corners):
                # OpenCV's coordinates would overflow for a joint that is very far outside.
                hull = cv2.convexHull(np.rint(corners.clip(-(2**14), 2**14)).astype(np.int32))
                cv2.fillConvexPoly(mask, hull, 1)
                cv2.polylines(mask, [hull], isClosed=True, color=1, thickness=2 * round(margin_px))
        return mask > 0

    return LazyStream(lambda t: draw(joints[t]), range(len(joints)))
