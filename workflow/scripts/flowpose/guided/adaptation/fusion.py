"""A small network chooses each pixel's flow among candidates, in a few rounds (docs/fusion.md).

image_fusion.py runs such rounds on the whole image, and person_fusion.py on the crop of a person.
The weights in fusion.onnx were trained on exactly these candidates and features. If you change
them, run `make train-fusion`.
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
# `run_round` lists them.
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
    """The trained network in OpenCV. Each thread has its own copy, because it has a state."""

    def __init__(self, weights: Path = WEIGHTS) -> None:
        # A copy for each size of the input would keep all their buffers, and take too much memory.
        self._network = cv2.dnn.readNetFromONNX(np.fromfile(weights, np.uint8))

    def __call__(self, candidates: Candidates, features: Features) -> Float[np.ndarray, "h w 2"]:
        """Compute a weighted mean of the candidates at each pixel and near it, px."""
        self._network.setInput(candidates[None], "candidates")
        self._network.setInput(features[None], "features")
        return cv2.merge(list(self._network.forward("flow")[0]))


class Proposals(NamedTuple):
    """What a person's pose proposes, or on the whole image, the things that move.

    Attributes:
        flows: Six candidates. The first is the initial flow, and the last two are the motion of the
            camera, and none.
        maps: How far each pixel is from the person, and how well it fits their colours.
        disagreement: A number that grows as they fit the initial flow less.
        box: Where the search for a better flow is worth its time; see `find_box`.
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
    """Collect the candidates and the features at the size of the images, and choose.

    Args:
        present: The flow to improve.
        estimates: Two further candidates, which come from the `source`.
        is_coarse: Whether a finer round follows.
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
