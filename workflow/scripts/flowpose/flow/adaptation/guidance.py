"""The pose proposes a flow, and the images decide (docs/method.md, "Adapting the flow").

crops.py explains the px of the video, the frames and the crops.
"""

from collections.abc import Callable, Iterator
from contextlib import closing
from dataclasses import replace
from functools import partial
from operator import call

import cv2
import numpy as np
from jaxtyping import Float

from flowpose._utils.streams import Stream, prefetch_map
from flowpose.arrays import Flow, Frames
from flowpose.flow.adaptation.crops import (
    TransformPair,
    compute_still_flow,
    convert_flow,
    convert_image,
)
from flowpose.flow.adaptation.fusion import BODY_REACH_M, Fusion, FusionNetwork
from flowpose.flow.adaptation.limbs import Body
from flowpose.flow.estimator import Encoded, Estimator
from flowpose.geometry.frames import CropTransform, TrackingCrop
from flowpose.types.flow import FlowResult
from flowpose.types.pose import Pose

# The new flow fades into the old one over this distance at the person.
_FADE_M = 0.05


class PoseGuide:
    """Guides a flow estimator on the zoomed crops of a person.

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
        self._crops, self._network = crops, FusionNetwork()
        self._flows, self._transform, self._crop_transform = flows, transform, crop_transform
        # The fusion needs the limbs at half the size of the crops.
        width, height = crop_transform.size
        self._halved = replace(crop_transform, size=(width // 2, height // 2))
        keypoints = pose.joints_2d if pose.fused_2d is None else pose.fused_2d
        pose = replace(
            pose,
            joints_2d=self._halved.to_frame(transform.to_video(pose.joints_2d)),
            fused_2d=self._halved.to_frame(transform.to_video(keypoints)),
        )
        self._body = Body(pose)

    def adapt(self, estimator: Estimator, use_pose_motion: bool = True) -> Iterator[FlowResult]:
        """Estimate the flow on the crops, fuse it with the pose's motion, and paste it back.

        Args:
            use_pose_motion: Without it, the pose only says where the person is. That is a control.

        Yields:
            The adapted flow of each pair, in px of the frames. Without a pose, it is the old one.
        """

        def estimate(t: int, crop: Encoded, next_crop: Encoded) -> Callable[[], FlowResult]:
            """Run the estimator, and return the step that finishes the pair."""
            fusion = self._start_fusion(t, bool(estimator.precision), use_pose_motion)
            if fusion is None:
                return partial(self._read_old_flow, t)
            estimated = estimator.estimate_forward(crop, next_crop, fusion.start)
            return partial(self._fuse_and_paste, t, fusion, estimated)

        def estimate_and_finish(t: int, crop: Encoded, next_crop: Encoded) -> FlowResult:
            return call(estimate(t, crop, next_crop))

        if estimator.device == "cpu":
            yield from estimator.map_pairs(estimate_and_finish, self._crops)
        else:
            # Other threads finish each pair, so that the GPU need not wait for that.
            with closing(estimator.map_pairs(estimate, self._crops)) as last_steps:
                yield from prefetch_map(call, last_steps, estimator.threads)

    def _read_old_flow(self, t: int) -> FlowResult:
        flow, fb_error = self._flows[t]
        return FlowResult(flow, np.zeros((1, 1), np.float32) if fb_error is None else fb_error)

    def _locate(self, t: int) -> tuple[TransformPair, TransformPair]:
        """Say where the two frames and the two crops of pair t are in the video."""
        frames, crops = self._transform, self._crop_transform
        return (frames.at(t), frames.at(t + 1)), (crops.at(t), crops.at(t + 1))

    def _start_fusion(self, t: int, is_network: bool, use_pose_motion: bool) -> Fusion | None:
        """Run the first round for pair t, unless its crop shows no limb."""
        limbs = self._body.render(t, self._halved.size[::-1])
        if not limbs.mask.any():
            return None
        frames, crops = self._locate(t)
        return Fusion(
            (self._crops[t], self._crops[t + 1]),
            limbs,
            convert_flow(self._flows[t].flow, frames, crops),
            compute_still_flow(crops),
            self._network,
            is_network=is_network,
            use_pose_motion=use_pose_motion,
        )

    def _fuse_and_paste(self, t: int, fusion: Fusion, estimated: Flow) -> FlowResult:
        """Run the other rounds, and put their result into the old flow of the frames."""
        flow = fusion.fuse(estimated)
        (old_flow, old_error), (frames, crops) = self._read_old_flow(t), self._locate(t)
        assert old_error is not None
        to_frame = partial(convert_image, source=self._halved.at(t), target=frames[0])
        weight = to_frame(
            _weigh_crop(fusion.distance_m, fusion.limbs.px_per_m), repeat_border=False
        )
        zoom = crops[0].scale[0] / frames[0].scale[0]
        error = to_frame(fusion.compute_fb_error(flow) / zoom)
        return FlowResult(
            _blend(old_flow, convert_flow(flow, crops, frames), cv2.merge([weight, weight])),
            _blend(old_error, error, weight),
        )


def _weigh_crop(distance_m: Float[np.ndarray, "H W"], px_per_m: float) -> Float[np.ndarray, "H W"]:
    """The weight of the new flow: 1 in the crop, and 0 at its edge unless the person is there."""
    from_edges_px = [np.minimum(np.arange(n), np.arange(n)[::-1]) for n in distance_m.shape]
    from_edge_m = np.minimum.outer(*from_edges_px) / px_per_m
    weight = np.maximum(from_edge_m, BODY_REACH_M + _FADE_M - distance_m) / _FADE_M
    return np.asarray(weight.clip(0, 1), np.float32)


def _blend(old: np.ndarray, new: np.ndarray, weight: np.ndarray) -> np.ndarray:
    """Mix two maps of the whole frame, at the resolution of the old one."""
    size = old.shape[1::-1]
    new, weight = (cv2.resize(item, size, interpolation=cv2.INTER_AREA) for item in (new, weight))
    return np.asarray(old + weight * (new - old))
