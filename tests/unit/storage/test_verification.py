"""Results are compared with the records of the jobs that made them."""

from pathlib import Path

import pytest

from flowpose.storage.atomic import sha256
from flowpose.storage.provenance import find_problems, read_records, write_record

STEPS = {"frames": "video", "flow": "frames", "pose": "flow", "truth": "frames"}


@pytest.fixture
def results(tmp_path, monkeypatch, provenance):
    """A folder with one result per step, each made from another."""
    monkeypatch.chdir(tmp_path)
    (tmp_path / "video").write_text("video")
    for name, source in STEPS.items():
        (tmp_path / name).write_text(name)
        fields = vars(provenance) | {"inputs": {source: sha256(source)}}
        write_record(tmp_path / "logs" / f"{name}.json", type(provenance)(**fields), [name])
    return tmp_path


def verify(results):
    return find_problems(read_records(results))


def test_finished_results_have_no_problems(results):
    assert verify(results) == dict.fromkeys(STEPS, "")


def test_a_damaged_result_and_what_was_made_from_it(results):
    (results / "flow").write_text("folw")
    assert verify(results) == {
        "frames": "",
        "flow": "damaged: its content is not what was written",
        "pose": "flow has changed",
        "truth": "",
    }


@pytest.mark.parametrize("deleted", [(), ("frames", "flow")])
def test_a_changed_input_is_found_through_deleted_results(results, deleted):
    (results / "video").write_text("other")
    for name in deleted:
        (results / name).unlink()
    remaining = STEPS.keys() - set(deleted)
    assert verify(results) == dict.fromkeys(remaining, "video has changed")


def test_inputs_may_be_deleted(results):
    (results / "video").unlink()
    assert verify(results) == dict.fromkeys(STEPS, "")


def test_a_damaged_record_is_skipped(results):
    (results / "logs" / "pose.json").write_text("{")
    assert verify(results).keys() == STEPS.keys() - {"pose"}


@pytest.mark.parametrize("moved", ["other", "/disk/results", "a/b/results", "results/tøy"])
def test_records_of_moved_results_have_their_new_paths(tmp_path, monkeypatch, provenance, moved):
    monkeypatch.chdir(tmp_path)
    moved = Path(f"{tmp_path}{moved}" if moved.startswith("/") else moved)
    before = Path("results/toy" if moved.name == "tøy" else "results")
    frames, flow = (before / "toy" / "right" / name for name in ("frames.h5", "flow.h5"))
    flow.parent.mkdir(parents=True)
    flow.write_text("flow")
    fields = vars(provenance) | {"inputs": {str(frames): "1", "inputs/right.avi": "2"}}
    write_record(flow.parent / "logs" / "flow.json", type(provenance)(**fields), [flow])
    moved.parent.mkdir(parents=True, exist_ok=True)
    before.rename(moved)
    (record,) = read_records(moved)
    now = moved / "toy" / "right"
    assert record.outputs == {str(now / "flow.h5"): sha256(now / "flow.h5")}
    assert record.inputs == {str(now / "frames.h5"): "1", "inputs/right.avi": "2"}


def test_records_of_results_that_were_named_by_an_absolute_path(results, provenance):
    flow = results / "results" / "toy" / "flow.h5"
    flow.parent.mkdir(parents=True)
    flow.write_text("flow")
    write_record(flow.parent / "logs" / "flow.json", provenance, [flow])
    (record,) = read_records("results")
    assert list(record.outputs) == ["results/toy/flow.h5"]
