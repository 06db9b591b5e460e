# The paths, input functions and resource functions that the rules share. README.md shows how to add
# an algorithm or a rule.
#
# A sequence is one person in one video. A preset is a named group of settings, such as `raft` under
# the config key `flows`. A method is an algorithm with a choice of presets, which the code calls
# its `parts`. The argument `w` is always a job's wildcards. methods.smk defines `study`, which has
# the methods, and `dataset`, which has the sequences.
import inspect
import math
import time
from functools import cache

from flowpose.errors import check
from flowpose.paper.cycles import continues_flow, finetuning_reads_flow
from flowpose.settings.parts import NONE
from flowpose.io.storage.manifest import has_other_source
from planning.cost import Extent, limit_finetuning_minutes, limit_flow_minutes
from planning.dataset import any_of
from planning.gpus import has_gpu
from planning.human36m import compare_with_test_set
from planning.memory import (
    SMALL_JOB_MB,
    assume_size,
    finetuning_job_mb,
    flow_job_mb,
    fusion_mb,
    has_compiled_raft,
    locate_size,
    read_size,
)
from planning.methods import INITIAL, Algorithm
from planning.networks import locate_weights
from planning.rule_digest import name_script
from planning.stage_settings import ESTIMATE_KEYS, format_settings, is_current, locate_settings

# The algorithms by name. Each algorithm's file of rules adds its own entry.
ALGORITHMS = {}

# --- Paths. Each path names the presets on which its file depends. ---

DATASET = CONFIG.folder
SEQUENCE = f"{DATASET}/{{sequence}}"
FRAMES = f"{SEQUENCE}/frames.h5"
TRUTH = f"{SEQUENCE}/truth.h5"
TRUE_FLOW = f"{SEQUENCE}/true_flow.h5"
INITIAL_POSE = f"{SEQUENCE}/estimators/{{estimator}}/pose_0.h5"
KEYPOINTS = f"{SEQUENCE}/estimators/{{estimator}}/keypoints.h5"
INITIAL_FLOW = f"{SEQUENCE}/flows/{{flow}}/flow_0.h5"
# The wildcard is the algorithm with all its presets, such as `filter.mediapipe.gaussian`.
SCORES = f"{SEQUENCE}/scores/{{method}}.h5"
# The folder for a method's page and exports. The wildcard `row` is `methods/<name>/`, or is empty
# for the method that the config key `show` selects.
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
# Jobs that read the user's files, or make the pose, run first. So bad files are found before a
# network runs, and users who only need the pose get it early.
INPUT_PRIORITY = 10
# A result is scored at once, so that `make status` can show it.
SCORE_PRIORITY = 5
# Nothing is known about a user's model or detector, so its memory is a guess.
USER_MODEL_MB = 3000
# Some formats hold the labels or the estimates of all sequences, which a reader must load at once.
READER_MB = 1000
# The wildcard constraint for the second and all later cycles.
LATER_CYCLES = r"[2-9]|[1-9]\d+"


class CyclePaths:
    """The paths of a result after 0, 1, ... cycles; the last pattern serves all later cycles."""

    def __init__(self, *paths):
        self.paths = paths

    def after(self, cycle):
        """Return the path after the given number of cycles, with its other wildcards unfilled."""
        return self.paths[min(cycle, len(self.paths) - 1)].replace("{cycle}", str(cycle))

    def current(self, w):
        """Return the path of the result in the job's own cycle, for use as an input function."""
        return self.after(int(w.cycle)).format(**w)

    def previous(self, w):
        """Return the path of the result in the cycle before the job's, as an input function."""
        return self.after(int(w.cycle) - 1).format(**w)


# --- Settings and code as inputs; see settings.smk ---

TRIGGER = Path(".snakemake/flowpose/triggers", CONFIG.dataset)
if not TRIGGER.exists():
    TRIGGER.parent.mkdir(parents=True, exist_ok=True)
    TRIGGER.touch()
# The keys of the settings files on which the targets of this run depend. The value is the date of
# an outdated file, which this run will rewrite, and otherwise None.
needed_settings = {}


def settings(key):
    """Return the path of a settings file, which reruns a rule if its settings change."""
    # `key` names the group of settings, such as "refinements/{refinement}".
    return locate_settings(DATASET, key)


def code(script):
    """Return the path of a file that changes when a rule's script or .smk file is edited."""
    # The modules that the script imports count, too. In paper.smk, `code("finetune")` stands for
    # workflow/scripts/paper/finetune.py.
    rule_file = Path(inspect.currentframe().f_back.f_code.co_filename)
    with exit_on_input_error():
        return settings(f"code/{name_script(rule_file, script)}")


