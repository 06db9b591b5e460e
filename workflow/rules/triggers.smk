# Dummy inputs that make a job run: if its settings file is outdated (settings.smk), if its output
# has been deleted or was made from other files, or if a download has another source.
import time
from functools import cache

from flowpose.errors import check
from flowpose.io.storage.manifest import has_other_source
from planning.changes import list_changes
from planning.stage_settings import format_settings, is_current
from running.export_folders import is_complete
from running.sources import RunStamps

TRIGGER = Path(".snakemake/flowpose/triggers", CONFIG.dataset)
if not TRIGGER.exists():
    TRIGGER.parent.mkdir(parents=True, exist_ok=True)
    TRIGGER.touch()
# The keys of the settings files on which the targets of this run depend. The value is the date of
# an outdated file, which this run will rewrite, and otherwise None.
needed_settings = {}
# For the end of a dry run: lines that say why these files are outdated.
changes = set()
STAMPS = RunStamps(DATASET)


@cache
def run_if(condition):
    """Return a dummy input that forces a job to run if the condition is true."""
    # The file is then newer than all results. Otherwise it is marked as ancient, and has no effect.
    if not condition:
        return ancient(str(TRIGGER))
    TRIGGER.write_text(str(time.time()))
    return str(TRIGGER)


def run_if_missing(*outputs):
    """Make a dummy input that forces a job to run unless these outputs exist and are current."""

    # Snakemake would make a deleted file again only if a job that must run needs it. But the deleted
    # file may have been the only sign that later results are outdated.
    def trigger(w):
        # A cluster's node runs the job anyway, and must not touch the file that all jobs share.
        if workflow.remote_exec:
            return []
        paths = [path.format(**w) for path in outputs]
        if not all(map(os.path.exists, paths)):
            return run_if(True)
        changed = STAMPS.find_first_change(paths)
        if changed and IS_DRY_RUN:
            changes.add(f"{changed}: this file has changed")
        return run_if(True) if changed else []

    return trigger


def check_rerun_settings():
    """Stop a module that lacks our profile. Its settings are known only after the rules are read."""
    if not (IS_MODULE and workflow.is_main_process):
        return
    reruns = workflow.dag_settings
    triggers = [trigger.name for trigger in reruns.rerun_triggers]
    if reruns.max_checksum_file_size or "MTIME" not in triggers:
        sys.exit(
            "flowpose needs the rerun settings of its profile, or it may keep outdated results "
            f"(copy the folder {HOME}/profiles/default to profiles/default beside your Snakefile)"
        )


@cache
def settings_text(key):
    """Generate the JSON that the settings file `key` should contain with the current config."""
    check_rerun_settings()
    with exit_on_input_error():
        return format_settings(dataset, key, USES_CONDA)


def new_settings(w):
    """Return the JSON that a job of the rule `write_settings` writes."""
    # A dry run of many new videos need not hash them.
    is_new_video = w.key.startswith("sequences/") and not Path(settings(w.key)).exists()
    return "" if is_new_video and workflow.dryrun else settings_text(w.key)


def run_if_settings_differ(w):
    """Return a dummy input that makes `write_settings` run if its file is missing or outdated."""
    needed_settings.setdefault(w.key)
    path = Path(settings(w.key))
    if not path.exists():
        return run_if(True)
    with exit_on_input_error():
        differs = not is_current(dataset, w.key, settings_text(w.key))
        if differs:
            needed_settings[w.key] = path.stat().st_mtime
        if differs and IS_DRY_RUN:
            changes.update(list_changes(dataset, w.key, settings_text(w.key)))
        trigger = run_if(differs)
        is_stuck = differs and path.stat().st_mtime >= TRIGGER.stat().st_mtime
        problem = "the file is out of date, but its modification time is in the future"
        check(not is_stuck, path, problem, "check the clock of this machine")
    return trigger


def run_if_source_differs(package):
    """Return a dummy input that repeats a download if its origin in the config has changed."""
    if package not in PACKAGES:
        sys.exit(
            f"downloads.{package}: not in this config (the experiment h36m has it: flowpose study h36m)"
        )
    return run_if(has_other_source(Path(MANIFEST.format(package=package)), PACKAGES[package]))


def run_if_copies_differ(copies, folder):
    """Return a dummy input that repeats a copying, unless each copy equals its file in `folder`."""
    pairs = [(Path(copy), Path(folder, Path(copy).name)) for copy in copies]
    return run_if(
        not all(a.exists() and b.exists() and a.read_bytes() == b.read_bytes() for a, b in pairs)
    )


def before_replacing(folder):
    """Make an input function that checks an exported folder, and restores its deleted files."""

    def inputs(w):
        names = {"sequence": w.sequence, "row": w.row, "folder": folder.format(**w)}
        with exit_on_input_error():
            is_whole = workflow.remote_exec or is_complete(
                Path(f"{EXPORTS}{{folder}}".format(**names))
            )
        return {"checked": REPLACEABLE.format(**names), "trigger": [] if is_whole else run_if(True)}

    return inputs
