"""An HTML page with the frames, poses and curves of a sequence, in one file."""

import base64
import html
import json
from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from string import Template
from typing import Any

import numpy as np
from jaxtyping import Bool, Float
from plotly.offline import get_plotlyjs

from flowpose.evaluation.metric import root_relative
from flowpose.evaluation.pose_metrics import MARKS
from flowpose.evaluation.sequence_scores import SequenceScores
from flowpose.pictures.frame_curves import Curves, frame_curves
from flowpose.pictures.palette import COLOURS, after_cycles
from flowpose.pictures.small_frames import SmallFrames
from flowpose.pose.pose_file import Pose
from flowpose.pose.skeletons import LENGTH_BONES, METRO_14
from flowpose.pose.truth_file import Truth
from flowpose.storage.whole_files import replacing
from flowpose.version import __version__
from flowpose.video.frames_file import FramesHeader

# The template and the script of the page have the name of this module.
_HERE = Path(__file__)
_INTERPOLATED = "frames without an estimate, in which the pose is interpolated"


@dataclass(frozen=True)
class PageContent:
    """The content of a page.

    Attributes:
        title: name of the sequence.
        frames: small images of the frames.
        header: the frames that are used.
        poses: the estimate and, if there is one, the refined pose.
        truth: ground truth of the joints.
        scores: scores of all poses, and of the first and the last flow.
        cycles: number of cycles.
    """

    title: str
    frames: SmallFrames
    header: FramesHeader
    poses: Sequence[Pose]
    truth: Truth
    scores: SequenceScores
    cycles: int


def write_page(path: Path | str, content: PageContent) -> None:
    """Write the page, which needs no other files and no network."""
    data = json.dumps(page_data(content), allow_nan=False, separators=(",", ":"))
    text = Template(_HERE.with_suffix(".html").read_text(encoding="utf-8")).substitute(
        title=html.escape(content.title),
        version=__version__,
        plotly=get_plotlyjs(),
        # `</` in a text would end the script element.
        data=data.replace("<", "\\u003c"),
        script=_HERE.with_suffix(".js").read_text(encoding="utf-8"),
    )
    with replacing(path) as temporary:
        temporary.write_text(text, encoding="utf-8")


def page_data(content: PageContent) -> dict[str, Any]:
    """The data for the page's script: JSON, with arrays as base64 of little-endian float32."""
    names = {"truth": "truth", "before": "before", "after": after_cycles(content.cycles)}
    curves = frame_curves(content.scores, content.poses, content.truth, content.header.view)
    joints = {
        who: {"space": packed(in_space), "picture": packed(in_picture)}
        for who, (in_space, in_picture) in _joints(content).items()
    }
    return {
        "size": content.frames.size,
        "frames": [base64.b64encode(jpeg).decode() for jpeg in content.frames.jpegs],
        "index": content.header.index.tolist(),
        "time": content.header.time.tolist() if content.header.fps > 0 else None,
        "names": names,
        "colours": {who: COLOURS[who] for who in names},
        "joints": METRO_14.joints,
        "bones": LENGTH_BONES,
        "poses": joints,
        "curves": [_curves_data(of) for of in curves],
        "marks": [
            {"name": name, "summary": summary, "frames": np.flatnonzero(frames).tolist()}
            for name, summary, frames in _marks(content)
            if frames.any()
        ],
    }


def packed(values: Float[np.ndarray, "..."]) -> str:
    """Encode an array as base64."""
    return base64.b64encode(values.astype("<f4").tobytes()).decode()


def _joints(content: PageContent) -> Mapping[str, tuple[np.ndarray, np.ndarray]]:
    """The joints of the ground truth, if any is known, and of each pose.

    3D in m, relative to the middle of the hips, and 2D in px.
    """
    true = content.truth.joints_3d, content.truth.metro_joints_2d()
    joints = {"truth": true} if any(np.isfinite(of).any() for of in true) else {}
    for who, pose in zip(("before", "after"), content.poses, strict=False):
        joints[who] = pose.joints_3d, pose.joints_2d
    return {who: (root_relative(space), picture) for who, (space, picture) in joints.items()}


def _curves_data(curves: Curves) -> dict[str, Any]:
    values = {who: packed(of) for who, of in curves.values.items()}
    return {
        "title": curves.title,
        "unit": curves.unit,
        "digits": curves.digits,
        "summary": curves.summary,
        "values": values,
    }


def _marks(content: PageContent) -> Iterable[tuple[str, str, Bool[np.ndarray, "T"]]]:
    """Names and meanings of marks, and the frames with each mark."""
    yield "interpolated", _INTERPOLATED, ~content.poses[0].estimated
    for name, summary in MARKS.items():
        yield name, summary, content.scores.marks[-1][name]
