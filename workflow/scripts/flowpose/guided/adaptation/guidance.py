"""Improve the optical flow of one pair of frames, using the poses of the people in it.

On a zoomed crop of each person, several candidate flows are fused into one. One candidate is the
limb motion that the pose predicts. It is used only where it matches the images better than the
others (docs/explanations/method.md, "Adapting the flow"). The result is pasted into the flow of the
whole frame. `crops.py` explains the pixel coordinates involved.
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

# A crop's flow fades into the frame's flow over this distance, measured at the person's depth.
_FADE_M = 0.05
# A real limb is about this much thicker than a drawn one, and hides any person behind it.
_LIMB_MARGIN_M = 0.04

_Map = Float[np.ndarray, "H W"]


class PersonView(NamedTuple):
    """The inputs for re-estimating the optical flow around one person in one pair of frames.

    Attributes:
        images: The person's zoomed RGB crops in the two frames.
        crops: The coordinate transforms from the original video to each of the two crops.
        encoded: The two crops after the flow estimator's preprocessing, such as RAFT's feature
            maps.
        limbs: The person's limbs, rendered from the pose at half the resolution of the crops. This
            includes a mask of the limbs, and the optical flow that their motion would cause.
    """

    images: tuple[Frame, Frame]
    crops: TransformPair
    encoded: tuple[Encoded, Encoded]
    limbs: RenderedLimbs


class FlowGuide:
    """Improves the optical flow between two frames with the help of the people's poses.

    The flow is estimated again on a zoomed crop of each person. A small network then fuses this
    estimate with alternative ones, such as the limb motion that the pose predicts. Several threads
    can use one object at once.

    Args:
        estimator: The flow estimator that runs on the crops.
        settings: The flow settings. `use_pose_motion` says whether to use the predicted limb
            motion. `fusion` is "full" for the best quality, or "preview" for a faster result.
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
        """Start improving the optical flow around the people in one pair of frames.

        The work is split into two parts. This method runs the flow estimator on a zoomed crop of
        each person, possibly on a GPU. It returns a function that does the rest on the CPU: it
        fuses each crop's flow with alternatives such as the limb motion from the pose, and pastes
        the result into the flow of the whole frame. Meanwhile, the GPU is free for the next pair.

        Args:
            initial: Either the flow to improve, in pixels of the frames and of shape (H, W, 2), or
                the two RGB frames. Given the frames, the method first estimates their flow itself.
            frames: How each of the two frames was cropped and scaled from the original video.
            people: The people who have a pose in both frames, from the farthest to the nearest.
            fb_error: The forward-backward error of the initial flow in pixels, at any resolution.
                If given, it is updated around the people.

        Returns:
            A function without arguments that returns the improved flow in pixels of the frames, and
            its forward-backward error.

        Raises:
            InputError: The initial flow has values that are not finite around a person.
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
                # The sharpening ignores the pose and would erode thin limbs, so they are restored.
                sharp = sharpen_edges(initial, canvas.flow, self._edge_network)
                sharp[canvas.on_limbs] = canvas.flow[canvas.on_limbs]
                return FlowResult(sharp, canvas.fb_error)
            return FlowResult(canvas.flow, canvas.fb_error)

        return finish


class _Canvas:
    """The flow of a whole frame, into which the improved flows of people's crops are pasted.

    Where crops overlap, each pixel gets the flow from the person whose limbs are closest to it in
    the image. In a tie, the person who is pasted later wins.

    Attributes:
        flow: The flow so far, in pixels of the frame, shape (H, W, 2).
        fb_error: The forward-backward error of that flow in pixels, on a coarser grid, or None.
        on_limbs: The mask of the pixels that the drawn limbs of any person cover, shape (H, W).
    """

    def __init__(self, frames: TransformPair, flow: Flow, fb_error: FbErrorMap | None) -> None:
        self._frames, self.flow, self.fb_error = frames, flow.copy(), fb_error
        self._nearest_m = np.full(flow.shape[:2], np.inf, np.float32)
        self.on_limbs = np.zeros(flow.shape[:2], bool)

    def paste(self, crops: TransformPair, fusion: PersonFusion, flow: Flow) -> None:
        """Blend the flow of one person's crop into the flow of the whole frame.

        The new flow fades out toward the border of the crop. If the frame has a map of
        forward-backward errors, that map is updated with the same weights.

        Args:
            crops: The transforms from the original video to the person's crops in the two frames.
            fusion: The object that has computed `flow`. It provides each pixel's distance from the
                person's limbs, and the forward-backward error.
            flow: The flow from the first crop to the second, in pixels of the crops.
        """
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
    """Compute the alpha mask for blending the flow of a crop around a person into the full frame.

    The weight is 1 inside the crop, and fades to 0 at its border to avoid a visible seam. The fade
    is as wide as 5 cm on the person's body. Pixels that show the person keep the weight 1, even at
    the border.
    """
    from_edges_px = [np.minimum(np.arange(n), np.arange(n)[::-1]) for n in distance_m.shape]
    from_edge_m = np.minimum.outer(*from_edges_px) / px_per_m
    weight = np.maximum(from_edge_m, BODY_REACH_M + _FADE_M - distance_m) / _FADE_M
    return np.asarray(weight.clip(0, 1), np.float32)
