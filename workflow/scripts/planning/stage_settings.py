"""Generation of the small JSON files that make Snakemake rerun a job when its settings change.

These "settings files" are in `results/<dataset>/.settings/`. Each holds the settings of one part of
the workflow, and hashes of the code and of the user's files on which that part depends. Rules take
these files as inputs. A file is rewritten only if its content has changed, so only the affected
jobs run again.

Each file is identified by a key, such as "flows/raft", "sequences/cam01/frames" or
"code/paper/finetune".
"""

import json
from collections import defaultdict
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from flowpose.errors import InputError
from flowpose.formats import ANY_ESTIMATES
from flowpose.io.storage.hashes import digest_value
from flowpose.paper.cycles import changes_network
from flowpose.settings import DETECTOR, DOWNLOADS, LANDMARKS, Model, PaperSettings, VideoSettings
from flowpose.settings.fields import is_function
from flowpose.settings.functions import FunctionSettings
from flowpose.settings.video import unpack_detector
from planning.code_digest import digest_modules, digest_rule
from planning.comparison import Comparison
from planning.dataset import Dataset
from planning.given_files import digest_file, digest_user_code
from planning.methods import INITIAL, Method
from planning.named_videos import check_same_video
from planning.networks import digest_library_code, locate_weights
from planning.other_defaults import check_same_defaults
from planning.rows import describe_cycles, list_linked
from planning.sequence import SourceFiles, VideoSequence

# The video's settings on which the initial pose depends, and those on which the frames depend. Only
# the exceptions are named, so that a new setting repeats too much rather than too little.
ESTIMATE_KEYS = VideoSettings.model_fields.keys() - {"height", "detector", "landmarks"}
FRAME_KEYS = ESTIMATE_KEYS - {"focal_length", "intrinsics", "interpolate_bad_poses", "trust_inputs"}
_UNSCALED = {"width": None, "max_side": None, "jpeg": False}


@dataclass(frozen=True)
class Content:
    """The settings, input files and code on which one step of the Snakemake workflow depends.

    These are saved in a JSON file that is an input of the step's jobs. So if any of them changes,
    the jobs run again.

    Attributes:
        values: The settings that the job's script reads.
        paths: The paths of the input files, by the names under which the job's script gets them.
            Changes of a user's file are detected by a hash of its content.
        code: The hashes of flowpose's modules and of the rule's .smk file, by path.
        user_code: The user's own functions that the step calls, such as `my.py:build` for a flow
            network. The value for each function lists the additional files on which it depends.
    """

    values: Mapping[str, Any] = field(default_factory=dict)
    paths: Mapping[str, str] = field(default_factory=dict)
    code: Mapping[str, str] = field(default_factory=dict)
    user_code: Mapping[str, Sequence[str]] = field(default_factory=dict)


def locate_settings(folder: str, key: str) -> str:
    """Return the path of a settings file, the JSON file that tracks a job's settings and code.

    Args:
        folder: The results folder of the data set, such as `results/demo`.
        key: The name of the settings file, such as "flows/raft". Wildcards are allowed.
    """
    return f"{folder}/.settings/{key}.json"


def format_settings(dataset: Dataset, key: str, uses_conda: bool) -> str:
    """Generate the JSON text that records the settings, input files and code of a workflow step.

    The text is saved in a file that is an input of the step's Snakemake jobs. So the jobs run again
    whenever the text changes.

    Args:
        dataset: The videos and the methods that the config defines.
        key: Identifies the step, such as "flows/raft" for the flow estimator "raft".
        uses_conda: Whether the jobs run in conda environments, which then fix the package versions.

    Returns:
        The settings, and the hashes of the code and of the input files, as JSON.

    Raises:
        InputError: The key identifies no step of the workflow.
    """
    content = _describe(dataset, key, uses_conda)
    files = {name: _identify(dataset, path) for name, path in content.paths.items()}
    digests = {"files": files, "user_digests": digest_user_code(content.user_code)}
    return json.dumps(vars(content) | digests, indent=1)


