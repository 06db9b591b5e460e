# The paths and functions that the rules share. README.md shows how to add an algorithm or a rule.
# `w` stands for the wildcards of a job. methods.smk defines `study` and `dataset`.
import inspect
import math
import time
from functools import cache

from flowpose.errors import check
from flowpose.settings.parts import NONE
from flowpose.io.storage.manifest import has_other_source
from planning.dataset import any_of
from planning.gpus import has_gpu
from planning.human36m import compare_with_test_set
from planning.memory import (
    SMALL_JOB_MB,
    finetuning_job_mb,
    flow_job_mb,
    fusion_mb,
    has_compiled_raft,
    locate_size,
    read_shape,
)
from planning.methods import INITIAL, Algorithm
from planning.networks import locate_weights
from planning.rule_digest import name_script
from planning.stage_settings import ESTIMATE_KEYS, format_settings, is_current, locate_settings

# The file of each algorithm adds it here.
ALGORITHMS = {}

# --- Paths. Each names the parts on which its file depends. ---

DATASET = CONFIG.folder
SEQUENCE = f"{DATASET}/{{sequence}}"
FRAMES = f"{SEQUENCE}/frames.h5"
TRUTH = f"{SEQUENCE}/truth.h5"
TRUE_FLOW = f"{SEQUENCE}/true_flow.h5"
INITIAL_POSE = f"{SEQUENCE}/estimators/{{estimator}}/pose_0.h5"
KEYPOINTS = f"{SEQUENCE}/estimators/{{estimator}}/keypoints.h5"
INITIAL_FLOW = f"{SEQUENCE}/flows/{{flow}}/flow_0.h5"
# The wildcard is the algorithm with all its parts, such as `filter.mediapipe.gaussian`.
SCORES = f"{SEQUENCE}/scores/{{method}}.h5"
# What a user takes away. The wildcard is `methods/<name>/`, or empty for the method `show`.
EXPORTS = f"{SEQUENCE}/{{row}}"
LOGS = f"{SEQUENCE}/logs"
DATASET_LOGS = f"{CONFIG.results}/logs/{CONFIG.dataset}"


wildcard_constraints:
    sequence=r"[^/.][^/]*",
    estimator=r"[\w-]+",
    flow=r"[\w-]+",
    crop_flow=r"[\w-]+",
    finetuning=r"[\w-]+",
    refinement=r"[\w-]+",
    cycle=r"[1-9]\d*",
    row=r"(?:methods/[^/]+/)?",


ENVIRONMENT = "../../envs/base.yaml"
TORCH_ENVIRONMENT = "../../envs/torch.yaml"
# Bad files are found before a network runs, and many users only need the pose.
INPUT_PRIORITY = 10
# A sequence is finished before the next one begins, while its encoded frames are in the cache.
CYCLE_PRIORITY = 5
# Nothing is known about a user's model or detector, so its memory is a guess.
USER_MODEL_MB = 3000
# The constraint for the cycles from 2 on.
LATER_CYCLES = r"[2-9]|[1-9]\d+"


class CyclePaths:
    """The paths of a result in the cycles 0, 1 and so on. The last one serves all later cycles."""

    def __init__(self, *paths):
        self.paths = paths

    def after(self, cycle):
        """The path after a cycle. Its other wildcards stay."""
        return self.paths[min(cycle, len(self.paths) - 1)].replace("{cycle}", str(cycle))

    def current(self, w):
        """The input from the job's own cycle."""
        return self.after(int(w.cycle)).format(**w)

    def previous(self, w):
        """The input from the cycle before."""
        return self.after(int(w.cycle) - 1).format(**w)


# --- Settings and code as inputs; see settings.smk ---

TRIGGER = Path(".snakemake/flowpose/triggers", CONFIG.dataset)
if not TRIGGER.exists():
    TRIGGER.parent.mkdir(parents=True, exist_ok=True)
    TRIGGER.touch()
# The settings files on which the targets of this run depend.
needed_settings = set()


def settings(key):
    """The input with some settings, such as "refinements/{refinement}"."""
    return locate_settings(DATASET, key)


def code(script):
    """The input that changes with a rule's script, with its imports, and with the rule's own file.

    In paper.smk, `code("finetune")` stands for workflow/scripts/paper/finetune.py.
    """
    rule_file = Path(inspect.currentframe().f_back.f_code.co_filename)
    with exit_on_input_error():
        return settings(f"code/{name_script(rule_file, script)}")


