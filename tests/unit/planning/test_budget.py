"""The budget of a run counts the jobs that Snakemake would start."""

import re
from collections import Counter
from pathlib import Path

import pytest
from plans import plan, read_dataset, touch

from planning import budget
from planning.budget import describe_budget, describe_duration
from planning.configuration import FLOW_STEPS_PX
from planning.jobs import plan_jobs
from planning.resources import JobResources
from tools.readme_figures import read_table

PAPER = {"name": "fast", "algorithm": "paper", "flow": "raft-int8", "cycles": 3}
CONTROL = PAPER | {"name": "control", "finetuning": "no-steps", "cycles": 2}
OTHERS = [{"algorithm": name} for name in ("drawn", "guided", "filter")]
# `read_dataset` has the paths of the data set `video`.
STUDY = {"dataset": "video", "videos": "clips", "methods": [PAPER, CONTROL, *OTHERS]}
SWEEP = STUDY | {"finetunings": {"fast": {"learning_rate": [2.5e-4, 1e-3], "seed": [0, 1]}}}
KIND_OF_RULE = {
    "find_people": "tracking",
    "extract_frames": "frames",
    "assemble_truth": "labels",
    "assemble_estimates": "initial pose",
    "estimate_flow": "initial flow",
    "finetune": "finetuning",
    "estimate_finetuned_flow": "finetuned flow",
    "adapt_flow": "guided flow",
    "draw_pose_flow": "other flow",
    "draw_trained_pose_flow": "other flow",
    "refine_pose_paper": "paper's pose",
    "refine_pose": "other pose",
    "filter_pose": "other pose",
    "score": "score",
}


@pytest.fixture(autouse=True)
def files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    touch("clips/a.mp4", "clips/b.mp4")
    note_frames(100)


def note_frames(count):
    for name in "abc":
        touch(size := f"results/video/{name}/.frames.size")
        Path(size).write_text(f"640 640 {count}")


def count_real_jobs(config):
    """Count the jobs that Snakemake plans for the table by their kind, and create their results."""
    counts = Counter()
    for output, job in plan(config, ["results/table.csv"]).items():
        kind = KIND_OF_RULE.get(job.rule.removesuffix("_again"))
        if kind and not Path(output).exists():
            counts[kind] += 1
            touch(output, output.replace(".pt", ".h5"))
    return counts


def count_jobs(config, changed=()):
    videos = plan_jobs(read_dataset(config), changed, has_gpu=False).videos
    return Counter(job.kind.removesuffix(" of a flow") for video in videos for job in video.jobs)


@pytest.mark.slow
def test_a_study_a_sweep_and_an_added_video_have_the_jobs_that_snakemake_plans():
    for config, video in (STUDY, "a"), (SWEEP, "a"), (SWEEP, "c"):
        touch(f"clips/{video}.mp4")
        expected = count_jobs(config, ["tables"])
        assert expected["finetuning"] and expected == count_real_jobs(config)
        assert not count_jobs(config, ["tables"])


@pytest.mark.slow
@pytest.mark.parametrize(
    ("key", "trainings", "scores"),
    [
        ("finetunings/fast", 6, 2),
        ("finetunings/no-steps", 0, 2),
        ("refinements/paper", 4, 4),
        ("sequences/a/frames", 3, 6),
        ("sequences/b/truth", 0, 6),
        ("code/paper/finetune", 6, 12),
        ("code/figures/draw_page", 0, 0),
    ],
)
def test_a_change_counts_what_it_can_outdate(key, trainings, scores):
    count_real_jobs(STUDY)
    jobs = count_jobs(STUDY, [key])
    assert (jobs["finetuning"], jobs["score"]) == (trainings, scores)


def test_the_time_follows_the_frames_and_the_cores():
    def guess_minutes(n_frames, cores=1):
        note_frames(n_frames)
        text = describe_duration(plan_jobs(read_dataset(STUDY), (), has_gpu=False), cores)
        return int(re.search(r"(\d+) min", text)[1])

    minutes = guess_minutes(100)
    assert guess_minutes(50) < minutes < guess_minutes(200)
    assert guess_minutes(100, cores=2) == pytest.approx(minutes / 2, abs=1)


@pytest.mark.parametrize("has_gpu", [False, True])
def test_the_table_has_the_weights_and_says_what_is_a_guess(has_gpu):
    text = describe_budget(plan_jobs(read_dataset(SWEEP), (), has_gpu=has_gpu), 2)
    rows = {row[0]: row[1:] for row in (re.split(r" {2,}", line) for line in text.splitlines())}
    # Two videos, four combinations and three cycles, each with RAFT's 21 MB.
    n_jobs, gpu, *_, disk = rows["finetunings"]
    assert (n_jobs, disk) == ("24", "504 MB")
    assert (gpu != "-") == ("guess" in text) == has_gpu and rows["scores"][1] == "-"
    counts = [int(row[0]) for row in rows.values() if row and row[0].isdigit()]
    assert sum(counts[:-1]) == counts[-1] and len(text.splitlines()) < 20


@pytest.mark.slow
@pytest.mark.parametrize(("cycles", "pose"), [(1, "pose_0.h5"), (3, "fast/paper/pose_2.h5")])
def test_a_drawn_control_needs_only_the_pose_on_which_the_last_cycle_trains(cycles, pose):
    config = STUDY | {"methods": [PAPER | {"algorithm": "drawn-paper", "cycles": cycles}]}
    jobs = plan(config, ["results/table.csv"]).values()
    drawing = next(job for job in jobs if job.rule == "draw_trained_pose_flow")
    assert any(path.endswith(pose) for path in drawing.inputs)
    expected = count_jobs(config, ["tables"])
    assert expected["finetuning"] == 2 * (cycles - 1) and expected == count_real_jobs(config)


def test_a_time_limit_is_four_times_the_printed_time_plus_ten_minutes():
    dataset = read_dataset(STUDY | {"videos": "clips/a.mp4", "methods": [PAPER | {"cycles": 1}]})
    note_frames(3000)
    touch(frames := "results/video/a/frames.h5")
    text = describe_budget(plan_jobs(dataset, (), has_gpu=False), 1)
    resources, parts = JobResources(dataset.config, False), dataset.comparison.shown.parts
    for row, ask, w in [
        ("initial flows", resources.flow_minutes, {"flow": parts["flow"]}),
        ("finetunings", resources.finetuning_minutes, parts),
        ("finetuned flows", resources.flow_minutes, parts),
    ]:
        number, unit = re.search(rf"{row} +1 +- +([\d.]+) (\w+)", text).groups()
        minutes = float(number) * {"s": 1 / 60, "min": 1, "h": 60}[unit]
        limit = ask(w, {"frames": frames}, threads=1, attempt=1)
        assert limit - 10 == pytest.approx(4 * minutes, rel=0.03, abs=3)


def test_the_bytes_of_a_flow_are_those_that_the_benchmark_has_measured():
    rows = read_table("docs/reference/results.md", "make bench-scale: sizes")
    measured = {
        step: float(rows[f"`{name}`"]["finetuned RAFT (bytes per px)"])
        for name, step in FLOW_STEPS_PX.items()
    }
    assert measured == pytest.approx(budget._FLOW_BYTES, rel=0.01)
