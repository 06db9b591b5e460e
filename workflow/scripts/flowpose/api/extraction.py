"""Writing the poses and the flow of a video into a folder, and reusing what is there."""

import logging
import math
import re
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from functools import partial
from itertools import dropwhile, islice, product
from pathlib import Path
from typing import Any

from flowpose import __version__
from flowpose._utils.messages import collect_warnings
from flowpose.api.flows import FlowSource, OpticalFlow
from flowpose.api.networks import check_device, count_threads, list_network_files, load_estimator
from flowpose.api.people import VideoPoses
from flowpose.api.pose_steps import Outputs, PoseSteps
from flowpose.api.settings import Keys
from flowpose.api.video_flow import make_lazy_flow, parse_video_flow, select_flow_frames
from flowpose.arrays import File, Flow
from flowpose.errors import InputError, advise_key, check
from flowpose.exports.writers import POSE_WRITERS
from flowpose.formats import FILE_KEYS, FOLDER_KEYS
from flowpose.geometry.frames import FramesHeader
from flowpose.io.storage.atomic import format_size, hash_named_files, measure_free
from flowpose.io.storage.flow_file import open_flows, write_flows
from flowpose.io.storage.locks import exclusive
from flowpose.io.storage.model_file import read_model_outputs, write_model_outputs
from flowpose.io.storage.people_file import read_people, write_people
from flowpose.io.storage.provenance import Provenance, get_software_versions
from flowpose.io.storage.result_folder import Record, ResultFolder, status
from flowpose.io.storage.shots_file import read_first_frames, write_shots
from flowpose.io.storage.user_files import delete_bytecode, list_user_files
from flowpose.io.video.file_names import name_video
from flowpose.io.video.frame_selection import select_indices
from flowpose.io.video.snapshot import Snapshot
from flowpose.settings import ExtractionSettings
from flowpose.tracking.overview import draw_people
from flowpose.types.people import People, Tracks

# The page needs only a small flow: its longer side, and the area of the crops.
_PREVIEW_SIDE_PX, _PREVIEW_CROP_AREA_PX = 352, 20_000
# Typical bytes for each pixel of a flow, in an export and in our own file.
_FLOW_BYTES, _HDF5_BYTES = {"flo": 8, "kitti": 2}, 1.3
# The pose files and the page take about this for each frame.
_FRAME_BYTES = 20_000
# An interruption loses at most this many flows.
_PART_PAIRS = 16
_NO_PROVENANCE = Provenance("part", {}, 0, "", {})
_SINGLE_FILES = {"coco": "pose.coco.json", "overlay": "overlay.mp4"}

_log = logging.getLogger(__name__)


def extract_video(
    video: File, folder: File, settings: Keys | None = None, *, overwrite: bool = False
) -> VideoPoses:
    """Write the results of `video_poses` and `video_flow` into a folder (docs/own-video.md).

    Results of the same video, settings and version are reused, and outdated ones are deleted.
    No other file is deleted or replaced. An interrupted call continues at the shot or the part of
    the flow that it has not finished. The logger `flowpose.status` names each result.

    Args:
        video: A video file, or a folder of images.
        settings: The keys of the command's `--config`. Give models by their names.
        overwrite: Whether to reuse nothing, and to replace the results of another video.

    Returns:
        The people.

    Raises:
        InputError: A setting or the video is not valid, or another file is in the way.
        FlowposeError: The disk is full, or a download has failed.
    """
    extraction, folder = _Extraction(video, ExtractionSettings.parse(settings or {})), Path(folder)
    extraction.video.check_output(folder)
    sizes = map(format_size, (extraction.estimate_bytes(), measure_free(folder)))
    status.info("%s: the results take about %s of disk, and %s are free.", video, *sizes)
    with exclusive(folder / ".flowpose/lock"):
        results = ResultFolder(folder, path := str(Path(video).resolve()), overwrite=overwrite)
        earlier = dict(results.entries)
        for entry in earlier.values():
            # A video may be edited or moved. But if both have happened, it is another one.
            is_same = entry["video"] == path or entry["record"]["video"] == extraction.video.digest
            remedy = f"use another folder, or {advise_key('overwrite', True)}"
            check(is_same or overwrite, folder, f"it has the results of {entry['video']}", remedy)
        for name in extraction.list_results():
            results.check_unedited(name)
        try:
            people = extraction.find_poses(results, extraction.find_cuts(results))
            extraction.write_poses(results, people)
            extraction.write_flows(results, people)
        finally:
            if deleted := sorted(earlier.keys() - results.entries.keys()):
                status.info("Deleted, as they were outdated: %s", ", ".join(deleted))
    return people


