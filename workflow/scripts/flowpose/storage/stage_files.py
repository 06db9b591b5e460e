"""The HDF5 files between the rules.

Every dataset has its axes and unit as attributes; the file has its provenance. Datasets have
chunks with gzip and checksums, in the format of HDF5 1.8, which all readers know.
"""

import json
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import asdict
from pathlib import Path
from typing import Any

import h5py
import numpy as np

from flowpose import __version__
from flowpose.errors import check
from flowpose.storage.provenance import Provenance
from flowpose.storage.whole_files import FileForHdf5, damage_named, read_hdf5, replacing

_CHUNK_BYTES = 2**16


@contextmanager
def create(path: Path | str, provenance: Provenance) -> Iterator[h5py.File]:
    """A new file to fill, which appears at `path` when it is complete."""
    with (
        replacing(path) as temporary,
        FileForHdf5(temporary, "w+") as stream,
        h5py.File(stream, "w", libver=("v108", "v108")) as h5,
    ):
        set_text(h5, "flowpose_version", __version__)
        for name, value in asdict(provenance).items():
            plain = isinstance(value, str)
            set_text(h5, name, value if plain else json.dumps(value, sort_keys=True))
        yield h5


@contextmanager
def opened(path: Path | str) -> Iterator[h5py.File]:
    """Open a file to read; raises an InputError if it is missing or damaged."""
    check(Path(path).is_file(), path, "no such file", "run the workflow to make it")
    with damage_named(path):
        h5 = read_hdf5(path)
    with h5:
        # HDF5 checks the description of an item only when it is read, so read all of them now.
        with damage_named(path):
            names = ["/"]
            h5.visit(names.append)
            for name in names:
                list(h5[name].attrs)
        yield h5


def add(h5: h5py.Group, name: str, values: np.ndarray, **details: Any) -> None:
    """Store an array. Its `axes`, `unit` and `joints` are those of `add_stream`."""
    values = np.asarray(values)
    frames = min(len(values), 1 + _CHUNK_BYTES // values[0].nbytes) if values.size > 1 else 1
    add_stream(h5, name, values.shape, values.dtype, frames=frames, **details)[...] = values


def add_stream(
    h5: h5py.Group,
    name: str,
    shape: tuple[int | None, ...],
    dtype: np.dtype | str,
    *,
    axes: str,
    unit: str = "",
    joints: Sequence[str] = (),
    frames: int = 1,
) -> h5py.Dataset:
    """An array to fill frame by frame, with its axes' names (`"frame joint xy"`), unit and joints.

    An axis of length None starts empty and can be resized. A chunk has this many `frames`.
    """
    names = axes.split()
    if len(names) != len(shape):
        raise ValueError(f"{name}: {len(names)} axes named for an array of shape {shape}")
    storage: dict[str, object] = {"maxshape": shape if None in shape else None}
    if shape and 0 not in shape:
        storage |= {"compression": "gzip", "shuffle": True}
        storage |= {"fletcher32": True, "chunks": (frames, *shape[1:])}
    dataset = h5.create_dataset(name, tuple(n or 0 for n in shape), dtype, **storage)
    set_text(dataset, "axes", axes)
    set_text(dataset, "unit", unit)
    if joints:
        set_text(dataset, "joints", " ".join(joints))
    return dataset


def write_frame(dataset: h5py.Dataset, t: int, values: np.ndarray) -> None:
    """The same as `dataset[t] = values` for a stream of images, in a fifth of HDF5's time."""
    # Imported here, so that other jobs start faster.
    from isal.isal_zlib import compress
    from numcodecs import Fletcher32, Shuffle

    if values.shape != dataset.shape[1:]:
        raise ValueError(f"{dataset.name}: shape {values.shape}, expected {dataset.shape[1:]}")
    if t >= len(dataset):
        dataset.resize(t + 1, axis=0)
    values = np.ascontiguousarray(values, dataset.dtype)
    chunk = Fletcher32().encode(compress(Shuffle(values.itemsize).encode(values)))
    dataset.id.write_direct_chunk((t, *[0] * values.ndim), chunk)


def read(h5: h5py.Group, name: str, shape: tuple[int | None, ...] | None = None) -> np.ndarray:
    """Read an array and check its shape, in which None is any length."""
    where = f"{h5.file.filename}: {name}"
    check(name in h5, where, "no such dataset", "delete the file, and run the workflow again")
    dataset = h5[name]
    fits = shape is None or (
        len(shape) == dataset.ndim
        and all(want in (None, have) for want, have in zip(shape, dataset.shape, strict=True))
    )
    check(fits, where, f"expected shape {shape}, found {dataset.shape}")
    with damage_named(h5.file.filename):
        return np.asarray(dataset[()])


def text(item: h5py.Group | h5py.Dataset, name: str) -> str:
    """A text attribute of a file or array."""
    return item.attrs[name].decode()


def set_text(item: h5py.Group | h5py.Dataset, name: str, value: str) -> None:
    """Write a text attribute, which `text` reads."""
    # Of fixed length: HDF5 has no checksums for strings of variable length.
    encoded = value.encode()
    dtype = h5py.string_dtype("utf-8", max(1, len(encoded)))
    item.attrs.create(name, np.array(encoded, dtype))


def joint_names(h5: h5py.Group, name: str) -> tuple[str, ...]:
    """The joints along the joint axis of a stored array."""
    return tuple(text(h5[name], "joints").split())
