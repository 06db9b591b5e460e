"""Tracking everybody in a video, and writing the table and the image to choose a person from."""

import csv
import logging
import math
from dataclasses import replace
from itertools import zip_longest
from pathlib import Path

import cv2
import numpy as np
from PIL import Image

from flowpose._utils.streams import prefetch_map
from flowpose.arrays import Box, File, Progress, RgbImage, VideoTimes
from flowpose.errors import check
from flowpose.geometry.frames import CropTransform, FramesHeader, frame_rate
from flowpose.geometry.skeletons import (
    FLOW_BONES,
    MEDIAPIPE_33,
    METRO_14,
    NECK,
    convert_confidence,
    convert_joints,
)
from flowpose.io.atomic import atomic_write
from flowpose.io.images_file import ImageReader, ImageWriter
from flowpose.io.video.decoding import open_video, probe_video
from flowpose.io.video.frame_extraction import FrameSettings, check_crop, check_frame_count
from flowpose.pose.estimation.instant_hmr import InstantHMR
from flowpose.pose.estimation.mediapipe_pose import MediaPipe
from flowpose.pose.estimation.tracker import (
    MAX_BONE_JITTER,
    Observation,
    Tracker,
    compute_bone_jitter,
)
from flowpose.types.people import People

# Shorter tracks are false positives.
_MIN_TRACK_S = 0.5
# In a very short video, it is enough if a track lasts for this fraction of it.
_MIN_TRACK_FRACTION = 0.5
# At a lower frame rate, the tracker would lose people who move fast.
_MIN_TRACKING_RATE_HZ = 18
# A person is this much larger than the box of their landmarks, of which the eyes are the highest.
_PERSON_BOX_SCALE = 1.1
# In the stored images, everybody's landmarks span at least this, if the video is large enough. With
# its margin, the crop around a person then has more than the 320 px of config/video.yaml.
_STORED_PERSON_PX = 280
# Images are stored at this scale until the first person appears.
_INITIAL_IMAGE_SCALE = 0.5

# The layout of people.png.
_MAX_THUMBNAILS = 6
_THUMBNAILS_PER_ROW = 3
_THUMBNAIL_WIDTH_PX = 500
_COLOURS = ((0, 114, 178), (213, 94, 0), (0, 158, 115), (204, 121, 167), (230, 159, 0))

_log = logging.getLogger(__name__)


def find_people(
    video: File,
    networks: MediaPipe,
    *,
    crop: Box | None = None,
    frames: FrameSettings,
    fps: float | None = None,
    joint_network: InstantHMR | None = None,
    images: ImageWriter | None = None,
    allow_nobody: bool = False,
    progress: Progress = iter,
) -> People:
    """Track everybody in a video, and estimate their joints.

    While somebody moves fast, the tracker gets at least 18 frames per second, even if fewer are
    used. Tracks that are very short or have unstable bone lengths are dropped as false positives.

    Args:
        video: A video file, or a folder of images.
        networks: The networks that detect and track people.
        crop: The region to search: x, y, width and height in px. None is the whole image.
        frames: Which frames are used.
        fps: A frame rate, Hz, that replaces that of the video; see `open_video`.
        joint_network: A network whose joints replace MediaPipe's. MediaPipe still tracks.
        images: A writer that stores the used frames, so that they need not be decoded again.
        allow_nobody: Whether a video without people gives an empty result instead of an error.
        progress: A wrapper that shows the progress over the frames, such as tqdm.

    Returns:
        A row for each person in each used frame. People are numbered from 1, the largest first.

    Raises:
        InputError: The video is damaged or shows nobody, or `crop` or `frames` lie outside it.
    """
    times = probe_video(video, fps=fps).time
    used = frames.select(times)
    check_frame_count(video, len(times), used)
    tracked = _select_tracked_frames(used, times)
    rate = frame_rate(times[tracked])
    tracker = Tracker(networks, rate)
    skeleton = joint_network.skeleton if joint_network else MEDIAPIPE_33
    # A record for each observation. Packed into bytes, those of an hour take 100 MB.
    record_type = np.dtype(
        [
            ("frame", "i8"),
            ("track_id", "i8"),
            ("radius", "f4"),
            ("bone_lengths", "f4", 15),
            ("joints_2d", "f4", (len(skeleton), 2)),
            ("joints_3d", "f4", (len(skeleton), 3)),
            ("confidence", "f4", len(skeleton)),
        ]
    )
    packed = bytearray()
    latest: dict[int, Observation] = {}
    image_scale = _INITIAL_IMAGE_SCALE
    _log.info(networks.name)
    with open_video(video, fps=fps) as source:
        view = CropTransform.from_video_size(source.size, crop, None, aspect=source.aspect)
        check_crop(video, source.size, view)

        def track(frame: tuple[int, np.ndarray]) -> tuple[int, np.ndarray, dict[int, Observation]]:
            """Track one frame. A skipped frame repeats the latest observations."""
            nonlocal latest
            index, image = frame
            if index in used or not tracker.try_skip_frame():
                latest = _observe(tracker, joint_network, view.apply(image))
            return index, image, latest

        # The decoder reports a damaged video only at its end, so it must be read to the end.
        with_progress = zip_longest(source.read_images(tracked), progress(tracked))
        decoded = (frame for frame, _ in with_progress if frame)
        for index, image, observations in prefetch_map(track, decoded, threads=1, ahead=6):
            for track_id, person in observations.items():
                record = (
                    index,
                    track_id,
                    person.radius,
                    person.bone_lengths,
                    view.to_video(person.joints_2d),
                    person.joints_3d,
                    person.confidence,
                )
                packed += np.array(record, record_type).tobytes()
            if images and index in used:
                if observations:
                    smallest_px = min(
                        np.ptp(person.main_joints.clip(0, view.size), 0).max()
                        for person in observations.values()
                    )
                    image_scale = _STORED_PERSON_PX / max(1, smallest_px)
                images.add(index, image, image_scale)
    if images:
        images.finish(FramesHeader.for_all_frames(source.info, source.times))

    records = np.frombuffer(packed, record_type)
    numbers = _number_people(records, source.times, used, rate)
    records = records[numbers > 0]
    check(
        len(records) or allow_nobody,
        video,
        f"MediaPipe finds nobody in {len(used)} frames, or only for a moment",
        "is a person visible from head to hips, and large enough? If so, see docs/own-estimates.md",
    )
    return People(
        frames=records["frame"],
        numbers=numbers[numbers > 0],
        joints_2d=records["joints_2d"],
        joints_3d=records["joints_3d"],
        confidence=records["confidence"],
        skeleton=skeleton,
        times=source.times,
        image_size=source.size,
        estimator=(joint_network or networks).name,
    )


