"""What each job of a sequence reads and writes. A function has the name of its rule.

`sequence.file("flow_1")` is the path of a result. `sequence.cache` is the folder of the HDF5 files,
and `sequence.folder` that of the files for people.
"""

from flowpose.exports.writers import POSE_WRITERS
from flowpose.settings import DETECTOR
from planning.code_digest import digest_code
from planning.job import Job, JobTable
from planning.networks import digest_step_code
from planning.sequence import ASSEMBLY_KEYS, FRAME_KEYS, Sequence

SEQUENCE_JOBS = JobTable()
makes = SEQUENCE_JOBS.makes


# --- inputs.smk ---


@makes(r"people\.(?:h5|tsv|png)")
def find_people(sequence: Sequence) -> Job:
    """The people are found before the frames are cut and scaled."""
    settings = sequence.select("fps", "crop", "frames")
    settings["frames"] |= {"count": None, "width": None, "max_side": None, "jpeg": False}
    if sequence.crops_to_person:
        settings["crop"] = None
    people, video = f"{sequence.cache}/people.h5", sequence.video()
    return Job(
        "find_people",
        [people, f"{sequence.folder}/people.tsv", f"{sequence.folder}/people.png"],
        {"video": video, "detector": DETECTOR, "landmarks": sequence.settings.mediapipe_model},
        settings,
        {"allow_nobody": sequence.allows_nobody},
        # people.tsv names these two as a config does.
        paths={"video": video, "file": people},
        # A new look of people.png is not worth repeating all that follows.
        code=digest_code("find_people.py", without=("flowpose.pose.estimation.overview",)),
    )


@makes(r"frames\.h5")
def extract_frames(sequence: Sequence) -> Job:
    """The frames depend on the estimates only if these select or crop them."""
    job = Job("extract_frames", [f"{sequence.cache}/frames.h5"], {"video": sequence.video()})
    job.settings = sequence.select(*FRAME_KEYS)
    job.options = {
        "only_with_person": sequence.settings.estimates.are_tracked,
        "fixed_crop": sequence.has_fixed_crop,
    }
    return _with_sources(job, sequence, *sequence.sources_of_frames)


@makes(r"(?:pose_0|keypoints)\.h5")
def assemble_estimates(sequence: Sequence) -> Job:
    """A sequence's own people.h5 has all that this job needs of the video."""
    estimates, images = sequence.settings.estimates, {}
    if not estimates.are_tracked:
        images = {"frames": sequence.file("frames"), "video": sequence.video()}
    elif estimates.keypoints:
        images = {"video": sequence.video()}
    outputs = [f"{sequence.cache}/pose_0.h5", f"{sequence.cache}/keypoints.h5"]
    job = Job("assemble_estimates", outputs, images, sequence.select(*ASSEMBLY_KEYS))
    job.options = {
        "fixed_crop": sequence.has_fixed_crop,
        "as_paper": sequence.plan.as_paper,
        # Only known for Human3.6M, whose videos some users have scaled.
        "calibrated_size": sequence.entry.get("calibrated_size"),
    }
    return _with_sources(job, sequence, "pose", "keypoints")


@makes(r"truth\.h5")
def assemble_truth(sequence: Sequence) -> Job:
    """The frames say which times are used."""
    inputs = {"frames": sequence.file("frames")}
    job = Job("assemble_truth", [f"{sequence.cache}/truth.h5"], inputs)
    return _with_sources(job, sequence, "truth")


@makes(r"true_flow\.h5")
def assemble_true_flow(sequence: Sequence) -> Job | None:
    """A true flow without masks needs to know where the person is."""
    if not sequence.has_true_flow:
        return None
    job = Job("assemble_true_flow", [f"{sequence.cache}/true_flow.h5"], _first_estimate(sequence))
    return _with_sources(job, sequence, "true_flow")


def _with_sources(job: Job, sequence: Sequence, *kinds: str) -> Job:
    """Add the files, the formats and the readers of some kinds of input to a job."""
    formats = sequence.formats(*kinds)
    readers = (item.module for item in formats)
    job.inputs |= sequence.source_files(*kinds)
    job.options["sources"] = sequence.sources(*kinds)
    job.code = digest_code(f"{job.rule}.py", *readers, without=sequence.unused_modules)
    job.environment = "torch" if any(item.needs_torch for item in formats) else "base"
    return job


