# Downloads stay in this folder, also with a default storage provider.
from flowpose.settings import DOWNLOADS


wildcard_constraints:
    package=any_of(config["downloads"]),


rule fetch_download:
    """Download the files of a package, and list them in a manifest."""
    output:
        local(f"{DOWNLOADS}/{{package}}/fetched/VERIFIED.sha256"),
    log:
        local(f"{DOWNLOADS}/logs/{{package}}/fetch_download.log"),
    priority: CHECK_PRIORITY
    localrule: True
    conda:
        ENVIRONMENT
    resources:
        raft_slots=ALL_SLOTS,
    params:
        download=lambda w: config["downloads"][w.package],
        # No digest: new code must not download the files again.
        code="",
    script:
        "../scripts/fetch_download.py"


rule unpack_download:
    """Unpack a file of a download, or a folder, whose manifest is the output."""
    input:
        local(f"{DOWNLOADS}/{{package}}/fetched/VERIFIED.sha256"),
    output:
        local(f"{DOWNLOADS}/{{package}}/{{member}}"),
    log:
        local(f"{DOWNLOADS}/logs/{{package}}/{{member}}/unpack_download.log"),
    wildcard_constraints:
        member="(?!fetched/).+",
    priority: CHECK_PRIORITY
    localrule: True
    conda:
        ENVIRONMENT
    resources:
        raft_slots=ALL_SLOTS,
    params:
        # No digest: unpacking again would repeat all that is made from the file.
        code="",
    script:
        "../scripts/unpack_download.py"


rule fetch:
    """Only download: everything that the config needs."""
    input:
        [
            local(f"{DOWNLOADS}/{package}/fetched/VERIFIED.sha256")
            for package in dataset.variants[""].downloads
            if package in config["downloads"]
        ],
        lambda w: [local(path) for path in dataset.downloads()],
    localrule: True
