# Paths and settings, and the functions that give the rules their inputs and parameters.
import importlib.util
import json
import re
import shutil
import time
from contextlib import contextmanager

from snakemake.exceptions import WorkflowError

from flowpose.download.manifest import FOLDER_MANIFEST
from flowpose.errors import InputError
from planning import snakemake_records
from planning.ablation import variants
from planning.code_digest import code_digest
from planning.configuration import DOWNLOADS, FAST, key_of
from planning.formats import FORMATS
from planning.given_files import check_same_video, digest, nearby, was_read
from planning.human36m import check_videos, human36m_sequences, raw_files
from planning.memory import flow_job_mb
from planning.named_videos import sequence_name


@contextmanager
def errors_for_users():
    """End the run with the message of an InputError, without a traceback."""
    try:
        yield
    except InputError as error:
        # In an input function, Snakemake would ignore an exception if there are results already.
        sys.exit(str(error))


# The demo's files are part of the workflow, wherever that runs.
if not Path("resources/demo").exists():
    config = json.loads(
        json.dumps(config).replace('"resources/demo/', f'"{HOME}/resources/demo/')
    )

with errors_for_users():
    CONFIGS, ROWS = variants(config)
# Scripts see the complete config, too.
config = CONFIGS[""]

FOLDER, DATASET = config["results"], config["dataset"]
TABLES = f"{FOLDER}/{DATASET}"
RESULTS = f"{TABLES}/{{sequence}}"
LOGS = f"{RESULTS}/logs"
LABELS = f"{TABLES}/labels"
ENVIRONMENT = "../../envs/flowpose.yaml"
# In the download `mediapipe`, which every config has.
DETECTOR = (
    f"{DOWNLOADS}/mediapipe/mediapipe/modules/pose_detection/pose_detection.tflite"
)
STARTED = time.time()
# Files that do not depend on the pose or the adaptation of the flow.
INPUTS = ["frames.h5", "truth.h5", "true_flow.h5", "keypoints.h5", "pose_0.h5"]
# The settings of the first flow.
OF_FIRST_FLOW = ("model", "weights", "updates", "precision")

# Sequences, and those that are left out, with the reason.
SEQUENCES, LEFT_OUT = config["sequences"], {}
if config["human36m"]:
    with errors_for_users():
        SEQUENCES, LEFT_OUT = human36m_sequences(config["human36m"], labels=LABELS)
# Settings of a sequence override those of the config. Its `pose` and `keypoints` become keys beside `truth`.
SEQUENCES = {
    name: {
        key: config[key] for key in ("fps", "crop", "frames", "focal_length", "height")
    }
    | item
    | item["estimates"]
    for name, item in SEQUENCES.items()
}

if (
    any(its["flow"]["model"] != FAST for its in CONFIGS.values())
    and importlib.util.find_spec("torch") is None
    and not workflow.deployment_settings.deployment_method
):
    sys.exit(
        "flow.model: RAFT needs PyTorch (type make .venv/workflow, or set flow.model to dis)"
    )


def paths_of(item, *parts):
    """The paths that the config names for parts of a sequence."""
    for part in parts:
        if said := item.get(part):
            for key, kind in FORMATS[part][said["format"]].keys.items():
                if key in said and kind in ("path", "folder"):
                    path = said[key]
                    if kind == "folder" and Path(path).is_relative_to(DOWNLOADS):
                        # Snakemake downloads files, not folders: the manifest represents the folder.
                        path = f"{path}/{FOLDER_MANIFEST}"
                    yield path


def is_made(path):
    """Whether the workflow makes or downloads a file that the config names."""
    for folder, names in ((TABLES, SEQUENCES), (DOWNLOADS, config["downloads"])):
        if Path(path).is_relative_to(folder):
            # A user's own files may be beside these.
            name = "".join(Path(path).relative_to(folder).parts[:1])
            return name in names or Path(path).is_relative_to(LABELS)
    return False


def is_missing(path, results):
    """Whether a file of the config does not exist, and is needed: it may be deleted after its use."""
    return not (is_made(path) or Path(path).exists() or was_read(path, results))


