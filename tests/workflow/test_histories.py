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

    @rule(number=st.integers(0, 9))
    def copy_elsewhere(self, number):
        self.steps.append(("copy", number, None))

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
        elif kind == "copy":
            history.copy_elsewhere(value)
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
    history.check_table()
    if "second data set" in events and (history.folder / WEIGHTS).exists():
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


@pytest.mark.slow
@pytest.mark.parametrize("is_module", [False, True])
def test_a_job_that_fails_without_a_log_does_not_leave_the_table_current(history, is_module):
    history.is_module = is_module
    history.switch("epochs")
    run = history.fail(Fault("refused"))
    assert not run.ok
    assert not history.run("flowpose_verify" if is_module else "verify").ok
    history.check_table()


@pytest.mark.slow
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
    assert "reusing checkpoint" in history.run(WEIGHTS).text
    assert history.read_results() == before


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
def test_results_that_are_copied_to_another_machine_are_current_until_something_changes(history):
    history.copy_elsewhere(seed=0)
    history.switch("device")
    assert history.run("--dry-run").jobs() == {}
    history.switch("epochs")
    for run in (history.run("--dry-run"), history.run()):
        assert "finetuning.epochs changed from 2 to 3: 1 finetuning and 7 later jobs\n" in run.text
        assert sum(run.jobs().values()) == 8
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


def test_no_table_is_made_from_an_outdated_result_that_snakemake_is_told_to_keep(history):
    history.switch("estimates")
    run = history.run("--allowed-rules", "make_tables", "all_runs")
    assert not run.ok and "results/a/right/pose_scores.h5: out of date" in run.text
    assert (history.folder / TABLE).exists()


@pytest.mark.slow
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


@pytest.mark.slow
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
