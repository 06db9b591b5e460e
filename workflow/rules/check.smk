# Checks to run before a long experiment: its cost, and for Human3.6M the errors of the initial
# estimates, which should match the published ones.
from planning import checks

CHECKED = f"{DATASET}/check.{{estimator}}"


rule check:
    """Report the time and the disk space of a study, and check METRO's errors."""
    input:
        tables=lambda w: expand(f"{CHECKED}.csv", estimator=checks.list_checked_estimators(dataset)),
        videos=lambda w: [given(item.video) for item in dataset.sequences.values()],
        # Each download that fails says where to put its files.
        downloads=lambda w: dataset.list_downloads(),
    log:
        f"{DATASET_LOGS}/check.log",
    localrule: True
    conda:
        ENVIRONMENT
    params:
        plan=plan_whole_study,
        cores=lambda w: count_local_cores(),
    message:
        announce("Checking the inputs and the cost")
    script:
        "../scripts/stages/check.py"


# This job fails only if the files of every sequence are bad.
rule check_data:
    """Score an estimator's initial poses on all sequences, and list sequences with bad files."""
    input:
        lambda w: list(map(given, checks.list_checked_files(dataset, w.estimator))),
        trigger=lambda w: run_if(True),
    output:
        multiext(CHECKED, ".csv", ".md"),
    log:
        f"{DATASET_LOGS}/check_data.{{estimator}}.log",
    # Its warnings must reach the terminal.
    localrule: True
    conda:
        ENVIRONMENT
    threads: 4
    resources:
        mem_mb=2000,
    params:
        sequences=lambda w: checks.describe_estimates(dataset, w.estimator),
        missing=lambda w: {
            name: reason for name, reason in dataset.missing.items() if name not in CONFIG.exclude
        },
        difference=lambda w: checks.compare_with_metro(dataset, w.estimator),
    message:
        announce("Checking the estimates of {estimator}")
    script:
        "../scripts/stages/check_data.py"