def is_current(dataset: Dataset, key: str, text: str) -> bool:
    """Tell whether the saved JSON file of a step's settings matches the config and the code.

    Snakemake reruns a step's jobs whenever this file is rewritten, so an up-to-date file must be
    left alone. Input files are compared by their content, not by their paths.

    Args:
        dataset: The videos and the methods that the config defines.
        key: The name of the existing settings file, such as "flows/raft".
        text: The JSON that the file would have with the current config and code.

    Returns:
        False if the content differs, or if the file is not valid JSON.

    Raises:
        InputError: The existing results are from a different video with the same file name, or
            have other defaults.
    """
    try:
        old = json.loads(Path(locate_settings(dataset.folder, key)).read_bytes())
    except ValueError:
        return False
    new = json.loads(text)
    old_paths, paths = old.pop("paths"), new.pop("paths")
    if "video" in old_paths and old["files"]["video"] != new["files"]["video"]:
        check_same_video(paths["video"], old_paths["video"], dataset[key.split("/")[1]].folder)
    if old != new and key.startswith("sequences/") and key.split("/")[2] == "frames":
        check_same_defaults(dataset.config, dataset[key.split("/")[1]], old["values"])
    return old == new


def _describe(dataset: Dataset, key: str, uses_conda: bool) -> Content:
    """Collect the settings, input files and code on which one part of the workflow depends.

    `key` names the part. For example, "flows/raft" is the flow estimator "raft" of the config.
    Snakemake reruns the jobs of that part if anything in the result changes.
    """
    config, comparison = dataset.config, dataset.comparison
    match key.split("/"):
        case ["code", "figures", "draw_page"]:
            # Only the page and the overlay read this file, so new links repeat no other export.
            return Content({"links": list_linked(dataset)}, code=digest_rule("figures/draw_page"))
        case ["code", *name]:
            return Content(code=digest_rule("/".join(name)))
        case ["results", method_id]:
            return Content(_locate_row(dataset, comparison[method_id]))
        case ["flows", name]:
            flow = config.flows[name]
            weights = locate_weights(flow)
            return Content(
                flow.model_dump(mode="json") | {"weights": None},
                paths={"weights": weights} if weights else {},
                code=digest_library_code(flow, uses_conda),
                user_code={flow.model: flow.files} if flow.file else {},
            )
        case ["flow_step"]:
            return Content({"step_px": config.step_px})
        case ["finetunings", name]:
            finetuning = config.finetunings[name]
            user_code = _list_user_code(finetuning.functions.values())
            return Content(finetuning.dump_for_reruns(), user_code=user_code)
        case ["refinements", name] if name in comparison.presets.refinements:
            return _describe_refinement(comparison.presets.refinements[name])
        case ["sequences", name, *rest]:
            return _describe_sequence(dataset, dataset[name], rest)
        case ["labels"]:
            return Content(paths=config.human36m.locate_raw())
        case ["tables"]:
            # Only a hash: the names of a thousand sequences would not fit on a command line.
            digest = digest_value(dataset.describe_tables())
            # With these values, a dry run can say what has changed.
            methods = {
                row.name: {"algorithm": row.algorithm, **row.parts} for row in comparison.methods
            }
            for row in filter(lambda row: row.seeds, comparison.methods):
                methods[row.name]["seeds"] = list(row.seeds)
            keys = config.model_dump(mode="json", include={"exclude", "metrics", "note"})
            # `flowpose.load` finds each seed's scores by these IDs.
            seeds = {
                row.name: {seed: run.id for seed, run in zip(row.seeds, row.runs, strict=True)}
                for row in comparison.methods
                if row.seeds
            }
            return Content({"digest": digest, "methods": methods, "seeds": seeds, **keys})
        case [*_, "method"]:
            method = comparison.by_folder[key.removesuffix("method")]
            return Content(
                {"method": method.id, "name": method.name, **_locate_results(comparison, method)}
            )
        case ["cycles"]:
            return Content(describe_cycles(comparison))
        case ["custom"]:
            return Content(config.custom)
    raise InputError(f"{key}: no such settings (does any entry of methods select this preset?)")


