"""Results are compared with their records."""

from pathlib import Path

import pytest

from flowpose.storage.provenance import locate_record, read_records, verify, write_record

FLOW, POSE = "results/a/flow.h5", "results/b/pose.h5"


@pytest.fixture(autouse=True)
def results(tmp_path, monkeypatch, provenance):
    monkeypatch.chdir(tmp_path)
    for path in map(Path, (FLOW, POSE)):
        path.parent.mkdir(parents=True)
        path.write_text(path.stem)
        write_record(path, provenance)


def test_a_damaged_result_is_named():
    report, is_ok = verify("results")
    assert is_ok and report.startswith("2 files, 0 damaged\n")
    Path(POSE).write_text("pose!")
    report, is_ok = verify("results")
    assert not is_ok and report.startswith(f"{POSE}: damaged") and FLOW not in report


def test_results_may_be_deleted():
    Path(POSE).unlink()
    report, is_ok = verify("results")
    assert is_ok and report.startswith("1 files")


def test_a_damaged_record_is_skipped():
    locate_record(POSE).write_text("{")
    assert [str(path) for path, _ in read_records("results")] == [FLOW]


def test_records_move_with_their_results():
    Path("results").rename("tøy")
    found = {str(path): record.code for path, record in read_records("tøy")}
    assert found == {"tøy/a/flow.h5": "c0de", "tøy/b/pose.h5": "c0de"}
