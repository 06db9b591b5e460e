"""The stage that cuts zoomed crops of the person out of the video."""

from dataclasses import replace

from flowpose.arrays import Progress
from flowpose.geometry.frames import FramesHeader
from flowpose.guided.adaptation.crops import follow_person
from flowpose.io.video.frame_extraction import FrameExtraction
from flowpose.io.video.image_array import VideoInput
from flowpose.types.pose import Pose


def extract_crops(
    video: VideoInput,
    pose: Pose,
    header: FramesHeader,
    *,
    area_px: int | None = None,
    fps: float | None = None,
    progress: Progress = iter,
) -> FrameExtraction:
    """Cut a crop around the person from the video's own pixels, for each frame that is used.

    Args:
        video: A video file, or a folder of images.
        area_px: The key `crop_area_px`.
        fps: A frame rate, Hz, that replaces that of the video.

    Returns:
        The T crops, which are decoded while they are read. Their header says where they are.
    """
    crop_header = replace(header, crop=follow_person(pose.round(), header, area_px))
    return FrameExtraction(video, crop_header, fps, progress=progress)
