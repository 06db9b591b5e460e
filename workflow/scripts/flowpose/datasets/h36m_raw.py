"""Making VideoPose3D's label files from Human3.6M's 3D positions, or conversions by others.

Each file has one action of a subject: x y z of 32 joints in every frame, mm, in world coordinates
(docs/paper.md, 11).
"""

import re
import shutil
import tarfile
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path, PurePosixPath
from tempfile import TemporaryDirectory

import cdflib
import numpy as np
from jaxtyping import Float, Float32
from scipy.io import loadmat

from flowpose.arrays import File
from flowpose.datasets import h36m_names
from flowpose.datasets.h36m_cameras import H36mCamera
from flowpose.datasets.h36m_labels import H36M_32, Positions, coordinate_frame
from flowpose.datasets.h36m_names import (
    RAW_FOLDERS,
    RAW_SUFFIXES,
    UNLABELLED_RECORDINGS,
    canonical_action,
)
from flowpose.errors import InputError, check, wrap_parse_errors
from flowpose.geometry.skeletons import Skeleton
from flowpose.io.atomic import atomic_write
from flowpose.io.hdf5 import open_unlocked

# VideoPose3D requires exactly this number of actions of a subject. Here, fewer are allowed.
ACTIONS_PER_SUBJECT = 30

_COLUMNS = 3 * len(H36M_32)
# Other pose data of Human3.6M, by the number of columns.
_OTHER_POSES = {64: "positions in the image (D2_Positions)", 78: "joint angles (D3_Angles)"}
# Bytes; recordings have a few MB.
_LARGEST_MEMBER = 100 * 1024**2
_DAMAGED = "a readable file", "truncated or damaged? download it again"
_NEEDED = "D3_Positions are needed, neither D2_Positions nor D3_Positions_mono nor angles"

# By the canonical name of the action: joints in world coordinates, m.
Actions = dict[str, Positions]


def read_raw(path: File, subject: str, on_bad_file: Callable | None = None) -> Actions:
    """The 3D positions in the folder of a subject, or in their official .tgz; or an InputError.

    `on_bad_file` gets the error of a wrong or damaged file, whose action is then left out.
    """
    path = Path(path)
    check(path.exists(), path, "no such file or folder", "see the config's human36m.raw")
    positions: Actions = {}
    files = _from_folder(path, subject) if path.is_dir() else _from_tar(path, subject)
    for name, file, where in files:
        action = canonical_action(name)
        check(action not in positions, path, f"{action} exists twice")
        try:
            positions[action] = _read(name, file, where)
        except InputError as error:
            if on_bad_file is None:
                raise
            on_bad_file(error)
    return positions


def write_labels(
    path_3d: File, path_2d: File, subjects: Mapping[str, Actions], skeleton: Skeleton
) -> None:
    """Write both label files, without UNLABELLED. `skeleton` is that of the 2D labels."""
    kept = [H36M_32.index[joint] for joint in skeleton.joints]
    world, projected = {}, {}
    for subject, actions in subjects.items():
        cameras = [H36mCamera(subject, name) for name in h36m_names.CAMERAS]
        world[subject] = {of: actions[of] for of in actions if (subject, of) not in UNLABELLED_RECORDINGS}
        projected[subject] = {
            action: [camera.project(camera.from_world(joints[:, kept])) for camera in cameras]
            for action, joints in world[subject].items()
        }
    left = [i for i, name in enumerate(skeleton.joints) if name.startswith("l_")]
    right = [i for i, name in enumerate(skeleton.joints) if name.startswith("r_")]
    metadata = {"num_joints": len(skeleton), "keypoints_symmetry": [left, right]}
    with atomic_write(path_3d) as temporary, temporary.open("wb") as stream:
        np.savez_compressed(stream, positions_3d=np.array(world))
    with atomic_write(path_2d) as temporary, temporary.open("wb") as stream:
        np.savez_compressed(stream, positions_2d=np.array(projected), metadata=np.array(metadata))


