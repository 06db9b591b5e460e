"""The test of a stored result by content, in a study of two steps."""

import json
import os
import shutil
from dataclasses import replace
from pathlib import Path

import h5py
import pytest

from flowpose.errors import InputError
from flowpose.io.storage import hdf5
from flowpose.io.storage.stamps import Stamps
from running.sources import RunStamps

SETTINGS, FLOW, SCORES = ".settings/sequences/a/frames.json", "a/flow.h5", "a/scores.h5"


def set_settings(path=SETTINGS, **changes):
    Path("d", path).parent.mkdir(parents=True, exist_ok=True)
    content = {"values": {"step": 1}, "paths": {"video": "a.mp4"}, "code": {"x.py": "1"}}
    Path("d", path).write_text(json.dumps(content | changes))


def find_changes(name=SCORES):
    """The changed file for `load`, and for a run."""
    changes = Stamps(Path("d")).find_change(name), RunStamps("d").find_change(name)
    return [path and path.name for path in changes]


@pytest.fixture(autouse=True)
def make(tmp_path, monkeypatch, provenance):
    def make(name, value, *inputs, siblings=()):
        stamp = RunStamps("d").stamp_outputs([f"d/{path}" for path in inputs], "a")
        with hdf5.create(
            f"d/{name}", replace(provenance, stamp=stamp.with_siblings(siblings))
        ) as h5:
            hdf5.add(h5, "values", [value], "frame")

    monkeypatch.chdir(tmp_path)
    set_settings()
    make(FLOW, 1, SETTINGS)
    make(SCORES, 2, FLOW)
    return make


def test_dates_deleted_files_and_moved_inputs_are_no_change(make):
    os.utime(f"d/{SCORES}", (0, 0))
    set_settings(paths={"video": "moved.mp4"})
    make(FLOW, 1, SETTINGS)
    assert find_changes() == [None, None]
    Path("d", FLOW).unlink()
    assert find_changes() == [None, None]
    with h5py.File(f"d/{SCORES}") as h5:
        assert h5["values"][0] == 2


def test_new_settings_are_found_behind_a_deleted_file():
    Path("d", FLOW).unlink()
    set_settings(values={"step": 2})
    assert find_changes() == ["frames.json"] * 2


def test_newer_code_counts_only_for_a_run_but_the_users_code_always():
    set_settings(code={"x.py": "2"})
    assert find_changes() == [None, "frames.json"]
    set_settings(user_digests={"mine.py": "2"})
    assert find_changes() == ["frames.json"] * 2


def test_an_input_with_other_values_is_found_although_its_sources_are_the_same(make):
    make(FLOW, 3, SETTINGS)
    assert find_changes() == ["flow.h5"] * 2 and find_changes(FLOW) == [None, None]


def test_a_sequences_results_do_not_serve_another_sequence():
    shutil.copytree("d/a", "d/b")
    assert find_changes("b/scores.h5") == [None, None]
    set_settings(SETTINGS.replace("/a/", "/b/"), values={"step": 5})
    assert find_changes("b/scores.h5") == ["frames.json"] * 2 and find_changes() == [None, None]


def test_a_job_refuses_an_outdated_input_and_replaced_weights(make):
    Path("d/a/weights.pt").write_text("trained")
    make("a/weights.h5", 1, FLOW, siblings=["d/a/weights.pt"])
    make("a/next.h5", 1, "a/weights.pt")
    Path("d/a/weights.pt").write_text("restored")
    with pytest.raises(InputError, match=r"weights\.pt has changed .*--forcerun d/a/weights\.h5"):
        make("a/next.h5", 1, "a/weights.pt")
    set_settings(values={})
    assert find_changes("a/next.h5") == ["frames.json"] * 2


def test_a_file_that_is_open_in_h5py_is_read():
    with h5py.File(f"d/{FLOW}"), hdf5.open_file(f"d/{FLOW}") as h5:
        assert hdf5.read(h5, "values").tolist() == [1]
