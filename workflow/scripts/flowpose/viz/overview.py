"""The overview image people.png, which shows everybody who was found in a video.

Each person is labelled with their number, so that the user can pick one with the key `person`.
"""

import numpy as np

from flowpose.arrays import File, RgbImage
from flowpose.frames.video.decoding import open_video
from flowpose.frames.video.image_array import VideoInput
from flowpose.frames.video.proxy import PROXY_SIDE_PX
from flowpose.geometry.frames import CropTransform
from flowpose.geometry.skeletons import FLOW_BONES, METRO_14, NECK, convert_joints
from flowpose.geometry.vectors import mask_points
from flowpose.io.storage.atomic import atomic_write
from flowpose.types.people import People
from flowpose.viz.palette import GREY, draw_label, draw_lines, encode_png, get_person_colour

# The layout of people.png.
_MAX_THUMBNAILS, _THUMBNAIL_PX = 24, PROXY_SIDE_PX
_THUMBNAILS_PER_ROW = 3
_TEXT_PX, _LINE_PX = 18, 2


def draw_people(path: File, people: People, video: VideoInput, fps: float | None) -> None:
    """Write a contact sheet of up to 24 video frames that shows each tracked person's number.

    Each thumbnail has its timestamp, and the skeletons and numbers of its people. A track that may
    not be a person gets a question mark. Spectators (small people who hardly move) are grey.

    Args:
        path: The PNG file to create or replace, usually people.png.
        people: The tracked 2D keypoints of everybody in the video.
        video: The video from which the thumbnails are read.
        fps: The frame rate that the user has set for the video, or None.
    """
    info = people.header.video
    size = CropTransform.from_video_size(info.size, None, None, _THUMBNAIL_PX, info.aspect).size
    with open_video(video, fps=fps) as source:
        times, frames = source.probe().time, _select_thumbnails(people)
        images = source.read_images(frames, size)
        thumbnails = [_draw_thumbnail(people, n, times[n], image) for n, image in images]
    n_columns = min(len(thumbnails), _THUMBNAILS_PER_ROW)
    thumbnails += [np.full_like(thumbnails[0], 255)] * (-len(thumbnails) % n_columns)
    rows = [np.hstack(thumbnails[n : n + n_columns]) for n in range(0, len(thumbnails), n_columns)]
    with atomic_write(path) as temporary:
        temporary.write_bytes(encode_png(np.vstack(rows)))


def _select_thumbnails(people: People) -> list[int]:
    """Choose up to 24 video frames for an overview image that should show every tracked person.

    The people are visited in order. If a person appears in none of the frames chosen so far, the
    middle frame of their track is added. The result is a list of frame numbers.
    """
    selected: list[int] = []
    for number in np.unique(people.numbers).tolist():
        frames = people.frames[people.numbers == number]
        if not np.isin(selected, frames).any():
            selected.append(int(frames[len(frames) // 2]))
    return selected[:_MAX_THUMBNAILS] or [int(people.header.index[0])]


def _draw_thumbnail(people: People, frame: int, time: float, image: RgbImage) -> np.ndarray:
    """Draw the timestamp and the people's skeletons and numbers on a copy of a small frame."""
    video, thumbnail = people.header.video, image.copy()
    size = thumbnail.shape[1::-1]
    draw_label(thumbnail, f"{time:.1f} s", (0, 0), _TEXT_PX)
    for row in np.flatnonzero(people.frames == frame):
        number = int(people.numbers[row])
        colour = GREY if number in people.spectators else get_person_colour(number)
        points = mask_points(people.joints_2d[row], people.confidence[row] > 0)
        joints = convert_joints(points, people.skeleton, METRO_14) * size / video.size
        draw_lines(thumbnail, joints[np.array(FLOW_BONES)], colour, _LINE_PX)
        # Another tool's keypoints may lack the neck.
        box_corner = people.boxes[row, :2] * size / video.size
        corner = np.where(np.isnan(joints[NECK]), box_corner, joints[NECK] - 10)
        label = f"{number}?" if number in people.unsure else str(number)
        label += f" (ID {tool_id})" if (tool_id := people.get_tool_id(number)) else ""
        draw_label(thumbnail, label, corner, _TEXT_PX, colour)
    return thumbnail
