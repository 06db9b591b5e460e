"""The steps from a video to everybody's pose. They run the stages of a study for each person."""

import logging
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial

from flowpose._utils.messages import collect_warnings
from flowpose.api.clip import find_tracks, make_progress_bar, read_files, run_models, to_sources
from flowpose.api.people import Person, VideoPoses
from flowpose.api.settings import parse_part, parse_selection, parse_video
from flowpose.errors import InputError, advise_key, check
from flowpose.estimates.assembly.frame_choice import choose_frames
from flowpose.estimates.assembly.sources import Sources, select_keypoint_rows
from flowpose.io.video.image_array import VideoInput
from flowpose.io.video.snapshot import Snapshot
from flowpose.kinematics.scene import place_people
from flowpose.settings import EstimateSettings, PoseSettings
from flowpose.settings.extraction import PeopleSettings
from flowpose.settings.parts import MAX_PEOPLE
from flowpose.stages.assemble_estimates import assemble_estimates
from flowpose.stages.refine_pose import refine_pose
from flowpose.tracking.given_keypoints import track_keypoints
from flowpose.types.estimates import Detections, Joints, align_to_video
from flowpose.types.model_output import ModelOutput
from flowpose.types.people import Tracks

# The outputs of the pose models, by names such as "pose". In boxes, they are "1/pose" and so on.
Outputs = dict[str, ModelOutput]

_log = logging.getLogger(__name__)


