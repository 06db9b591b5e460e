"""The processing steps behind `video_poses`, from a video to the 3D pose of every person.

`plan_poses` validates the arguments, and `PoseEstimation.run` takes the steps in their order.
"""

import logging
from collections import deque
from dataclasses import replace
from functools import partial
from typing import NamedTuple

from flowpose._utils.messages import collect_warnings, sum_up_warnings
from flowpose.api.clip import find_tracks, make_progress_bar
from flowpose.api.networks import count_threads
from flowpose.api.pose_result import Person, VideoPoses
from flowpose.api.settings import parse_part, parse_selection, parse_video, select_video_keys
from flowpose.doubts import Doubt, add_doubts, collect_doubts
from flowpose.errors import DecodingError, InputError, ModelError, advise_key, check
from flowpose.estimates.assemble_estimates import assemble_estimates
from flowpose.estimates.choice import choose_main_people, choose_people
from flowpose.estimates.sources.configured import (
    Estimates,
    complete_estimates,
    read_estimates,
    run_models,
)
from flowpose.frames.cropped_frames import FrameExtraction
from flowpose.frames.cuts import find_cuts
from flowpose.frames.extract_frames import choose_frames
from flowpose.frames.frame_selection import (
    check_crop,
    select_span,
    select_used,
)
from flowpose.frames.video.snapshot import Snapshot
from flowpose.geometry.frames import CropTransform, FramesHeader
from flowpose.guided.refine_pose import refine_pose
from flowpose.people.scene import place_people
from flowpose.settings import EstimateSettings, PoseSettings, VideoSettings
from flowpose.settings.extraction import PeopleSettings
from flowpose.settings.video import unpack_detector
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.people import People
from flowpose.types.pose import Pose

# A person's initial estimate and refined pose.
Refined = tuple[InitialEstimate, Pose]

_log = logging.getLogger(__name__)


class PosePlan(NamedTuple):
    """The user's validated settings for estimating the poses in a video, grouped by purpose.

    Attributes:
        keys: All arguments that the user has passed to the function `video_poses`, such as which
            people to process and on which device.
        video: The settings that describe the video: frames, cuts, crop, camera and detector.
        estimator: The settings that say which files or models provide the initial 2D keypoints and
            3D poses.
        refinement: The settings of the pose refinement.
    """

    keys: PeopleSettings
    video: VideoSettings
    estimator: EstimateSettings
    refinement: PoseSettings

    @property
    def heights(self) -> dict[int, float]:
        """The body heights that the user has given, in m, by the number of each person."""
        return dict(enumerate(self.keys.heights, self.keys.person or 1))

    @property
    def uses_device(self) -> bool:
        """Whether the pose estimation loads a network whose device (CPU or GPU) can be chosen.

        This is true if the settings name a person detector other than MediaPipe's, or a pose model
        that may use a GPU. A detector or model that is passed as a Python object is already loaded,
        and so does not count.
        """
        models = [item.model for item in self.estimator.models.values() if item.gpu]
        names = [unpack_detector(self.video.detector)[0], *models]
        return any(isinstance(name, str) and name != "mediapipe" for name in names)


def plan_poses(keys: PeopleSettings) -> PosePlan:
    """Validate the user's settings for a pose estimation, and group them by processing step.

    Args:
        keys: The arguments of the function `video_poses`, or the same options from the command
            line.

    Returns:
        The settings of each processing step, with their defaults filled in.

    Raises:
        InputError: A setting is not valid, or would be ignored because of another setting.
    """
    # Each chosen person gets their own value of `person` later.
    video_keys = select_video_keys(dict(keys, person="largest"))
    video_keys |= {"frames": parse_selection(keys.frames), "crop": keys.crop or "person"}
    video = parse_video(**video_keys)
    estimator = parse_part("estimator", keys.estimator, EstimateSettings)
    refinement = parse_part("refinement", keys.refinement, PoseSettings)

    names_flow = keys.refinement == "guided" or "flow" in refinement.model_fields_set
    problem = "a dense flow is available only for a Clip or in a study with the Snakemake workflow"
    remedy = "use guided-sparse, which fits the pose to the flow at the keypoints"
    check(refinement.flow == "sparse" or not names_flow, "refinement", problem, remedy)
    for name in refinement.model_fields_set & {"sigma_flow_m", "sigma_flow_per_speed"}:
        remedy = "set follow_flow to true, or leave this setting out"
        check(refinement.follow_flow, f"refinement.{name}", "no effect without follow_flow", remedy)
    if keys.person:
        check(not keys.people, "people", "no effect together with person", "set only one of them")
        problem = "several heights are given, but the setting `person` selects a single person"
        check(len(keys.heights) < 2, "heights", problem, "give only that person's height")
    problem = "no effect, as the estimator finds the people itself (leave this setting out)"
    check(estimator.needs_tracks or keys.detector == "mediapipe", "detector", problem)
    for name in "crop", "landmarks":
        check(estimator.needs_tracks or not getattr(keys, name), name, problem)
    for kind, model in estimator.models.items():
        problem = "only a Snakemake study can use this key"
        remedy = "leave it out, and install the model's packages in the current environment"
        check(not model.conda, f"estimator.{kind}.conda", problem, remedy)
    return PosePlan(keys, video, estimator, refinement)


