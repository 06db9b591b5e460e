"""Process one video into a folder of results, as the command `flowpose` does.

`extract_video` is the public function. It creates an `Extraction`, whose method `_run_steps` runs
these steps: detect scene cuts, track the people, select people, run the user's own pose models,
refine the poses, and compute the optical flow.
"""

import logging
import math
import re
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from functools import partial
from itertools import dropwhile, islice, product
from pathlib import Path

from flowpose._utils.messages import collect_warnings, sum_up_warnings
from flowpose._utils.resources import return_freed_memory
from flowpose._utils.rounding import FLOW_STEP_PX
from flowpose._utils.streams import LazyStream
from flowpose.api.clip import load_mediapipe, make_progress_bar
from flowpose.api.flows import OpticalFlow
from flowpose.api.networks import count_threads, load_estimator
from flowpose.api.pose_result import VideoPoses
from flowpose.api.poses import check_span, find_shots, refine_poses, run_pose_models
from flowpose.api.settings import Keys
from flowpose.api.video_flow import make_lazy_flow, select_flow_frames
from flowpose.arrays import File, Flow
from flowpose.errors import (
    InputError,
    ModelError,
    SettingsError,
    advise_key,
    check,
    format_count,
    reraise_as,
)
from flowpose.exports.flow_formats import export_flow, read_clipped_percent
from flowpose.exports.pose_formats import write_coco
from flowpose.geometry.frames import FramesHeader
from flowpose.io.storage.atomic import format_size, measure_free
from flowpose.io.storage.flow_file import open_flows, write_flows
from flowpose.io.storage.locks import exclusive
from flowpose.io.storage.people_file import read_groups, read_people, write_people
from flowpose.io.storage.provenance import Provenance, get_software_versions
from flowpose.io.storage.result_folder import HIDDEN, status
from flowpose.io.storage.shots_file import read_first_frames, write_shots
from flowpose.io.video.encoding import compute_slowdown
from flowpose.io.video.file_names import name_video
from flowpose.io.video.frame_selection import select_used, warn_of_slow_motion
from flowpose.io.video.snapshot import Snapshot
from flowpose.people.choice import choose_people
from flowpose.people.scene import place_people
from flowpose.people.sources.estimator import Estimates, complete_estimates, read_estimates
from flowpose.people.sources.tracker import log_people, plan_tracking, track_shots
from flowpose.people.writers import POSE_WRITERS
from flowpose.run.clip_collection import warn_of_missing_locks
from flowpose.run.clip_folder import (
    ClipFolder,
    ClipRow,
    Summary,
    hash_user_files,
    read_summary,
    read_user_state,
    read_video_state,
)
from flowpose.run.inputs import MADE_FROM, Digest, Task, list_results
from flowpose.run.plan import VERSION, Plan, read_version
from flowpose.settings import ExtractionSettings, VideoSettings
from flowpose.tracking.detectors import open_detector
from flowpose.tracking.shot_tracking import join_tracks
from flowpose.types.people import People
from flowpose.viz.overview import draw_people

# The web page needs only a small preview of the flow. These are the longer side of its frames, and
# the area of its crops of people. The side divides those of 720p, 1080p and 4K, so scaling is fast.
_PREVIEW_SIDE_PX, _PREVIEW_CROP_AREA_PX = 320, 20_000
# The preview is computed for about this many pairs of frames per second. `FlowPanels` fills in the
# frames between them.
_PREVIEW_RATE_HZ = 6
# The typical disk space of each export, in bytes per pixel of a frame. Some exports have the size
# of the video, and others the size at which the flow is computed.
_BYTES_AT_FULL_SIZE = {"flo": 8, "kitti": 2}
_BYTES_AT_FLOW_SIZE = {"flow.h5": 1.3, "denseflow": 0.1}
# The typical disk space of the pose files and the web page, per frame.
_FRAME_BYTES = 20_000
# The flow is saved in chunks of this many pairs of frames, so an interruption loses little work.
_CHUNK_PAIRS = 16
# Checkpoints are temporary, so their files need not say how they were made.
_NO_PROVENANCE = Provenance("part", {}, 0, "", {})

