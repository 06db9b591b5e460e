"""The stage that scores the initial estimates of Human3.6M, before any flow is computed."""

from collections.abc import Mapping
from dataclasses import dataclass

from flowpose.arrays import File, Progress, Size
from flowpose.errors import FlowposeError
from flowpose.evaluation.metrics.metric import Scores
from flowpose.evaluation.metrics.pose import score_pose
from flowpose.formats import Source, read_source
from flowpose.people.join import assemble_estimates
from flowpose.people.matching import read_sources
from flowpose.settings import VideoSettings
from flowpose.stages.assemble_truth import assemble_truth
from flowpose.stages.extract_frames import extract_frames
from flowpose.types.estimates import Joints
from flowpose.types.people import Tracks


@dataclass(frozen=True)
class SequenceFiles:
    """The files of a sequence, with the settings that say how they are read.

    Attributes:
        calibrated_size: The size of the video to which the intrinsics belong, px.
    """

    video: File
    pose: Source | None
    keypoints: Source | None
    truth: Source
    settings: VideoSettings
    calibrated_size: Size | None = None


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
    sources, settings = read_sources(files.pose, files.keypoints), files.settings
    are_tracked = isinstance(sources.keypoints, Tracks) and not isinstance(sources.pose, Joints)
    header = extract_frames(
        files.video, sources, settings, only_with_person=are_tracked, threads=threads
    ).header
    initial = assemble_estimates(
        sources, settings, header=header, calibrated_size=files.calibrated_size
    )
    truth = assemble_truth(read_source("truth", files.truth), header)
    return score_pose(initial.pose, initial.pose, truth, initial.keypoints, header.crop)
