"""Whatever has happened to a project, its table is not stale, and no finished result is lost.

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
from toy import TABLE

N_WORKERS, N_STEPS = 2, 6
FAULTS = st.builds(
    Fault, st.sampled_from(["refused", "error", "job", "run"]), st.integers(0, 4), st.integers(0, 1)
)
# Hypothesis leaves most rules out of a history, so a rule of their own would make faults rare.
MAYBE_FAULTS = st.none() | FAULTS


@pytest.fixture(scope="session")
def store(shared_folder) -> Path:
    (shared_folder / "histories").mkdir(exist_ok=True)
    return shared_folder / "histories"


@pytest.fixture
def history(tmp_path, store) -> History:
    return History.finished(tmp_path / "project", store)


class RandomHistory(RuleBasedStateMachine):
    """It begins with a finished data set, and ends with a comparison to a clean run."""

    def __init__(self, store: Path, counts: Counter) -> None:
        super().__init__()
        self.store, self.counts, self.history = store, counts, None
        self.earlier, self.events, self.uses_b = [], [], False

    @initialize(is_module=st.sampled_from([False, False, True]))
    def finish(self, is_module):
        folder = Path(tempfile.mkdtemp(dir=self.store), "project")
        self.history = History.finished(folder, self.store, is_module)

    def change(self, event, switches, fault):
        self.events.append(event)
        self.earlier.append(self.history.switches)
        self.history.set(switches)
        self.run_with(fault)

    def run_with(self, fault):
        if fault:
            run = self.history.fail(fault)
            self.events.append("success" if run.ok else f"fault: {fault.kind}")

    @rule(name=st.sampled_from([*SETTINGS, *WITHOUT_EFFECT]), fault=MAYBE_FAULTS)
    def change_setting(self, name, fault):
        self.change("setting", self.history.switches ^ {name}, fault)

    @rule(name=st.sampled_from([*INPUTS, *NETWORK_CODE]), fault=MAYBE_FAULTS)
    def edit_file(self, name, fault):
        self.change("input" if name in INPUTS else "network", self.history.switches ^ {name}, fault)

    @precondition(lambda self: self.earlier)
    @rule(fault=MAYBE_FAULTS)
    def revert(self, fault):
        self.change("revert", self.earlier[-1], fault)

    @rule(number=st.integers(0, 99), fault=MAYBE_FAULTS)
    def delete_result(self, number, fault):
        self.events.append("deletion")
        paths = list(self.history.read_results())
        (self.history.folder / paths[number % len(paths)]).unlink()
        self.run_with(fault)

    @rule(number=st.integers(0, 9))
    def copy_elsewhere(self, number):
        self.events.append("copy")
        self.history.copy_elsewhere(number)

    @precondition(lambda self: (self.history.folder / WEIGHTS).exists())
    @rule()
    def run_second_data_set(self):
        self.events.append("second data set")
        run = self.history.run(dataset="b")
        assert run.ok, run.text
        self.uses_b = True

    def teardown(self):
        if self.history is None:
            return
        self.history.check_table()
        if self.uses_b and (self.history.folder / WEIGHTS).exists():
            self.history.check_table("b")
        shutil.rmtree(self.history.folder)
        # To follow the progress.
        with (self.store / "passed.txt").open("a") as file:
            print(*self.events, sep=", ", file=file)
        self.counts.update([*self.events, f"histories of {len(self.events):2} events"])


@pytest.mark.slow
@pytest.mark.histories
@pytest.mark.parametrize("worker", range(N_WORKERS))
def test_random_histories(store, worker):
    counts = Counter()
    options = settings(
        max_examples=int(os.environ.get("HISTORIES", N_WORKERS)) // N_WORKERS,
        stateful_step_count=N_STEPS + 1,
        # Shrinking a history would take hours.
        phases=[Phase.generate],
        suppress_health_check=list(HealthCheck),
        derandomize=False,
        database=None,
    )
    machine = seed(worker)(lambda: RandomHistory(store, counts))
    run_state_machine_as_test(machine, settings=options, _min_steps=N_STEPS + 1)
    print(*(f"{n:5} {name}" for name, n in sorted(counts.items())), sep="\n")


@pytest.mark.parametrize("is_module", [False, True])
def test_a_job_that_fails_without_a_log_does_not_leave_the_table_current(history, is_module):
    history.is_module = is_module
    history.switch("epochs")
    run = history.fail(Fault("refused"))
    assert not run.ok
    assert not history.run("flowpose_verify" if is_module else "verify").ok
    history.check_table()


def test_a_failed_finetuning_leaves_the_earlier_weights_and_what_was_made_from_them(history):
    assert history.run(dataset="b").ok
    before = history.read_results()
    history.switch("epochs")
    # After the checkpoint of the first epoch.
    assert not history.fail(Fault("job", file=1)).ok
    assert history.read_results() == before
    assert history.run("--dry-run", dataset="b").jobs() == {}
    history.switch("epochs")
    assert history.run("--dry-run").jobs() == {"all_runs": 1}
    # The checkpoint of the earlier settings is still there, too.
    (history.folder / WEIGHTS).unlink()
    assert "is not trained again" in history.run(WEIGHTS).text
    assert history.read_results() == before


def test_a_killed_job_that_only_makes_a_deleted_flow_again_takes_nothing_with_it(history):
    flow = "results/a/right/flow_1.h5"
    (history.folder / flow).unlink()
    assert not history.fail(Fault("job"), flow).ok
    assert history.run("--dry-run").jobs() == {}


def test_results_that_are_copied_to_another_machine_are_current_until_something_changes(history):
    history.copy_elsewhere(seed=0)
    history.switch("device")
    assert history.run("--dry-run").jobs() == {}
    history.switch("epochs")
    for run in (history.run("--dry-run"), history.run()):
        assert "finetuning.epochs changed from 2 to 3: 1 finetuning and 7 later jobs\n" in run.text
        assert sum(run.jobs().values()) == 8
    history.check_table()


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


def test_no_table_is_made_from_an_outdated_result_that_snakemake_is_told_to_keep(history):
    history.switch("estimates")
    run = history.run("--allowed-rules", "make_tables", "all_runs")
    assert not run.ok and "results/a/right/pose_scores.h5: out of date" in run.text
    assert (history.folder / TABLE).exists()


@pytest.mark.parametrize("is_module", [False, True])
def test_an_outdated_result_that_cannot_be_made_again_is_an_error(history, is_module):
    history.is_module = is_module
    history.switch("frames")
    (history.folder / "inputs/right.avi").unlink()
    run = history.run()
    assert not run.ok and "sequences.right.video: inputs/right.avi: no such file" in run.text


def test_weights_that_were_never_replaced_are_current_after_a_revert(history):
    """The job after the finetuning fails, so its draft is left."""
    history.switch("epochs")
    assert not history.fail(Fault("refused", job=1)).ok
    history.switch("epochs")
    assert history.run("--dry-run").jobs() == {}


def test_a_video_that_a_rule_of_the_users_makes_counts_by_its_content(history):
    """It does not exist yet when the run is planned."""
    history.is_module = True
    (history.folder / "inputs/right.avi").unlink()
    shutil.rmtree(history.folder / "results")
    shutil.copy(history.store / "inputs/right.avi", history.folder / "raw.avi")
    with (history.folder / "user.smk").open("a") as file:
        file.write("rule film:\n  input: 'raw.avi'\n  output: 'inputs/right.avi'\n")
        file.write("  shell: 'cp {input} {output}'\n")
    history.check_table()
    shutil.copy(history.store / "inputs/other.avi", history.folder / "raw.avi")
    history.switches |= {"video"}
    history.check_table()
