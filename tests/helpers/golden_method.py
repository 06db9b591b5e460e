"""A run of flowpose's own method, whose results are stored in tests/golden/method.npz.

    .venv/bin/python tests/helpers/golden_method.py

stores new results, and prints how far they are from the old ones. Do this after a change that is
meant to change results.
"""

import sys
from functools import cache
from pathlib import Path

sys.path.insert(0, str(Path(__file__).parents[2] / "workflow" / "scripts"))

import mini_human36m_body as body
import numpy as np
from jaxtyping import Float
from mini_human36m import pose_noise
from mini_human36m_render import Doll
from walker import FOCAL_PX, SIZE, Scene, walker, walking

from flowpose.flow.limbs import Body
from flowpose.geometry.skeletons import METRO_14, swap_permutations
from flowpose.types.pose import Keypoints, Pose, RefinedPose

STORED = Path(__file__).parents[1] / "golden" / "method.npz"
# The man of `walking` has long legs: his joints are those of an average person of 1.8 m.
HEIGHT = 1.8
T = 16
# Every fifth frame of a video of 50 Hz.
_FRAMES = range(0, 5 * T, 5)
# Left/right swaps by frame: of all limbs, the shins, or the arms (see `swap_permutations`).
SWAPS = {5: (1, 1, 1), 6: (1, 1, 1), 10: (0, 1, 0), 13: (0, 0, 1)}
# The frame and the joint of an outlier among the detections.
OUTLIER = 8, METRO_14.index["l_wrist"]
# Forward-backward error of the flow where pixels are covered in the next frame, px.
_FB_ERROR_PX = 20.0


class _Camera(body.Camera):
    """The camera of `walker`."""

    size = SIZE
    focal_px = np.array([FOCAL_PX, FOCAL_PX])
    centre_px = (np.array(SIZE) - 1) / 2
    radial = (0.0, 0.0, 0.0)
    tangential = np.zeros(2)


@cache
def rendered() -> tuple[Scene, list[Float[np.ndarray, "H W 2"]], Float[np.ndarray, "T-1 H W"]]:
    """A man who walks past, the true flow of his images, and its forward-backward errors, px."""
    joints = walking(_FRAMES)
    doll = Doll(_Camera((1, 0, 0, 0), (0, 0, 0)), np.random.default_rng(0))
    motions = [doll.motion(*joints[t : t + 2]) for t in range(T - 1)]
    fb_errors = _FB_ERROR_PX * np.stack([motion.occluded for motion in motions]).astype(np.float32)
    return walker(_FRAMES), [motion.flow for motion in motions], fb_errors


@cache
def estimated() -> tuple[Pose, Keypoints]:
    """An estimate with errors, which include left/right swaps and an outlier."""
    scene, *_ = rendered()
    rng = np.random.default_rng(1)
    swaps = np.zeros((T, 3), bool)
    swaps[list(SWAPS)] = list(SWAPS.values())
    order = swap_permutations(swaps)
    points_2d = scene.pixels + rng.normal(0, 0.7, scene.pixels.shape)
    points_2d[OUTLIER] += 25
    noise = pose_noise(scene.joints.shape, rng)
    joints_3d = np.take_along_axis(
        scene.estimate(lambda joints: 0.93 * joints + noise).joints_3d, order[..., None], axis=1
    )
    confidence = rng.uniform(0.4, 1, points_2d.shape[:2])
    keypoints = Keypoints(
        np.take_along_axis(points_2d, order[..., None], axis=1),
        np.take_along_axis(confidence, order, axis=1),
    )
    return scene.estimate(lambda _: joints_3d, missing=(3,)), keypoints


def run(needs_lifting: bool) -> tuple[RefinedPose, Float[np.ndarray, "T-1 H W 2"]]:
    """The refined pose, and the motion of its limbs at every pixel, px.

    Args:
        needs_lifting: treat the estimate like MediaPipe's.
    """
    scene, flow, fb_errors = rendered()
    estimate, keypoints = estimated()
    mediapipe = {"in_crop_camera": needs_lifting, "needs_lifting": needs_lifting}
    given = Pose(**vars(estimate) | mediapipe)
    refined = scene.refined(given, keypoints, flow, fb_errors=fb_errors, height=HEIGHT)
    limbs = [Body(refined.pose).render(t, SIZE[::-1]) for t in range(T - 1)]
    return refined, np.stack([rendered.flow for rendered in limbs])


def results() -> dict[str, Float[np.ndarray, "..."]]:
    """What is stored: joints in front of the camera, m, and every sixth pixel of the flow, px."""
    arrays = {}
    for name, needs_lifting in (("accurate", False), ("rough", True)):
        refined, flow = run(needs_lifting)
        arrays[f"{name}_joints_m"] = refined.pose.joints_camera.astype(np.float32)
        arrays[f"{name}_flow_px"] = flow[:, ::6, ::6].astype(np.float32)
    return arrays


def main() -> None:
    new = results()
    if STORED.exists():
        with np.load(STORED) as old:
            for name, values in new.items():
                print(f"{name}: changed by up to {np.abs(values - old[name]).max():.2g}")
    np.savez_compressed(STORED, **new)


if __name__ == "__main__":
    main()
