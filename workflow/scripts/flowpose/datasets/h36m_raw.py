"""Reading Human3.6M's original 3D positions, and conversions by others.

Each file has one action of a subject: x y z of 32 joints in every frame, mm, in world coordinates
(docs/reference.md, 11).
"""

import re
import shutil
import tarfile
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path, PurePosixPath

import cdflib
import numpy as np
from jaxtyping import Float, Float32
from scipy.io import loadmat

from flowpose.datasets.h36m_labels import H36M_32, coordinate_frame
from flowpose.datasets.h36m_names import RAW_FOLDERS, RAW_KINDS, canonical_action
from flowpose.errors import FlowposeError, InputError, check
from flowpose.storage.whole_files import read_hdf5

# VideoPose3D requires exactly this number of actions of a subject. Here, fewer are allowed.
ACTIONS_OF_A_SUBJECT = 30

_MM_PER_M = 1000
_COLUMNS = 3 * len(H36M_32)
# Other pose data of Human3.6M, by the number of columns.
_OTHER_POSES = {64: "positions in the image (D2_Positions)", 78: "joint angles (D3_Angles)"}
# Bytes; recordings have a few MB.
_LARGEST_MEMBER = 100 * 1024**2

_NEEDED = "D3_Positions are needed, neither D2_Positions nor D3_Positions_mono nor angles"

Reader = Callable[[Path, object], np.ndarray]
Positions = dict[str, Float32[np.ndarray, "F 32 3"]]


def _refuse(error: InputError) -> None:
    raise error


def read_raw(
    path: Path | str, subject: str, on_bad_file: Callable[[InputError], None] = _refuse
) -> Positions:
    """The 3D positions of a subject, by the canonical names of the actions; m, world coordinates.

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
    for name, read in _from_folder(path, subject) if path.is_dir() else _from_tar(path, subject):
        action = canonical_action(name)
        check(action not in positions, path, f"{action} exists twice")
        try:
            positions[action] = read()
        except InputError as error:
            on_bad_file(error)
    return positions


def _from_folder(folder: Path, subject: str) -> Iterator[tuple[str, Callable[[], np.ndarray]]]:
    """For each file in a folder, its name and a function that reads the joints."""
    _check_subject(folder.resolve().name, subject, folder)
    for kind, read in _READERS.items():
        for part in RAW_FOLDERS:
            files = sorted((folder / part).glob(f"*{kind}"))
            for file in files:
                name = file.name.removesuffix(kind)
                yield name, partial(_read, file, read, name, file)
            if files:
                return
    raise InputError(
        f"{folder}: no 3D positions: expected {', '.join('*' + kind for kind in _READERS)} in it, "
        f"in {RAW_FOLDERS[0]} or in {RAW_FOLDERS[1]}"
    )


def _from_tar(path: Path, subject: str) -> Iterator[tuple[str, Callable[[], np.ndarray]]]:
    """The same for an archive. Call each function at once: the next file replaces this one."""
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
            _check_member(member, name, where)
            _check_subject(name.parts[0], subject, where)
            copy = Path(folder) / "pose.cdf"
            with archive.extractfile(member) as source, copy.open("wb") as target:  # type: ignore
                shutil.copyfileobj(source, target)
            count += 1
            yield name.stem, partial(_read, copy, _read_cdf, name.stem, where)
    check(
        count > 0,
        path,
        f"expected {subject}/MyPoseFeatures/D3_Positions/*.cdf in it, found none",
        f"the data set's archive is called Poses_D3_Positions_{subject}.tgz",
    )


def _check_member(member: tarfile.TarInfo, name: PurePosixPath, where: str) -> None:
    """Raise an InputError for members that the data set's archives never have."""
    check(
        member.isfile() and not name.is_absolute() and ".." not in name.parts,
        where,
        "refused: a link, or a path that leads out of the archive",
        "download the archive from the data set's site",
    )
    check(member.size <= _LARGEST_MEMBER, where, f"refused: {member.size} bytes, too large")


def _check_subject(found: str, subject: str, where: object) -> None:
    """Raise an InputError if a folder is named after another subject, whose cameras differ."""
    other = re.fullmatch(r"S\d+", found) and found != subject
    check(not other, where, f"expected files of {subject}, these are of {found}")


def _read(file: Path, read: Reader, name: str, where: object) -> Float32[np.ndarray, "F 32 3"]:
    """Read and check the positions of a file, m."""
    with _unreadable_named(where):
        values = np.asarray(read(file, where))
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


def _read_cdf(file: Path, where: object) -> Float[np.ndarray, "*one F columns"]:
    cdf = cdflib.CDF(file, validate=True)
    info = cdf.cdf_info()
    names = [name for name in (*info.zVariables, *info.rVariables) if name]
    if not names:
        raise ValueError("it has no variables")
    check("Pose" in names, where, f"expected a variable Pose, found {', '.join(names)}", _NEEDED)
    return cdf["Pose"]


def _read_mat(file: Path, where: object) -> Float[np.ndarray, "F columns"]:
    """Read a CDF file as converted by VideoPose3D's MATLAB script."""
    mat = loadmat(file)
    check("data" in mat, where, "expected a variable data", "convert the .cdf again")
    return mat["data"][0, 0]


def _read_h5(file: Path, where: object) -> Float[np.ndarray, "F columns"]:
    """Read a CDF file as converted by Martinez et al."""
    with read_hdf5(file) as h5:
        found = ", ".join(h5)
        check("3D_positions" in h5, where, f"expected a dataset 3D_positions, found {found}")
        return h5["3D_positions"][()].T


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


_READERS: dict[str, Reader] = dict(zip(RAW_KINDS, (_read_cdf, _read_mat, _read_h5), strict=True))
