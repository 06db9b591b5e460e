"""Synthetic content for the page of a sequence: six frames with known poses and errors."""

from dataclasses import replace

import numpy as np
from far_poses import far_pose

from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.geometry.skeletons import METRO_14
from flowpose.metrics.flow import FLOW_METRICS
from flowpose.metrics.metric import MetricValues
from flowpose.metrics.pose import score_poses, write_pose_scores
from flowpose.metrics.sequence import MetricFiles, read_sequence_metrics
from flowpose.storage import hdf5
from flowpose.storage.images_file import ImageReader, ImageWriter
from flowpose.storage.pose_file import write_pose
from flowpose.storage.truth_file import write_truth
from flowpose.types.ground_truth import GroundTruth
from flowpose.types.pose import Keypoints, RefinedPose, Repairs
from flowpose.viz.scene import read_scene

N, WIDTH, HEIGHT = 6, 320, 240
TIME = np.arange(N) / 10
# Each frame has another grey.
GREYS = 40 + 30 * np.arange(N)
# End-point errors of the first flow, px: t + j / 100 for joint j in pair t. The last flow has half.
EPE = np.arange(N - 1)[:, None] + np.arange(14) / 100


def centered_pose(joints, missing=()):
    """A pose in the middle of the frames, with 100 px per metre."""
    return far_pose(joints, 100, [WIDTH / 2, HEIGHT / 2], missing)


def flow_scores(epe):
    """Metrics of a flow: its EPE, and half of that as distance from the pose. Others are NaN."""
    available = {"epe_px": epe, "pose_flow_px": epe / 2}
    unknown = np.full_like(epe, np.nan)
    scores = {}
    for metric in FLOW_METRICS:
        values = available.get(metric.name, unknown)
        scores[metric.name] = MetricValues(values)
    return scores


def make_page_content(
    folder, joints, true, provenance, *, missing=(), refined=True, true_3d=None
) -> dict:
    """The arguments of `write_comparison_page`.

    Args:
        joints: the refined pose, (N, 14, 3), m. In the first estimate, the joints are 1, 2, 3, ...
            cm further to the right.
        true: ground truth, (N, 14, 3), m; NaN where it is not known.
        missing: frames without an estimate.
    """
    shift = np.zeros((14, 3))
    shift[:, 0] = np.arange(1, 15) / 100
    poses = [centered_pose(joints + shift, missing), centered_pose(joints, missing)][: 1 + refined]
    true_2d = centered_pose(true).joints_2d
    truth = GroundTruth(true if true_3d is None else true_3d, true_2d, METRO_14.joints, TIME)
    flags = [{"repaired": np.arange(N) == k, "masked": np.zeros(N, bool)} for k in (1, 3)]
    path = folder / "pose_scores.h5"
    keypoints = Keypoints(poses[-1].joints_2d, np.ones((N, 14)))
    scored = score_poses([RefinedPose(pose) for pose in poses], truth, keypoints)
    write_pose_scores(path, replace(scored, repair_flags=flags), provenance)
    scores = read_sequence_metrics(MetricFiles(path, []))
    epe = np.where(np.isfinite(np.diff(true_2d, axis=0)).all(-1), EPE, np.nan)
    flows = [flow_scores(epe), flow_scores(epe / 2)]
    for metrics in flows if np.isnan(epe).all() else ():
        metrics["pose_flow_px"] = MetricValues(EPE)
    video = VideoInfo((WIDTH, HEIGHT), 50.0, 5 * N)
    header = FramesHeader(np.arange(N) * 5, TIME, video, CropTransform((0, 0, WIDTH, HEIGHT)))
    with hdf5.create(folder / "small.h5", provenance) as h5:
        images = ImageWriter(h5)
        for t, grey in enumerate(GREYS):
            images.add(5 * t, np.full((HEIGHT, WIDTH, 3), grey, np.uint8), 1)
        images.finish(header)
    files, swapped = (
        [folder / f"pose_{k}.h5" for k in range(len(poses))],
        np.zeros((2, N, 3), bool),
    )
    swapped[0, 3, 1] = True
    for file, pose in zip(files, poses, strict=True):
        write_pose(
            file,
            RefinedPose(pose, Repairs(*swapped, np.zeros((N, 14), bool))),
            provenance,
            header,
        )
    write_truth(folder / "truth.h5", truth, provenance)
    return {
        "scene": read_scene(files, folder / "truth.h5"),
        "metrics": replace(scores, flows=flows),
        "frames": ImageReader(folder / "small.h5"),
        "title": 'walk <b>&"1"</b>',
        "cycles": 2,
    }
