"""The steps from a video to everybody's pose. They run the stages of a study for each person."""

import logging
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager
from dataclasses import replace
from functools import partial
from itertools import chain
from typing import NamedTuple

import numpy as np

from flowpose._utils.messages import collect_warnings, sum_up_warnings
from flowpose.api.clip import find_tracks, make_progress_bar, read_files, run_models, to_sources
from flowpose.api.networks import count_threads
from flowpose.api.people import VideoPoses
from flowpose.api.settings import parse_part, parse_selection, parse_video
from flowpose.arrays import Indices
from flowpose.errors import InputError, advise_key, check
from flowpose.flow.shots import find_cuts
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.io.video.frame_selection import (
    check_crop,
    check_frame_count,
    select_indices,
    select_span,
)
from flowpose.io.video.image_array import VideoInput
from flowpose.io.video.snapshot import Snapshot
from flowpose.people.frame_choice import choose_frames
from flowpose.people.join import assemble_estimates
from flowpose.people.matching import Sources, select_keypoint_rows
from flowpose.people.numbering import number_like_video
from flowpose.people.person import Person
from flowpose.people.scene import place_people
from flowpose.people.sources.tracker import ShotCache
from flowpose.settings import EstimateSettings, PoseSettings, VideoSettings
from flowpose.settings.extraction import PeopleSettings
from flowpose.settings.parts import MAX_PEOPLE
from flowpose.stages.refine_pose import refine_pose
from flowpose.tracking.given_keypoints import track_keypoints
from flowpose.types.estimates import Detections, Joints, align_to_video
from flowpose.types.model_output import ModelOutput
from flowpose.types.people import People, Shot, Tracks

# The outputs of the pose models, by names such as "pose". In boxes, they are "1/pose" and so on.
Outputs = dict[str, ModelOutput]

# Somebody is taken with their whole track if there is room in most of it, or for this long.
# Otherwise, one who enters just before another one leaves would get no pose at all.
_MIN_ROOM_S = 2

_log = logging.getLogger(__name__)


class _Candidate(NamedTuple):
    """Somebody who can be taken, with the numbers of the frames in which they are seen."""

    shot: Shot
    frames: Indices
    is_spectator: bool
    sources: Sources


