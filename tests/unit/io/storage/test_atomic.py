import errno
import fcntl
import json
import os
import signal
from pathlib import Path

import h5py
import numpy as np
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from hypothesis.extra import numpy as arrays

from flowpose import __version__
from flowpose.errors import FlowposeError, InputError
from flowpose.io.storage import hdf5
from flowpose.io.storage.atomic import DeferredErrorFile, atomic_write, wrap_read_errors
from flowpose.io.storage.hashes import sha256


def write(path, provenance, values, axes="frame row column xy"):
    with hdf5.create(path, provenance) as h5:
        hdf5.add(h5, "values", values, axes=axes, unit="px")


def read(path):
    with hdf5.open_file(path) as h5:
        return hdf5.read(h5, "values")


def list_names(folder):
    return [path.name for path in folder.iterdir()]


def flip_byte(path, offset):
    content = bytearray(path.read_bytes())
    content[offset] ^= 0x10
    path.write_bytes(content)


@pytest.mark.slow
@settings(suppress_health_check=[HealthCheck.function_scoped_fixture], max_examples=25)
@given(
    arrays.arrays(
        st.sampled_from([np.uint8, np.int16, np.float32, np.float64, np.bool_]),
        arrays.array_shapes(min_dims=0, max_dims=4, min_side=0, max_side=4),
    )
)
def test_arrays_survive_a_round_trip(tmp_path, provenance, values):
    axes = " ".join("abcd"[: values.ndim])
    write(tmp_path / "a.h5", provenance, values, axes)
    loaded = read(tmp_path / "a.h5")
    assert loaded.dtype == values.dtype
    np.testing.assert_array_equal(loaded, values)


def test_a_file_stores_its_provenance(tmp_path, provenance):
    write(tmp_path / "a.h5", provenance, np.zeros((2, 3, 4, 2)))
    with h5py.File(tmp_path / "a.h5") as h5:
        assert hdf5.read_text_attribute(h5, "flowpose_version") == __version__
        assert hdf5.read_text_attribute(h5, "stage") == "stage"
        assert hdf5.read_text_attribute(h5, "code") == "c0de"
        assert json.loads(hdf5.read_text_attribute(h5, "threads")) == 4
        assert json.loads(hdf5.read_text_attribute(h5, "parameters")) == {"radius": 15}
        assert json.loads(hdf5.read_text_attribute(h5, "inputs")) == {"in.h5": "d1gest"}
        assert hdf5.read_text_attribute(h5["values"], "axes") == "frame row column xy"
        assert hdf5.read_text_attribute(h5["values"], "unit") == "px"


def test_arrays_are_stored_in_chunks_of_64_kb_with_checksums(tmp_path, provenance):
    write(tmp_path / "a.h5", provenance, np.zeros((1000, 3, 4, 2)))
    with h5py.File(tmp_path / "a.h5") as h5:
        dataset = h5["values"]
        assert dataset.chunks == (342, 3, 4, 2)
        assert (dataset.fletcher32, dataset.shuffle, dataset.compression) == (True, True, "gzip")


def test_the_number_of_axes_must_match_the_array(tmp_path, provenance):
    with pytest.raises(ValueError, match=r"values: .*frame.*\(2, 3\)"):
        write(tmp_path / "a.h5", provenance, np.zeros((2, 3)), axes="frame")


def test_a_missing_dataset_is_named(tmp_path, provenance):
    with hdf5.create(tmp_path / "a.h5", provenance):
        pass
    with pytest.raises(InputError, match=r"a.h5: values: "):
        read(tmp_path / "a.h5")


def test_a_missing_file_is_named(tmp_path):
    with pytest.raises(InputError, match=r"missing.h5: .*no such"):
        read(tmp_path / "missing.h5")


def test_a_file_that_is_not_hdf5_is_named(tmp_path):
    (tmp_path / "a.h5").write_text("no HDF5")
    with pytest.raises(InputError, match=r"a.h5: .*damaged.*delete"):
        read(tmp_path / "a.h5")


@pytest.mark.parametrize("fraction", [0.0, 0.5, 0.999])
def test_a_flipped_byte_in_a_chunk_is_noticed(tmp_path, provenance, rng, fraction):
    path = tmp_path / "a.h5"
    write(path, provenance, rng.integers(0, 999, (3, 8, 8, 2)))
    with h5py.File(path) as h5:
        chunk = h5["values"].id.get_chunk_info(h5["values"].id.get_num_chunks() - 1)
    flip_byte(path, chunk.byte_offset + int(fraction * chunk.size))
    with pytest.raises(InputError, match=r"a.h5: .*damaged"):
        read(path)


def test_a_file_that_cannot_be_locked_is_read(tmp_path, provenance):
    """As on network disks without locks."""
    path = tmp_path / "a.h5"
    write(path, provenance, np.ones((2, 3, 4, 2)))
    with path.open("rb+") as other:
        fcntl.flock(other, fcntl.LOCK_EX)
        assert read(path).sum() == 48


