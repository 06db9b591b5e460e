rule fetch_download:
    """Download the files of a package, and list them in a manifest."""
    output:
        f"{DOWNLOADS}/{{package}}/fetched/VERIFIED.sha256",
    log:
        f"{DOWNLOADS}/logs/{{package}}.log",
    localrule: True
    conda:
        ENVIRONMENT
    params:
        download=lambda w: config["downloads"][w.package],
        # No digest: new code must not download the files again.
        code="",
    script:
        "../scripts/fetch_download.py"


rule unpack_download:
    """Unpack a file of a download, or a folder, whose manifest is the output."""
    input:
        f"{DOWNLOADS}/{{package}}/fetched/VERIFIED.sha256",
    output:
        f"{DOWNLOADS}/{{package}}/{{member}}",
    log:
        f"{DOWNLOADS}/logs/{{package}}/{{member}}.log",
    wildcard_constraints:
        member="(?!fetched/).+",
    localrule: True
    conda:
        ENVIRONMENT
    params:
        code=code_digest("unpack_download.py"),
    script:
        "../scripts/unpack_download.py"


rule fetch:
    """Only download: everything that the config needs."""
    input:
        [
            f"{DOWNLOADS}/{package}/fetched/VERIFIED.sha256"
            for package in config["downloads"]
            # Only if it is used.
            if package != "mediapipe"
        ],
        lambda w: dataset.downloads(),
    localrule: True
