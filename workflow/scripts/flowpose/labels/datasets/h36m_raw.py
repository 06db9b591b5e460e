"""Convert Human3.6M's original 3D joint positions to VideoPose3D's two label files.

Each original file holds one action of one subject: x, y and z of 32 joints in every frame, in
millimetres in world coordinates. The conversion prepares the ground truth for an evaluation on
Human3.6M (docs/reference/authors-code.md, section 11). The module `h36m_labels` reads the resulting
files.
"""

import logging
import re
import shutil
import tarfile
from collections.abc import Callable, Iterator, Mapping
from pathlib import Path, PurePosixPath
from tempfile import TemporaryDirectory
from typing import NamedTuple

import cdflib
import numpy as np
from jaxtyping import Float, Float32
from scipy.io import loadmat

from flowpose.arrays import File
from flowpose.errors import InputError, Message, check, wrap_parse_errors
from flowpose.geometry.skeletons import HUMAN36M_17
from flowpose.io.storage.atomic import atomic_write
from flowpose.io.storage.hdf5 import open_unlocked
from flowpose.labels.datasets.h36m_cameras import H36mCamera
from flowpose.labels.datasets.h36m_contents import ARCHIVE_MEMBERS, find_raw_files
from flowpose.labels.datasets.h36m_labels import H36M_32, RawJoints, infer_coordinate_frame
from flowpose.labels.datasets.h36m_names import (
    CAMERAS,
    RAW_FOLDERS,
    RAW_SUFFIXES,
    canonical_action,
)

# VideoPose3D requires exactly this number of actions per subject. Here, fewer are allowed.
ACTIONS_PER_SUBJECT = 30

_N_COLUMNS = 3 * len(H36M_32)
# Other downloads of Human3.6M that users may give by mistake, by their number of columns.
_OTHER_FEATURES: dict[int, Message] = {
    64: "positions in the image (D2_Positions)",
    78: "joint angles (D3_Angles)",
}
# Protects against decompression bombs. Real recordings have a few MB.
_MAX_MEMBER_BYTES = 100 * 1024**2
_DAMAGED_REMEDY = "truncated or damaged? download it again"
_WRONG_FEATURE_REMEDY = "D3_Positions are needed, not D2_Positions, D3_Positions_mono or angles"

# By the canonical name of the action: joints in world coordinates, m.
Actions = dict[str, RawJoints]

_log = logging.getLogger(__name__)


class _RawFile(NamedTuple):
    """An original Human3.6M file with the 3D joint positions of one action.

    Attributes:
        action: The action as it is spelt in the file's name, such as "TakingPhoto 1".
        path: Where the file can be read. For a file from an archive, this is a temporary copy.
        where: The name of the file in error messages.
    """

    action: str
    path: Path
    where: str


def write_label_files(raw: Mapping[str, File], path_3d: File, path_2d: File) -> None:
    """Convert Human3.6M's original 3D joint positions to VideoPose3D's 3D and 2D label files.

    An action whose file is damaged or of the wrong kind is left out with a warning.

    Args:
        raw: For each subject, such as "S9", the folder or the official `.tgz` archive with the
            subject's 3D positions.
        path_3d: The npz file to write with the 3D joints in world coordinates, in metres.
        path_2d: The npz file to write with 17 of these joints in the four cameras, in pixels.

    Raises:
        InputError: No 3D positions are found for a subject, or an archive is damaged or unsafe.
    """
    subjects = {name: read_raw(path, name, on_bad_file=_log.warning) for name, path in raw.items()}
    for name, actions in subjects.items():
        names = ", ".join(sorted(actions))
        _log.info("%s: read %d of %d actions: %s", name, len(actions), ACTIONS_PER_SUBJECT, names)
    write_labels(path_3d, path_2d, subjects)


def read_raw(path: File, subject: str, on_bad_file: Callable | None = None) -> Actions:
    """Read the 3D joint positions of all actions of one subject from Human3.6M's original files.

    Args:
        path: The subject's folder, its subfolder with the positions, or the official archive
            `Poses_D3_Positions_<subject>.tgz`.
        subject: The subject, such as "S9".
        on_bad_file: A function that receives the InputError for a damaged or wrong file, whose
            action is then left out. If None, the error is raised.

    Returns:
        For each action, by VideoPose3D's name for it, the 32 joints in metres in world coordinates,
        shape (F, 32, 3).

    Raises:
        InputError: There are no 3D positions of this subject, an action occurs twice, the archive
            is damaged or unsafe, or a file is bad and `on_bad_file` is None.
    """
    path = Path(path)
    check(path.exists(), path, "no such file or folder", "correct the config's human36m.raw")
    files = _iter_folder(path, subject) if path.is_dir() else _iter_archive(path, subject)
    positions: Actions = {}
    for file in files:
        action = canonical_action(file.action)
        problem = f"the action {action} exists twice, as two files hold this recording"
        check(action not in positions, path, problem, "remove one of the two files")
        try:
            positions[action] = _read_positions(file)
        except InputError as error:
            if on_bad_file is None:
                raise
            on_bad_file(error)
    return positions


