"""comparison.html: the frames, poses and errors of a sequence before and after the method."""

import base64
from collections.abc import Iterator
from pathlib import Path

import numpy as np
from jaxtyping import Float

from flowpose.arrays import File, Points2D
from flowpose.geometry.skeletons import LENGTH_BONES, METRO_14, Skeleton, convert_joints
from flowpose.geometry.vectors import mask_points, norm
from flowpose.metrics.metric import Metric, MetricValues
from flowpose.metrics.pose import derivative_magnitude
from flowpose.metrics.sequence import METRICS_BY_NAME, SequenceMetrics
from flowpose.motion.page_frame import to_json_list, write_page
from flowpose.storage.images_file import ImageReader
from flowpose.viz.palette import COLOURS, LINE_WIDTHS, ORANGE, format_joint, format_series
from flowpose.viz.scene import Scene

# The metrics that get a chart if they have values. The last three need no ground truth.
_CHART_METRICS = (
    "mpjpe_mm",
    "error_2d_px",
    "accel_mm",
    "motion_px",
    "epe_px",
    "pose_flow_px",
    "pose_detections_px",
    "pose_accel_m_s2",
)


def _compute_motion(displacements: Points2D) -> np.ndarray:
    """Distance that the projected joints move to the next frame."""
    return norm(displacements)


_MOTION = Metric("motion", "Motion", "px/frame", _compute_motion, digits=2)

# The values of METRO_14's joints in each frame. The last column has their mean.
JointCurves = Float[np.ndarray, "T 15"]


def write_comparison_page(
    path: File,
    scene: Scene,
    metrics: SequenceMetrics,
    frames: ImageReader,
    title: str,
    cycles: int,
) -> None:
    """Write comparison.html.

    Args:
        path: The file to write.
        scene: The poses to compare.
        metrics: The metrics of the sequence, for the charts.
        frames: The JPEGs of small_frames.h5, which are embedded in the page.
        title: The title of the page.
        cycles: The number of cycles that the method has run, for the legend.
    """
    time = scene.header.time.tolist()
    index = scene.header.index.tolist()
    captions = [
        f"{seconds:.2f} s, frame {frame}" + (f", {remark}" if remark else "")
        for seconds, frame, remark in zip(time, index, scene.remarks, strict=True)
    ]
    poses = [
        {
            "name": format_series(series, cycles),
            "colour": COLOURS[series],
            "width": LINE_WIDTHS[series],
            "joints3d": to_json_list(scene.joints_3d[series], 6),
            "joints2d": to_json_list(joints_2d, 4),
        }
        for series, joints_2d in scene.joints_2d.items()
    ]
    charts = [
        {
            "title": metric.heading,
            "summary": metric.definition[0],
            "digits": metric.digits,
            "values": {
                COLOURS[series]: to_json_list(values.T, metric.digits)
                for series, values in curves.items()
            },
        }
        for metric, curves in _compute_curves(scene, metrics)
    ]
    jpegs = frames.read_jpegs(set(index))
    data = {
        "size": scene.header.crop.size,
        "frames": [base64.b64encode(jpeg.data).decode() for _, jpeg in jpegs],
        "time": time,
        "captions": captions,
        "events": [(time[t], ORANGE) for t, remark in enumerate(scene.remarks) if remark],
        "joints": [format_joint(joint) for joint in METRO_14.joints],
        "bones": LENGTH_BONES,
        "radius": float(np.nanmax([*map(norm, scene.joints_3d.values())], initial=0)),
        "poses": poses,
        "curves": charts,
    }
    write_page(path, Path(__file__).with_suffix(".html"), title, data)


def _compute_curves(
    scene: Scene, metrics: SequenceMetrics
) -> Iterator[tuple[Metric, dict[str, JointCurves]]]:
    """Yield the curves of each series for every metric with values, then for the joints' motion."""
    truth = scene.truth
    n_frames = len(scene.header.time)
    true_acceleration = MetricValues(derivative_magnitude(truth.joints_3d, truth.time, 2))
    for name in _CHART_METRICS:
        metric = METRICS_BY_NAME[name]
        if not metrics.has_values(metric):
            continue
        history = metrics.history(metric)
        values = {"before": history[0]}
        if len(history) > 1:
            values["after"] = history[-1]
        if name == "pose_accel_m_s2" and true_acceleration.valid.any():
            values["truth"] = true_acceleration
        joints = truth.names_2d if metric.at_true_joints else METRO_14.joints
        yield metric, {series: _to_curves(values[series], n_frames, joints) for series in values}

    curves = {}
    is_estimated_pair = scene.estimated[1:] & scene.estimated[:-1]
    for series in scene.joints_2d:
        displacements = (scene.compute_displacements(series, t) for t in range(n_frames - 1))
        distances = _MOTION.compute(np.array([*displacements]))
        if series != "truth":
            distances = mask_points(distances, is_estimated_pair)
        curves[series] = _to_curves(MetricValues(distances), n_frames, METRO_14.joints)
    yield _MOTION, curves


def _to_curves(values: MetricValues, n_frames: int, joints: tuple[str, ...]) -> JointCurves:
    """Convert the values to METRO_14's joints, append their mean, and pad them to all frames."""
    per_joint = convert_joints(values.values[..., None], Skeleton(joints), METRO_14)[..., 0]
    curves = np.c_[per_joint, values.frame_means()]
    # A value of two frames goes to the first one, and a value of three frames to the middle one.
    n_missing = n_frames - len(curves)
    padding = n_missing // 2, (n_missing + 1) // 2
    return np.pad(curves, (padding, (0, 0)), constant_values=np.nan)
