"""Whatever has happened to a project, its table is not stale, and no training is lost or repeated.

The environment variable HISTORIES is the number of random histories: see `make test-histories`.
"""

import os
import shutil
import tempfile
from collections import Counter
from pathlib import Path

import pytest
from forked_snakemake import Fault
from history import INPUTS, NETWORK_CODE, SETTINGS, WEIGHTS, WITHOUT_EFFECT, History
from hypothesis import HealthCheck, Phase, seed, settings
from hypothesis import strategies as st
from hypothesis.stateful import (
    RuleBasedStateMachine,
    initialize,
    precondition,
    rule,
    run_state_machine_as_test,
)
from toy import ROOT, TABLE

N_WORKERS, N_STEPS = 2, 6
FIRST_FLOW = "results/a/right/flow_0.h5"
FAULTS = st.builds(
    Fault, st.sampled_from(["refused", "error", "job", "run"]), st.integers(0, 4), st.integers(0, 1)
)
# Hypothesis leaves most rules out of a history, so a rule of their own would make faults rare.
MAYBE_FAULTS = st.none() | FAULTS
FORCING = [("--forceall",), (FIRST_FLOW, "--forcerun", FIRST_FLOW)]
TARGETS = [
    f"results/a/right/{name}"
    for name in ("flow/flo", "pose.npz", "flow_scores_0.h5", "weights_1.pt")
]


@pytest.fixture(scope="session")
def store(shared_folder) -> Path:
    (shared_folder / "histories").mkdir(exist_ok=True)
    return shared_folder / "histories"


@pytest.fixture
def history(tmp_path, store) -> History:
    return History.finished(tmp_path / "project", store)


class RandomHistory(RuleBasedStateMachine):
    """Its rules only note the steps. At the end, they are played on a finished data set.

    Hypothesis likes to repeat a step, or most of a history. Playing those would waste minutes.
    """

    def __init__(self, store: Path, played: dict[tuple, list[str]], n_histories: int) -> None:
        super().__init__()
        self.store, self.played, self.n_histories = store, played, n_histories
        self.steps, self.is_module = [], False

    @initialize(is_module=st.sampled_from([False, False, True]))
    def choose_workflow(self, is_module):
        self.is_module = is_module

    @rule(name=st.sampled_from([*SETTINGS, *WITHOUT_EFFECT]), fault=MAYBE_FAULTS)
    def change_setting(self, name, fault):
        self.steps.append(("setting", name, fault))

    @rule(name=st.sampled_from([*INPUTS, *NETWORK_CODE]), fault=MAYBE_FAULTS)
    def edit_file(self, name, fault):
        self.steps.append(("input" if name in INPUTS else "network", name, fault))

    @precondition(lambda self: any(isinstance(name, str) for _, name, _ in self.steps))
    @rule(fault=MAYBE_FAULTS)
    def revert(self, fault):
        self.steps.append(("revert", None, fault))

    @rule(number=st.integers(0, 99), fault=MAYBE_FAULTS)
    def delete_result(self, number, fault):
        self.steps.append(("deletion", number, fault))

    @rule(fault=MAYBE_FAULTS)
    def delete_records_of_snakemake(self, fault):
        self.steps.append(("no .snakemake", None, fault))

    @rule(options=st.sampled_from(FORCING), fault=MAYBE_FAULTS)
    def edit_untracked_file_and_force(self, options, fault):
        self.steps.append(("forced", options, fault))

    @rule(file=st.sampled_from(TARGETS), name=st.sampled_from([*SETTINGS, *NETWORK_CODE]))
    def change_and_make_one_target(self, file, name):
        self.steps.append(("one target", (file, name), None))

    @rule()
    def run_second_data_set(self):
        self.steps.append(("second data set", None, None))

    def teardown(self):
        kinds = tuple(kind for kind, _, _ in self.steps)
        is_varied = len(kinds) == N_STEPS and max(map(kinds.count, kinds)) <= 2
        if is_varied and kinds not in self.played and len(self.played) < self.n_histories:
            folder = Path(tempfile.mkdtemp(dir=self.store), "project")
            events = play(History.finished(folder, self.store, self.is_module), self.steps)
            self.played[kinds] = events
            shutil.rmtree(folder)
            # To follow the progress.
            with (self.store / "passed.txt").open("a") as file:
                print(*events, sep=", ", file=file)


