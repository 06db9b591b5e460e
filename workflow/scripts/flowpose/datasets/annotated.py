"""Joints marked by hand in the images of a video: 2D ground truth."""

from pathlib import Path

import numpy as np

from flowpose.errors import check
from flowpose.npz import field, names, read_npz
from flowpose.pose.skeletons import METRO_14, Skeleton
from flowpose.pose.truth_file import Labels

# If all joints are within this distance of the upper left corner, px, they are not in px.
_FRACTIONS_END = 2.0


def read_labels(file: Path | str) -> Labels:
    """2D labels; there are no 3D labels.

    Args:
        file: npz with the names `joints` (K), as in METRO_14, and `joints_2d` (F, K, 2), px of the
            video, for every frame of the video. Pixel centres are at whole numbers. NaN, or 0 in
            the optional array `confidence` (F, K), means that a joint is not marked.

    Raises:
        InputError: the file or an array is missing or has another shape, no joint is marked, none
            is in METRO_14, two have the same name, or the coordinates are not in px.
    """
    data, source = read_npz(file), f"{file}: joints_2d"
    joints = names(data, file, "joints")
    joints_2d = field(data, file, "joints_2d")
    check(
        joints_2d.ndim == 3 and joints_2d.shape[1:] == (len(joints), 2),
        source,
        f"expected (frames, {len(joints)}, 2) for the joints named, found {joints_2d.shape}",
    )
    numbers = np.issubdtype(joints_2d.dtype, np.number)
    check(numbers, source, f"expected numbers, found {joints_2d.dtype}")
    joints_2d = joints_2d.astype(np.float64)
    if "confidence" in data:
        confidence = field(data, file, "confidence")
        check(
            confidence.shape == joints_2d.shape[:2] and confidence.dtype.kind in "fiub",
            f"{file}: confidence",
            f"expected numbers of shape {joints_2d.shape[:2]}, found {confidence.dtype} of shape "
            f"{confidence.shape}",
        )
        joints_2d[~(confidence > 0)] = np.nan
    check(len(set(joints)) == len(joints), f"{file}: joints", "a name occurs twice")
    check(
        bool(set(joints) & set(METRO_14.joints)),
        f"{file}: joints",
        f"none of {', '.join(joints)} is a joint of the poses",
        f"name those that are: {', '.join(METRO_14.joints)}",
    )
    known = np.abs(joints_2d[np.isfinite(joints_2d)])
    check(known.size > 0, source, "no joint is known")
    check(
        bool((known > _FRACTIONS_END).any()),
        source,
        f"all are within {_FRACTIONS_END:g} px of the corner",
        "are they fractions of the image? Multiply x by the video's width, y by its height",
    )
    joints_3d = np.full((len(joints_2d), len(METRO_14), 3), np.nan)
    return Labels(source, joints_3d, METRO_14, joints_2d, Skeleton("annotated", joints))
