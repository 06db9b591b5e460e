"""A small network chooses each pixel's flow among candidates, in a few rounds (docs/fusion.md).

The weights in fusion.onnx were trained on exactly these candidates and features. If you change
them, run `make train-fusion`.
"""

import threading
from collections.abc import Callable
from enum import Enum, auto
from functools import partial
from pathlib import Path

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.arrays import Flow, Frame
from flowpose.errors import check
from flowpose.flow.adaptation.candidates import (
    find_box,
    find_nearest,
    fit_camera_motion,
    invert_flow,
    match_blocks,
    refine_variationally,
    resize_flow,
    search_near,
    take_pixels,
)
from flowpose.flow.adaptation.features import (
    N_CUES,
    NEIGHBOURS,
    ImagePair,
    classify_colours,
    list_neighbours,
    stretch_contrast,
)
from flowpose.flow.adaptation.limbs import RenderedLimbs
from flowpose.geometry.warping import forward_backward_error

WEIGHTS = Path(__file__).with_suffix(".onnx")
# `Fusion._run_round` lists them.
N_CANDIDATES = 11 + len(NEIGHBOURS)
N_FEATURES = N_CUES * N_CANDIDATES + len(NEIGHBOURS) + 10
# The real body, with hair and clothes, reaches at most this far beyond the drawn limbs.
BODY_REACH_M = 0.15

Candidates = Float[np.ndarray, "2 K h w"]  # x and y, px
Features = Float[np.ndarray, "C h w"]
SmallFlow = Float[np.ndarray, "_ _ 2"]  # at any level of the pyramid, in its own px
Chooser = Callable[[Candidates, Features], SmallFlow]


class FusionNetwork(threading.local):
    """The trained network in OpenCV. Each thread has its own copies, because they have a state."""

    def __init__(self, weights: Path = WEIGHTS) -> None:
        self._model = np.fromfile(weights, np.uint8)
        # One for each size. Otherwise, OpenCV would allocate its buffers again in every round.
        self._networks: dict[tuple[int, ...], cv2.dnn.Net] = {}

    def __call__(self, candidates: Candidates, features: Features) -> Float[np.ndarray, "h w 2"]:
        """Compute a weighted mean of the candidates at each pixel and near it, px."""
        if features.shape not in self._networks:
            self._networks[features.shape] = cv2.dnn.readNetFromONNX(self._model)
        network = self._networks[features.shape]
        network.setInput(candidates[None], "candidates")
        network.setInput(features[None], "features")
        return cv2.merge(list(network.forward("flow")[0]))


class _Source(Enum):
    """Where the estimate of a round comes from. The network has learned how far to trust each."""

    POSE = auto()
    DIS = auto()
    NETWORK = auto()