def check_span(video: Snapshot, settings: VideoSettings) -> range:
    """Check that the user's frame selection and crop fit a video, and return the frame range.

    Args:
        video: The opened video.
        settings: The user's settings, of which `frames` and `crop` are checked.

    Returns:
        The numbers of all frames between the chosen start and end, even if only every n-th frame
        will be processed.

    Raises:
        InputError: Fewer than three frames are selected, or the crop does not fit into the image.
    """
    select_used(video.source, video.header, settings.frames)
    if isinstance(settings.crop, tuple):
        check_crop(video.source, video.header.video.size, CropTransform(settings.crop))
    return select_span(settings.frames, video.header.time)


class PoseEstimation:
    """The steps that estimate the 3D pose of every person in a video, without writing any file.

    The command `flowpose` overrides the steps to save their results (`command/poses.py`).

    Args:
        video: The opened video.
        plan: The user's validated settings for the pose estimation.
    """

    def __init__(self, video: Snapshot, plan: PosePlan) -> None:
        self.video, self.plan = video, plan

    def run(self) -> VideoPoses:
        """Find the cuts, track and choose the people, run the user's models, and refine each pose.

        Returns:
            The people by ID. If the estimation fails for a person, that person is left out, with a
            warning.

        Raises:
            InputError: The video is damaged or does not fit the settings, the user's pose files or
                pose model cannot be used, the requested person does not exist, or the estimation
                fails for everybody.
        """
        video, plan, estimator = self.video, self.plan, self.plan.estimator
        cuts, of_frames = self.find_cuts()
        header = select_used(video.source, video.header, plan.video.frames).with_cuts(cuts)
        with collect_warnings() as warnings:
            files = read_estimates(video.source, header, estimator)
            settings = plan.video.model_copy(update={"cuts": cuts})
            tracks = self.track(settings) if estimator.needs_tracks else None
            chosen = self.choose(tracks, header) if tracks and estimator.has_boxes else []
            outputs = self.run_models(header, tracks, chosen) if estimator.models else {}
            keypoints, poses = complete_estimates(outputs | files, estimator, tracks)
            # One table that gives both must stay one object, or its people would be matched anew.
            is_one_table, keypoints = poses is keypoints, add_doubts(keypoints, *of_frames)
            poses = keypoints if is_one_table else poses
            # A model without boxes finds the people itself, so the choice has to wait for it.
            if not estimator.has_boxes:
                chosen = self.choose(keypoints, header)
            people = self.refine(keypoints, poses, chosen)
        whole = video.header.select(check_span(video, plan.video)).with_cuts(cuts)
        return VideoPoses(people, video, header, whole, plan.video, warnings, keypoints.doubts)

    def find_cuts(self) -> tuple[list[int], list[Doubt]]:
        """Return the result of `search_cuts`, and the doubts about the frames that it has read."""
        with collect_doubts() as doubts:
            return self.search_cuts(), doubts

    def search_cuts(self) -> list[int]:
        """Return the first frame after each cut, as detected or as the settings list them."""
        source, settings = self.video.source, self.plan.video
        span, bar = check_span(self.video, settings), make_progress_bar("Finding the shots")
        return find_cuts(source, span, settings, threads=count_threads(), progress=bar)

    def track(self, settings: VideoSettings) -> People:
        """Detect and track all people. No track continues across one of the `settings.cuts`."""
        return find_tracks(self.video.source, settings, self.plan.keys.device, allow_nobody=True)

    def choose(self, people: People, header: FramesHeader) -> list[int]:
        """Return the IDs of the people who get a pose in the frames of `header`."""
        return choose_people(people, header, self.plan.keys.people, self.plan.keys.person)

    def run_models(
        self, header: FramesHeader, tracks: People | None, chosen: list[int]
    ) -> Estimates:
        """Run the user's own pose models, with a progress bar.

        Args:
            header: The frames to process, and the video's cuts.
            tracks: The people that the tracker has found, or None if it has not run.
            chosen: The IDs of the people whose bounding boxes a model with `boxes: true` gets.

        Returns:
            The output of the 2D model under "keypoints", and that of the 3D model under "pose". A
            key is absent if the user has no such model.
        """
        plan, bar = self.plan, make_progress_bar("Running the pose model")
        run = partial(run_models, self.video.source, header, plan.estimator, plan.video)
        return run(tracks=tracks, chosen=chosen, device=plan.keys.device, progress=bar)

    def refine(
        self, keypoints: People, poses: People | None, chosen: list[int]
    ) -> dict[int, Person]:
        """Refine the poses of the chosen people, as `refine_poses` does, and `place` them."""
        return self.place(refine_poses(self.video, self.plan, keypoints, poses, chosen))

    def place(self, refined: dict[int, Refined]) -> dict[int, Person]:
        """Put the people on a common ground, and mark their poses as those of this video."""
        people = {
            number: Person(initial, replace(pose, origin=self.video.identify(initial.header)))
            for number, (initial, pose) in refined.items()
        }
        return place_people(people, self.plan.heights)