class _Extraction:
    """The steps for one video. All settings are checked before the first one."""

    def __init__(self, video: File, keys: ExtractionSettings) -> None:
        self._keys, self._steps = keys, PoseSteps(keys)
        self._flow = parse_video_flow(keys.flow, jobs=keys.jobs)
        self._formats: list[Any] = [name for name in _FLOW_BYTES if name in keys.exports]
        check_device(keys.device, is_used=self._steps.uses_device or self._flow.is_network)
        given, advice = keys.model_fields_set, "export flo or kitti"
        check(self._formats or keys.page or "flow" not in given, "flow", "no effect", advice)
        problem = "no effect without an exported flow"
        check(self._formats or "max_side" not in given, "max_side", problem, advice)
        self._fill_in_name(name_video(video))
        self.video = Snapshot(video, self._steps.settings.fps)
        self._used = select_indices(self._steps.settings.frames, self.video.header.time)
        self._span = self._steps.select_span(self.video)
        self._records = self._make_records()
        # A network that cannot be loaded must not cost the earlier results.
        with load_estimator(self._flow, None, keys.device) as estimator:
            self._hardware: Keys = {"precision": estimator.precision, "device": estimator.device}

    def list_results(self) -> list[str]:
        """Name the results that these settings ask for."""
        exports = [_SINGLE_FILES.get(name, name) for name in self._keys.exports]
        exports += ["preview.h5", "page.html"] if self._keys.page else []
        exports += ["flow.h5"] if self._formats else []
        return ["shots.csv", "tracks.h5", "people.png", "poses", *exports]

    def estimate_bytes(self) -> float:
        """Estimate the disk space of all results."""
        preview, flow = map(self._select_frames, ("preview.h5", "flow.h5"))
        for_page = self._keys.page * _HDF5_BYTES * math.prod(preview.crop.size)
        for_flow = bool(self._formats) * _HDF5_BYTES * math.prod(flow.crop.size)
        for_flow += sum(_FLOW_BYTES[name] for name in self._formats) * math.prod(flow.video.size)
        return len(preview.index) * (_FRAME_BYTES + for_page) + len(flow.index) * for_flow

    def find_cuts(self, results: ResultFolder) -> list[int]:
        """Write shots.csv, and return the first frame of each shot but the first."""

        def write(path: Path) -> None:
            cuts = self._steps.find_cuts(self.video)
            self.video.check_unchanged()
            write_shots(path, self.video.header.select(self._span).with_cuts(cuts))

        _, *cuts = read_first_frames(results.update("shots.csv", self._records["shots.csv"], write))
        status.info("The video has %s.", f"{len(cuts) + 1} shots" if cuts else "1 shot")
        return cuts

    def find_poses(self, results: ResultFolder, cuts: list[int]) -> VideoPoses:
        """Do the other steps of `video_poses`, with files between them."""
        steps, video, records = self._steps, self.video, self._records

        def track(path: Path) -> None:
            cache = partial(self._keep_shot, results.open_parts("tracks.h5", records["tracks.h5"]))
            write_people(path, steps.track(video, cuts, cache).people, self._describe("tracks.h5"))

        def run_models(path: Path) -> None:
            outputs, warnings = steps.run_models(video, tracks)
            write_model_outputs(path, outputs, self._describe("model.h5"), warnings)

        with collect_warnings() as shown:
            found = read_people(results.update("tracks.h5", records["tracks.h5"], track))
            draw = partial(draw_people, people=found, video=video.source, fps=video.fps)
            results.update("people.png", records["tracks.h5"], draw)
            tracks, outputs, warnings = Tracks(found, str(video.source)), Outputs(), list[str]()
            if steps.estimator.models:
                file = results.update("model.h5", records["model.h5"], run_models)
                outputs, warnings = read_model_outputs(file)
        for message in (*found.warnings, *warnings):
            if message not in shown:
                _log.warning(message)
        people = steps.refine(video, tracks, outputs, warnings)
        for name in "poses", "preview.h5", "flow.h5":
            records[name] = {**records[name], "people": list(people)}
        return people

    def write_poses(self, results: ResultFolder, people: VideoPoses) -> None:
        """Write the results that need no dense flow."""
        exports, record = self._keys.exports, self._records["poses"]
        results.update("poses", record, partial(_save_each, people, ["pose.npz", "pose.csv"]))
        for file in POSE_WRITERS:
            if (name := file.removeprefix("pose.")) in exports:
                results.update(name, record, partial(_save_each, people, [file]))
        if "coco" in exports and people:
            results.update(_SINGLE_FILES["coco"], record, people.save)
        if "overlay" in exports:
            results.update(_SINGLE_FILES["overlay"], record, people.save)

    def write_flows(self, results: ResultFolder, people: VideoPoses) -> None:
        """Write the page with its small flow, and then the exports of the flow."""
        if self._keys.page:
            with self._open_flow(results, "preview.h5", people) as flows:
                links = self._list_links(results)
                draw = partial(people.save, flows=flows, links=links)
                results.update("page.html", {**self._records["preview.h5"], "links": links}, draw)
        if self._formats:
            with self._open_flow(results, "flow.h5", people) as flows:
                for name in self._formats:
                    results.update(name, self._records["flow.h5"], partial(flows.save, format=name))

    def _list_links(self, results: ResultFolder) -> list[str]:
        """List the exports of this run and of earlier ones. A folder stands for its many files."""
        links = {f"{name}/" for name in self._formats}
        for name, entry in results.entries.items():
            if not name.endswith((".h5", ".html")):
                links |= {re.sub(r"\b(flo|kitti|openpose)/.*", r"\1/", f) for f in entry["files"]}
        return sorted(links)

    def _keep_shot(self, folder: Path, first: int, track: Callable[[], People]) -> People:
        """Track the shot with this first frame, unless an interrupted run has finished it."""
        if not (file := folder / f"{first}.h5").exists():
            people = track()
            self.video.check_unchanged(people.searched)
            write_people(file, people, _NO_PROVENANCE)
        return read_people(file)

    def _keep_flows(self, folder: Path, source: FlowSource, lossless: bool) -> Iterator[Flow]:
        """Compute the parts of a flow that are missing in a folder. Then yield all its pairs."""
        n_pairs = len(source.has_pose)
        files = {start: folder / f"{start}.h5" for start in range(0, n_pairs, _PART_PAIRS)}
        if missing := list(dropwhile(lambda start: files[start].exists(), files)):
            # All parts come from one loop, so that no core waits at the end of a part.
            with closing(source.read(range(missing[0], n_pairs))) as results:
                for start in missing:
                    flows = (forward for (forward,) in islice(results, _PART_PAIRS))
                    write_flows(files[start], flows, _NO_PROVENANCE, lossless=lossless)
                # This completes the progress bar.
                next(results, None)
        for file in files.values():
            with open_flows(file) as part:
                yield from (part[t] for t in range(len(part)))

    @contextmanager
    def _open_flow(
        self, results: ResultFolder, name: str, people: VideoPoses
    ) -> Iterator[OpticalFlow]:
        """Do what `video_flow` does, and keep the flows in a file."""
        flow, header = self._flow, self._select_frames(name).with_cuts(people._header.video.cuts)
        if name == "preview.h5" and not flow.crop_area_px:
            flow = flow.model_copy(update={"crop_area_px": _PREVIEW_CROP_AREA_PX})
        source = make_lazy_flow(
            self.video, header, people, flow, self._keys.device, self._keys.jobs
        )

        def write(path: Path) -> None:
            options = {"lossless": flow.inference == "exact", **self._hardware}
            folder = results.open_parts(name, {**self._records[name], **self._hardware})
            flows = self._keep_flows(folder, source, options["lossless"])
            write_flows(path, flows, self._describe(name), header=header, **options)

        with open_flows(results.update(name, self._records[name], write)) as stored:
            yield OpticalFlow(replace(source, results=stored.results))

    def _select_frames(self, name: str) -> FramesHeader:
        """The preview has the frames of the poses."""
        if name == "flow.h5":
            return select_flow_frames(self.video, self._keys.frames, self._keys.max_side)
        frames = self._steps.settings.frames.model_dump(exclude={"max_side", "jpeg"})
        return select_flow_frames(self.video, frames, _PREVIEW_SIDE_PX)

    def _fill_in_name(self, name: str) -> None:
        """Replace `{sequence}` in the paths of another tool's files."""
        for source in filter(None, (self._steps.estimator.pose, self._steps.estimator.keypoints)):
            for key in source.keys() & {*FILE_KEYS, *FOLDER_KEYS}:
                source[key] = source[key].replace("{sequence}", name)

    def _make_records(self) -> dict[str, Record]:
        """Say what each result is made from. Each record includes those of the steps before it."""
        steps, keys, settings = self._steps, self._keys, self._steps.settings
        models = {
            kind: dict(item) | _hash_files("estimator", item.model, [item.weights, *item.files])
            for kind, item in steps.estimator.models.items()
        }
        sources = filter(None, (steps.estimator.pose, steps.estimator.keypoints))
        files = [source.get(key) for source in sources for key in (*FILE_KEYS, *FOLDER_KEYS)]
        lifter = [name for name in [steps.refinement.network] if isinstance(name, str)]
        chosen = {"people": keys.people, "person": keys.person}

        shots: dict[str, Any] = {"video": self.video.digest, "version": __version__}
        shots["shots"] = {"frames": str(self._span), "fps": settings.fps, "cuts": settings.cuts}
        tracks = shots | {"tracks": _hash_files("detector", settings.detector, [])}
        tracks["tracks"]["restarts_step"] = steps.restarts_step and self._used.step > 1
        tracks["tracks"]["frames"] = str(self._used)
        tracks["tracks"] |= settings.model_dump(include={"crop", "detector"})
        model = tracks | {"models": models, "boxes": chosen if steps.estimator.has_boxes else None}
        poses = model | settings.model_dump(include={"focal_length", "intrinsics"})
        poses["estimator"] = steps.estimator.model_dump() | _hash_files("estimator", "", files)
        poses["refinement"] = steps.refinement.model_dump() | _hash_files("refinement", "", lifter)
        poses["heights"] = keys.heights
        network = _hash_files("flow", "", list_network_files(self._flow))
        preview = poses | {"flow": self._flow.model_dump() | network}
        header = self._select_frames("flow.h5")
        flow = preview | {"frames": str(header.frame_range), "size": header.crop.size}
        return {
            "shots.csv": shots,
            "tracks.h5": tracks,
            "model.h5": model,
            "poses": poses,
            "preview.h5": preview,
            "flow.h5": flow,
        }

    def _describe(self, name: str) -> Provenance:
        """Make the attributes of an HDF5 file."""
        self.video.check_unchanged()
        inputs, versions = {str(self.video.source): self.video.digest}, get_software_versions()
        return Provenance("flowpose", self._records[name], count_threads(), "", inputs, versions)


def _hash_files(key: str, model: object, paths: Iterable[str | None]) -> dict[str, Any]:
    """Hash a user's model and further files; see `list_user_files`."""
    problem = "a function cannot be compared with that of an earlier run"
    check(isinstance(model, str), key, problem, "give its name, such as my.py:build")
    files = list_user_files(key, str(model), paths)
    delete_bytecode(files)
    # The names count, too: OpenPose's have the numbers of the frames.
    return {"sha256": hash_named_files(map(Path, files))} if files else {}


def _save_each(people: VideoPoses, names: list[str], path: Path) -> None:
    """Write files of each person into the folder `people` beside a path. A failure is a warning."""
    for (number, person), name in product(people.items(), names):
        file = path.parent / "people" / str(number) / name
        try:
            person.save(file)
        except InputError as error:
            _log.warning("person %d: %s", number, str(error).replace(str(file), f"no {name}"))
