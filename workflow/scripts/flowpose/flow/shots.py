"""The list of a video's shots, which the tracker, the flow and the pictures all use."""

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
    """Take the cuts that the user has given, or detect them.

    Args:
        frames: The part of the video. The frames that their step skips are searched, too.
        settings: Its keys `cuts` and `fps` are used.
        threads: Number of decoder threads.

    Returns:
        The number of the first frame of each shot but the first, ascending.

    Raises:
        InputError: The video is damaged, or a given cut is after its end.
    """
    span = range(frames[0], frames[-1] + 1)
    with open_video(video, threads, settings.fps) as source:
        times = source.probe().time
        if settings.cuts != "auto":
            last = max(settings.cuts, default=0)
            check(last < len(times), "cuts", f"frame {last} is after the end of {video}")
            return sorted({cut for cut in settings.cuts if cut in span[1:]})
        source.skip_to(span.start)
        # The decoder reports a damaged video only at its end, so it must be read to the end.
        decoded = zip_longest(source.read_images(span, IMAGE_PX), progress(span))
        images = (item[1] for item, _ in decoded if item)
        return [span[t] for t in detect_cuts(images, frame_rate(times[span]))]
