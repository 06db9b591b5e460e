"""A miniature of 3DPW in its exact format: folders of JPEGs, and pickles of Python 2.

The people are the bright spots of fake_mediapipe.py. The labels have a camera that turns and moves.
"""

import pickle
import struct
import types
from pathlib import Path

import cv2
import numpy as np
from fake_mediapipe import BODY, RADIUS
from scipy.spatial.transform import Rotation

from flowpose.geometry.skeletons import MEDIAPIPE_33, METRO_14, convert_joints

SIZE, FOCAL_PX, N_FRAMES = (480, 240), 300.0, 40
INTRINSICS = np.array([[FOCAL_PX, 0, SIZE[0] / 2], [0, FOCAL_PX + 1, SIZE[1] / 2], [0, 0, 1]])
# The frames whose `campose_valid` is 0. Their cameras are wrong.
INVALID = [7, 8, 9]
# Where METRO's 14 joints are among SMPL's 24, and its first 13 among OpenPose's 18.
IN_SMPL = [8, 5, 2, 1, 4, 7, 21, 19, 17, 16, 18, 20, 12, 15]
IN_OPENPOSE = [10, 9, 8, 11, 12, 13, 4, 3, 2, 5, 6, 7, 1]


class _Python2Pickler(pickle._Pickler):
    """Writes what Python 2 with NumPy 1 would: text and bytes are both `str`."""

    def save_string(self, value):
        data = value.encode("latin1") if isinstance(value, str) else value
        self.write(pickle.BINSTRING + struct.pack("<i", len(data)) + data)
        self.memoize(value)

    def save_global(self, value, name=None):
        module = value.__module__.replace("numpy._core", "numpy.core")
        self.write(pickle.GLOBAL + f"{module}\n{value.__name__}\n".encode())
        self.memoize(value)

    dispatch = pickle._Pickler.dispatch | {
        str: save_string,
        bytes: save_string,
        type: save_global,
        types.BuiltinFunctionType: save_global,
    }


def write_pickle(path: Path, content: dict) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    with path.open("wb") as file:
        _Python2Pickler(file, protocol=2).dump(content)


def locate_spot(x: int, side: int) -> np.ndarray:
    """The centre of a person's spot in each frame, px. It moves to the right."""
    return np.column_stack([x + np.arange(N_FRAMES) // 2, np.full(N_FRAMES, 110)]) + (side - 1) / 2


def make_joints(x: int, side: int) -> np.ndarray:
    """The METRO_14 joints of the person at a spot, in the axes of each frame's camera, m."""
    depth = FOCAL_PX / (RADIUS * side)
    rays = np.column_stack([locate_spot(x, side), np.ones(N_FRAMES)]) @ np.linalg.inv(INTRINSICS).T
    return depth * rays[:, None] + convert_joints(BODY, MEDIAPIPE_33, METRO_14)


def make_labels(name: str, people: list[np.ndarray]) -> dict:
    """The content of a pkl, from each person's METRO_14 joints in the camera's axes, m."""
    n = len(people[0])
    to_camera = np.tile(np.eye(4), (n, 1, 1))
    turns = np.linspace([0.1, 1.0, 0.2], [0.0, 1.6, 0.1], n)
    to_camera[:, :3, :3] = Rotation.from_rotvec(turns).as_matrix()
    to_camera[:, :3, 3] = np.linspace([0.3, -1.0, 2.0], [1.5, -1.1, 2.5], n)
    world, detections = np.zeros((len(people), n, 24, 3)), np.zeros((len(people), n, 3, 18))
    for p, joints in enumerate(people):
        world[p][:, IN_SMPL] = (joints - to_camera[:, None, :3, 3]) @ to_camera[:, :3, :3]
        pixels = (joints / joints[..., 2:]) @ INTRINSICS.T
        detections[p][..., IN_OPENPOSE] = pixels[:, :13].mT * [[1], [1], [0.8]]
    to_camera[INVALID] = np.eye(4)
    is_valid = np.isin(range(n), INVALID, invert=True).astype(np.uint8)
    return {
        "sequence": name,
        "genders": ["f" for _ in people],
        "poses": [np.zeros((n, 72)) for _ in people],
        "trans": [np.zeros((n, 3)) for _ in people],
        "poses_60Hz": [np.zeros((2 * n, 72)) for _ in people],
        "trans_60Hz": [np.zeros((2 * n, 3)) for _ in people],
        "betas": [np.zeros(300) for _ in people],
        "jointPositions": list(world.reshape(len(people), n, 72)),
        "poses2d": list(detections),
        "campose_valid": [is_valid.copy() for _ in people],
        "cam_poses": to_camera,
        "cam_intrinsics": INTRINSICS,
        "img_frame_ids": 2 * np.arange(n, dtype=np.uint16),
    }


def write_video(folder: Path, name: str, labelled: list[tuple], others: list[tuple]) -> None:
    """Write the images and the labels of a video. Each person is the x and the side of a spot."""
    images = folder / "imageFiles" / name
    images.mkdir(parents=True)
    for t in range(N_FRAMES):
        image = np.zeros((*SIZE[::-1], 3), np.uint8)
        for x, side in (*labelled, *others):
            image[110 : 110 + side, x + t // 2 : x + t // 2 + side] = 255
        cv2.imwrite(str(images / f"image_{t:05}.jpg"), image)
    labels = make_labels(name, [make_joints(*person) for person in labelled])
    write_pickle(folder / "sequenceFiles" / "test" / f"{name}.pkl", labels)
