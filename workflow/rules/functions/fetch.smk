# What the rules of ../fetch.smk call.
from flowpose.settings import DOWNLOADS
from planning.networks import CHECKPOINTS

# The list of the files in a download.
MANIFEST = f"{DOWNLOADS}/{{package}}/fetched/VERIFIED.sha256"
MEMBER = f"{DOWNLOADS}/{{package}}/{{member}}"


def list_downloads(wildcards):
    """The manifests of the config's own packages, and all downloaded files that it uses."""
    packages = dataset.variants[""].downloads.keys() & config["downloads"].keys()
    return expand(MANIFEST, package=sorted(packages)) + dataset.downloads()
