"""What the steps of the command `flowpose` share while they process one video."""

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

from flowpose.api.networks import count_threads
from flowpose.command.clip_collection import warn_of_missing_locks
from flowpose.command.clip_folder import ClipFolder, read_summary
from flowpose.command.plan import ExtractionPlan
from flowpose.command.stamps import Task, collect_settings, list_inputs, stamp_inputs
from flowpose.command.version import VERSION, read_version
from flowpose.errors import check
from flowpose.frames.video.file_names import list_frames
from flowpose.frames.video.snapshot import Snapshot
from flowpose.io.storage.hashes import hash_file
from flowpose.io.storage.locks import exclusive
from flowpose.io.storage.provenance import Provenance, get_software_versions
from flowpose.io.storage.result_folder import HIDDEN, ResultFolder, Stamp, status
from flowpose.io.storage.user_files import delete_bytecode
from flowpose.io.storage.versions import Content, make_format_1_record, upgrade_clip_folder

# Checkpoints are temporary, so their files need not say how they were made.
NO_PROVENANCE = Provenance("part", {}, 0, "", {})


class Extraction:
    """The settings, the video and the output folder of one video that is being processed.

    Args:
        task: The video, its output folder and the settings.

    Attributes:
        plan: The validated settings, and the files that they name.
        video: The opened video.
        hashes: The hash of each of the plan's files at the start, by its path.
        results: The output folder, once `open_results` has opened it.
        notes: Messages that say which earlier results were outdated or deleted, and why.

    Raises:
        InputError: A setting is not valid, or the video or another file is missing.
    """

    results: ClipFolder

    def __init__(self, task: Task) -> None:
        self.task, self.plan = task, ExtractionPlan(task.keys)
        self.plan.add_clip_files(task.name)
        self.hashes = {path: hash_file(path) for own in self.plan.files.values() for path in own}
        delete_bytecode(self.hashes)
        self.video = Snapshot(task.video, self.plan.poses.video.fps, self.plan.poses.video.rotate)
        check(task.video.exists(), task.video, "no such video", "check the path")
        self.notes: list[str] = []

    @contextmanager
    def open_results(self, overwrite: bool) -> Iterator[ClipFolder]:
        """Lock and open the output folder for a `with` block, and log what happens to old results.

        Args:
            overwrite: Whether all earlier results count as outdated.

        Raises:
            InputError: `ClipFolder.begin` refuses the folder.
        """
        folder = self.task.folder
        with exclusive(folder / HIDDEN / "lock") as is_locked:
            if not is_locked:
                warn_of_missing_locks(folder)
            self._upgrade_folder()
            results = ClipFolder(self.task, self.plan.files, VERSION, overwrite=overwrite)
            results.begin()
            if reason := results.explain_outdated():
                self._note(reason)
            self.results, earlier = results, set(results.entries)
            try:
                yield results
            finally:
                if deleted := sorted(earlier - results.entries.keys()):
                    self._note(f"Deleted these outdated results: {', '.join(deleted)}.")
        results.report_retained()

    def update(self, name: str, write: Callable[[Path], None], source: str = "") -> Path:
        """Call `ClipFolder.update`, but discard the new result if an input changes meanwhile."""

        def write_and_check(path: Path) -> None:
            write(path)
            self.check_unchanged()

        return self.results.update(name, write_and_check, source)

    def check_unchanged(self, frames: Iterable[int] | None = None) -> None:
        """Check that the video, flowpose's code and the user's files are as at the start.

        These files are loaded only when they are needed. After an edit in between, a result would
        get the stamp of files that have not produced it.

        Args:
            frames: The images of a folder to check, as `Snapshot.check_unchanged` takes them.

        Raises:
            InputError: A file has changed.
        """
        self.video.check_unchanged(frames)
        remedy = "run the same command again"
        check(read_version() == VERSION, "flowpose", "updated while it was running", remedy)
        for path, earlier in self.hashes.items():
            check(hash_file(path) == earlier, path, "changed while flowpose was running", remedy)

    def adopt_finished(self) -> bool:
        """Tell whether the clip is finished although its video or a network's file has been moved.

        The summary of such a clip gets the new paths, so that the next run skips the clip at once.
        """
        if not (self.task.folder / HIDDEN).is_dir():
            return False
        with exclusive(self.task.folder / HIDDEN / "lock"):
            self._upgrade_folder()
            if not (summary := read_summary(self.task.folder)):
                return False
            results = ClipFolder(self.task, self.plan.files, summary.version)
            if is_finished := results.is_finished():
                results.finish(summary.row, None)
        return is_finished

    def make_provenance(self, name: str) -> Provenance:
        """Collect the settings, hashes and software versions behind a file such as flow.h5."""
        settings = self.task.keys.model_dump(mode="json", include=list_inputs(name))
        inputs = {str(self.video.source): self.video.digest} | self.hashes
        versions = get_software_versions()
        return Provenance("flowpose", settings, count_threads(), VERSION, inputs, versions)

    def _upgrade_folder(self) -> None:
        """Bring the records in the locked output folder into the current format."""

        def describe_run() -> tuple[Stamp, Content]:
            video, plan = self.task.video, self.plan
            stamp = stamp_inputs(self.task, plan.files, VERSION)
            settings = collect_settings(self.task) | {"video": stamp["video"]}
            images = list_frames(video) if video.is_dir() else []
            models = plan.poses.estimator.models
            return stamp, make_format_1_record(settings, images, plan.single_files, models)

        upgrade_clip_folder(ResultFolder(self.task.folder).hidden, describe_run)

    def _note(self, message: str) -> None:
        """Log a message, and keep it for the main process, which prints the workers' notes."""
        status.info(message)
        self.notes.append(message)
