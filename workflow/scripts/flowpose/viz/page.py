"""The interactive web page of a video's results.

The page plays the video, the optical flow, a 3D view of the poses and the joint angle curves on one
timeline. This module collects the data as JSON, and inserts it into the template page.html, whose
JavaScript does the drawing.
"""

import base64
import html
import json
import os
import re
from collections.abc import Iterator, Mapping, Sequence
from itertools import chain, product
from pathlib import Path
from typing import TYPE_CHECKING
from urllib.parse import quote

import numpy as np
from scipy.ndimage import median_filter

from flowpose import __version__
from flowpose.arrays import Angle, File
from flowpose.frames.video.source import VideoSource
from flowpose.geometry.frames import FramesHeader
from flowpose.geometry.joint_angles import name_angles
from flowpose.geometry.peaks import find_peaks, find_seen_angles, summarise_peaks
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.vectors import mask_points
from flowpose.io.storage.atomic import atomic_write
from flowpose.people.person import Person
from flowpose.viz.encoding import compute_slowdown, read_as_jpeg
from flowpose.viz.overlay import Skeletons, format_label, list_bones, write_overlay
from flowpose.viz.palette import (
    COLOURS,
    PURPLE,
    SIDE_COLOURS,
    encode_png,
    format_joint,
    get_person_colour,
    render_colour_wheel,
)
from flowpose.viz.summary import list_caveats, list_doubts, summarise_people

if TYPE_CHECKING:
    from flowpose.viz.evaluation import Evaluation
    from flowpose.viz.flow_panels import FlowPanels

# A larger video is not embedded in the page, and has to stay beside it. 20 MB last about 2 minutes.
_MAX_EMBEDDED_BYTES = 20_000_000
_WHEEL_PX = 72
# The motion at which the page opens is the median over this many frames.
_OPENING_FRAMES = 5
# The folders of an absolute path, up to the first space. Neither "m/s" nor a URL begins like this.
_FOLDERS = re.compile(r"""(?<![^\s(\["'`=])(?:file://)?((?:[A-Za-z]:)?[/\\](?:\S*[/\\])?)(?=\S)""")


def draw_page(
    page: File,
    video_file: File,
    people: Mapping[int, Person],
    header: FramesHeader,
    video: VideoSource,
    *,
    title: str,
    method: str = "",
    flows: "FlowPanels | None" = None,
    evaluation: "Evaluation | None" = None,
    links: Sequence[str] = (),
    warnings: Sequence[str] = (),
) -> None:
    """Write the interactive HTML page that shows a video with its poses, flow and joint angles.

    The page works offline. The function also writes the small MP4 file that the page plays, which
    shows the video next to its colour-coded flow. An MP4 file of up to 20 MB is embedded in the
    page. A larger one is only linked, so it must stay in the page's folder. As the page is made
    for sharing, an absolute path in one of its texts is shortened to the file's name.

    Args:
        page: The HTML file to create or replace.
        video_file: The MP4 file to create or replace, in the same folder as the page.
        people: The people to show, by their numbers. Each may cover a different range of frames.
        header: The frame numbers, timestamps and cuts of the part of the video to show. This part
            must include the frames of all `people`.
        video: The reader of the original video.
        title: The heading of the page.
        method: A sentence for the footer that says how the poses were computed.
        flows: The colour-coded flow panels to show, if any.
        evaluation: The ground truth and the errors of the person with the lowest number. If given,
            the page gets a section with error charts.
        links: Further result files to link to, as paths relative to the page's folder.
        warnings: Warning messages from the processing, which the page lists at its top.

    Raises:
        InputError: The video is missing, or is not the one that the poses were estimated from.
    """
    panels = write_overlay(
        video_file,
        video,
        people,
        header,
        title=title,
        flows=flows,
        evaluation=evaluation,
        is_plain=True,
    )
    frames, slowdown = header.index.tolist(), compute_slowdown(header.fps)
    opening = _choose_opening(people, header, flows.step if flows else 1)
    poster = read_as_jpeg(video_file, slowdown * (header.time[opening] - header.time[0]))
    data = {
        "links": links,
        "time": header.time.tolist(),
        "frames": frames,
        "slowdown": slowdown,
        "panels": panels,
        "shots": [_collect_shot(rows, header, flows) for rows in header.split_at_cuts()],
        "opening": opening,
        "titles": ["video", *(flows.titles if flows else [])],
        "flowStep": flows.step if flows else 1,
        "flowSpan": flows.span if flows else 1,
        "warnings": [_drop_folders(text) for text in warnings],
        "evaluation": _collect_errors(people[min(people)], evaluation) if evaluation else None,
    }
    collected = (
        _collect_person(number, person, header, evaluation)
        | _collect_skeletons(Skeletons(person, frames, panels[0][2:], evaluation))
        for number, person in people.items()
    )
    wheel = encode_png(render_colour_wheel(_WHEEL_PX))
    fragments = COLOURS | {
        "title": html.escape(_drop_folders(title)),
        "version": __version__,
        "right": SIDE_COLOURS["right"],
        "left": SIDE_COLOURS["left"],
        # The figures' colour for the initial estimate is too close to that of the left side.
        "initial": PURPLE,
        "pose": "refined" if all(x.is_refined for x in people.values()) else "initial",
        "method": html.escape(_drop_folders(method)),
        "video": _link_video(Path(video_file)),
        "poster": "data:image/jpeg;base64," + base64.b64encode(poster).decode(),
        "summary": html.escape(summarise_people(people, header)),
        "wheel": "data:image/png;base64," + base64.b64encode(wheel).decode(),
    }
    template = Path(__file__).with_suffix(".html").read_text("utf-8")
    before, after = (
        re.sub(r"{{(\w+)}}", lambda match: fragments[match[1]], half)
        for half in template.split("{{data}}")
    )
    with atomic_write(page) as temporary, temporary.open("w", encoding="utf-8", newline="") as file:
        file.writelines(chain([before], _encode(data | {"people": collected}), [after]))


