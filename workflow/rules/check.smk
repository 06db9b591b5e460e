# The check of Human3.6M: the errors of the first estimates, before RAFT runs.


rule check_data:
    """The errors of the first estimates, and the sequences with bad files. It fails only if all are bad."""
    input:
        unpack(checked_files),
    output:
        multiext(f"{TABLES}/check", ".csv", ".md"),
    log:
        f"{FOLDER}/logs/{DATASET}/check_data.log",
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
        sequences=[
            [
                name,
                get_sequence(name).select("fps", "frames", "crop", "intrinsics"),
                dataset.sequences[name]["calibrated_size"],
            ]
            for name in SEQUENCES
        ],
        sources={
            f"{kind}{n}": source
            for n, name in enumerate(SEQUENCES)
            for kind, source in get_sequence(name).sources(*CHECKED_KINDS).items()
        },
        missing=dataset.missing,
        difference=compare_with_test_set(
            config["human36m"], dataset.variants[""].frames, len(SEQUENCES)
        ),
        content=content(checked_files),
        code=code_digest(
            "check_data.py",
            "flowpose.io.readers.paper",
            "flowpose.datasets.h36m_labels",
        ),
    script:
        "../scripts/check_data.py"


rule check:
    """Score the first estimates of Human3.6M alone, and show them beside METRO's published result."""
    input:
        multiext(f"{TABLES}/check", ".csv", ".md"),
    log:
        f"{FOLDER}/logs/{DATASET}/check.log",
    localrule: True
    conda:
        ENVIRONMENT
    script:
        "../scripts/check.py"
