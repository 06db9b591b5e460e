"""Improve the optical flow on the zoomed crop of one person, with their pose as a guide.

Several candidate flows are computed, and the motion of the pose's limbs is only one of them. A
small neural network chooses among the candidates at each pixel. So a wrong pose does little harm
where the images contradict it.
"""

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
    """Improves the optical flow on a person's crop in two consecutive frames, guided by the pose.

    A small neural network fuses several candidate flows by weighting them at each pixel. The
    candidates include `old_flow`, the motion of the nearest limb and the motion of the camera.

    The class is used in three steps:

    1. Create the object. This computes a preliminary flow, the attribute `start`.
    2. Run a flow estimator on the crops, with `start` as its initial flow.
    3. Pass the estimator's result to `fuse`, which returns the final flow.

    Args:
        images: The two RGB crops. Their sides must be multiples of 8 pixels, and at least 64.
        limbs: The mask and the motion of the person's limbs, rendered from the pose at half the
            size of the crops. The mask must not be empty.
        old_flow: The flow to improve, in pixels of the crops, shape (H, W, 2).
        still_flow: The flow that the movement of the crop alone causes, in pixels, shape (H, W, 2).
        choose: The network that weights the candidates, usually a `FusionNetwork`.
        is_network: True if the flow estimator of step 2 is a neural network, and False if it is
            DIS. A network's flow is trusted more.
        use_pose_motion: If False, the pose only locates the limbs, and their motion is taken from
            the old flow. This ablation measures the benefit of the pose's motion.

    Attributes:
        limbs: The argument `limbs`.
        start: The preliminary flow, in pixels of the crops, shape (H, W, 2).
        distance_m: Each pixel's distance from the limbs in metres, shape (H / 2, W / 2).

    Raises:
        InputError: The old flow has values that are not finite.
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
        """Compute the final flow on a person's crop, as a weighted mean of several candidate flows.

        The candidates are `estimated` and the flows that the constructor has prepared, such as the
        motion of the limbs and of the camera. A small neural network weights them at each pixel.

        Args:
            estimated: A flow estimator's result for the crops from two consecutive frames, in their
                pixels, shape (H, W, 2).
            coarse_rounds: The number of fusion passes at a quarter of the crops' resolution. One
                final pass at half resolution always follows. The coarse passes are skipped if the
                object was constructed with `is_network=True`.

        Returns:
            The fused flow in pixels of the crops, shape (H, W, 2).

        Raises:
            InputError: The estimator's flow has values that are not finite.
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
        """Compute the forward-backward consistency error of a flow between two crops of a person.

        The backward flow is obtained by inverting the given flow, and refining the result by a
        local search on the images. As the two flows are not independent, a small error does not
        prove that the flow is correct.

        Args:
            flow: The forward flow in pixels of the crops, shape (H, W, 2).

        Returns:
            The error in pixels of the crops, on a grid of half their size, shape (H / 2, W / 2).
        """
        forward = resize_flow(flow, self._half.shape)
        backward = self._search(self._half.grey[::-1], invert_flow(forward, self.limbs.mask))
        return 2 * forward_backward_error(forward, backward)

    def _add_fine_search(self, flow: Flow) -> list[SmallFlow]:
        """Refine an optical flow by a local search, and return the original and the result.

        The search runs on the person's crops at full resolution. Both flows are returned at half
        that resolution. They later serve as two of the alternatives that a small network merges
        into the final flow.
        """
        refined = self._search(self._half.fine_grey, flow)
        return [resize_flow(item, self._half.shape) for item in (flow, refined)]


def _check_finite(flow: Flow, key: str) -> None:
    """Raise an `InputError` if a flow field contains NaN or infinity.

    Later filtering would spread a single such value over the whole field. `key` is the config key
    that the error message points the user to, such as "flow".
    """
    problem = "the estimated flow has values that are not finite"
    check(np.isfinite(flow).all(), key, problem, "check the weights of the flow network")
