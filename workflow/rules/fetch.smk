# Downloads of videos, estimates and weights.
include: "functions/fetch.smk"


wildcard_constraints:
    package=any_of(config["downloads"]),


rule fetch_download:
    """Download the files of a package, and list them in a manifest."""
    input:
        settings=lambda wildcards: tracker.source_file(wildcards.package),
    output:
        MANIFEST,
    log:
        f"{DOWNLOADS}/logs/{{package}}/fetch_download.log",
    priority: CHECK_PRIORITY
    localrule: True
    conda:
        ENVIRONMENT
    resources:
        data_check_lock=WHOLE_LOCK,
    params:
        source=lambda wildcards: config["downloads"][wildcards.package],
    script:
        "../scripts/fetch_download.py"


rule unpack_download:
    """Unpack a file of a download, or a folder, whose manifest is the output."""
    input:
        MANIFEST,
    output:
        MEMBER,
    log:
        f"{DOWNLOADS}/logs/{{package}}/{{member}}/unpack_download.log",
    wildcard_constraints:
        member="(?!fetched/).+",
    priority: CHECK_PRIORITY
    localrule: True
    conda:
        ENVIRONMENT
    resources:
        data_check_lock=WHOLE_LOCK,
    script:
        "../scripts/unpack_download.py"


rule fetch_checkpoint:
    """Download a checkpoint of ptlflow by its name. A node with a GPU often has no internet."""
    output:
        f"{CHECKPOINTS}/{{model}}/{{checkpoint}}.ckpt",
    log:
        f"{DOWNLOADS}/logs/ptlflow.checkpoints/{{model}}/{{checkpoint}}.log",
    priority: CHECK_PRIORITY
    localrule: True
    conda:
        "../../envs/ptlflow.yaml"
    script:
        "../scripts/fetch_checkpoint.py"


rule fetch:
    """Only download: everything that the config needs."""
    input:
        list_downloads,
    localrule: True
