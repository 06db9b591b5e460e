"""The fusion on the zoomed crops of a person, whose pose proposes how the limbs move."""

from functools import partial

import numpy as np
from jaxtyping import Float

from flowpose.arrays import Flow, Frame
from flowpose.errors import check
from flowpose.geometry.warping import forward_backward_error
from flowpose.guided.adaptation.candidates import (
    find_box,
    find_nearest,
    fit_camera_motion,
    invert_flow,
    match_blocks,
    resize_flow,
    search_near,
    take_pixels,
)
from flowpose.guided.adaptation.features import (
    ImagePair,
    classify_colours,
    stretch_contrast,
)
from flowpose.guided.adaptation.fusion import Chooser, FlowOrigin, Proposals, SmallFlow, run_round
from flowpose.guided.adaptation.limbs import RenderedLimbs

# The real body, with hair and clothes, reaches at most this far beyond the drawn limbs.
BODY_REACH_M = 0.15


class PersonFusion:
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
        self.limbs, self._is_network = limbs, is_network
        self._half = half = ImagePair(stretch_contrast(images))
        self._quarter = quarter = ImagePair(half.colour)
        distance_px, nearest_limb = find_nearest(limbs.mask)
        self.distance_m = distance_px / limbs.px_per_m
        background = self.distance_m > BODY_REACH_M
        box = find_box(~background)
        self._search = partial(search_near, box=box)

        old, still = resize_flow(old_flow, half.shape), resize_flow(still_flow, half.shape)
        pose_flow = take_pixels(limbs.flow if use_pose_motion else old, nearest_limb)
        near_pose = self._search(half.grey, pose_flow)
        flows = [
            old,
            pose_flow,
            near_pose,
            self._search(half.grey, old if is_network else match_blocks(quarter, pose_flow)),
            fit_camera_motion(half.grey[0], old, background, still),
            still,
        ]
        maps = [
            np.sqrt(10 * self.distance_m.clip(0, 0.4)),
            2 * classify_colours(half.colour[0], limbs.mask, background),
        ]
        disagreement = np.log1p(np.median(np.abs(pose_flow - old)[limbs.mask]))
        proposals = Proposals(flows, maps, float(disagreement), box)
        self._run_round = partial(run_round, proposals=proposals, choose=choose)
        # The estimator has not run yet, so the old flow or the pose takes its place.
        estimates = self._add_fine_search(old_flow) if is_network else [pose_flow, near_pose]
        source: FlowOrigin = "network" if is_network else "pose"
        self._first_result = self._run_round(quarter, old, estimates, source, is_coarse=True)
        self.start = resize_flow(self._first_result, old_flow.shape[:2])

    def fuse(self, estimated: Flow, *, coarse_rounds: int = 1) -> Flow:
        """Choose again, with the estimator's flow as a candidate. Flows are in px of the crops.

        Args:
            coarse_rounds: How many rounds run at a quarter of the size before the last round.
        """
        _check_finite(estimated, "crop_flow")
        estimates = self._add_fine_search(estimated)
        if self._is_network:
            flow = self._run_round(self._half, estimated, estimates, "network", is_coarse=False)
        else:
            flow = self._first_result
            for _ in range(coarse_rounds):
                flow = self._run_round(self._quarter, flow, estimates, "dis", is_coarse=True)
            flow = self._run_round(self._half, flow, estimates, "dis", is_coarse=False)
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


def _check_finite(flow: Flow, key: str) -> None:
    """The rounds would spread a single bad value over the whole crop."""
    check(np.isfinite(flow).all(), key, "it has values that are not finite", "check its weights")
