"""The stage that improves the flow on the person, with the pose as a guide (docs/method.md)."""

from collections.abc import Callable, Iterator
from contextlib import closing
from operator import call

import numpy as np

from flowpose._utils.streams import Stream, prefetch_map
from flowpose.arrays import Frames
from flowpose.flow.estimator import Encoded, Estimator
from flowpose.geometry.frames import FramesHeader, TrackingCrop
from flowpose.guided.adaptation.guidance import CroppedBody, FlowGuide, PersonView, View
from flowpose.types.flow import FlowResult
from flowpose.types.pose import Pose


def adapt_flow(
    flows: Stream[FlowResult],
    pose: Pose,
    header: FramesHeader,
    crops: Frames,
    crop_header: FramesHeader,
    estimator: Estimator,
    use_pose_motion: bool = True,
    frames: Frames | None = None,
) -> Iterator[FlowResult]:
    """Estimate the flow again on zoomed crops, and fuse it with the motion of the refined pose.

    Nothing is trained on the video.

    Args:
        flows: The T-1 flows to improve, in px of the frames. One without a forward-backward error
            counts as consistent everywhere.
        header: Where the T frames are in the video.
        crop_header: Where the T crops of the person are in the video.
        estimator: The estimator for the crops. It need not be that of `flows`.
        use_pose_motion: Without it, the pose only says where the person is. That is a control.
        frames: Give them if `flows` are those of dense inverse search. The fusion then replaces
            these in the whole frames, unless nobody was found.

    Yields:
        For each pair, the flow (H, W, 2) and its forward-backward error, in px of the frames.
    """
    assert isinstance(crop_header.crop, TrackingCrop)
    body = CroppedBody(pose, header.crop, crop_header.crop)
    guide = FlowGuide(estimator, use_pose_motion)
    whole = frames if pose.estimated.any() else None

    def start(t: int, crop: Encoded, next_crop: Encoded) -> Callable[[], FlowResult]:
        view = View((crops[t], crops[t + 1]), (body.crops.at(t), body.crops.at(t + 1)))
        flow, fb_error = flows[t]
        return guide.start(
            flow if whole is None else (whole[t], whole[t + 1]),
            (header.crop.at(t), header.crop.at(t + 1)),
            [PersonView(view, (crop, next_crop), body.render(t, body.shape))],
            np.zeros((1, 1), np.float32) if fb_error is None else fb_error,
        )

    if estimator.device == "cpu":
        yield from estimator.map_pairs(lambda *pair: call(start(*pair)).round(), crops)
    else:
        # Other threads finish each pair, so that the GPU need not wait for that.
        with closing(estimator.map_pairs(start, crops)) as last_steps:
            yield from prefetch_map(lambda finish: finish().round(), last_steps, estimator.threads)
