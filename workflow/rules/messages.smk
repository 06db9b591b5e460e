# The warnings before a run's first job, its record for `make status`, and the summary after its last
# job, which also moves outdated pictures aside. If another workflow includes this one as a module,
# that workflow is responsible for these.
import atexit
import time
from urllib.parse import quote

from running.records import RUNS, Recorder, read_records
from running.end_of_run import (
    describe_outdated,
    describe_results,
    is_calm,
    list_log_folders,
    report_failures,
    tidy_openpose_folders,
)
from running.outdated import find_outdated, move_outdated
from planning.stage_settings import format_settings
from planning.changes import format_changes
from planning.budget import describe_budget, describe_duration
from planning.jobs import plan_jobs
from planning.resources import has_gpu
from running.start_of_run import NO_GPU_ON_CLUSTER, check_exact_finetunings, list_warnings

STARTED = time.time()

if not IS_MODULE:

    report: "../report/workflow.rst"


@atexit.register
def print_changes():
    """End a dry run with what has changed. Snakemake calls none of the handlers below in it."""
    if changes:
        print(format_changes(changes), file=sys.stderr)
    if IS_DRY_RUN:
        for line in dataset.describe_labels():
            print(line, file=sys.stderr)
        print_cost(describe_budget, "\n")


def print_cost(describe, start=""):
    """Say what a run of all methods will cost, unless the user has called Snakemake."""
    if is_calm() and "tables" in needed_settings:
        changed = [key for key, old_date in needed_settings.items() if old_date]
        plan = plan_jobs(dataset, changed, has_gpu=has_gpu(CONFIG.device, uses_conda=USES_CONDA))
        if text := describe(plan, count_local_cores()):
            print(start + text, file=sys.stderr)


def record_run():
    """Write what `make status` needs to know of this run, which it cannot plan itself."""
    scored = [name for name in dataset.sequences if f"sequences/{name}/truth" in needed_settings]
    recorder = Recorder(
        RUNS / f"{quote(DATASET, safe='')}.jsonl",
        results=CONFIG.results,
        folder=DATASET,
        logs=list_log_folders(dataset),
        settings={settings(key): old_date for key, old_date in needed_settings.items()},
        scores={name: scores_of(name) for name in scored},
        tables=dataset.describe_tables(),
    )
    atexit.register(recorder.end)


def stop_polling():
    """Keep Snakemake idle while it waits for a job. This is our one use of its internals."""
    # No option turns off the limit on the rate of jobs. In Snakemake 9.27.2, each finished job adds
    # one of its timers for the rest of the run, and these take up to a core. A cluster needs the limit.
    scheduler = getattr(workflow, "scheduler", None)
    if workflow.local_exec and hasattr(scheduler, "job_rate_limiter"):
        scheduler.job_rate_limiter = None


def put_outdated_aside(*, has_succeeded):
    """Move what this run has left outdated, and end the run with the command that makes it again."""
    # A download changes no result.
    if not needed_settings:
        return
    # The last tables outlive a failed run. A run that has asked for the tables has updated them.
    tables = has_succeeded and "code/tables/make_tables" not in needed_settings
    with exit_on_input_error():
        paths = find_outdated(
            dataset, lambda key: format_settings(dataset, key, USES_CONDA), tables=tables
        )
        moved = move_outdated(dataset, paths)
    if moved:
        # What is registered first is printed last.
        atexit.register(print, f"\n{describe_outdated(dataset, moved, sys.argv[1:])}", flush=True)


onstart:
    stop_polling()
    with exit_on_input_error():
        # A record of a newer flowpose stops the run here, before any result is replaced.
        read_records(map(Path, list_log_folders(dataset)))
        shards.prepare()
    for warning in list_warnings(dataset, KEYS_WITH_METHODS or USER_KEYS):
        print(warning, file=sys.stderr)
    models = [run for item in dataset.sequences.values() for run in item.models.values()]
    for file in sorted({run.conda for run in models if run.conda and not USES_CONDA}):
        print(f"conda: {file}: no effect without --sdm conda", file=sys.stderr)
    for line in dataset.describe_labels():
        print(line, file=sys.stderr)
    has_network = any(
        flow.is_network and f"flows/{name}" in needed_settings
        for name, flow in CONFIG.flows.items()
    )
    has_network |= "code/initial/run_pose_model" in needed_settings
    if has_network and CONFIG.device == "auto" and not has_gpu("auto", uses_conda=USES_CONDA):
        if not workflow.local_exec:
            print(NO_GPU_ON_CLUSTER, file=sys.stderr)
        # The jobs check this, too, but only after the initial flows, which also take hours.
        if "code/paper/finetune" in needed_settings:
            needed = [
                name for name in CONFIG.finetunings if f"finetunings/{name}" in needed_settings
            ]
            with exit_on_input_error():
                check_exact_finetunings(dataset, needed)
    print_cost(describe_duration)
    if "code/tables/score" in needed_settings:
        record_run()


onsuccess:
    tidy_openpose_folders(dataset)
    put_outdated_aside(has_succeeded=True)
    if needed_settings:
        needs_table = is_calm() and "tables" in needed_settings
        summary = describe_results(dataset, STARTED, needs_table=needs_table)
        # At the exit, so that it comes after Snakemake's own last lines.
        atexit.register(print, f"\n{summary}")


onerror:
    tidy_openpose_folders(dataset)
    if failures := report_failures(dataset, STARTED):
        atexit.register(print, failures, file=sys.stderr)
    put_outdated_aside(has_succeeded=False)
