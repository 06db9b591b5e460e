"""Making VideoPose3D's label files from Human3.6M's 3D positions, or conversions by others.

Each file has one action of a subject: x y z of 32 joints in every frame, mm, in world coordinates
(docs/reference.md, 11).
"""

import re
import shutil
import tarfile
import tempfile
from collections.abc import Callable, Iterator, Mapping
from contextlib import contextmanager
from pathlib import Path, PurePosixPath
from typing import Any

import cdflib
import numpy as np
from jaxtyping import Float, Float32
from scipy.io import loadmat

from flowpose.datasets.h36m_cameras import Camera
from flowpose.datasets.h36m_labels import H36M_32, coordinate_frame
from flowpose.datasets.h36m_names import (
    CAMERAS,
    RAW_FOLDERS,
    RAW_KINDS,
    UNLABELLED,
    canonical_action,
)
from flowpose.errors import FlowposeError, InputError, check
from flowpose.pose.skeletons import Skeleton
from flowpose.storage.whole_files import read_hdf5, replacing

# VideoPose3D requires exactly this number of actions of a subject. Here, fewer are allowed.
ACTIONS_OF_A_SUBJECT = 30

_MM_PER_M = 1000
_COLUMNS = 3 * len(H36M_32)
# Other pose data of Human3.6M, by the number of columns.
_OTHER_POSES = {64: "positions in the image (D2_Positions)", 78: "joint angles (D3_Angles)"}
# Bytes; recordings have a few MB.
_LARGEST_MEMBER = 100 * 1024**2
_NEEDED = "D3_Positions are needed, neither D2_Positions nor D3_Positions_mono nor angles"

# By the canonical name of the action: joints in world coordinates, m.
Positions = dict[str, Float32[np.ndarray, "F 32 3"]]


def _refuse(error: InputError) -> None:
    raise error


def read_raw(
    path: Path | str, subject: str, on_bad_file: Callable[[InputError], None] = _refuse
) -> Positions:
    """The 3D positions of a subject.

    Args:
        path: the folder of the subject, or its subfolder with files of type .cdf, .cdf.mat or .h5
            (only the first of these types is read); or the subject's official .tgz.
        on_bad_file: called with the error if a file has other data, or is truncated or damaged.
            Unless it raises, this action is left out.

    Raises:
        InputError: there are no such files, or they belong to another subject.
    """
    path = Path(path)
    check(path.exists(), path, "no such file or folder", "see the config's human36m.raw")
    positions: Positions = {}
    files = _from_folder(path, subject) if path.is_dir() else _from_tar(path, subject)
    for name, file, where in files:
        action = canonical_action(name)
        check(action not in positions, path, f"{action} exists twice")
        try:
            positions[action] = _read(name, file, where)
        except InputError as error:
            on_bad_file(error)
    return positions


def write_labels(
    path_3d: Path | str, path_2d: Path | str, subjects: Mapping[str, Positions], skeleton: Skeleton
) -> None:
    """Write both label files, without UNLABELLED. `skeleton` is that of the 2D labels."""
    kept = [H36M_32.index[joint] for joint in skeleton.joints]
    world, projected = {}, {}
    for subject, actions in subjects.items():
        cameras = [Camera(subject, name) for name in CAMERAS]
        world[subject] = {
            a: joints for a, joints in actions.items() if (subject, a) not in UNLABELLED
        }
        projected[subject] = {
            action: [camera.project(camera.from_world(joints[:, kept])) for camera in cameras]
            for action, joints in world[subject].items()
        }
    left = [i for i, name in enumerate(skeleton.joints) if name.startswith("l_")]
    right = [i for i, name in enumerate(skeleton.joints) if name.startswith("r_")]
    metadata = {"num_joints": len(skeleton), "keypoints_symmetry": [left, right]}
    _save(path_3d, positions_3d=world)
    _save(path_2d, positions_2d=projected, metadata=metadata)


def _save(path: Path | str, **entries: Any) -> None:
    with replacing(path) as temporary, temporary.open("wb") as stream:
        np.savez_compressed(stream, **entries)


def _from_folder(folder: Path, subject: str) -> Iterator[tuple[str, Path, str]]:
    """For each file in a folder, the name of its action, its path, and its name in messages."""
    _check_subject(folder.resolve().name, subject, folder)
    for kind in RAW_KINDS:
        for part in RAW_FOLDERS:
            files = sorted((folder / part).glob(f"*{kind}"))
            for file in files:
                yield file.name.removesuffix(kind), file, str(file)
            if files:
                return
    raise InputError(
        f"{folder}: no 3D positions: expected {', '.join('*' + kind for kind in RAW_KINDS)} in it, "
        f"in {RAW_FOLDERS[0]} or in {RAW_FOLDERS[1]}"
    )


def _from_tar(path: Path, subject: str) -> Iterator[tuple[str, Path, str]]:
    """The same for an archive. Read each file at once: the next file replaces this one."""
    count = 0
    with (
        _unreadable_named(path),
        tempfile.TemporaryDirectory() as folder,
        tarfile.open(path) as archive,
    ):
        for member in archive:
            name = PurePosixPath(member.name)
            if name.parent.name != "D3_Positions" or name.suffix != ".cdf":
                continue
            where = f"{path}: {member.name}"
            check(
                member.isfile() and not name.is_absolute() and ".." not in name.parts,
                where,
                "refused: a link, or a path that leads out of the archive",
                "download the archive from the data set's site",
            )
            check(member.size <= _LARGEST_MEMBER, where, f"refused: {member.size} bytes, too large")
            _check_subject(name.parts[0], subject, where)
            copy = Path(folder) / "pose.cdf"
            with archive.extractfile(member) as source, copy.open("wb") as target:  # type: ignore
                shutil.copyfileobj(source, target)
            count += 1
            yield name.stem, copy, where
    check(
        count > 0,
        path,
        f"expected {subject}/MyPoseFeatures/D3_Positions/*.cdf in it, found none",
        f"the data set's archive is called Poses_D3_Positions_{subject}.tgz",
    )


def _check_subject(found: str, subject: str, where: object) -> None:
    """Raise an InputError if a folder is named after another subject, whose cameras differ."""
    other = re.fullmatch(r"S\d+", found) and found != subject
    check(not other, where, f"expected files of {subject}, these are of {found}")


def _read(name: str, file: Path, where: str) -> Float32[np.ndarray, "F 32 3"]:
    """Read and check the positions of a file, m."""
    with _unreadable_named(where):
        values = np.asarray(_read_columns(file, where))
    columns = values.shape[-1] if values.ndim else 0
    check(
        columns == _COLUMNS,
        where,
        f"expected {_COLUMNS} columns, x y z of {len(H36M_32)} joints, found {columns}"
        + (f": {_OTHER_POSES[columns]}" if columns in _OTHER_POSES else ""),
        _NEEDED,
    )
    camera = name.rpartition(".")[2] if "." in name else ""
    check(not camera, where, f"positions in the coordinates of camera {camera}", _NEEDED)
    check(values.size > 0 and bool(np.isfinite(values).all()), where, "values that are not finite")
    joints = (values.reshape(-1, len(H36M_32), 3) / _MM_PER_M).astype(np.float32)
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
        with read_hdf5(file) as h5:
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


@contextmanager
def _unreadable_named(where: object) -> Iterator[None]:
    """Replace a parser's errors about a damaged file by one that names the file."""
    try:
        yield
    except FlowposeError:
        raise
    except Exception as error:
        raise InputError(
            f"{where}: cannot be read: {error!r} (truncated or damaged? download it again)"
        ) from error
