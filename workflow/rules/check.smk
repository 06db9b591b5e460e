# The check of Human3.6M: the errors of the first estimates, before a network runs.
include: "functions/check.smk"


rule check_data:
    """The errors of the first estimates, and the sequences with bad files. It fails only if all are bad."""
    input:
        unpack(checked_files),
        settings=settings_file(checked_code),
    output:
        CHECK,
    log:
        CHECK_LOG,
    priority: CHECK_PRIORITY
    # Its warnings must reach the terminal.
    localrule: True
    conda:
        TORCH_ENVIRONMENT
    threads: 4
    resources:
        data_check_lock=WHOLE_LOCK,
        mem_mb=2000,
    params:
        recordings=checked_recordings,
        formats=checked_formats,
        missing=dataset.missing,
        difference=difference_from_metro,
    script:
        "../scripts/check_data.py"


rule check:
    """Score the first estimates of Human3.6M alone. METRO's are shown beside its published result."""
    input:
        CHECK,
    log:
        f"{FOLDER}/logs/{DATASET}/check.log",
    localrule: True
    conda:
        ENVIRONMENT
    script:
        "../scripts/check.py"
