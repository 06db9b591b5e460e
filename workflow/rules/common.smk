# Paths, and the functions that give the rules their inputs and parameters. `w` are a job's wildcards.
import importlib.util
import json
import shutil

from planning.code_digest import code_digest
from planning.configuration import DOWNLOADS, DIS_MODEL
from planning.dataset import DETECTOR, Dataset, any_of, exit_on_input_error
from planning.end_of_run import list_further_targets
from planning.given_files import digest_files
from planning.human36m import raw_files
from planning.memory import flow_job_mb
from planning.sequence import Sequence, first_flow_settings

# The demo's files are part of the workflow, wherever that runs.
if not Path("resources/demo").exists():
    text = json.dumps(config).replace('"resources/demo/', f'"{HOME}/resources/demo/')
    config = json.loads(text)

with exit_on_input_error():
    dataset = Dataset(config, IS_MODULE)
# Scripts see the complete config, too.
config = dataset.config

FOLDER = config["results"]
DATASET = config["dataset"]
SEQUENCES = dataset.sequences
LABELS = dataset.labels
# The folder of the data set, and within it that of a sequence.
TABLES = dataset.folder
RESULTS = f"{TABLES}/{{sequence}}"
# Its HDF5 files, which are in a subfolder for own videos.
CACHE = RESULTS + dataset.cache
LOGS = f"{CACHE}/logs"
ENVIRONMENT = "../../envs/base.yaml"
TORCH_ENVIRONMENT = "../../envs/raft.yaml"
OPENSIM_ENVIRONMENT = "../../envs/opensim.yaml"
# Many users only need the pose, so its jobs run first.
POSE_PRIORITY = 10
# The ground truth comes next, so that bad labels are found before RAFT runs.
TRUTH_PRIORITY = 1

if dataset.raft_weights() and not workflow.deployment_settings.deployment_method:
    if importlib.util.find_spec("torch") is None:
        remedy = "type make .venv/workflow, or set flow.model to dis"
        sys.exit(f"flow.model: RAFT needs PyTorch ({remedy})")


wildcard_constraints:
    sequence=dataset.sequence_pattern(),
    cycle=r"[1-9]\d*",
    window=r"\.\d+_of_\d+",
    package=any_of(config["downloads"]),


def sequence(w):
    """The `Sequence` of a job."""
    return Sequence(dataset, w.sequence)


def result(name):
    """An input function for a file of the sequence, which variants of an ablation may share."""
    return lambda w: sequence(w).result(name)


def kept(kind, path):
    """An output; temporary for a window, or if `keep` in the config is false for its kind."""
    return path if config["keep"][kind] and "{window}" not in str(path) else temp(path)


def content(*inputs):
    """A parameter that changes with the content of input files."""
    return dataset.content_digest(flatten(inputs))


def with_earlier_runs(files, folder, pattern):
    """Files of this config, and those that earlier runs have left in a folder."""
    return sorted({*files, *map(str, Path(folder).glob(pattern))})


def video(w):
    return sequence(w).video()


def estimates_for_frames(w):
    """The estimates that decide which frames are used, and where they are cropped."""
    return sequence(w).files(*sequence(w).frame_readers())


def images_for_estimates(w):
    """What `estimates` needs of the video. The sequence's own people.h5 has all of that."""
    if not uses_people_file(w):
        return {"frames": sequence(w).result("frames.h5"), "video": video(w)}
    is_own = sequence(w).entry["keypoints"]["file"] == sequence(w).result("people.h5")
    return {} if is_own else {"video": video(w)}


def mediapipe_model(w):
    return sequence(w).as_input(config["mediapipe_model"])


def depth_network(w):
    """The weights of the network for the depth, if the config has its own."""
    file = refinement(w).get("network")
    return [sequence(w).as_input(file)] if isinstance(file, str) else []


def raft_weights(w):
    """The weights that a flow job starts from: the config's, or the checkpoint of the cycle before."""
    flow, cycle = sequence(w).config["flow"], int(w.get("cycle", 0))
    if cycle > 1 and flow["adaptation"] == "finetune_all":
        return sequence(w).result(f"flow_{cycle - 1}{w.get('window', '')}.pt")
    return sequence(w).as_input(flow["weights"])


