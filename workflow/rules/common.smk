# What several files of rules use. `w` are the wildcards of a job.
import time

from flowpose.errors import check
from planning.dataset import any_of
from planning.memory import job_mb
from planning.options import get_capacity
from planning.reruns import Reruns

STARTED = time.time()
ENVIRONMENT = "../../envs/base.yaml"
TORCH_ENVIRONMENT = "../../envs/torch.yaml"
# Many users only need the pose, so its jobs run first.
POSE_PRIORITY = 10
# Human3.6M is fetched and checked before anything else. Meanwhile, its jobs hold all `data_check_lock`
# of the profile, of which a job with a network needs one. If the check were an input of these jobs,
# each new check would start them again. So they read its log, and stop if it has failed.
CHECK_PRIORITY = 100
ALL_SLOTS = 10_000 if config["human36m"] else 0
reruns = Reruns(
    dataset, lambda path: any(rule.is_producer(path) for rule in workflow.rules)
)

# For a long video, `windows` divides the jobs of the flow: flow_0.2_of_9.h5 is a part of flow_0.h5.
WINDOW = "{window}" if dataset.windows else ""
RANKS = {name: n for n, name in enumerate(dataset.sequences)}

# The files of rules add to these. The paths that each name in `exports` stands for:
EXPORTS = {}
# The exports that an application writes with a job of its own.
JOINED = []
# Further files for a run without a target.
FURTHER_TARGETS = []
# Functions that give paragraphs for the end of a run.
ANNOUNCEMENTS = []


wildcard_constraints:
    sequence=dataset.sequence_pattern("ours", "paper"),
    cycle=r"[1-9]\d*",
    window=r"\.\d+_of_\d+",


def list_targets():
    """The files of a run without a target."""
    names = [
        f"{variant}/{name}".lstrip("/")
        for name in dataset.reported
        for variant in dataset.methods
    ]
    targets = []
    for export in config["exports"]:
        with exit_on_input_error():
            check(
                export in EXPORTS,
                "exports",
                f"expected one of {', '.join(EXPORTS)}, found {export!r}",
            )
        for path in EXPORTS[export]:
            targets += expand(path, sequence=names) if "{sequence}" in path else [path]
    return targets + FURTHER_TARGETS


def sequence(w):
    """The sequence of a job; see planning/sequence.py."""
    return dataset.sequence(w.sequence)


# --- Inputs and parameters ---
# planning/sequence_jobs.py and dataset_jobs.py describe the job that makes each file. A rule names
# its first output to get that description.


def job_of(output, w):
    """The description of a job. It is None if the config has no such job."""
    return dataset.job(output.format(**w))


def inputs_of(output):
    """The input function of a rule."""

    def list_inputs(w):
        with exit_on_input_error():
            if job := job_of(output, w):
                return reruns.list_inputs(job)
        # With a missing input, Snakemake shows this text, or accepts a result that exists already.
        if not sequence(w).entry:
            return {"job": f"The config has no sequence {sequence(w).name!r}."}
        return {"job": "With this config, there is no such step: see cycles and flow."}

    return unpack(list_inputs)


def key_and_settings(output):
    """The parameters of a rule: `key`, `settings`, `options`, `recipe` and `script`."""

    def define(name):
        def get(w):
            return reruns.get_parameter(job_of(output, w), name)

        # `reruns` cannot read the records in a remote storage, so Snakemake compares the keys.
        if name == "key" and dataset.has_storage:
            return get
        # It does not compare a parameter that takes `input`. A dry run only looks for the script.
        return lambda w, input: (
            get(w) if name == "script" or not workflow.dryrun else None
        )

    return {
        name: define(name)
        for name in ("key", "settings", "options", "recipe", "script")
    }


# --- Outputs and resources ---


def kept(name, path):
    """The output for a result. It is temporary for a window, or if `keep` in the config says so."""
    return path if dataset.keeps(name) and "{window}" not in path else temp(path)


def environment_of(output):
    """The function that locates the conda environment of a job."""
    return lambda w: f"../../envs/{job_of(output, w).environment}.yaml"


def gpus_of(output):
    """The function that counts the GPUs of a job."""
    return lambda w: GPUS * job_of(output, w).runs_network


def memory_of(output, images):
    """The function that estimates the memory of a job from its input `frames` or `crops`, MB."""
    return lambda w, input, attempt: attempt * job_mb(
        job_of(output, w), input[images], GPUS
    )


def threads_of_video(w):
    """Up to 4 threads. On one machine, several videos at a time make better use of its cores."""
    capacity = get_capacity(workflow)
    if capacity.cluster_jobs is not None:
        return 4
    return min(4, max(1, capacity.cores // max(1, len(dataset.sequences))))


def in_order(w):
    """A priority below 1. If files are deleted after their use, it finishes one sequence at a time."""
    if all(config["keep"].values()) or not dataset.entry(sequence(w).name):
        return 0
    return 1 - (RANKS[sequence(w).recordings[0].name] + 1) / len(RANKS)
