"""Compute crops that follow a person through a video, to re-estimate their flow at a higher zoom.

Three kinds of images are involved, each with its own pixel coordinates:

* The *video* is the original.
* The *frames* are the video's images after cropping and scaling. Flows and poses use their pixels.
* The *crops* are also cut from the original video, but closely around one person.

Frames and crops are both described by a `CropTransform` or a `TrackingCrop`. So for a crop, the
method `to_frame` converts pixels of the video to pixels of that crop.
"""

import numpy as np
from scipy.ndimage import median_filter

from flowpose.geometry.frames import CropTransform, FramesHeader, TrackingCrop
from flowpose.geometry.interpolation import fill_gaps
from flowpose.types.pose import Pose

# The margin around the joints, for hands, feet and hair, and as context for the estimator.
_MARGIN_M = 0.3
# The crop contains the joints with this margin in this fraction of the frames.
_COVERED_FRACTION = 0.95
# The person's scale is the median over this time, so that the zoom does not flicker.
_SCALE_WINDOW_S = 1.0
# The default area of a crop. If whole images are smaller than 480p, it shrinks with them.
_MAX_DEFAULT_AREA_PX, _AREA_OF_480P_PX = 110_000, 640 * 480
# A larger zoom would show nothing new.
_MAX_ZOOM = 3.0
# The sides of a crop are multiples of this, so that RAFT needs no padding.
_SIDE_STEP_PX = 8
# The fusion works at a quarter of the size, and needs some pixels there.
_MIN_SIDE_PX = 64


def follow_person(pose: Pose, header: FramesHeader, area_px: int | None = None) -> TrackingCrop:
    """Place a crop around a person in each frame, and choose a common size for the crops.

    Each crop is centred on the joints. It covers a constant size in metres, so its box in the video
    grows as the person comes nearer. All crops are then resized to one size in pixels, which is
    large enough that the person never has a lower resolution than in the processed frames.

    Args:
        pose: The person's pose, with 2D joints in pixels of the processed (cropped and scaled)
            frames. At least one frame must have an estimate.
        header: The frame numbers, timestamps and crop of the T processed frames.
        area_px: The approximate pixel count (width x height) of a resized crop. None chooses it
            from the size of the processed frames, up to 110,000.

    Returns:
        The box of each frame in pixels of the original video, and the common size of the resized
        crops. A box that is larger than the video's image is clipped to it, which may stretch the
        person a little.
    """
    video_size = np.array(header.video.size)
    joints = np.clip(header.crop.to_video(pose.joints_2d), 0, video_size)
    low, high = np.nanmin(joints, axis=1), np.nanmax(joints, axis=1)
    frame_scale = header.scales
    px_per_m = fill_gaps((pose.px_per_m[:, None] / frame_scale)[:, None], header.time)[:, 0]
    window = round(_SCALE_WINDOW_S * header.fps) | 1
    px_per_m = median_filter(px_per_m, (window, 1), mode="mirror")

    sides_m = np.quantile((high - low) / px_per_m, _COVERED_FRACTION, axis=0) + 2 * _MARGIN_M
    sides = np.clip(np.rint(sides_m * px_per_m), 1, video_size)
    corners = np.clip(np.rint((low + high - sides) / 2), 0, video_size - sides)

    size = np.median(sides * frame_scale, axis=0)
    area = area_px or _choose_area(header)
    # Even where the person is nearest, the crop must have the resolution of the frame.
    min_zoom = np.max(sides * frame_scale / size)
    zoom = max(min(np.sqrt(area / size.prod()), _MAX_ZOOM), min_zoom)
    size = _SIDE_STEP_PX * np.ceil(zoom * size / _SIDE_STEP_PX)
    width, height = np.maximum(size, _MIN_SIDE_PX).astype(int).tolist()
    return TrackingCrop(np.hstack([corners, sides]).astype(int), (width, height))


def _choose_area(header: FramesHeader) -> float:
    """Choose the default pixel count (width x height) to which crops around a person are resized.

    The choice depends on the size of the processed frames, which `header` describes. If the frames
    show the video's whole image, the result is 36 % of a frame's pixel count. If the frames are
    themselves a crop of the video, it is 100 %. In both cases, it is capped at 110,000.
    """
    area = float(np.prod(header.crop.size))
    if isinstance(header.crop, CropTransform) and header.crop.box[2:] == header.video.size:
        area *= _MAX_DEFAULT_AREA_PX / _AREA_OF_480P_PX
    return min(area, _MAX_DEFAULT_AREA_PX)