_log = logging.getLogger(__name__)


def extract_video(
    video: File, folder: File, settings: Keys | None = None, *, overwrite: bool = False
) -> VideoPoses:
    """Estimate the poses and the optical flow of a video, and write the results into a folder.

    This function does what the command-line tool `flowpose` does for one video. By default, it
    writes each person's joints and joint angles, and a web page. docs/how-to/own-video.md lists all
    files.

    Results that are already in the folder are reused if the video, the settings and flowpose's code
    are unchanged. Outdated results are deleted. As an exception, exported optical flow is kept
    after an update of flowpose, because it is slow to compute. Files that flowpose did not write
    are never deleted or replaced.

    If a call is interrupted, the next call resumes the work. Progress is logged to the logger
    `flowpose.status` at the level INFO.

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
        ['angles.csv', 'pose.bvh', 'pose.csv', 'pose.npz']
    """
    with reraise_as(SettingsError):
        keys = ExtractionSettings.parse(settings or {})
        Plan(keys)
    return Extraction(Task(name_video(video), Path(video), Path(folder), keys)).run(overwrite)


class Extraction:
    """The processing of one video into a folder of results, as the command `flowpose` does it.

    Creating the object validates the settings. It also hashes the video and the other input files,
    such as a user's model weights, to tell which saved results are still valid. `run` then computes
    and saves the missing poses, flows and exports.

    Args:
        task: The video, its output folder and the settings.

    Attributes:
        digests: The values that identify the inputs: the version of flowpose, the video's name, and
            the content hashes of the video and of the other input files.
        notes: Messages that say which earlier results were outdated or deleted, and why.

    Raises:
        InputError: A setting is not valid, or the video or another file is missing.
    """

    def __init__(self, task: Task) -> None:
        self._task, self._keys, self._plan = task, task.keys, Plan(task.keys)
        self._plan.add_clip_files(task.name)
        self._settings, self._asked = self._plan.poses.video, list_results(task.keys)
        # The files' metadata is read before their content, so that an edit in between is noticed.
        self._states = {path: read_user_state(path) for path in self._plan.paths}
        self._hashes = {path: hash_user_files(path) for path in self._plan.paths}
        self._video = Snapshot(task.video, self._settings.fps, self._settings.rotate)
        check(task.video.exists(), task.video, "no such video", "check the path")
        self.digests = self._plan.read_digests()
        self.digests |= {"version": VERSION, "video": self._video.digest}
        self.digests["title"] = name_video(task.video)
        self.notes: list[str] = []
        self._check_unchanged()

    def run(self, overwrite: bool = False) -> VideoPoses:
        """Process the video, and write all missing or outdated results into its output folder.

        The folder is locked meanwhile, so that no other process writes to it.

        Args:
            overwrite: Whether to compute all results again instead of reusing valid ones.

        Returns:
            The people with their poses.

        Raises:
            InputError: The video cannot be read, a network or a model fails, or an input changes
                during the run. Also if the folder holds another video's results, or if a user's
                file in it has the name of a result.
            FlowposeError: The disk is full, or a download has failed.
        """
        folder, device = self._task.folder, self._keys.device
        self._video.check_output(folder)
        with collect_warnings() as warnings:
            check_span(self._video, self._settings)
        # Load the flow network now, so that a broken one fails before any result is deleted.
        with (
            reraise_as(ModelError),
            load_estimator(self._plan.flow, None, device, is_lazy=True) as network,
        ):
            self._hardware: Keys = {"precision": network.precision, "device": network.device}
        sizes = map(format_size, (self._estimate_bytes(), measure_free(folder)))
        status.info("%s: the results will need about %s, and the disk has %s free.", folder, *sizes)
        with exclusive(folder / HIDDEN / "lock") as is_locked:
            if not is_locked:
                warn_of_missing_locks(folder)
            self._results = results = ClipFolder(self._task, self.digests, overwrite=overwrite)
            self.notes, earlier = results.notes, set(results.entries)
            results.begin()
            try:
                with collect_warnings() as later_warnings:
                    people = self._run_steps()
                row = self._make_row(people, warnings + later_warnings)
                results.finish(self._summarise(self.digests, row))
            finally:
                if deleted := sorted(earlier - results.entries.keys()):
                    results.note(f"Deleted these outdated results: {', '.join(deleted)}.")
        if retained := results.list_retained():
            status.info("Still valid from an earlier run: %s", ", ".join(retained))
        if old := results.list_old_flows():
            message = (
                "%s: another version of flowpose has computed the flow in %s. That flow is kept, "
                "although the poses are now those of this version (to compute it again, %s)"
            )
            _log.warning(message, folder, ", ".join(old), advise_key("overwrite", True))
        return people

    def _run_steps(self) -> VideoPoses:
        """Run all processing steps on the video, and return the people with their 3D poses.

        The steps detect scene cuts, track the people, estimate and refine their poses, and compute
        the optical flow. Each step saves its result in the output folder, or reuses an up-to-date
        one. Only the pose refinement is always run again.
        """
        video, plan, estimator = self._video, self._plan.poses, self._plan.poses.estimator
        # 1. Shots
        cuts = self._find_cuts()
        header = select_used(video.source, video.header, plan.video.frames).with_cuts(cuts)
        with collect_warnings() as warnings:
            warn_of_slow_motion(video.source, video.header)
            # 2. Tracks, from the files of other tools or from flowpose's tracker
            files = read_estimates(video.source, header, estimator)
            tracks = self._find_tracks(cuts) if estimator.needs_tracks else None
            # 3. Choice of people, if the user's models need their bounding boxes
            chosen = self._choose_people(tracks, header) if tracks and estimator.has_boxes else []
            # 4. The user's models
            outputs = self._run_models(header, tracks, chosen) if estimator.models else {}
            keypoints, poses = complete_estimates(outputs | files, estimator, tracks)
            # A model without boxes finds the people itself, so the choice has to wait for it.
            if not estimator.has_boxes:
                chosen = self._choose_people(keypoints, header)
            # 5. Poses
            refined = refine_poses(video, plan, keypoints, poses, chosen)
        placed = place_people(refined, plan.heights)
        people = VideoPoses(placed, video, header, plan.video, warnings)
        # The arrays of all tracks would otherwise stay in memory while the flow is computed.
        del files, tracks, outputs, keypoints, poses
        return_freed_memory()
        self._write_poses(people)
        # 6. Flow
        self._write_flows(people)
        return people

    def _find_cuts(self) -> list[int]:
        """Find the video's scene cuts, and return the number of the first frame after each cut.

        The shots between the cuts are saved as shots.csv. If that file is up to date, it is read
        instead.
        """

        def write(path: Path) -> None:
            header = self._video.header.select(check_span(self._video, self._settings))
            write_shots(path, header.with_cuts(find_shots(self._video, self._settings)))

        _, *cuts = read_first_frames(self._update("shots.csv", write))
        status.info("The video has %s.", format_count(len(cuts) + 1, "shot"))
        return cuts

    def _find_tracks(self, cuts: list[int]) -> People:
        """Track all people in the video and save them as tracks.h5, or reuse that file.

        `cuts` holds the first frame after each cut. No track continues across a cut.
        """
        settings = self._settings.model_copy(update={"cuts": cuts})

        def write(path: Path) -> None:
            with reraise_as(ModelError), sum_up_warnings():
                tracks = self._track_missing_shots(settings)
                log_people(tracks)
            write_people(path, {"tracks": tracks}, self._make_provenance("tracks.h5"))

        return read_people(self._update("tracks.h5", write))

    def _track_missing_shots(self, settings: VideoSettings) -> People:
        """Track the people in the video shot by shot, and return the tracks of the whole video.

        A shot is the run of frames between two scene cuts. The tracks of each shot are saved in a
        temporary file. After an interruption, only the shots without such a file are tracked.
        """
        video, folder = self._video.source, self._results.open_checkpoints("tracks.h5")
        networks, plan = load_mediapipe(settings.landmarks), plan_tracking(video, settings)
        files = {shot: folder / f"{shot.start}.h5" for shot in plan.shots}
        missing = plan._replace(shots=[shot for shot in files if not files[shot].exists()])
        bar = make_progress_bar("Tracking")
        with open_detector(settings.detector, self._keys.device) as detector:
            for people in track_shots(
                video, networks, detector, missing, settings.fps, progress=bar
            ):
                self._video.check_unchanged(people.searched)
                self._check_unchanged()
                write_people(files[people.searched], {"tracks": people}, _NO_PROVENANCE)
        shots = [read_people(file) for file in files.values()]
        return join_tracks(shots, plan.header, plan.used, networks.name, str(video))

    def _choose_people(self, people: People, header: FramesHeader) -> list[int]:
        """Return the IDs of the people whom the user's settings select for pose estimation.

        This also writes people.png, a picture of all detected people with their IDs, from which the
        user can choose.
        """
        video, fps = self._video.source, self._video.fps
        self._update("people.png", partial(draw_people, people=people, video=video, fps=fps))
        return choose_people(people, header, self._keys.people, self._keys.person)

    def _run_models(
        self, header: FramesHeader, tracks: People | None, chosen: list[int]
    ) -> Estimates:
        """Run the user's own pose models on the video, and save their output as model.h5.

        If that file is up to date, it is read instead. Some models need bounding boxes as input.
        They get the boxes from `tracks`, for the people whose IDs are in `chosen`.
        """

        def write(path: Path) -> None:
            with reraise_as(ModelError):
                outputs = run_pose_models(self._video, header, self._plan.poses, tracks, chosen)
            write_people(path, outputs, self._make_provenance("model.h5"))

        return read_groups(self._update("model.h5", write))

    def _write_poses(self, people: VideoPoses) -> None:
        """Write each person's pose files, and the requested exports that need no dense flow.

        Examples of such exports are BVH, COCO keypoints and the video with the skeletons.
        """
        writers = {"poses": partial(_save_each, people, ["angles.csv", "pose.npz", "pose.csv"])}
        for file in POSE_WRITERS:
            writers[file.removeprefix("pose.")] = partial(_save_each, people, [file])
        if "pose.coco.json" in self._asked and self._settings.rotate and self._task.video.is_dir():
            message = "pose.coco.json refers to the rotated frames, so also rotate the images in %s"
            _log.warning(message, self._task.video)
        others: dict[str, Callable[[Path], None]] = {
            "pose.coco.json": partial(_save_coco, people),
            "overlay.mp4": people.save,
        }
        for name, write in (writers | others).items():
            if name in self._asked:
                self._update(name, write)

    def _write_flows(self, people: VideoPoses) -> None:
        """Compute the video's optical flow, and write the requested outputs that depend on it.

        These are the web page of results and the flow exports "flo", "kitti" and "denseflow" (JPEG
        images). The web page normally shows a fast, low-resolution flow. If "flo" or "kitti" is
        requested, it shows their full-quality flow instead. If the export "rgb" is requested, the
        video's frames are saved beside the JPEG images of the flow.
        """
        stored = "flow.h5" if "flow.h5" in self._asked else "preview.h5"
        if stored in self._asked:
            with self._open_flow(stored, people) as flows:
                if self._keys.page:
                    links = self._list_links()
                    self._update("page.html", partial(people.save, flows=flows, links=links))
                for name in "flo", "kitti":
                    if name in self._asked:
                        self._update(name, partial(flows.save, format=name))
        if "denseflow" in self._asked:
            folder = self._update("denseflow", partial(self._write_jpegs, people))
            message = "denseflow: %.2f %% of the pixels are clipped to %g px."
            status.info(message, read_clipped_percent(folder), self._keys.bound)

    @contextmanager
    def _open_flow(self, name: str, people: VideoPoses) -> Iterator[OpticalFlow]:
        """Open the video's optical flow file for a `with` block, and compute it first if necessary.

        `name` is "flow.h5" for the full-quality flow, or "preview.h5" for the web page's
        low-resolution flow. The yielded sequence reads its flow fields from that file.
        """
        lazy = self._make_flow(name, people)
        source, pairs = lazy.source, lazy.pairs

        def write(path: Path) -> None:
            options = {"step_px": self._flow_step_px, **self._hardware}
            # A preview skips pairs of frames, so the header of all frames would not fit it.
            header = source.header if name == "flow.h5" else None
            flows = self._compute_in_chunks(name, lazy)
            write_flows(path, flows, self._make_provenance(name), header=header, **options)

        with open_flows(self._update(name, write)) as stored:
            results = LazyStream(lambda t: stored.results[t // pairs.step], range(pairs.stop))
            yield OpticalFlow(replace(source, results=results), pairs)

    @property
    def _flow_step_px(self) -> float:
        """The step of the stored flows. It is 0 for an exact inference, which keeps float32."""
        return 0 if self._plan.flow.inference == "exact" else FLOW_STEP_PX

    def _make_flow(self, name: str, people: VideoPoses) -> OpticalFlow:
        """Set up the video's optical flow as a lazy sequence, which computes each flow on access.

        The poses of `people` are used to improve the flow on their bodies. `name` is the file that
        the flow is for. "flow.h5" gets the full quality. "preview.h5" is only shown on the web page
        of results, so it gets a faster, low-resolution flow for about six frame pairs per second.
        """
        settings, step = self._plan.flow, 1
        header = self._select_frames(name).with_cuts(people.header.video.cuts)
        if name == "preview.h5":
            area_px = settings.crop_area_px or _PREVIEW_CROP_AREA_PX
            step = _choose_preview_step(header)
            settings = settings.model_copy(update={"crop_area_px": area_px, "fusion": "preview"})
        device, jobs = self._keys.device, self._keys.jobs
        return make_lazy_flow(self._video, header, people, settings, device, jobs)[::step]

    def _compute_in_chunks(self, name: str, lazy: OpticalFlow) -> Iterator[Flow]:
        """Compute a video's optical flow in resumable chunks, and then yield each flow field.

        Each chunk of 16 frame pairs is saved as a temporary file. Chunks that an interrupted run
        has saved are not computed again.

        Args:
            name: The output for which the flow is computed, such as "flow.h5". Each output has its
                own temporary files.
            lazy: A lazy sequence of flow fields, which computes them when they are read.

        Yields:
            The forward flow of each pair of frames, in pixels of the scaled frames.
        """
        folder = self._results.open_checkpoints(name, **self._hardware)
        files = {start: folder / f"{start}.h5" for start in range(0, len(lazy), _CHUNK_PAIRS)}
        if missing := list(dropwhile(lambda start: files[start].exists(), files)):
            # All chunks come from one loop, so that no core is idle at the end of a chunk.
            with closing(lazy.source.read(lazy.pairs[missing[0] :])) as results:
                for start in missing:
                    flows = (forward for (forward,) in islice(results, _CHUNK_PAIRS))
                    draft = folder / "draft"
                    write_flows(draft, flows, _NO_PROVENANCE, step_px=self._flow_step_px)
                    self._check_unchanged()
                    draft.replace(files[start])
                # This completes the progress bar.
                next(results, None)
        for file in files.values():
            with open_flows(file) as chunk:
                yield from (chunk[t] for t in range(len(chunk)))

    def _list_links(self) -> list[str]:
        """List the files to which the web page links, as paths relative to the output folder.

        An export with a file for each frame is represented by its folder. HDF5 files are left out.
        """
        entries = self._results.entries
        files = [file for name in self._asked if name in entries for file in entries[name].files]
        paths = {re.sub(r"\b(flo|kitti|denseflow|openpose)/.*", r"\1/", file) for file in files}
        paths |= {f"{name}/" for name in ("flo", "kitti", "denseflow") if name in self._asked}
        return sorted(path for path in paths if not path.endswith((".h5", ".html", ".html.mp4")))

    def _write_jpegs(self, people: VideoPoses, path: Path) -> None:
        """Export the video's optical flow as JPEG images (the "denseflow" format) into `path`.

        The flow is read from the file flow.h5 if that is up to date. If it is not, the flow is
        computed without creating this large file.
        """
        if self._results.is_current("flow.h5"):
            with self._open_flow("flow.h5", people) as stored:
                return stored.save(path, "denseflow", bound=self._keys.bound)
        flows = self._make_flow("flow.h5", people)
        computed = self._compute_in_chunks("denseflow", flows)
        export_flow(path, computed, flows.header, "denseflow", self._keys.bound)

    def _make_row(self, people: VideoPoses, warnings: list[str]) -> ClipRow:
        """Collect this video's row for videos.csv, the overview table of all processed videos.

        The row has the numbers of frames, shots and people, and a column of warnings. That column
        holds this run's `warnings`, and the saved warnings of any other results that earlier runs
        left in the output folder.
        """
        entries, retained = self._results.entries, self._results.list_retained()
        earlier = [message for name in retained for message in entries[name].warnings]
        row = {
            "frames": len(self._select_frames("flow.h5").index),
            "shots": len(people.shots),
            "people": len(people),
            "warnings": "; ".join(dict.fromkeys(warnings + earlier)),
        }
        if "denseflow" in entries and self._results.has("denseflow", entries["denseflow"].record):
            row["clipped_percent"] = round(read_clipped_percent(self._task.folder / "denseflow"), 4)
        return row

    def _summarise(self, digests: dict[Digest, str], row: ClipRow) -> Summary:
        """Build the content of the marker file that says that a video's output folder is complete.

        The marker lets later runs skip this video. The caller writes it to disk.

        Returns:
            Both arguments, together with hashes of the input files' current sizes and dates.

        Raises:
            InputError: An input file has changed during the run.
        """
        video_state = read_video_state(self._task.video)
        # The content is checked after the metadata is read, so that no edit goes unnoticed.
        self._video.check_unchanged()
        self._check_unchanged()
        return Summary(video_state, self._states, digests, row)

    def renew_summary(self) -> bool:
        """Check whether a video's results are up to date, and if so, mark its folder as complete.

        The folder's completion marker stores the paths and dates of the input files, so that a run
        can skip the video without hashing it. Moving or copying a data set changes these paths and
        dates. This method therefore compares the files' contents, and then rewrites the marker.

        Returns:
            True if all requested results are up to date, so that `run` is not needed. Results from
            an older version of flowpose count as up to date here.
        """
        if not (self._task.folder / HIDDEN).is_dir():
            return False
        with exclusive(self._task.folder / HIDDEN / "lock"):
            if not (summary := read_summary(self._task.folder)):
                return False
            digests: dict[Digest, str] = {**self.digests, "version": summary.digests["version"]}
            results = ClipFolder(self._task, digests)
            if is_finished := results.is_finished():
                results.finish(self._summarise(digests, summary.row))
        return is_finished

    def _update(self, name: str, write: Callable[[Path], None]) -> Path:
        """Create the output `name`, such as "tracks.h5", with `write`, unless it is up to date.

        Returns the path of the output in the video's output folder. If an input file or flowpose's
        code changes while `write` runs, the new output is discarded, and an InputError is raised.
        """

        def write_and_check(path: Path) -> None:
            write(path)
            self._video.check_unchanged()
            self._check_unchanged()

        return self._results.update(name, write_and_check)

    def _check_unchanged(self) -> None:
        """Raise an InputError if flowpose's code or a user's file has changed since the run began.

        A user's files are, for example, the code and the weights of their pose model. These are
        hashed at the start, but loaded only when needed. After an edit in between, a result would
        be saved with the hashes of files that did not produce it.
        """
        remedy = "run the same command again"
        check(read_version() == VERSION, "flowpose", "updated while it was running", remedy)
        for path, earlier in self._hashes.items():
            if (state := read_user_state(path)) != self._states[path]:
                is_same = hash_user_files(path) == earlier
                check(is_same, path, "changed while flowpose was running", remedy)
                self._states[path] = state

    def _select_frames(self, name: str) -> FramesHeader:
        """Choose the video frames whose optical flow is computed, and the size they are scaled to.

        `name` is the output file, "flow.h5" or "preview.h5". For "flow.h5", all frames are chosen
        unless the user has selected fewer. "preview.h5" is a low-resolution flow for the web page
        of results. For it, the frames are those in which poses are estimated.
        """
        if name == "flow.h5":
            return select_flow_frames(self._video, self._keys.frames, self._keys.max_side)
        frames = self._settings.frames.model_dump(exclude={"max_side", "jpeg"})
        return select_flow_frames(self._video, frames, _PREVIEW_SIDE_PX)

    def _make_provenance(self, name: str) -> Provenance:
        """Collect the settings, input hashes and software versions behind the result file `name`.

        They are stored as attributes of that HDF5 file, such as "flow.h5", so that it can be
        reproduced.
        """
        settings = self._keys.model_dump(mode="json", include=set(map(str, MADE_FROM[name])))
        record = self._results.make_record(name) | settings
        inputs, versions = {str(self._video.source): self._video.digest}, get_software_versions()
        return Provenance("flowpose", record, count_threads(), VERSION, inputs, versions)

    def _estimate_bytes(self) -> float:
        """Estimate how much disk space the requested results will take, in bytes."""
        preview, flow = map(self._select_frames, ("preview.h5", "flow.h5"))
        for_page = _BYTES_AT_FLOW_SIZE["flow.h5"] * math.prod(preview.crop.size)
        for_page *= ("preview.h5" in self._asked) / _choose_preview_step(preview)
        for_flow = sum(
            _BYTES_AT_FULL_SIZE.get(name, 0) * math.prod(flow.video.size)
            + _BYTES_AT_FLOW_SIZE.get(name, 0) * math.prod(flow.crop.size)
            for name in self._asked
        )
        return len(preview.index) * (_FRAME_BYTES + for_page) + len(flow.index) * for_flow


def _save_each(people: VideoPoses, names: list[str], path: Path) -> None:
    """Save each person's pose in the files `names`, such as "pose.bvh", in a folder per person.

    The folders are created under `people` in the parent folder of `path`. For example, with the
    path "out/bvh", person 1 is saved as "out/people/1/pose.bvh". If a pose cannot be written in a
    format, that file is skipped with a warning.
    """
    for (number, person), name in product(people.items(), names):
        file = path.parent / "people" / str(number) / name
        try:
            person.save(file)
        except InputError as error:
            _log.warning("person %d: %s", number, str(error).replace(str(file), f"no {name}"))


def _save_coco(people: VideoPoses, path: Path) -> None:
    """Write the 2D keypoints of all people as a COCO JSON file, if there is anybody."""
    if people:
        write_coco(path, *people.values())


def _choose_preview_step(header: FramesHeader) -> int:
    """Choose n so that the flow preview on the web page is computed for every n-th frame pair.

    The web page shows the results as a video, and should get about six flow fields per second of
    playback. For example, n is 5 for a video with 30 frames per second.
    """
    return max(1, round(header.fps / compute_slowdown(header.video.fps) / _PREVIEW_RATE_HZ))
