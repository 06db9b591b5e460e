"""The pose proposes a flow, and the images decide (docs/method.md, "Adapting the flow").

crops.py explains the px of the video, the frames and the crops.
"""

from collections.abc import Iterator
from contextlib import closing
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple

import cv2
import numpy as np
from jaxtyping import Float

from flowpose._utils.streams import Stream, prefetch_map
from flowpose.arrays import FbErrorMap, Flow, Frame, Frames, Mask
from flowpose.flow.adaptation.crops import TransformPair, convert_flow, convert_image
from flowpose.flow.adaptation.limbs import Body, RenderedLimbs
from flowpose.flow.dis import search_flow
from flowpose.flow.estimator import Encoded, Estimator
from flowpose.geometry.frames import CropTransform, TrackingCrop
from flowpose.geometry.warping import ErrorMap, forward_backward_error, photometric_error
from flowpose.types.flow import FlowResult
from flowpose.types.pose import Pose

# Lengths are in m at the person, so that they do not depend on the size of the images.
# The real body, with hair and clothes, reaches at most this far beyond the drawn limbs.
_BODY_REACH_M = 0.15
# The new flow replaces the old one up to this distance from the limbs, and then fades out.
_PASTE_DISTANCE_M = 0.18
_FADE_M = 0.05
# A flow with a larger forward-backward error is wrong, or its pixel becomes occluded.
_MAX_FB_ERROR_M = 0.015
# Photometric errors are compared in windows of this standard deviation: about the radius of a limb.
# Smaller windows match by chance.
_WINDOW_SIGMA_M = 0.045
# The pose's motion wins if its photometric error is below this fraction of the estimator's.
_MAX_ERROR_RATIO = 2 / 3

FrameFlow = Float[np.ndarray, "h w 2"]  # between frames; H and W are the size of the crops


class FusedFlow(NamedTuple):
    """The best flow between two crops."""

    flow: Flow  # px of the crops
    fb_error: ErrorMap  # of the estimator's flow, px of the crops


class PoseGuide:
    """Guides a flow estimator on the zoomed crops of a person. `guide[t]` is a `GuidedPair`.

    Args:
        flows: The T-1 flows to improve, in px of the frames. One without a forward-backward error
            counts as consistent everywhere.
        pose: The pose in px of the frames.
        transform: Where the frames are in the video.
        crops: The T zoomed crops.
        crop_transform: Where the crops are in the video.
    """

    def __init__(
        self,
        flows: Stream[FlowResult],
        pose: Pose,
        transform: CropTransform | TrackingCrop,
        crops: Frames,
        crop_transform: TrackingCrop,
    ) -> None:
        self._crops = crops
        self._flows, self._transform, self._crop_transform = flows, transform, crop_transform
        keypoints = pose.joints_2d if pose.fused_2d is None else pose.fused_2d
        pose = replace(
            pose,
            joints_2d=crop_transform.to_frame(transform.to_video(pose.joints_2d)),
            fused_2d=crop_transform.to_frame(transform.to_video(keypoints)),
        )
        self._body = Body(pose)

    def __getitem__(self, t: int) -> "GuidedPair":
        images = self._crops[t], self._crops[t + 1]
        flow, fb_error = self._flows[t]
        return GuidedPair(
            images,
            self._body.render(t, images[0].shape[:2]),
            (flow, np.zeros((1, 1), np.float32) if fb_error is None else fb_error),
            transforms=(self._transform.at(t), self._transform.at(t + 1)),
            crop_transforms=(self._crop_transform.at(t), self._crop_transform.at(t + 1)),
        )

    def adapt(self, estimator: Estimator, use_pose_motion: bool = True) -> Iterator[FlowResult]:
        """Estimate the flow on the crops from the motion of the pose, and fuse it with that motion.

        Args:
            use_pose_motion: Without it, the pose only says where the person is. That is a control.

        Yields:
            The adapted flow of each pair, in px of the frames.
        """

        def estimate(t: int, crop: Encoded, next_crop: Encoded) -> tuple[GuidedPair, Flow]:
            pair = self[t]
            start = pair.propose() if use_pose_motion else pair.convert_old_flow()
            return pair, estimator.estimate_forward(crop, next_crop, start)

        def fuse_and_paste(estimated: tuple[GuidedPair, Flow]) -> FlowResult:
            pair, forward = estimated
            # It only checks the forward flow. RAFT would take longer, and the result is no better.
            backward = search_flow(*pair.images[::-1], pair.invert(forward))
            return pair.paste_result(pair.fuse(forward, backward, use_pose_motion))

        with closing(estimator.map_pairs(estimate, self._crops)) as estimates:
            yield from prefetch_map(fuse_and_paste, estimates, estimator.threads)


