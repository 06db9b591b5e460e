"""What the jobs of motion.smk read and write."""

from pathlib import Path

from flowpose.motion.exports.writers import MOTION_WRITERS
from planning.code_digest import digest_code
from planning.dataset import Dataset
from planning.dataset_jobs import DATASET_JOBS
from planning.end_of_run import list_further_targets
from planning.given_files import digest_file
from planning.job import Job
from planning.sequence import Sequence
from planning.sequence_jobs import SEQUENCE_JOBS, WRITERS, before_and_after, first_and_last

_PAGE = ("page.html", "overlay.mp4")
WRITERS.update(MOTION_WRITERS)


def list_joined(exports: list[str]) -> list[str]:
    """List the exports that `measure_motion` writes, too: a job takes longer to start than that.

    With the table, the page also compares before and after, so it has to wait for the scores.
    """
    if "table.csv" in exports or not set(_PAGE) & set(exports):
        return []
    return [*(name for name in ("pose.npz", "pose.csv") if name in exports), *_PAGE]


@SEQUENCE_JOBS.makes(r"(motion\.csv|motion\.md|pose\.npz|pose\.csv|page\.html|overlay\.mp4)")
def measure_motion(sequence: Sequence, name: str) -> Job | None:
    """Also `draw_page`, if this job does not make the page."""
    joined = list_joined(sequence.config["exports"])
    names = ["motion.csv", "motion.md", *joined]
    if name not in names:
        return _draw_page(sequence) if name in _PAGE else None
    writers = [WRITERS[name] for name in joined if name not in _PAGE]
    outputs = [f"{sequence.folder}/{name}" for name in names]
    job = Job("measure_motion", outputs, before_and_after(sequence))
    job.options = {"title": sequence.title, "writers": writers}
    job.code = digest_code("measure_motion.py", *(writer.partition(":")[0] for writer in writers))
    return _with_videos(job, sequence) if joined else job


def _draw_page(sequence: Sequence) -> Job:
    inputs = before_and_after(sequence) | {"flows": []}
    if "table.csv" in sequence.config["exports"]:
        inputs |= {
            "truth": sequence.file("truth"),
            "pose_scores": sequence.pose_scores,
            "flow_scores": first_and_last(sequence.flow_scores),
            "flows": first_and_last(sequence.flows),
        }
    outputs = [f"{sequence.folder}/{name}" for name in _PAGE]
    job = Job("draw_page", outputs, inputs, options={"title": sequence.title})
    return _with_videos(job, sequence)


def _with_videos(job: Job, sequence: Sequence) -> Job:
    """Add what a job needs for the page and the overlay."""
    job.inputs["video"] = sequence.video()
    job.options["fps"] = sequence.settings.fps
    job.paths["further_targets"] = list_further_targets(sequence.config, sequence.title)
    return job


@DATASET_JOBS.makes(r"(?:motion|all_motions)\.(?:csv|md)")
def all_motions(dataset: Dataset) -> Job:
    """The videos of earlier runs are no inputs, as this config could not measure them again."""
    earlier = [
        path
        for path in sorted(Path(dataset.folder).glob("*/motion.csv"))
        if not dataset.entry(path.parent.name) and path.parent.name not in dataset.missing
    ]
    names = ("motion.csv", "motion.md", "all_motions.csv", "all_motions.md")
    inputs = {"tables": [f"{dataset.folder}/{name}/motion.csv" for name in dataset.sequences]}
    job = Job("all_motions", [f"{dataset.folder}/{name}" for name in names], inputs)
    job.options = {
        "dataset": dataset.config["dataset"],
        "missing": list(dataset.missing),
        "earlier_tables": {path.parent.name: digest_file(path) for path in earlier},
    }
    job.paths = {"earlier": list(map(str, earlier))}
    return job
