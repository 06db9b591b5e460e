"""How often repetitions are counted exactly, in motion capture that is filmed with noise.

    PYTHONPATH=workflow/scripts python benchmarks/count_repetitions.py FILE.npz [--count 10]

FILE.npz has an array for each recording, in the format of resources/mocap/exercises.npz. Each
recording has `count` repetitions. docs/motion.md says what to expect.
"""

import argparse
import re
import zlib
from collections import Counter

import numpy as np
from scipy.ndimage import gaussian_filter1d, median_filter

from flowpose.arrays import JointMask, Points3D
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.geometry.skeletons import ANKLE_OF, HEAD, HIPS, LIMBS, NECK, WITH_FEET
from flowpose.kinematics.comparison import PoseComparison, compare_poses
from flowpose.kinematics.measures import measure_motion
from flowpose.types.pose import Pose

FPS = 30
JOINTS = (*WITH_FEET.joints[:14], "r_heel", "l_heel", "r_toe", "l_toe")
IMAGE_SIZE = 1920, 1080
# The place of the camera. It is level, and far enough to see a person who walks about.
CAMERA_M = (0, 1, 6)
# The standard deviations of the errors in m: sideways in the image, up, and in depth. The drift
# is that of the refined pose against markers in the clip with the stool. The bias is typical.
BIAS_M = (0.03, 0.03, 0.05)
DRIFT_M = (0.014, 0.022, 0.027)
JITTER_M = 0.003
# The drift is white noise that is smoothed by this much.
DRIFT_SIGMA_S = 0.18
# Errors are relative to the middle of the hips, so the hips have only this fraction of them.
HIP_ERROR_FRACTION = 0.2
# A hidden joint drifts so many times as much.
HIDDEN_ERROR_FACTOR = 2
# A joint is hidden if it is this near to another one in the image, and this far behind it.
OCCLUSION_M = 0.13


def film(
    recording: np.ndarray, view_deg: float, rng: np.random.Generator, noise: float = 1.0
) -> tuple[Points3D, JointMask]:
    """Return WITH_FEET in m with the errors of a camera that looks along -z, and what it sees."""
    sine, cosine = np.sin(np.radians(view_deg)), np.cos(np.radians(view_deg))
    joints = recording[:, [JOINTS.index(joint) for joint in WITH_FEET.joints]] / 1000
    joints = joints @ np.array([[cosine, 0, sine], [0, 1, 0], [-sine, 0, cosine]])
    visible = ~find_hidden(joints)

    drift = gaussian_filter1d(rng.standard_normal(joints.shape), DRIFT_SIGMA_S * FPS, axis=0)
    drift *= np.divide(DRIFT_M, drift.std())
    drift *= gaussian_filter1d(np.where(visible, 1.0, HIDDEN_ERROR_FACTOR), 3, axis=0)[..., None]
    errors = drift + rng.normal(0, BIAS_M, joints.shape[1:])
    errors[:, HIPS] *= HIP_ERROR_FRACTION
    # Heels and toes are attached to their ankles.
    errors[:, 14:] = errors[:, ANKLE_OF] + errors[:, 14:] / 3
    return joints + noise * (errors + rng.normal(0, JITTER_M, joints.shape)), visible


def find_hidden(joints: Points3D) -> JointMask:
    """Return which joints are behind the trunk, the head or the other side's limbs."""
    spine = np.linspace(joints[:, HIPS].mean(1), joints[:, NECK], 4, axis=1)
    hidden = np.zeros(joints.shape[:2], bool)
    for side in (0, 1):
        limbs, others = (LIMBS[:, 1:, n].ravel() for n in (side, 1 - side))
        occluders = np.concatenate([spine, joints[:, [HEAD, *others]]], axis=1)
        x, y, z = np.moveaxis(occluders[:, None] - joints[:, limbs, None], -1, 0)
        hidden[:, limbs] = ((np.hypot(x, y) < OCCLUSION_M) & (z > OCCLUSION_M)).any(-1)
    hidden[:, 14:] = hidden[:, ANKLE_OF]
    return median_filter(hidden, (13, 1))


def to_pose(joints: Points3D, visible: JointMask) -> PoseComparison:
    """Return the result of `film` as a refined pose. Its world frame is estimated as usual."""
    frames = np.arange(len(joints))
    video = VideoInfo(IMAGE_SIZE, float(FPS), len(frames), focal_length="700 px")
    view = CropTransform.from_video_size(IMAGE_SIZE, None, None)
    header = FramesHeader(frames, frames / FPS, video, view)
    joints = (joints - CAMERA_M) * [1, -1, -1]
    root = joints[:, HIPS].mean(1)
    pose = Pose(
        joints[:, :14] - root[:, None],
        root,
        PinholeCamera.from_header(header).project(joints[:, :14]),
        feet=joints[:, 14:] - joints[:, ANKLE_OF],
        confidence=visible.astype(float),
    )
    return compare_poses(pose, pose, header)


def count(name: str, recording: np.ndarray, n_views: int = 3, noise: float = 1.0) -> list[int]:
    """Return the number of repetitions that are found in each view, all around the person."""
    rng = np.random.default_rng(zlib.crc32(name.encode()))
    views_deg = rng.uniform(0, 360) + np.linspace(0, 360, n_views, endpoint=False)
    poses = (to_pose(*film(recording, view_deg, rng, noise)) for view_deg in views_deg)
    return [len(measure_motion(pose).repetitions) for pose in poses]


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("file")
    parser.add_argument("--count", type=int, default=10, help="the true number of repetitions")
    parser.add_argument("--only", default="", help="a regular expression for the names to use")
    parser.add_argument("--views", type=int, default=3, help="the number of cameras")
    parser.add_argument("--noise", type=float, default=1.0, help="a factor for all errors")
    args = parser.parse_args()
    recordings = np.load(args.file)
    errors: Counter[int] = Counter()
    for name in filter(re.compile(args.only).search, recordings):
        counts = count(name, recordings[name], args.views, args.noise)
        errors.update(found - args.count for found in counts)
        if set(counts) != {args.count}:
            print(name, *counts)
    within_one = sum(errors[error] for error in (-1, 0, 1))
    print(
        f"{errors.total()} views: {errors[0] / errors.total():.1%} exact, "
        f"{within_one / errors.total():.1%} within one"
    )


if __name__ == "__main__":
    main()