class PoseSteps:
    """The four steps of `video_poses`. The command keeps the results of three of them in files.

    Raises:
        InputError: A setting is not valid, or has no effect.
    """

    def __init__(self, keys: PeopleSettings) -> None:
        self._keys = keys
        self.settings = parse_video(
            parse_selection(keys.frames),
            crop=keys.crop or "person",
            fps=keys.fps,
            cuts=keys.cuts,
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
        """Do all four steps."""
        tracks = self.track(video, self.find_cuts(video))
        return self.refine(video, tracks, *self.run_models(video, tracks))

    def select_span(self, video: Snapshot) -> range:
        """Select all frames from the start to the end.

        Raises:
            InputError: Too few of them are used, or the crop does not fit.
        """
        frames, time = self.settings.frames, video.header.time
        check_frame_count(video.source, len(time), select_indices(frames, time))
        if isinstance(crop := self.settings.crop, tuple):
            check_crop(video.source, video.header.video.size, CropTransform(crop))
        return select_span(frames, time)

    def find_cuts(self, video: Snapshot) -> list[int]:
        """Find the first frame of each shot but the first."""
        span, bar = self.select_span(video), make_progress_bar("Finding the shots")
        return find_cuts(video.source, span, self.settings, threads=count_threads(), progress=bar)

    def track(self, video: Snapshot, cuts: list[int], cache: ShotCache | None = None) -> Tracks:
        """Find everybody, also those who will not be taken."""
        settings = self.settings.model_copy(update={"cuts": cuts})
        options = {"allow_nobody": True, "cache": cache}
        return find_tracks(video.source, settings, self._keys.device, **options)

    def run_models(self, video: Snapshot, tracks: Tracks) -> tuple[Outputs, list[str]]:
        """Run the user's pose models, if there are any. Return their outputs and their warnings.

        Raises:
            InputError: A model fails for everybody.
        """
        device, errors = self._keys.device, {}
        run = partial(run_models, video.source, self.estimator, allow_nobody=True, only_shot=True)
        numbers = []
        if self.estimator.has_boxes:
            numbers = self._take(_list_tracked(tracks, Sources()), tracks.people)
        with collect_warnings() as warnings, sum_up_warnings():
            outputs = run(self.settings, device, None)
            for number in numbers:
                track = tracks.people.select_person(number)
                try:
                    for kind, output in run(self._limit_to(track.searched), device, track).items():
                        outputs[f"{number}/{kind}"] = output.select_frames(track.span)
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
        """Refine each person's pose, and place it in its shot's world. `earlier` are warnings."""
        found, people = tracks.people, {}
        with collect_warnings() as warnings, sum_up_warnings():
            chosen = self._choose(tracks, outputs).items()
            for number, (shot, _, _, sources) in make_progress_bar("Refining the poses")(chosen):
                with _warn_of_failure(number):
                    if self.estimator.has_boxes:
                        own = to_sources(outputs, self.estimator, f"{number}/")
                        if not (own.pose or own.keypoints):
                            continue
                        sources = own | _match(sources, tracks, number)
                    people[number] = self._refine_one(video.source, tracks, number, shot, sources)
            for number in sorted(self._heights.keys() - people.keys()):
                _log.warning("the height of person %d is not used, as they have no pose", number)
        people = place_people(people, self._heights)
        video.check_unchanged()
        all_warnings = [*found.warnings, *earlier, *warnings]
        return VideoPoses(people, video, _list_frames(found), self.settings, all_warnings)

    def _limit_to(self, used: range) -> VideoSettings:
        """Make the settings that select exactly these frames."""
        selection = {"first": used.start, "step": used.step, "count": len(used)}
        frames = self.settings.frames.model_copy(update=selection | {"start": None, "rate": None})
        return self.settings.model_copy(update={"frames": frames})

    def _refine_one(
        self, video: VideoInput, tracks: Tracks, n: int, shot: Shot, sources: Sources
    ) -> Person:
        """Assemble and refine the pose of person n. Its frames follow the boxes, if it has any."""
        height, whole = self._heights.get(n), tracks.people.describe_video(shot)
        settings = self._limit_to(shot.searched).model_copy(update={"height": height})
        boxes = replace(tracks, person=n) if self.estimator.has_boxes else None
        followed = Sources(keypoints=boxes or sources.keypoints)
        header = choose_frames(video, whole, followed, settings, only_with_person=True)
        initial = assemble_estimates(sources, settings, video=video, header=header, boxes=boxes)
        error_mm, bar = self.estimator.error_mm, make_progress_bar("Refining a pose")
        refined = refine_pose(
            initial, self.refinement, height=height, error_mm=error_mm, progress=bar
        )
        return Person(replace(initial, track=replace(initial.track, person=n)), refined)

    def _take(self, everybody: dict[int, _Candidate], found: People) -> list[int]:
        """Take only `person`, or each performer for whom there is room for long enough."""
        if person := self._keys.person:
            problem = f"the video has {len(everybody)}"
            check(person in everybody, f"person: {person}", problem, "see people.png")
            return [person]
        rate = found.header.fps / found.searched.step
        numbers, n_taken = [], Counter[int]()
        for number, (_, frames, is_spectator, _) in everybody.items():
            n_free = sum(n_taken[frame] < self._keys.people for frame in frames)
            has_room = n_free > len(frames) / 2 or n_free >= _MIN_ROOM_S * rate
            if has_room and not is_spectator:
                numbers.append(number)
                n_taken.update(frames)
        return numbers

    def _choose(self, tracks: Tracks, outputs: Outputs) -> dict[int, _Candidate]:
        """Choose the people, and select the estimates of each, apart from those in their boxes."""
        estimator, people = self.estimator, tracks.people
        shared = read_files(estimator) | to_sources(outputs, estimator)
        if people.header.video.cuts:
            shared = _number_like_video(shared, people.header.select(people.searched))
        shared |= Sources(
            None if estimator.pose else tracks, None if estimator.keypoints else tracks
        )
        if isinstance(shared.keypoints, Detections) and not estimator.has_boxes:
            found = (_list_detected(shared, shot, people.header.video) for shot in people.shots)
            everybody = dict(enumerate(chain.from_iterable(found), 1))
        else:
            everybody = _list_tracked(tracks, shared)

        numbers = self._take(everybody, people)
        performers = [person for person in everybody.values() if not person.is_spectator]
        in_shot = Counter(person.shot for person in performers)
        has_one_pose = isinstance(shared.pose, Joints) and shared.pose.centres is None
        if has_one_pose and len(performers) > len(in_shot):
            main = {everybody[number].shot: number for number in reversed(numbers)}
            numbers = sorted(main.values())
            message = "the estimator has one pose for %d people. It is used for person %d, but may "
            message += "be of somebody else (set boxes: true)"
            for number in numbers:
                if (count := in_shot[everybody[number].shot]) > 1:
                    _log.warning(message, count, number)
        elif not self._keys.person and len(performers) > len(numbers):
            most = int(np.bincount(np.concatenate([person.frames for person in performers])).max())
            message = "only %d of %d people are taken, as %d are seen at the same time (%s)"
            _log.warning(message, len(numbers), len(performers), most, advise_key("people", most))
        elif not numbers and (self.settings.detector != "mediapipe" or not people.shots):
            _log.warning("nobody was found")
        elif not numbers:
            advice = advise_key("detector", "facebook/detr-resnet-50")
            _log.warning("nobody was found (for another detector, %s)", advice)
        return {number: everybody[number] for number in numbers}


@contextmanager
def _warn_of_failure(number: int) -> Iterator[None]:
    """Name a person in the warnings of a `with`, and turn their failure into a warning."""
    with sum_up_warnings(f"person {number}: "):
        try:
            yield
        # Degenerate poses can also fail in the numerics.
        except (InputError, ArithmeticError, ValueError) as error:
            _log.info("person %d has failed", number, exc_info=error)
            _log.warning("left out, because the pose has failed: %s", error)


def _list_frames(people: People) -> FramesHeader:
    """List the frames of all shots, also of those that were too short to be searched."""
    header = people.header.select(people.searched)
    searched = people.header.select([frame for shot in people.shots for frame in shot.searched])
    others = header.index[~np.isin(header.shot, searched.shot)]
    return people.header.select(np.union1d(searched.index, others).tolist())


def _list_tracked(tracks: Tracks, shared: Sources) -> dict[int, _Candidate]:
    """List the people whom our tracker has found, by their numbers."""
    everybody = {}
    for n in range(1, tracks.people.count + 1):
        track = tracks.people.select_person(n)
        everybody[n] = _Candidate(
            track.shots[0], track.frames, n in track.spectators, _select(shared, n)
        )
    return everybody


def _list_detected(shared: Sources, shot: Shot, video: VideoInfo) -> Iterator[_Candidate]:
    """Yield the people in another tool's keypoints in one shot, the most prominent first."""
    keypoints, used = shared.keypoints, shot.searched
    assert isinstance(keypoints, Detections)
    if not (video.cuts or len(keypoints.crowded_frames)):
        yield _Candidate(shot, np.array(used), False, shared)
        return
    found, spectators = track_keypoints(align_to_video(keypoints, video), used, video)
    for n, own in enumerate(found, 1):
        frames = np.intersect1d(own.frames[own.detected.any(1)], used)
        own = own.select_rows((own.frames >= used[0]) & (own.frames <= used[-1]))
        if len(frames):
            own = replace(own, frame_range=range(frames[0], frames[-1] + 1))
            yield _Candidate(shot, frames, n in spectators, Sources(shared.pose, own))


def _number_like_video(sources: Sources, header: FramesHeader) -> Sources:
    """Convert another tool's frame numbers, which may count only the frames of this header."""
    pose, keypoints = sources.pose, sources.keypoints
    if isinstance(pose, Joints):
        pose = number_like_video(pose, header)
    if isinstance(keypoints, Detections):
        keypoints = number_like_video(keypoints, header)
    return Sources(pose, keypoints)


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
