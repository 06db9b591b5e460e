"""What each job of the whole data set reads and writes. A function has the name of its rule."""

import sys
from pathlib import Path

from flowpose.pipeline import name_method
from planning.code_digest import digest_code
from planning.dataset import Dataset
from planning.given_files import digest_file, exit_on_input_error
from planning.human36m import compare_with_test_set, locate_raw_positions
from planning.job import Job, JobTable
from planning.sequence import ASSEMBLY_KEYS
from planning.sequence_jobs import plan_compilation

DATASET_JOBS = JobTable()
makes = DATASET_JOBS.makes

_FORMATS = (".csv", ".md", ".tex")


@makes(r"labels/data_(?:3d_h36m|2d_h36m_gt)\.npz")
def make_labels(dataset: Dataset) -> Job | None:
    """It reads the 3D positions of each subject."""
    human36m = dataset.config["human36m"]
    if not (human36m and human36m["raw"]):
        return None
    outputs = [f"{dataset.labels}/data_3d_h36m.npz", f"{dataset.labels}/data_2d_h36m_gt.npz"]
    inputs = {subject: locate_raw_positions(path) for subject, path in human36m["raw"].items()}
    settings = {"human36m": {"joints_2d": human36m["joints_2d"]}}
    return Job("make_labels", outputs, inputs, settings, {"subjects": list(inputs)})


@makes(r"check\.(?:csv|md)")
def check_data(dataset: Dataset) -> Job:
    """It reads all videos. The other files of sequence n are `pose<n>_file` and so on."""
    config, kinds = dataset.config, ("pose", "keypoints", "truth")
    if not config["human36m"]:
        sys.exit(
            "check: this target is for Human3.6M (add --configfile config/h36m.yaml; to score "
            "other estimates, request results/table.csv with --config cycles=0)"
        )
    _require_human36m(dataset)
    sequences = [dataset.sequence(name) for name in dataset.sequences]
    inputs, sources, readers = {"videos": [item.video() for item in sequences]}, {}, set()
    for n, sequence in enumerate(sequences):
        files = sequence.source_files(*kinds).items()
        inputs |= {role.replace("_", f"{n}_", 1): path for role, path in files}
        sources |= {f"{kind}{n}": source for kind, source in sequence.sources(*kinds).items()}
        readers |= {item.module for item in sequence.formats(*kinds)}
    is_metro = (config["estimates"]["pose"] or {}).get("format") == "metro"
    frames = dataset.variants[""].frames
    difference = compare_with_test_set(config["human36m"], frames, len(sequences))
    options = {
        "sequences": [
            [item.name, item.select(*ASSEMBLY_KEYS), item.entry["calibrated_size"]]
            for item in sequences
        ],
        "sources": sources,
        "missing": dataset.missing,
        "difference": difference if is_metro else None,
    }
    outputs = [f"{dataset.folder}/check.csv", f"{dataset.folder}/check.md"]
    code = digest_code("check_data.py", *sorted(readers))
    return Job("check_data", outputs, inputs, options=options, code=code)


@makes(r"(weights_0\.\w+\.int8\.h5)")
def compile_raft(dataset: Dataset, name: str) -> Job | None:
    """For the `flow.weights` of the config, or of a variant."""
    output = f"{dataset.folder}/{name}"
    for variant in dataset.variants:
        sequence = dataset.sequence(f"{variant}/{next(iter(dataset.sequences))}")
        if sequence.settings.flow.weights_file and sequence.file("weights_0.int8") == output:
            return plan_compilation(sequence, "weights_0")
    return None


@makes(r"(?:table|summary|by_action)\.(?:csv|md|tex)")
def make_tables(dataset: Dataset) -> Job:
    """It reads the scores of all methods, sequences and cycles."""
    stems = ["summary", "by_action"] if dataset.config["human36m"] else ["summary"]
    names = ["table.csv", "table.md", *(stem + suffix for stem in stems for suffix in _FORMATS)]
    outputs = [f"{dataset.folder}/{name}" for name in names]
    inputs = _list_check(dataset) | _list_scores(dataset)
    inputs["controls"] = [
        dataset.sequence(f"{variant}/{name}").pose_scores
        for variant in dataset.controls.values()
        for name in dataset.sequences
    ]
    return Job("make_tables", outputs, inputs, options={"contents": dataset.describe_tables()})


