"""The HDF5 files between the rules.

Every dataset has its axes and unit as attributes; the file has its provenance. Datasets have
chunks with gzip and checksums, in the format of HDF5 1.8, which all readers know.
"""

import json
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import MISSING, asdict, fields
from pathlib import Path
from typing import Any, get_args

import h5py
import numpy as np
from jaxtyping import jaxtyped

from flowpose import __version__
from flowpose._utils.streams import LazyStream, Stream
from flowpose.arrays import File
from flowpose.errors import check
from flowpose.io.atomic import FileForHdf5, atomic_write, wrap_read_errors
from flowpose.io.provenance import Provenance

_CHUNK_BYTES = 2**16
_FILTERS = {"compression": "gzip", "shuffle": True, "fletcher32": True}


@contextmanager
def create(path: File, provenance: Provenance) -> Iterator[h5py.File]:
    """A new file to fill, which appears at `path` when it is complete."""
    with (
        atomic_write(path) as temporary,
        FileForHdf5(temporary, "w+") as stream,
        h5py.File(stream, "w", libver=("v108", "v108")) as h5,
    ):
        write_text_attribute(h5, "flowpose_version", __version__)
        for name, value in asdict(provenance).items():
            plain = isinstance(value, str)
            write_text_attribute(h5, name, value if plain else json.dumps(value, sort_keys=True))
        yield h5


def open_unlocked(path: Path | str) -> h5py.File:
    """Open an HDF5 file without a lock, which some network disks do not support."""
    return h5py.File(path, "r", locking=False)


@contextmanager
def open_file(path: File) -> Iterator[h5py.File]:
    """Open a file to read; raises an InputError if it is missing or damaged."""
    check(Path(path).is_file(), path, "no such file", "run the workflow to make it")
    with wrap_read_errors(path):
        h5 = open_unlocked(path)
    with h5:
        # HDF5 checks the description of an item only when it is read, so read all of them now.
        with wrap_read_errors(path):
            names = ["/"]
            h5.visit(names.append)
            for name in names:
                list(h5[name].attrs)
        yield h5


def add(
    h5: h5py.Group, name: str, values: Any, axes: str, unit: str = "", joints: Sequence[str] = ()
) -> None:
    """Store an array, with the names of its axes ("frame joint xy"), its unit and its joints."""
    values, storage = np.asarray(values), {}
    if len(axes.split()) != values.ndim:
        raise ValueError(f"{name}: the axes {axes} for an array of shape {values.shape}")
    if values.ndim and 0 not in (frame := values.shape[1:]):
        n = min(len(values), 1 + _CHUNK_BYTES // values[0].nbytes) if len(values) else 1
        storage = {"chunks": (n, *frame), "maxshape": (None, *frame), **_FILTERS}
    dataset = h5.create_dataset(name, data=values, **storage)
    write_text_attribute(dataset, "axes", axes)
    write_text_attribute(dataset, "unit", unit)
    if joints:
        write_text_attribute(dataset, "joints", " ".join(joints))


def append(h5: h5py.Group, name: str, image: np.ndarray, axes: str, unit: str = "") -> None:
    """Add a frame to an array, or begin one. This takes a fifth of HDF5's own time."""
    # Imported here, so that other jobs start faster.
    from isal.isal_zlib import compress
    from numcodecs import Fletcher32, Shuffle

    if name not in h5:
        add(h5, name, image[None][:0], axes, unit)
    dataset = h5[name]
    if image.shape != dataset.shape[1:]:
        raise ValueError(f"{dataset.name}: shape {image.shape}, expected {dataset.shape[1:]}")
    dataset.resize(len(dataset) + 1, axis=0)
    image = np.ascontiguousarray(image, dataset.dtype)
    chunk = Fletcher32().encode(compress(Shuffle(image.itemsize).encode(image)))
    dataset.id.write_direct_chunk((len(dataset) - 1, *[0] * image.ndim), chunk)


def read(h5: h5py.Group, name: str) -> np.ndarray:
    """Read an array."""
    remedy = "delete the file, and run the workflow again"
    check(name in h5, h5.file.filename, f"{name}: no such dataset", remedy)
    with wrap_read_errors(h5.file.filename):
        return np.asarray(h5[name][()])


def read_text_attribute(item: h5py.Group | h5py.Dataset, name: str) -> str:
    """A text attribute of a file or array."""
    return item.attrs[name].decode()


def write_text_attribute(item: h5py.Group | h5py.Dataset, name: str, value: str) -> None:
    """Write a text attribute, which `read_text_attribute` reads."""
    # Of fixed length: HDF5 has no checksums for strings of variable length.
    encoded = value.encode()
    dtype = h5py.string_dtype("utf-8", max(1, len(encoded)))
    item.attrs.create(name, np.array(encoded, dtype))


def read_joint_names(h5: h5py.Group, name: str) -> tuple[str, ...]:
    """The joints along the joint axis of a stored array."""
    return tuple(read_text_attribute(h5[name], "joints").split())


def add_joints(
    h5: h5py.Group, name: str, values: np.ndarray, joints: Sequence[str], rows: str = "frame"
) -> None:
    """Store 3D joints (m), 2D joints (px), or a number for each joint."""
    axis, unit = {(3,): (" xyz", "m"), (2,): (" xy", "px"), (): ("", "")}[values.shape[2:]]
    add(h5, name, values, axes=f"{rows} joint{axis}", unit=unit, joints=joints)


def read_fields(h5: h5py.Group, kind: Any, **others: Any) -> Any:
    """A dataclass of `others`, and of arrays with the names and shapes of its remaining fields."""
    with jaxtyped("context"):
        for of in fields(kind):
            if of.name not in others and (of.name in h5 or of.default is MISSING):
                others[of.name] = read(h5, of.name)
                # Of a type such as `Flow | None`, the first part.
                wanted: Any = next(iter(get_args(of.type)), of.type)
                found = f"found {h5[of.name].shape} of {h5[of.name].dtype}"
                problem = f"{of.name}: expected {wanted.dtype.__name__} ({wanted.dim_str}), {found}"
                check(isinstance(others[of.name], wanted), h5.file.filename, problem)
    return kind(**others)


def read_stream(h5: h5py.Group, name: str) -> Stream[np.ndarray]:
    """An array to read frame by frame."""
    dataset, file = h5[name], h5.file.filename
    return LazyStream(wrap_read_errors(file)(lambda t: dataset[t]), range(len(dataset)))