if config["allow_missing"]:
    for name, item in list(SEQUENCES.items()):
        paths = [item["video"], *paths_of(item, *FORMATS)]
        if missing := [path for path in paths if is_missing(path, f"{TABLES}/{name}")]:
            LEFT_OUT[name] = f"{missing[0]}: no such file or folder"
            del SEQUENCES[name]


def any_of(names):
    """A regular expression that matches these names, and nothing if there are none."""
    return "|".join(map(re.escape, names)) or "(?!)"


def of_variants(condition):
    """A regular expression for the sequences of the config, and of its variants, that meet a condition."""
    # In an ablation, each variant has a folder of sequences. A list of all sequences would slow down planning.
    folders = [
        f"{re.escape(name)}/" if name else ""
        for name, config in CONFIGS.items()
        if condition(config)
    ]
    return f"(?:{'|'.join(folders)})[^/]+" if folders else "(?!)"


wildcard_constraints:
    sequence=of_variants(lambda config: True),
    cycle=r"[1-9]\d*",
    window=r"\.\d+_of_\d+",
    package=any_of(config["downloads"]),


def sequence(wildcards):
    """The part of the config for a sequence."""
    name = wildcards.sequence.rpartition("/")[2]
    if name not in SEQUENCES:
        raise WorkflowError(f"The config has no sequence {name!r}.")
    return SEQUENCES[name]


def settings(wildcards):
    """The config of a sequence; in an ablation, the config of its variant."""
    return CONFIGS[wildcards.sequence.rpartition("/")[0]]


def given(path, results):
    """A path of the config as an input; ends the run if the file is missing."""
    # If this workflow is a module, other rules may make the file.
    if not IS_MODULE and is_missing(path, results):
        where = f"{key_of(path, config)}: {path}"
        sys.exit(f"{where}: no such file or folder ({nearby(path)})")
    # Snakemake compares folders only by date; `content_of` notices changes.
    return ancient(path) if Path(path).is_dir() else path


def files_of(*parts):
    """An input function: the files and folders that the config names for parts of a sequence."""

    def files(wildcards):
        results = RESULTS.format(**wildcards)
        return [
            given(path, results)
            for path in dict.fromkeys(paths_of(sequence(wildcards), *parts))
        ]

    return files


def video_of(wildcards):
    """An input function: the video of a sequence, or its folder of images."""
    video, results = sequence(wildcards)["video"], RESULTS.format(**wildcards)
    # Snakemake calls this whenever it plans a sequence, so earlier results are checked here.
    if Path(results).name == sequence_name(video):
        # Two videos with the same file name would share a folder of results.
        with errors_for_users():
            check_same_video(video, results)
    pose = f"{results}/pose_0.h5"
    if Path(pose).exists() and not snakemake_records.has_record(pose):
        # Results may have been copied without Snakemake's records.
        snakemake_records.restore(FOLDER)
    return given(video, results)


def named_downloads(wildcards):
    """An input function: the downloaded files that the config uses."""
    named = [
        config["flow"]["weights"]
        for config in CONFIGS.values()
        if config["flow"]["model"] != FAST
    ]
    for item in SEQUENCES.values():
        named += [item["video"], *paths_of(item, *FORMATS)]
    if any(Path(path).name == "people.h5" for path in named):
        named += [DETECTOR, config["mediapipe_model"]]
    downloads = (path for path in named if Path(path).is_relative_to(DOWNLOADS))
    return list(dict.fromkeys(downloads))


def human36m_videos(wildcards):
    """An input function without files: ends the run if videos of Human3.6M are missing."""
    if config["human36m"] and not config["allow_missing"]:
        with errors_for_users():
            check_videos(config["human36m"])
    return []


def mediapipe_model(wildcards):
    """An input function: MediaPipe's network for landmarks."""
    return given(config["mediapipe_model"], RESULTS.format(**wildcards))


def onnx_model(wildcards):
    """An input function: the stronger network for the joints, if the config has one."""
    file = config["onnx_model"]
    return [given(file, RESULTS.format(**wildcards))] if file else []


