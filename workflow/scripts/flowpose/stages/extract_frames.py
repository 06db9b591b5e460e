"""The stage that decodes the frames that are used."""

from flowpose.arrays import Progress
from flowpose.estimates.assembly.frame_choice import choose_frames
from flowpose.estimates.assembly.sources import Sources
from flowpose.io.video.decoding import probe_video
from flowpose.io.video.frame_extraction import FrameExtraction
from flowpose.io.video.image_array import VideoInput
from flowpose.settings import VideoSettings


def extract_frames(
    video: VideoInput,
    sources: Sources,
    settings: VideoSettings,
    *,
    only_with_person: bool = False,
    threads: int = 1,
    progress: Progress = iter,
) -> FrameExtraction:
    """Choose the frames of a video, and crop and scale them.

    Args:
        video: A video file, or a folder of images.
        sources: The estimates, if the choice needs them; see `choose_frames`.
        settings: Its keys `fps`, `frames`, `crop` and `person` are used.
        only_with_person: Whether to use only the part of the video that has the person.
        threads: Number of decoder threads.

    Returns:
        The RGB frames. They are decoded while they are read.

    Raises:
        InputError: The video is damaged, too short or too small, or the crop does not fit.
    """
    whole = probe_video(video, threads, settings.fps)
    header = choose_frames(video, whole, sources, settings, only_with_person=only_with_person)
    return FrameExtraction(video, header, settings.fps, settings.frames.jpeg, threads, progress)
