"""Process one video into a folder of results, as the command `flowpose` does."""

from pathlib import Path

from flowpose._utils.messages import collect_warnings
from flowpose._utils.resources import return_freed_memory
from flowpose.api.pose_result import VideoPoses
from flowpose.api.poses import check_span
from flowpose.api.settings import Keys
from flowpose.arrays import File
from flowpose.command.clip_folder import ClipFolder, ClipRow
from flowpose.command.extraction import Extraction
from flowpose.command.flows import FlowWriter
from flowpose.command.plan import ExtractionPlan
from flowpose.command.poses import SavedPoseEstimation, write_exports
from flowpose.command.stamps import Task
from flowpose.doubts import name_kinds
from flowpose.errors import SettingsError, reraise_as
from flowpose.exports.flow_formats import read_clipped_percent
from flowpose.frames.video.file_names import name_video
from flowpose.io.storage.atomic import format_size, measure_free
from flowpose.io.storage.result_folder import ResultFolder, status
from flowpose.settings import ExtractionSettings


def extract_video(
    video: File, folder: File, settings: Keys | None = None, *, overwrite: bool = False
) -> VideoPoses:
    """Estimate the poses and the optical flow of a video, and write the results into a folder.

    This function does what the command `flowpose` does for one video. docs/reference/command.md
    lists the files, and says which of them a later call reuses or deletes. Progress is logged to
    the logger `flowpose.status` at the level INFO.

    Args:
        video: The path of a video file, or of a folder of images.
        folder: The output folder of this video. It is created if necessary.
        settings: A dictionary of settings. It takes the arguments of `video_poses`, and the
            arguments `flow`, `max_side` and `jobs` of `video_flow`. In addition, `exports` lists
            further output formats, such as "bvh" or "flo". `page` says whether to write the web
            page. `bound` is the value in pixels at which the export "denseflow" clips the flow.
            Specify your own model as a string, such as "my.py:build", and not as a callable.
        overwrite: Whether to compute all results again. This also allows replacing the results of
            another video in the folder.

    Returns:
        The people with their poses, as `video_poses` returns them.

    Raises:
        InputError: A setting or the video is not valid, the folder holds another video's results,
            or one of your files has the name of a result.
        FlowposeError: The disk is full, or a download has failed.

    Examples:
        >>> import os, tempfile
        >>> settings = {"frames": {"end": 0.1}, "exports": ["bvh"], "page": False}
        >>> with tempfile.TemporaryDirectory() as folder:
        ...     people = flowpose.steps.extract_video(video, folder, settings)
        ...     sorted(os.listdir(f"{folder}/people/1"))
        ['angles.csv', 'peaks.csv', 'pose.bvh', 'pose.csv', 'pose.npz']
    """
    with reraise_as(SettingsError):
        keys = ExtractionSettings.parse(settings or {})
        ExtractionPlan(keys)
    task = Task(name_video(video), Path(video), Path(folder), keys)
    return run_steps(Extraction(task), overwrite)


def run_steps(extraction: Extraction, overwrite: bool = False) -> VideoPoses:
    """Bring the results of one video up to date. `extract_video` describes the details."""
    # A wrong setting or a broken flow network must fail before any result is deleted.
    folder = extraction.task.folder
    extraction.video.check_output(folder)
    with collect_warnings() as warnings:
        check_span(extraction.video, extraction.plan.poses.video)
        flows = FlowWriter(extraction)
    sizes = map(format_size, (flows.estimate_bytes(), measure_free(folder)))
    status.info("%s: the results will need about %s, and the disk has %s free.", folder, *sizes)

    with extraction.open_results(overwrite) as results:
        with collect_warnings() as later, collect_warnings(ResultFolder.__module__) as on_deletion:
            people = (estimation := SavedPoseEstimation(extraction)).run()
            # The arrays of all tracks would otherwise stay in memory while the flow is computed.
            return_freed_memory()
            write_exports(extraction, people)
            flows.write(people)
        extraction.check_unchanged()
        n_frames = len(flows.frames["flow.h5"].index)
        row = _make_row(results, people, n_frames, estimation.n_shots, warnings + later)
        results.finish(row, [text for text in warnings + later if text not in on_deletion])
    return people


def _make_row(
    results: ClipFolder, people: VideoPoses, n_frames: int, n_shots: int, warnings: list[str]
) -> ClipRow:
    """Collect a video's row for videos.csv, with the warnings of this run and of older results."""
    earlier = [text for name in results.list_retained() for text in results.entries[name].warnings]
    row = {
        "frames": n_frames,
        "shots": n_shots,
        "people": len(people),
        "doubts": name_kinds(people.doubts),
        "warnings": "; ".join(dict.fromkeys(warnings + earlier)),
    }
    if results.is_current("denseflow"):
        row["clipped_percent"] = round(read_clipped_percent(results.path / "denseflow"), 4)
    return row