def guide_files(w):
    """What the adaptation of a cycle reads."""
    return {
        "flow": sequence(w).flow(int(w.cycle) - 1),
        "pose": sequence(w).pose(int(w.cycle)),
        "frames": sequence(w).result("frames.h5"),
        "crops": sequence(w).result("crops.h5"),
    }


def reader_environment(*kinds):
    """A function that gives the conda environment for reading these inputs of a sequence."""

    def choose(w):
        formats = {sequence(w).entry[kind]["format"] for kind in kinds}
        # The first two pickle tensors. Human3.6M's labels are projected as VideoPose3D does it.
        needs_torch = formats & {"metro", "phalp", "human36m"}
        return TORCH_ENVIRONMENT if needs_torch else ENVIRONMENT

    return choose


def refinement_environment(w):
    """The conda environment of the pose refinement. Only the paper's needs PyTorch."""
    return TORCH_ENVIRONMENT if sequence(w).is_paper else ENVIRONMENT


def check_human36m(w):
    """No files, but ends the run if files of Human3.6M are missing."""
    if config["human36m"] and not config["allow_missing"]:
        with exit_on_input_error():
            dataset.check_human36m()
    return []


def check_opensim(w):
    """No files, but ends the run before its first job if the package opensim is missing."""
    is_deployed = workflow.deployment_settings.deployment_method
    if not is_deployed and importlib.util.find_spec("opensim") is None:
        remedy = "type .venv/bin/pip install opensim; it exists for Python 3.11 to 3.13"
        sys.exit(f"pose.mot: needs the package opensim ({remedy})")
    return []


def poses(w):
    """The distinct pose files of all cycles."""
    return list(dict.fromkeys(sequence(w).pose(k) for k in sequence(w).cycles))


def flows(w):
    """The distinct flow files of all cycles."""
    return list(dict.fromkeys(sequence(w).flow(k) for k in sequence(w).cycles))


def flow_scores(w):
    """The files with the flow's metrics in each cycle."""
    return [sequence(w).result(f"flow_scores_{k}.h5") for k in sequence(w).cycles]


def first_and_last(files):
    return files if len(files) == 1 else [files[0], files[-1]]


def pose_before_and_after(w):
    return {"before": poses(w)[0], "after": poses(w)[-1]}


def true_flow(w):
    """A list with true_flow.h5, if the sequence has a true flow."""
    has_true_flow = "true_flow" in sequence(w).entry
    return [sequence(w).result("true_flow.h5")] if has_true_flow else []


def is_paper(w):
    return sequence(w).is_paper


def stores_compactly(w):
    """Own videos may be long, so their joints are rounded. Experiments keep all digits."""
    return config["pose_first"] and not is_paper(w)


def crops_to_person(w):
    return sequence(w).entry["crop"] == "person"


def uses_people_file(w):
    return sequence(w).uses_people_file()


def allows_nobody(w):
    """With a true flow, a sequence can be evaluated even if MediaPipe finds nobody in it."""
    searches = uses_people_file(w) and not is_paper(w)
    return searches and bool(true_flow(w)) and not crops_to_person(w)


def frame_choice(w):
    """What decides which frames are used, and how they are cropped."""
    return {
        "frames": sequence(w).entry["frames"],
        "crop": sequence(w).entry["crop"],
        "readers": sequence(w).frame_readers(),
        "only_with_person": uses_people_file(w),
        # True flow does not contain the motion of a crop.
        "follow": crops_to_person(w) and not true_flow(w),
        "allow_nobody": allows_nobody(w),
    }


def crop_modules(w):
    """The code that finds the crop, if any does."""
    return ["flowpose.pose.person_crop"] if crops_to_person(w) else []


def refinement(w):
    """The settings of the pose's refinement."""
    if is_paper(w):
        return sequence(w).config["paper"]
    return sequence(w).config["pose"] | {"height": sequence(w).entry["height"]}


def has_height(w):
    return refinement(w).get("height") is not None


def raft_mem_mb(w, input, attempt):
    """The memory for a job with RAFT. It grows with each attempt."""
    flow = sequence(w).config["flow"]
    trains_all = bool(w.get("cycle")) and flow["adaptation"] == "finetune_all"
    updates = flow["updates"] if trains_all else None
    return attempt * flow_job_mb(input.frames, updates, gpu=FLOW_GPUS > 0)
