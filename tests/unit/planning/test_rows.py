"""What the figures of a study show."""

import pytest
from plans import plan, read_dataset, touch

from planning.rows import choose_finetuned, choose_sequence, describe_cycles, list_targets

PAPER = {"name": "fast", "algorithm": "paper", "flow": "raft-int8", "cycles": 3}
CONTROL = PAPER | {"name": "control", "finetuning": "no-steps", "cycles": 2}
STUDY = {
    "dataset": "mine",
    "videos": "clips",
    "truth": {"format": "npz", "file": "{sequence}.npz"},
    "exports": ["table.csv"],
    "methods": [PAPER, PAPER | {"cycles": 1}, CONTROL, {"algorithm": "guided", "flow": "dis"}],
}


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    touch("clips/a.mp4", "clips/b.mp4", "b.npz")


def test_each_video_has_its_picture_and_the_study_shows_one_with_labels():
    dataset = read_dataset(STUDY)
    assert {f"results/mine/{name}/cycles.png" for name in "ab"} < set(list_targets(dataset))
    assert choose_sequence(dataset) == "b"
    assert choose_sequence(read_dataset(STUDY | {"truth": None})) == "a"
    jobs = plan(STUDY, ["results/mine/figure.png", "results/mine/cycles.png"])
    for figure in "figure", "cycles":
        assert "results/mine/b/frames.h5" in jobs[f"results/mine/{figure}.png"].inputs


@pytest.mark.slow
def test_a_curve_has_every_cycle_and_needs_no_further_training():
    curves = describe_cycles(read_dataset(STUDY).comparison)["curves"]
    paper = "paper.mediapipe.raft-int8.{}.paper.{}".format
    initial = "initial.mediapipe.raft-int8"
    assert {curve["label"]: (curve["ids"], curve["is_control"]) for curve in curves} == {
        "fast": ([initial, paper("fast", 1), paper("fast", 2), paper("fast", 3)], False),
        "control": ([initial, paper("no-steps", 1), paper("no-steps", 2)], True),
    }
    table = plan(STUDY, ["results/table.csv"])
    jobs = plan(STUDY, ["results/mine/a/cycles.png"])
    added = {job.rule for output, job in jobs.items() if output not in table}
    assert added == {"write_settings", "score", "draw_cycles"}
    assert not [output for output in jobs if "/b/" in output]


def test_the_picture_shows_a_row_that_trains():
    assert choose_finetuned(read_dataset(STUDY).comparison)[1].entry == "fast"
