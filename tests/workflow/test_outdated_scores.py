"""No table is written from scores of other inputs, whatever the dates of the files say."""

import re
import shutil
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager

import pytest
import yaml
from history import GUIDED_POSE, History
from toy import TABLE
from toy_jobs import TABLES, without_settings

pytestmark = pytest.mark.slow

RIGHT = "results/a/right"
FILTERED_POSE = f"{RIGHT}/filter/toy.gaussian/pose.h5"
AGAIN = ("--forcerun", "results/a/table.csv")


def succeed(history: History, *arguments: str) -> dict[str, int]:
    run = history.run(*arguments)
    assert run.ok, run.text
    return without_settings(run.jobs())


def adopt(history: History) -> None:
    """Make all results look as if they had the present settings."""
    succeed(history, "--until", "write_settings")
    succeed(history, "--touch")


def delete_large_files(history: History) -> None:
    for pattern in ("flow_*.h5", "frames.h5"):
        for path in history.folder.glob(f"results/a/**/{pattern}"):
            path.unlink()


def refuse_and_cure(history: History, cause: str, *arguments: str) -> dict[str, int]:
    """The run must fail, and its advice must lead to the right table. Count the repeated jobs."""
    run = history.run(*arguments)
    assert not run.ok and cause in run.text, run.text
    assert not (history.folder / "results/a/table.csv").exists()
    assert not (history.folder / TABLE).exists()
    command = re.search(r"run your command again:\n +(.*)", run.text)[1]
    subprocess.run(command, shell=True, cwd=history.folder, check=True)
    jobs = succeed(history, *arguments)
    history.compare_tables()
    assert history.planned() == {} and not (history.folder / "results/a/outdated.txt").exists()
    return jobs


@contextmanager
def edited_rules(history: History, old: str, new: str) -> Iterator[None]:
    path = history.installation.home / "workflow/rules/paper.smk"
    text = path.read_text()
    assert old in text
    path.write_text(text.replace(old, new))
    try:
        yield
    finally:
        path.write_text(text)


def test_touch_does_not_adopt_the_old_files_of_a_method_that_is_added_again(history):
    history.switch("removed method", "frames")
    succeed(history)
    history.switch("removed method")
    succeed(history, "--touch")
    jobs = refuse_and_cure(history, f"{GUIDED_POSE}: made from another version of")
    assert jobs == {"refine_pose": 1, "score": 1, **TABLES}


@pytest.mark.parametrize(
    ("switch", "cause"),
    [
        ("filter code", "code/filter/filter_pose.json"),
        # Only deleted files were made with these settings.
        ("network code", "flows/own.json"),
    ],
)
def test_touch_does_not_adopt_the_results_of_other_settings_or_code(history, switch, cause):
    history.switch(switch)
    adopt(history)
    delete_large_files(history)
    refuse_and_cure(history, f"made from another version of results/a/.settings/{cause}")


def test_other_rerun_triggers_do_not_hide_a_change(history):
    history.switch("steps")
    succeed(history, "--rerun-triggers", "input")
    history.compare_tables()


@pytest.mark.parametrize("file", [FILTERED_POSE, f"{RIGHT}/scores/filter.toy.gaussian.h5"])
def test_a_result_that_is_restored_from_a_backup(history, file):
    backup = (history.folder / file).read_bytes()
    history.switch("filter code")
    succeed(history)
    (history.folder / file).write_bytes(backup)
    refuse_and_cure(history, f"{file}: not the file that its job has written")


def test_without_the_records_the_attributes_of_the_files_decide(history):
    # Only its record has the warning about the toy's random truth, which the table repeats.
    for path in (history.folder / RIGHT / "logs/.records").rglob("*.json"):
        if path.name != "truth.h5.json":
            path.unlink()
    assert succeed(history, *AGAIN) == TABLES
    history.switch("filter code")
    adopt(history)
    refuse_and_cure(history, f"{FILTERED_POSE}: made from another version of")


def test_a_module_notices_another_video(history):
    history.use_as_module()
    succeed(history)
    assert succeed(history, *AGAIN) == {f"flowpose_{rule}": 1 for rule in TABLES}
    history.switch("video")
    succeed(history, "--touch")
    refuse_and_cure(history, "frames.h5: made from another version of inputs/right.avi", *AGAIN)


def test_what_is_documented_to_work_raises_no_alarm(history, tmp_path):
    history.switch("height", "exclude")
    succeed(history)
    # The initial estimate keeps the old height.
    history.switch("height")
    assert "assemble_estimates" not in succeed(history)
    delete_large_files(history)
    history.folder, history.checkpoints = history.folder.rename(tmp_path / "moved"), frozenset()
    history.mix_up_dates()
    config = yaml.safe_load((history.folder / "a.yaml").read_text())
    # Another video takes the path of the one that was moved.
    shutil.move(history.folder / "inputs/right.avi", history.folder / "moved.avi")
    shutil.copy(history.folder / "inputs/left.avi", history.folder / "inputs/right.avi")
    config["sequences"]["right"]["video"] = "moved.avi"
    (history.folder / "a.yaml").write_text(yaml.safe_dump(config))
    succeed(history, "--touch")
    assert succeed(history, *AGAIN) == TABLES
    history.compare_tables()
    (history.folder / "results").rename(history.folder / "my results")
    history.checkpoints, table = frozenset(), "my results/a/table.csv"
    assert succeed(history, table, "--force", "--config", "results=my results") == {
        "make_tables": 1
    }


def test_a_renamed_sequence_may_keep_its_results(history):
    """Only its scores have its name in them."""
    config = yaml.safe_load((history.folder / "a.yaml").read_text())
    config["sequences"]["new"] = config["sequences"].pop("right")
    (history.folder / "a.yaml").write_text(yaml.safe_dump(config))
    (history.folder / RIGHT).rename(history.folder / "results/a/new")
    adopt(history)
    assert succeed(history, "--forcerun", "score") == {"score": 4, **TABLES}


def test_an_edited_rule_runs_again_without_a_training(history):
    before = (history.folder / TABLE).read_text()
    with edited_rules(history, "otherwise=PAPER_FLOW.current", "otherwise=INITIAL_FLOW"):
        rules = ["finetune", "estimate_finetuned_flow", "refine_pose_paper", "score"]
        assert succeed(history) == dict.fromkeys(rules, 1) | TABLES
        assert (history.folder / TABLE).read_text() != before
    assert "reusing checkpoint" in history.check_table().text
    assert len(history.list_trainings()) == 1


def test_an_algorithm_that_names_another_existing_result_is_scored_again(history):
    with edited_rules(history, 'after(max(1, parts["cycles"] - 1))', "after(0)"):
        assert ".settings/results/paper." in history.run("--until", "write_settings").text


def test_a_table_with_other_settings_is_written_again_after_touch(history):
    path = history.folder / "a.yaml"
    path.write_text(yaml.safe_dump(yaml.safe_load(path.read_text()) | {"metrics": ["path_mm"]}))
    adopt(history)
    succeed(history)
    assert "Trajectory error" in (history.folder / "results/table.md").read_text()