@cache
def run_if(condition):
    """An input that is newer than all results if the condition is true, and ancient otherwise."""
    if not condition:
        return ancient(str(TRIGGER))
    TRIGGER.write_text(str(time.time()))
    return str(TRIGGER)


@cache
def settings_text(key):
    with exit_on_input_error():
        return format_settings(dataset, key, USES_CONDA)


def new_settings(w):
    # A dry run of many new videos need not hash them.
    is_new_video = w.key.startswith("sequences/") and not Path(settings(w.key)).exists()
    return "" if is_new_video and workflow.dryrun else settings_text(w.key)


def run_if_settings_differ(w):
    needed_settings.add(w.key)
    path = Path(settings(w.key))
    if not path.exists():
        return run_if(True)
    with exit_on_input_error():
        differs = not is_current(dataset, w.key, settings_text(w.key))
        trigger = run_if(differs)
        is_stuck = differs and path.stat().st_mtime >= TRIGGER.stat().st_mtime
        problem = "the file is out of date, but its modification time is in the future"
        check(not is_stuck, path, problem, "check the clock of this machine")
    return trigger


# --- The files that the config names ---


def given(path):
    """The input for such a file. Its date does not count, as a settings file has its digest."""
    if not path or IS_MODULE or dataset.is_made(path):
        return path or []
    if not Path(path).exists():
        sys.exit(dataset.describe_missing(path))
    return ancient(path)


def missing_files(w):
    """If no rule can make one, Snakemake silently keeps old results, unless the target needs it."""
    return [path for path in dataset.list_missing() if IS_MODULE or dataset.may_have_own_rule(path)]


def all_given(paths):
    return {name: given(path) for name, path in paths.items()}


def run_if_source_differs(package):
    if package not in PACKAGES:
        sys.exit(f"downloads.{package}: not in this config (add --configfile config/h36m.yaml)")
    return run_if(has_other_source(Path(MANIFEST.format(package=package)), PACKAGES[package]))


def original_labels(w):
    if not (CONFIG.human36m and CONFIG.human36m.raw):
        sys.exit("human36m.raw: not set (name the folder with the D3_Positions of each subject)")
    return all_given(CONFIG.human36m.locate_raw())


def video(w):
    return given(dataset[w.sequence].video)


def estimates(w):
    return dataset[w.sequence].locate_estimates(w.estimator)


def pose_model(w):
    return dataset[w.sequence].models[w.model]


def pretrained(flow):
    """The input `weights` of a flow. Only a network has it, and an own one may leave it empty."""
    network = CONFIG.flows[flow]
    return {"weights": given(locate_weights(network))} if network.is_network else {}


def true_flow_if_exact(w):
    """Whether the sequence has a true flow. That changes only the flows of an exact inference."""
    is_exact = CONFIG.flows[w.flow].inference == "exact"
    return settings(f"sequences/{w.sequence}/has_true_flow") if is_exact else []


def lifter(refinement):
    """The weights of our network for the depth, if the refinement names a file."""
    network = study.refinements[refinement].network
    return given(network) if isinstance(network, str) else []


# --- Environments and resources ---


def environment_of_flow(flow):
    return f"../../envs/{CONFIG.flows[flow].kind.environment}.yaml"


def environment_of_pose_model(w):
    file = pose_model(w).conda
    return str(Path(file).resolve()) if file else TORCH_ENVIRONMENT


def gpus_if(can_use_gpu):
    return int(can_use_gpu and has_gpu(CONFIG.device, uses_conda=USES_CONDA))


def has_own_detector(w):
    return dataset[w.sequence].settings.detector != "mediapipe"


def minutes(limit):
    """The time limit on a cluster. A profile would lose it if a module renames the rule."""
    return lambda w, attempt: attempt * limit


def environment_of_readers(sources):
    needs_torch = any(reader.needs_torch for reader in sources.readers)
    return TORCH_ENVIRONMENT if needs_torch else ENVIRONMENT


def gpus_of_flow(flow):
    """With `device: auto`, the machine that plans the run decides."""
    return gpus_if(CONFIG.flows[flow].is_network)


def shape_of_images(w, input):
    """That of the frames, or of the crops if these are larger, px."""
    crop_area_px = w.get("crop_flow") and CONFIG.flows[w.crop_flow].crop_area_px
    side = math.isqrt(crop_area_px or 0)
    return max(read_shape(input.frames), (side, side), key=math.prod)


