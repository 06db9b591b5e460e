# Conversion of the ground truth from any supported format to HDF5 files, for the selected frames.


rule assemble_truth:
    """Read a sequence's ground-truth joints, and save those of the selected frames."""
    input:
        unpack(lambda w: all_given(dataset[w.sequence].truth.files)),
        code=code("truth/assemble_truth"),
        settings=settings("sequences/{sequence}/truth"),
        frames=FRAMES,
        trigger=run_if_missing(TRUTH),
    output:
        TRUTH,
    log:
        f"{LOGS}/assemble_truth.log",
    priority: INPUT_PRIORITY
    conda:
        ENVIRONMENT
    resources:
        mem_mb=per_attempt(READER_MB),
        runtime=short_minutes,
    message:
        announce("{sequence}: reading the ground truth")
    script:
        "../scripts/stages/assemble_truth.py"


rule assemble_true_flow:
    """Read a sequence's ground-truth optical flow, and save it for the selected frames."""
    input:
        unpack(lambda w: all_given(dataset[w.sequence].true_flow.files)),
        code=code("truth/assemble_true_flow"),
        settings=settings("sequences/{sequence}/true_flow"),
        frames=FRAMES,
        trigger=run_if_missing(TRUE_FLOW),
    output:
        TRUE_FLOW,
    log:
        f"{LOGS}/assemble_true_flow.log",
    priority: INPUT_PRIORITY
    conda:
        ENVIRONMENT
    resources:
        runtime=short_minutes,
    message:
        announce("{sequence}: reading the true flow")
    script:
        "../scripts/stages/assemble_true_flow.py"
