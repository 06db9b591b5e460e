"""Finding everybody in a video; and a table and a picture to choose among them."""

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
from flowpose.geometry import skeletons
from flowpose.geometry.frames import CropTransform, FramesHeader, frame_rate
from flowpose.geometry.skeletons import FLOW_BONES, MEDIAPIPE_33, METRO_14, NECK, convert_confidence
from flowpose.io.atomic import atomic_write
from flowpose.io.images_file import ImageReader, ImageWriter
from flowpose.io.video.decoding import open_video, probe_video
from flowpose.io.video.frame_extraction import FrameSettings, check_crop, check_frame_count
from flowpose.pose.estimation.instant_hmr import InstantHMR
from flowpose.pose.estimation.mediapipe_pose import MediaPipe
from flowpose.pose.estimation.tracker import MOST_CHANGE, Body, Followers, change_of
from flowpose.types.people import People

# People must be seen for a minimum time, s; in short videos, for a minimum part of the video.
_SHORTEST_S, _SHORTEST_PART = 0.5, 0.5
# With fewer frames per second, people who move fast would be lost.
_LEAST_HZ = 18
# A person is this much larger than their landmarks, of which the eyes are the highest.
_WHOLE = 1.1
# In the images that are kept, everybody's landmarks span at least this many px, if the video has
# them. With its margin, the crop around them then has more than the 320 px of config/video.yaml.
_KEPT_PX = 280
_ROW = [("frame", "i8"), ("number", "i8"), ("radius", "f4"), ("bones", "f4", 15)]

_log = logging.getLogger(__name__)
# The picture has at most this many frames, in rows of three, each this wide, px.
_MOST_FRAMES, _COLUMNS, _WIDTH = 6, 3, 500
_COLOURS = ((0, 114, 178), (213, 94, 0), (0, 158, 115), (204, 121, 167), (230, 159, 0))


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
    """Follow everybody in a video; raises an InputError if it is damaged or shows nobody.

    While somebody moves fast, at least 18 frames per second are searched, even if fewer are used.

    Args:
        fps: see `open_video`.
        joint_network: finds the joints of the people whom MediaPipe follows.
        images: gets the frames that are used.
        allow_nobody: return no rows instead of raising an error.
    """
    times = probe_video(video, fps=fps).time
    used = frames.select(times)
    check_frame_count(video, len(times), used)
    searched = _searched(used, times)
    rate, scale = frame_rate(times[searched]), 0.5
    followers, latest = Followers(networks, rate), dict[int, Body]()
    skeleton = joint_network.skeleton if joint_network else MEDIAPIPE_33
    # A row for each body. As bytes, those of an hour take 100 MB.
    row, rows = np.dtype([*_ROW, ("joints", "f4", (len(skeleton), 6))]), bytearray()
    _log.info(networks.name)
    with open_video(video, fps=fps) as source:
        view = CropTransform.from_video_size(source.size, crop, None, aspect=source.aspect)
        check_crop(video, source.size, view)

        def look(frame: tuple[int, np.ndarray]) -> tuple[int, np.ndarray, dict[int, Body]]:
            # In a frame that is skipped, everybody stays as before.
            nonlocal latest
            if frame[0] in used or not followers.skip_if_slow():
                latest = _bodies(followers, joint_network, view.apply(frame[1]))
            return *frame, latest

        # The last frame may be damaged, and the decoder checks the video only at its end.
        decoded = zip_longest(source.read_images(searched), progress(searched))
        pictures = (frame for frame, _ in decoded if frame)
        for index, picture, bodies in prefetch_map(look, pictures, threads=1, ahead=6):
            for number, body in bodies.items():
                joints = np.c_[view.to_video(body.joints_2d), body.joints_3d, body.confidence]
                rows += np.array((index, number, body.radius, body.bones, joints), row).tobytes()
            if images and index in used:
                sizes = [np.ptp(of.outline.clip(0, view.size), 0).max() for of in bodies.values()]
                scale = _KEPT_PX / max(1, min(sizes)) if sizes else scale
                images.add(index, picture, scale)
    if images:
        images.finish(FramesHeader.for_all_frames(source.info, source.times))
    found = _real_people(np.frombuffer(rows, row), source.times, used, rate)
    problem = f"MediaPipe finds nobody in {len(used)} frames, or only for a moment"
    remedy = "is a person visible from head to hips, and large enough?"
    check(len(found) or allow_nobody, video, problem, f"{remedy} If so, see docs/own-estimates.md")
    joints, name = found["joints"], (joint_network or networks).name
    parts = found["frame"], found["number"], joints[..., :2], joints[..., 2:5], joints[..., 5]
    return People(*parts, skeleton, source.times, source.size, name)