class GuidedPair:
    """What the pose says about one pair of crops.

    An estimator starts from `propose`, its result goes through `fuse`, and `paste_result` puts that
    into the flow of the frames. Flows are in px of the crops, unless a method says otherwise.

    Args:
        old_flow: The flow to improve, and its forward-backward error, in px of the frames.
        transforms: Where the two frames are in the video.
        crop_transforms: Where the two crops are in the video.
    """

    def __init__(
        self,
        images: tuple[Frame, Frame],
        limbs: RenderedLimbs,
        old_flow: tuple[FrameFlow, FbErrorMap],
        *,
        transforms: TransformPair,
        crop_transforms: TransformPair,
    ) -> None:
        self.images, self._limbs, self._px_per_m = images, limbs, limbs.px_per_m
        self._old_flow, self._old_fb_error = old_flow
        self._transforms, self._crop_transforms = transforms, crop_transforms
        distance, self._nearest_limb = _find_nearest(limbs.mask)
        self._distance_m = distance / self._px_per_m

    def convert_old_flow(self) -> Flow:
        """Convert the flow that is to be improved to px of the crops."""
        return convert_flow(self._old_flow, self._transforms, self._crop_transforms)

    def propose(self) -> Flow:
        """Draw the motion of the pose over the old flow, as the start for an estimator, px.

        Limbs are drawn narrower than real ones. A pixel beside them also gets their motion if its
        old flow is more like that of the nearest limb than like that of the nearest background.
        """
        flow = self.convert_old_flow()
        is_body, is_background = self._limbs.mask.copy(), self._distance_m > _BODY_REACH_M
        if is_body.any() and is_background.any():
            beside = ~is_body & ~is_background
            _, nearest_background = _find_nearest(is_background)
            to_limb, to_background = (
                np.linalg.norm(flow[beside] - flow.reshape(-1, 2)[nearest[beside]], axis=-1)
                for nearest in (self._nearest_limb, nearest_background)
            )
            is_body[beside] = to_limb < to_background
        flow[is_body] = self._limbs.flow.reshape(-1, 2)[self._nearest_limb[is_body]]
        return flow

    def invert(self, flow: Flow) -> Flow:
        """Approximate the backward flow, as the start for an estimator, px.

        It is the negative forward flow, with the pixels of the person moved to where they arrive.
        """
        backward = -flow
        # Limbs are written last, because they cover what is beside them.
        for mask in (self._distance_m <= _BODY_REACH_M, self._limbs.mask):
            ends = np.rint(np.argwhere(mask) + flow[mask][:, ::-1]).astype(int)
            rows, columns = np.clip(ends, 0, np.array(mask.shape) - 1).T
            backward[rows, columns] = -flow[mask]
        # The median closes the gaps between the moved pixels.
        return cv2.merge([cv2.medianBlur(channel, 5) for channel in cv2.split(backward)])

    def fuse(self, forward: Flow, backward: Flow, use_pose_motion: bool = True) -> FusedFlow:
        """Refine an estimator's flow, and replace it by the pose's motion where it has failed.

        A pixel of a limb gets the pose's motion only if three things hold. The estimator's flow
        fails the forward-backward check. The pixel is not occluded in the next frame, which would
        explain that. And the pose's motion matches the images much better.

        Args:
            forward: The estimator's flow, px.
            backward: A flow from the second crop to the first, px.
            use_pose_motion: Without it, the flow is only refined.
        """
        limbs = self._limbs
        fb_error = forward_backward_error(forward, backward)
        consistent = fb_error / self._px_per_m < _MAX_FB_ERROR_M
        # Background that becomes occluded has no match, and would be pulled to a wrong one.
        has_match = consistent | limbs.mask
        flow = np.where(has_match[..., None], _refine_variationally(self.images, forward), forward)
        if not use_pose_motion:
            return FusedFlow(flow, fb_error)

        pose_flow = np.where(limbs.mask[..., None], limbs.flow, flow)
        error, pose_error = self._local_error(flow), self._local_error(pose_flow)
        visible = limbs.mask & ~limbs.occluded
        replaced = visible & ~consistent & (pose_error < _MAX_ERROR_RATIO * error)
        flow[replaced] = limbs.flow[replaced]
        return FusedFlow(flow, fb_error)

    def paste_result(self, fused: FusedFlow) -> FlowResult:
        """Put a fused flow into the old one, near the person. The result is in px of the frames."""
        zoom = self._crop_transforms[0].scale[0] / self._transforms[0].scale[0]
        return FlowResult(
            self.paste(fused.flow), self.paste_map(fused.fb_error / zoom, self._old_fb_error)
        )

    def paste(self, flow: Flow) -> FrameFlow:
        """Put a flow of the crops into the old flow, near the person. Return px of the frames."""
        new_flow = convert_flow(flow, self._crop_transforms, self._transforms)
        return self._old_flow + self._paste_weight[..., None] * (new_flow - self._old_flow)

    def paste_map(
        self, values: Float[np.ndarray, "H W"], old_values: Float[np.ndarray, "h w"]
    ) -> Float[np.ndarray, "h w"]:
        """Put values at the pixels of the first crop into those of the frame, near the person.

        Args:
            old_values: A map of the whole frame, at any resolution.
        """
        values = convert_image(values, self._crop_transforms[0], self._transforms[0])
        weight, values = (
            cv2.resize(image, old_values.shape[::-1], interpolation=cv2.INTER_AREA)
            for image in (self._paste_weight, values)
        )
        return old_values + weight * (values - old_values)

    @cached_property
    def _paste_weight(self) -> Float[np.ndarray, "h w"]:
        """For each pixel of the frame: 1 near the limbs, 0 far from them and outside the crop."""
        weight = np.clip(1 - (self._distance_m - _PASTE_DISTANCE_M) / _FADE_M, 0, 1)
        return convert_image(
            weight, self._crop_transforms[0], self._transforms[0], repeat_border=False
        )

    def _local_error(self, flow: Flow) -> ErrorMap:
        """The mean photometric error in a window around each pixel."""
        # Two box filters of this width have the standard deviation, and are faster than a Gaussian.
        width = round(6**0.5 * _WINDOW_SIGMA_M * self._px_per_m) | 1
        error = photometric_error(*self.images, flow)
        return cv2.blur(cv2.blur(error, (width, width)), (width, width))


def _refine_variationally(images: tuple[Frame, Frame], flow: Flow) -> Flow:
    """Fit a flow to the images within a pixel or so (Brox et al., ECCV 2004)."""
    image, next_image = (cv2.cvtColor(image, cv2.COLOR_RGB2GRAY) for image in images)
    return cv2.VariationalRefinement.create().calc(image, next_image, flow.copy())


def _find_nearest(mask: Mask) -> tuple[Float[np.ndarray, "H W"], np.ndarray]:
    """For every pixel, the distance to a mask, px, and the flat index of its nearest pixel."""
    if not mask.any():
        return np.full(mask.shape, np.inf, np.float32), np.zeros(mask.shape, np.intp)
    distance, labels = cv2.distanceTransformWithLabels(
        (~mask).astype(np.uint8), cv2.DIST_L2, 5, labelType=cv2.DIST_LABEL_PIXEL
    )
    # OpenCV numbers the pixels of the mask from 1, row by row.
    return distance, np.flatnonzero(mask)[np.asarray(labels, np.intp) - 1]
