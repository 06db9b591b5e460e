# What several files of rules use.
import time

from flowpose.settings import DOWNLOADS
from planning.dataset import any_of
from planning.gpus import has_gpu
from planning.graph import Graph
from planning.memory import job_mb
from planning.options import get_capacity
from planning.reruns import Reruns, mark

FOLDER = config["results"]
DATASET = config["dataset"]
# The folder of the data set, and within it that of a sequence.
TABLES = dataset.folder
RESULTS = f"{TABLES}/{{sequence}}"
# Its HDF5 files, which may be in a subfolder.
CACHE = RESULTS + dataset.cache
LOGS = f"{CACHE}/logs"
# The list of the files in a download.
MANIFEST = f"{DOWNLOADS}/{{package}}/fetched/VERIFIED.sha256"

# The GPUs of a job with a flow network. On a cluster, the profile sets this resource.
GPUS = int(
    bool(dataset.networks())
    and has_gpu(config["device"], uses_conda=dataset.uses_conda)
)

STARTED = time.time()
ENVIRONMENT = "../../envs/base.yaml"
TORCH_ENVIRONMENT = "../../envs/torch.yaml"
# Many users only need the pose, so its jobs run first.
POSE_PRIORITY = 10
# Human3.6M is fetched and checked before anything else. Meanwhile, its jobs hold all of the resource
# `data_check_lock`, of which a job with a network needs 1. If the check were an input of these jobs,
# each new check would start them again. So they read its log, and stop if it has failed.
CHECK_PRIORITY = 100
WHOLE_LOCK = 10_000 if config["human36m"] else 0

graph = Graph(dataset)
reruns = Reruns(
    graph, lambda path: any(rule.is_producer(path) for rule in workflow.rules)
)

RANKS = {name: n for n, name in enumerate(dataset.sequences)}


wildcard_constraints:
    sequence=dataset.sequence_pattern(),
    cycle=r"[1-9]\d*",


def list_targets():
    """The files of a run without a target."""
    exports = config["exports"]
    titles = [
        Path(variant, name) for name in dataset.sequences for variant in dataset.methods
    ]
    of_sequence = [export for export in exports if export != "table.csv"]
    targets = expand(f"{RESULTS}/{{export}}", sequence=titles, export=of_sequence)
    if "table.csv" in exports:
        targets.append(f"{FOLDER}/table.csv")
    if "figure.png" in exports and config["with_paper"] and titles:
        targets.append(f"{TABLES}/figure.png")
    if config["ablation"]:
        targets.append(f"{TABLES}/ablation.csv")
    return targets


# --- Inputs and parameters ---
# A rule names its first output to get the inputs and settings of its job. They are listed in one
# Python file, which each file of rules names at its top.


def job_of(output, wildcards):
    """The description of a job. It is None if the config has no such job."""
    return graph.job(output.format(**wildcards))


def inputs_of(output):
    """The input function of a rule."""

    def list_inputs(wildcards):
        with exit_on_input_error():
            if job := job_of(output, wildcards):
                return reruns.list_inputs(job)
        # With a missing input, Snakemake shows this text, or accepts a result that exists already.
        if not dataset.entry(name := Path(wildcards.sequence).name):
            return {"job": f"The config has no sequence {name!r}."}
        return {"job": "With this config, there is no such step: see cycles and flow."}

    return unpack(list_inputs)


def key_and_settings(output):
    """The parameters of a rule: `key`, `settings`, `options` and `recipe`."""

    def define(name):
        # Snakemake does not compare a parameter that takes `input`.
        def get(wildcards, input):
            if workflow.dryrun:
                return None
            return reruns.get_parameter(job_of(output, wildcards), name)

        return get

    return {name: define(name) for name in ("key", "settings", "options", "recipe")}


# --- Downloads, which are not jobs of the plan ---


def download_key(wildcards):
    return graph.keys.download_key(MANIFEST.format(**wildcards))


def marker_of(output):
    """The input that repeats a download if the config has another source now."""

    def get_marker(wildcards):
        path = output.format(**wildcards)
        return mark([path] if graph.keys.is_old_download(path) else [])

    return get_marker


def list_downloads(wildcards):
    """The manifests of the config's own packages, and all downloaded files that it uses."""
    packages = dataset.variants[""].downloads.keys() & config["downloads"].keys()
    manifests = [MANIFEST.format(package=package) for package in sorted(packages)]
    return manifests + dataset.downloads()


# --- Outputs and resources ---


def kept(name, path):
    """The output for a result. It is temporary if `keep` in the config says so."""
    return path if dataset.keeps(name) else temp(path)


def environment_of(output):
    """The function that locates the conda environment of a job."""
    return lambda wildcards: f"../../envs/{job_of(output, wildcards).environment}.yaml"


def gpus_of(output):
    """The function that counts the GPUs of a job."""
    return lambda wildcards: GPUS * job_of(output, wildcards).runs_network


def memory_of(output, images):
    """The function that estimates the memory of a job from its input `frames` or `crops`, MB."""
    return lambda wildcards, input, attempt: attempt * job_mb(
        job_of(output, wildcards), input[images], GPUS
    )


def memory_of_refinement(wildcards, input, attempt):
    """It grows with the flow, MB."""
    return attempt * (1000 + input.size_mb // 2)


def threads_of_video(wildcards):
    """Up to 4 threads. On one machine, several videos at a time make better use of its cores."""
    capacity = get_capacity(workflow)
    if capacity.cluster_jobs is not None:
        return 4
    return min(4, max(1, capacity.cores // max(1, len(dataset.sequences))))


def in_order(wildcards):
    """A priority below 1. If files are deleted after their use, it finishes one sequence at a time."""
    name = Path(wildcards.sequence).name
    if all(config["keep"].values()) or name not in RANKS:
        return 0
    return 1 - (RANKS[name] + 1) / len(RANKS)
