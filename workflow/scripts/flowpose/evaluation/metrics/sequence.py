"""List all metrics, choose those for the summary tables, and read and write their values.

The values are stored in one HDF5 file, `scores/<method>.h5`, for each method and video sequence.
The result tables and the figures are made from these files.
"""

import json
from collections.abc import Collection, Sequence
from pathlib import Path

import h5py

from flowpose.arrays import File
from flowpose.errors import check
from flowpose.evaluation.metrics.flow import FLOW_METRICS
from flowpose.evaluation.metrics.metric import Metric, MetricValues, Scores
from flowpose.evaluation.metrics.names import CROP_METRICS
from flowpose.evaluation.metrics.pose import FRAME_FLAGS, POSE_METRICS
from flowpose.geometry.skeletons import LENGTH_BONES, METRO_14
from flowpose.io.storage import hdf5
from flowpose.io.storage.atomic import wrap_read_errors
from flowpose.io.storage.provenance import Provenance

# In the order of the table's columns.
METRICS = (*POSE_METRICS, *FLOW_METRICS)
METRICS_BY_NAME = {metric.name: metric for metric in METRICS}
# The default columns of the tables, if there is ground truth. The dense flow errors come first,
# because they are more informative than the flow error at the joints.
_WITH_TRUTH = (
    "epe_person_px",
    "epe_background_px",
    "mpjpe_mm",
    "pa_mpjpe_mm",
    "error_2d_px",
    "accel_mm",
    "epe_px",
)
# The default columns if there is no ground truth.
WITHOUT_TRUTH = (
    "pose_detections_px",
    "bone_sd_mm",
    "pose_accel_m_s2",
    "pose_flow_px",
    "photometric_error",
)
# If one of these is among the main metrics, the errors are also pooled as in the authors' code.
REFERENCE_METRICS = frozenset({"mpjpe_reference", "epe_reference"})
_BONE_NAMES = tuple(f"{METRO_14.joints[a]}-{METRO_14.joints[b]}" for a, b in LENGTH_BONES)


def select_main_metrics(available: Collection[str], chosen: Sequence[str] | None) -> list[Metric]:
    """Choose the metrics that the summary tables show as columns.

    These are the metrics that the user has chosen, with their twins for a crop. If none of them has
    values, the following are tried in turn: the default metrics that compare with ground truth, the
    default metrics that need no ground truth, and finally all metrics.

    Args:
        available: The names of the metrics that have values. Names that are not metrics are
            ignored.
        chosen: The names in the config key `metrics`, or None if the key is not set.

    Returns:
        The metrics to show, in the order of the columns. Metrics without values are left out.
    """
    with_truth = list(_WITH_TRUTH)
    if "mpjpe_mm" in available:
        with_truth.remove("error_2d_px")
    twins = (twin for name in chosen or () for twin in (name, CROP_METRICS.get(name, name)))
    for names in (dict.fromkeys(twins), with_truth, WITHOUT_TRUTH, METRICS_BY_NAME):
        if main := [METRICS_BY_NAME[name] for name in names if name in available]:
            break
    return main


def write_scores(path: File, scores: Scores, provenance: Provenance) -> None:
    """Write one method's metric values in one sequence to an HDF5 file.

    Args:
        path: The file to create or replace.
        scores: The values of each metric, and boolean masks that mark special frames, such as
            interpolated ones. Each becomes an HDF5 dataset.
        provenance: The settings and software versions to record in the file's attributes.
    """
    with hdf5.create(path, provenance, scores) as h5:
        hdf5.write_text_attribute(h5, "method", scores.method)
        hdf5.write_text_attribute(h5, "sequence", scores.sequence)
        hdf5.write_text_attribute(h5, "precision", scores.precision)
        for name in ("rate_hz", "has_person", "width_px"):
            h5.attrs[name] = getattr(scores, name)
        for flag, frames in scores.flags.items():
            hdf5.add(h5, flag, frames, axes="frame")
        for name, values in scores.metrics.items():
            _add_metric(h5, METRICS_BY_NAME[name], values, scores.true_joints)


def read_scores(path: File) -> Scores:
    """Read one method's metric values in one sequence from an HDF5 file.

    Args:
        path: A file that `write_scores` has written, such as `scores/<method>.h5`.

    Returns:
        The values of each stored metric, and the names of the method and the sequence. Boolean
        masks mark special frames, such as those with an interpolated pose.

    Raises:
        InputError: The file is missing or damaged.
    """
    check(Path(path).is_file(), path, "no such file", "run the workflow to make it")
    # A study has many such files, and `open_file` would double the time.
    with wrap_read_errors(path), hdf5.open_unlocked(path) as h5:
        doubts, arrays = hdf5.get_doubts(h5), hdf5.read_arrays(h5, [*METRICS_BY_NAME, *FRAME_FLAGS])
        true_joints = hdf5.read_joint_names(h5, "epe_px") if "epe_px" in arrays else ()
        return Scores(
            metrics={
                name: MetricValues(x) for name, x in arrays.items() if name in METRICS_BY_NAME
            },
            flags={flag: arrays[flag] for flag in FRAME_FLAGS},
            rate_hz=float(h5.attrs["rate_hz"]),
            has_person=bool(h5.attrs["has_person"]),
            width_px=float(h5.attrs["width_px"]),
            method=hdf5.read_text_attribute(h5, "method"),
            sequence=hdf5.read_text_attribute(h5, "sequence"),
            precision=hdf5.read_text_attribute(h5, "precision"),
            true_joints=true_joints,
            doubts=doubts,
            software=json.loads(hdf5.read_text_attribute(h5, "software")),
        )


def _add_metric(
    h5: h5py.File, metric: Metric, values: MetricValues, true_joints: Sequence[str]
) -> None:
    """Add a metric's values to an HDF5 file, with their unit and their axis and column names."""
    axes = ["pair" if metric in FLOW_METRICS else "frame", "joint"]
    columns = true_joints if metric.at_true_joints else METRO_14.joints
    if metric.span is None:
        axes, columns = ["sequence", "bone"], _BONE_NAMES
    if values.values.ndim == 1:
        axes, columns = axes[:1], ()
    problem = f"{metric.name} must have a column for each {axes[-1]}"
    assert not columns or values.values.shape[1] == len(columns), problem
    hdf5.add(h5, metric.name, values.values, " ".join(axes), metric.unit, columns)