# --- paper.smk and method.smk ---


def _plan_step(sequence: Sequence, result: str, *suffixes: str) -> Job | None:
    """Describe a step of `flowpose.pipeline`, which lists all its inputs, if the plan has it."""
    if not (step := sequence.plan.steps.get(result)):
        return None
    inputs = {role: sequence.file(name) for role, name in step.inputs.items()}
    outputs = [f"{sequence.cache}/{result}{suffix}" for suffix in suffixes]
    # A rule runs our stage or the paper's.
    rule, options = step.stage.removeprefix("paper_"), {"stage": step.stage} | step.options
    job = Job(rule, outputs, inputs, step.settings, options, sequence=sequence)
    job.code = digest_step_code(step.stage, job.flow, sequence.config["uses_conda"])
    if job.flow:
        job.environment = job.flow.kind.environment
    elif step.stage == "paper_refine_pose":
        job.environment = "torch"
    if step.stage == "paper_estimate_flow":
        job.options["has_true_flow"] = sequence.has_true_flow
    return job


@makes(r"((?:network_)?flow_\d+)\.h5")
def estimate_flow(sequence: Sequence, result: str) -> Job | None:
    """Also the other rules of a flow."""
    return _plan_step(sequence, result, ".h5")


@makes(r"(weights_\d+)\.new\.(?:pt|h5)")
def finetune(sequence: Sequence, result: str) -> Job | None:
    """Its results are the weights and the losses, under temporary names."""
    return _plan_step(sequence, result, ".new.pt", ".new.h5")


@makes(r"(weights_\d+)\.(?:pt|h5)")
def replace_weights(sequence: Sequence, result: str) -> Job | None:
    """Its results are copies, so they have the key of the finetuning."""
    if not (finetuning := finetune(sequence, result)):
        return None
    inputs = dict(zip(("weights", "loss"), finetuning.outputs, strict=True))
    outputs = [f"{sequence.cache}/{result}.pt", f"{sequence.cache}/{result}.h5"]
    return Job("replace_weights", outputs, inputs, same_as=finetuning)


@makes(r"(pose_[1-9]\d*)\.h5")
def refine_pose(sequence: Sequence, result: str) -> Job | None:
    """Each cycle starts from the first estimate."""
    return _plan_step(sequence, result, ".h5")


@makes(r"crops\.h5")
def extract_crops(sequence: Sequence) -> Job:
    """The crops follow the first estimate, so all cycles have the same ones."""
    inputs = {"video": sequence.video(), "estimate": sequence.file("pose_0")}
    return Job("extract_crops", [f"{sequence.cache}/crops.h5"], inputs, sequence.select("fps"))


@makes(r"(weights_[1-9]\d*)\.int8\.h5")
def compile_raft(sequence: Sequence, result: str) -> Job | None:
    """For finetuned weights. `flow.weights` is compiled once for the whole data set."""
    return plan_compilation(sequence, result) if result in sequence.plan.steps else None


def plan_compilation(sequence: Sequence, weights: str) -> Job:
    """Describe `compile_raft` for weights of a sequence, such as `weights_0`."""
    settings = {"flow": {"model": sequence.settings.flow.network.model}}
    inputs, output = {"weights": sequence.file(weights)}, sequence.file(f"{weights}.int8")
    return Job("compile_raft", [output], inputs, settings, environment="torch")


# --- tables.smk and figures.smk ---


@makes(r"pose_scores\.h5")
def score_poses(sequence: Sequence) -> Job:
    """A new metric of poses needs no flows, which may be deleted."""
    inputs = {name: sequence.file(name) for name in ("truth", "keypoints")}
    inputs["poses"] = sequence.poses
    return Job("score_poses", [sequence.pose_scores], inputs)