def weights_of(wildcards):
    """An input function: the weights of RAFT before any finetuning."""
    return given(settings(wildcards)["flow"]["weights"], RESULTS.format(**wildcards))


def module_of(step):
    """A parameter function: the module that does a step of the method, as the mode wants it."""
    return lambda wildcards: (
        f"flowpose.{'reference' if is_reference(wildcards) else 'method'}.{step}"
    )


def code_of_step(script, step):
    """A parameter function: the digest of a script and of the module that does its step."""
    return lambda wildcards: code_digest(script, module_of(step)(wildcards))


def is_reference(wildcards):
    """Whether a sequence is computed as by the authors' code."""
    return settings(wildcards)["mode"] == "reference"


def refinement(wildcards):
    """A parameter function: the settings of the pose's refinement."""
    if is_reference(wildcards):
        return settings(wildcards)["reference"]
    return settings(wildcards)["pose"] | {"height": sequence(wildcards)["height"]}


def network_of(wildcards):
    """An input function: the weights of the network for the depth, if the config has its own."""
    file = refinement(wildcards).get("network")
    return [given(file, RESULTS.format(**wildcards))] if isinstance(file, str) else []


def adaptation(wildcards):
    """How RAFT is adapted for a sequence, or `reference`."""
    if is_reference(wildcards):
        return "reference"
    return settings(wildcards)["flow"]["adaptation"]


def content_of(*inputs):
    """A parameter function: a digest of input files, as their dates do not show every change."""
    # If this workflow is a module, other rules may make the files later.
    return lambda wildcards: digest(
        path
        for files in inputs
        for path in flatten([files(wildcards)])
        if not IS_MODULE and not is_made(path)
    )


def reader_of(part):
    """A parameter function: the module that reads a part of a sequence, and its arguments."""

    def reader(wildcards):
        arguments = dict(sorted(sequence(wildcards)[part].items()))
        found = FORMATS[part][arguments.pop("format")]
        return {"module": found.module, "function": found.function, **arguments}

    return reader


def code_of(script, *parts):
    """A parameter function: the digest of a script and of the readers that a sequence needs."""
    return lambda wildcards: code_digest(
        script, *(reader_of(part)(wildcards)["module"] for part in parts)
    )


def is_found(wildcards):
    """Whether MediaPipe finds the person. Estimates of other tools have frames of their own."""
    parts = [sequence(wildcards)[part] for part in ("pose", "keypoints")]
    return all(part["format"] in ("people", "none") for part in parts)


def parts_for_frames(wildcards):
    """The parts of a sequence that show which frames are used, and where the person is."""
    its = sequence(wildcards)
    if is_found(wildcards):
        return ["keypoints"]
    if its["crop"] != "person":
        return []
    # Another tool's keypoints may show several people. Then the person is the one of MediaPipe's pose.
    return ["keypoints", "pose"] if its["pose"]["format"] == "people" else ["keypoints"]


def files_for_frames(wildcards):
    """An input function: the files of these parts."""
    return files_of(*parts_for_frames(wildcards))(wildcards)


def images_for_frames(wildcards):
    """An input function: the images that the search for people has kept, if they are large enough."""
    its, results = sequence(wildcards), RESULTS.format(**wildcards)
    searched = f"{results}/people.h5" in paths_of(its, "pose", "keypoints")
    small = its["crop"] == "person" and 0 < (its["frames"]["max_side"] or 0) <= 320
    return [f"{results}/images.h5"] if searched and small else []


def readers_for_frames(wildcards):
    """A parameter function: the readers of these parts."""
    return {part: reader_of(part)(wildcards) for part in parts_for_frames(wildcards)}


def kept(kind, path):
    """An output; temporary for a window, or if `keep` in the config is false for its kind."""
    return path if config["keep"][kind] and "{window}" not in str(path) else temp(path)


def pose_of(config, cycle):
    """The file of a cycle's pose. In mode reference, the last cycle keeps the previous pose."""
    return f"pose_{min(cycle, config['cycles'] - (config['mode'] == 'reference'))}.h5"


def flow_of(config, cycle):
    """The file of a cycle's flow. Without adaptation, it is always the first."""
    return f"flow_{0 if config['flow']['adaptation'] == 'none' else cycle}.h5"