@cache
def run_if(condition):
    """Return a dummy input that forces a job to run if the condition is true."""
    # The file is then newer than all results. Otherwise it is marked as ancient, and has no effect.
    if not condition:
        return ancient(str(TRIGGER))
    TRIGGER.write_text(str(time.time()))
    return str(TRIGGER)


def run_if_missing(*outputs):
    """Make a dummy input that forces a job to run if one of these outputs has been deleted."""

    # Snakemake would make a deleted file again only if a job that must run needs it. But the deleted
    # file may have been the only sign that later results are outdated.
    def trigger(w):
        # A cluster's node runs the job anyway, and must not touch the file that all jobs share.
        if workflow.remote_exec:
            return []
        return [] if all(Path(path.format(**w)).exists() for path in outputs) else run_if(True)

    return trigger


@cache
def settings_text(key):
    """Generate the JSON that the settings file `key` should contain with the current config."""
    with exit_on_input_error():
        return format_settings(dataset, key, USES_CONDA)


def new_settings(w):
    """Return the JSON that a job of the rule `write_settings` writes."""
    # A dry run of many new videos need not hash them.
    is_new_video = w.key.startswith("sequences/") and not Path(settings(w.key)).exists()
    return "" if is_new_video and workflow.dryrun else settings_text(w.key)


def run_if_settings_differ(w):
    """Return a dummy input that makes `write_settings` run if its file is missing or outdated."""
    needed_settings.setdefault(w.key)
    path = Path(settings(w.key))
    if not path.exists():
        return run_if(True)
    with exit_on_input_error():
        differs = not is_current(dataset, w.key, settings_text(w.key))
        if differs:
            needed_settings[w.key] = path.stat().st_mtime
        trigger = run_if(differs)
        is_stuck = differs and path.stat().st_mtime >= TRIGGER.stat().st_mtime
        problem = "the file is out of date, but its modification time is in the future"
        check(not is_stuck, path, problem, "check the clock of this machine")
    return trigger


# --- The files that the config names ---


def given(path):
    """Turn a path from the config into a rule's input; exit if a user's file is missing."""
    # The date of a user's file is ignored, because a settings file tracks the hash of its content.
    if not path or IS_MODULE or dataset.is_made(path):
        return path or []
    if not Path(path).exists():
        sys.exit(dataset.describe_missing(path))
    return ancient(path)


def missing_files(w):
    """List the missing input files that a user's own rule may create, as inputs of a target."""
    # If no rule can create such a file, Snakemake would silently keep the old results, unless the
    # target itself needs the file.
    return [path for path in dataset.list_missing() if IS_MODULE or dataset.may_have_own_rule(path)]


def all_given(paths):
    """Turn a dictionary of paths from the config into named inputs of a rule."""
    return {name: given(path) for name, path in paths.items()}


def run_if_source_differs(package):
    """Return a dummy input that repeats a download if its origin in the config has changed."""
    if package not in PACKAGES:
        sys.exit(f"downloads.{package}: not in this config (add --configfile config/h36m.yaml)")
    return run_if(has_other_source(Path(MANIFEST.format(package=package)), PACKAGES[package]))


def original_labels(w):
    """Return the original 3D joint positions of each Human3.6M subject, as named inputs."""
    if not (CONFIG.human36m and CONFIG.human36m.raw):
        sys.exit("human36m.raw: not set (name the folder with the D3_Positions of each subject)")
    return all_given(CONFIG.human36m.locate_raw())


def video(w):
    """Return the video of the job's sequence, as an input."""
    return given(dataset[w.sequence].video)


def estimates(w):
    """Locate the files with the 3D pose and the 2D keypoints of the job's estimator."""
    return dataset[w.sequence].locate_estimates(w.estimator)


def pose_model(w):
    """Look up the settings of the user's pose model that the job runs."""
    return dataset[w.sequence].models[w.model]


def pretrained(flow):
    """Return the pretrained weights of a flow preset as the input `weights`, if it is a network."""
    # A user's own network may have no weights file; the input is then empty.
    network = CONFIG.flows[flow]
    return {"weights": given(locate_weights(network))} if network.is_network else {}


def training_reads_flow(w):
    """Tell whether the job's finetuning reads the flow of the previous cycle."""
    return finetuning_reads_flow(CONFIG.flows[w.flow], CONFIG.finetunings[w.finetuning])


