"""A table and a picture of the people in a video, to choose among them."""

import csv
import math
from pathlib import Path

import cv2
import numpy as np
from PIL import Image

from flowpose.pose.people_file import People
from flowpose.pose.skeletons import FLOW_BONES, METRO_14, convert
from flowpose.storage.whole_files import replacing
from flowpose.video.frames_file import Box
from flowpose.video.images_file import Images

# The picture has at most this many frames, in rows of three, each this wide, px.
_MOST_FRAMES, _COLUMNS, _WIDTH = 6, 3, 500
_COLOURS = ((0, 114, 178), (213, 94, 0), (0, 158, 115), (204, 121, 167), (230, 159, 0))


def write_people_table(
    path: Path | str, people: People, file: str, *, video: str, crop: Box | None, fps: float | None
) -> None:
    """Write people.tsv: a sequence for each person, from their first to their last frame.

    Args:
        file: path of people.h5.
        crop: the part of the image in which people were searched for; None: the whole image.
        fps: frame rate of the recording, if it differs from that of the video.
    """
    columns = ["sequence", "video", "estimates.format", "estimates.file", "person"]
    columns += ["frames.first", "frames.step", "frames.start", "frames.end", "crop", "fps"]
    step = max(1, np.gcd.reduce(np.diff(people.frames)))
    with replacing(path) as temporary, temporary.open("w", newline="", encoding="utf-8") as stream:
        table = csv.writer(stream, "excel-tab", lineterminator="\n")
        table.writerow(columns)
        for number in np.unique(people.numbers).tolist():
            first, last = people.of(number).frames[[0, -1]]
            # Rounded so that both frames are in between.
            start = max(0, math.floor(1000 * people.times[first]) - 1) / 1000
            end = (math.ceil(1000 * people.times[last]) + 1) / 1000
            name = f"{Path(file).parent.name} {number}"
            part = "" if crop is None else str(list(crop))
            table.writerow(
                [name, video, "people", file, number, 0, step, start, end, part, fps or ""]
            )


def draw_people(path: Path | str, people: People, images: Images) -> None:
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
    for place, (frame, picture) in enumerate(images.pictures(shown)):
        picture = cv2.resize(picture, size, interpolation=cv2.INTER_AREA)
        _label(picture, f"{people.times[frame]:.1f} s", (0, 0), (0, 0, 0))
        for row in np.flatnonzero(people.frames == frame):
            colour = _COLOURS[(people.numbers[row] - 1) % len(_COLOURS)]
            joints = convert(people.joints_2d[row], people.skeleton, METRO_14) * size / images.size
            bones = joints[np.array(FLOW_BONES)].round().astype(np.int32)
            cv2.polylines(picture, list(bones), False, colour, 2, cv2.LINE_AA)
            x, y = np.clip(joints[METRO_14.index["neck"]] - 10, 0, np.subtract(size, 30))
            _label(picture, str(people.numbers[row]), (int(x), int(y)), colour)
        corner = place % _COLUMNS * size[0], place // _COLUMNS * size[1]
        sheet.paste(Image.fromarray(picture), corner)
    with replacing(path) as temporary:
        sheet.save(temporary, "PNG", compress_level=1)


def _label(
    picture: np.ndarray, text: str, corner: tuple[int, int], colour: tuple[int, ...]
) -> None:
    """Write white text into a coloured box with this upper left corner, px."""
    (x, y), font = corner, (cv2.FONT_HERSHEY_SIMPLEX, 0.7)
    (width, height), _ = cv2.getTextSize(text, *font, 2)
    cv2.rectangle(picture, (x, y, width + 8, height + 8), colour, cv2.FILLED)
    cv2.putText(picture, text, (x + 4, y + height + 2), *font, (255, 255, 255), 2, cv2.LINE_AA)
