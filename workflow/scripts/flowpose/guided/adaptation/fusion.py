"""Fuse candidate optical flows with a small network that weights them at each pixel.

One *round* of fusion collects 19 alternative estimates of the same flow (the candidates), measures
how well each matches the images, and lets the network return their weighted mean (docs/fusion.md).
`image_fusion` runs such rounds on the whole image, and `person_fusion` on the crop of a person.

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
        weights: The ONNX file of the network. The default is the main fusion network. The network
            that sharpens motion boundaries is loaded with this class, too.
    """

    def __init__(self, weights: Path = WEIGHTS) -> None:
        # One copy serves all input sizes. A copy for each size would take too much memory.
        self._network = cv2.dnn.readNetFromONNX(np.fromfile(weights, np.uint8))

    def __call__(self, candidates: Candidates, features: Features) -> Float[np.ndarray, "h w 2"]:
        """Merge candidate flows into one flow, as a weighted mean at each pixel and near it.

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
    """Inputs about an image's foreground for the network that merges several flows into one.

    The network computes a weighted mean of alternative ("candidate") optical flows at each pixel.
    If it runs on the crop of a person, the foreground is the person's limbs. If it runs on the
    whole image, the foreground is whatever moves differently from the background.

    Attributes:
        flows: Six candidate flows: the initial flow, three guesses for the foreground's motion, the
            flow that the camera causes, and the flow of a static scene.
        maps: Two feature maps: each pixel's distance from the foreground, and how well its colour
            fits the foreground.
        disagreement: One number for the whole image or crop. For a person, it grows with the
            difference between the pose's motion and the initial flow. For the whole image, it grows
            with the size of the moving regions.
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
    """Improve an optical flow by one round of fusion: a learned weighted mean of 19 alternatives.

    A small network weights these "candidate" flows at each pixel. They are the current flow, two
    local refinements of it, its values at eight neighbouring pixels, the two `estimates`, and the
    six flows in `proposals`. All are resized to the resolution of the images.

    Args:
        images: The two images, at the resolution at which this round works.
        present: The current flow, which is to be improved.
        estimates: Two further candidate flows.
        source: What has produced the `estimates`, such as "pose" or "network". This is an input of
            the network.
        is_coarse: Whether a round at a finer resolution will follow. This is an input, too.
        proposals: Six candidate flows and some feature maps that describe the person or the moving
            foreground.
        choose: The network that weights the candidates: a `FusionNetwork`, or one in training.

    Returns:
        The fused flow in pixels of `images`, shape (h, w, 2).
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
    maps_and_numbers = [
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
