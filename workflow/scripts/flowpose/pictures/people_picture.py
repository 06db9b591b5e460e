"""A picture of the people in a video, with their numbers."""

from itertools import islice
from pathlib import Path

import numpy as np
from matplotlib.figure import Figure

from flowpose.pictures.drawing import save
from flowpose.pose.people_file import People
from flowpose.pose.skeletons import FLOW_BONES, METRO_14, convert
from flowpose.video.decoding import open_video

_MOST_FRAMES = 6
_WIDTH = 5


def draw_people(
    path: Path | str, people: People, video: Path | str, fps: float | None = None
) -> None:
    """Draw everybody into a few frames, which show all of them, or the first few.

    Args:
        fps: see `open_video`.
    """
    shown = _frames(people)
    with open_video(video, fps=fps) as source:
        pictures = dict(islice(source.pictures(shown), len(shown)))
    width, height = people.image_size
    columns = min(len(shown), 3)
    rows = -(-len(shown) // columns)
    size = (columns * _WIDTH, rows * _WIDTH * height / width / source.aspect)
    figure = Figure(size, dpi=100, layout="constrained")
    joints = convert(people.joints_2d, people.skeleton, METRO_14)
    for place, frame in enumerate(shown):
        axes = figure.add_subplot(rows, columns, place + 1)
        axes.imshow(pictures[frame], aspect=1 / source.aspect)
        axes.set_title(f"{people.times[frame]:.1f} s", fontsize=10)
        axes.axis("off")
        for row in np.flatnonzero(people.frames == frame):
            number = int(people.numbers[row])
            colour = f"C{(number - 1) % 10}"
            for bone in FLOW_BONES:
                axes.plot(*joints[row, list(bone)].T, color=colour, linewidth=2)
            x, y = joints[row, METRO_14.index["head"]]
            box = {"facecolor": colour, "edgecolor": "none", "pad": 2}
            axes.text(x, y, str(number), color="white", fontsize=14, ha="center", bbox=box)
        axes.set(xlim=(0, width), ylim=(height, 0))
    save(figure, path)


def _frames(people: People) -> list[int]:
    """The middle frame of each person who is not in the middle frame of another."""
    frames: list[int] = []
    for number in np.unique(people.numbers).tolist():
        known = people.of(number).frames
        if not np.isin(frames, known).any() and len(frames) < _MOST_FRAMES:
            frames.append(int(known[len(known) // 2]))
    return sorted(frames)
