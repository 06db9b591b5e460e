"""The pose proposes a flow, and the images decide (docs/method.md, "Adapting the flow").

crops.py explains the px of the video, the frames and the crops.
"""

from collections.abc import Callable, Iterable
from typing import NamedTuple

import cv2
import numpy as np
from jaxtyping import Float

from flowpose._utils.loading import load_once
from flowpose.arrays import FbErrorMap, Flow, Frame
from flowpose.flow.estimator import Encoded, Estimator
from flowpose.geometry.crop_flow import TransformPair, affine_map, compute_still_flow, convert_flow
from flowpose.geometry.frames import warp_affine
from flowpose.geometry.warping import pixel_grid
from flowpose.guided.adaptation.edges import EDGE_WEIGHTS, sharpen_edges
from flowpose.guided.adaptation.fusion import FusionNetwork
from flowpose.guided.adaptation.image_fusion import fuse_image, preview_image
from flowpose.guided.adaptation.limbs import RenderedLimbs
from flowpose.guided.adaptation.person_fusion import BODY_REACH_M, PersonFusion
from flowpose.settings import FlowSettings
from flowpose.types.flow import FlowResult

# The new flow fades into the old one over this distance at the person.
_FADE_M = 0.05
# A real limb is about this much thicker than a drawn one, and hides whoever is behind it.
_LIMB_MARGIN_M = 0.04

_Map = Float[np.ndarray, "H W"]


class PersonView(NamedTuple):
    """A person's two crops, also as an estimator has encoded them, and their limbs."""

    images: tuple[Frame, Frame]
    crops: TransformPair
    encoded: tuple[Encoded, Encoded]
    limbs: RenderedLimbs


class FlowGuide:
    """The guided method for a pair of frames. Several threads can use it at the same time.

    Args:
        estimator: That of the crops.
        settings: Its keys `use_pose_motion` and `fusion` apply.
    """

    def __init__(self, estimator: Estimator, settings: FlowSettings) -> None:
        self._estimator, self._settings = estimator, settings
        self._network = load_once(FusionNetwork)
        self._edge_network = load_once(FusionNetwork, EDGE_WEIGHTS)

    def start(
        self,
        initial: Flow | tuple[Frame, Frame],
        frames: TransformPair,
        people: Iterable[PersonView],
        fb_error: FbErrorMap | None = None,
    ) -> Callable[[], FlowResult]:
        """Do the steps up to the estimator's. A GPU need not wait for the rest.

        Args:
            initial: A flow in px of the frames, which changes only around the people. Or the two
                RGB frames: then the fusion runs on these first, and their edges are sharpened last.
            frames: Where the frames are in the video.
            people: Those with a pose, from the back to the front.
            fb_error: If given, this forward-backward error is updated around the people, px.

        Returns:
            A function that finishes the flow, in px of the frames.
        """
        search = fuse_image if self._settings.fusion == "full" else preview_image
        old = search(initial, self._network) if isinstance(initial, tuple) else initial
        started = []
        visible = (person for person in people if person.limbs.mask.any())
        for images, crops, encoded, limbs in visible:
            fusion = PersonFusion(
                images,
                limbs,
                convert_flow(old, frames, crops),
                compute_still_flow(crops),
                self._network,
                is_network=bool(self._estimator.precision),
                use_pose_motion=self._settings.use_pose_motion,
            )
            estimated = self._estimator.estimate_forward(*encoded, fusion.start)
            started.append((crops, fusion, estimated))

        def finish() -> FlowResult:
            canvas = _Canvas(frames, old, fb_error)
            for crops, fusion, estimated in started:
                fused = fusion.fuse(estimated, coarse_rounds=int(self._settings.fusion == "full"))
                canvas.paste(crops, fusion, fused)
            if isinstance(initial, tuple):
                # This step knows no pose, and would erode thin limbs.
                sharp = sharpen_edges(initial, canvas.flow, self._edge_network)
                sharp[canvas.on_limbs] = canvas.flow[canvas.on_limbs]
                return FlowResult(sharp, canvas.fb_error)
            return FlowResult(canvas.flow, canvas.fb_error)

        return finish


class _Canvas:
    """The flow of the frames. Where crops overlap, each pixel gets that of the nearest person."""

    def __init__(self, frames: TransformPair, flow: Flow, fb_error: FbErrorMap | None) -> None:
        self._frames, self.flow, self.fb_error = frames, flow.copy(), fb_error
        self._nearest_m = np.full(flow.shape[:2], np.inf, np.float32)
        self.on_limbs = np.zeros(flow.shape[:2], bool)

    def paste(self, crops: TransformPair, fusion: PersonFusion, flow: Flow) -> None:
        """Put in the flow of a person's crops, which is in their px."""
        frames, grid = self._frames, pixel_grid(flow.shape[:2])
        starts = cv2.transform(grid, affine_map(crops[0], frames[0]))
        motion = cv2.transform(grid + flow, affine_map(crops[1], frames[1])) - starts
        # Only the part of the frame that the crop covers is computed.
        (x, y), (right, bottom) = np.rint([starts[0, 0], starts[-1, -1] + 1]).astype(int).clip(0)
        old, nearest_m = self.flow[y:bottom, x:right], self._nearest_m[y:bottom, x:right]
        if not old.size:
            return
        to_crop = affine_map(frames[0], crops[0]) @ [[1, 0, x], [0, 1, y], [0, 0, 1]]

        def to_frame(values: np.ndarray) -> np.ndarray:
            return warp_affine(cv2.resize(values, crops[0].size), to_crop, old.shape[1::-1])

        distance_m = to_frame(fusion.distance_m)
        self.on_limbs[y:bottom, x:right] |= distance_m == 0
        distance_m = np.maximum(distance_m - _LIMB_MARGIN_M, 0)
        weight = to_frame(_weigh_crop(fusion.distance_m, fusion.limbs.px_per_m))
        weight *= distance_m <= nearest_m
        np.copyto(nearest_m, distance_m, where=weight > 0.5)
        old += cv2.merge([weight, weight]) * (to_frame(motion) - old)
        if self.fb_error is not None:
            error = to_frame(fusion.compute_fb_error(flow)) * frames[0].scale[0] / crops[0].scale[0]
            weighted = np.zeros_like(self.flow)
            weighted[y:bottom, x:right] = np.dstack([weight, weight * error])
            cells = cv2.resize(weighted, self.fb_error.shape[::-1], interpolation=cv2.INTER_AREA)
            self.fb_error = (1 - cells[..., 0]).clip(0) * self.fb_error + cells[..., 1]


def _weigh_crop(distance_m: _Map, px_per_m: float) -> _Map:
    """The weight of the new flow: 1 in the crop, and 0 at its edge unless the person is there."""
    from_edges_px = [np.minimum(np.arange(n), np.arange(n)[::-1]) for n in distance_m.shape]
    from_edge_m = np.minimum.outer(*from_edges_px) / px_per_m
    weight = np.maximum(from_edge_m, BODY_REACH_M + _FADE_M - distance_m) / _FADE_M
    return np.asarray(weight.clip(0, 1), np.float32)
