"""The tables repeat the warnings about inputs that do not fit their video."""

from pathlib import Path

from flowpose.errors import DOES_NOT_FIT
from running.records import Recorder, read_warnings


def test_each_warning_on_the_way_to_a_score_is_listed_once_with_its_sequence(tmp_path):
    folder, warning = tmp_path / "S9 Walking 1", f"truth.npz: the ground truth {DOES_NOT_FIT}"
    for output, inputs, warnings in (
        ("frames.h5", [], [warning]),
        ("truth.h5", ["../frames.h5"], [warning, "a harmless warning"]),
        ("unused.h5", ["../frames.h5"], [f"other.npz {DOES_NOT_FIT}"]),
        ("scores/a.h5", ["../truth.h5"], []),
    ):
        record = folder / f"logs/{Path(output).stem}.jsonl"
        Recorder(record, inputs=inputs, outputs=[f"../{output}"]).end(warnings=warnings)
    assert read_warnings([f"{folder}/scores/a.h5"]) == [f"Warning for S9 Walking 1: {warning}"]
