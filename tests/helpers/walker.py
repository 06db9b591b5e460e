"""A person who walks in front of a camera, with exact detections and flow."""

from dataclasses import dataclass
from pathlib import Path

import doll_body as body
import numpy as np
from jaxtyping import Float
from refining import refine_pose

from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.skeletons import HIPS
from flowpose.types.pose import EstimateTraits, Keypoints, Pose

# Width and height of the frames, px. A person of 1.7 m is about 60 px tall in them.
SIZE = 160, 120
FOCAL_PX = 170.0


class JointFlow:
    """Flow that is everywhere the motion of the nearest joint, px."""

    def __init__(
        self, pixels: Float[np.ndarray, "T 14 2"], size: tuple[int, int] = SIZE, error: object = 0.0
    ) -> None:
        """`error` is added to the motion of the joints, and must broadcast to (T-1, 14, 2)."""
        self.pixels, self.size = pixels, size
        self.motion = np.diff(pixels, axis=0) + error

    def __len__(self) -> int:
        return len(self.motion)

    def __getitem__(self, t: int) -> Float[np.ndarray, "H W 2"]:
        x, y = (np.arange(side)[:, None] - self.pixels[t, :, i] for i, side in enumerate(self.size))
        nearest = (x[None] ** 2 + y[:, None] ** 2).argmin(-1)
        return self.motion[t].astype(np.float32)[nearest]


class AffineFlow:
    """The linear function of the position that is nearest to the motion of the joints, px.

    Unlike `JointFlow`, it is exactly the same motion in frames of another size.
    """

    def __init__(self, pixels: Float[np.ndarray, "T 14 2"], size: tuple[int, int] = SIZE) -> None:
        self.pixels, self.size = pixels, size

    def __len__(self) -> int:
        return len(self.pixels) - 1

    def __getitem__(self, t: int) -> Float[np.ndarray, "H W 2"]:
        homogeneous = np.column_stack([self.pixels[t], np.ones(14)])
        motion = np.linalg.lstsq(homogeneous, self.pixels[t + 1] - self.pixels[t], rcond=None)[0]
        y, x = np.indices(self.size[::-1])
        return (np.stack([x, y, np.ones_like(x)], -1) @ motion).astype(np.float32)


@dataclass(frozen=True)
class Scene:
    """The ground truth.

    Attributes:
        joints: METRO_14 joints in front of the camera, m.
        time: of each frame, s.
        size: width and height of the frames, px.
    """

    joints: Float[np.ndarray, "T 14 3"]
    time: Float[np.ndarray, "T"]
    camera: PinholeCamera
    size: tuple[int, int] = SIZE

    @property
    def pixels(self) -> Float[np.ndarray, "T 14 2"]:
        return self.camera.project(self.joints)

    @property
    def keypoints(self) -> Keypoints:
        """Exact detections."""
        return Keypoints(self.pixels, np.ones(self.joints.shape[:2]))

    def estimate(self, change=lambda joints: joints, missing=(), **traits) -> Pose:
        """An estimate, whose joints relative to the hips are changed by a function."""
        hips = self.joints[:, HIPS].mean(1)
        joints = change(self.joints - hips[:, None])
        return Pose(
            joints,
            hips,
            self.camera.project(joints + hips[:, None]),
            missing,
            traits=EstimateTraits(**traits),
        )

    def refined(self, estimate: Pose, keypoints=None, flow=None, **options) -> Pose:
        """The refined estimate, by default with exact detections and flow."""
        keypoints = keypoints or self.keypoints
        flow = flow or JointFlow(self.pixels, self.size)
        return refine_pose(estimate, keypoints, flow, self.camera, self.time, **options)

    def errors(self, pose: Pose) -> tuple[float, float]:
        """Mean error of the joints relative to the hips, and of the root translation, m."""
        errors = pose.joints_camera - self.joints
        hips = errors[:, HIPS].mean(1, keepdims=True)
        return tuple(
            float(np.linalg.norm(error, axis=-1).mean()) for error in (errors - hips, hips)
        )


def walking(frames=range(0, 100, 5), speed: float = 1.0) -> Float[np.ndarray, "T 32 3"]:
    """The joints of a man of 1.7 m who walks past, 5 m in front of the camera, m.

    Args:
        frames: those that are used of a video of 50 Hz; by default 20 at 10 Hz.
        speed: m/s; with 0, he walks on the spot.
    """
    frames = np.array(frames)
    motion = body.Motion(heading=0.4, speed=speed, stride=0.4, start=(-0.8, 0))
    x, y, z = np.moveaxis(motion.joints_world(frames.max() + 1)[frames], -1, 0)
    return np.stack([x, 1 - z, 5 + y], -1)


def walker(frames=range(0, 100, 5), speed: float = 1.0) -> Scene:
    """The man of `walking`."""
    return film_joints(walking(frames, speed)[:, body.METRO_14], np.array(frames) / body.FPS)


def film_joints(joints: Float[np.ndarray, "T 14 3"], time: Float[np.ndarray, "T"]) -> Scene:
    """A scene whose camera does not move."""
    middle = (np.array(SIZE) - 1) / 2
    return Scene(
        joints,
        time,
        PinholeCamera(np.full((len(time), 2), FOCAL_PX), np.tile(middle, (len(time), 1))),
    )


def captured(clip: str) -> tuple[Float[np.ndarray, "T 14 3"], Float[np.ndarray, "T"]]:
    """A real motion of the CMU database: METRO_14 joints, m, y up; and the times, s."""
    with np.load(Path(__file__).parents[2] / "resources" / "mocap" / "cmu.npz") as file:
        joints = file[clip] / 1000
    neck = joints[:, 8:10].mean(1, keepdims=True)
    return np.hstack([joints, neck, neck + [0, 0.2, 0]]), np.arange(len(joints)) / 30
