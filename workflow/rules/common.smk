# What several files of rules use. README.md shows how to add a rule.
from operator import attrgetter

from planning.dataset import any_of
from planning.gpus import has_gpu
from planning.named_videos import check_same_video
from planning.options import get_capacity
from planning.sharing import find_owner
from planning.tracking import Tracker

FOLDER = config["results"]
DATASET = config["dataset"]
# The folder of the data set, and within it that of a sequence. The wildcard is `cam01`, or
# `paper/cam01` for a variant of the config: the other method, a control, or a row of an ablation.
TABLES = dataset.folder
RESULTS = f"{TABLES}/{{sequence}}"
# Its HDF5 files, which may be in a subfolder.
CACHE = RESULTS + dataset.cache
LOGS = f"{CACHE}/logs"
# RAFT's encoded frames are kept here during a run, in a folder for each sequence.
ENCODINGS = f"{TABLES}/.encodings"

ENVIRONMENT = "../../envs/base.yaml"
TORCH_ENVIRONMENT = "../../envs/torch.yaml"
# The GPUs of a job with a flow network. On a cluster, the profile sets this resource.
GPUS = int(bool(dataset.networks()) and has_gpu(config["device"], uses_conda=dataset.uses_conda))
# Many users only need the pose, so its jobs run first.
POSE_PRIORITY = 10
# Human3.6M is fetched and checked before anything else. Meanwhile, its jobs hold all of the resource
# `data_check_lock`, of which a job with a network needs 1. If the check were an input of these jobs,
# each new check would start them again. So they read its log, and stop if it has failed.
CHECK_PRIORITY = 100
WHOLE_LOCK = 10_000 if config["human36m"] else 0
OWN_KEYS = {key for entry in dataset.sequences.values() for key in entry}
# Whether all sequences have the same settings.
ARE_ALIKE = len(dataset.variants) == 1 and OWN_KEYS == {"video"}
DELETES_FILES = not all(config["keep"].values()) or any(
    settings.has_short_cycles for settings in dataset.variants.values()
)
RANKS = {name: n for n, name in enumerate(dataset.sequences)}

tracker = Tracker(workflow, dataset)
# `given(path)` makes an input of a file that the config names.
given, settings_file = tracker.given, tracker.settings_file


wildcard_constraints:
    sequence=dataset.sequence_pattern(),
    cycle=r"[1-9]\d*",


def list_targets():
    """The files of a run without a target."""
    exports = config["exports"]
    titles = [Path(variant, name) for name in dataset.sequences for variant in dataset.methods]
    of_sequence = [export for export in exports if export != "table.csv"]
    targets = expand(f"{RESULTS}/{{export}}", sequence=titles, export=of_sequence)
    if "table.csv" in exports:
        targets.append(f"{FOLDER}/table.csv")
    if "figure.png" in exports and config["with_paper"] and titles:
        targets.append(f"{TABLES}/figure.png")
    if config["ablation"]:
        targets.append(f"{TABLES}/ablation.csv")
    return targets


# --- Inputs ---


def sequence_of(wildcards):
    """The sequence of a job, with its settings."""
    return dataset.sequence(wildcards.sequence)


def locate(sequence, file):
    """The path of a file in CACHE. If an earlier variant has the same result, it is that one's."""
    owner = find_owner(dataset, sequence, file.rpartition(".")[0])
    return f"{owner.cache}/{file}"


def shared(file):
    """The input for a file in CACHE, such as "flow_{cycle}.h5". Variants may share it; see `locate`."""
    if len(dataset.variants) == 1:
        return f"{CACHE}/{file}"
    return lambda wildcards: locate(sequence_of(wildcards), file.format(**wildcards))


def video_of(sequence):
    """The video of a sequence. It must not replace the results of another one with its name."""
    video = sequence.entry.get("video")
    with exit_on_input_error():
        check_same_video(video or "", sequence.folder)
    return given(video)


def video(wildcards):
    return video_of(sequence_of(wildcards))


def pose_after(sequence, cycle):
    """The pose after a cycle. The last of several cycles of the paper's method keeps the pose."""
    keeps_pose = sequence.is_paper and 1 < cycle == sequence.settings.cycles
    return locate(sequence, f"pose_{cycle - 1 if keeps_pose else cycle}.h5")


def flow_after(sequence, cycle):
    """The flow after a cycle. Without an adaptation, it is the first one."""
    keeps_flow = sequence.settings.flow.adaptation == "none"
    return locate(sequence, f"flow_{0 if keeps_flow else cycle}.h5")


def first_and_last(file_after, sequence):
    """The files of cycle 0 and of the last cycle, or only one if they are the same."""
    files = (file_after(sequence, cycle) for cycle in (0, sequence.settings.cycles))
    return list(dict.fromkeys(files))


def last_pose(wildcards):
    sequence = sequence_of(wildcards)
    return pose_after(sequence, sequence.settings.cycles)


def true_flow(wildcards):
    sequence = sequence_of(wildcards)
    return locate(sequence, "true_flow.h5") if sequence.has_true_flow else []


# --- Parameters, outputs and resources ---


def by_sequence(get):
    """The parameter for a function of a sequence's settings."""
    # Snakemake plans faster with a value than with a function.
    if ARE_ALIKE:
        return get(dataset.sequence(next(iter(dataset.sequences))))
    return lambda wildcards: get(sequence_of(wildcards))


def setting(key):
    """The parameter for a key or a section of the config. A sequence may have its own value."""
    return by_sequence(lambda sequence: sequence.values.get(key, config[key]))


def fact(name):
    """The parameter for a property of a sequence, such as `has_true_flow`."""
    return by_sequence(attrgetter(name))


def kept(name, path):
    """The output for a result. It is temporary if `keep` in the config says so."""
    return path if dataset.keeps(name) else temp(path)


def runs_on_gpu():
    """Whether the jobs with a network get a GPU. A cluster's login node need not have one."""
    on_cluster = get_capacity(workflow).cluster_jobs is not None
    return bool(GPUS or (on_cluster and config["device"] != "cpu"))


def threads_of_video(wildcards):
    """Up to 4 threads. On one machine, several videos at a time make better use of its cores."""
    capacity = get_capacity(workflow)
    if capacity.cluster_jobs is not None:
        return 4
    return min(4, max(1, capacity.cores // max(1, len(dataset.sequences))))


def in_order(wildcards):
    """A priority below 1. If files are deleted after their use, it finishes one sequence at a time."""
    name = Path(wildcards.sequence).name
    if not DELETES_FILES or name not in RANKS:
        return 0
    return 1 - (RANKS[name] + 1) / len(RANKS)