def replace_links(page: str, links: Sequence[str]) -> str:
    """Replace the links to result files in a finished page.

    Args:
        page: The HTML text that `draw_page` has written.
        links: The files to link to, as paths relative to the page's folder.

    Returns:
        The HTML text with the new links.
    """
    before, marker, after = page.partition('id="data">{"links":')
    _, end = json.JSONDecoder().raw_decode(after)
    return "".join([before, marker, *_encode(links), after[end:]])


def _drop_folders(text: str) -> str:
    """Shorten each absolute path in a text to its last part, as folders can name a user."""
    while match := _FOLDERS.search(text):
        # Only the disk can tell a space in a folder's name from the end of the path.
        ends = (slash.end() for slash in re.finditer(r"[/\\]", text))
        # `Path.is_dir` would raise an error for a long text.
        folders = [end for end in ends if os.path.isdir(text[match.start(1) : end])]  # noqa: PTH112
        text = text[: match.start()] + text[max([match.end(), *folders]) :]
    return text


def _choose_opening(people: Mapping[int, Person], header: FramesHeader, step: int) -> int:
    """Choose the frame at which the page opens, as an index into `header`.

    It is the frame in which the main person moves fastest across the image, because a still person
    has a white flow. Only every `step`-th frame is a candidate, as the others' flow is approximate.
    """
    if not people:
        return 0
    person = people[min(people)]
    rows = np.searchsorted(header.index, person.frames)
    shifts = np.linalg.norm(np.diff(person.joints_camera[..., :2], axis=0), axis=-1)
    motion = np.where(person.seen[:-1] & person.seen[1:], shifts, 0).mean(1)
    # A jump of the pose in a single frame is an error, and not a motion.
    motion = median_filter(motion, _OPENING_FRAMES, mode="constant")
    return int(rows[np.argmax(motion * (rows[:-1] % step == 0))])


def _encode(value: object) -> Iterator[str]:
    """Serialise a value as JSON, and yield the text piece by piece.

    Iterators are written as JSON lists, one item at a time. So the data of a long video never has
    to be in memory as one string.
    """
    if isinstance(value, dict):
        yield "{"
        for n, (key, item) in enumerate(value.items()):
            yield from chain(["," if n else ""], _encode(key), [":"], _encode(item))
        yield "}"
    elif isinstance(value, Iterator):
        yield "["
        for n, item in enumerate(value):
            yield from chain(["," if n else ""], _encode(item))
        yield "]"
    else:
        # `</` in a text would end the script element.
        yield json.dumps(value, allow_nan=False, separators=(",", ":")).replace("<", "\\u003c")


def _link_video(path: Path) -> str:
    """Return the `src` attribute for the video element of the HTML results page.

    A small video is embedded as a base64 data URL. A large one is linked by its file name.
    """
    if path.stat().st_size > _MAX_EMBEDDED_BYTES:
        return quote(path.name)
    return "data:video/mp4;base64," + base64.b64encode(path.read_bytes()).decode()


def _collect_shot(rows: range, header: FramesHeader, flows: "FlowPanels | None") -> dict:
    """Collect the data that the HTML results page needs for one shot.

    `rows` are the indices of the shot's frames on the page's timeline. The result has the shot's
    number, its first and last index, and the scale of its flow colour coding: the magnitude that is
    drawn with full saturation.
    """
    number = int(header.shot[rows[0]])
    magnitude = f"{flows.get_magnitude(int(header.index[rows[0]])):.3g}" if flows else ""
    return {"number": number, "first": rows[0], "last": rows[-1], "magnitude": magnitude}


