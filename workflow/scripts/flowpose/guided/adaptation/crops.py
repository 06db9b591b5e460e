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

    The crop is centred on the joints and has a constant size in metres, so it grows as the person
    comes nearer. It shows the person at least as large as the frames do.

    Args:
        pose: The person's pose, with 2D joints in pixels of the cropped and scaled frames. At least
            one frame must have an estimate.
        header: The frame numbers, timestamps and crop of the T frames selected for processing.
        area_px: The area in pixels to which the crops are zoomed, approximately. None chooses it
            from the size of the frames, up to 110,000.

    Returns:
        The box of each frame in pixels of the original video, and the common size of the scaled
        crops. A box that is larger than the video is cut to fit, which may stretch the person a
        little.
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

    `header` gives the size of the frames, that is, of the video's images after cropping and
    scaling. If these frames show the whole scene, the result is 36 % of their pixel count. If they
    are already cropped, it is their full pixel count. The result is at most 110,000.
    """
    area = float(np.prod(header.crop.size))
    if isinstance(header.crop, CropTransform) and header.crop.box[2:] == header.video.size:
        area *= _MAX_DEFAULT_AREA_PX / _AREA_OF_480P_PX
    return min(area, _MAX_DEFAULT_AREA_PX)