def _from_folder(folder: Path, subject: str) -> Iterator[tuple[str, Path, str]]:
    """For each file in a folder, the name of its action, its path, and its name in messages."""
    _check_subject(folder.resolve().name, subject, folder)
    for kind in RAW_SUFFIXES:
        for part in RAW_FOLDERS:
            files = sorted((folder / part).glob(f"*{kind}"))
            for file in files:
                yield file.name.removesuffix(kind), file, str(file)
            if files:
                return
    kinds, places = ", ".join(f"*{kind}" for kind in RAW_SUFFIXES), " or in ".join(RAW_FOLDERS[:2])
    raise InputError(f"{folder}: no 3D positions: expected {kinds} in it, in {places}")


def _from_tar(path: Path, subject: str) -> Iterator[tuple[str, Path, str]]:
    """The same for an archive. Read each file at once: the next file replaces this one."""
    count = 0
    with (
        wrap_parse_errors(path, *_DAMAGED),
        TemporaryDirectory() as folder,
        tarfile.open(path) as archive,
    ):
        for member in archive:
            name = PurePosixPath(member.name)
            if name.parent.name != "D3_Positions" or name.suffix != ".cdf":
                continue
            where = f"{path}: {member.name}"
            safe = member.isfile() and not name.is_absolute() and ".." not in name.parts
            problem = "refused: a link, or a path that leads out of the archive"
            check(safe, where, problem, "download the archive from the data set's site")
            check(member.size <= _LARGEST_MEMBER, where, f"refused: {member.size} bytes, too large")
            _check_subject(name.parts[0], subject, where)
            copy = Path(folder) / "pose.cdf"
            with archive.extractfile(member) as source, copy.open("wb") as target:  # type: ignore
                shutil.copyfileobj(source, target)
            count += 1
            yield name.stem, copy, where
    problem = f"expected {subject}/MyPoseFeatures/D3_Positions/*.cdf in it, found none"
    remedy = f"the data set's archive is called Poses_D3_Positions_{subject}.tgz"
    check(count > 0, path, problem, remedy)


def _check_subject(found: str, subject: str, where: object) -> None:
    """Raise an InputError if a folder is named after another subject, whose cameras differ."""
    other = re.fullmatch(r"S\d+", found) and found != subject
    check(not other, where, f"expected files of {subject}, these are of {found}")


def _read(name: str, file: Path, where: str) -> Float32[np.ndarray, "F 32 3"]:
    """Read and check the positions of a file, m."""
    with wrap_parse_errors(file, *_DAMAGED, name=where):
        values = np.asarray(_read_columns(file, where))
    columns = values.shape[-1] if values.ndim else 0
    found = f"{columns}: {_OTHER_POSES[columns]}" if columns in _OTHER_POSES else columns
    problem = f"expected {_COLUMNS} columns, x y z of {len(H36M_32)} joints, found {found}"
    check(columns == _COLUMNS, where, problem, _NEEDED)
    camera = name.rpartition(".")[2] if "." in name else ""
    check(not camera, where, f"positions in the coordinates of camera {camera}", _NEEDED)
    check(values.size > 0 and bool(np.isfinite(values).all()), where, "values that are not finite")
    joints = (values.reshape(-1, len(H36M_32), 3) / 1000).astype(np.float32)
    frame = coordinate_frame(joints, where)
    check(frame == "world", where, "positions in camera coordinates", _NEEDED)
    return joints


def _read_columns(file: Path, where: str) -> Float[np.ndarray, "*one F columns"]:
    """Read a CDF file, or its conversion by VideoPose3D (.mat) or by Martinez et al. (.h5)."""
    if file.suffix == ".mat":
        mat = loadmat(file)
        check("data" in mat, where, "expected a variable data", "convert the .cdf again")
        return mat["data"][0, 0]
    if file.suffix == ".h5":
        with open_unlocked(file) as h5:
            found = ", ".join(h5)
            check("3D_positions" in h5, where, f"expected a dataset 3D_positions, found {found}")
            return h5["3D_positions"][()].T
    cdf = cdflib.CDF(file, validate=True)
    info = cdf.cdf_info()
    names = [name for name in (*info.zVariables, *info.rVariables) if name]
    if not names:
        raise ValueError("it has no variables")
    check("Pose" in names, where, f"expected a variable Pose, found {', '.join(names)}", _NEEDED)
    return cdf["Pose"]
