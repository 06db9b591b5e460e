"""Low-level functions for the HDF5 files that pass results between the workflow's rules.

The files describe themselves: each dataset has the names of its axes and its unit as attributes,
and each file records how it was made. Datasets are chunked, compressed with gzip, and protected by
checksums. The file format is HDF5 1.8, which all common readers support.
"""

import json
import signal
import threading
from collections.abc import Iterable, Iterator, Sequence
from contextlib import ExitStack, contextmanager
from dataclasses import MISSING, fields
from pathlib import Path
from typing import Any, NamedTuple, get_args

import h5py
import numpy as np
from jaxtyping import jaxtyped

from flowpose import __version__
from flowpose._utils.streams import LazyStream, Stream
from flowpose.arrays import File
from flowpose.doubts import Doubt, gather_doubts
from flowpose.errors import check
from flowpose.io.storage.atomic import DeferredErrorFile, atomic_write, wrap_read_errors
from flowpose.io.storage.provenance import Provenance
from flowpose.io.storage.versions import VERSION_ITEM, upgrade_attributes

# Small rows share a chunk of about this size, because tiny chunks are slow and compress badly.
_CHUNK_BYTES = 2**16
_FILTERS = {"compression": "gzip", "shuffle": True, "fletcher32": True}
_FILTER_IDS = [h5py.h5z.FILTER_SHUFFLE, h5py.h5z.FILTER_DEFLATE, h5py.h5z.FILTER_FLETCHER32]


@contextmanager
def _postpone_interrupts() -> Iterator[None]:
    """Let Ctrl-C and SIGTERM take effect only after a `with` block or a decorated function.

    h5py does not reliably pass an interruption on to its caller, so the run might not stop.
    """
    received: list[int] = []
    try:
        with ExitStack() as restore:
            for number in signal.SIGINT, signal.SIGTERM:
                handler = signal.getsignal(number)
                # Handlers run only in the main thread.
                if callable(handler) and threading.current_thread() is threading.main_thread():
                    restore.callback(signal.signal, number, handler)
                    signal.signal(number, lambda number, _: received.append(number))
            yield
    finally:
        if received:
            signal.raise_signal(received[0])


@_postpone_interrupts()
def _close(h5: h5py.File) -> None:
    h5.close()


@contextmanager
def create(path: File, provenance: Provenance, *results: object) -> Iterator[h5py.File]:
    """Create an HDF5 result file for writing in a `with` block, and record how it was made.

    The write is atomic: the file appears at `path` only if the block succeeds.

    Args:
        path: The file to create or replace.
        provenance: The record of how the file was made (rule, parameters, input hashes), which is
            stored in the file's attributes.
        *results: The results that the file will hold. Their doubts join those of `provenance`.

    Yields:
        The open file.

    Raises:
        FlowposeError: The disk is full.
    """
    stamp = provenance.stamp
    with atomic_write(path) as temporary, DeferredErrorFile(temporary, "w+") as stream:
        with ExitStack() as stack:
            with _postpone_interrupts():
                size = stamp.count_bytes() if stamp.sources else None
                h5 = h5py.File(stream, "w", libver=("v108", "v108"), userblock_size=size)
                stack.callback(_close, h5)
            write_text_attribute(h5, "flowpose_version", __version__)
            h5.attrs.update(VERSION_ITEM)
            yield h5
            # Only now are all doubts known, because a result may be computed while it is written.
            record = vars(provenance) | {"doubts": gather_doubts(*results, provenance)}
            del record["stamp"]
            for name, value in record.items():
                text = value if isinstance(value, str) else json.dumps(value, sort_keys=True)
                write_text_attribute(h5, name, text)
        if stamp.sources:
            stamp.write(stream)


def read_record(path: File, name: str) -> dict[str, Any]:
    """Read the "inputs" or the "parameters" of an HDF5 file's provenance, or {} if it has none.

    Raises:
        InputError: The file is damaged.
    """
    with wrap_read_errors(path), open_unlocked(path) as h5:
        return dict(json.loads(read_attributes(h5, name).get(name, "{}")))


def read_doubts(path: File) -> tuple[Doubt, ...]:
    """Read the known reasons why the result in an HDF5 file may be wrong.

    Raises:
        InputError: The file is damaged.
    """
    with wrap_read_errors(path), open_unlocked(path) as h5:
        return get_doubts(h5)


def get_doubts(h5: h5py.File) -> tuple[Doubt, ...]:
    """Return the known reasons why the result in an open HDF5 file may be wrong."""
    return tuple(Doubt(*doubt) for doubt in json.loads(read_attributes(h5, "doubts")["doubts"]))


