# Checks to run before a long experiment: the disk space that it needs, and for Human3.6M the errors
# of the initial estimates, which should match the published ones.
from planning.cost import estimate_flow_bytes, needs_scratch


rule check:
    """Report the disk space that a run needs, and compare METRO's errors with published ones."""
    input:
        tables=checked_tables,
        videos=lambda w: [given(item.video) for item in dataset.sequences.values()],
        # Each download that fails says where to put its files.
        downloads=lambda w: dataset.list_downloads(),
    log:
        f"{DATASET_LOGS}/check.log",
    localrule: True
    conda:
        ENVIRONMENT
    params:
        needs_scratch=lambda w: needs_scratch(dataset),
        sequences=lambda w: {
            name: {
                "video": item.video,
                "settings": item.select("fps", "rotate", "frames", "crop"),
                "flow_bytes": estimate_flow_bytes(dataset, name),
            }
            for name, item in dataset.sequences.items()
        },
    script:
        "../scripts/check/check.py"


# This job fails only if the files of every sequence are bad.
rule check_data:
    """Score an estimator's initial poses on all sequences, and list sequences with bad files."""
    input:
        checked_files,
        trigger=lambda w: run_if(True),
    output:
        multiext(f"{DATASET}/check.{{estimator}}", ".csv", ".md"),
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
        sequences=checked_sequences,
        missing=lambda w: {
            name: reason for name, reason in dataset.missing.items() if name not in CONFIG.exclude
        },
        difference=difference_from_metro,
    script:
        "../scripts/check/check_data.py"
