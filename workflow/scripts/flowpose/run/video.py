"""Writing the poses and the flow of a video into a folder, and reusing what is there."""

import logging
import math
import re
from collections.abc import Callable, Iterable, Iterator
from contextlib import closing, contextmanager
from dataclasses import replace
from functools import lru_cache, partial
from itertools import chain, dropwhile, islice, product
from pathlib import Path
from typing import Any

from flowpose import __version__
from flowpose._utils.messages import collect_warnings
from flowpose.api.clip import find_tracks
from flowpose.api.flows import FlowSource, OpticalFlow
from flowpose.api.networks import check_device, count_threads, list_network_files, load_estimator
from flowpose.api.people import VideoPoses
from flowpose.api.poses import check_span, estimate_poses, find_shots, plan_poses
from flowpose.api.settings import Keys
from flowpose.api.video_flow import make_lazy_flow, parse_video_flow, select_flow_frames
from flowpose.arrays import File, Flow
from flowpose.errors import InputError, advise_key, check
from flowpose.exports.flow_formats import export_flow, read_clipped_percent
from flowpose.exports.mmaction import write_skeletons
from flowpose.formats import FILE_KEYS, FOLDER_KEYS
from flowpose.geometry.frames import FramesHeader
from flowpose.guided.adaptation.candidates import resize_flow
from flowpose.io.storage.atomic import format_size, hash_named_files, measure_free, read_state
from flowpose.io.storage.flow_file import open_flows, write_flows
from flowpose.io.storage.locks import exclusive
from flowpose.io.storage.people_file import read_groups, read_people, write_people
from flowpose.io.storage.provenance import Provenance, get_software_versions
from flowpose.io.storage.result_folder import Record, ResultFolder, status
from flowpose.io.storage.shots_file import read_first_frames, write_shots
from flowpose.io.storage.summary_file import read_states
from flowpose.io.storage.user_files import delete_bytecode, list_user_files
from flowpose.io.video.file_names import list_files, name_video
from flowpose.io.video.frame_selection import select_indices
from flowpose.io.video.snapshot import Snapshot
from flowpose.people.sources.estimator import Found
from flowpose.people.writers import POSE_WRITERS
from flowpose.settings import ExtractionSettings
from flowpose.tracking.overview import draw_people
from flowpose.types.people import People

# The page needs only a small flow: its longer side, and the area of the crops.
_PREVIEW_SIDE_PX, _PREVIEW_CROP_AREA_PX = 352, 20_000
# Typical bytes for each pixel of a flow, in an export and in our own file.
_FLOW_BYTES, _HDF5_BYTES = {"flo": 8, "kitti": 2, "denseflow": 0.1}, 1.3
# The pose files and the page take about this for each frame.
_FRAME_BYTES = 20_000
# An interruption loses at most this many flows.
_PART_PAIRS = 16
_NO_PROVENANCE = Provenance("part", {}, 0, "", {})
_SINGLE_FILES = {"coco": "pose.coco.json", "mmaction": "skeletons.npz", "overlay": "overlay.mp4"}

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
    keys = ExtractionSettings.parse(settings or {})
    return Extraction(video, name_video(video), keys).run(Path(folder), overwrite=overwrite)


class ExtractionPlan:
    """The settings, checked as far as that is possible without a video.

    Attributes:
        formats: Those of the flow's exports.
        model_files: The files of the user's own networks, by their parts.
        listed: The paths that the settings name for these, which may be folders.

    Raises:
        InputError: A setting is not valid or has no effect, or a network's file is missing.
    """

    def __init__(self, keys: ExtractionSettings) -> None:
        self.poses = plan = plan_poses(keys)
        self.flow = flow = parse_video_flow(keys.flow, jobs=keys.jobs)
        self.formats: list[Any] = [name for name in _FLOW_BYTES if name in keys.exports]
        check_device(keys.device, is_used=plan.uses_device or flow.is_network)
        given, advice = keys.model_fields_set, "export flo, kitti or denseflow"
        check(self.formats or keys.page or "flow" not in given, "flow", "no effect", advice)
        problem = "no effect without an exported flow"
        check(self.formats or "max_side" not in given, "max_side", problem, advice)
        has_bound = "denseflow" in self.formats
        check(has_bound or "bound" not in given, "bound", "no effect", "export denseflow")

        lifter = [name for name in [plan.refinement.network] if isinstance(name, str)]
        self.model_files = {
            "detector": _list_files("detector", plan.video.detector, []),
            "refinement": _list_files("refinement", "", lifter),
            "flow": list_network_files(flow),
        }
        self.listed = list(flow.files)
        for kind, item in plan.estimator.models.items():
            paths = list(filter(None, [item.weights, *item.files]))
            self.model_files[kind] = _list_files("estimator", item.model, paths)
            self.listed += paths


