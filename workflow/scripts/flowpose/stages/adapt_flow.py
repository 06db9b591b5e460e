"""The stage that improves the flow on the person, with the pose as a guide (docs/method.md)."""

from collections.abc import Iterator

from flowpose._utils.streams import Stream
from flowpose.arrays import Frames
from flowpose.flow.adaptation.guidance import PoseGuide
from flowpose.flow.estimator import Estimator
from flowpose.geometry.frames import FramesHeader, TrackingCrop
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
) -> Iterator[FlowResult]:
    """Estimate the flow again on zoomed crops, and fuse it with the motion of the refined pose.

    Nothing is trained on the video.

    Args:
        flows: The T-1 flows to improve, in px of the frames.
        header: Where the T frames are in the video.
        crop_header: Where the T crops of the person are in the video.
        estimator: The estimator for the crops. It need not be that of `flows`.
        use_pose_motion: Without it, the pose only says where the person is. That is a control.

    Yields:
        For each pair, the flow (H, W, 2) and its forward-backward error, in px of the frames.
    """
    assert isinstance(crop_header.crop, TrackingCrop)
    guide = PoseGuide(flows, pose, header.crop, crops, crop_header.crop)
    yield from (result.round() for result in guide.adapt(estimator, use_pose_motion))