def read_attributes(h5: h5py.File, *names: str) -> dict[str, Any]:
    """Read some attributes of an open result file, or else all, as the current format has them.

    Raises:
        FlowposeError: A newer flowpose has written the file.
    """
    stored = h5.attrs
    wanted = [name for name in stored if not names or name in (*names, *VERSION_ITEM)]
    return upgrade_attributes(h5.filename, {name: stored[name] for name in wanted})


def open_unlocked(path: Path | str) -> h5py.File:
    """Open an HDF5 file for reading without file locking, which some network disks do not support.

    The caller must close the returned file.
    """
    try:
        return h5py.File(path, "r", locking=False)
    except OSError as error:
        # HDF5 shares a file that this process has open already, and insists on the same locking.
        if "locking" not in str(error):
            raise
        return h5py.File(path, "r")


@contextmanager
def open_file(path: File) -> Iterator[h5py.File]:
    """Open one of flowpose's HDF5 result files for reading in a `with` block.

    The metadata of all groups and datasets is read at once, so that damage to it is reported
    immediately and with the file's name.

    Args:
        path: The result file, such as pose_0.h5.

    Yields:
        The open file.

    Raises:
        InputError: The file is missing or damaged.
        FlowposeError: A newer flowpose has written the file.
    """
    check(Path(path).is_file(), path, "no such file", "run the workflow to make it")
    with wrap_read_errors(path):
        h5 = open_unlocked(path)
    with h5:
        # HDF5 checks the metadata of an item only when it is read, so read all of them now.
        with wrap_read_errors(path):
            read_attributes(h5, *VERSION_ITEM)
            # h5py's objects for groups and datasets would take three times as long.
            names: list[bytes] = []
            h5py.h5o.visit(h5.id, names.append)
            for name in names:
                h5py.h5a.iterate(h5py.h5o.open(h5.id, name), lambda _: None)
        yield h5


