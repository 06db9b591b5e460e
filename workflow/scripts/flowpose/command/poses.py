"""The steps of the command `flowpose` that find the people, and write their poses."""

import logging
from functools import partial
from itertools import product
from pathlib import Path

from flowpose._utils.messages import sum_up_warnings
from flowpose.api.clip import load_mediapipe, make_progress_bar
from flowpose.api.pose_result import VideoPoses
from flowpose.api.poses import PoseEstimation, check_span, refine_poses
from flowpose.command.clip_folder import read_summary
from flowpose.command.extraction import NO_PROVENANCE, Extraction
from flowpose.doubts import Doubt
from flowpose.errors import InputError, ModelError, format_count, reraise_as
from flowpose.estimates.sources.configured import Estimates
from flowpose.estimates.tracking.detectors import open_detector
from flowpose.estimates.tracking.find_people import log_people, plan_tracking, track_shots
from flowpose.estimates.tracking.shot_tracking import join_tracks
from flowpose.geometry.frames import FramesHeader
from flowpose.io.storage.people_file import read_groups, read_people, write_people
from flowpose.io.storage.pose_file import (
    read_initial_estimate,
    read_pose,
    write_initial_estimate,
    write_pose,
)
from flowpose.io.storage.result_folder import status
from flowpose.io.storage.shots_file import read_first_frames, write_shots
from flowpose.people.person import Person
from flowpose.people.writers import POSE_WRITERS
from flowpose.settings import VideoSettings
from flowpose.types.people import People
from flowpose.viz.overview import draw_people

_log = logging.getLogger(__name__)


class SavedPoseEstimation(PoseEstimation):
    """The steps of `video_poses`, each of which saves its result, or reads an up-to-date one."""

    def __init__(self, extraction: Extraction) -> None:
        super().__init__(extraction.video, extraction.plan.poses)
        self._extraction, self.n_shots = extraction, 0

    def find_cuts(self) -> tuple[list[int], list[Doubt]]:
        """Find the cuts, and save the shots between them as shots.csv."""

        def write(path: Path) -> None:
            header = self.video.header.select(check_span(self.video, self.plan.video))
            write_shots(path, header.with_cuts(self.search_cuts()))

        _, *cuts = read_first_frames(self._extraction.update("shots.csv", write))
        self.n_shots = len(cuts) + 1
        status.info("The video has %s.", format_count(self.n_shots, "shot"))
        return cuts, [Doubt(*item) for item in self._extraction.results.entries["shots.csv"].doubts]

    def track(self, settings: VideoSettings) -> People:
        """Track all people, and save them as tracks.h5."""

        def write(path: Path) -> None:
            with reraise_as(ModelError), sum_up_warnings():
                tracks = self._track_missing_shots(settings)
                log_people(tracks)
            write_people(path, {"tracks": tracks}, self._extraction.make_provenance("tracks.h5"))

        return read_people(self._extraction.update("tracks.h5", write))

    def choose(self, people: People, header: FramesHeader) -> list[int]:
        """Draw everybody with their numbers as people.png, and then choose who gets a pose."""
        draw = partial(draw_people, people=people, video=self.video.source, fps=self.video.fps)
        results = self._extraction.results
        # The picture may show an estimator's people, whose settings only the poses' stamp has.
        if not (
            read_summary(results.path) and all(map(results.is_current, ["people.png", "poses"]))
        ):
            self._extraction.update("people.png", draw)
        return super().choose(people, header)

    def run_models(
        self, header: FramesHeader, tracks: People | None, chosen: list[int]
    ) -> Estimates:
        """Run the user's pose models, and save their output as model.h5."""
        run = super().run_models

        def write(path: Path) -> None:
            with reraise_as(ModelError):
                outputs = run(header, tracks, chosen)
            write_people(path, outputs, self._extraction.make_provenance("model.h5"))

        return read_groups(self._extraction.update("model.h5", write))

    def refine(
        self, keypoints: People, poses: People | None, chosen: list[int]
    ) -> dict[int, Person]:
        """Refine the poses, and save them under refined/, together with each person's tables."""
        people: dict[int, Person] = {}

        def write(path: Path) -> None:
            refined = refine_poses(self.video, self.plan, keypoints, poses, chosen)
            provenance = self._extraction.make_provenance("poses")
            for number, (initial, pose) in refined.items():
                before, joints, after = _locate_refined(path.parent, number)
                write_initial_estimate(before, joints, initial, provenance)
                write_pose(after, pose, provenance)
            people.update(self.place(refined))
            _save_each(people, ["angles.csv", "peaks.csv", "pose.npz", "pose.csv"], path)

        folder = self._extraction.update("poses", write).parent
        if people:
            return people
        saved = {folder / file for file in self._extraction.results.entries["poses"].files}
        files = {number: _locate_refined(folder, number) for number in chosen}
        return self.place(
            {
                number: (read_initial_estimate(before, joints), read_pose(after, with_loss=True))
                for number, (before, joints, after) in files.items()
                if after in saved
            }
        )

    def _track_missing_shots(self, settings: VideoSettings) -> People:
        """Track the people shot by shot, with a checkpoint for each, and join the shots' tracks."""
        video, folder = self.video.source, self._extraction.results.open_checkpoints("tracks.h5")
        networks, plan = load_mediapipe(settings.landmarks), plan_tracking(video, settings)
        files = {shot: folder / f"{shot.start}.h5" for shot in plan.shots}
        missing = plan._replace(shots=[shot for shot in files if not files[shot].exists()])
        bar = make_progress_bar("Tracking")
        with open_detector(settings.detector, self.plan.keys.device) as detector:
            for people in track_shots(
                video, networks, detector, missing, settings.fps, progress=bar
            ):
                self._extraction.check_unchanged(people.searched)
                write_people(files[people.searched], {"tracks": people}, NO_PROVENANCE)
        shots = [read_people(file) for file in files.values()]
        return join_tracks(shots, plan.header, plan.used, networks.name, str(video))