def play(history: History, steps: list[tuple]) -> list[str]:
    """Take the steps, and compare the result with a clean run. Return what has happened."""
    events, earlier = [], frozenset()
    for kind, value, fault in steps:
        events.append(kind)
        if kind == "deletion":
            paths = list(history.read_results())
            (history.folder / paths[value % len(paths)]).unlink()
        elif kind == "no .snakemake":
            history.forget()
        elif kind == "forced":
            history.switch("gain")
            earlier ^= {"gain"}
            assert (run := history.run(*value)).ok, run.text
        elif kind == "one target":
            history.switch(value[1])
            assert (run := history.run(value[0])).ok, run.text
        elif kind == "second data set":
            # It is refused if its weights have been deleted.
            run = history.run(dataset="b")
            assert run.ok or not (history.folder / WEIGHTS).exists(), run.text
        else:
            switches = earlier if kind == "revert" else history.switches ^ {value}
            earlier = history.switches
            history.set(switches)
        if fault:
            events.append("success" if history.fail(fault).ok else f"fault: {fault.kind}")
    dates = history.read_dates()
    assert history.run("--dry-run").ok and history.read_dates() == dates
    history.check_table()
    # Nobody has forced the second data set after an edit of the untracked file.
    has_second = "second data set" in events and "forced" not in events
    if has_second and (history.folder / WEIGHTS).exists():
        history.check_table("b")
    return events


@pytest.mark.slow
@pytest.mark.histories
@pytest.mark.parametrize("worker", range(N_WORKERS))
def test_random_histories(store, worker):
    played, n_histories = {}, int(os.environ.get("HISTORIES", N_WORKERS)) // N_WORKERS
    options = settings(
        max_examples=200 + 20 * n_histories,
        stateful_step_count=N_STEPS + 1,
        # Shrinking a history would take hours.
        phases=[Phase.generate],
        suppress_health_check=list(HealthCheck),
        derandomize=False,
        database=None,
    )
    machine = seed(worker)(lambda: RandomHistory(store, played, n_histories))
    run_state_machine_as_test(machine, settings=options)
    assert len(played) == n_histories
    counts = Counter(event for events in played.values() for event in events)
    print(*(f"{n:5} {name}" for name, n in sorted(counts.items())), sep="\n")


@pytest.mark.parametrize("is_module", [False, pytest.param(True, marks=pytest.mark.slow)])
def test_a_job_that_fails_without_a_log_does_not_leave_the_table_current(history, is_module):
    history.is_module = is_module
    history.switch("epochs")
    run = history.fail(Fault("refused"))
    assert not run.ok
    assert "finetuning.epochs changed from 2 to 3: 1 finetuning" in history.run("--dry-run").text
    history.check_table()


def test_a_trial_of_other_settings_and_a_failure_cost_no_training(history):
    before = history.read_results()
    history.switch("epochs")
    # After the checkpoint of the first epoch.
    assert not history.fail(Fault("job", file=1)).ok
    assert "resuming interrupted training after step 2" in history.run(WEIGHTS).text
    history.switch("epochs")
    assert "trained before; reusing checkpoint" in history.run(WEIGHTS).text
    assert history.read_results() == before and len(history.trainings) == 2


@pytest.mark.slow
def test_a_file_that_only_a_traceback_has_opened_repeats_no_training(history):
    assert not history.fail(Fault("error"), FIRST_FLOW, "--force").ok
    assert "reusing checkpoint" in history.run(WEIGHTS, "--force").text


def test_a_change_that_is_undone_does_not_outdate_the_jobs_that_never_began(history):
    history.switch("epochs")
    run = history.run("--omit-from", "finetune")
    assert run.ok and not run.jobs(), run.text
    history.switch("epochs")
    assert history.run("--dry-run").jobs() == {}


@pytest.mark.slow
def test_a_forced_run_trains_again_if_the_first_flow_is_another_one(history):
    history.switch("gain")
    run = history.run("--forceall")
    assert run.ok and "forced: " in run.text and "reusing checkpoint" not in run.text
    history.check_table()


@pytest.mark.slow
def test_a_forced_job_reaches_its_successors_in_the_next_run(history):
    history.switch("gain")
    assert history.run(FIRST_FLOW, "--force").jobs() == {"estimate_flow": 1}
    assert f"{FIRST_FLOW} is newer: 1 finetuning" in history.run("--dry-run").text
    history.check_table()


@pytest.mark.slow
def test_a_temporary_flow_that_was_made_again_for_another_target_reaches_the_table(history):
    """It is deleted by then, so Snakemake has no date to compare. Nor has a job that fails."""
    history.switch("keep")
    history.switch("epochs")
    assert history.run("results/a/right/flow/flo").ok
    assert not (history.folder / "results/a/right/flow_1.h5").exists()
    assert not history.fail(Fault("error"), "results/a/right/pose_1.h5").ok
    assert "results/a/right/flow_1.h5 was made again" in history.run("--dry-run").text
    waived = History(history.folder.with_name("waived"), history.store)
    shutil.copytree(history.folder, waived.folder)
    assert waived.run("--touch").ok and waived.run("--dry-run").jobs() == {}
    history.check_table()


