"""Convert one real recording of Human3.6M, with estimated poses, to inputs for the workflow.

    python -m benchmarks.h36m_sample CHECKOUT FOLDER

`make results-h36m` and the related targets run this program. The configs that read its output are
in benchmarks/configs, such as h36m_sample.yaml and good_poses.yaml.

CHECKOUT is github.com/rep-ai/c2f3d_pose at commit 91b4b3d6. It has the images and the labels of
subject S9 in the action "Posing 1" at 10 Hz, and the output of the coarse-to-fine network ("C2F")
of Pavlakos et al. (CVPR 2017). The licence of Human3.6M applies to these files.

FOLDER gets the images of camera 55011271, and these files in flowpose's format `npz`:

    labels.npz   the true joints
    limbs.npz    the true joints without neck and head
    c2f.npz      C2F's poses
    c2f-50.npz   a simulated estimator with 50 % of C2F's error in each joint; also 75, 25, 0 %
"""

import shutil
import sys
from pathlib import Path
from typing import Any

import h5py
import numpy as np
from jaxtyping import Float
from scipy.io import loadmat
from scipy.optimize import minimize_scalar

from flowpose.arrays import Joints2D, Joints3D
from flowpose.geometry.skeletons import HEAD, METRO_14, NECK
from flowpose.labels.datasets.h36m_cameras import H36mCamera

# The indices of the METRO_14 joints among C2F's 17 joints, which list the left leg first.
ORDER = [6, 5, 4, 1, 2, 3, 16, 15, 14, 11, 12, 13, 8, 10]
# For each joint, C2F predicts one voxel in a cube with this many voxels along each side.
N_CELLS = 64
# The side of the person's box is this multiple of the labels' `scale`.
BOX_PX_PER_SCALE = 200
# The person is between these distances from the camera.
DISTANCE_RANGE_MM = (1000, 10000)
# The simulated estimators have these percentages of C2F's error.
ERROR_PERCENTAGES = (75, 50, 25, 0)


class Decoder:
    """Converts the voxel indices that the C2F pose network predicts to 2D and 3D joints.

    The person's distance from the camera is chosen so that the bones have the mean lengths of the
    training subjects. The 3D labels of the recording are not used.

    Args:
        checkout: The folder of the checkout of rep-ai/c2f3d_pose.

    Attributes:
        depths_mm: The depth of each layer of voxels, relative to the person's distance.
        bone_lengths_mm: The mean length of each bone in the training subjects.
        bones: The indices of the parent and the child joint of each bone.
    """

    def __init__(self, checkout: Path) -> None:
        data = checkout / "matlab/utils/data"
        edges = read_mat(data / "voxel_limits.mat", "limits")
        self.depths_mm = (edges[:-1] + edges[1:]) / 2
        # The means of the subjects on which the network was trained.
        self.bone_lengths_mm = read_mat(data / "limb_train.mat", "Ltr")
        tree = read_mat(data / "skel_h36m.mat", "skel")["tree"]
        self.bones = np.array(
            [
                (parent, int(child) - 1)
                for parent, node in enumerate(tree)
                for child in np.atleast_1d(node["children"])
            ]
        )

    def decode(
        self, cells: np.ndarray, centre: np.ndarray, scale: float, intrinsics: np.ndarray
    ) -> tuple[Float[np.ndarray, "17 2"], Float[np.ndarray, "17 3"]]:
        """Convert the voxel indices of one frame's 17 joints to pixels and camera coordinates.

        Args:
            cells: The x, y and depth index of each joint, from 1 to 64, shape (17, 3).
            centre: The centre of the person's bounding box in pixels, shape (2,).
            scale: The side of that box, in units of 200 pixels.
            intrinsics: The camera matrix, shape (3, 3).

        Returns:
            The 2D joints in pixels, and the 3D joints in camera coordinates in metres.
        """
        half_side = scale * BOX_PX_PER_SCALE / 2
        first, last = np.round(centre - half_side) + 1, np.round(centre + half_side) + 1
        pixels = first + (cells[:, :2] - 0.5) * (last - first + 1) / N_CELLS
        rays = np.c_[pixels, np.ones(len(pixels))] @ np.linalg.inv(intrinsics).T

        def place(distance_mm: float) -> np.ndarray:
            return rays * (distance_mm + self.depths_mm[cells[:, 2] - 1])[:, None]

        def compare_bones(distance_mm: float) -> float:
            starts, ends = place(distance_mm)[self.bones.T]
            return ((np.linalg.norm(ends - starts, axis=1) - self.bone_lengths_mm) ** 2).sum()

        return pixels, place(minimize_scalar(compare_bones, bounds=DISTANCE_RANGE_MM).x) / 1000


def read_mat(path: Path, name: str) -> Any:
    """Read the variable `name` from a MATLAB file, with its structs converted to dictionaries."""
    return loadmat(path, simplify_cells=True)[name]


def write_joints(path: Path, joints_2d: Joints2D, joints_3d: Joints3D) -> None:
    """Write the `METRO_14` joints of a sequence to a file in flowpose's format `npz`.

    Args:
        path: The file to write.
        joints_2d: The joints in pixels, shape (T, 14, 2).
        joints_3d: The joints in camera coordinates, in metres, shape (T, 14, 3).
    """
    np.savez(path, joints=METRO_14.joints, joints_2d=joints_2d, joints_3d=joints_3d)


def main(checkout: Path, folder: Path) -> None:
    """Write the images, the labels, C2F's poses and the simulated better poses of the recording.

    Args:
        checkout: The folder of the checkout of rep-ai/c2f3d_pose.
        folder: The output folder, which is created if needed.
    """
    sample = checkout / "data/h36m-sample"
    if not sample.is_dir():
        sys.exit(f"{sample}: no such folder (is {checkout} a checkout of rep-ai/c2f3d_pose?)")
    labels, decoder = read_mat(sample / "annot/valid.mat", "annot"), Decoder(checkout)
    (folder / "images").mkdir(parents=True, exist_ok=True)
    estimates = []
    for n, name in enumerate((sample / "annot/valid_images.txt").read_text().split()):
        shutil.copyfile(sample / "images" / name, folder / "images" / f"{n:04d}.jpg")
        with h5py.File(checkout / f"exp/h36m-sample/valid_{n + 1}.h5") as file:
            cells = file["preds3D"][()].reshape(-1, 3).astype(int)
        box = labels["center"][n], labels["scale"][n]
        estimates.append(decoder.decode(cells, *box, labels["K"][n]))

    joints_2d, joints_3d = (np.array(part)[:, ORDER] for part in zip(*estimates, strict=True))
    true_3d = labels["S"].mT[:, ORDER] / 1000
    true_2d = H36mCamera("S9", "55011271").project(true_3d)
    write_joints(folder / "c2f.npz", joints_2d, joints_3d)
    write_joints(folder / "labels.npz", true_2d, true_3d)
    for percent in ERROR_PERCENTAGES:
        better_2d = true_2d + percent / 100 * (joints_2d - true_2d)
        better_3d = true_3d + percent / 100 * (joints_3d - true_3d)
        write_joints(folder / f"c2f-{percent}.npz", better_2d, better_3d)
    true_2d[:, [NECK, HEAD]] = true_3d[:, [NECK, HEAD]] = np.nan
    write_joints(folder / "limbs.npz", true_2d, true_3d)


if __name__ == "__main__":
    main(*map(Path, sys.argv[1:]))
