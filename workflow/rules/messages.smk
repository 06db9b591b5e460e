# What a run says before its first job and after its last one. A module leaves that to its user.
import atexit

from planning.end_of_run import describe_results, report_failures, tidy_openpose_folders
from planning.start_of_run import check_exact_finetunings, list_warnings

STARTED = time.time()

if not IS_MODULE:

    report: "../report/workflow.rst"


onstart:
    for warning in list_warnings(dataset, USER_KEYS):
        print(warning, file=sys.stderr)
    # The jobs check this, too, but only after the first flows, which also take hours.
    needed = [name for name in CONFIG.finetunings if f"finetunings/{name}" in needed_settings]
    if needed and CONFIG.device == "auto" and workflow.local_exec:
        if not has_gpu("auto", uses_conda=USES_CONDA):
            with exit_on_input_error():
                check_exact_finetunings(dataset, needed)


onsuccess:
    tidy_openpose_folders(dataset)
    if needed_settings:
        # At the exit, so that it comes after Snakemake's own last lines.
        atexit.register(print, f"\n{describe_results(dataset, STARTED)}")


onerror:
    tidy_openpose_folders(dataset)
    print(report_failures(dataset, STARTED), file=sys.stderr)
