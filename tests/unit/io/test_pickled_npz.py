"""Pickles are read without running what they name."""

import io
import pickle
import re
import subprocess
import sys
from collections import OrderedDict
from pathlib import Path

import numpy as np
import pytest
import torch
from malicious_pickle import Command
from pickled_npz import save

from flowpose.errors import InputError
from flowpose.io.pickles import _Unpickler, read_pickled
from planning.code_digest import SCRIPTS


def test_arrays_tensors_and_containers_survive_a_round_trip(tmp_path):
    value = {0: [np.arange(6.0).reshape(2, 3), {"scale": np.float64(0.5), "size": 224}], "s": "x"}
    value[1] = torch.arange(4, dtype=torch.float32).reshape(2, 2)[:, 1]
    save(tmp_path / "good.npz", value)
    read = read_pickled(tmp_path / "good.npz", "results")
    np.testing.assert_array_equal(read[0][0], value[0][0])
    assert read[0][1] == {"scale": 0.5, "size": 224}
    assert read[1].tolist() == [1, 3] and read["s"] == "x"


@pytest.mark.parametrize("dtype", ["float64", "float16", "bfloat16", "int64", "uint8", "bool"])
def test_tensors_become_arrays_with_their_values_and_layout(tmp_path, dtype):
    whole = torch.arange(24.0).reshape(2, 3, 4).to(getattr(torch, dtype))
    tensors = [whole, whole.permute(2, 0, 1)[1:, :, ::2], whole[1, 2, 3], whole[:0]]
    tensors.append(whole[0, 1].expand(3, 4))
    save(tmp_path / "good.npz", dict(enumerate(tensors)))
    arrays = read_pickled(tmp_path / "good.npz", "results").values()
    for array, tensor in zip(arrays, tensors, strict=True):
        assert isinstance(array, np.ndarray) and array.shape == tensor.shape
        np.testing.assert_array_equal(array, tensor.double())


@pytest.mark.slow
def test_the_readers_of_human36m_do_not_import_pytorch():
    metro = Path(__file__).parents[2] / "golden" / "metro_cuda_fixture_results.npz"
    code = f"""
import sys
import flowpose.labels.datasets.h36m_raw, flowpose.estimates.sources.metro_dcpose as estimates
assert len(estimates.read_pickled({str(metro)!r}, "results")) == 6 and "torch" not in sys.modules
"""
    subprocess.run([sys.executable, "-c", code], cwd=SCRIPTS, check=True)


def test_a_command_is_refused_and_not_run(tmp_path):
    save(tmp_path / "evil.npz", {0: Command(tmp_path / "ran")})
    with pytest.raises(InputError, match=r"evil.npz: .*\w+\.system"):
        read_pickled(tmp_path / "evil.npz", "results")
    assert not (tmp_path / "ran").exists()


def test_a_command_inside_a_tensor_is_refused_and_not_run(tmp_path):
    """Tensors hold an archive of their own, which is no way around."""
    torch.save(Command(tmp_path / "ran"), tmp_path / "inner", _use_new_zipfile_serialization=False)
    data = (tmp_path / "inner").read_bytes()

    class Storage:
        def __reduce__(self):
            return torch.storage._load_from_bytes, (data,)

    save(tmp_path / "evil.npz", Storage())
    with pytest.raises(InputError, match=r"evil\.npz"):
        read_pickled(tmp_path / "evil.npz", "results")
    assert not (tmp_path / "ran").exists()


@pytest.mark.parametrize("value", [OrderedDict, OrderedDict(a=1), torch.Size([1])])
def test_the_archive_inside_a_tensor_has_only_its_memory(tmp_path, value):
    """PyTorch also loads some classes and functions, which a pickle could call."""
    torch.save(value, tmp_path / "inner", _use_new_zipfile_serialization=False)
    data = (tmp_path / "inner").read_bytes()
    save(tmp_path / "evil.npz", Calls(torch.storage._load_from_bytes, data))
    with pytest.raises(InputError, match=r"evil\.npz: "):
        read_pickled(tmp_path / "evil.npz", "results")


@pytest.mark.parametrize("content", [b"", b"PK\x03\x04 cut short", None])
def test_a_file_that_is_not_an_npz_is_named(tmp_path, content):
    path = tmp_path / "bad.npz"
    if content is not None:
        path.write_bytes(content)
    with pytest.raises(InputError, match=r"bad\.npz: "):
        read_pickled(path, "results")


def test_a_missing_entry_and_a_plain_array_are_named(tmp_path):
    np.savez(tmp_path / "plain.npz", other=np.zeros(3))
    with pytest.raises(InputError, match=r"plain\.npz: .*results.*other"):
        read_pickled(tmp_path / "plain.npz", "results")
    with pytest.raises(InputError, match=r"plain\.npz: other: .*float64"):
        read_pickled(tmp_path / "plain.npz", "other")


class Calls:
    """Pickles as a function call, with an optional state for its result."""

    def __init__(self, function, *arguments, state=None) -> None:
        self.call = (function, arguments) if state is None else (function, arguments, state)

    def __reduce__(self):
        return self.call


RECONSTRUCT, SCALAR = np.zeros(0).__reduce__()[0], np.float64(0).__reduce__()[0]
EMPTY = (np.ndarray, (0,), b"b")
FLOAT, OBJECT = np.dtype("f8"), np.dtype("O")