def _bodies(
    followers: Followers, joint_network: InstantHMR | None, picture: RgbImage
) -> dict[int, Body]:
    """The people in the next frame, with the joints of the stronger network if there is one."""
    bodies = dict(followers(picture))
    if joint_network:
        for number, body in bodies.items():
            low, high = body.joints_2d.min(0), body.joints_2d.max(0)
            points, joints = joint_network(picture, (low + high) / 2, _WHOLE * float((high - low).max()))
            # Only MediaPipe says which joints are hidden.
            sure = convert_confidence(body.confidence, MEDIAPIPE_33, joint_network.skeleton)
            bodies[number] = replace(body, joints_2d=points, joints_3d=joints, confidence=sure)
    return bodies


def _searched(used: range, times: VideoTimes) -> range:
    """The frames that are used, and frames evenly in between if these are too few per second."""
    rate = frame_rate(times[used[0] : used[-1] + 1])
    steps = [step for step in range(1, used.step + 1) if used.step % step == 0]
    step = max((step for step in steps if rate / step >= _LEAST_HZ), default=1)
    return range(used[0], used[-1] + 1, step)


def _real_people(rows: np.ndarray, times: VideoTimes, used: range, rate: float) -> np.ndarray:
    """The rows of the frames used, without false detections; numbered by their summed size."""
    shortest = min(_SHORTEST_S, _SHORTEST_PART * (used[-1] - used[0]) / frame_rate(times))
    is_used = np.isin(rows["frame"], used)
    tracks = [np.flatnonzero(rows["number"] == number) for number in np.unique(rows["number"])]
    tracks = [
        track[is_used[track]]
        for track in tracks
        if is_used[track].any()
        and np.ptp(times[rows["frame"][track]]) >= shortest
        and change_of(rows["bones"][track], rate) < MOST_CHANGE
    ]
    rows["number"] = 0
    for number, track in enumerate(sorted(tracks, key=lambda of: -rows["radius"][of].sum()), 1):
        rows["number"][track] = number
        first, last = rows["frame"][track[[0, -1]]]
        seen = f"{len(track)} of the {(last - first) // used.step + 1} frames"
        _log.info("person %d is seen in %s from %d to %d", number, seen, first, last)
    return rows[rows["number"] > 0]


def write_people_table(
    path: File, people: People, file: str, *, video: str, crop: Box | None, fps: float | None
) -> None:
    """Write people.tsv: a sequence for each person in `file`, while they are seen."""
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
            # Rounded so that both frames are in between.
            start = max(0, math.floor(1000 * people.times[first]) - 1) / 1000
            end = (math.ceil(1000 * people.times[last]) + 1) / 1000
            who = f"{Path(file).parent.name} {number}", video, "people", file, number
            table.writerow([*who, 0, step, start, end, crop and list(crop), fps])


def draw_people(path: File, people: People, images: ImageReader) -> None:
    """Write people.png: a few frames that show everybody with their number, or the first few."""
    shown: list[int] = []
    for number in np.unique(people.numbers).tolist():
        known = np.intersect1d(people.frames[people.numbers == number], images.index)
        if len(known) and not np.isin(shown, known).any():
            shown.append(int(known[len(known) // 2]))
    shown = shown[:_MOST_FRAMES] or [int(images.index[0])]
    size = _WIDTH, round(_WIDTH * images.size[1] / images.size[0] / images.aspect)
    columns, rows = min(len(shown), _COLUMNS), math.ceil(len(shown) / _COLUMNS)
    sheet = Image.new("RGB", (columns * size[0], rows * size[1]), "white")
    for place, (frame, picture) in enumerate(images.read_images(shown)):
        picture = cv2.resize(picture, size, interpolation=cv2.INTER_AREA)
        _label(picture, f"{people.times[frame]:.1f} s", (0, 0), (0, 0, 0))
        for row in np.flatnonzero(people.frames == frame):
            colour = _COLOURS[(people.numbers[row] - 1) % len(_COLOURS)]
            joints = (
                skeletons.convert_joints(people.joints_2d[row], people.skeleton, METRO_14)
                * size
                / images.size
            )
            bones = joints[np.array(FLOW_BONES)].round().astype(np.int32)
            cv2.polylines(picture, list(bones), False, colour, 2, cv2.LINE_AA)
            x, y = np.clip(joints[NECK] - 10, 0, np.subtract(size, 30))
            _label(picture, str(people.numbers[row]), (int(x), int(y)), colour)
        corner = place % _COLUMNS * size[0], place // _COLUMNS * size[1]
        sheet.paste(Image.fromarray(picture), corner)
    with atomic_write(path) as temporary:
        sheet.save(temporary, "PNG", compress_level=1)


def _label(
    picture: np.ndarray, text: str, corner: tuple[int, int], colour: tuple[int, ...]
) -> None:
    """Write white text into a coloured box with this upper left corner, px."""
    (x, y), font = corner, (cv2.FONT_HERSHEY_SIMPLEX, 0.7)
    (width, height), _ = cv2.getTextSize(text, *font, 2)
    cv2.rectangle(picture, (x, y, width + 8, height + 8), colour, cv2.FILLED)
    cv2.putText(picture, text, (x + 4, y + height + 2), *font, (255, 255, 255), 2, cv2.LINE_AA)