def _observe(
    tracker: Tracker, joint_network: InstantHMR | None, image: RgbImage
) -> dict[int, Observation]:
    """Track the next frame, and replace the joints by those of `joint_network` if there is one."""
    observations = dict(tracker.update(image))
    if joint_network:
        for track_id, person in observations.items():
            top_left, bottom_right = person.joints_2d.min(0), person.joints_2d.max(0)
            side = _PERSON_BOX_SCALE * float((bottom_right - top_left).max())
            joints_2d, joints_3d = joint_network(image, (top_left + bottom_right) / 2, side)
            # Only MediaPipe tells which joints are occluded.
            confidence = convert_confidence(person.confidence, MEDIAPIPE_33, joint_network.skeleton)
            observations[track_id] = replace(
                person, joints_2d=joints_2d, joints_3d=joints_3d, confidence=confidence
            )
    return observations


def _select_tracked_frames(used: range, times: VideoTimes) -> range:
    """Add evenly spaced frames between the used ones, if their rate is too low for tracking."""
    rate = frame_rate(times[used[0] : used[-1] + 1])
    divisors = [step for step in range(1, used.step + 1) if used.step % step == 0]
    step = max((step for step in divisors if rate / step >= _MIN_TRACKING_RATE_HZ), default=1)
    return range(used[0], used[-1] + 1, step)


def _number_people(records: np.ndarray, times: VideoTimes, used: range, rate: float) -> np.ndarray:
    """Number the people from 1 by the sum of their sizes in the used frames, the largest first.

    Returns:
        The number for each record; 0 for false positives and for frames that are not used.
    """
    min_duration = min(_MIN_TRACK_S, _MIN_TRACK_FRACTION * (used[-1] - used[0]) / frame_rate(times))
    is_used = np.isin(records["frame"], used)
    people = []  # the rows of each person
    for track_id in np.unique(records["track_id"]):
        rows = np.flatnonzero(records["track_id"] == track_id)
        if (
            is_used[rows].any()
            and np.ptp(times[records["frame"][rows]]) >= min_duration
            and compute_bone_jitter(records["bone_lengths"][rows], rate) < MAX_BONE_JITTER
        ):
            people.append(rows[is_used[rows]])
    people.sort(key=lambda rows: -records["radius"][rows].sum())

    numbers = np.zeros(len(records), np.int64)
    for number, rows in enumerate(people, 1):
        numbers[rows] = number
        first, last = records["frame"][rows[[0, -1]]]
        count = f"{len(rows)} of the {(last - first) // used.step + 1} frames"
        _log.info("person %d is seen in %s from %d to %d", number, count, first, last)
    return numbers


