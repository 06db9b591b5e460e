# What several files of rules use. `w` are the wildcards of a job.
import time

from flowpose.errors import check
from flowpose.exports.writers import POSE_WRITERS
from planning.check import DataCheck
from planning.code_digest import code_digest
from planning.dataset import any_of
from planning.options import get_capacity

STARTED = time.time()
ENVIRONMENT = "../../envs/base.yaml"
TORCH_ENVIRONMENT = "../../envs/raft.yaml"
# Many users only need the pose, so its jobs run first.
POSE_PRIORITY = 10
# Human3.6M is fetched and checked before anything else. Meanwhile, its jobs hold all `raft_slots`
# of the profile, of which a job with a network needs one. If the check were an input of these jobs,
# each new check would start them again. So they read its log, and stop if it has failed.
CHECK_PRIORITY = 100
ALL_SLOTS = 10_000 if config["human36m"] else 0
data_check = DataCheck(dataset)

# For a long video, `windows` divides the jobs of the flow: flow_0.2_of_9.h5 is a part of flow_0.h5.
WINDOWS = [f".{n + 1}_of_{config['windows']}" for n in range(config["windows"])]
WINDOW = "{window}" if len(WINDOWS) > 1 else ""
RANKS = {name: n for n, name in enumerate(dataset.sequences)}

# The files of rules add to these. The paths that each name in `exports` stands for:
EXPORTS = {}
# The formats of a pose that exports.smk writes.
WRITERS = dict(POSE_WRITERS)
# Further files for a run without a target.
FURTHER_TARGETS = []
# Functions that give paragraphs for the end of a run.
ANNOUNCEMENTS = []
# The large results that lead to the targets of this run, for its cost.
wanted = set()


wildcard_constraints:
    sequence=dataset.sequence_pattern("default", "paper"),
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


def step(w, name):
    """The step of flowpose/pipeline.py that makes a result, such as `pose_{cycle}`."""
    return sequence(w).step(name.format(**w))


# --- Inputs ---


def result(name):
    """An input function for a file of the sequence, which variants of an ablation may share."""
    return lambda w: sequence(w).file(name)


def step_inputs(name):
    """An input function for what flowpose/pipeline.py lets the step of this result read."""
    return lambda w: step(w, name).files()


def large(name):
    """An input function without files. It counts this result in the cost of the run.

    Snakemake calls it for each job that leads to a target.
    """

    def note(w):
        wanted.add((sequence(w), name.format(**w)))
        return []

    return note


def video(w):
    return sequence(w).video()


def videos(w):
    """The videos that show the pose of a sequence."""
    return [recording.video() for recording in sequence(w).recordings]


def depth_network(w):
    return sequence(w).depth_network()


def poses(w):
    """The distinct pose files of all cycles."""
    return [sequence(w).file(name) for name in dict.fromkeys(sequence(w).plan.poses)]


def flows(w):
    """The distinct flow files of all cycles."""
    return [sequence(w).file(name) for name in dict.fromkeys(sequence(w).plan.flows)]


def flow_scores(w):
    """The files with the flow's metrics in each cycle."""
    cycles = range(sequence(w).settings.cycles + 1)
    return [f"{sequence(w).folder}{dataset.cache}/flow_scores_{k}.h5" for k in cycles]


def first_and_last(files):
    return files if len(files) == 1 else [files[0], files[-1]]


def pose_before_and_after(w):
    files = poses(w)
    return {"before": files[0], "after": files[-1]}


def true_flow(w):
    """true_flow.h5, if the sequence has a true flow."""
    return sequence(w).file("true_flow") if sequence(w).has_true_flow else []


# --- Outputs, parameters and resources ---


def kept(name, path):
    """The output for a result. It is temporary for a window, or if `keep` in the config says so."""
    return path if dataset.keeps(name) and "{window}" not in path else temp(path)


def content(*inputs):
    """A parameter that changes with the content of the user's files among these input functions."""

    def digest(w):
        found = [function(w) for function in inputs]
        files = [
            list(item.values()) if isinstance(item, dict) else item for item in found
        ]
        return dataset.content_digest(dict.fromkeys(flatten(files)))

    return digest


def environment(name):
    """The path of a conda environment."""
    return f"../../envs/{name}.yaml"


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
