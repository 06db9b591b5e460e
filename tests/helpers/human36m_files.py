"""Writers of small files in the formats of Human3.6M. The labels are those in golden/vp3d.npz."""

import io
import tarfile
from pathlib import Path

import h5py
import numpy as np
import scipy.io
from cdflib.cdfwrite import CDF

GOLDEN = np.load(Path(__file__).parents[1] / "golden" / "vp3d.npz")
ACTIONS = ("Walking", "Eating 1")
# For each subject and action: joints in world coordinates, (9, 32, 3), m.
POSITIONS = {
    subject: {action: GOLDEN[f"pos3d/{subject}/{action}"] for action in ACTIONS}
    for subject in ("S9", "S11")
}


def raw(subject: str, action: str) -> np.ndarray:
    """The content of a label file of the dataset, (F, 96), mm."""
    return GOLDEN[f"raw_mm/{subject}/{action}"].reshape(-1, 96)


def write_cdf(path: Path, values: np.ndarray, variable: str = "Pose", compressed: int = 0) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    cdf = CDF(path, {"Majority": "row_major", "Compressed": compressed, "Checksum": True})
    spec = {
        "Variable": variable,
        "Data_Type": CDF.CDF_FLOAT,
        "Num_Elements": 1,
        "Rec_Vary": True,
        "Dim_Sizes": list(values.shape),
    }
    cdf.write_var(spec, var_data=values[None])
    cdf.close()


def write_mat(path: Path, values: np.ndarray) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    cell = np.empty((1, 1), object)
    cell[0, 0] = values
    scipy.io.savemat(path, {"data": cell})


def write_h5(path: Path, values: np.ndarray) -> None:
    path.parent.mkdir(parents=True, exist_ok=True)
    with h5py.File(path, "w") as h5:
        h5["3D_positions"] = values.T


def write_subject(folder: Path, kind: str, subject: str = "S9") -> Path:
    """Write the label files of a subject. `kind` is their suffix: .cdf, .cdf.mat or .h5."""
    for action in ACTIONS:
        if kind == ".h5":
            write_h5(folder / f"MyPoses/3D_positions/{action}.h5", raw(subject, action))
        else:
            write = write_mat if kind == ".cdf.mat" else write_cdf
            write(folder / f"MyPoseFeatures/D3_Positions/{action}{kind}", raw(subject, action))
    return folder


def write_tgz(path: Path, folder: Path, subject: str = "S9") -> Path:
    """Pack the folder of a subject into an archive, like the dataset."""
    with tarfile.open(path, "w:gz") as archive:
        archive.add(folder, subject)
    return path


def add_member(archive: tarfile.TarFile, name: str, content: bytes) -> None:
    member = tarfile.TarInfo(name)
    member.size = len(content)
    archive.addfile(member, io.BytesIO(content))


def save(path: Path, **objects) -> Path:
    """Write an npz file with pickled objects."""
    np.savez(path, **{name: np.array(value, object) for name, value in objects.items()})
    return path
