"""Whatever has happened to a project, its table is not stale, and no training is lost or repeated.

The environment variable HISTORIES is the number of random histories: see `make test-histories`.
Snakemake is the real one. The refinements of the pose, our flow on the crops, and the plot are
stand-ins: see stand_ins.py.
"""

import os
import random
import re
import shutil
import subprocess
from collections import Counter
from itertools import cycle, islice

import pandas as pd
import pytest
import torch
from faulty_runs import Fault
from history import INITIAL_FLOW, WEIGHTS, History
from toy import SEQUENCES, TABLE

pytestmark = pytest.mark.slow

# Each history flips the next of these for good, and the next history goes on from there. So old
# results pile up, and all histories share a few dozen clean runs.
SWITCHES = (
    *("epochs", "added method", "video", "name", "network code", "cycles", "sparse", "truth"),
    *("height", "other part", "training code", "gain", "steps", "filter code", "listed file"),
    "named file",
    *("estimates", "order", "crop flow", "frames", "reader code", "frames code"),
)
# A history may also try one of these, and undo it later.
TRIALS = (*(name for name in SWITCHES if name != "gain"), "device", "training message")
TRIALS += ("removed method", "exclude") * 4
FAULTS = ("refused", "error", "job", "run", "survivor", "survivor", "late survivor")
RUNS = ("fault", "fault", "forced", "one target")
EVENTS = (*RUNS, "only settings", "second dataset")
LOSSES = ("no .snakemake", "no .snakemake", "no result", "no flows", "no settings file")
LOSSES += ("old file", "old file", "old folder", "old folder", "no dates")
LAST_FLOW = WEIGHTS.replace("weights_1.pt", "flow_1.h5")
TARGETS = (INITIAL_FLOW, WEIGHTS, LAST_FLOW, "results/a/right/pose.npz")
TARGETS += ("results/a/right/scores/initial.toy.own.h5",)
FORCED = (*TARGETS, "results/a/right/frames.h5", "results/a/table.csv")


def read_with_outdated(history: History) -> dict[str, bytes]:
    """Read the results, with any tables that a run has moved aside under their former names."""
    return {name.replace("outdated/", ""): data for name, data in history.read_results().items()}


def draw_steps(rng: random.Random, switch: str) -> list[str]:
    """Two or three runs, with changes and losses at any place before, between or after them."""
    steps = [rng.choice(RUNS), *rng.choices(EVENTS, k=rng.randint(1, 2))]
    changes = [switch]
    if rng.random() < 0.5:
        changes.append(trial := rng.choice(TRIALS))
        steps.insert(rng.randint(1, len(steps)), trial)
    for step in changes:
        steps.insert(rng.choice([0, 0, 1]), step)
    for step in rng.sample(LOSSES, rng.randint(0, 3)):
        steps.insert(rng.randint(1, len(steps)), step)
    return steps