@pytest.mark.parametrize(
    ("value", "message"),
    [
        # Bytes as pointers to objects.
        (Calls(np.ndarray, (1,), OBJECT, b"\x01" * 8), "'NoneType' object is not callable"),
        (Calls(RECONSTRUCT, *EMPTY, state=(1, (1,), OBJECT, False, b"\x01" * 8)), "OBJECT array"),
        (Calls(SCALAR, OBJECT, b"\x01" * 8), "OBJECT array"),
        # An array's memory, which is freed when the array is filled.
        (Calls(SCALAR, FLOAT, np.zeros(1)), "UnpicklingError: .*ndarray"),
        # More than there is.
        (Calls(RECONSTRUCT, *EMPTY, state=(1, (9,), FLOAT, False, b"\x01" * 8)), "cannot reshape"),
        (Calls(RECONSTRUCT, *EMPTY, state=(1, (9,), OBJECT, False, [None])), "cannot reshape"),
        (Calls(RECONSTRUCT, *EMPTY, state=(1, (-1, -1), FLOAT, False, b"")), "one unknown"),
        (Calls(RECONSTRUCT, *EMPTY, state=(1, (1 << 62, 4), FLOAT, False, b"")), "cannot reshape"),
        (Calls(SCALAR, FLOAT, b"\x01"), "buffer size"),
        # Others than NumPy's arrays, records and dates.
        (Calls(RECONSTRUCT, dict, (0,), b"b"), "builtins.dict"),
        (np.zeros(2, "i4,f8"), "'V12'"),
        (np.zeros(2, "M8[s]"), "'M8'"),
    ],
)
def test_out_of_bounds_access_is_refused(tmp_path, value, message):
    save(tmp_path / "evil.npz", value)
    with pytest.raises(InputError, match=f"evil.npz: .*{message}"):
        read_pickled(tmp_path / "evil.npz", "results")


@pytest.mark.parametrize(
    ("spec", "state"),
    [
        ("O", (3, "|", None, None, None, 8, 8, 0, {})),
        ("f8", (3, "|", None, None, None, -1, -1, 0)),
        ("f8", (3, "<", None, ("x",), {}, 8, 8, 63)),
    ],
)
def test_only_the_byte_order_of_a_dtype_is_taken_from_the_file(tmp_path, spec, state):
    """Other flags or fields would let NumPy take numbers for pointers."""
    expected = np.dtype(spec).__reduce__()
    save(tmp_path / "evil.npz", Calls(np.dtype, spec, state=state))
    assert read_pickled(tmp_path / "evil.npz", "results").__reduce__() == expected
    assert np.dtype(spec).__reduce__() == expected


def test_a_tensor_larger_than_its_storage_is_refused(tmp_path):
    tensor = torch.arange(4.0)
    rebuild, (storage, *_) = tensor.__reduce_ex__(2)
    for size, stride, offset in (((5,), (1,), 0), ((2, 2), (2, 2), 0), ((1,), (1,), 4)):
        save(tmp_path / "evil.npz", Calls(rebuild, storage, offset, size, stride, False, {}))
        with pytest.raises(InputError, match="out of bounds"):
            read_pickled(tmp_path / "evil.npz", "results")
    negative = ((1,), (1,), -1), ((2,), (-1,), 1), ((-1,), (1,), 0)
    for size, stride, offset in (*negative, ((5000,), (0,), 0)):
        save(tmp_path / "evil.npz", Calls(rebuild, storage, offset, size, stride, False, {}))
        with pytest.raises(InputError, match="refused: a tensor"):
            read_pickled(tmp_path / "evil.npz", "results")


def test_only_a_storage_can_be_the_memory_of_a_tensor(tmp_path):
    rebuild, _ = (tensor := torch.arange(4.0)).__reduce_ex__(2)
    save(tmp_path / "evil.npz", Calls(rebuild, tensor, 0, (4,), (1,), False, {}))
    with pytest.raises(InputError, match=r"evil\.npz: "):
        read_pickled(tmp_path / "evil.npz", "results")


@pytest.mark.parametrize("protocol", range(pickle.HIGHEST_PROTOCOL + 1))
def test_arrays_of_every_protocol_come_back(protocol):
    for array in (
        np.asfortranarray(np.arange(6.0).reshape(2, 3)),
        np.arange(3, dtype=">i4"),
        np.array(["a", "bcd"]),
        np.array([b"a", b"bcd"]),
        np.array([True, False]),
        np.array([None, [1], "x"], object),
        np.zeros((0, 3), np.float32),
        np.array(1.5),
    ):
        stream = io.BytesIO(pickle.dumps({"a": array, "b": [array]}, protocol))
        expected = pickle.loads(stream.getvalue())["a"]
        read = _Unpickler(stream, "a.npz").load()
        assert read["a"].dtype == expected.dtype and read["b"][0] is read["a"]
        np.testing.assert_array_equal(read["a"], array)


FUZZ = Path(__file__).with_name("fuzz_pickles.py")


@pytest.mark.slow
@pytest.mark.parametrize("n_pickles", [300, pytest.param(10_000, marks=pytest.mark.release)])
def test_no_pickle_crashes_calls_or_opens_anything(n_pickles):
    """Mutated pickles and made-up streams of opcodes, in a process of their own."""
    process = subprocess.run(
        [sys.executable, FUZZ, str(n_pickles)], capture_output=True, text=True, check=False
    )
    assert process.returncode == 0, process.stdout[-2000:] + process.stderr[-2000:]
    assert re.fullmatch(rf"{n_pickles} tried, \d+ read\n", process.stdout)
    assert int(process.stdout.split()[2]) > n_pickles / 100, "hardly any was good enough to be read"