@_postpone_interrupts()
def add(
    h5: h5py.Group, name: str, values: Any, axes: str, unit: str = "", joints: Sequence[str] = ()
) -> None:
    """Store an array as a compressed HDF5 dataset, with its axis names and unit as attributes.

    Args:
        h5: An HDF5 file or group that is open for writing.
        name: The name of the new dataset.
        values: The array, or anything that converts to one. None stores nothing, which suits
            optional fields.
        axes: One name for each axis, separated by spaces, such as "frame joint xy".
        unit: The unit of the values, such as "px" or "m". Empty for values without a unit.
        joints: The joint names along the joint axis, if the array has one.

    Raises:
        ValueError: The number of axis names does not match the array.
    """
    if values is None:
        return
    values = np.asarray(values)
    if len(axes.split()) != values.ndim:
        raise ValueError(f"{name}: the axes {axes} do not fit an array of shape {values.shape}")
    storage = {}
    row_shape = values.shape[1:]
    # HDF5 cannot chunk scalars or empty rows.
    if values.ndim and 0 not in row_shape:
        chunk_rows = min(len(values), 1 + _CHUNK_BYTES // values[:1].nbytes) if len(values) else 1
        storage = {"chunks": (chunk_rows, *row_shape), "maxshape": (None, *row_shape), **_FILTERS}
    dataset = h5.create_dataset(name, data=values, **storage)
    write_text_attribute(dataset, "axes", axes)
    write_text_attribute(dataset, "unit", unit)
    if joints:
        write_text_attribute(dataset, "joints", " ".join(joints))


class Chunk(NamedTuple):
    """A compressed image, with its shape and type."""

    content: bytes
    shape: tuple[int, ...]
    dtype: np.dtype


def compress(image: np.ndarray, *, smallest: bool = False) -> Chunk:
    """Compress an image for `append`, five times as fast as HDF5's own filters, in any thread.

    With `smallest`, zlib-ng is used, which takes ten times as long. A flow in steps of 1/16 px then
    needs a third less space.
    """
    # Imported here, so that other jobs start faster.
    from isal import isal_zlib
    from numcodecs import Fletcher32, Shuffle
    from zlib_ng import zlib_ng

    shuffled = Shuffle(image.itemsize).encode(np.ascontiguousarray(image))
    deflated = (zlib_ng if smallest else isal_zlib).compress(shuffled)
    return Chunk(bytes(Fletcher32().encode(deflated)), image.shape, image.dtype)


def _decompress(chunk: Chunk) -> np.ndarray:
    """Undo `compress`, twice as fast as HDF5's own filters, and check the checksum."""
    from isal import isal_zlib
    from numcodecs import Fletcher32

    image = np.empty(chunk.shape, chunk.dtype)
    shuffled = isal_zlib.decompress(Fletcher32().decode(chunk.content), bufsize=image.nbytes)
    planes = np.frombuffer(shuffled, np.uint8).reshape(image.itemsize, -1)
    np.stack(list(planes), axis=1, out=image.reshape(-1, 1).view(np.uint8))
    return image


@_postpone_interrupts()
def append(h5: h5py.Group, name: str, image: np.ndarray | Chunk, axes: str, unit: str = "") -> None:
    """Append one image, flow field or mask to an HDF5 dataset, which the first call creates.

    Args:
        h5: An HDF5 file or group that is open for writing.
        name: The name of the dataset.
        image: The array to append along the dataset's first axis, such as an RGB frame (H, W, 3),
            or the result of `compress` for that array. It becomes one HDF5 chunk.
        axes: The axis names of the whole dataset, such as "frame row column rgb".
        unit: The unit of the values, such as "px". Empty for values without a unit.

    Raises:
        ValueError: The image has another shape than the previous ones, or a chunk another type.
    """
    if name not in h5:
        add(h5, name, np.empty((0, *image.shape), image.dtype), axes, unit)
    dataset = h5[name]
    chunk = image if isinstance(image, Chunk) else compress(np.asarray(image, dataset.dtype))
    if (chunk.shape, chunk.dtype) != (dataset.shape[1:], dataset.dtype):
        found, expected = (
            f"{chunk.shape} of {chunk.dtype}",
            f"{dataset.shape[1:]} of {dataset.dtype}",
        )
        raise ValueError(f"{dataset.name}: shape {found}, expected {expected}")
    dataset.resize(len(dataset) + 1, axis=0)
    dataset.id.write_direct_chunk((len(dataset) - 1, *[0] * len(chunk.shape)), chunk.content)


@_postpone_interrupts()
def append_bytes(h5: h5py.Group, name: str, content: bytes) -> None:
    """Append a byte string of any length, such as a JPEG image, to an HDF5 dataset of bytes.

    All byte strings are concatenated in the dataset `name`, and a second dataset `<name>_end` holds
    the offset at which each one ends. The first call creates both datasets.

    Args:
        h5: An HDF5 file or group that is open for writing.
        name: The name of the dataset of bytes.
        content: The bytes to append. There must be at least one.
    """
    if name not in h5:
        storage = {"maxshape": (None,), "chunks": (_CHUNK_BYTES,), "fletcher32": True}
        h5.create_dataset(name, (0,), "uint8", **storage)
        add(h5, f"{name}_end", np.empty(0, np.int64), axes="file", unit="bytes")
    for dataset, values in (
        (h5[f"{name}_end"], [len(h5[name]) + len(content)]),
        (h5[name], np.frombuffer(content, np.uint8)),
    ):
        dataset.resize(len(dataset) + len(values), axis=0)
        dataset[-len(values) :] = values


def read(h5: h5py.Group, name: str) -> np.ndarray:
    """Read a whole HDF5 dataset into a NumPy array.

    Args:
        h5: An open HDF5 file or group.
        name: The name of the dataset.

    Raises:
        InputError: The dataset is missing or damaged.
    """
    remedy = "delete the file, and run the same command again"
    check(name in h5, h5.file.filename, f"{name}: no such dataset", remedy)
    with wrap_read_errors(h5.file.filename):
        return np.asarray(h5[name][()])


def read_arrays(h5: h5py.File, names: Iterable[str]) -> dict[str, np.ndarray]:
    """Read those of some numeric datasets that an open file has, three times as fast as `read`."""
    present, arrays = set(h5), {}
    for name in filter(present.__contains__, names):
        dataset = h5py.h5d.open(h5.id, name.encode())
        arrays[name] = np.empty(dataset.shape, dataset.dtype)
        dataset.read(h5py.h5s.ALL, h5py.h5s.ALL, arrays[name])
    return arrays


def read_optional(h5: h5py.Group, name: str) -> np.ndarray | None:
    """Read a whole HDF5 dataset into a NumPy array, or return None if it does not exist.

    Args:
        h5: An open HDF5 file or group.
        name: The name of the dataset.

    Raises:
        InputError: The dataset is damaged.
    """
    return read(h5, name) if name in h5 else None


def read_text_attribute(item: h5py.Group | h5py.Dataset, name: str) -> str:
    """Read a string from an HDF5 attribute that holds fixed-length UTF-8 text.

    Args:
        item: The HDF5 file, group or dataset that has the attribute.
        name: The name of the attribute.
    """
    return item.attrs[name].decode()


def write_text_attribute(item: h5py.Group | h5py.Dataset, name: str, value: str) -> None:
    """Store a string as an HDF5 attribute, in the form of fixed-length UTF-8 text.

    Args:
        item: The HDF5 file, group or dataset that gets the attribute.
        name: The name of the attribute.
        value: The text, which may be empty.
    """
    # The length is fixed, because HDF5 has no checksums for strings of variable length.
    encoded = value.encode()
    dtype = h5py.string_dtype("utf-8", max(1, len(encoded)))
    item.attrs.create(name, np.array(encoded, dtype))


def read_joint_names(h5: h5py.Group, name: str) -> tuple[str, ...]:
    """Read the joint names that are stored with an HDF5 dataset of joints.

    Args:
        h5: An open HDF5 file or group.
        name: The name of the dataset, such as "joints_2d".

    Returns:
        The names, in the order of the dataset's joint axis.
    """
    return tuple(read_text_attribute(h5[name], "joints").split())


def add_joints(
    h5: h5py.Group, name: str, values: np.ndarray, joints: Sequence[str], rows: str = "frame"
) -> None:
    """Store per-joint values as an HDF5 dataset, and infer the axis names and unit from the shape.

    Args:
        h5: An HDF5 file or group that is open for writing.
        name: The name of the new dataset.
        values: 3D positions in metres (T, J, 3), 2D positions in pixels (T, J, 2), or values
            without a unit, such as confidences (T, J).
        joints: The names of the J joints.
        rows: The name to record for the first axis.
    """
    axis, unit = {(3,): (" xyz", "m"), (2,): (" xy", "px"), (): ("", "")}[values.shape[2:]]
    add(h5, name, values, axes=f"{rows} joint{axis}", unit=unit, joints=joints)


def read_fields(h5: h5py.Group, cls: Any, **values: Any) -> Any:
    """Build a dataclass instance from the HDF5 datasets that are named like its fields.

    The shape and dtype of each array are validated against the jaxtyping annotation of its field. A
    field that has a default may be missing from the file.

    Args:
        h5: An open HDF5 file or group.
        cls: The dataclass to build, such as `Keypoints`.
        **values: Values for fields that should not be read from the file.

    Returns:
        The new instance of `cls`.

    Raises:
        InputError: A dataset is missing or damaged, or has the wrong shape or dtype.
    """
    remedy = "delete the file, and run the same command again"
    # In one context, an axis such as T must have the same length in all arrays.
    with jaxtyped("context"):
        for field in fields(cls):
            name = field.name
            is_required = field.default is MISSING
            if name in values or not (is_required or name in h5):
                continue
            values[name] = read(h5, name)
            # For an optional type such as `Flow | None`, this is `Flow`.
            array_type: Any = next(iter(get_args(field.type)), field.type)
            expected = f"{array_type.dtype.__name__} ({array_type.dim_str})"
            problem = f"{name}: expected {expected}, found {h5[name].shape} of {h5[name].dtype}"
            check(isinstance(values[name], array_type), h5.file.filename, problem, remedy)
    return cls(**values)


def read_stream(h5: h5py.Group, name: str) -> Stream[np.ndarray]:
    """Wrap an HDF5 dataset as a lazy sequence that loads one element of its first axis at a time.

    Args:
        h5: An HDF5 file or group, which must stay open while the sequence is used.
        name: The name of the dataset, such as "frames".

    Returns:
        A sequence whose item t is `dataset[t]`. Accessing a damaged item raises an InputError.
    """
    dataset = h5[name]
    path = h5.file.filename
    shape, dtype = dataset.shape[1:], dataset.dtype
    # Another program may have rewritten the file in another layout.
    has_own_layout = dataset.chunks == (1, *shape) and _list_filters(dataset) == _FILTER_IDS

    def read_row(t: int) -> np.ndarray:
        with wrap_read_errors(path):
            if has_own_layout:
                skipped_filters, content = dataset.id.read_direct_chunk((t, *[0] * len(shape)))
                if not skipped_filters:
                    return _decompress(Chunk(content, shape, dtype))
            return dataset[t]

    return LazyStream(read_row, range(len(dataset)))


def _list_filters(dataset: h5py.Dataset) -> list[int]:
    """List the IDs of a dataset's filters in the order in which they were applied."""
    properties = dataset.id.get_create_plist()
    return [properties.get_filter(n)[0] for n in range(properties.get_nfilters())]


def read_bytes_stream(h5: h5py.Group, name: str) -> Stream[bytes]:
    """Wrap the byte strings of an HDF5 dataset, such as JPEG images, as a lazy sequence.

    The strings are concatenated in the dataset `name`, and the dataset `<name>_end` holds the
    offset at which each one ends, as `append_bytes` writes them.

    Args:
        h5: An HDF5 file or group, which must stay open while the sequence is used.
        name: The name of the dataset of bytes.

    Returns:
        A sequence that loads each byte string on access. A damaged one raises an InputError.
    """
    dataset, bounds, path = h5[name], [0, *read(h5, f"{name}_end")], h5.file.filename

    def read_content(n: int) -> bytes:
        with wrap_read_errors(path):
            return bytes(dataset[bounds[n] : bounds[n + 1]])

    return LazyStream(read_content, range(len(bounds) - 1))