def is_continued(w):
    """Tell whether the job's finetuned network continues the flow of the previous cycle."""
    return continues_flow(CONFIG.flows[w.flow], CONFIG.finetunings[w.finetuning])


def lifter(refinement):
    """Return the user's own weights for the 2D-to-3D lifting network, if a refinement has any."""
    network = study.refinements[refinement].network
    return given(network) if isinstance(network, str) else []


# --- Environments and resources ---


@cache
def rank_sequences():
    """Give the first sequence the priority 0, the second -1, and so on."""
    return {name: -rank for rank, name in enumerate(dataset.sequences)}


def by_sequence(w):
    """Return the priority with which the sequences are finished one after another."""
    # So results show early, and a sequence's encoded frames are still in the cache.
    return rank_sequences().get(w.sequence, 0)


def environment_of_flow(flow):
    """Return the conda environment in which the named flow preset runs."""
    return f"../../envs/{CONFIG.flows[flow].kind.environment}.yaml"


def environment_of_pose_model(w):
    """Return the conda environment of a user's pose model: its own, or else that with PyTorch."""
    file = pose_model(w).conda
    return str(Path(file).resolve()) if file else TORCH_ENVIRONMENT


def gpus_if(can_use_gpu):
    """Count the GPUs that a job requests: 1 if it can use one and the run has one, or else 0."""
    # With `device: auto`, the machine that plans the run decides.
    return int(can_use_gpu and has_gpu(CONFIG.device, uses_conda=USES_CONDA))


def has_own_detector(w):
    """Tell whether the job's sequence uses a person detector other than MediaPipe's."""
    return dataset[w.sequence].settings.detector != "mediapipe"


def minutes(limit):
    """Make a job's time limit on a cluster, in minutes, which grows with each new attempt."""
    # The limits are not in the profile, which would lose them if a module renames the rules.
    return lambda w, attempt: attempt * limit


def minutes_of_flow(w, input, threads, attempt):
    """Choose the time limit of a job that computes optical flow, from its frames."""
    flow, on_crops = w.get("crop_flow") or w.flow, bool(w.get("crop_flow"))
    extent = Extent(assume_size(input.frames).n_frames - 1, math.prod(shape_of_images(w, input)))
    options = {"threads": threads, "gpu": bool(gpus_of_flow(flow)), "on_crops": on_crops}
    return attempt * limit_flow_minutes(extent, CONFIG.flows[flow], **options)


def minutes_of_finetuning(w, input, threads, attempt):
    """Choose the time limit of a finetuning, from its frames and its steps."""
    size = assume_size(input.frames)
    extent = Extent(size.n_frames - 1, math.prod(size.shape))
    parts = CONFIG.flows[w.flow], CONFIG.finetunings[w.finetuning]
    options = {"threads": threads, "gpu": bool(gpus_of_flow(w.flow))}
    return attempt * limit_finetuning_minutes(extent, *parts, **options)


def gpus_of_flow(flow):
    """Count the GPUs that a job requests to run the named flow preset: 0 or 1."""
    return gpus_if(CONFIG.flows[flow].is_network)


def shape_of_images(w, input):
    """Return the height and width in px of the frames, or of the zoomed crops if larger."""
    crop_area_px = w.get("crop_flow") and CONFIG.flows[w.crop_flow].crop_area_px
    side = math.isqrt(crop_area_px or 0)
    return max(assume_size(input.frames).shape, (side, side), key=math.prod)


def memory_of_flow(w, input, threads, attempt):
    """Estimate the memory in MB for a job that computes optical flow, from the image size."""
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
    """Estimate the memory in MB for the guided method's flow on the crops, with its fusion."""
    fusion = attempt * fusion_mb(shape_of_images(w, input), threads)
    return memory_of_flow(w, input, threads, attempt) + fusion


def memory_of_finetuning(w, input, attempt):
    """Estimate the memory in MB for a job that finetunes a flow network, from the image size."""
    parts = CONFIG.flows[w.flow], CONFIG.finetunings[w.finetuning]
    return attempt * finetuning_job_mb(
        assume_size(input.frames).shape, *parts, gpu=bool(gpus_of_flow(w.flow))
    )