@makes(r"ablation\.(?:csv|md|tex)")
def ablation(dataset: Dataset) -> Job | None:
    """It reads the scores of all sequences of a row, then those of the next one."""
    if not dataset.config["ablation"]:
        return None
    inputs, rows = _list_check(dataset) | {"poses": [], "flows": []}, []
    for row in dataset.ablation_rows:
        for name in dataset.sequences:
            sequence = dataset.sequence(f"{row.variant}/{name}")
            inputs["poses"].append(sequence.pose_scores)
            if row.has_flow:
                inputs["flows"] += [sequence.flow_scores[0], sequence.flow_scores[row.cycle]]
        fields = {name: value for name, value in vars(row).items() if name != "variant"}
        rows.append(fields | {"method": name_method(dataset.variants[row.variant])})
    outputs = [f"{dataset.folder}/ablation{suffix}" for suffix in _FORMATS]
    options = {"contents": dataset.describe_tables(), "rows": rows}
    return Job("ablation", outputs, inputs, options=options)


@makes(r"figure\.(?:png|pdf)")
def draw_methods(dataset: Dataset) -> Job | None:
    """The example is the first sequence: before the paper's method, and after each method."""
    if len(dataset.methods) < 2 or not dataset.sequences:
        return None
    first = next(iter(dataset.sequences))
    paper, ours = (dataset.sequence(f"{name}/{first}") for name in dataset.methods)
    inputs = _list_scores(dataset) | {
        "frames": paper.file("frames"),
        "truth": paper.file("truth"),
        "example_poses": [paper.poses[0], paper.poses[-1], ours.poses[-1]],
        "example_flows": [paper.flows[0], paper.flows[-1], ours.flows[-1]],
        "losses": paper.loss_files(),
    }
    outputs = [f"{dataset.folder}/figure.png", f"{dataset.folder}/figure.pdf"]
    return Job("draw_methods", outputs, inputs, options={"contents": dataset.describe_tables()})


@makes(r"\.\./(?:table|all_runs)\.(?:csv|md)")
def all_runs(dataset: Dataset) -> Job:
    """The tables of other data sets are no inputs, as this config could not make them again."""
    results, name = Path(dataset.config["results"]), dataset.config["dataset"]
    names = ("table.csv", "table.md", "all_runs.csv", "all_runs.md")
    inputs = {"tables": [f"{dataset.folder}/table.csv", f"{dataset.folder}/table.md"]}
    others = [path for path in sorted(results.glob("*/table.csv")) if path.parent.name != name]
    job = Job("all_runs", [str(results / name) for name in names], inputs, {"dataset": name})
    job.options = {"other_tables": {path.parent.name: digest_file(path) for path in others}}
    job.paths = {"others": list(map(str, others))}
    return job


def _list_scores(dataset: Dataset) -> dict[str, list[str]]:
    """List the scores of each sequence of the first method, then those of the second."""
    names = (f"{variant}/{name}" for variant in dataset.methods for name in dataset.sequences)
    sequences = list(map(dataset.sequence, names))
    return {
        "poses": [sequence.pose_scores for sequence in sequences],
        "flows": [path for sequence in sequences for path in sequence.flow_scores],
    }


def _list_check(dataset: Dataset) -> dict[str, str]:
    """List the check of Human3.6M as an input, unless it would have to wait for MediaPipe."""
    if not dataset.config["human36m"]:
        return {}
    _require_human36m(dataset)
    is_tracked = dataset.variants[""].estimates.run_tracker
    return {} if is_tracked else {"check": f"{dataset.folder}/check.csv"}


def _require_human36m(dataset: Dataset) -> None:
    """End the run if files of Human3.6M are missing, and name all of them."""
    if not dataset.config["allow_missing"]:
        with exit_on_input_error():
            dataset.check_human36m()