class Extraction:
    """The steps for one video. All settings are checked before the first one.

    Args:
        name: It replaces `{sequence}` in the paths of another tool's files.

    Attributes:
        model_states: Those of the files of the user's networks, before they were read.
        input_states: The same with the video and with another tool's files.
        result_states: After `run`, those of the results, by their paths within the folder.
        deleted: After `run`, the names of the outdated results that it has not written again.
    """

    def __init__(self, video: File, name: str, keys: ExtractionSettings) -> None:
        plan = ExtractionPlan(keys)
        self._keys, self._plan = keys, plan.poses
        self._flow, self._formats = plan.flow, plan.formats
        # The JPEGs are for those who have no room for the full flow.
        self._keeps_flow = bool(set(plan.formats) - {"denseflow"})
        given = self._fill_in_name(name)
        estimates, video = _list_files("estimator", "", given), Path(video).absolute()
        self.model_states = read_states(chain(*plan.model_files.values()))
        others: list[File] = [video, *list_files(video), *plan.listed, *given, *estimates]
        self.input_states = self.model_states | read_states(others)
        self.video = Snapshot(video, self._plan.video.fps)
        self._used = select_indices(self._plan.video.frames, self.video.header.time)
        self._span = check_span(self.video, self._plan.video)
        self._records = self._make_records(plan.model_files | {"estimates": estimates})

    def run(self, folder: Path, *, overwrite: bool) -> VideoPoses:
        """Write all results; see `extract_video`."""
        self.video.check_output(folder)
        # A network that cannot be loaded must not cost the earlier results.
        with load_estimator(self._flow, None, self._keys.device, is_lazy=True) as estimator:
            self._hardware: Keys = {"precision": estimator.precision, "device": estimator.device}
        sizes = map(format_size, (self.estimate_bytes(), measure_free(folder)))
        status.info("%s: the results take about %s of disk, and %s are free.", folder, *sizes)
        with exclusive(folder / ".flowpose/lock"):
            results = self._open_folder(folder, overwrite)
            try:
                people = self.find_poses(results, self.find_cuts(results))
                self.write_poses(results, people)
                self.write_flows(results, people)
            finally:
                self.deleted = results.report_deleted()
            self.result_states = read_states(_list_paths(results), folder)
        return people

    def _open_folder(self, folder: Path, overwrite: bool) -> ResultFolder:
        """Raise an InputError if it has another video's results, or if a file is in the way."""
        path = str(Path(str(self.video.source)).resolve())
        results = ResultFolder(folder, path, overwrite=overwrite)
        for entry in results.entries.values():
            # A video may be edited or moved. But if both have happened, it is another one.
            is_same = entry["video"] == path or entry["record"].get("video") == self.video.digest
            remedy = f"use another folder, or {advise_key('overwrite', True)}"
            check(is_same or overwrite, folder, f"it has the results of {entry['video']}", remedy)
        for name in self.list_results():
            results.check_unedited(name)
        return results

    def list_results(self) -> list[str]:
        """Name the results that these settings ask for."""
        exports = [_SINGLE_FILES.get(name, name) for name in self._keys.exports]
        exports += ["preview.h5", "page.html"] if self._keys.page else []
        exports += ["flow.h5"] if self._keeps_flow else []
        return ["shots.csv", "tracks.h5", "model.h5", "people.png", "poses", *exports]

    def estimate_bytes(self) -> float:
        """Estimate the disk space of all results."""
        preview, flow = map(self.select_frames, ("preview.h5", "flow.h5"))
        for_page = self._keys.page * _HDF5_BYTES * math.prod(preview.crop.size)
        for_flow = bool(self._formats) * _HDF5_BYTES * math.prod(flow.crop.size)
        for_flow += sum(_FLOW_BYTES[name] for name in self._formats) * math.prod(flow.video.size)
        return len(preview.index) * (_FRAME_BYTES + for_page) + len(flow.index) * for_flow

    def find_cuts(self, results: ResultFolder) -> list[int]:
        """Write shots.csv, and return the first frame of each shot but the first."""

        def write(path: Path) -> None:
            cuts = find_shots(self.video, self._plan.video)
            self.video.check_unchanged()
            write_shots(path, self.video.header.select(self._span).with_cuts(cuts))

        _, *cuts = read_first_frames(results.update("shots.csv", self._records["shots.csv"], write))
        status.info("The video has %s.", f"{len(cuts) + 1} shots" if cuts else "1 shot")
        return cuts

    def find_poses(self, results: ResultFolder, cuts: list[int]) -> VideoPoses:
        """Do what `video_poses` does, and keep the people of the tracker and of the models."""
        video, records = self.video, self._records

        def track(*arguments: Any, **options: Any) -> People:
            def run() -> Found:
                parts = results.open_parts("tracks.h5", records["tracks.h5"])
                cache = partial(self._keep_shot, parts)
                return {"tracks": find_tracks(*arguments, cache=cache, **options)}

            return self._keep_people(results, "tracks.h5", run)["tracks"]

        def show(people: People) -> None:
            draw = partial(draw_people, people=people, video=video.source, fps=video.fps)
            results.update("people.png", records["people.png"], draw)

        cache = partial(self._keep_people, results, "model.h5")
        people = estimate_poses(video, self._plan, cuts, track=track, show=show, cache=cache)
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
        if "mmaction" in exports:
            header = self.select_frames("flow.h5")
            write = partial(write_skeletons, people=people, header=header)
            rows = {"frames": str(header.frame_range)}
            results.update(_SINGLE_FILES["mmaction"], {**record, **rows}, write)
        if "overlay" in exports:
            results.update(_SINGLE_FILES["overlay"], record, people.save)

    def write_flows(self, results: ResultFolder, people: VideoPoses) -> None:
        """Write the page with its small flow, and then the exports of the flow."""
        if self._keys.page:
            with self._open_flow(results, "preview.h5", people) as flows:
                links = self._list_links(results)
                draw = partial(people.save, flows=flows, links=links)
                results.update("page.html", {**self._records["preview.h5"], "links": links}, draw)
        if self._keeps_flow:
            with self._open_flow(results, "flow.h5", people) as flows:
                for name in sorted(set(self._formats) - {"denseflow"}):
                    results.update(name, self._records["flow.h5"], partial(flows.save, format=name))
        if "denseflow" in self._formats:
            record = {**self._records["flow.h5"], "bound": self._keys.bound}
            folder = results.update(
                "denseflow", record, partial(self._write_jpegs, results, people)
            )
            message = "denseflow: %.2f %% of the pixels are clipped to %g px."
            status.info(message, read_clipped_percent(folder), self._keys.bound)

    def _write_jpegs(self, results: ResultFolder, people: VideoPoses, path: Path) -> None:
        """Write denseflow's files from flow.h5, or else from parts that are deleted afterwards."""
        record, bound = self._records["flow.h5"], self._keys.bound
        if results.is_current("flow.h5", record):
            with self._open_flow(results, "flow.h5", people) as stored:
                return stored.save(path, "denseflow", bound=bound)
        source = self._make_flow("flow.h5", people)
        folder = results.open_parts("denseflow", {**record, **self._hardware})
        header = source.header.scale_to(None)
        flows = (
            resize_flow(flow, header.video.size[::-1]) for flow in self._keep_flows(folder, source)
        )
        export_flow(path, flows, header, "denseflow", bound)

    def _list_links(self, results: ResultFolder) -> list[str]:
        """List the exports of this run and of earlier ones."""
        paths = {f"{name}/" for name in self._formats} | _list_paths(results)
        return sorted(path for path in paths if not path.endswith((".h5", ".html", ".html.mp4")))

    def _keep_people(self, results: ResultFolder, name: str, run: Callable[[], Found]) -> Found:
        """Keep the result of a source in a file. Its warnings are repeated when it is reused."""

        def write(path: Path) -> None:
            write_people(path, run(), self._describe(name))

        with collect_warnings() as shown:
            found = read_groups(results.update(name, self._records[name], write))
        for message in chain.from_iterable(people.warnings for people in found.values()):
            if message not in shown:
                _log.warning(message)
        return found

    def _keep_shot(self, folder: Path, first: int, track: Callable[[], People]) -> People:
        """Track the shot with this first frame, unless an interrupted run has finished it."""
        if not (file := folder / f"{first}.h5").exists():
            people = track()
            self.video.check_unchanged(people.searched)
            write_people(file, {"tracks": people}, _NO_PROVENANCE)
        return read_people(file)

    def _keep_flows(self, folder: Path, source: FlowSource) -> Iterator[Flow]:
        """Compute the parts of a flow that are missing in a folder. Then yield all its pairs."""
        n_pairs, lossless = len(source.has_pose), self._flow.inference == "exact"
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
        source = self._make_flow(name, people)

        def write(path: Path) -> None:
            options = {"lossless": self._flow.inference == "exact", **self._hardware}
            folder = results.open_parts(name, {**self._records[name], **self._hardware})
            flows = self._keep_flows(folder, source)
            write_flows(path, flows, self._describe(name), header=source.header, **options)

        with open_flows(results.update(name, self._records[name], write)) as stored:
            yield OpticalFlow(replace(source, results=stored.results))

    def _make_flow(self, name: str, people: VideoPoses) -> FlowSource:
        flow, header = self._flow, self.select_frames(name).with_cuts(people.header.video.cuts)
        if name == "preview.h5" and not flow.crop_area_px:
            flow = flow.model_copy(update={"crop_area_px": _PREVIEW_CROP_AREA_PX})
        return make_lazy_flow(self.video, header, people, flow, self._keys.device, self._keys.jobs)

    def select_frames(self, name: str) -> FramesHeader:
        """Select the frames of flow.h5, or of preview.h5, which has those of the poses."""
        if name == "flow.h5":
            return select_flow_frames(self.video, self._keys.frames, self._keys.max_side)
        frames = self._plan.video.frames.model_dump(exclude={"max_side", "jpeg"})
        return select_flow_frames(self.video, frames, _PREVIEW_SIDE_PX)

    def _fill_in_name(self, name: str) -> list[str]:
        """Replace `{sequence}` in the paths of another tool's files, and list these."""
        paths = []
        for source in filter(None, (self._plan.estimator.pose, self._plan.estimator.keypoints)):
            for key in filter(source.get, (*FILE_KEYS, *FOLDER_KEYS)):
                source[key] = source[key].replace("{sequence}", name)
                paths.append(source[key])
        return paths

    def _make_records(self, files: dict[str, list[str]]) -> dict[str, Record]:
        """Say what each result is made from. Each record includes those of the steps before it."""
        plan, keys, settings = self._plan, self._keys, self._plan.video
        hashes = {part: _hash_files(paths) for part, paths in files.items()}
        models = {kind: dict(item) | hashes[kind] for kind, item in plan.estimator.models.items()}
        chosen = {"people": keys.people, "person": keys.person}

        shots: dict[str, Any] = {"video": self.video.digest, "version": __version__}
        shots["shots"] = {"frames": str(self._span), "fps": settings.fps, "cuts": settings.cuts}
        tracks = shots | {"tracks": hashes["detector"]}
        tracks["tracks"]["frames"] = str(self._used)
        tracks["tracks"] |= settings.model_dump(include={"crop", "detector"})
        model = tracks | {"models": models, "boxes": chosen if plan.estimator.has_boxes else None}
        found = model | {"estimator": plan.estimator.model_dump() | hashes["estimates"]}
        poses = found | settings.model_dump(include={"focal_length", "intrinsics"})
        poses["refinement"] = plan.refinement.model_dump() | hashes["refinement"]
        poses["heights"] = keys.heights
        preview = poses | {"flow": self._flow.model_dump() | hashes["flow"]}
        header = self.select_frames("flow.h5")
        flow = preview | {"frames": str(header.frame_range), "size": header.crop.size}
        return {
            "shots.csv": shots,
            "tracks.h5": tracks,
            "model.h5": model,
            "people.png": found,
            "poses": poses,
            "preview.h5": preview,
            "flow.h5": flow,
        }

    def _describe(self, name: str) -> Provenance:
        """Make the attributes of an HDF5 file."""
        self.video.check_unchanged()
        inputs, versions = {str(self.video.source): self.video.digest}, get_software_versions()
        return Provenance("flowpose", self._records[name], count_threads(), "", inputs, versions)


