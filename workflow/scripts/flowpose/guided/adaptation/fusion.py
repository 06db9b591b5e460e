"""Fuse candidate optical flows with a small network that weights them at each pixel.

One *round* of fusion collects 19 alternative estimates of the same flow (the candidates), measures
how well each matches the images, and lets the network return their weighted mean
(docs/explanations/fusion.md). `image_fusion` runs such rounds on the whole image, and
`person_fusion` on the crop of a person.

The weights in fusion.onnx were trained on exactly these candidates and features. If you change
either, retrain the network with `make train-fusion`.
"""

import threading
from collections.abc import Callable
from pathlib import Path
from typing import Literal, NamedTuple

import cv2
import numpy as np
from jaxtyping import Float

from flowpose.guided.adaptation.candidates import (
    WHOLE_IMAGE,
    refine_variationally,
    resize_flow,
    search_near,
)
from flowpose.guided.adaptation.features import (
    N_CUES,
    NEIGHBOURS,
    ImagePair,
    list_neighbours,
)

WEIGHTS = Path(__file__).with_suffix(".onnx")
# `run_round` assembles the candidates and the features.
N_CANDIDATES = 11 + len(NEIGHBOURS)
N_FEATURES = N_CUES * N_CANDIDATES + len(NEIGHBOURS) + 11

Candidates = Float[np.ndarray, "2 K h w"]  # x and y, px
Features = Float[np.ndarray, "C h w"]
SmallFlow = Float[np.ndarray, "_ _ 2"]  # at any level of the pyramid, in its own px
Chooser = Callable[[Candidates, Features], SmallFlow]
# What has produced the two estimates of a round: the motion of the pose, dense inverse search, a
# flow network, or the fusion of the whole image. The network has learned how far to trust each.
FlowOrigin = Literal["pose", "dis", "network", "image"]


class FusionNetwork(threading.local):
    """A small trained network that merges candidate optical flows into one flow, run by OpenCV.

    An OpenCV network cannot be used by two threads at once, so each thread loads its own copy.

    Args:
        weights: The network's ONNX file. The default is the trained network that comes with
            flowpose.
    """

    def __init__(self, weights: Path = WEIGHTS) -> None:
        # One copy serves all input sizes. A copy for each size would take too much memory.
        self._network = cv2.dnn.readNetFromONNX(np.fromfile(weights, np.uint8))

    def __call__(self, candidates: Candidates, features: Features) -> Float[np.ndarray, "h w 2"]:
        """Merge candidate flows into one flow, as a mean with weights that the network predicts.

        Args:
            candidates: The x and y components of K candidate flows in pixels, shape (2, K, h, w).
            features: The maps from which the network computes the weights, shape (C, h, w).

        Returns:
            The fused flow in pixels, shape (h, w, 2).
        """
        self._network.setInput(candidates[None], "candidates")
        self._network.setInput(features[None], "features")
        return cv2.merge(list(self._network.forward("flow")[0]))


class Proposals(NamedTuple):
    """Alternative optical flows and foreground cues, as input for the network that merges flows.

    The network computes a weighted mean of alternative ("candidate") optical flows at each pixel.
    If it runs on the crop of a person, the foreground is the person's limbs. If it runs on the
    whole image, the foreground is whatever moves differently from the background.

    Attributes:
        flows: Six candidate flows: the initial flow, three estimates of the foreground's motion,
            the flow that the camera's motion causes, and the flow that a static scene would have
            with a static camera.
        maps: Two feature maps: each pixel's distance from the foreground, and how well its colour
            fits the foreground.
        disagreement: A scalar cue for how much the initial flow may need correcting. On a person's
            crop, it measures how much the pose's motion differs from the initial flow. On the whole
            image, it measures the size of the moving regions.
        box: The region in which a better flow is searched for, as [[top, left], [bottom, right]] in
            fractions of the image.
    """

    flows: list[SmallFlow]
    maps: list[Float[np.ndarray, "_ _"]]
    disagreement: float
    box: Float[np.ndarray, "2 2"] = WHOLE_IMAGE


def run_round(
    images: ImagePair,
    present: SmallFlow,
    estimates: list[SmallFlow],
    source: FlowOrigin,
    is_coarse: bool,
    proposals: Proposals,
    choose: Chooser,
) -> SmallFlow:
    """Improve an optical flow by replacing it with a learned weighted mean of 19 candidate flows.

    A small network predicts the weights at each pixel. The candidates are the current flow, two
    locally refined versions of it, eight spatially shifted copies of it, the two `estimates`, and
    the six flows in `proposals`. One call is one "round"; callers run several rounds from coarse to
    fine resolution.

    Args:
        images: The two images, at the resolution of this round.
        present: The current flow, which is to be improved.
        estimates: Two candidate flows from another estimator, or from the person's pose.
        source: Where the `estimates` come from, such as "pose" or "network". The weights depend on
            it.
        is_coarse: Whether a round at a finer resolution will follow. The weights depend on it, too.
        proposals: Six more candidate flows, and feature maps that locate the foreground, such as a
            person.
        choose: The network that weights the candidates, usually a `FusionNetwork`.

    Returns:
        The improved flow in pixels of `images`, shape (h, w, 2).
    """
    searched = search_near(images.fine_grey, present, proposals.box)
    flows = [present, searched, *estimates, *proposals.flows]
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
    maps_and_numbers: list[np.ndarray | float] = [
        *images.describe_edges(),
        *(cv2.resize(values, images.shape[::-1]) for values in proposals.maps),
        proposals.disagreement,
        2 * cues[0].mean(),  # The present flow's mean error shows how noisy the images are.
        is_coarse,
        *(source == other for other in ("pose", "network", "image")),
    ]
    for channel, values in zip(context, maps_and_numbers, strict=True):
        channel[:] = values
    return choose(candidates, features)
