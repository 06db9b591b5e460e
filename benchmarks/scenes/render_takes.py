"""Film motions with three cameras that start at different times. See README.md in this folder."""

import json
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np
from catalog import TAKES, Take
from jaxtyping import Float, UInt8
from rasterizer import Camera
from rendering import (
    AMBIENT_LIGHT,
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

from flowpose.video.encoding import create_video

DURATION_S = 4.5
LATEST_START_S = 1.5
# For each camera, the range of its azimuth from the first one.
AZIMUTHS_DEG = {"a": (0, 0), "b": (60, 120), "c": (-70, -35)}
RATES_HZ = (24, 25, 30, 30)
SIZES_PX = ((640, 480), (720, 404), (480, 640))
# A camera that has fewer px for a metre of the person gets twice the resolution.
MIN_PX_PER_M = 125
# The focal length divided by the longer side. flowpose assumes 0.85.
FOCAL_RATIOS = (0.65, 1.1)
# The time in the exposure, s, and the position in the pixel of the samples of a frame.
SAMPLES = np.array([[-1 / 180, -1 / 3, 0], [0, 0, 1 / 3], [1 / 180, 1 / 3, -1 / 3]])


@dataclass(frozen=True)
class Phone:
    """A resting camera. It faces the wall of its own room, in which the person is turned."""

    camera: Camera
    turn: Float[np.ndarray, "3 3"]  # from the axes of the take to those of that room
    start_s: float
    fps: int

    @property
    def camera_of_take(self) -> Camera:
        """The same camera in the axes of the take."""
        own = self.camera
        return Camera(own.rotation @ self.turn, own.position @ self.turn, own.focal_px, own.size)


class Recording:
    """The person of a take, and the phones that film them."""

    def __init__(self, take: Take) -> None:
        self.rng = make_rng(take.name)
        self.person = Person(take, "takes.npz", self.rng)
        mocap = self.person.mocap
        hips = mocap[:, 2:4].mean(1) * [1, 0, 1]
        self.mocap = mocap - (hips.max(0) + hips.min(0)) / 2
        self.motion = interpolate_motion(self.mocap)
        first_deg = self.rng.uniform(0, 360)
        self.phones = {
            name: self._place_phone(first_deg + self.rng.uniform(*degrees))
            for name, degrees in AZIMUTHS_DEG.items()
        }

    def _place_phone(self, azimuth_deg: float) -> Phone:
        """Put a camera a little farther away than it must be to see all of the motion."""
        rng = self.rng
        size = SIZES_PX[rng.integers(len(SIZES_PX))]
        focal_px, height_m = rng.uniform(*FOCAL_RATIOS) * max(size), rng.uniform(0.7, 1.8)
        pan, roll = np.radians(rng.normal(0, [3, 1.5]))
        turn = Rotation.from_euler("y", azimuth_deg, degrees=True).as_matrix()
        points = self.mocap.reshape(-1, 3) @ turn.T
        filled = rng.uniform(0.65, 0.85) * np.array(size) / 2
        for distance_m in np.arange(points[:, 2].max() + 2, 20, 0.1):
            tilt = np.arctan2(LOOK_AT_HEIGHT_M - height_m, distance_m)
            rotation = Rotation.from_euler("zxy", [roll, np.pi + tilt, pan]).as_matrix().T
            camera = Camera(rotation, np.array([0, height_m, distance_m]), focal_px, size)
            if (np.abs(camera.project(points) - camera.principal_point) < filled).all():
                break
        if focal_px / distance_m < MIN_PX_PER_M:
            camera = replace(camera, focal_px=2 * focal_px, size=(2 * size[0], 2 * size[1]))
        return Phone(camera, turn, rng.uniform(0, LATEST_START_S), int(rng.choice(RATES_HZ)))

    def write_video(self, phone: Phone, path: Path) -> None:
        """Write what a phone films, and beside it the true joints in its frames."""
        camera, texture = phone.camera, make_room_texture(self.rng)
        pixels = camera.list_pixels()
        room = np.mean([draw_room(texture, camera, pixels + at[1:]) for at in SAMPLES], axis=0)
        room = room.astype(np.float32)
        times = np.arange(int(DURATION_S * phone.fps)) / phone.fps
        with create_video(path, camera.size, phone.fps, title=path.stem) as add_frame:
            for time in times:
                add_frame(self._expose(phone, room, pixels, time), time, time + 1 / phone.fps)
        joints = self.person.compute_joints(self.motion(phone.start_s + times))
        write_joints(path.with_suffix(".npz"), joints, [phone.camera_of_take] * len(times))

    def _expose(
        self, phone: Phone, room: np.ndarray, pixels: np.ndarray, time: float
    ) -> UInt8[np.ndarray, "H W 3"]:
        """Draw the person over the room."""
        image, light = room.copy(), phone.turn @ np.array([0.4, 1, 0.4]) / 1.15
        for at in SAMPLES:
            vertices, _ = pose_body(self.person.body, self.motion(phone.start_s + time + at[0]))
            vertices = vertices @ phone.turn.T
            near = _find_pixels_near(phone.camera, vertices)
            index, colours = self.person.draw(
                vertices, phone.camera, pixels[near] + at[1:], light, ambient=AMBIENT_LIGHT + 0.15
            )
            covered = near[index]
            image[covered] += (colours - room[covered]) / len(SAMPLES)
        return to_frame(image, self.rng.standard_normal(image.shape, np.float32), phone.camera.size)


def _find_pixels_near(camera: Camera, vertices: np.ndarray) -> np.ndarray:
    """List the indices of the pixels in the bounding box of a mesh."""
    points = camera.project(vertices)
    corners = np.clip([points.min(0) - 1, points.max(0) + 2], 0, camera.size).astype(int)
    columns, rows = (np.arange(low, high) for low, high in corners.T)
    return (camera.size[0] * rows[:, None] + columns).ravel()


def write_take(take: Take, folder: Path) -> None:
    """Write the videos of a take, their true joints, and truth.json with the cameras."""
    folder.mkdir(parents=True, exist_ok=True)
    recording, cameras = Recording(take), {}
    for name, phone in recording.phones.items():
        recording.write_video(phone, folder / f"{name}.mp4")
        camera = phone.camera_of_take
        cameras[name] = {
            "start_s": phone.start_s,
            "fps": phone.fps,
            "size": camera.size,
            "focal_px": camera.focal_px,
            "rotation": camera.rotation.tolist(),
            "position": camera.position.tolist(),
        }
    height = np.ptp(recording.person.appearance.body.vertices[:, 1])
    (folder / "truth.json").write_text(json.dumps({"height": height, "cameras": cameras}))


if __name__ == "__main__":
    main(__doc__, TAKES, write_take, Path("data/takes"))