def write_people_table(
    path: File, people: People, file: str, *, video: str, crop: Box | None, fps: float | None
) -> None:
    """Write people.tsv, a table of sequences for the config, with a row for each person.

    Each sequence lasts from the first to the last frame in which its person is visible.

    Args:
        path: The table to write.
        people: The result of `find_people`.
        file: The people.h5 from which the sequences read their estimates.
        video: The path of the video.
        crop: The `crop` that `find_people` was given.
        fps: The `fps` that `find_people` was given.
    """
    columns = ["sequence", "video", "estimates.format", "estimates.file", "person"]
    columns += ["frames.first", "frames.step", "frames.start", "frames.end", "crop", "fps"]
    step = max(1, np.gcd.reduce(np.diff(people.frames)))
    with (
        atomic_write(path) as temporary,
        temporary.open("w", newline="", encoding="utf-8") as stream,
    ):
        table = csv.writer(stream, "excel-tab", lineterminator="\n")
        table.writerow(columns)
        for number in np.unique(people.numbers).tolist():
            first, last = people.select_person(number).frames[[0, -1]]
            # The times are rounded outward, so that both frames lie between them.
            start = max(0, math.floor(1000 * people.times[first]) - 1) / 1000
            end = (math.ceil(1000 * people.times[last]) + 1) / 1000
            name = f"{Path(file).parent.name} {number}"
            table.writerow(
                [name, video, "people", file, number, 0, step, start, end, crop and list(crop), fps]
            )


def draw_people(path: File, people: People, images: ImageReader) -> None:
    """Write people.png: up to six frames that show the people with their skeletons and numbers.

    Args:
        path: The PNG file to write.
        people: The result of `find_people`.
        images: The frames that `find_people` has stored.
    """
    frames = _select_thumbnails(people, images)
    width = _THUMBNAIL_WIDTH_PX
    height = round(width * images.size[1] / images.size[0] / images.aspect)
    size = width, height
    n_columns = min(len(frames), _THUMBNAILS_PER_ROW)
    n_rows = math.ceil(len(frames) / _THUMBNAILS_PER_ROW)
    sheet = Image.new("RGB", (n_columns * width, n_rows * height), "white")
    for position, (frame, image) in enumerate(images.read_images(frames)):
        thumbnail = cv2.resize(image, size, interpolation=cv2.INTER_AREA)
        _draw_label(thumbnail, f"{people.times[frame]:.1f} s", (0, 0), (0, 0, 0))
        for row in np.flatnonzero(people.frames == frame):
            colour = _COLOURS[(people.numbers[row] - 1) % len(_COLOURS)]
            joints = convert_joints(people.joints_2d[row], people.skeleton, METRO_14)
            joints = joints * size / images.size
            bones = joints[np.array(FLOW_BONES)].round().astype(np.int32)
            cv2.polylines(thumbnail, list(bones), False, colour, 2, cv2.LINE_AA)
            x, y = np.clip(joints[NECK] - 10, 0, np.subtract(size, 30))
            _draw_label(thumbnail, str(people.numbers[row]), (int(x), int(y)), colour)
        sheet_row, sheet_column = divmod(position, _THUMBNAILS_PER_ROW)
        sheet.paste(Image.fromarray(thumbnail), (sheet_column * width, sheet_row * height))
    with atomic_write(path) as temporary:
        sheet.save(temporary, "PNG", compress_level=1)


def _select_thumbnails(people: People, images: ImageReader) -> list[int]:
    """Select the middle frame of each person who is not in an earlier person's frame."""
    selected: list[int] = []
    for number in np.unique(people.numbers).tolist():
        candidates = np.intersect1d(people.frames[people.numbers == number], images.index)
        if len(candidates) and not np.isin(selected, candidates).any():
            selected.append(int(candidates[len(candidates) // 2]))
    return selected[:_MAX_THUMBNAILS] or [int(images.index[0])]


def _draw_label(
    image: np.ndarray, text: str, corner: tuple[int, int], colour: tuple[int, ...]
) -> None:
    """Write white text into a coloured box with this upper left corner, px."""
    x, y = corner
    font = cv2.FONT_HERSHEY_SIMPLEX, 0.7
    (width, height), _ = cv2.getTextSize(text, *font, 2)
    cv2.rectangle(image, (x, y, width + 8, height + 8), colour, cv2.FILLED)
    cv2.putText(image, text, (x + 4, y + height + 2), *font, (255, 255, 255), 2, cv2.LINE_AA)
