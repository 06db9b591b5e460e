# Downloads of videos, estimates and weights.
from flowpose.settings import DOWNLOADS
from planning.networks import CHECKPOINTS

PACKAGES = CONFIG.list_downloads()
# The list of the files in a download.
MANIFEST = f"{DOWNLOADS}/{{package}}/fetched/VERIFIED.sha256"


wildcard_constraints:
    package=any_of(PACKAGES),


rule fetch_download:
    """Download the files of a package, and list them in a manifest."""
    input:
        trigger=lambda w: run_if_source_differs(w.package),
    output:
        MANIFEST,
    log:
        f"{DOWNLOADS}/logs/{{package}}/fetch_download.log",
    wildcard_constraints:
        # These two have rules of their own, in human36m.smk.
        package=any_of(sorted(PACKAGES.keys() - {"metro", "dcpose"})),
    priority: INPUT_PRIORITY
    localrule: True
    conda:
        ENVIRONMENT
    params:
        source=lambda w: PACKAGES[w.package],
    script:
        "../scripts/fetch/fetch_download.py"


rule unpack_download:
    """Unpack a file of a download, or a folder, whose manifest is the output."""
    input:
        MANIFEST,
    output:
        f"{DOWNLOADS}/{{package}}/{{member}}",
    log:
        f"{DOWNLOADS}/logs/{{package}}/{{member}}/unpack_download.log",
    wildcard_constraints:
        member="(?!fetched/).+",
    priority: INPUT_PRIORITY
    localrule: True
    conda:
        ENVIRONMENT
    script:
        "../scripts/fetch/unpack_download.py"


rule fetch_checkpoint:
    """Download a checkpoint of ptlflow by its name. A node with a GPU often has no internet."""
    output:
        f"{CHECKPOINTS}/{{model}}/{{checkpoint}}.ckpt",
    log:
        f"{DOWNLOADS}/logs/ptlflow.checkpoints/{{model}}/{{checkpoint}}.log",
    priority: INPUT_PRIORITY
    localrule: True
    conda:
        "../../envs/ptlflow.yaml"
    script:
        "../scripts/fetch/fetch_checkpoint.py"


rule fetch:
    """Only download: everything that the config needs."""
    input:
        lambda w: dataset.list_downloads(),
        # Human3.6M has no sequences until its licensed videos are there.
        lambda w: expand(MANIFEST, package=dataset.list_packages()),
    localrule: True