def _locate_refined(folder: Path, number: int) -> tuple[Path, Path, Path]:
    """Name the files of a person's initial pose, keypoints and refined pose, as in a study."""
    own = folder / "refined" / str(number)
    return own / "pose_0.h5", own / "keypoints.h5", own / "pose_1.h5"


def write_exports(extraction: Extraction, people: VideoPoses) -> None:
    """Write the requested exports that need no dense flow."""
    asked, video = extraction.results.asked, extraction.task.video
    for file in POSE_WRITERS:
        if (name := file.removeprefix("pose.")) in asked and name != "glb":
            extraction.update(name, partial(_save_each, people, [file]))
    if "glb" in asked:
        extraction.update("glb", partial(_save_shots, people))
    if "pose.coco.json" in asked:
        if people.settings.rotate and video.is_dir():
            message = "pose.coco.json refers to the rotated frames, so also rotate the images in %s"
            _log.warning(message, video)
        extraction.update("pose.coco.json", people.save if people else lambda _: None)
    if "overlay.mp4" in asked:
        extraction.update("overlay.mp4", people.save)


def _save_each(people: dict[int, Person], names: list[str], path: Path) -> None:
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


def _save_shots(people: VideoPoses, path: Path) -> None:
    """Save the people of each shot in one GLB file, such as shot_1.glb, beside `path`.

    A shot without people gets no file. If a file cannot be written, it is skipped with a warning.
    """
    # At the top, this import would slow down every run without this export.
    from flowpose.exports.glb import write_glb

    for shot in sorted({person.shot for person in people.values()}):
        file = path.with_name(f"shot_{shot}.glb")
        try:
            write_glb(file, *(person for person in people.values() if person.shot == shot))
        except InputError as error:
            _log.warning("%s", str(error).replace(str(file), f"no {file.name}"))
