"""The stage that scores the initial estimates of Human3.6M, before any flow is computed."""

from collections.abc import Mapping
from dataclasses import dataclass

from flowpose.arrays import File, Progress, Size
from flowpose.errors import FlowposeError
from flowpose.evaluation.assemble_truth import assemble_truth
from flowpose.evaluation.metrics.metric import Scores
from flowpose.evaluation.metrics.pose import score_pose
from flowpose.formats import SourceKeys, read_source
from flowpose.io.video.decoding import probe_video
from flowpose.io.video.frame_selection import select_used
from flowpose.io.video.rotation import rotate_video
from flowpose.people.extract_frames import extract_frames
from flowpose.people.join import assemble_estimates
from flowpose.people.sources.files import read_files
from flowpose.settings import VideoSettings


@dataclass(frozen=True)
class SequenceFiles:
    """The files of a sequence, with the settings that say how they are read.

    Attributes:
        calibrated_size: The size of the video to which the intrinsics belong, px.
        only_with_person: See `choose_frames`.
    """

    video: File
    pose: SourceKeys
    keypoints: SourceKeys
    truth: SourceKeys
    settings: VideoSettings
    calibrated_size: Size | None = None
    only_with_person: bool = False


def check_data(
    sequences: Mapping[str, SequenceFiles], threads: int = 1, progress: Progress = iter
) -> tuple[dict[str, Scores], dict[str, str]]:
    """Score the initial estimate of each sequence, by its name. No frames are stored.

    Args:
        threads: Number of decoder threads, for videos whose frames must be decoded to be counted.

    Returns:
        The scores of the good sequences, and for each of the others what is wrong with its files.
    """
    scores, errors = {}, {}
    for name in progress(sequences):
        try:
            scores[name] = _score_initial_estimate(sequences[name], threads)
        except FlowposeError as error:
            errors[name] = str(error)
    return scores, errors


def _score_initial_estimate(files: SequenceFiles, threads: int) -> Scores:
    """Run the first stages on a sequence, and compare their pose with the ground truth."""
    video, settings = rotate_video(files.video, files.settings.rotate), files.settings
    used = select_used(video, probe_video(video, threads, settings.fps), settings.frames)
    found = read_files({"keypoints": files.keypoints, "pose": files.pose}, used, video)
    keypoints, poses = found["keypoints"], found.get("pose")
    header = extract_frames(
        video, keypoints, settings, only_with_person=files.only_with_person, threads=threads
    ).header
    initial = assemble_estimates(
        keypoints, poses, settings, header=header, calibrated_size=files.calibrated_size
    )
    truth = assemble_truth(read_source("truth", files.truth), header)
    return score_pose(initial.pose, initial.pose, truth, initial.keypoints, header.crop)