class PoseSteps:
    """The three steps of `video_poses`. The command keeps the results of the first two in files.

    Raises:
        InputError: A setting is not valid, or has no effect.
    """

    def __init__(self, keys: PeopleSettings) -> None:
        self._keys = keys
        self.settings = parse_video(
            parse_selection(keys.frames),
            crop=keys.crop or "person",
            fps=keys.fps,
            focal_length=keys.focal_length,
            intrinsics=keys.intrinsics,
            detector=keys.detector,
        )
        self.estimator = estimator = parse_part("estimator", keys.estimator, EstimateSettings)
        self.refinement = refinement = parse_part("refinement", keys.refinement, PoseSettings)
        self._heights = dict(enumerate(keys.heights, keys.person or 1))

        names_flow = keys.refinement == "guided" or "flow" in refinement.model_fields_set
        problem = "only a Clip or a study can follow a dense flow"
        check(refinement.flow == "sparse" or not names_flow, "refinement", problem, "leave it out")
        for name in refinement.model_fields_set & {"sigma_flow_m", "sigma_flow_per_speed"}:
            check(refinement.follow_flow, f"refinement.{name}", "no effect without follow_flow")
        if keys.person:
            check(keys.people == MAX_PEOPLE, "people", "no effect if one person is chosen")
            check(len(keys.heights) < 2, "heights", "give only that of the chosen person")
        needs_tracks = estimator.has_boxes or not (estimator.pose and estimator.keypoints)
        problem = "no effect, as the estimator finds the people itself"
        check(needs_tracks or keys.detector == "mediapipe", "detector", problem)
        check(needs_tracks or not keys.crop, "crop", problem)
        for kind, model in estimator.models.items():
            check(not model.conda, f"estimator.{kind}.conda", "only a study has this key")
        built = [keys.detector, *(item.model for item in estimator.models.values() if item.gpu)]
        self.uses_device = any(isinstance(name, str) and name != "mediapipe" for name in built)

    def run(self, video: Snapshot) -> VideoPoses:
        """Do all three steps."""
        tracks = self.track(video)
        return self.refine(video, tracks, *self.run_models(video, tracks))

    def track(self, video: Snapshot) -> Tracks:
        """Find everybody, also those who will not be taken."""
        return find_tracks(video.source, self.settings, self._keys.device, allow_nobody=True)

    def run_models(self, video: Snapshot, tracks: Tracks) -> tuple[Outputs, list[str]]:
        """Run the user's pose models, if there are any. Return their outputs and their warnings.

        Raises:
            InputError: A model fails for everybody.
        """
        found, errors = tracks.people, {}
        run = partial(run_models, video.source, self.estimator, self.settings, self._keys.device)
        numbers = self._take(found.count, found.spectators) if self.estimator.has_boxes else []
        with collect_warnings() as warnings:
            outputs = run(None, allow_nobody=True)
            for number in numbers:
                try:
                    own = run(found.select_person(number), allow_nobody=True)
                    outputs |= {f"{number}/{kind}": output for kind, output in own.items()}
                except InputError as error:
                    errors[number] = error
            if errors and len(errors) == len(numbers):
                raise errors[numbers[0]]
            for failure in errors.items():
                _log.warning("person %d: left out, because the model has failed: %s", *failure)
        return outputs, warnings

    def refine(
        self, video: Snapshot, tracks: Tracks, outputs: Outputs, earlier: list[str]
    ) -> VideoPoses:
        """Refine each person's pose, and place all in one world. `earlier` are the warnings."""
        found, people = tracks.people, {}
        with collect_warnings() as warnings:
            for number, sources in self._choose(tracks, outputs).items():
                with _warn_of_failure(number):
                    if self.estimator.has_boxes:
                        own = to_sources(outputs, self.estimator, f"{number}/")
                        if not (own.pose or own.keypoints):
                            continue
                        sources = own | _match(sources, tracks, number)
                    people[number] = self._refine_one(video.source, tracks, number, sources)
            for number in sorted(self._heights.keys() - people.keys()):
                _log.warning("the height of person %d is not used, as they have no pose", number)
        poses = {number: person._comparison for number, person in people.items()}
        for number, placed in place_people(poses, self._heights).items():
            people[number]._comparison = placed
        video.check_unchanged()
        # Only decoding shows whether the last frame is sound.
        video.header = found.header
        header = found.header.select(found.searched)
        return VideoPoses(people, video, header, [*found.warnings, *earlier, *warnings])

    def _refine_one(self, video: VideoInput, tracks: Tracks, n: int, sources: Sources) -> Person:
        """Assemble and refine the pose of person n. Its frames follow the boxes, if it has any."""
        height, whole = self._heights.get(n), tracks.people.header
        settings = self.settings.model_copy(update={"height": height})
        boxes = replace(tracks, person=n) if self.estimator.has_boxes else None
        followed = Sources(keypoints=boxes or sources.keypoints)
        header = choose_frames(video, whole, followed, settings, only_with_person=True)
        initial = assemble_estimates(sources, settings, video=video, header=header, boxes=boxes)
        error_mm, bar = self.estimator.error_mm, make_progress_bar("Refining a pose")
        refined = refine_pose(
            initial, self.refinement, height=height, error_mm=error_mm, progress=bar
        )
        return Person(replace(initial, track=replace(initial.track, person=n)), refined.pose)

    def _take(self, count: int, spectators: tuple[int, ...]) -> list[int]:
        """Take the first ones of `count` people who are no spectators, or only `person`."""
        if person := self._keys.person:
            check(person <= count, f"person: {person}", f"the video has {count}", "see people.png")
            return [person]
        return [n for n in range(1, count + 1) if n not in spectators][: self._keys.people]

    def _choose(self, tracks: Tracks, outputs: Outputs) -> dict[int, Sources]:
        """Choose the people, and select the estimates of each, apart from those in their boxes."""
        estimator, people, max_people = self.estimator, tracks.people, self._keys.people
        shared = read_files(estimator) | to_sources(outputs, estimator)
        shared |= Sources(
            None if estimator.pose else tracks, None if estimator.keypoints else tracks
        )
        pose, keypoints, video = shared.pose, shared.keypoints, people.header.video
        if isinstance(keypoints, Detections) and not estimator.has_boxes:
            found, spectators = [keypoints], tuple[int, ...]()
            if len(keypoints.crowded_frames):
                aligned = align_to_video(keypoints, video)
                found, spectators = track_keypoints(aligned, people.searched, video)
                found = [
                    replace(k, frame_range=range(k.frames.min(), k.frames.max() + 1)) for k in found
                ]
            everybody = {number: Sources(pose, own) for number, own in enumerate(found, 1)}
        else:
            everybody = {n: _select(shared, n) for n in range(1, people.count + 1)}
            spectators = people.spectators

        numbers = self._take(len(everybody), spectators)
        n_performers = len(everybody) - len(spectators)
        if isinstance(pose, Joints) and pose.centres is None and n_performers > 1:
            numbers = numbers[:1]
            message = "the estimator has one pose for %d people. It is used for person %d, but may "
            _log.warning(message + "be of somebody else (set boxes: true)", n_performers, *numbers)
        elif not self._keys.person and n_performers > max_people:
            advice = advise_key("people", n_performers)
            _log.warning("only %d of %d people are taken (%s)", max_people, n_performers, advice)
        elif not numbers and self.settings.detector != "mediapipe":
            _log.warning("nobody was found")
        elif not numbers:
            advice = advise_key("detector", "facebook/detr-resnet-50")
            _log.warning("nobody was found (for another detector, %s)", advice)
        return {number: everybody[number] for number in numbers}


@contextmanager
def _warn_of_failure(number: int) -> Iterator[None]:
    """Name a person in the warnings of a `with`, and turn their failure into a warning."""
    with collect_warnings(f"person {number}: "):
        try:
            yield
        # Degenerate poses can also fail in the numerics.
        except (InputError, ArithmeticError, ValueError) as error:
            _log.info("person %d has failed", number, exc_info=error)
            _log.warning("left out, because the pose has failed: %s", error)


def _select(sources: Sources, number: int) -> Sources:
    """Let the tracks among some sources stand for one person."""
    tracked = {kind: item for kind, item in vars(sources).items() if isinstance(item, Tracks)}
    return replace(
        sources, **{kind: replace(item, person=number) for kind, item in tracked.items()}
    )


def _match(sources: Sources, tracks: Tracks, number: int) -> Sources:
    """Keep only those of another tool's keypoints that lie on one tracked person."""
    if not isinstance(sources.keypoints, Detections) or tracks.people.count == 1:
        return sources
    track = tracks.people.select_person(number)
    return replace(sources, keypoints=select_keypoint_rows(sources.keypoints, track))