@makes(r"flow_scores_(\d+)\.h5")
def score_flow(sequence: Sequence, cycle: str) -> Job | None:
    """The frames and the first estimate give the same pixels for the photometric error."""
    plan, k = sequence.plan, int(cycle)
    if k > sequence.settings.cycles:
        return None
    inputs = _first_estimate(sequence) | {
        "pose": sequence.file(plan.poses[k]),
        "flow": sequence.file(plan.flows[k]),
        # If our method finetunes the network, its own flow is scored, too.
        "network_flow": sequence.file(plan.network_flows[k]) if plan.network_flows else [],
        "truth": sequence.file("truth"),
        "true_flow": sequence.true_flow,
        "frames": sequence.file("frames"),
    }
    options = {"as_paper": sequence.plan.as_paper}
    return Job("score_flow", [sequence.flow_scores[k]], inputs, options=options)


@makes(r"(?:figure|angles)\.(?:png|pdf)")
def draw_figures(sequence: Sequence) -> Job:
    """The figures show the first and the last cycle, and the scores of all."""
    names = ("figure.png", "angles.png", "figure.pdf", "angles.pdf")
    inputs = {
        "truth": sequence.file("truth"),
        "poses": _first_and_last(sequence.poses),
        "frames": sequence.file("frames"),
        "true_flow": sequence.true_flow,
        "flows": _first_and_last(sequence.flows),
        "pose_scores": sequence.pose_scores,
        "flow_scores": sequence.flow_scores,
        "losses": sequence.loss_files(),
    }
    outputs = [f"{sequence.folder}/{name}" for name in names]
    return Job("draw_figures", outputs, inputs, options={"title": sequence.title})


@makes(r"page\.html|overlay\.mp4")
def draw_page(sequence: Sequence) -> Job:
    """Without a table or a ground truth, the page does not wait for the dense flow."""
    inputs = _before_and_after(sequence) | {"video": sequence.video(), "flows": []}
    has_truth = sequence.entry.get("truth") or sequence.has_true_flow
    if has_truth or "table.csv" in sequence.config["exports"]:
        inputs |= {
            "truth": sequence.file("truth"),
            "pose_scores": sequence.pose_scores,
            "flow_scores": _first_and_last(sequence.flow_scores),
            "flows": _first_and_last(sequence.flows),
        }
    outputs = [f"{sequence.folder}/page.html", f"{sequence.folder}/overlay.mp4"]
    return Job("draw_page", outputs, inputs, sequence.select("fps"), {"title": sequence.title})


# --- exports.smk ---


@makes(r"(pose\.[\w.]+)")
def export_pose(sequence: Sequence, name: str) -> Job | None:
    """Its code is that of its format."""
    if not (writer := POSE_WRITERS.get(name)):
        return None
    job = Job("export_pose", [f"{sequence.folder}/{name}"], _before_and_after(sequence))
    job.options = {"writer": writer}
    job.code = digest_code("export_pose.py", writer.partition(":")[0])
    return job


@makes("openpose")
def export_openpose(sequence: Sequence) -> Job:
    """Its result is a folder."""
    return Job("export_openpose", [f"{sequence.folder}/openpose"], _before_and_after(sequence))


@makes(r"(flow|whole_flow)/(flo|kitti)")
def export_flow(sequence: Sequence, extent: str, file_format: str) -> Job:
    """The first pose has the numbers of the frames, as frames.h5 may be deleted."""
    inputs = {"before": sequence.file("pose_0"), "flow": sequence.flows[-1], "video": []}
    job = Job("export_flow", [f"{sequence.folder}/{extent}/{file_format}"], inputs)
    job.options = {"format": file_format}
    if extent == "whole_flow":
        job.inputs["video"], job.settings = sequence.video(), sequence.select("fps")
    return job


def _before_and_after(sequence: Sequence) -> dict[str, str | list[str]]:
    """Locate the first and the last pose."""
    return {"before": sequence.poses[0], "after": sequence.poses[-1]}


def _first_and_last(files: list[str]) -> list[str]:
    """Select the files of the first and of the last cycle, or the only one."""
    return files if len(files) == 1 else [files[0], files[-1]]


def _first_estimate(sequence: Sequence) -> dict[str, str | list[str]]:
    return {"estimate": sequence.file("pose_0"), "keypoints": sequence.file("keypoints")}
