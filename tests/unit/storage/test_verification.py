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
        write_record(path, provenance, {"key": "k3y"})


def test_the_results_of_other_configs_are_only_checked_for_damage():
    lines = [f"{FLOW}: current", f"{POSE}: intact, but not a result of this config"]
    lines.append("2 files, 0 damaged, 0 out of date")
    assert verify("results", {FLOW: ""}) == ("\n".join(lines) + "\n", True)
    Path(POSE).write_text("pose!")
    report, is_ok = verify("results", {FLOW: ""})
    assert not is_ok and f"{POSE}: damaged" in report and "Delete the damaged files" in report


def test_an_outdated_result_is_named_with_the_reason():
    report, is_ok = verify("results", {FLOW: "walk.mp4 changed", POSE: ""})
    assert not is_ok and f"{FLOW}: out of date: walk.mp4 changed\n{POSE}: current" in report


def test_results_may_be_deleted():
    Path(POSE).unlink()
    report, is_ok = verify("results", {FLOW: ""})
    assert is_ok and POSE not in report


def test_a_damaged_record_is_skipped():
    locate_record(POSE).write_text("{")
    assert [str(path) for path, _ in read_records("results")] == [FLOW]


def test_records_move_with_their_results():
    Path("results").rename("tøy")
    found = {str(path): record.recipe for path, record in read_records("tøy")}
    assert found == {"tøy/a/flow.h5": {"key": "k3y"}, "tøy/b/pose.h5": {"key": "k3y"}}
