# The check of Human3.6M: the errors of the first estimates, before RAFT runs. See planning/check.py.

# The jobs with a network read these. As a parameter, other labels would repeat them.
config["check_logs"] = data_check.logs


rule check_data:
    """The errors of the first estimates, and the sequences with bad files. It fails only if all are bad."""
    input:
        unpack(lambda w: data_check.files()),
    output:
        data_check.outputs,
    log:
        data_check.log,
    priority: CHECK_PRIORITY
    # Its warnings must reach the terminal.
    localrule: True
    conda:
        TORCH_ENVIRONMENT
    threads: 4
    resources:
        raft_slots=ALL_SLOTS,
        mem_mb=2000,
    params:
        sequences=lambda w: data_check.sequences(),
        sources=lambda w: data_check.sources(),
        missing=dataset.missing,
        difference=lambda w: data_check.difference(),
        content=content(lambda w: data_check.files()),
        code=lambda w: data_check.code(),
    script:
        "../scripts/check_data.py"


rule check:
    """Score the first estimates of Human3.6M alone. METRO's are shown beside its published result."""
    input:
        data_check.outputs,
    log:
        f"{FOLDER}/logs/{DATASET}/check.log",
    localrule: True
    conda:
        ENVIRONMENT
    script:
        "../scripts/check.py"
