import threading

import h5py
import numpy as np
import pytest
from hypothesis import HealthCheck, example, given, settings
from hypothesis import strategies as st
from hypothesis.extra import numpy as arrays

from flowpose.errors import InputError
from flowpose.io.storage import hdf5
from flowpose.io.storage.flow_file import open_flows, read_pairs, write_flows
from flowpose.types.flow import FlowResult

SHAPE = (3, 4, 5)
DEFAULTS = {"precision": "float32", "device": "cpu"}


def round_trip(path, provenance, flows, **options):
    """The flows as read, and the unit of each field."""
    write_flows(path, flows, provenance, **DEFAULTS | options)
    with open_flows(path) as reader, hdf5.open_file(path) as h5:
        return np.stack([reader[t] for t in range(len(reader))]), hdf5.read(h5, "flow_unit")


@pytest.fixture
def flows(rng):
    return rng.normal(0, 20, (*SHAPE, 2)).astype(np.float32)


@pytest.mark.slow
@settings(suppress_health_check=[HealthCheck.function_scoped_fixture], max_examples=30)
@given(arrays.arrays(np.float32, (*SHAPE, 2), elements=st.floats(-255, 255, width=32)))
def test_flow_is_kept_to_half_a_128th_of_a_pixel(tmp_path, provenance, flows):
    loaded, units = round_trip(tmp_path / "flow.h5", provenance, flows)
    assert loaded.dtype == np.float32
    assert np.abs(loaded.astype(np.float64) - flows).max() <= 1 / 256
    assert (units == 1 / 128).all()


@pytest.mark.slow
@settings(suppress_health_check=[HealthCheck.function_scoped_fixture], max_examples=30)
@given(st.floats(1, 20000))
@example(32767 / 128)
def test_large_flow_is_kept_in_the_finest_unit_that_fits(tmp_path, provenance, largest):
    flows = np.zeros((*SHAPE, 2))
    flows[1] = np.linspace(-largest, largest, 40).reshape(4, 5, 2)
    loaded, units = round_trip(tmp_path / "flow.h5", provenance, flows)
    assert units[0] == units[2] == 1 / 128
    assert np.abs(loaded - flows).max() <= units[1] / 2
    assert largest <= units[1] * 32767
    assert units[1] == 1 / 128 or largest > units[1] / 2 * 32767


def test_the_step_0_lets_float32_survive_a_round_trip(tmp_path, provenance, flows):
    loaded, units = round_trip(tmp_path / "flow.h5", provenance, flows, step_px=0)
    np.testing.assert_array_equal(loaded, flows)
    assert (units == 1).all()


@pytest.mark.parametrize("step_px", [1 / 128, 1 / 16, 0])
def test_hdf5_itself_unpacks_the_fields(tmp_path, provenance, flows, step_px):
    path = tmp_path / "flow.h5"
    # With the memory layout of RAFT's output: channels first.
    fields = np.moveaxis(np.ascontiguousarray(np.moveaxis(flows, 3, 1)), 1, 3)
    write_flows(path, fields, provenance, **DEFAULTS | {"step_px": step_px})
    with h5py.File(path) as h5:
        loaded = h5["flow"][...] * h5["flow_unit"][...][:, None, None, None]
    assert np.abs(loaded - flows).max() == pytest.approx(step_px / 2, rel=0.1)


def test_the_file_has_its_precision_and_device(tmp_path, provenance, flows):
    metadata = {"precision": "bfloat16", "device": "NVIDIA H200"}
    loaded, _ = round_trip(tmp_path / "flow.h5", provenance, flows, **metadata)
    with open_flows(tmp_path / "flow.h5") as reader:
        assert (reader.precision, reader.device) == ("bfloat16", "NVIDIA H200")
    np.testing.assert_array_equal(read_pairs(tmp_path / "flow.h5", [1])[1], loaded[1])


@pytest.mark.parametrize("scale", [1, 30])
def test_a_rounded_flow_is_stored_as_it_is(tmp_path, provenance, flows, scale):
    """So the API, which stores nothing, computes with the numbers of the workflow."""
    results = [FlowResult(scale * flow, np.abs(flow[..., 0])).round() for flow in flows]
    write_flows(tmp_path / "flow.h5", results, provenance)
    with open_flows(tmp_path / "flow.h5") as reader:
        np.testing.assert_equal(list(reader.results), results)


@pytest.mark.parametrize(("bad", "step_px"), [(np.nan, 1 / 128), (np.inf, 0)])
def test_flow_that_is_not_finite_is_refused(tmp_path, provenance, flows, bad, step_px):
    flows[1, 2, 3, 0] = bad
    options = DEFAULTS | {"step_px": step_px}
    with pytest.raises(InputError, match=r"flow.h5: .*pair 1\b"):
        write_flows(tmp_path / "flow.h5", flows, provenance, **options)
    assert list(tmp_path.iterdir()) == []


def test_several_threads_compress_at_once_and_keep_the_order(
    tmp_path, provenance, rng, monkeypatch
):
    flows = rng.integers(-99, 99, (6, 8, 8, 2)).astype(np.float32) / 16
    compress, barrier = hdf5.compress, threading.Barrier(3, timeout=10)

    def compress_together(*arguments, **options):
        barrier.wait()
        return compress(*arguments, **options)

    monkeypatch.setattr(hdf5, "compress", compress_together)
    write_flows(tmp_path / "flow.h5", flows, provenance, step_px=1 / 16, threads=3)
    np.testing.assert_array_equal(list(read_pairs(tmp_path / "flow.h5", range(6)).values()), flows)


def test_the_next_flow_is_computed_while_one_is_written(tmp_path, provenance, flows, monkeypatch):
    compress, has_asked = hdf5.compress, threading.Event()

    def compute():
        yield flows[0]
        has_asked.set()
        yield flows[1]

    def compress_later(*arguments, **options):
        assert has_asked.wait(10)
        return compress(*arguments, **options)

    monkeypatch.setattr(hdf5, "compress", compress_later)
    write_flows(tmp_path / "flow.h5", compute(), provenance, step_px=0)
    np.testing.assert_array_equal(read_pairs(tmp_path / "flow.h5", [1])[1], flows[1])


def test_a_damaged_field_is_noticed_when_it_is_read(tmp_path, provenance, flows):
    path = tmp_path / "flow.h5"
    write_flows(path, flows, provenance, **DEFAULTS)
    with h5py.File(path) as h5:
        chunk = h5["flow"].id.get_chunk_info(2)
    content = bytearray(path.read_bytes())
    content[chunk.byte_offset + 9] ^= 1
    path.write_bytes(content)
    with pytest.raises(InputError, match=r"flow.h5: .*damaged"), open_flows(path) as reader:
        assert reader[0].shape == (4, 5, 2)
        reader[2]


def test_a_source_may_fill_one_array_again_and_again(tmp_path, provenance):
    def refill():
        flow = np.empty((300, 300, 2), np.float32)
        for value in range(12):
            flow.fill(value)
            yield flow

    write_flows(tmp_path / "flow.h5", refill(), provenance, threads=3)
    with open_flows(tmp_path / "flow.h5") as flows:
        assert [np.unique(flows[t]).tolist() for t in range(12)] == [[t] for t in range(12)]