def _list_files(key: str, model: object, paths: Iterable[str]) -> list[str]:
    """List a user's model and further files; see `list_user_files`."""
    problem = "a function cannot be compared with that of an earlier run"
    check(isinstance(model, str), key, problem, "give its name, such as my.py:build")
    return list_user_files(key, str(model), paths)


def _hash_files(files: list[str]) -> dict[str, Any]:
    delete_bytecode(files)
    states = tuple((Path(file).absolute(), read_state(file)) for file in files)
    return {"sha256": _hash_unchanged(states)} if files else {}


@lru_cache(maxsize=16)
def _hash_unchanged(states: tuple[tuple[Path, object], ...]) -> str:
    """A worker hashes large weights only once. The names count, as OpenPose's number the frames."""
    return hash_named_files(file for file, _ in states)


def _list_paths(results: ResultFolder) -> set[str]:
    """List the files of all results. A folder stands for its files, if each frame has one."""
    files = (file for entry in results.entries.values() for file in entry["files"])
    return {re.sub(r"\b(flo|kitti|denseflow|openpose)/.*", r"\1/", file) for file in files}


def _save_each(people: VideoPoses, names: list[str], path: Path) -> None:
    """Write files of each person into the folder `people` beside a path. A failure is a warning."""
    for (number, person), name in product(people.items(), names):
        file = path.parent / "people" / str(number) / name
        try:
            person.save(file)
        except InputError as error:
            _log.warning("person %d: %s", number, str(error).replace(str(file), f"no {name}"))