def flow_scores_of(config, cycle):
    """The scores of a cycle's flow."""
    return f"flow_scores_{cycle}.h5"


def path_of(wildcards, name):
    """The path of a sequence's file. Variants of an ablation use the config's own where it is identical."""
    its = settings(wildcards)
    same_flow = all(its["flow"][key] == config["flow"][key] for key in OF_FIRST_FLOW)
    identical = its["mode"] == config["mode"] and (
        name in INPUTS or (name == "flow_0.h5" and same_flow)
    )
    own = wildcards.sequence.rpartition("/")[2]
    return f"{TABLES}/{own if identical else wildcards.sequence}/{name}"


def result(name):
    """An input function: a file of the sequence."""
    return lambda wildcards: path_of(wildcards, name)


def in_cycle(file_of, before=lambda config: 0):
    """An input function: the pose or flow of cycle `{cycle}`, or of `before(config)` cycles earlier."""

    def file(wildcards):
        config = settings(wildcards)
        name = file_of(config, int(wildcards.cycle) - before(config))
        return path_of(wildcards, name)

    return file


def in_cycles(file_of):
    """An input function: the poses or flows of a sequence in all cycles."""

    def files(wildcards):
        config = settings(wildcards)
        names = (file_of(config, k) for k in range(config["cycles"] + 1))
        return [path_of(wildcards, name) for name in dict.fromkeys(names)]

    return files


def last(file_of):
    """An input function: the refined pose (`last(pose_of)`) or the adapted flow (`last(flow_of)`)."""
    return lambda wildcards: in_cycles(file_of)(wildcards)[-1]


def first_and_last(file_of):
    """An input function: the pose or flow of a sequence before and after the method."""

    def files(wildcards):
        first, *later = in_cycles(file_of)(wildcards)
        return [first, *later[-1:]]

    return files


def true_flow_of(wildcards):
    """An input function: the true flow of a sequence, if it is known."""
    known = "true_flow" in sequence(wildcards)
    # A list in both cases: scripts take its first item, or none.
    return [path_of(wildcards, "true_flow.h5")] if known else []


def has_height(wildcards):
    """A parameter function: whether the pose is scaled to the person's height."""
    return refinement(wildcards).get("height") is not None


def of_earlier_videos(*names):
    """These files of each video that an earlier run with `video` or `videos` has finished.

    They are parameters and not inputs, because this config does not say how to make them.
    """
    folders = Path(TABLES).glob("*") if config["video"] or config["videos"] else []
    return {
        folder.name: [str(folder / name) for name in names]
        for folder in sorted(folders)
        if folder.name not in SEQUENCES
        and all((folder / name).is_file() for name in names)
    }


def end_of_run():
    """Where the results are. For a single video, also the first lines of its motion.md."""
    lines = [f"Results: {TABLES} (what is what: docs/results.md)"]
    # Snakemake's graph of jobs is internal. Files that are not in it may be out of date.
    made = {str(path) for job in workflow.dag.jobs for path in job.output}
    folder = f"{TABLES}/{next(iter(SEQUENCES))}" if len(SEQUENCES) == 1 else TABLES
    if f"{folder}/motion.md" in made:
        text = Path(folder, "motion.md").read_text(encoding="utf-8")
        lines.insert(0, text.split("\n\n")[1] + "\n")
    if f"{folder}/page.html" in made:
        lines.append(
            f"Open in a browser: {Path(folder, 'page.html').resolve().as_uri()}"
        )
    return "\n".join(["", *lines])


def end_of_failed_run():
    """Why jobs failed, and where the table of the complete sequences is."""
    # These libraries take half a second to load, and every job reads this file.
    from flowpose.evaluation.sequence_scores import ScoreFiles
    from planning.failed_run import explain

    files = rules.table.input
    scores = ScoreFiles.of_sequences(list(SEQUENCES), files.poses, files.flows)
    # Snakemake's graph of jobs is internal. Only it knows which results are out of date.
    unfinished = list(workflow.dag.needrun_jobs())
    return explain(unfinished, STARTED, DATASET, TABLES, scores)