def run_with_fault(history: History, rng: random.Random, *arguments: str) -> str:
    kinds = FAULTS + ("survivors end",) * 4 * any(history.folder.glob("*.paused"))
    fault = Fault(rng.choice(kinds), rng.choice([0, 0, 0, 1, 1, 2, 3, 5, 8]), rng.randrange(5) // 4)
    run = history.fail(fault, *arguments)
    return "no fault" if run.ok and fault.kind in FAULTS else fault.kind


def take_step(history: History, step: str, rng: random.Random) -> str:
    """Do something to the project, and say what has happened."""
    folder, sequence = history.folder, rng.choice(["left", "right"])
    match step:
        case "fault":
            # With nothing to do, there would be no job to strike.
            return run_with_fault(history, rng, "--forcerun", "copy_table")
        case "forced":
            file = rng.choice(FORCED).replace("right", sequence)
            targets = rng.choice([[file], [file, TABLE]])
            return f"forced, {run_with_fault(history, rng, *targets, '--forcerun', file)}"
        case "one target":
            succeed(history, rng.choice(TARGETS).replace("right", sequence))
        case "only settings":
            succeed(history, "--until", "write_settings")
        case "second dataset":
            run = history.run(dataset="b")
            assert run.ok or not (folder / WEIGHTS).exists(), run.text
        case "no .snakemake":
            history.forget()
        case "no result":
            (folder / rng.choice(list(history.read_results()))).unlink(missing_ok=True)
        case "old file":
            history.restore(rng.choice(history.list_backup()))
        case "old folder":
            history.restore(rng.choice([f"a/{sequence}", "a", "a/.settings"]))
        case "no dates":
            history.mix_up_dates()
        case "no flows":
            delete_flows(history)
        case "no settings file":
            rng.choice(sorted(folder.glob("results/a/.settings/**/*.json"))).unlink()
        case _:
            history.switch(step)
    if step == "gain":
        succeed(history, INITIAL_FLOW, INITIAL_FLOW.replace("right", "left"), "--force")
        # Nothing could tell the older results from these.
        succeed(history)
        history.back_up()
    return step


def succeed(history: History, *arguments: str) -> str:
    run = history.run(*arguments)
    assert run.ok, f"the run has failed\n{run.text}"
    return run.text


def delete_flows(history: History) -> None:
    for path in history.folder.glob("results/a/**/flow_*.h5"):
        path.unlink(missing_ok=True)


def check_end(history: History) -> None:
    """The table must be right before the last survivors end, and after that."""
    history.check_table()
    if any(history.folder.glob("*.survivor")):
        history.end_survivors()
        history.compare_tables()
        history.check_table()
    assert history.planned() == {}


@pytest.mark.histories
@pytest.mark.parametrize("direction", [1, -1])
def test_random_histories(installation, tmp_path, direction):
    """A history that fails keeps its folder, and the next one starts from a clean run."""
    n_histories = (int(os.environ.get("HISTORIES", 2)) + (direction > 0)) // 2
    history, counts, failures = History.finished(tmp_path / "0", installation), Counter(), []
    for number, switch in enumerate(islice(cycle(SWITCHES[::direction]), n_histories), 1):
        rng, goal, events = random.Random(f"{direction} {number}"), history.switches ^ {switch}, []
        try:
            history.back_up()
            for step in draw_steps(rng, switch):
                events += take_step(history, step, rng).split(", ")
                counts.update(history.check_loaded())
            check_end(history)
            assert history.check_loaded().keys() == {"loaded value"}
            print(f"{number} passed: {', '.join(events)}", flush=True)
        except (AssertionError, OSError) as error:
            failures.append(f"{number} FAILED in {history.folder}: {', '.join(events)}: {error}")
            print(failures[-1], flush=True)
            history.end_survivors()
            history = History.finished(tmp_path / str(number), installation, *goal)
        counts.update(events)
    print(*(f"{n:5} {name}" for name, n in sorted(counts.items())), sep="\n")
    assert not failures, "\n".join(failure.splitlines()[0] for failure in failures)


@pytest.mark.release
def test_load_gives_the_results_of_older_code_under_a_rows_new_name(history):
    history.back_up()
    for name in "training code", "added method":
        history.switch(name)
        history.check_loaded()
    succeed(history, "--until", "write_settings")
    assert history.check_loaded()["loaded value"]


@pytest.mark.release
def test_load_gives_a_new_result_of_an_excluded_sequence(history):
    history.back_up()
    history.switch("training code")
    succeed(history, LAST_FLOW.replace("right", "left"))
    assert history.check_loaded()["loaded value"]


# --- Jobs that fail or survive ---


def test_a_job_that_fails_without_a_log_does_not_leave_the_table_current(history):
    history.switch("epochs")
    assert not history.fail(Fault("refused")).ok
    assert "finetune" in history.check_table().jobs()


def test_a_trial_of_other_settings_and_a_failure_cost_no_training(history):
    before = history.read_results()
    history.switch("epochs")
    # After the checkpoint of the first epoch.
    assert not history.fail(Fault("job", file=1)).ok
    assert re.search(r"resuming .*\b2\b", succeed(history, WEIGHTS))
    history.switch("epochs")
    assert "reusing" in succeed(history, WEIGHTS)
    assert read_with_outdated(history) == before and len(history.list_trainings()) == 2


@pytest.mark.release
def test_a_surviving_training_does_not_replace_the_weights_of_other_frames(history):
    history.switch("epochs")
    assert not history.fail(Fault("survivor"), WEIGHTS).ok
    history.switch("frames")
    history.check_table()
    before = history.read_results()
    history.end_survivors()
    assert history.read_results() == before and history.planned(WEIGHTS, TABLE) == {}


@pytest.mark.release
def test_a_surviving_job_with_the_same_settings_does_not_disturb_the_new_one(history):
    """Both would write the same temporary file. The old one ends just as the new one does."""
    before = history.read_results()
    assert not history.fail(Fault("survivor"), INITIAL_FLOW, "--force").ok
    run = history.run(INITIAL_FLOW, fault=Fault("survivors end"))
    assert run.ok and ".estimate_flow.own.lock: " in run.text, run.text
    assert read_with_outdated(history) == before


@pytest.mark.release
def test_a_survivor_that_starts_after_the_next_run_does_not_write_its_old_table(history):
    assert not history.fail(Fault("late survivor"), "--forcerun", "make_tables").ok
    history.switch("name")
    check_end(history)


@pytest.mark.release
def test_a_run_that_is_refused_does_not_disturb_a_running_job(history):
    before = history.read_results()
    # This leaves Snakemake's lock, and a job in the middle of its work.
    history.run(INITIAL_FLOW, "--force", fault=Fault("survivor"))
    dates, run = history.read_dates(), history.run("--config", "flows={own: {precision: tf32}}")
    assert not run.ok and "Directory cannot be locked" in run.text
    assert history.read_dates() == dates
    history.end_survivors()
    assert history.read_results() == before


@pytest.mark.release
@pytest.mark.parametrize("damage", ["deleted", "cut off", "not written"])
def test_a_bad_settings_file_does_not_hide_a_change(history, damage):
    history.switch("epochs")
    path = history.folder / "results/a/.settings/finetunings/fast.json"
    if damage == "deleted":
        path.unlink()
    elif damage == "cut off":
        path.write_text(path.read_text()[:20])
        os.utime(path, (1e9, 1e9))
    else:
        rules = history.installation.home / "workflow/rules/settings.smk"
        rules.write_text((text := rules.read_text()).replace('"printf', '"false'))
        run = history.run()
        rules.write_text(text)
        assert not run.ok and run.jobs() == {"write_settings": 2} and not path.exists()
    history.check_table()


# --- Deleted results ---


@pytest.mark.parametrize("deleted", [LAST_FLOW, pytest.param(WEIGHTS, marks=pytest.mark.release)])
def test_a_deleted_result_of_an_unfinished_run_leaves_no_outdated_row(history, deleted):
    """The deleted file is the only input that was newer than the results that follow it."""
    history.switch("training code")
    succeed(history, deleted)
    (history.folder / deleted).unlink()
    history.check_table()
    assert len(history.list_trainings()) == 2


@pytest.mark.release
def test_two_rows_that_share_a_deleted_flow_are_both_brought_up_to_date(history):
    """Snakemake compares a missing file's inputs with only one of the files that are made of it."""
    history.switch("added method")
    succeed(history)
    history.switch("added method", "epochs")
    succeed(history)
    delete_flows(history)
    history.switch("added method")
    history.check_table()


# --- The user's network ---


def test_replaced_weights_that_only_the_code_names_give_a_new_table(history):
    history.switch("named file")
    assert "finetune" in history.check_table().jobs()
    assert history.planned() == {} and len(history.list_trainings()) == 2


def test_an_edit_that_keeps_the_date_and_the_size_does_not_run_old_bytecode(history):
    """The second dataset gets its weights from the first."""
    history.check_table("b")
    history.switch("network code")
    history.check_table()
    history.check_table("b")


@pytest.mark.release
def test_a_forced_run_trains_again_if_other_parameters_are_frozen(history):
    before = torch.load(history.folder / WEIGHTS)
    history.switch("frozen")
    succeed(history, "--forceall")
    assert not torch.equal(torch.load(history.folder / WEIGHTS)["bias"], before["bias"])
    history.compare_tables()


@pytest.mark.release
def test_two_networks_may_have_files_of_the_same_names(history):
    network = (history.folder / "network.py").read_text()
    network += "import runpy\nSHIFT = runpy.run_path(__file__[:-6] + 'cfg.py')['SHIFT']\n"
    flows = {}
    for shift, name in enumerate(("v1", "v2")):
        (history.folder / name).mkdir()
        (history.folder / name / "net.py").write_text(network)
        (history.folder / name / "cfg.py").write_text(f"SHIFT = {shift}")
        flows[name] = {"model": f"{name}/net.py:build", "files": [f"{name}/cfg.py"]}
    methods = [{"algorithm": "initial", "estimator": "toy", "flow": ["own", *flows]}]
    options = ["--config", f"flows={flows}", f"methods={methods}"]
    succeed(history, *options)
    table = pd.read_csv(history.folder / SEQUENCES).query("sequence == 'right'").set_index("flow")
    own, v1, v2 = (table.select_dtypes("number").loc[name] for name in ("own", *flows))
    assert v1.equals(own) and not v2.equals(own)
    (history.folder / "v2/cfg.py").write_text("SHIFT = 2")
    assert history.planned(*options)["estimate_flow"] == 1


# --- Copied and adopted results ---


def test_touched_results_are_computed_again_but_no_training(history):
    """The new settings concern only the pose, which the single finetuning does not read."""
    history.switch("steps")
    succeed(history, "--until", "write_settings")
    succeed(history, "--touch")
    jobs = history.check_table().jobs()
    assert "refine_pose_paper" in jobs and "finetune" not in jobs
    assert "reusing" in succeed(history, WEIGHTS, "--force")
    assert len(history.list_trainings()) == 1


@pytest.mark.parametrize("name", ["a/right", WEIGHTS.removeprefix("results/"), "a/table.md"])
def test_a_restored_backup_is_computed_again(history, name):
    history.back_up()
    history.switch("epochs")
    succeed(history)
    history.restore(name)
    history.check_loaded()
    assert "estimate_flow" not in history.check_table().jobs()
    assert history.planned() == {} and len(history.list_trainings()) == 2


@pytest.mark.release
def test_results_that_are_copied_without_dates_cost_no_training(history):
    history.mix_up_dates()
    history.check_table()
    assert len(history.list_trainings()) == 1


@pytest.mark.release
def test_results_that_are_copied_and_touched_are_current_until_something_changes(history):
    history.mix_up_dates()
    succeed(history, "--touch")
    history.switch("device")
    assert history.planned() == {}
    history.switch("device", "epochs")
    assert "estimate_flow" not in history.check_table().jobs()


@pytest.mark.release
def test_results_that_are_copied_with_their_dates_are_current(history):
    """At first, Snakemake's own records are still those of the earlier run."""
    history.switch("epochs")
    shutil.copytree(history.run_clean() / "results", history.folder / "results", dirs_exist_ok=True)
    assert history.planned() == {}
    history.forget()
    assert history.planned() == {}
    history.switch("epochs")
    history.check_table()


def test_a_reworded_message_costs_no_job_and_other_code_can_be_accepted(history):
    history.switch("training message")
    assert history.planned() == {}
    history.switch("harmless training code")
    command = re.search("cp .*", history.fail(Fault("error"), WEIGHTS).text)[0]
    subprocess.run(command, shell=True, cwd=history.folder, check=True)
    assert "reusing" in succeed(history, WEIGHTS)
    assert len(history.list_trainings()) == 1
    # The result's weights are now a second name of the checkpoint's.
    weights = (history.folder / WEIGHTS).read_bytes()
    for path in history.folder.glob(f"{command.split()[-2]}.pt"):
        path.write_bytes(b"of other code")
    subprocess.run(command, shell=True, cwd=history.folder)
    assert (history.folder / WEIGHTS).read_bytes() == weights
