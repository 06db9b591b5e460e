"""Errors and lengths in px mean the same for any crop and any size of the frames."""

from dataclasses import replace

import numpy as np
import pytest
from guided_scene import make_pose
from one_convolution import make_network

from flowpose.evaluation.metrics.flow import score_flow
from flowpose.evaluation.metrics.pose import score_pose
from flowpose.geometry.frames import CropTransform, FramesHeader, TrackingCrop, VideoInfo
from flowpose.geometry.skeletons import METRO_14
from flowpose.geometry.warping import pixel_grid
from flowpose.paper.finetune import finetune
from flowpose.paper.refine_pose_paper import refine_pose_paper
from flowpose.paper.targets import draw_target
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.settings import FinetuningSettings, PaperSettings
from flowpose.types.ground_truth import GroundTruth, GroundTruthFlow
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Keypoints, PaperVariables

T, SIDE = 4, 320
POSE = make_pose(T, (SIDE, SIDE), (4, 0))
WHOLE = CropTransform((0, 0, SIDE, SIDE))
FIXED = CropTransform((40, 20, 240, 280), (0.5, 0.25))
# It pans and zooms.
BOXES = [[50, 50, 200, 220], [40, 44, 240, 240], [70, 30, 220, 250], [60, 60, 210, 210]]
TRACKING = TrackingCrop(np.array(BOXES), (100, 110))


def make_initial(crop) -> InitialEstimate:
    """The person moves by 4 px of the video. The keypoints are 3 px below the joints."""
    header = FramesHeader(np.arange(T), np.arange(T) / 10, VideoInfo((SIDE, SIDE), 10.0, T), crop)
    keypoints = Keypoints(crop.to_frame(POSE.joints_2d + [0, 3]), np.ones((T, 14)))
    return InitialEstimate(
        header, replace(POSE, joints_2d=crop.to_frame(POSE.joints_2d)), keypoints
    )


def make_flows(crop, motion_px):
    """The flows between the frames, if everything in the video moves by this."""
    grid = pixel_grid(crop.size[::-1])
    ends = (crop.at(t + 1).to_frame(crop.at(t).to_video(grid) + motion_px) for t in range(T - 1))
    return [np.float32(end - grid) for end in ends]


def score(crop, true_flows=None):
    initial, flows = make_initial(crop), make_flows(crop, [7, 4])
    true_2d = crop.to_frame(POSE.joints_2d + [6, 8])
    truth = GroundTruth(POSE.joints_camera, true_2d, METRO_14.joints, initial.header.time)
    metrics = score_pose(initial.pose, initial.pose, truth, initial.keypoints, crop).metrics
    frames = np.zeros((T, *crop.size[::-1], 3), np.uint8)
    metrics |= score_flow(flows, initial.pose, truth, frames, initial, true_flows=true_flows)
    return {name: values.mean() for name, values in metrics.items()}


@pytest.mark.parametrize("crop", [FIXED, TRACKING])
def test_the_errors_at_the_joints(crop):
    found, expected = score(crop), {"error_2d_px": 10, "pose_detections_px": 3, "motion_px": 0}
    expected |= {"epe_px": 5, "pose_flow_px": 5, "epe_reference": 5 * 14 / 32}
    expected |= {name: value for name, value in score(WHOLE).items() if "height" in name}
    assert {name: found[name] for name in expected} == pytest.approx(expected, abs=0.1)


@pytest.mark.parametrize("crop", [FIXED, TRACKING])
def test_the_dense_errors_and_their_thresholds(crop):
    """In px of the fixed frames, the error would be 1.2."""
    found = score(crop, list(map(GroundTruthFlow, make_flows(crop, [5.4, 0.4]))))
    assert found["crop_epe_px"] == pytest.approx(np.hypot(1.6, 3.6))
    assert (found["crop_epe_below_3_percent"], found["crop_fl_percent"]) == (0, 100)


@pytest.mark.slow
@pytest.mark.parametrize("crop", [FIXED, TRACKING])
@pytest.mark.parametrize("has_3d_pose", [True, False])
def test_the_papers_refinement(crop, has_3d_pose):
    def refine(crop):
        initial = make_initial(crop)
        if not has_3d_pose:
            joints = initial.pose.joints_2d[:, [*range(14), 13]]
            detections = np.dstack([joints, np.ones((T, 15))])
            initial = replace(
                initial, pose=replace(initial.pose, paper=PaperVariables(keypoints=detections))
            )
        settings = PaperSettings(steps=40, weights={"flow": 1})
        refined = refine_pose_paper(initial, make_flows(crop, [7, 4]), settings)
        return refined.loss, crop.to_video(refined.joints_2d)

    (loss, joints), (expected_loss, expected) = refine(crop), refine(WHOLE)
    np.testing.assert_allclose(loss, expected_loss, rtol=1e-3)
    np.testing.assert_allclose(joints, expected, atol=0.01)


@pytest.mark.parametrize("scale", [1, 0.4])
def test_the_width_of_the_limbs(scale):
    pose = replace(POSE, joints_2d=np.full((T, 14, 2), 50.0) + np.arange(T)[:, None, None])
    target = draw_target(np.zeros((100, 100, 2), np.float32), pose, 0, "30 px", scale)
    assert target.any(-1).sum() == (30 * scale) ** 2


def test_a_training_draws_limbs_of_the_same_width_while_the_crop_zooms():
    """All joints are in one place, so a target is one square. The network's flow is zero."""
    zoom = TrackingCrop(np.array([[0, 0, side, side] for side in (100, 200, 300, 300)]), (100, 100))
    header, network = make_initial(zoom).header, make_network()
    for weights in network.model.parameters():
        weights.data.zero_()
    pose = replace(POSE, joints_2d=np.full((T, 14, 2), 50.0) + np.arange(T)[:, None, None])
    frames, flows = np.zeros((T, 100, 100, 3), np.uint8), np.zeros((T - 1, 100, 100, 2), np.float32)
    settings = FinetuningSettings(epochs=1, learning_rate=1e-12, loss="l1", limb_width="24 px")
    (losses,) = finetune(frames, pose, network, settings, TrainingOptions(), flows, header)
    np.testing.assert_allclose(100 * np.sqrt(losses), [24, 12, 8], rtol=1e-4)


def test_an_undetected_keypoint_may_be_far_outside_the_crop():
    """It is at (0, 0) of the video."""
    crop = CropTransform((200, 200, 100, 100))
    initial, detections = make_initial(crop), np.full((T, 15, 3), 50.0)
    detections[:, 0] = 0
    initial = replace(
        initial, pose=replace(initial.pose, paper=PaperVariables(keypoints=detections))
    )
    refined = refine_pose_paper(initial, make_flows(crop, [0, 0]), PaperSettings(steps=3))
    np.testing.assert_array_equal(refined.paper.keypoints, detections)