def memory_of_flow(w, input, threads, attempt):
    """It follows from the size of the images, MB."""
    flow = w.get("crop_flow") or w.flow
    return attempt * flow_job_mb(
        shape_of_images(w, input),
        CONFIG.flows[flow],
        CONFIG.finetunings.get(w.get("finetuning")),
        threads=threads,
        gpu=bool(gpus_of_flow(flow)),
        is_compiled=has_compiled_raft(CONFIG.results),
    )


def memory_of_adaptation(w, input, threads, attempt):
    fusion = attempt * fusion_mb(shape_of_images(w, input), threads)
    return memory_of_flow(w, input, threads, attempt) + fusion


def memory_of_finetuning(w, input, attempt):
    parts = CONFIG.flows[w.flow], CONFIG.finetunings[w.finetuning]
    return attempt * finetuning_job_mb(
        read_shape(input.frames), *parts, gpu=bool(gpus_of_flow(w.flow))
    )


def memory_of_refinement(process_mb):
    """It grows with the flow, MB."""

    def memory(w, input, attempt):
        flow_mb = Path(input.flow).stat().st_size // 2**20 if input.flow else 0
        return attempt * (process_mb + flow_mb // 2)

    return memory


def memory_of_readers(sources):
    """Some need PyTorch, and read the labels of all sequences, MB."""
    return 1500 if environment_of_readers(sources) == TORCH_ENVIRONMENT else SMALL_JOB_MB


def threads_of_video(w=None):
    """Up to 4 threads. Several videos at a time make better use of the cores."""
    try:
        return min(4, max(1, workflow.cores // max(1, len(dataset.sequences))))
    except WorkflowError:
        # `--report` needs no --cores.
        return 1


def threads_of_flow(flow):
    """A GPU needs threads that load its frames. An exact job has too much memory to run beside others."""
    is_exact = CONFIG.flows[flow].inference == "exact"
    return 4 if gpus_of_flow(flow) or is_exact else threads_of_video()


# --- The results of methods ---


def list_targets():
    """The files of a run without a target."""
    if CONFIG.extract is not None:
        return list(rules.extract.output)
    targets = dataset.list_exports()
    if "table.csv" not in CONFIG.exports:
        return targets
    if any(method.has("flow") for method in study.list_main()):
        targets.append(f"{DATASET}/figure.png")
    if list_finetuned():
        targets.append(f"{DATASET}/cycles.png")
    return [f"{CONFIG.results}/table.csv", *targets]


def scored_results(w):
    """The final pose and flow of a method, and all that they are compared with."""
    method = study[w.method]
    files = {
        "paths": settings(f"results/{w.method}"),
        "pose": study.locate(method, "pose", w.sequence),
        "estimate": INITIAL_POSE.format(**w, **method.parts),
        "keypoints": KEYPOINTS.format(**w, **method.parts),
    }
    if method.has("flow"):
        files["flow"] = study.locate(method, "flow", w.sequence)
        files |= {"frames": FRAMES.format(**w), **person_mask(w)}
    return files | true_flow_for(method, w.sequence)


def person_mask(w):
    """The estimate from which the mask of the person is drawn, for all rows of a sequence."""
    names = {"sequence": w.sequence, "estimator": dataset.choose_mask_estimator(w.sequence)}
    return {
        "mask": settings(f"sequences/{w.sequence}/mask"),
        "mask_pose": INITIAL_POSE.format(**names),
        "mask_keypoints": KEYPOINTS.format(**names),
    }


def true_flow_for(method, sequence):
    if not (method.has("flow") and dataset[sequence].true_flow):
        return {}
    return {"true_flow": TRUE_FLOW.format(sequence=sequence)}


def scores_of(sequence):
    methods = list(dict.fromkeys(method.id for method in study.methods))
    methods += ["truth"] if dataset[sequence].true_flow else []
    return [SCORES.format(sequence=sequence, method=method) for method in methods]


def all_scores(w):
    with exit_on_input_error():
        dataset.check_human36m()
        check(dataset.sequences, CONFIG.dataset, "no sequences", "are all excluded or missing?")
    return [path for sequence in dataset.sequences for path in scores_of(sequence)]


def logs_of_inputs(w):
    """The logs of the jobs that compare a user's estimates, flows and labels with their video."""
    jobs = ["extract_frames", "assemble_truth"]
    jobs += [f"assemble_estimates.{name}" for name in dataset.estimators]
    jobs += [f"import_flow.{name}" for name, flow in dataset.flows.items() if flow.folder]
    return [
        f"{item.folder}/logs/{job}.log"
        for item in dataset.sequences.values()
        for job in jobs + ["assemble_true_flow"] * bool(item.true_flow)
    ]


def has_other_content(path, original):
    path, original = Path(path), Path(original)
    return not (path.exists() and original.exists()) or path.read_bytes() != original.read_bytes()


def exported(w):
    """The method of an export or a page."""
    if w.row not in study.by_folder:
        folders = " ".join(folder for folder in study.by_folder if folder)
        sys.exit(f"{w.row}: no such method (the folders are {folders})")
    return study.by_folder[w.row]


def exported_poses(w):
    return {
        "before": INITIAL_POSE.format(sequence=w.sequence, **exported(w).parts),
        "keypoints": KEYPOINTS.format(sequence=w.sequence, **exported(w).parts),
        "after": study.locate(exported(w), "pose", w.sequence),
    }


def exported_flow(w):
    if not exported(w).has("flow"):
        sys.exit(f"{exported(w).name}: this method has no flow to export (set show to another row)")
    return study.locate(exported(w), "flow", w.sequence)


def exported_estimator(w):
    """These settings have the frame rate of the video."""
    return settings(f"sequences/{w.sequence}/estimators/{exported(w).parts['estimator']}")


def flows_of_page(w):
    """The flows before and after a method, if it has any."""
    if not exported(w).has("flow"):
        return {}
    initial = study.get_initial_estimate(exported(w))
    return {"initial_flow": study.locate(initial, "flow", w.sequence), "flow": exported_flow(w)}


def evaluation(w):
    """The scores before and after a method, for its page."""
    rows = study.get_initial_estimate(exported(w)), exported(w)
    return {
        "truth": TRUTH.format(**w),
        "scores": [SCORES.format(**w, method=row.id) for row in rows],
    }


def example_methods():
    """The last main method of each algorithm that has a flow, after their initial estimate."""
    with_flow = [method for method in study.list_main() if method.has("flow")]
    if not with_flow:
        sys.exit(f"{DATASET}/figure.png: no method has a flow (comparison.pdf shows their errors)")
    last = {method.algorithm: method for method in with_flow if method.algorithm != INITIAL}
    return [study.get_initial_estimate(with_flow[-1]), *list(last.values())[-3:]]


def list_finetuned():
    """The main rows of the paper's method that finetune a network."""
    return [row for row in study.list_main() if row.algorithm == "paper" and row.has("finetuning")]


def finetuned_example():
    """The last of these rows, after its initial estimate."""
    if not (finetuned := list_finetuned()):
        sys.exit(
            f"{DATASET}/cycles.png: no method has a finetuning (add one with algorithm: paper)"
        )
    return [study.get_initial_estimate(finetuned[-1]), finetuned[-1]]


def example_results(methods):
    """The files that a figure shows of some methods. They are those of the first sequence."""
    sequence = next(iter(dataset.sequences))
    return {
        "frames": FRAMES.format(sequence=sequence),
        "truth": TRUTH.format(sequence=sequence),
        "example_poses": [study.locate(method, "pose", sequence) for method in methods],
        "example_flows": [study.locate(method, "flow", sequence) for method in methods],
        "losses": [path for item in methods for path in study.locate(item, "losses", sequence)],
        **true_flow_for(methods[0], sequence),
    }


# --- The check ---


def checked_tables(w):
    """Only the initial estimates of Human3.6M are scored."""
    with exit_on_input_error():
        dataset.check_human36m()
    estimators = dataset.estimators if CONFIG.human36m else []
    return expand(f"{DATASET}/check.{{estimator}}.csv", estimator=estimators)


def checked_files(w):
    paths = []
    for item in dataset.sequences.values():
        files = item.locate_estimates(w.estimator).files | item.truth.files
        paths += [item.video, *files.values()]
    return list(map(given, dict.fromkeys(paths)))


def checked_sequences(w):
    return {
        name: {
            "video": item.video,
            "settings": item.select(*ESTIMATE_KEYS, estimator=w.estimator),
            "calibrated_size": item.entry["calibrated_size"],
            "only_with_person": item.get_estimator(w.estimator).are_tracked,
            **item.locate_estimates(w.estimator),
            **item.truth,
        }
        for name, item in dataset.sequences.items()
    }


def difference_from_metro(w):
    """Why the errors need not be the published ones. It is None for another estimator."""
    if (CONFIG.estimators[w.estimator].pose or {}).get("format") != "metro":
        return None
    return compare_with_test_set(config["human36m"], CONFIG.frames, len(dataset.sequences))
