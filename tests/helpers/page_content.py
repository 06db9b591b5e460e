"""Synthetic content for the page of a sequence: six frames with known poses and errors."""

import json
import re
from dataclasses import replace

import numpy as np
from far_poses import far_pose
from video_files import write_video

from flowpose.evaluation.metrics.metric import MetricValues
from flowpose.evaluation.metrics.pose import score_pose
from flowpose.evaluation.metrics.sequence import write_scores
from flowpose.frames.video.source import VideoSource
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.geometry.skeletons import METRO_14
from flowpose.io.storage.flow_file import read_pairs, write_flows
from flowpose.io.storage.pose_file import write_initial_estimate
from flowpose.io.storage.truth_file import write_truth
from flowpose.people.person import read_person
from flowpose.types.ground_truth import GroundTruth
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Keypoints, Repairs
from flowpose.viz.evaluation import read_evaluation
from flowpose.viz.flow_panels import FlowPanels
from flowpose.viz.overlay import write_overlay
from flowpose.viz.page import draw_page

N, WIDTH, HEIGHT = 6, 320, 240
TIME = np.arange(N) / 10
GREY = 120
WHOLE_IMAGE = CropTransform((0, 0, WIDTH, HEIGHT))
TITLE = 'walk <b>&"1"</b>'
# EPEs of the initial flow, px: t + j / 100 for joint j in pair t. The last flow has half.
EPE = np.arange(N - 1)[:, None] + np.arange(14) / 100


def centered_pose(joints, missing=()):
    """A pose in the middle of the frames, with 100 px per metre."""
    return far_pose(joints, 100, [WIDTH / 2, HEIGHT / 2], missing)


def write_results(folder, joints, true, provenance, *, missing=(), cycles=1, crop=WHOLE_IMAGE):
    """Write the results for every second frame of a video. Return their files by name.

    The poses have neither feet nor a world frame. The legs were repaired in frame 3. The initial
    flow is 5 px to the right. The last is 5 px to the left, except in pair 1, where it is 0.
    That holds for the middle of the frames, and comes on top of a pan.

    Args:
        joints: the refined pose, (N, 14, 3), m. The initial joints are 1, 2, 3, ...
            cm further to the right.
        true: ground truth, (N, 14, 3), m; NaN where it is not known.
        missing: frames without an estimate.
    """
    shift = np.outer(np.arange(1, 15) / 100, [1, 0, 0])
    swapped = np.zeros((2, N, 3), bool)
    swapped[0, 3, 1] = True
    repairs = Repairs(*swapped, *np.zeros((2, N, 14), bool))
    poses = [
        centered_pose(joints + shift, missing),
        replace(centered_pose(joints, missing), repairs=repairs),
    ][: 1 + cycles]
    header = FramesHeader(2 * np.arange(N), TIME, VideoInfo((WIDTH, HEIGHT), 20.0, 2 * N), crop)
    truth = GroundTruth(true, centered_pose(true).joints_2d, METRO_14.joints, TIME)
    files = {"truth": folder / "truth.h5", "keypoints": folder / "keypoints.h5"}
    for name, stem in (("poses", "pose"), ("flows", "flow"), ("scores", "scores")):
        files[name] = [folder / f"{stem}_{k}.h5" for k in range(len(poses))]
    write_truth(files["truth"], truth, provenance)
    keypoints = Keypoints(poses[-1].joints_2d, np.ones((N, 14)))

    has_truth = np.isfinite(np.diff(true, axis=0)).all(-1)
    for k, pose in enumerate(poses):
        estimate = InitialEstimate(header, pose, keypoints)
        write_initial_estimate(files["poses"][k], files["keypoints"], estimate, provenance)
        flows = np.zeros((N - 1, *crop.size[::-1], 2), np.float32)
        flows[:, 60:180, 70:210, 0] = np.reshape([-5, 0, -5, -5, -5], (-1, 1, 1)) if k else 5
        flows += 7
        write_flows(files["flows"][k], flows, provenance)
        errors = {"epe_px": np.where(has_truth, EPE, np.nan), "pose_flow_px": EPE}
        scores = score_pose(pose, poses[0], truth, keypoints, crop)
        of_flow = {name: MetricValues(values / (1 + k)) for name, values in errors.items()}
        scores = replace(scores, metrics=scores.metrics | of_flow)
        write_scores(files["scores"][k], scores, provenance)
    return files


def read_result(files):
    """Read the person of these files."""
    return read_person(files["poses"][0], files["keypoints"], files["poses"][-1])


def evaluate(files):
    """Read the evaluation of these files."""
    return read_evaluation(files["poses"][-1], files["truth"], files["scores"])


def write_grey_video(folder):
    images = np.full((2 * N, HEIGHT, WIDTH, 3), GREY, np.uint8)
    return VideoSource(write_video(folder / "walk.avi", images, "ffv1", fps=20))


def draw_results(folder, files):
    """Write overlay.mp4 and page.html for these files and a grey video. Return the page's path."""
    pose = read_result(files)
    page, overlay = folder / "page.html", folder / "overlay.mp4"
    video = write_grey_video(folder)
    versions = {file.stem: list(read_pairs(file, range(N - 1)).values()) for file in files["flows"]}
    flows = FlowPanels(pose.header, versions) if versions else None
    contents = {"title": TITLE, "flows": flows, "evaluation": evaluate(files)}
    draw_page(page, folder / "page.mp4", {1: pose}, pose.header, video, **contents)
    write_overlay(overlay, video, {1: pose}, pose.header, **contents)
    return page


def read_data(page):
    return json.loads(re.search(r'id="data">(.*?)</script>', page.read_text())[1])
