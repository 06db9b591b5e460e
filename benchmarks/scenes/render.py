"""Render synthetic videos of a moving person, with their ground truth: `make scenes`.

    python -m benchmarks.scenes.render [OUTPUT] [--only walk kick]

Each scene of catalog.py gets a folder in OUTPUT, by default data/scenes. The folder has the frames,
the exact optical flow, masks of the occlusions and of the person, and the 3D joints.
benchmarks/scenes/README.md describes these files.
"""

import argparse
import zlib
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import cv2
import numpy as np
from jaxtyping import Float, Int, UInt8
from scipy.interpolate import CubicSpline
from scipy.spatial.transform import Rotation

from benchmarks.scenes.catalog import ALL_SCENES, Scene
from benchmarks.scenes.clothing import Appearance
from benchmarks.scenes.ground_truth import compute_ground_truth
from benchmarks.scenes.rasterizer import Camera, rasterize
from benchmarks.scenes.room import draw_room, make_room_texture
from benchmarks.scenes.skinning import (
    compute_joints,
    compute_normals,
    load_body,
    measure_leg_ratio,
    pose_body,
)

MOCAP_FILE = Path(__file__).parents[2] / "resources" / "mocap" / "scenes.npz"
MOCAP_HZ = 30
# The motion capture has this many frames before and after a video, for the exposure and the spline.
MOCAP_MARGIN_FRAMES = 3
NOISE_GREY_LEVELS = 1.5
AMBIENT_LIGHT = 0.55
DIFFUSE_LIGHT = 0.55
LOOK_AT_HEIGHT_M = 0.95
FOCAL_LENGTH_PER_WIDTH = 560 / 512
EXPOSURE_S = 1 / 60
SUBFRAME_COUNT = 13


class Actor:
    """The dressed body of a scene, with the motion capture that moves it.

    Args:
        scene: The scene, which gives the body's shape, its clothes and its motion.
        rng: The random generator for the colours.

    Attributes:
        appearance: The texture of the skin and the clothes.
        body: The mesh in its rest pose, thickened by the clothes.
        mocap: The captured joints at 30 Hz in metres, shape (T, 18, 3), scaled to the length of the
            body's legs.
    """

    def __init__(self, scene: Scene, rng: np.random.Generator) -> None:
        self.appearance = Appearance(load_body(scene.phenotype), scene.outfit, rng)
        self.body = self.appearance.dress()
        mocap = np.load(MOCAP_FILE)[scene.name] / 1000
        self.mocap = mocap * measure_leg_ratio(self.body, mocap[0])

    def draw(
        self,
        vertices: Float[np.ndarray, "V 3"],
        camera: Camera,
        pixels: Float[np.ndarray, "N 2"],
        light: Float[np.ndarray, "3"],
    ) -> tuple[Int[np.ndarray, "M"], Float[np.ndarray, "M 3"]]:
        """Render the posed body at some image points, with ambient and diffuse light.

        Args:
            vertices: The vertices of the posed body in world coordinates, in metres.
            camera: The camera that sees the body.
            pixels: The image points to sample, in pixels.
            light: The unit vector toward the light, in world coordinates.

        Returns:
            The indices of the image points that the body covers, and their RGB colours from 0 to
            about 1.
        """
        fragments = rasterize(vertices, self.body.faces, camera, pixels)
        normals = fragments.interpolate(compute_normals(vertices, self.body.faces))
        shading = AMBIENT_LIGHT + DIFFUSE_LIGHT * np.maximum(normals @ light, -0.2)
        albedo = self.appearance.paint(fragments.interpolate(self.appearance.attributes))
        return fragments.index, albedo * shading[:, None]