def _describe_refinement(refinement: Model) -> Content:
    """Collect the settings, files and code whose change must rerun a pose refinement.

    Besides the refinement's settings, these are the Python functions of any energy terms that the
    user has added, and any custom weights of the 2D-to-3D lifting network.
    """
    values = refinement.model_dump(mode="json")
    terms = refinement.terms.values() if isinstance(refinement, PaperSettings) else ()
    weights = values.get("network")
    paths = {"lifter": weights} if isinstance(weights, str) else {}
    return Content(values, paths, user_code=_list_user_code(terms))


def _list_user_code(functions: Iterable[FunctionSettings]) -> dict[str, list[str]]:
    """List the further files of each of a user's functions, as `Content.user_code` has them."""
    user_code = defaultdict(list)
    for item in functions:
        user_code[str(item.function)] += item.files
    return user_code


def _locate_results(comparison: Comparison, method: Method) -> dict[str, str]:
    """Return the paths of the final pose file and flow file that one configured method produces.

    The keys are "pose" and, if the method uses optical flow, "flow". The paths are relative to the
    results folder of a video.
    """
    results = ("pose", "flow") if method.has("flow") else ("pose",)
    return {result: _shorten(comparison.locate(method, result, "{sequence}")) for result in results}


def _locate_row(dataset: Dataset, method: Method) -> dict[str, Any]:
    """Add the method's initial estimates and trainings to `_locate_results`, for `load`."""
    comparison, finetuning = dataset.comparison, method.parts.get("finetuning")
    initial = _locate_results(comparison, replace(method, algorithm=INITIAL))
    files: dict[str, Any] = {**_locate_results(comparison, method), "estimate": initial["pose"]}
    if method.has("flow"):
        files["initial_flow"] = initial["flow"]
    # A row without steps needs no training, but may find the files of one from earlier.
    if method.has("finetuning") and changes_network(dataset.config.finetunings[finetuning]):
        files["losses"] = list(map(_shorten, comparison.locate(method, "losses", "{sequence}")))
    return files


def _shorten(path: str) -> str:
    """Make the path of a sequence's result relative to the sequence's folder."""
    return path.rpartition("{sequence}/")[2]


def _describe_sequence(dataset: Dataset, sequence: VideoSequence, key: list[str]) -> Content:
    """Collect the settings, input files and code on which one processing step of a video depends.

    Snakemake reruns the step if any of them changes. `key` identifies the step: for example,
    `["frames"]` is the extraction of the frames, and `["estimators", "metro"]` is reading the
    output of the pose estimator "metro".
    """
    match key:
        case ["people"]:
            return _with_video(sequence, _describe_search(dataset, sequence))
        case ["frames"]:
            content = _describe_sources(
                sequence.followed_sources,
                **sequence.select(*FRAME_KEYS, estimator=sequence.followed),
                only_with_person=sequence.follows_tracker,
            )
            if sequence.followed_sources:
                content = replace(
                    content, code={**content.code, **digest_modules(ANY_ESTIMATES.module)}
                )
            return _with_video(sequence, content)
        case ["estimators", name]:
            # A height ends the doubt about a small body, which only another tool's pose can get.
            pose = sequence.get_estimator(name).pose or {"format": "mediapipe"}
            has_own_size = pose.get("format") not in ("mediapipe", "none")
            content = _describe_sources(
                sequence.locate_estimates(name),
                **sequence.select(*ESTIMATE_KEYS, estimator=name),
                calibrated_size=sequence.entry.get("calibrated_size"),
                has_height=has_own_size and sequence.settings.height is not None,
            )
            return _with_video(sequence, content)
        case ["priors", name]:
            error_mm = sequence.get_estimator(name).error_mm
            return Content(sequence.select("height") | {"error_mm": error_mm})
        case ["models", name]:
            return _with_video(sequence, _describe_model(sequence, name))
        case ["flows", name]:
            folder = sequence.locate_flows(name, dataset.config.flows[name])
            return Content(paths={"folder": folder})
        case ["truth"]:
            return _describe_sources(
                sequence.truth,
                **sequence.select("intrinsics", "trust_inputs"),
                # Only the scores depend on these two. A file for them would be a further job.
                has_true_flow=bool(sequence.true_flow),
                mask_estimator=dataset.choose_mask_estimator(sequence.name),
            )
        case ["true_flow"]:
            return _describe_sources(sequence.true_flow)
    raise LookupError(f"A sequence has no settings {'/'.join(key)!r}.")


