"""Converting a pose in image coordinates, such as MotionBERT's, to a pose in m.

The x and y of such a pose are the person's projection, with an unknown scale and origin. Its z is
the depth, in the unit that x and y have at the hips. The keypoints from which it was lifted give
the frames, the scale and the origin. No file tells the person's size, so an adult's is assumed.
"""

from dataclasses import replace

import numpy as np

from flowpose.arrays import Indices, Joints2D, Joints3D, Pixels
from flowpose.errors import check
from flowpose.geometry.camera import get_focal_length, get_principal_point
from flowpose.geometry.frames import VideoInfo
from flowpose.geometry.skeletons import LIMBS, METRO_14, convert_joints
from flowpose.geometry.vectors import is_finite, mask_points, norm, normalize, root_relative
from flowpose.pose.plausibility import ADULT_LIMB_M
from flowpose.types.estimates import Detections, Joints

# A pose in px has the scale 1. Otherwise, its unit is about half of the person or of the image.
_MAX_SCALE_OF_PX = 4
# If the keypoints of a larger fraction of the frames show several people, the pose mixes them up.
_MAX_CROWDED_FRACTION = 0.5


def back_project(joints: Joints, detections: Detections, video: VideoInfo) -> Joints:
    """Convert a pose in image coordinates to m, and find its frames.

    Args:
        joints: A pose that is `in_image`, with a row for each detected person of `detections`.
        detections: The keypoints from which it was lifted, in px and frame numbers of the video.

    Returns:
        The METRO_14 joints in m, relative to the hips and in the camera's axes, and in px of the
        video. Frames with several people are left out.

    Raises:
        InputError: The pose was not lifted from these keypoints, or is of several people.
    """
    where = f"{joints.source} and {detections.source}"
    detections = detections.select_rows(np.flatnonzero(detections.detected.any(1)))
    rows = _match_rows(joints, detections, where)
    keypoints = mask_points(detections.points, detections.detected)
    keypoints = convert_joints(keypoints, detections.skeleton, METRO_14)
    # A scale needs two keypoints.
    rows = rows[is_finite(keypoints[rows]).sum(1) >= 2]
    check(len(rows), where, "no frame has keypoints of the body", "are they from another video?")
    points = convert_joints(joints.points[rows], joints.skeleton, METRO_14)

    scale, origin = _fit_to_keypoints(points[..., :2], keypoints[rows])
    check(scale > 0, where, "the pose does not fit the keypoints", "was it lifted from them?")
    pixels = scale * points[..., :2] + origin
    # The network takes the origin of its input for the centre of the image. Only a pose that was
    # converted to px afterwards has another origin.
    centre = get_principal_point(video) if scale < _MAX_SCALE_OF_PX else origin
    points = _place_on_rays(pixels, scale * root_relative(points), centre, video)
    limb_length = norm(np.diff(points[:, LIMBS], axis=2)).mean((1, 2, 3))
    return replace(
        joints,
        frames=detections.frames[rows],
        skeleton=METRO_14,
        points=root_relative(points) * (ADULT_LIMB_M / limb_length)[:, None, None],
        joints_2d=pixels,
        in_image=False,
    )


def _match_rows(joints: Joints, detections: Detections, where: str) -> Indices:
    """Find the rows that are the only ones of a frame of the video, in the order of the frames."""
    frames = detections.frames
    check(
        len(joints.points) == len(frames),
        where,
        f"{len(joints.points)} poses, but {len(frames)} detections",
        "give the keypoints that were lifted; after MotionBERT's --focus N, add idx: N to them",
    )
    unique, rows, n_people = np.unique(frames, return_index=True, return_counts=True)
    is_crowded = n_people > 1
    check(
        is_crowded.sum() <= _MAX_CROWDED_FRACTION * len(unique),
        where,
        f"several people in {is_crowded.sum()} of {len(unique)} frames",
        "run AlphaPose with --pose_track and MotionBERT with --focus N; give the keypoints idx: N",
    )
    return np.asarray(rows[~is_crowded & (unique >= 0)])


def _fit_to_keypoints(points: Joints2D, keypoints: Joints2D) -> tuple[float, Pixels]:
    """Fit `keypoints = scale * points + origin`, with medians that ignore wrong keypoints.

    Returns:
        The scale in px per unit, and the origin in px, shape (T, 1, 2). Each frame has its own
        origin, because some networks subtract the position of the hips.
    """
    points = mask_points(points, is_finite(keypoints))
    centred = points - np.nanmean(points, axis=1, keepdims=True)
    spread = np.maximum(np.nansum(centred**2, axis=(1, 2)), np.finfo(float).tiny)
    scale = float(np.median(np.nansum(centred * keypoints, axis=(1, 2)) / spread))
    return scale, np.nanmedian(keypoints - scale * points, axis=1, keepdims=True)


def _place_on_rays(
    pixels: Joints2D, offsets_px: Joints3D, centre: Pixels, video: VideoInfo
) -> Joints3D:
    """Put each joint on the ray through its pixel.

    The z of `offsets_px` is the depth behind the hips, along the ray through the pixel `centre`.

    Returns:
        The joints in camera coordinates, in units of the depth of the hips.
    """
    focal = get_focal_length(video)

    def make_rays(pixels: np.ndarray) -> np.ndarray:
        return np.insert((pixels - get_principal_point(video)) / focal, 2, 1, axis=-1)

    rays, axis = make_rays(pixels), normalize(make_rays(centre))
    depth = 1 + offsets_px[..., 2] / focal.mean()
    return np.asarray(rays * (depth / np.vecdot(rays, axis))[..., None])