def test_a_truncated_file_is_noticed(tmp_path, provenance, rng):
    path = tmp_path / "a.h5"
    write(path, provenance, rng.integers(0, 999, (3, 8, 8, 2)))
    os.truncate(path, path.stat().st_size - 100)
    with pytest.raises(InputError, match=r"a.h5: .*damaged"):
        read(path)


def test_a_writer_that_fails_leaves_the_old_file_and_no_other(tmp_path):
    path = tmp_path / "a.txt"
    path.write_text("old")
    with pytest.raises(RuntimeError, match="stop"), atomic_write(path) as temporary:
        temporary.write_text("half")
        raise RuntimeError("stop")
    assert path.read_text() == "old"
    assert list_names(tmp_path) == ["a.txt"]


def test_the_next_writer_deletes_the_file_of_a_killed_one(tmp_path):
    """A job that is killed cannot clean up; its file must not stay for ever."""
    path = tmp_path / "a.txt"
    leftovers = []
    for text in ("half", "new"):
        with atomic_write(path) as temporary:
            temporary.write_text(text)
            leftovers.append(temporary)
    leftovers[0].write_text("half")
    with atomic_write(path) as temporary:
        temporary.write_text("whole")
    assert path.read_text() == "whole"
    assert list_names(tmp_path) == ["a.txt"]


@pytest.mark.parametrize("error", [RuntimeError, KeyboardInterrupt, SystemExit])
def test_a_stage_that_fails_leaves_nothing(tmp_path, provenance, error):
    with pytest.raises(error), hdf5.create(tmp_path / "a.h5", provenance) as h5:
        hdf5.add(h5, "x", np.zeros(3), axes="frame")
        raise error
    assert list_names(tmp_path) == []


def test_a_file_appears_only_once_it_is_complete(tmp_path):
    path = tmp_path / "folder" / "folder" / "a.txt"
    with atomic_write(path) as temporary:
        temporary.write_text("new")
        assert not path.exists()
        assert temporary.parent == path.parent, "a rename must not cross file systems"
    assert path.read_text() == "new"
    assert list_names(path.parent) == ["a.txt"]


@pytest.mark.parametrize("umask", [0o022, 0o077])
def test_a_file_gets_the_default_permissions(tmp_path, umask):
    before = os.umask(umask)
    try:
        with atomic_write(tmp_path / "a.txt") as temporary:
            temporary.write_text("new")
        assert os.umask(umask) == umask, "the process's umask is as it was"
    finally:
        os.umask(before)
    assert (tmp_path / "a.txt").stat().st_mode & 0o777 == 0o666 & ~umask


def test_sha256_is_that_of_the_content(tmp_path):
    (tmp_path / "abc").write_bytes(b"abc")
    digest = "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
    assert sha256(tmp_path / "abc") == digest


@pytest.mark.parametrize("code", [errno.EIO, errno.EACCES])
def test_a_failing_disk_is_not_reported_as_a_damaged_file(tmp_path, monkeypatch, code):
    """HDF5 raises the same error for both."""
    path = tmp_path / "a.h5"
    path.write_bytes(b"damaged")
    with pytest.raises(InputError, match=r"a\.h5: .*damaged"), wrap_read_errors(path):
        raise OSError("file read failed")

    def fail(*_, **__):
        raise OSError(code, os.strerror(code))

    monkeypatch.setattr(Path, "open", fail)
    with (
        pytest.raises(FlowposeError, match=rf"a\.h5: .*{os.strerror(code)}") as error,
        wrap_read_errors(path),
    ):
        raise OSError("file read failed")
    assert not isinstance(error.value, InputError)


@pytest.mark.parametrize(("code", "message"), [(errno.ENOSPC, "full"), (errno.EDQUOT, "quota")])
def test_a_full_disk_is_told_from_a_quota_that_is_used_up(tmp_path, code, message):
    with (
        pytest.raises(FlowposeError, match=rf"pose.csv: .*{message}"),
        atomic_write(tmp_path / "pose.csv"),
    ):
        raise OSError(code, os.strerror(code))


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM])
def test_a_signal_is_handled_only_after_hdf5_has_written(
    tmp_path, provenance, monkeypatch, request, number
):
    events, original = [], DeferredErrorFile.write

    def write_after_signal(stream, data):
        events.append("begin")
        signal.raise_signal(number)
        events.append("end")
        return original(stream, data)

    def handler(*_):
        events.append("handled")

    previous = signal.signal(number, handler)
    request.addfinalizer(lambda: signal.signal(number, previous))
    monkeypatch.setattr(DeferredErrorFile, "write", write_after_signal)
    with hdf5.create(tmp_path / "a.h5", provenance) as h5:
        hdf5.add(h5, "x", np.zeros(3), axes="frame")
        hdf5.append(h5, "frames", np.zeros((2, 2)), axes="frame row column")
        hdf5.append_bytes(h5, "images", b"image")
        assert events[-1] == "handled", "a long computation can still be stopped"
    assert "begin handled" not in " ".join(events)
    assert events[-1] == "handled" and signal.getsignal(number) is handler
