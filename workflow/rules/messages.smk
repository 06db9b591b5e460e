# What a run says before its first job and after its last one. A module leaves most to its user.
import atexit
import shutil
import time
from contextlib import chdir, suppress

from planning.cost import Cost
from planning.end_of_run import describe_results, report_failures, tidy_openpose_folders
from planning.failures import forget_failures
from planning.human36m import recall_warnings
from planning.networks import runs_network
from planning.reasons import describe_reasons

STARTED = time.time()
# Snakemake leaves the folder of --directory before it exits.
WORKING_DIRECTORY = Path.cwd()


def announce_run():
    """Say why jobs run again, and what that costs. End a real run that should not start."""
    jobs = list(workflow.dag.needrun_jobs(exclude_finished=False))
    if reasons := describe_reasons(workflow.dag, jobs, tracker.writer.changes):
        print(reasons, file=sys.stderr)
    obstacles = tracker.list_missing(jobs)
    if not IS_MODULE:
        cost = Cost(dataset, jobs, get_capacity(workflow), runs_on_gpu())
        print(cost.describe(), end="", file=sys.stderr)
        obstacles += cost.find_obstacles()
    if obstacles:
        print(*obstacles, sep="\n", file=sys.stderr)
    if obstacles and not workflow.dryrun:
        tracker.writer.finish(has_started=False)
        sys.exit(1)


def has_finished(rule):
    """Whether all targets are up to date now, and one of them needs this rule."""
    dag = workflow.dag
    return not list(dag.needrun_jobs()) and any(job.rule.name == rule for job in dag.jobs)


@atexit.register
def end_run():
    # A run has no scheduler if its planning has failed, or if another run has locked the folder.
    has_started = workflow.scheduler is not None
    tracker.writer.finish(has_started=has_started)
    # A dry run does not call `onstart`.
    if has_started and workflow.dryrun:
        with chdir(WORKING_DIRECTORY):
            announce_run()
    elif has_started and not IS_MODULE and has_finished("make_tables"):
        # The user may have deleted it.
        with suppress(FileNotFoundError):
            print(f"\n{Path(WORKING_DIRECTORY, TABLES, 'table.md').read_text('utf-8')}", end="")


if not IS_MODULE:

    report: "../report/workflow.rst"


onstart:
    if not workflow.touch:
        announce_run()
    if config["human36m"] and any(runs_network(job.input) for job in workflow.dag.jobs):
        for warning in recall_warnings(f"{TABLES}/check.md"):
            print(warning, file=sys.stderr)


onsuccess:
    tidy_openpose_folders(dataset)
    shutil.rmtree(ENCODINGS, ignore_errors=True)
    if not config["skip_failed"]:
        forget_failures(TABLES)
    if Path(TABLES).exists():
        # At the exit, so that it comes after Snakemake's own last lines.
        atexit.register(print, f"\n{describe_results(dataset, STARTED)}", file=sys.stderr)


onerror:
    tidy_openpose_folders(dataset)
    shutil.rmtree(ENCODINGS, ignore_errors=True)
    print(report_failures(dataset, workflow.dag, STARTED), file=sys.stderr)