def write_labels(path_3d: File, path_2d: File, subjects: Mapping[str, Actions]) -> None:
    """Write Human3.6M's 3D joints and their 2D projections in VideoPose3D's two label files.

    Unlike VideoPose3D, this keeps the action "Directions" of S11.

    Args:
        path_3d: The npz file to write with the 3D joints in world coordinates, in metres.
        path_2d: The npz file to write with 17 of these joints in the four cameras, in pixels.
        subjects: By subject and then by action, the 32 joints in metres in world coordinates, shape
            (F, 32, 3).
    """
    joint_indices = [H36M_32.index[joint] for joint in HUMAN36M_17.joints]
    labels_3d: dict[str, Actions] = {}
    labels_2d: dict[str, dict[str, list[np.ndarray]]] = {}
    for subject, actions in subjects.items():
        cameras = [H36mCamera(subject, name) for name in CAMERAS]
        labels_3d[subject] = {}
        labels_2d[subject] = {}
        for action, joints in actions.items():
            points = joints[:, joint_indices]
            views = [camera.project(camera.from_world(points)) for camera in cameras]
            labels_3d[subject][action] = joints
            labels_2d[subject][action] = views
    left = [i for i, name in enumerate(HUMAN36M_17.joints) if name.startswith("l_")]
    right = [i for i, name in enumerate(HUMAN36M_17.joints) if name.startswith("r_")]
    metadata = {"num_joints": len(HUMAN36M_17), "keypoints_symmetry": [left, right]}
    with atomic_write(path_3d) as temporary, temporary.open("wb") as stream:
        np.savez_compressed(stream, positions_3d=np.array(labels_3d))
    with atomic_write(path_2d) as temporary, temporary.open("wb") as stream:
        np.savez_compressed(stream, positions_2d=np.array(labels_2d), metadata=np.array(metadata))


def _iter_folder(folder: Path, subject: str) -> Iterator[_RawFile]:
    """Yield the files with a Human3.6M subject's 3D joint positions from a folder, one per action.

    An InputError is raised if there is none, or if the folder is named after another subject.
    """
    root = folder.resolve()
    for subfolder in RAW_FOLDERS:
        if subfolder != "." and root.match(subfolder):
            root = root.parents[subfolder.count("/")]
    _check_subject(root.name, subject, folder)
    if files := find_raw_files(folder):
        yield from (_RawFile(action, path, str(path)) for action, path in files.items())
        return
    patterns = ", ".join(f"*{suffix}" for suffix in RAW_SUFFIXES)
    subfolders = " or in ".join(name for name in RAW_FOLDERS if name != ".")
    raise InputError(f"{folder}: no 3D positions: expected {patterns} in it, in {subfolders}")


def _iter_archive(path: Path, subject: str) -> Iterator[_RawFile]:
    """Yield the `.cdf` files with 3D joint positions from a Human3.6M subject's `.tgz` archive.

    All files are extracted to the same temporary path, so each must be read before the next one is
    requested. An InputError is raised if the archive is damaged or unsafe, belongs to another
    subject, or has no such files.
    """
    n_files = 0
    with (
        wrap_parse_errors(path, "a readable file", _DAMAGED_REMEDY),
        TemporaryDirectory() as folder,
        tarfile.open(path) as archive,
    ):
        for member in archive:
            name = PurePosixPath(member.name)
            if not name.match(ARCHIVE_MEMBERS):
                continue
            where = f"{path}: {member.name}"
            _check_member(member, where)
            _check_subject(name.parts[0], subject, where)
            extracted = Path(folder) / "pose.cdf"
            with archive.extractfile(member) as source, extracted.open("wb") as target:  # type: ignore
                shutil.copyfileobj(source, target)
            n_files += 1
            yield _RawFile(name.stem, extracted, where)
    problem = f"expected {subject}/MyPoseFeatures/D3_Positions/*.cdf in the archive, found none"
    remedy = f"the dataset's archive is called Poses_D3_Positions_{subject}.tgz"
    check(n_files > 0, path, problem, remedy)


