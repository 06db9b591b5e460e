"""Find the shots of a video: the uninterrupted recordings between its cuts.

The cuts come from the user's settings or are detected. The tracking of people, the optical flow and
the figures all use the same list.
"""

from itertools import zip_longest

from flowpose.arrays import Progress
from flowpose.errors import check
from flowpose.flow.cuts import IMAGE_PX, detect_cuts
from flowpose.geometry.frames import frame_rate
from flowpose.io.video.decoding import open_video
from flowpose.io.video.image_array import VideoInput
from flowpose.settings import VideoSettings


def find_cuts(
    video: VideoInput,
    frames: range,
    settings: VideoSettings,
    *,
    threads: int = 1,
    progress: Progress = iter,
) -> list[int]:
    """Find the cuts in a range of a video, by detecting them or by taking them from the settings.

    Args:
        video: A video file, a folder of images, or images in memory.
        frames: The numbers of the frames selected for processing. All frames from the first to the
            last are searched, including those that the step of the range skips.
        settings: `cuts` is either "auto" or the user's list of cuts. `fps` may override the frame
            rate.
        threads: The number of threads for decoding the video.
        progress: Wraps the loop over the frames to show its progress, like `tqdm`.

    Returns:
        The frame numbers at which a new shot begins, in ascending order. They count from the start
        of the video, and the first frame of the range is never among them.

    Raises:
        InputError: The video is damaged, or one of the user's cuts is after its end.
    """
    span = range(frames[0], frames[-1] + 1)
    with open_video(video, threads, settings.fps) as source:
        times = source.probe().time
        if settings.cuts != "auto":
            last = max(settings.cuts, default=0)
            problem = f"frame {last} is after the end of {video}"
            check(last < len(times), "cuts", problem, f"its frames are 0 to {len(times) - 1}")
            return sorted({cut for cut in settings.cuts if cut in span[1:]})
        # The decoder reports a damaged video only at its end, so it must be read to the end.
        decoded = zip_longest(source.read_images(span, IMAGE_PX), progress(span))
        images = (item[1] for item, _ in decoded if item)
        return [span[t] for t in detect_cuts(images, frame_rate(times[span]))]
