# The two targets of `make video`. The people must be known before their jobs can be planned.


rule people:
    """Only find the people. A rule with a command always runs, and so do a run's messages."""
    input:
        lambda w: [f"{dataset[name].folder}/people.tsv" for name in dataset.scenes],
    log:
        f"{DATASET_LOGS}/people.log",
    localrule: True
    conda:
        ENVIRONMENT
    shell:
        "true"


# Like `all`, but it also names the page if that is up to date.
use rule people as everybody with:
    input:
        lambda w: list_targets(),
