"""A quick check of the Human3.6M input files, to run before a lengthy evaluation.

The input 3D poses, which come from the pose estimator METRO, are scored against the ground truth.
If the files are the right ones, the errors match those published for METRO. `tables.check_table`
makes that comparison. The 2D keypoints are also tested for a shift in time.
"""

from collections.abc import Mapping
from dataclasses import dataclass

from flowpose.arrays import File, Progress, Size
from flowpose.doubts import override_verdicts
from flowpose.errors import FlowposeError
from flowpose.estimates.assemble_estimates import assemble_estimates
from flowpose.estimates.shift import describe_shift
from flowpose.estimates.sources.files import read_files
from flowpose.evaluation.metrics.metric import Scores
from flowpose.evaluation.score import score
from flowpose.formats import SourceKeys
from flowpose.frames.extract_frames import extract_frames
from flowpose.frames.frame_selection import select_used
from flowpose.frames.video.decoding import probe_video
from flowpose.frames.video.rotation import rotate_video
from flowpose.labels.assemble_truth import assemble_truth, read_labels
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
) -> tuple[dict[str, Scores], dict[str, str], dict[str, str]]:
    """Compute the errors of the initial pose estimates in several videos, and collect bad files.

    Nothing is written to disk, and no optical flow is computed. A sequence with a missing or
    invalid file does not stop the others, so one run reports all such problems.

    Args:
        sequences: The input files of each video sequence, by the sequence's name.
        threads: The number of decoder threads, for videos whose frames must be decoded to be
            counted.
        progress: A function that wraps an iterable to show progress, such as `tqdm`.

    Returns:
        Three dictionaries by sequence name: the pose metrics of the sequences that could be scored,
        the error message of each sequence that could not, and the result of `describe_shift` for
        each sequence whose keypoints seem shifted.
    """
    scores, errors, shifts = {}, {}, {}
    for name in progress(sequences):
        try:
            scores[name], shifts[name] = _score_initial_estimate(sequences[name], threads)
        except FlowposeError as error:
            errors[name] = str(error)
    return scores, errors, {name: text for name, text in shifts.items() if text}


def _score_initial_estimate(files: SequenceFiles, threads: int) -> tuple[Scores, str]:
    """Compute the errors of one video's initial 3D pose estimates against its ground truth.

    The 2D keypoints, the 3D poses and the ground-truth joints are read from the paths in `files`.
    The second result is that of `describe_shift`.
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
    with override_verdicts(settings.trust_inputs):
        truth = assemble_truth(read_labels(files.truth, header), header)
        scores = score(initial.pose, initial, truth)
    detected, labels = initial.keypoints.detected_joints(), truth.metro_joints_2d()
    to_video = header.crop.to_video
    return scores, describe_shift(to_video(detected), to_video(labels), header, "the labels")