@pytest.mark.slow
def test_a_temporary_flow_that_was_made_again_reaches_a_rule_without_a_record(history):
    target = "size.txt"
    rule = "rule size:\n  input: flow='results/a/right/flow_1.h5', settings=settings_file()\n"
    rule += "  output: 'size.txt'\n  shell: 'wc -c {input.flow} > {output}'\n"
    history.switch("keep")
    (history.folder / "own.smk").write_text(f"include: '{ROOT}/Snakefile'\n{rule}")
    options = ["--snakefile", "own.smk", "--rerun-triggers", "mtime"]
    assert history.run(target, *options).ok
    history.switch("epochs")
    assert history.run(TABLE, *options).ok
    assert "size" in history.run(target, "--dry-run", *options).jobs()


@pytest.mark.slow
def test_a_new_data_set_does_not_run_old_bytecode_of_a_file_that_its_plan_cannot_see(history):
    history.switch("shift")
    assert history.run("results/a/right/flow_0.h5").ok
    history.switch("shift")
    history.check_table("b")


def test_a_killed_job_that_only_makes_a_deleted_flow_again_takes_nothing_with_it(history):
    flow = "results/a/right/flow_1.h5"
    (history.folder / flow).unlink()
    assert not history.fail(Fault("job"), flow).ok
    assert history.run("--dry-run").jobs() == {}


@pytest.mark.slow
def test_results_that_are_copied_without_dates_cost_no_training(history):
    history.mix_up_dates(seed=0)
    history.check_table()
    assert len(history.trainings) == 1


@pytest.mark.slow
def test_results_that_are_copied_and_touched_are_current_until_something_changes(history):
    history.mix_up_dates(seed=0)
    assert history.run("--touch").ok
    history.switch("device")
    assert history.run("--dry-run").jobs() == {}
    history.switch("epochs")
    for run in (history.run("--dry-run"), history.run()):
        assert "finetuning.epochs changed from 2 to 3: 1 finetuning and 6 later jobs\n" in run.text
        assert sum(run.jobs().values()) == 7
    history.check_table()


@pytest.mark.slow
def test_results_that_replace_those_of_an_earlier_run_are_current(history, store, tmp_path):
    """Snakemake's own records are still those of the earlier run."""
    cluster = History.finished(tmp_path / "cluster", store)
    for project in (history, cluster):
        project.switch("epochs")
    assert cluster.run().ok
    shutil.copytree(cluster.folder / "results", history.folder / "results", dirs_exist_ok=True)
    assert history.run("--dry-run").jobs() == {}
    history.switch("epochs")
    history.check_table()


@pytest.mark.slow
@pytest.mark.parametrize("is_module", [False, True])
def test_an_outdated_result_that_cannot_be_made_again_is_an_error(history, is_module):
    history.is_module = is_module
    history.switch("frames")
    (history.folder / "inputs/right.avi").unlink()
    run = history.run()
    assert not run.ok and "sequences.right.video: inputs/right.avi: no such file" in run.text


def test_a_job_does_not_start_without_a_file_that_was_deleted_after_its_use(history):
    """Its own settings are the same, but an earlier job runs again."""
    (history.folder / "inputs/truth.npz").rename(history.folder / "truth.npz")
    before = history.read_dates()
    run = history.run("--forcerun", "extract_frames")
    assert not run.ok and "sequences.right.truth.file: inputs/truth.npz: no such file" in run.text
    assert history.read_dates() == before


@pytest.mark.slow
def test_a_video_that_a_rule_of_the_users_makes_is_made_again_with_all_that_follows(history):
    """It does not exist yet when the run is planned."""
    history.is_module = True
    (history.folder / "inputs/right.avi").unlink()
    shutil.rmtree(history.folder / "results/a")
    shutil.copy(history.store / "inputs/right.avi", history.folder / "raw.avi")
    with (history.folder / "user.smk").open("a") as file:
        file.write("rule film:\n  input: 'raw.avi'\n  output: 'inputs/right.avi'\n")
        file.write("  shell: 'cp {input} {output}'\n")
    history.check_table()
    shutil.copy(history.store / "inputs/other.avi", history.folder / "raw.avi")
    history.switches |= {"video"}
    history.check_table()
