"""Render the scenes with their ground truth. See README.md in this folder."""

from pathlib import Path

import cv2
import numpy as np
from catalog import SCENES, Scene
from ground_truth import compute_ground_truth
from jaxtyping import UInt8
from rasterizer import Camera
from rendering import (
    LOOK_AT_HEIGHT_M,
    Person,
    interpolate_motion,
    main,
    make_rng,
    to_frame,
    write_joints,
)
from room import draw_room, make_room_texture
from scipy.spatial.transform import Rotation
from skinning import pose_body

FRAME_COUNT = 12
SIZE_PX = (512, 384)
FOCAL_PX = 560.0
EXPOSURE_S = 1 / 60
SUBFRAME_COUNT = 13


class Shot:
    """A scene as a function of time, in s from the middle of the video."""

    def __init__(self, scene: Scene) -> None:
        self.scene = scene
        self.rng = make_rng(scene.name)
        self.times = (np.arange(FRAME_COUNT) - (FRAME_COUNT - 1) / 2) / scene.fps
        self.person = Person(scene, "scenes.npz", self.rng)
        self.room_texture = make_room_texture(self.rng)
        light = np.array([self.rng.uniform(-1, 1), 1, 1])
        self.light = light / np.linalg.norm(light)

        mocap = self.person.mocap
        middle = mocap[len(mocap) // 2]
        left = middle[3] - middle[2]
        yaw = np.arctan2(left[2], left[0]) + np.radians(scene.azimuth_deg)
        mocap = mocap - middle[2:4].mean(0) * [1, 0, 1]
        mocap = mocap @ Rotation.from_euler("y", yaw).as_matrix().T
        self.motion = interpolate_motion(mocap, self.times[0])

    def move_camera(self, time: float) -> Camera:
        """Return the camera at a time in s."""
        scene = self.scene
        tilt = np.arctan2(LOOK_AT_HEIGHT_M - scene.camera_height_m, scene.distance_m)
        pan = -np.radians(scene.pan_deg_s * time)
        # The half turn about x makes the camera's y point down, and its z to the wall.
        rotation = Rotation.from_euler("xy", [np.pi + tilt, pan]).as_matrix().T
        position = [scene.camera_speed_m_s * time, scene.camera_height_m, scene.distance_m]
        return Camera(rotation, np.array(position), FOCAL_PX, SIZE_PX)

    def expose(self, time: float) -> UInt8[np.ndarray, "H W 3"]:
        """Render the RGB frame whose exposure is centred on a time in s."""
        # A rank-1 lattice spreads the samples evenly over the exposure and over the pixel.
        steps = np.arange(SUBFRAME_COUNT)[:, None] * [1, 3, 9]
        samples = (steps % SUBFRAME_COUNT + 0.5) / SUBFRAME_COUNT - 0.5
        image = sum(self._draw(time + EXPOSURE_S * at[0], at[1:]) for at in samples) / len(samples)
        return to_frame(image, self.rng.standard_normal(image.shape), SIZE_PX)

    def _draw(self, time: float, offset_px: np.ndarray) -> np.ndarray:
        camera = self.move_camera(time)
        pixels = camera.list_pixels() + offset_px
        vertices, _ = pose_body(self.person.body, self.motion(time))
        covered, colours = self.person.draw(vertices, camera, pixels, self.light)
        image = draw_room(self.room_texture, camera, pixels)
        image[covered] = colours
        return image


def write_scene(scene: Scene, folder: Path) -> None:
    """Write the frames and the ground truth of a scene. The folder is created if needed."""

    def name_file(kind: str, frame: int, suffix: str = ".png") -> str:
        (folder / kind).mkdir(parents=True, exist_ok=True)
        return str(folder / kind / f"{frame:04d}{suffix}")

    shot = Shot(scene)
    body, cameras = shot.person.body, [shot.move_camera(time) for time in shot.times]
    mocap = shot.motion(shot.times)
    vertices = [pose_body(body, pose)[0] for pose in mocap]
    for frame, time in enumerate(shot.times):
        cv2.imwrite(name_file("frames", frame), shot.expose(time)[..., ::-1])
        # The last frame has no successor, and only needs its person mask.
        after = min(frame + 1, FRAME_COUNT - 1)
        pair = np.array([vertices[frame], vertices[after]])
        truth = compute_ground_truth(pair, body.faces, (cameras[frame], cameras[after]))
        cv2.imwrite(name_file("persons", frame), truth.person * np.uint8(255))
        if after > frame:
            cv2.imwrite(name_file("occlusions", frame), truth.occluded * np.uint8(255))
            cv2.writeOpticalFlow(name_file("flow", frame, ".flo"), truth.flow.astype(np.float32))

    write_joints(folder / "joints.npz", shot.person.compute_joints(mocap), cameras)


if __name__ == "__main__":
    main(__doc__, SCENES, write_scene, Path("data/scenes"))
