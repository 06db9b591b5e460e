# What a run says before its first job and after its last one. A module leaves that to its user.
import atexit

from snakemake.logging import logger

from planning.cost import Cost, announce_cost
from planning.end_of_run import describe_results, report_failures
from planning.failures import forget_failures
from planning.human36m import recall_warnings
from planning.terminal import shorten_terminal


def show_cost():
    """Show what the run costs. End a real run if that is too much."""
    capacity = get_capacity(workflow)
    on_gpu_nodes = capacity.cluster_jobs is not None and config["device"] != "cpu"
    is_forced = workflow.dag_settings.forceall
    cost = Cost(
        dataset, wanted, capacity, bool(GPUS or on_gpu_nodes), is_forced=is_forced
    )
    announce_cost(cost, is_dry_run=workflow.dryrun)


def show_cost_of_dry_run():
    """A dry run does not call `onstart`."""
    if wanted and workflow.dryrun:
        show_cost()


if not IS_MODULE:
    shorten_terminal(logger)
    atexit.register(show_cost_of_dry_run)

    report: "../report/workflow.rst"


onstart:
    if not workflow.touch:
        show_cost()
    if config["human36m"] and wanted:
        for warning in recall_warnings(f"{TABLES}/check.md"):
            print(warning, file=sys.stderr)


onsuccess:
    if not config["skip_failed"]:
        forget_failures(TABLES)
    if Path(TABLES).exists():
        paragraphs = [describe_results(dataset, STARTED)]
        paragraphs += [text for announce in ANNOUNCEMENTS for text in announce()]
        # At the exit, so that it comes after Snakemake's own last lines.
        atexit.register(print, "\n" + "\n\n".join(paragraphs), file=sys.stderr)


onerror:
    print(report_failures(dataset, STARTED), file=sys.stderr)
