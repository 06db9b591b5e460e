import atexit
import gc
import inspect
import sys
import time
from pathlib import Path

from snakemake.logging import logger
from snakemake.utils import min_version

min_version("9.21.1")

# The folder of this file. Snakemake may run in another one, or have this workflow as a module.
HOME = Path(inspect.getfile(inspect.currentframe())).resolve().parent
IS_MODULE = Path(workflow.basedir).resolve() not in (HOME, HOME / "workflow")
sys.path.insert(0, str(HOME / "workflow" / "scripts"))

# Snakemake's own modules stay. Searching them for garbage takes a tenth of the planning.
gc.freeze()

from planning.end_of_run import cancel_timers, describe_failure, describe_success
from planning.terminal import shorten_terminal

STARTED = time.time()
# Whether videos, or a table of them, are given by --config.
OWN_VIDEOS = bool({"video", "videos", "sequences"} & config.keys())

# A file given by --configfile replaces the demo's config; Snakemake would merge the two.
# `overwrite_configfiles` is not documented.
if not workflow.overwrite_configfiles:
    name = "video.yaml" if OWN_VIDEOS else "config.yaml"
    here = Path("config", name)

    configfile: str(here if here.exists() else HOME / here)


# As a module, leave the report's text to the workflow that uses it.
if not IS_MODULE:

    report: "workflow/report/workflow.rst"


include: "workflow/rules/common.smk"
include: "workflow/rules/fetch.smk"
include: "workflow/rules/inputs.smk"
include: "workflow/rules/method.smk"
include: "workflow/rules/tables.smk"
include: "workflow/rules/figures.smk"
include: "workflow/rules/exports.smk"
include: "workflow/rules/motion.smk"


if config["pose_first"] and not IS_MODULE:
    shorten_terminal(logger)


if config["ablation"]:

    include: "workflow/rules/ablation.smk"


SCORES_AND_FIGURES = [
    *rules.current_table.output,
    *rules.summary.output,
    *expand(rules.figure.output, sequence=SEQUENCES),
]


rule all:
    default_target: True
    input:
        [] if config["pose_first"] else SCORES_AND_FIGURES,
        expand(f"{RESULTS}/{{file}}", sequence=SEQUENCES, file=config["exports"]),
        rules.motions.output if "motion.csv" in config["exports"] else [],
        rules.ablation.input if config["ablation"] else [],


# `workflow.dag` is internal to Snakemake, but only it knows which results are out of date.
onsuccess:
    cancel_timers()
    if Path(TABLES).exists():
        message = describe_success(dataset, workflow.dag.jobs)
        # At the exit, so that it comes after Snakemake's own last lines.
        atexit.register(print, message, file=sys.stderr)


onerror:
    cancel_timers()
    # Snakemake does not say why a job failed: its log does.
    jobs = list(workflow.dag.needrun_jobs())
    print(
        describe_failure(dataset, jobs, STARTED, rules.table.input), file=sys.stderr
    )
