"""The picture from which a user chooses one of the people in a video."""

import cv2
import numpy as np

from flowpose.arrays import File, RgbImage
from flowpose.geometry.frames import CropTransform
from flowpose.geometry.skeletons import FLOW_BONES, METRO_14, NECK, convert_joints
from flowpose.geometry.vectors import mask_points
from flowpose.io.storage.atomic import atomic_write
from flowpose.io.video.decoding import open_video
from flowpose.io.video.image_array import VideoInput
from flowpose.types.people import People

# The layout of people.png.
_MAX_THUMBNAILS, _THUMBNAIL_PX = 24, 640
_THUMBNAILS_PER_ROW = 3
_COLOURS = ((0, 114, 178), (0, 158, 115), (204, 121, 167), (230, 159, 0), (86, 180, 233))
_SPECTATOR_COLOUR = 128, 128, 128


def draw_people(path: File, people: People, video: VideoInput, fps: float | None) -> None:
    """Write people.png: up to 24 frames that show the people with their skeletons and numbers."""
    with open_video(video, fps=fps) as source:
        times, frames = source.probe().time, _select_thumbnails(people)
        source.skip_to(min(frames))
        images = source.read_images(frames)
        thumbnails = [_draw_thumbnail(people, n, times[n], image) for n, image in images]
    n_columns = min(len(thumbnails), _THUMBNAILS_PER_ROW)
    thumbnails += [np.full_like(thumbnails[0], 255)] * (-len(thumbnails) % n_columns)
    rows = [np.hstack(thumbnails[n : n + n_columns]) for n in range(0, len(thumbnails), n_columns)]
    _, png = cv2.imencode(".png", cv2.cvtColor(np.vstack(rows), cv2.COLOR_RGB2BGR))
    with atomic_write(path) as temporary:
        temporary.write_bytes(png.tobytes())


def _select_thumbnails(people: People) -> list[int]:
    """Select a frame from the middle of each person's time, unless an earlier one shows them."""
    selected: list[int] = []
    for number in np.unique(people.numbers).tolist():
        frames = people.frames[people.numbers == number]
        if not np.isin(selected, frames).any():
            selected.append(int(frames[len(frames) // 2]))
    return selected[:_MAX_THUMBNAILS] or [int(people.header.index[0])]


def _draw_thumbnail(people: People, frame: int, time: float, image: RgbImage) -> np.ndarray:
    """Scale a frame down, and draw its time and its people into it."""
    video = people.header.video
    transform = CropTransform.from_video_size(video.size, None, None, _THUMBNAIL_PX, video.aspect)
    thumbnail = transform.apply(image).copy()
    size = thumbnail.shape[1::-1]
    _draw_label(thumbnail, f"{time:.1f} s", (0, 0), (0, 0, 0))
    for row in np.flatnonzero(people.frames == frame):
        number = int(people.numbers[row])
        colour = _COLOURS[(number - 1) % len(_COLOURS)]
        colour = _SPECTATOR_COLOUR if number in people.spectators else colour
        points = mask_points(people.joints_2d[row], people.confidence[row] > 0)
        joints = convert_joints(points, people.skeleton, METRO_14) * size / video.size
        bones = [bone for bone in joints[np.array(FLOW_BONES)] if np.isfinite(bone).all()]
        cv2.polylines(
            thumbnail, list(np.rint(bones).astype(np.int32)), False, colour, 2, cv2.LINE_AA
        )
        # Another tool's keypoints may lack the neck.
        box_corner = people.boxes[row, :2] * size / video.size
        corner = np.where(np.isnan(joints[NECK]), box_corner, joints[NECK] - 10)
        x, y = np.clip(corner, 0, np.subtract(size, 30))
        label = f"{number}?" if number in people.doubts else str(number)
        _draw_label(thumbnail, label, (int(x), int(y)), colour)
    return thumbnail


def _draw_label(
    image: np.ndarray, text: str, corner: tuple[int, int], colour: tuple[int, ...]
) -> None:
    """Write white text into a coloured box with this upper left corner, px."""
    x, y = corner
    font = cv2.FONT_HERSHEY_SIMPLEX, 0.7
    (width, height), _ = cv2.getTextSize(text, *font, 2)
    cv2.rectangle(image, (x, y, width + 8, height + 8), colour, cv2.FILLED)
    cv2.putText(image, text, (x + 4, y + height + 2), *font, (255, 255, 255), 2, cv2.LINE_AA)
