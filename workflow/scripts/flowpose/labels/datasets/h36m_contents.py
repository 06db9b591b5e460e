"""List the recordings that Human3.6M's labels have, without reading the joints.

Snakemake imports this module while it plans the jobs, so it must not import third-party packages.
"""

import pickle
import tarfile
import zipfile
from itertools import product
from pathlib import Path, PurePosixPath
from typing import Any

from flowpose.errors import wrap_parse_errors
from flowpose.labels.datasets.h36m_names import RAW_FOLDERS, RAW_SUFFIXES

# The files with 3D positions in a subject's official archive.
ARCHIVE_MEMBERS = "D3_Positions/[!.]*.cdf"
# An npy file begins with a magic text and a version, and then has two bytes with its header's size.
_NPY_PREFIX_BYTES = 8


def find_raw_files(folder: Path) -> dict[str, Path]:
    """Find the original files of 3D positions in a subject's folder, by the action in their names.

    The known formats (.cdf, .cdf.mat, .h5) and subfolders are tried in order, and only the first
    combination that has files is used.
    """
    for suffix, subfolder in product(RAW_SUFFIXES, RAW_FOLDERS):
        # A Mac adds a hidden file ._NAME to each file that it copies or packs.
        if paths := sorted((folder / subfolder).glob(f"[!.]*{suffix}")):
            return {path.name.removesuffix(suffix): path for path in paths}
    return {}


def list_archive_actions(path: Path) -> list[str]:
    """List the actions in a subject's `.tgz` archive of 3D positions, as its files spell them.

    Raises:
        InputError: The archive is missing or damaged.
    """
    with wrap_parse_errors(path, "a readable archive"), tarfile.open(path) as archive:
        names = map(PurePosixPath, archive.getnames())
        return [name.stem for name in names if name.match(ARCHIVE_MEMBERS)]


def list_label_keys(path: Path) -> dict[str, list[str]]:
    """List the recordings in VideoPose3D's file `data_3d_h36m.npz`.

    Returns:
        The keys of each subject: actions such as "Walking 1", or for labels in camera coordinates,
        actions with their camera, such as "Walking 1.60457274".

    Raises:
        InputError: The file is missing, damaged or of another format.
    """
    with (
        wrap_parse_errors(path, "a label file of Human3.6M"),
        zipfile.ZipFile(path) as archive,
        archive.open("positions_3d.npy") as stream,
    ):
        stream.read(_NPY_PREFIX_BYTES)
        stream.read(int.from_bytes(stream.read(2), "little"))
        # NumPy stores the dictionary as an array with one element.
        (subjects,) = _KeyUnpickler(stream, encoding="latin1").load().content
        return {str(subject): list(map(str, keys)) for subject, keys in subjects.items()}


class _Skipped:
    """Stands for every class and function that a pickle names, so that none of them is run."""

    def __init__(self, *_: Any) -> None:
        self.content: Any = None

    def __setstate__(self, state: Any) -> None:
        # An array's state ends with its content, which is a list only in an array of objects.
        self.content = state[-1] if isinstance(state[-1], list) else None


class _KeyUnpickler(pickle._Unpickler):
    """Loads the dictionaries of a pickle without their arrays. `io.pickles` explains the base."""

    def find_class(self, module: str, name: str) -> Any:
        """Replace any class or function by `_Skipped`."""
        return dict if name == "OrderedDict" else _Skipped