def _describe_model(sequence: VideoSequence, name: str) -> Content:
    """Collect the settings and files on which the output of a user's pose model depends.

    Snakemake reruns the model if any of them changes. The setting `frames`, which selects a part of
    the video, is included only for a model with `only_used_frames: true`. Other models always
    process the whole video.
    """
    run, frames = sequence.models[name], sequence.select("frames")["frames"] | _UNSCALED
    if sequence.follows_tracker:
        # The frames are counted from where the person enters.
        frames["count"] = None
    content = _describe_sources(
        sequence.locate_boxes(name),
        model=run.model,
        files=sorted(run.files),
        skeletons=run.skeletons,
        frames=frames if run.only_used_frames else None,
        fps=sequence.settings.fps,
        rotate=sequence.settings.rotate,
        person=sequence.settings.person if run.boxes else None,
    )
    paths = {**content.paths, "weights": run.weights} if run.weights else content.paths
    return replace(content, paths=paths, user_code={run.model: sorted(run.files)})


def _describe_search(dataset: Dataset, sequence: VideoSequence) -> Content:
    """Collect the settings and files on which the detection and tracking of people depends.

    Snakemake reruns the tracker if any of them changes. The settings that scale the frames or crop
    them around the person are left out, because they apply only after tracking.
    """
    values = sequence.select(*FRAME_KEYS, "detector")
    crops_to_person = sequence.settings.crop == "person"
    values["frames"] |= _UNSCALED
    # A person who is chosen by a number or by labels may enter at any time.
    if values.pop("person") != "largest" or dataset.config.threedpw:
        values["frames"]["count"] = None
    if crops_to_person:
        values["crop"] = None
    # With ground-truth flow, a sequence can be scored even if no person is found.
    values["allow_nobody"] = bool(sequence.true_flow) and not crops_to_person
    paths = {"detector": DETECTOR, "landmarks": sequence.settings.landmarks or LANDMARKS}
    detector, weights, files = unpack_detector(sequence.settings.detector)
    paths |= {"weights": weights} if weights else {}
    return Content(values, paths, user_code={detector: files} if is_function(detector) else {})


def _describe_sources(sources: SourceFiles, **values: Any) -> Content:
    """Collect the dependencies of a job that reads keypoints, poses or ground truth from files.

    These are the files' formats and paths, hashes of the code that reads these formats, and any
    further settings in `values`. Snakemake reruns the job if any of them changes.
    """
    code = digest_modules(*(reader.module for reader in sources.readers))
    return Content(values | {"formats": sources.formats}, sources.files, code)


def _with_video(sequence: VideoSequence, content: Content) -> Content:
    """Return a copy of a job's dependencies with the video file added to the input paths."""
    return replace(content, paths={**content.paths, "video": sequence.video})


def _identify(dataset: Dataset, path: str) -> dict[str, Any]:
    """Compute a fingerprint of an input file, by which the workflow notices that it has changed.

    For a file that the user provides, this is the SHA-256 of its content. A file that the workflow
    itself creates or downloads may not exist yet. The fingerprint of such a file is its path,
    together with the download's source for a downloaded file.
    """
    if not (dataset.is_made(path) or dataset.is_module):
        return {"sha256": digest_file(path)}
    package = path.removeprefix(f"{DOWNLOADS}/").partition("/")[0]
    source = dataset.config.list_downloads().get(package)
    return {"path": path.removeprefix(f"{dataset.folder}/"), "download": source}
