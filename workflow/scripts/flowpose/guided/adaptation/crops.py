"""Zoomed crops that follow the person.

There are three kinds of pixels. The *video* is the original. *Frames* are its cropped and scaled
images, on which flows and poses are computed. *Crops* are cut from the video, too, but closely
around the person. A `CropTransform` or a `TrackingCrop` converts between px of the video and px of
its own images. Its method `to_frame` leads to these images, also if they are crops.
"""

import numpy as np
from scipy.ndimage import median_filter

from flowpose.geometry.frames import CropTransform, FramesHeader, TrackingCrop
from flowpose.geometry.interpolation import fill_gaps
from flowpose.types.pose import Pose

# Around the joints. Hands, feet and hair reach beyond them, and the estimator needs context.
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
    """Place a crop around the person in each frame, and choose the size to which it is scaled.

    Args:
        pose: The pose in px of the frames. At least one of them must have an estimate.
        area_px: The area to which the crops are zoomed. None is the default of `crop_area_px`.

    Returns:
        The crops in px of the video. They show the person at least as large as the frames do.
        A crop that would reach beyond the video is cut, so the person may be somewhat stretched.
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
    """Choose the area of the crops. Frames that are cropped themselves show little else."""
    area = float(np.prod(header.crop.size))
    if isinstance(header.crop, CropTransform) and header.crop.box[2:] == header.video.size:
        area *= _MAX_DEFAULT_AREA_PX / _AREA_OF_480P_PX
    return min(area, _MAX_DEFAULT_AREA_PX)
