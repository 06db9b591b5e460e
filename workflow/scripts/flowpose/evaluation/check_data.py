"""A quick check of the Human3.6M input files, to run before a lengthy evaluation.

The input 3D poses, which come from the pose estimator METRO, are scored against the ground truth.
If the files are the right ones, the errors match those published for METRO. `tables.check_table`
makes that comparison.
"""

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
    """The input files of one video sequence, and the settings needed to read them.

    Attributes:
        video: The path of the video file or of the folder of images.
        pose: The format and the path of the initial 3D pose estimates.
        keypoints: The format and the path of the detected 2D keypoints.
        truth: The format and the path of the ground-truth joint positions.
        settings: Which frames and which person are used, and how the frames are cropped.
        calibrated_size: The image width and height in pixels for which the camera intrinsics were
            calibrated, if known.
        only_with_person: Whether to drop the frames before the person enters and after they leave.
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
    """Compute the errors of the initial pose estimates in several videos, and collect bad files.

    Nothing is written to disk, and no optical flow is computed. A sequence with a missing or
    invalid file does not stop the others, so one run reports all such problems.

    Args:
        sequences: The input files of each video sequence, by the sequence's name.
        threads: The number of decoder threads, for videos whose frames must be decoded to be
            counted.
        progress: A function that wraps an iterable to show progress, such as `tqdm`.

    Returns:
        Two dictionaries by sequence name: the pose metrics of the sequences that could be scored,
        and the error message of each sequence that could not.
    """
    scores, errors = {}, {}
    for name in progress(sequences):
        try:
            scores[name] = _score_initial_estimate(sequences[name], threads)
        except FlowposeError as error:
            errors[name] = str(error)
    return scores, errors


def _score_initial_estimate(files: SequenceFiles, threads: int) -> Scores:
    """Compute the errors of one video's initial 3D pose estimates against its ground truth.

    The 2D keypoints, the 3D poses and the ground-truth joints are read from the paths in `files`.
    """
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
