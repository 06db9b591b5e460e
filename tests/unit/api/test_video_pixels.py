"""A clip in the video's pixels gives the numbers of its cropped frames."""

from dataclasses import replace

import numpy as np
import pytest
from one_convolution import OneConvolution
from textured_man import FOCAL_PX, JOINTS, SIZE, draw_frames, project

import flowpose
from flowpose import steps
from flowpose.api.video_pixels import uncrop_clip
from flowpose.geometry.crop_flow import compute_still_flow, uncrop_flow
from flowpose.geometry.frames import CropTransform
from flowpose.losses import PaperEnergy

T = 5
FRAMES, POINTS = draw_frames()[:T], project(JOINTS[:T])


@pytest.fixture(scope="module")
def cropped():
    keys = {"focal_length": f"{FOCAL_PX} px", "crop": "person", "max_side": 96}
    return flowpose.Clip.from_arrays(FRAMES, 25, JOINTS[:T], POINTS, **keys)


@pytest.fixture(scope="module")
def clip(cropped):
    return uncrop_clip(cropped)


def test_a_moving_and_zooming_crop_leaves_the_motion_in_the_video():
    crops = (
        CropTransform((10, 20, 40, 60), (0.5, 0.5)),
        CropTransform((16, 18, 80, 120), (0.25,) * 2),
    )
    flow = uncrop_flow(compute_still_flow(crops) + np.float32([2, -1]), crops, (200, 150))
    assert flow.shape == (150, 200, 2) and np.isfinite(flow).sum() == 40 * 60 * 2
    np.testing.assert_allclose(flow[21:79, 11:49], np.tile([8, -4], (58, 38, 1)), atol=0.05)


def test_frames_joints_and_flows_are_where_the_video_has_them(clip, cropped):
    np.testing.assert_allclose(
        [clip.pose.joints_2d, clip.keypoints.joints_2d], [POINTS] * 2, atol=0.1
    )
    flows = steps.estimate_flow(clip)
    assert flows.shape == (T - 1, *SIZE[::-1], 2) and cropped.header.scales.max() < 0.7
    inside = np.isfinite(flows[2][..., 0])
    assert 0.05 < inside.mean() < 0.8 and not clip.frames[2][~inside].any()
    assert np.abs(clip.frames[2] - FRAMES[2].astype(float))[inside].mean() < 12


@pytest.mark.slow
def test_the_functions_compute_on_the_cropped_frames(clip, cropped):
    results = []
    for own in clip, cropped:
        flows = steps.estimate_flow(own)
        pose = flowpose.refine_pose(own, flows)
        flows = steps.adapt_flow(own, flows, pose)
        table = flowpose.evaluate(own, pose, JOINTS[:T], truth_2d=POINTS, flows=flows)
        keys = {"finetuning": {"epochs": 1}, "refinement": {"steps": 3}}
        cycles = flowpose.bootstrap(own, OneConvolution(), **keys)
        energy = PaperEnergy(own, flows)
        terms = energy(energy.initial_joints, energy.initial_camera)
        person = flowpose.Person(own, cycles.poses[1])
        results.append([table, cycles.losses, person.joints_2d, terms["flow"].item()])
    assert cycles.poses[0] is cropped.pose
    for found, expected in zip(*results, strict=True):
        np.testing.assert_allclose(found, expected, rtol=1e-4, atol=1e-4)


def test_a_flow_may_be_unknown_only_outside_the_crop(clip):
    flows = steps.estimate_flow(clip)
    array = np.asarray(flows)
    tables = [flowpose.evaluate(clip, clip.pose, truth_2d=POINTS, flows=f) for f in (flows, array)]
    assert tables[1]["epe_px"].iloc[1] == pytest.approx(tables[0]["epe_px"].iloc[1], abs=0.1)
    x, y = POINTS[1, 2].astype(int)
    array[1, y, x] = np.nan
    with pytest.raises(flowpose.InputError, match="not finite"):
        flowpose.evaluate(clip, clip.pose, flows=array)


def test_pixels_are_never_mixed_and_a_replaced_pose_counts(clip, cropped):
    for own, other in (clip, cropped), (cropped, clip):
        with pytest.raises(flowpose.InputError, match="another crop"):
            flowpose.evaluate(own, other.pose)
    larger = replace(clip, pose=replace(clip.pose, joints_3d=1.1 * clip.pose.joints_3d))
    errors = flowpose.evaluate(larger, clip.pose, JOINTS[:T])["mpjpe_mm"]
    assert errors["initial estimate"] > 20 > 1 > errors["refined"]
