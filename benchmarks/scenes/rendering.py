"""What the two renderers share: the moving person, the file of joints and the command line."""

import argparse
import zlib
from collections.abc import Callable, Sequence
from concurrent.futures import ProcessPoolExecutor
from pathlib import Path

import numpy as np
from catalog import Scene, Take
from clothing import Appearance
from jaxtyping import Float, Int, UInt8
from rasterizer import Camera, rasterize
from scipy.interpolate import CubicSpline
from skinning import MOCAP_JOINTS, compute_normals, load_body, measure_leg_ratio, pose_body

MOCAP_FOLDER = Path(__file__).parents[2] / "resources" / "mocap"
MOCAP_HZ = 30
# The motion capture has this many frames before and after a video, for the exposure and the spline.
MOCAP_MARGIN_FRAMES = 3
NOISE_GREY_LEVELS = 1.5
AMBIENT_LIGHT = 0.55
DIFFUSE_LIGHT = 0.55
LOOK_AT_HEIGHT_M = 0.95


class Person:
    """A dressed body, and its motion capture in m, scaled to the length of its legs."""

    def __init__(self, entry: Scene | Take, mocap_file: str, rng: np.random.Generator) -> None:
        self.appearance = Appearance(load_body(entry.phenotype), entry.outfit, rng)
        self.body = self.appearance.dress()
        mocap = np.load(MOCAP_FOLDER / mocap_file)[entry.name] / 1000
        self.mocap = mocap * measure_leg_ratio(self.body, mocap[0])

    def draw(
        self,
        vertices: Float[np.ndarray, "V 3"],
        camera: Camera,
        pixels: Float[np.ndarray, "N 2"],
        light: Float[np.ndarray, "3"],
        ambient: float = AMBIENT_LIGHT,
    ) -> tuple[Int[np.ndarray, "M"], Float[np.ndarray, "M 3"]]:
        """Return the indices of the pixels that the posed body covers, and their RGB from 0 to 1.

        The vertices are in the world, m. `light` points toward the lamp.
        """
        fragments = rasterize(vertices, self.body.faces, camera, pixels)
        normals = fragments.interpolate(compute_normals(vertices, self.body.faces))
        shading = ambient + DIFFUSE_LIGHT * np.maximum(normals @ light, -0.2)
        albedo = self.appearance.paint(fragments.interpolate(self.appearance.attributes))
        return fragments.index, albedo * shading[:, None]

    def compute_joints(self, mocap: Float[np.ndarray, "T 18 3"]) -> Float[np.ndarray, "T 14 3"]:
        """Pose the body like motion capture, and return its METRO_14 joints, m."""
        body = self.body
        heads = np.array([pose_body(body, pose)[1] for pose in mocap])
        limbs = heads[:, [body.find_bone(joint) for joint in MOCAP_JOINTS[:12]]]
        neck = limbs[:, 8:10].mean(1, keepdims=True)
        # The head's bone starts between the ears, where flowpose has its joint.
        return np.concatenate([limbs, neck, heads[:, [body.bone_names.index("head")]]], 1)


def make_rng(name: str) -> np.random.Generator:
    """Seed by the name, so that a new scene or take does not change the others."""
    return np.random.default_rng(zlib.crc32(name.encode()))


def interpolate_motion(mocap: Float[np.ndarray, "T 18 3"], start_s: float = 0.0) -> CubicSpline:
    """Make motion capture a function of time in s. Its margin lies before `start_s`."""
    return CubicSpline(start_s + (np.arange(len(mocap)) - MOCAP_MARGIN_FRAMES) / MOCAP_HZ, mocap)


def to_frame(
    colours: Float[np.ndarray, "N 3"], noise: Float[np.ndarray, "N 3"], size: tuple[int, int]
) -> UInt8[np.ndarray, "H W 3"]:
    """Make an 8-bit frame from rows of RGB from 0 to 1, and from standard normal noise."""
    image = 255 * colours + NOISE_GREY_LEVELS * noise
    return image.clip(0, 255).round().astype(np.uint8).reshape(*size[::-1], 3)


def write_joints(path: Path, joints: Float[np.ndarray, "T 14 3"], cameras: list[Camera]) -> None:
    """Write true joints to an npz file in the format `multiview` (resources/demo/README.md).

    The joints are in the world, m, and each frame has its own camera. The format has fixed
    cameras, so the joints are stored in camera coordinates.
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


def main(
    description: str, catalog: Sequence[Scene | Take], write: Callable, default_output: Path
) -> None:
    """Call `write(entry, folder)` for each entry that the command line names, one per core."""
    names = [entry.name for entry in catalog]
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("output", nargs="?", type=Path, default=default_output)
    parser.add_argument("--only", nargs="+", choices=names, default=names, help="render only these")
    arguments = parser.parse_args()
    entries = [entry for entry in catalog if entry.name in arguments.only]
    folders = [arguments.output / entry.name for entry in entries]
    with ProcessPoolExecutor() as pool:
        # anny writes its cache on first use. Only one process should do that.
        pool.submit(load_body, entries[0].phenotype).result()
        for folder, _ in zip(folders, pool.map(write, entries, folders), strict=True):
            print(folder, flush=True)
