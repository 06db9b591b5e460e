# The check of Human3.6M: the errors of the first estimates, before a network runs.
# planning/dataset_jobs.py lists its inputs.
CHECK = multiext(f"{TABLES}/check", ".csv", ".md")
CHECK_LOG = f"{FOLDER}/logs/{DATASET}/check_data.log"
LABELS_LOG = f"{dataset.labels}/logs/make_labels.log"

# The jobs with a network stop if one of these has an error: nothing could be scored after them.
config["check_logs"] = [CHECK_LOG] if config["human36m"] else []
if config["human36m"] and config["human36m"]["raw"]:
    config["check_logs"].insert(0, LABELS_LOG)


rule check_data:
    """The errors of the first estimates, and the sequences with bad files. It fails only if all are bad."""
    input:
        inputs_of(f"{TABLES}/check.csv"),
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
        **key_and_settings(f"{TABLES}/check.csv"),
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