def _check_member(member: tarfile.TarInfo, where: str) -> None:
    """Raise an InputError if an entry of a tar archive is unsafe to extract.

    An entry is unsafe if it is not a regular file, if its path leads out of the archive, or if it
    is larger than 100 MiB. `where` names the entry in the message.
    """
    name = PurePosixPath(member.name)
    is_safe = member.isfile() and not name.is_absolute() and ".." not in name.parts
    problem = "refused: this entry is a link, or its path leads out of the archive"
    check(is_safe, where, problem, "download the archive from the dataset's site")
    problem = f"refused: {member.size} bytes is too large for a file of joint positions"
    check(member.size <= _MAX_MEMBER_BYTES, where, problem, "use the dataset's official archive")


def _check_subject(folder_name: str, subject: str, where: object) -> None:
    """Raise an InputError if a folder named like "S9" is not the expected Human3.6M subject's.

    Reading another subject's files would give wrong ground truth, because the camera calibration
    differs between subjects. Folders with other kinds of name are not checked. `where` is the path
    to show in the error message.
    """
    is_other_subject = re.fullmatch(r"S\d+", folder_name) and folder_name != subject
    problem = f"expected files of {subject}, found files of {folder_name}"
    check(not is_other_subject, where, problem, "correct this subject's path in human36m.raw")


def _read_positions(file: _RawFile) -> Float32[np.ndarray, "F 32 3"]:
    """Read one action's 32 joints from an original Human3.6M file, in metres, shape (F, 32, 3).

    An InputError is raised if the file is damaged, or holds anything other than 3D positions in
    world coordinates, such as the data set's 2D positions or joint angles.
    """
    where = file.where
    with wrap_parse_errors(file.path, "a readable file", _DAMAGED_REMEDY, name=where):
        table = np.asarray(_read_table(file.path, where))
    n_columns = table.shape[-1] if table.ndim > 0 else 0
    problem = f"expected {_N_COLUMNS} columns, x y z of {len(H36M_32)} joints, found {n_columns}"
    if n_columns in _OTHER_FEATURES:
        problem += f": {_OTHER_FEATURES[n_columns]}"
    check(n_columns == _N_COLUMNS, where, problem, _WRONG_FEATURE_REMEDY)
    # The files of D3_Positions_mono are named `<action>.<camera>`.
    camera = file.action.rpartition(".")[2] if "." in file.action else ""
    problem = f"the positions are in the coordinates of camera {camera}"
    check(not camera, where, problem, _WRONG_FEATURE_REMEDY)
    problem = "the joint positions are empty, or some values are not finite"
    check(table.size > 0 and np.isfinite(table).all(), where, problem, _DAMAGED_REMEDY)

    joints = (table.reshape(-1, len(H36M_32), 3) / 1000).astype(np.float32)
    is_world = infer_coordinate_frame(joints, where) == "world"
    check(is_world, where, "the positions are in camera coordinates", _WRONG_FEATURE_REMEDY)
    return joints


def _read_table(path: Path, where: str) -> Float[np.ndarray, "*batch F columns"]:
    """Load the raw array of a Human3.6M pose file, with one row per frame and unchanged units.

    The file is an original `.cdf`, or its conversion by VideoPose3D (`.mat`) or by Martinez et al.
    (`.h5`). `where` names the file in error messages.
    """
    if path.suffix == ".mat":
        variables = loadmat(path)
        check("data" in variables, where, "it has no variable 'data'", "convert the .cdf again")
        return variables["data"][0, 0]
    if path.suffix == ".h5":
        with open_unlocked(path) as h5:
            problem = f"expected a dataset named 3D_positions, found {', '.join(h5)}"
            check("3D_positions" in h5, where, problem, _WRONG_FEATURE_REMEDY)
            return h5["3D_positions"][()].T
    cdf = cdflib.CDF(path, validate=True)
    info = cdf.cdf_info()
    names = [name for name in (*info.zVariables, *info.rVariables) if name]
    if not names:
        raise ValueError("the CDF file has no variables")
    problem = f"expected a variable named Pose, found {', '.join(names)}"
    check("Pose" in names, where, problem, _WRONG_FEATURE_REMEDY)
    return cdf["Pose"]