def memory_of_refinement(process_mb):
    """Make the memory function of a pose refinement: `process_mb` plus its part of the flow, MB."""

    def memory(w, input, attempt):
        if not input.flow:
            return attempt * process_mb
        # A coarse step shrinks the file, but not the flow around the joints that the job keeps.
        size = read_size(FRAMES.format(**w))
        flow_mb = max(Path(input.flow).stat().st_size // 2**20, size.n_frames if size else 0)
        return attempt * (process_mb + flow_mb // 2)

    return memory


def threads_of_video(w=None):
    """Divide the cores among the sequences, with 1 to 4 threads for each job."""
    # Processing several videos at a time uses the cores better than more threads per video.
    try:
        return min(4, max(1, workflow.cores // max(1, len(dataset.sequences))))
    except WorkflowError:
        # `--report` needs no --cores.
        return 1


def threads_of_flow(flow):
    """Choose the number of threads for a job that runs the named flow preset."""
    # A GPU needs threads that load its frames. An exact inference needs too much memory to run
    # beside other jobs, so it might as well use more cores.
    is_exact = CONFIG.flows[flow].inference == "exact"
    return 4 if gpus_of_flow(flow) or is_exact else threads_of_video()


# --- The results of methods ---


def list_targets():
    """List the files that a run makes if no target is named, from the config's `exports`."""
    if CONFIG.extract is not None:
        return list(rules.extract.output)
    targets = dataset.list_exports()
    if "table.csv" not in CONFIG.exports:
        return targets
    if any(method.has("flow") for method in study.list_main() + study.list_own()):
        targets.append(f"{DATASET}/figure.png")
    if list_finetuned():
        targets.append(f"{DATASET}/cycles.png")
    return [f"{CONFIG.results}/table.csv", *targets]


def scored_results(w):
    """Return the inputs for scoring a method: its final pose and flow, and the references."""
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
    """Return the initial pose and keypoints from which the scores' person mask is drawn."""
    # All methods of a sequence share the mask, so that their scores can be compared.
    names = {"sequence": w.sequence, "estimator": dataset.choose_mask_estimator(w.sequence)}
    return {
        "mask": settings(f"sequences/{w.sequence}/mask"),
        "mask_pose": INITIAL_POSE.format(**names),
        "mask_keypoints": KEYPOINTS.format(**names),
    }


def true_flow_for(method, sequence):
    """Return the ground-truth flow as an input, if it exists and the method has a flow."""
    if not (method.has("flow") and dataset[sequence].true_flow):
        return {}
    return {"true_flow": TRUE_FLOW.format(sequence=sequence)}


def scores_of(sequence):
    """List the score files of all methods for one sequence, and of its ground-truth flow."""
    methods = list(dict.fromkeys(method.id for method in study.methods))
    methods += ["truth"] if dataset[sequence].true_flow else []
    return [SCORES.format(sequence=sequence, method=method) for method in methods]


def all_scores(w):
    """List the score files of all sequences; exit if there are no sequences."""
    with exit_on_input_error():
        dataset.check_human36m()
        check(dataset.sequences, CONFIG.dataset, "no sequences", "are all excluded or missing?")
    return [path for sequence in dataset.sequences for path in scores_of(sequence)]


def logs_with_warnings(w):
    """List the logs of the finetunings, and of the jobs that check a user's files against a video."""
    # The tables repeat the warnings in these logs. The names must match the rules' `log`.
    jobs = ["extract_frames", "assemble_truth"]
    jobs += [f"assemble_estimates.{name}" for name in dataset.estimators]
    jobs += [f"import_flow.{name}" for name, flow in dataset.flows.items() if flow.folder]
    for row in study.methods:
        if row.algorithm == "paper" and row.has("finetuning"):
            first = "finetune.{estimator}.{flow}.{finetuning}".format(**row.parts)
            later = range(2, row.parts["cycles"] + 1)
            jobs += [first, *(f"{first}.{row.parts['refinement']}.{cycle}" for cycle in later)]
    return [
        f"{item.folder}/logs/{job}.log"
        for item in dataset.sequences.values()
        for job in jobs + ["assemble_true_flow"] * bool(item.true_flow)
    ]


def has_other_content(path, original):
    """Tell whether a copy differs from its original, or either of the two files is missing."""
    path, original = Path(path), Path(original)
    return not (path.exists() and original.exists()) or path.read_bytes() != original.read_bytes()


def exported(w):
    """Look up the method that an export or a page shows, from its folder in the wildcard `row`."""
    if w.row not in study.by_folder:
        folders = " ".join(folder for folder in study.by_folder if folder)
        sys.exit(f"{w.row}: no such method (the folders are {folders})")
    return study.by_folder[w.row]


def exported_poses(w):
    """Return the inputs of an export: the keypoints, and the pose before and after the method."""
    return {
        "before": INITIAL_POSE.format(sequence=w.sequence, **exported(w).parts),
        "keypoints": KEYPOINTS.format(sequence=w.sequence, **exported(w).parts),
        "after": study.locate(exported(w), "pose", w.sequence),
    }


def exported_flow(w):
    """Return the final flow of the exported method; exit if the method has no flow."""
    if not exported(w).has("flow"):
        sys.exit(f"{exported(w).name}: this method has no flow to export (set show to another row)")
    return study.locate(exported(w), "flow", w.sequence)


def exported_estimator(w):
    """Return the settings file of the exported method's estimator, which has the frame rate."""
    return settings(f"sequences/{w.sequence}/estimators/{exported(w).parts['estimator']}")


def flows_of_page(w):
    """Return the initial and the final flow of the method on a page, if the method has a flow."""
    if not exported(w).has("flow"):
        return {}
    initial = study.get_initial_estimate(exported(w))
    return {"initial_flow": study.locate(initial, "flow", w.sequence), "flow": exported_flow(w)}


def evaluation(w):
    """Return the ground truth, and the scores before and after the method that a page shows."""
    rows = study.get_initial_estimate(exported(w)), exported(w)
    return {
        "truth": TRUTH.format(**w),
        "scores": [SCORES.format(**w, method=row.id) for row in rows],
    }


def example_methods():
    """Choose the rows for figure.png: an initial estimate, and up to three methods with a flow."""
    # Each algorithm is represented by its last main method. The user's own variants follow.
    main = [method for method in study.list_main() if method.has("flow")]
    own = [method for method in study.list_own() if method.has("flow")]
    if not main + own:
        sys.exit(f"{DATASET}/figure.png: no method has a flow (table.md shows their errors)")
    last = {method.algorithm: method for method in main if method.algorithm != INITIAL}
    return [study.get_initial_estimate((own + main)[-1]), *[*last.values(), *own][-3:]]


def list_finetuned():
    """List the rows of the paper's method that finetune a network, and are not controls."""
    rows = study.list_own() + study.list_main()
    return [row for row in rows if row.algorithm == "paper" and row.has("finetuning")]


def finetuned_example():
    """Choose the rows for cycles.png: an initial estimate, and the last method that finetunes."""
    if not (finetuned := list_finetuned()):
        sys.exit(
            f"{DATASET}/cycles.png: no method has a finetuning (add one with algorithm: paper)"
        )
    return [study.get_initial_estimate(finetuned[-1]), finetuned[-1]]


def example_results(methods):
    """Return the inputs of a figure of some methods: their results on the first sequence."""
    sequence = next(iter(dataset.sequences))
    return {
        "frames": FRAMES.format(sequence=sequence),
        "truth": TRUTH.format(sequence=sequence),
        "example_poses": [study.locate(method, "pose", sequence) for method in methods],
        "example_flows": [study.locate(method, "flow", sequence) for method in methods],
    }


def losses_and_true_flow(w):
    """The further files of the first sequence that figure.png shows."""
    sequence, methods = next(iter(dataset.sequences)), example_methods()
    # The panel has room for the finetunings of one method.
    losses = next(filter(None, (study.locate(item, "losses", sequence) for item in methods)), [])
    return {"losses": losses, **true_flow_for(methods[0], sequence)}


# --- The check ---


def checked_tables(w):
    """List the error tables that the rule `check` shows, one per estimator of Human3.6M."""
    with exit_on_input_error():
        dataset.check_human36m()
    estimators = dataset.estimators if CONFIG.human36m else []
    return expand(f"{DATASET}/check.{{estimator}}.csv", estimator=estimators)


def checked_files(w):
    """List the videos, estimates and labels of all sequences, as inputs of `check_data`."""
    paths = []
    for item in dataset.sequences.values():
        files = item.locate_estimates(w.estimator).files | item.truth.files
        paths += [item.video, *files.values()]
    return list(map(given, dict.fromkeys(paths)))


def checked_sequences(w):
    """Collect the files and settings of each sequence, as parameters of `check_data`."""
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
    """Say how this run differs from METRO's test set; None if the poses are not METRO's."""
    if (CONFIG.estimators[w.estimator].pose or {}).get("format") != "metro":
        return None
    return compare_with_test_set(config["human36m"], CONFIG.frames, len(dataset.sequences))
