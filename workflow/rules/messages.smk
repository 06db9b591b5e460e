# What a run says before its first job and after its last one. A module leaves most to its user.
import atexit

from planning.cost import Cost, announce_cost, has_checkpoint
from planning.end_of_run import describe_results, report_failures, tidy_openpose_folders
from planning.failures import forget_failures
from planning.human36m import recall_warnings

pending = []


def show_reasons():
    """Say why jobs run again."""
    settings = workflow.dag_settings
    pending[:] = (
        reruns.wanted if settings.forceall else reruns.list_pending(settings.targets)
    )
    if not settings.forceall and (reasons := reruns.describe(pending)):
        print(reasons, file=sys.stderr)


def show_cost():
    """Show what the run costs. End a real run if that is too much."""
    capacity = get_capacity(workflow)
    # A finetuning that still has its key only reads its checkpoint.
    jobs = [
        job for job in pending if not (has_checkpoint(job) and reruns.is_finished(job))
    ]
    on_gpu_nodes = capacity.cluster_jobs is not None and config["device"] != "cpu"
    cost = Cost(dataset, jobs, capacity, bool(GPUS or on_gpu_nodes))
    announce_cost(cost, is_dry_run=workflow.dryrun)


def show_plan_of_dry_run():
    """A dry run does not call `onstart`."""
    if reruns.wanted and workflow.dryrun:
        show_reasons()
        if not IS_MODULE:
            show_cost()


atexit.register(show_plan_of_dry_run)

if not IS_MODULE:

    report: "../report/workflow.rst"


onstart:
    if not workflow.touch:
        show_reasons()
        show_cost()
    if config["human36m"] and any(job.runs_network for job in reruns.wanted):
        for warning in recall_warnings(f"{TABLES}/check.md"):
            print(warning, file=sys.stderr)


onsuccess:
    tidy_openpose_folders(dataset)
    if not config["skip_failed"]:
        forget_failures(TABLES)
    if Path(TABLES).exists():
        # At the exit, so that it comes after Snakemake's own last lines.
        atexit.register(
            print, f"\n{describe_results(dataset, STARTED)}", file=sys.stderr
        )


onerror:
    tidy_openpose_folders(dataset)
    print(
        report_failures(dataset, reruns.list_failed(pending), STARTED),
        file=sys.stderr,
    )