def refine_poses(
    video: Snapshot, plan: PosePlan, keypoints: People, poses: People | None, chosen: list[int]
) -> dict[int, Refined]:
    """Refine the 3D poses of the chosen people, using their 2D keypoints and the optical flow.

    The initial 3D poses are matched to the people by their bounding boxes. If `poses` has no boxes,
    only the most prominent person of each shot (the part between two scene cuts) is refined.

    Args:
        video: The opened video.
        plan: The user's validated settings for the pose estimation.
        keypoints: The 2D keypoints of all people.
        poses: The initial 3D poses of all people. With None, a network estimates the 3D poses from
            the keypoints.
        chosen: The IDs of the people to refine.

    Returns:
        The refined people by ID. If the refinement fails for a person, that person is left out,
        with a warning.

    Raises:
        InputError: The refinement fails for every chosen person. Also if the video is damaged, or
            has changed since it was opened.
    """
    if poses and not poses.has_boxes:
        chosen = choose_main_people(keypoints, chosen)
    if not chosen:
        _warn_of_nobody(keypoints, plan.video)
    people, failures = {}, []
    with sum_up_warnings():
        for number in make_progress_bar("Refining the poses")(chosen):
            with sum_up_warnings(f"person {number}: "):
                try:
                    people[number] = _refine_one(video, plan, keypoints, poses, number)
                except (DecodingError, ModelError):
                    raise
                # Degenerate poses can also fail in the numerics.
                except (InputError, ArithmeticError, ValueError) as error:
                    _log.info("person %d has failed", number, exc_info=error)
                    _log.warning("left out, because the pose estimation has failed: %s", error)
                    # The tracker's unsure track may be an object, in a video without people.
                    if keypoints.needs_checks or number not in keypoints.unsure:
                        failures.append(f"person {number}: {error}")
    if failures:
        check(people, video.source, f"the pose estimation has failed for everybody: {failures[0]}")
    for number in sorted(plan.heights.keys() - people.keys()):
        _log.warning("the height of person %d is not used, as this person has no pose", number)
    video.check_unchanged()
    return people


def _refine_one(
    video: Snapshot, plan: PosePlan, keypoints: People, poses: People | None, number: int
) -> Refined:
    """Refine the 3D pose of one person by fitting it to the 2D keypoints and their optical flow.

    `keypoints` and `poses` hold the initial estimates of all people in the video, and `number` is
    the ID of the person to refine. Only the frames from this person's entry to their exit are used.
    """
    height, track = plan.heights.get(number), keypoints.select_person(number)
    settings = plan.video.model_copy(update={"person": number, "height": height})
    whole = replace(video.header, video=track.header.video)
    header = choose_frames(video.source, whole, track, settings, only_with_person=True)
    with collect_doubts() as of_frames:
        if not track.shots:
            # The default focal length depends on the size of the image without any black bars. The
            # tracker has not measured these bars, so the frames must be decoded here.
            deque(frames := FrameExtraction(video.source, header, video.fps), maxlen=0)
            header = frames.header
    initial = assemble_estimates(keypoints, poses, settings, header=header, video=video.source)
    initial = replace(initial, pose=add_doubts(initial.pose, *of_frames))
    error_mm, bar = plan.estimator.error_mm, make_progress_bar("Refining a pose")
    pose = refine_pose(initial, plan.refinement, height=height, error_mm=error_mm, progress=bar)
    # Only the refinement needs the flow, which would fill the memory in a long video.
    return replace(initial, joint_flow=None, background=None), pose


def _warn_of_nobody(people: People, settings: VideoSettings) -> None:
    """Log a warning that no person was found in the video.

    If the default detector (MediaPipe) was used, the warning suggests trying another detector or
    rotating the video.
    """
    if settings.detector == "mediapipe" and people.shots:
        advice = advise_key("detector", "facebook/detr-resnet-50")
        message = "nobody was found (to try another detector, %s; if the video is upside down, %s)"
        _log.warning(message, advice, advise_key("rotate", (settings.rotate + 180) % 360))
    else:
        _log.warning("nobody was found in the video")
