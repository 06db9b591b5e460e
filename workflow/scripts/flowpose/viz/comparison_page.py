"""comparison.html: the frames, poses and errors of a sequence before and after the method."""

import base64
from collections.abc import Iterator
from itertools import compress
from pathlib import Path

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File
from flowpose.geometry.skeletons import LENGTH_BONES, METRO_14, Skeleton, convert_joints
from flowpose.geometry.vectors import mask_points, norm
from flowpose.io.images_file import ImageReader
from flowpose.metrics.metric import Metric, MetricValues
from flowpose.metrics.pose import derivative_magnitude
from flowpose.metrics.sequence import DESCRIPTIONS, METRICS_BY_NAME, SequenceMetrics
from flowpose.viz.page import listed, write_page
from flowpose.viz.palette import COLOURS, ORANGE, WIDTHS, joint_name, label
from flowpose.viz.scene import Scene

_ERRORS = ("mpjpe_mm", "error_2d_px", "accel_mm", "motion_px", "epe_px")
_WITHOUT_TRUTH = ("pose_flow_px", "pose_detections_px", "pose_accel_m_s2")
_MOTION = Metric("motion", "Motion", "px/frame", digits=2)
_SUMMARIES = DESCRIPTIONS | {"motion": "distance that the projected joints move to the next frame"}
# For "truth", "before" and "after": the values of METRO_14's joints, and their mean last.
Curves = dict[str, Float[np.ndarray, "T 15"]]


def write_comparison_page(
    path: File, scene: Scene, scores: SequenceMetrics, frames: ImageReader, title: str, cycles: int
) -> None:
    """Write comparison.html."""
    time, index = scene.header.time.tolist(), scene.header.index.tolist()
    captions = map("{:.2f} s, frame {}, {}".format, time, index, scene.remarks)
    data = {
        "size": scene.header.view.size,
        "frames": [base64.b64encode(jpeg.data).decode() for _, jpeg in frames.read_jpegs(set(index))],
        "time": time,
        "captions": [caption.removesuffix(", ") for caption in captions],
        "marks": [(at, ORANGE) for at in compress(time, scene.remarks)],
        "joints": [joint_name(joint) for joint in METRO_14.joints],
        "bones": LENGTH_BONES,
        "radius": float(np.nanmax([*map(norm, scene.joints_3d.values())], initial=0)),
        "poses": [
            {"name": label(who, cycles), "colour": COLOURS[who], "width": WIDTHS[who]}
            | {"space": listed(scene.joints_3d[who], 6), "picture": listed(picture, 4)}
            for who, picture in scene.joints_2d.items()
        ],
        "curves": [
            {"title": metric.heading, "summary": _SUMMARIES[metric.name], "digits": metric.digits}
            | {"values": {COLOURS[who]: listed(of.T, metric.digits) for who, of in curves.items()}}
            for metric, curves in frame_curves(scene, scores)
        ],
    }
    write_page(path, Path(__file__).with_suffix(".html"), title, data)


def frame_curves(scene: Scene, scores: SequenceMetrics) -> Iterator[tuple[Metric, Curves]]:
    """The curves of all metrics that have values, and then the motion of the joints."""
    truth, n = scene.truth, len(scene.header.time)
    true = MetricValues(derivative_magnitude(truth.joints_3d, truth.time, 2))
    for metric in filter(scores.knows, (METRICS_BY_NAME[name] for name in _ERRORS + _WITHOUT_TRUTH)):
        first, *later = scores.history(metric)
        shown = {"before": first} | ({"after": later[-1]} if later else {})
        if metric.name == "pose_accel_m_s2" and true.valid.any():
            shown["truth"] = true
        names = truth.names_2d if metric.at_truth else METRO_14.joints
        yield metric, {who: _in_frames(of, n, names) for who, of in shown.items()}
    curves, both = {}, scene.estimated[1:] & scene.estimated[:-1]
    for who in scene.joints_2d:
        moved = np.array([norm(scene.motion(who, t)) for t in range(n - 1)])
        curves[who] = _in_frames(
            MetricValues(mask_points(moved, both | (who == "truth"))), n, METRO_14.joints
        )
    yield _MOTION, curves


def _in_frames(scores: MetricValues, n: int, joints: tuple[str, ...]) -> Float[np.ndarray, "T 15"]:
    """Scores in n frames. A value of two frames is at the first, of three at the middle one."""
    values = convert_joints(scores.values[..., None], Skeleton(joints), METRO_14)[..., 0]
    margins = (n - len(values)) // 2, (n - len(values) + 1) // 2
    return np.pad(np.c_[values, scores.frame_means()], (margins, (0, 0)), constant_values=np.nan)
