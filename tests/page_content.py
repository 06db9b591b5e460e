"""Synthetic content for the page of a sequence: six frames with known poses and errors."""

from dataclasses import replace

import numpy as np
from far_poses import far_pose

from flowpose.evaluation.flow_metrics import FLOW_METRICS
from flowpose.evaluation.metric import Scores
from flowpose.evaluation.pose_scores import write_pose_scores
from flowpose.evaluation.sequence_scores import ScoreFiles, SequenceScores, read_sequence_scores
from flowpose.pictures.comparison_page import PageContent
from flowpose.pictures.excerpts import encoded
from flowpose.pose.skeletons import METRO_14
from flowpose.pose.truth_file import Truth
from flowpose.video.frames_file import FramesHeader, VideoInfo, View

N, WIDTH, HEIGHT = 6, 320, 240
TIME = np.arange(N) / 10
# Each frame has another grey.
GREYS = 40 + 30 * np.arange(N)
# End-point errors of the first flow, px: t + j / 100 for joint j in pair t. The last flow has half.
EPE = np.arange(N - 1)[:, None] + np.arange(14) / 100


def pose_of(joints, missing=()):
    """A pose in the middle of the frames, with 100 px per metre."""
    return far_pose(joints, 100, [WIDTH / 2, HEIGHT / 2], missing)


def flow_scores(epe):
    """Metrics of a flow: its EPE, and half of that as distance from the pose. Others are NaN."""
    known = {"epe_px": epe, "pose_flow_px": epe / 2}
    unknown = np.full_like(epe, np.nan)
    scores = {}
    for metric in FLOW_METRICS:
        values = known.get(metric.name, unknown)
        scores[metric.name] = Scores(values, np.isfinite(values))
    return scores


def content_of(folder, joints, true, provenance, *, missing=()) -> PageContent:
    """The content of a page.

    Args:
        joints: the refined pose, (N, 14, 3), m. In the first estimate, the joints are 1, 2, 3, ...
            cm further to the right.
        true: ground truth, (N, 14, 3), m; NaN where it is not known.
        missing: frames without an estimate.
    """
    shift = np.zeros((14, 3))
    shift[:, 0] = np.arange(1, 15) / 100
    poses = [pose_of(joints + shift, missing), pose_of(joints, missing)]
    true_2d = pose_of(true).joints_2d
    truth = Truth(true, true_2d, METRO_14.joints, TIME)
    marks = [{"repaired": np.arange(N) == k, "masked": np.zeros(N, bool)} for k in (1, 3)]
    path = folder / "pose_scores.h5"
    write_pose_scores(path, poses, marks, truth, poses[1].joints_2d, provenance)
    scores = read_sequence_scores(ScoreFiles(path, []))
    epe = np.where(np.isfinite(np.diff(true_2d, axis=0)).all(-1), EPE, np.nan)
    flows = [flow_scores(epe), flow_scores(epe / 2)]
    for of in flows if np.isnan(epe).all() else ():
        of["pose_flow_px"] = Scores(EPE, np.full(EPE.shape, True))
    frames = [np.full((HEIGHT, WIDTH, 3), grey, np.uint8) for grey in GREYS]
    return PageContent(
        'walk <b>&"1"</b>',
        [encoded(frame, WIDTH) for frame in frames],
        FramesHeader(
            np.arange(N) * 5,
            TIME,
            VideoInfo((WIDTH, HEIGHT), 50.0, 5 * N),
            View((0, 0, WIDTH, HEIGHT)),
        ),
        poses,
        truth,
        SequenceScores(scores.scored, scores.poses, scores.marks, flows),
        cycles=2,
    )


def without_pose_after(content: PageContent) -> PageContent:
    """The same content without a refined pose."""
    scores = replace(content.scores, poses=content.scores.poses[:1], marks=content.scores.marks[:1])
    return replace(content, poses=content.poses[:1], scores=scores)