def _collect_skeletons(skeletons: Skeletons) -> dict:
    """Convert one person's 2D joints to lists for the video overlay of the HTML results page.

    The result has up to three series: "after" (the refined pose), "before" (the initial estimate)
    and "truth" (the ground truth). Each has one flat list [x, y, x, y, ...] per frame, in pixels of
    the page's video. The list is empty if no joint is visible.
    """
    series = {"after": mask_points(skeletons.joints, skeletons.visible), **skeletons.thin}
    rows = {
        name: (_to_list(row.ravel(), 1) if np.isfinite(row).any() else [] for row in joints)
        for name, joints in series.items()
    }
    return {"skeletons": rows}


def _collect_person(
    number: int, person: Person, header: FramesHeader, evaluation: "Evaluation | None"
) -> dict:
    """Collect the data that the HTML results page shows for one person, as a dictionary.

    It includes the person's label, the 3D joints in cm, the hidden joints and the joint angle
    curves. The per-frame lists begin with the person's first frame. The entry "first" is the index
    of that frame on the page's timeline.
    """
    angles = {"truth": evaluation.compute_true_angles(person)} if evaluation else {}
    if person.is_refined:
        angles["before"] = name_angles(person.compute_angles(person.initial_joints_camera))
    angles["after"] = name_angles(person.compute_angles(person.joints_camera))
    scores = evaluation.scores if evaluation else ()
    joints_cm = 100 * mask_points(person.joints_world, person.estimated[:, None])
    # The errors of a pose can put a foot a few cm below the ground. The figure is then lifted.
    joints_cm[..., 1] -= np.nan_to_num(joints_cm[..., 1]).min(1, keepdims=True).clip(max=0)
    return {
        "number": number,
        "label": format_label(number, person),
        "unsure": not person.sure,
        "colour": get_person_colour(number),
        "first": int(np.searchsorted(header.index, person.frames[0])),
        "caveats": _drop_folders(" ".join(list_caveats(person) + list_doubts(person, *scores))),
        # Keep one decimal: rounding to whole centimetres would make a still person tremble.
        "joints": (_to_list(row, 1) for row in joints_cm),
        "camera": (100 * person.camera_to_world[:3, 3]).round().tolist(),
        "hidden": [np.flatnonzero(~row).tolist() for row in person.seen],
        "carried": [np.flatnonzero(row).tolist() for row in person.carried],
        "contact": [np.flatnonzero(row).tolist() for row in person.contact],
        "bones": list_bones(person),
        "angles": _group_angles(angles, person),
    }


def _collect_errors(person: Person, evaluation: "Evaluation") -> dict:
    """Collect the data for the section "Errors" of the HTML results page.

    The result has a chart of each error metric over time, and a short text about each frame.
    """
    charts = [
        {
            "title": metric.heading,
            "summary": metric.definition.partition(". ")[0],
            "digits": metric.digits,
            "curves": {series: _to_list(curves[series], metric.digits) for series in curves},
        }
        for metric, curves in evaluation.compute_errors()
    ]
    return {
        "charts": charts,
        "joints": [*map(format_joint, METRO_14.joints), "all joints (mean)"],
        "remarks": evaluation.describe_frames(person.estimated),
    }


def _to_list(values: np.ndarray, digits: int) -> list:
    """Convert an array to nested lists for JSON, rounding its values and replacing NaN by None."""
    rounded = values.astype(float).round(digits).astype(object)
    rounded[~np.isfinite(values)] = None
    return rounded.tolist()


def _group_angles(
    angles: Mapping[str, Mapping[str, Angle]], person: Person
) -> dict[str, list[dict]]:
    """Group a person's joint angle curves into charts, with left and right in the same chart.

    Args:
        angles: The angle curves in degrees, as `angles[series][angle name]`. The series is "truth"
            (ground truth), "before" (initial estimate) or "after" (refined pose).
        person: The person's results, which say in which frames an angle is uncertain or hidden.

    Returns:
        For each chart title, such as "Knee flexion", the curves to plot, as dictionaries for JSON.
        The curves of the refined pose also have their peaks, and their mean error if it is known.
    """
    uncertain, seen = name_angles(person.find_uncertain_angles()), find_seen_angles(person.seen)
    charts: dict[str, list[dict]] = {}
    for name, series in product(angles["after"], angles):
        if np.isfinite(angle := angles[series][name]).any():
            side = next((side for side in ("right", "left") if name.startswith(side)), "")
            line: dict = {"series": series, "side": side, "colour": SIDE_COLOURS[side]}
            # The page rounds to degrees. Rounding here too would turn 46.46 into 46.5, and then 47.
            line["values"] = _to_list(np.floor(10 * angle) / 10, 1)
            if series != "truth":
                line["uncertain"] = uncertain[name].astype(int).tolist()
            if series == "after":
                curve = np.where(seen[name], angle, np.nan), uncertain[name]
                line["peaks"] = _to_list(np.array(find_peaks(*curve)), 1)
                line["table"] = summarise_peaks(*curve)
                errors = np.abs(angle - angles.get("truth", {}).get(name, np.nan))
                line["error"] = float(np.nanmean(errors)) if np.isfinite(errors).any() else None
            charts.setdefault(name.removeprefix(side).strip().capitalize(), []).append(line)
    return charts