class Shot:
    """A scene that can be rendered at any time: the person, the room, the light and the camera.

    All times are in seconds from the middle of the video.

    Args:
        scene: The description of the video.

    Attributes:
        scene: The description, as given.
        rng: The random generator for colours, light and sensor noise, seeded by the scene's name.
        times: The time of each frame.
        size_px: The width and the height of the frames.
        person: The dressed body.
        room_texture: The texture of the wall and the floor.
        light: The unit vector toward the light, in world coordinates.
        motion: A spline from the time to the 18 captured joints, in world coordinates in metres.
    """

    def __init__(self, scene: Scene) -> None:
        self.scene = scene
        # Seeded by the name, so that a new scene does not change the others.
        self.rng = np.random.default_rng(zlib.crc32(scene.name.encode()))
        self.times = (np.arange(scene.n_frames) - (scene.n_frames - 1) / 2) / scene.fps
        self.size_px = scene.width_px, scene.width_px * 3 // 4
        self.person = Actor(scene, self.rng)
        self.room_texture = make_room_texture(self.rng)
        light = np.array([self.rng.uniform(-1, 1), 1, 1])
        self.light = light / np.linalg.norm(light)

        mocap = self.person.mocap
        middle = mocap[len(mocap) // 2]
        left = middle[3] - middle[2]
        yaw = np.arctan2(left[2], left[0]) + np.radians(scene.azimuth_deg)
        mocap = mocap - middle[2:4].mean(0) * [1, 0, 1]
        mocap = mocap @ Rotation.from_euler("y", yaw).as_matrix().T
        mocap_times = self.times[0] + (np.arange(len(mocap)) - MOCAP_MARGIN_FRAMES) / MOCAP_HZ
        self.motion = CubicSpline(mocap_times, mocap)

    def move_camera(self, time: float) -> Camera:
        """Compute the moving camera at a time, given in seconds from the middle of the video."""
        scene = self.scene
        tilt = np.arctan2(LOOK_AT_HEIGHT_M - scene.camera_height_m, scene.distance_m)
        pan = -np.radians(scene.pan_deg_s * time)
        # The half turn about x makes the camera's y point down, and its z to the wall.
        rotation = Rotation.from_euler("xy", [np.pi + tilt, pan]).as_matrix().T
        position = [scene.camera_speed_m_s * time, scene.camera_height_m, scene.distance_m]
        focal_px = FOCAL_LENGTH_PER_WIDTH * scene.width_px
        return Camera(rotation, np.array(position), focal_px, self.size_px)

    def expose(self, time: float) -> UInt8[np.ndarray, "H W 3"]:
        """Render one RGB frame, with motion blur, anti-aliasing and sensor noise.

        Args:
            time: The middle of the exposure, in seconds from the middle of the video.
        """
        # A rank-1 lattice spreads the samples evenly over the exposure and over the pixel.
        steps = np.arange(SUBFRAME_COUNT)[:, None] * [1, 3, 9]
        samples = (steps % SUBFRAME_COUNT + 0.5) / SUBFRAME_COUNT - 0.5
        image = sum(self._draw(time + EXPOSURE_S * at[0], at[1:]) for at in samples) / len(samples)
        image = 255 * image + NOISE_GREY_LEVELS * self.rng.standard_normal(image.shape)
        return image.clip(0, 255).round().astype(np.uint8).reshape(*self.size_px[::-1], 3)

    def _draw(self, time: float, offset_px: np.ndarray) -> np.ndarray:
        """Render the scene at one instant, with the sample of each pixel shifted by `offset_px`.

        Returns:
            The RGB colours from 0 to about 1, row by row, shape (H * W, 3).
        """
        camera = self.move_camera(time)
        pixels = camera.list_pixels() + offset_px
        vertices, _ = pose_body(self.person.body, self.motion(time))
        covered, colours = self.person.draw(vertices, camera, pixels, self.light)
        image = draw_room(self.room_texture, camera, pixels)
        image[covered] = colours
        return image


def write_joints(path: Path, joints: Float[np.ndarray, "T 14 3"], cameras: list[Camera]) -> None:
    """Write a scene's true joints to an npz file in the label format `multiview`.

    That format (resources/demo/README.md) has only fixed cameras. So the joints are stored in
    camera coordinates, together with a camera at the origin.

    Args:
        path: The file to write.
        joints: The `METRO_14` joints in world coordinates, in metres.
        cameras: The camera of each frame. All must have the same intrinsics.
    """
    local = [camera.transform(pose) for camera, pose in zip(cameras, joints, strict=True)]
    (x, y), focal = cameras[0].principal_point, cameras[0].focal_px
    np.savez(
        path,
        cameras=["camera"],
        joints_world_mm=1000 * np.array(local),
        K=[[[focal, 0, x], [0, focal, y], [0, 0, 1]]],
        R=[np.eye(3)],
        t_mm=np.zeros((1, 3)),
        distortion=np.zeros((1, 4)),
        video_to_calibration_scale=np.ones(1),
        video_to_calibration_offset_px=np.zeros((1, 2)),
    )


def write_scene(scene: Scene, folder: Path) -> None:
    """Render a scene, and write its frames and its ground truth.

    Args:
        scene: The description of the video.
        folder: The output folder, which is created if needed. It gets frames/, flow/, occlusions/,
            persons/ and joints.npz.
    """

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
        after = min(frame + 1, scene.n_frames - 1)
        pair = np.array([vertices[frame], vertices[after]])
        truth = compute_ground_truth(pair, body.faces, (cameras[frame], cameras[after]))
        cv2.imwrite(name_file("persons", frame), truth.person * np.uint8(255))
        if after > frame:
            cv2.imwrite(name_file("occlusions", frame), truth.occluded * np.uint8(255))
            cv2.writeOpticalFlow(name_file("flow", frame, ".flo"), truth.flow.astype(np.float32))

    write_joints(folder / "joints.npz", compute_joints(body, mocap), cameras)


def main() -> None:
    """Render the scenes that the command line names, or all of them, with one process per core."""
    names = [scene.name for scene in ALL_SCENES]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("output", nargs="?", type=Path, default=Path("data/scenes"))
    parser.add_argument("--only", nargs="+", choices=names, default=names, help="render only these")
    arguments = parser.parse_args()
    scenes = [scene for scene in ALL_SCENES if scene.name in arguments.only]
    folders = [arguments.output / scene.name for scene in scenes]
    with ProcessPoolExecutor() as pool:
        # anny writes its cache on first use. Only one process should do that.
        pool.submit(load_body, scenes[0].phenotype).result()
        for folder, _ in zip(folders, pool.map(write_scene, scenes, folders), strict=True):
            print(folder, flush=True)


if __name__ == "__main__":
    main()