class Fusion:
    """The fusion of one pair of crops.

    Give `start` to an estimator as its initial flow, and then give its result to `fuse`.
    The last round works at half the size of the crops, and the earlier ones at a quarter.

    Args:
        images: The two crops, RGB. Their sides are multiples of 8 px, and at least 64 px.
        limbs: Drawn at half the size of the crops. Their mask must not be empty.
        old_flow: The flow to improve, in px of the crops.
        still_flow: The flow between the crops if nothing moves in the video, px.
        choose: A `FusionNetwork`, or a network that is being trained.
        is_network: Whether the estimator is a flow network, and not dense inverse search. Its flows
            are better, so each round starts from one of them, and there is no block matching.
        use_pose_motion: Without it, the limbs move with the old flow. That is a control.

    Attributes:
        start: The result of the first round, in px of the crops.
        distance_m: Each pixel's distance from the limbs, at half the size of the crops.

    Raises:
        InputError: The old flow, or later the estimator's, is not finite.
    """

    def __init__(
        self,
        images: tuple[Frame, Frame],
        limbs: RenderedLimbs,
        old_flow: Flow,
        still_flow: Flow,
        choose: Chooser,
        *,
        is_network: bool,
        use_pose_motion: bool = True,
    ) -> None:
        _check_finite(old_flow, "flow")
        self._choose, self.limbs, self._is_network = choose, limbs, is_network
        self._half = half = ImagePair(stretch_contrast(images))
        self._quarter = quarter = ImagePair(half.colour)
        distance_px, nearest_limb = find_nearest(limbs.mask)
        self.distance_m = distance_px / limbs.px_per_m
        background = self.distance_m > BODY_REACH_M
        self._search = partial(search_near, box=find_box(~background))

        old = resize_flow(old_flow, half.shape)
        pose_flow = take_pixels(limbs.flow if use_pose_motion else old, nearest_limb)
        near_pose = self._search(half.grey, pose_flow)
        self._fixed_candidates = [
            old,
            pose_flow,
            near_pose,
            self._search(half.grey, old if is_network else match_blocks(quarter, pose_flow)),
            fit_camera_motion(half.grey[0], old, background),
            resize_flow(still_flow, half.shape),
        ]
        self._maps_of_person = [
            np.sqrt(10 * self.distance_m.clip(0, 0.4)),
            2 * classify_colours(half.colour[0], limbs.mask, background),
        ]
        self._pose_error = np.log1p(np.median(np.abs(pose_flow - old)[limbs.mask]))
        # The estimator has not run yet, so the old flow or the pose takes its place.
        if is_network:
            estimates, source = self._add_fine_search(old_flow), _Source.NETWORK
        else:
            estimates, source = [pose_flow, near_pose], _Source.POSE
        self._first_result = self._run_round(quarter, old, estimates, source)
        self.start = resize_flow(self._first_result, old_flow.shape[:2])

    def fuse(self, estimated: Flow) -> Flow:
        """Choose again, with the estimator's flow as a candidate. Flows are in px of the crops."""
        _check_finite(estimated, "crop_flow")
        estimates = self._add_fine_search(estimated)
        if self._is_network:
            flow = self._run_round(self._half, estimated, estimates, _Source.NETWORK)
        else:
            flow = self._run_round(self._quarter, self._first_result, estimates, _Source.DIS)
            flow = self._run_round(self._half, flow, estimates, _Source.DIS)
        return resize_flow(flow, estimated.shape[:2])

    def compute_fb_error(self, flow: Flow) -> Float[np.ndarray, "h w"]:
        """Compute a flow's forward-backward error in px of the crops, at half of their size."""
        forward = resize_flow(flow, self._half.shape)
        backward = self._search(self._half.grey[::-1], invert_flow(forward, self.limbs.mask))
        return 2 * forward_backward_error(forward, backward)

    def _add_fine_search(self, flow: Flow) -> list[SmallFlow]:
        """List a flow before and after a search at the full size of the crops."""
        refined = self._search(self._half.fine_grey, flow)
        return [resize_flow(item, self._half.shape) for item in (flow, refined)]

    def _run_round(
        self, images: ImagePair, present: SmallFlow, estimates: list[SmallFlow], source: _Source
    ) -> SmallFlow:
        """Collect the candidates and the features at the size of the images, and choose."""
        searched = self._search(images.fine_grey, present)
        flows = [present, searched, *estimates, *self._fixed_candidates]
        flows = [resize_flow(flow, images.shape) for flow in flows]
        present = flows[0]
        flows += [refine_variationally(images.grey, present), *list_neighbours(present)]

        # These arrays are large, so they are filled in place.
        candidates = np.empty((2, N_CANDIDATES, *images.shape), np.float32)
        features = np.empty((N_FEATURES, *images.shape), np.float32)
        cues, context = np.split(features, [N_CUES * N_CANDIDATES])
        for k, flow in zip(range(N_CANDIDATES), flows, strict=True):
            cv2.split(flow, list(candidates[:, k]))
            images.describe_candidate(flow, present, out=cues[k::N_CANDIDATES])
        maps_and_numbers = [
            *images.describe_edges(),
            *(cv2.resize(values, images.shape[::-1]) for values in self._maps_of_person),
            self._pose_error,
            2 * cues[0].mean(),  # The present flow's mean error shows how noisy the images are.
            images is self._quarter,
            source is _Source.POSE,
            source is _Source.NETWORK,
        ]
        for channel, values in zip(context, maps_and_numbers, strict=True):
            channel[:] = values
        return self._choose(candidates, features)


def _check_finite(flow: Flow, part: str) -> None:
    """The rounds would spread a single bad value over the whole crop."""
    check(np.isfinite(flow).all(), part, "it has values that are not finite", "check its weights")
