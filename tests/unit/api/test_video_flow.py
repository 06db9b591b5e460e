"""`video_flow` and its stage, on a textured person whose true flow is known."""

import re
from dataclasses import replace
from inspect import unwrap
from pathlib import Path

import cv2
import h5py
import numpy as np
import pytest
from guided_scene import make_scene
from textured_man import JOINTS, draw_frames, project
from video_files import write_video

import flowpose
from flowpose._utils.loading import keep_networks
from flowpose.api.array_checks import parse_frames
from flowpose.api.flows import FlowPair
from flowpose.api.networks import load_estimator
from flowpose.api.video_flow import parse_video_flow
from flowpose.flow.dis import DenseInverseSearch
from flowpose.frames.video.decoding import probe_video
from flowpose.frames.video.image_array import ImageArray
from flowpose.geometry.inverse_search import search_flow
from flowpose.geometry.vectors import norm
from flowpose.guided.adapt_flow import GuidedFlow
from flowpose.guided.adaptation.fusion import FusionNetwork
from flowpose.guided.adaptation.image_fusion import fuse_image, preview_image
from flowpose.guided.adaptation.person_fusion import PersonFusion

DIS = flowpose.settings.FlowSettings(model="dis")
TEXTURE = cv2.resize(make_scene(2, (150, 200)).frames[0], None, fx=2, fy=2)


@pytest.fixture(autouse=True)
def networks(downloads, monkeypatch):
    monkeypatch.setattr("flowpose.api.clip.locate_file", downloads)


def pan(n_frames, height=201, width=271):
    """Everything moves by 3 px to the left, and by 1 px up."""
    return np.array([TEXTURE[t:, 3 * t :][:height, :width] for t in range(n_frames)])


def run_stage(frames, people, pairs=None):
    video = ImageArray(list(frames), 30.0)
    stage = GuidedFlow(video, video.probe(), people, DIS)
    results = stage.run(DenseInverseSearch(2), pairs, backward=True)
    return stage, np.array([[result.flow for result in pair] for pair in results])


@pytest.mark.slow
@pytest.mark.parametrize(("n_frames", "max_side"), [(2, None), (4, 160)])
def test_a_pan_without_people_has_every_pair_in_px_of_the_video(n_frames, max_side):
    flows = flowpose.video_flow(pan(n_frames), fps=24, max_side=max_side)
    array = np.asarray(flows)
    assert array.shape == flows.shape == (n_frames - 1, 201, 271, 2)
    assert norm(array - [-3, -1]).mean() < 0.15
    assert not flows.has_pose.any() and not flows.is_cut.any()
    np.testing.assert_array_equal(flows[-1], array[-1])


def test_the_keys_of_the_crops_keep_the_default_flow():
    assert parse_video_flow({"use_pose_motion": False}).model == "dis"
    assert (
        parse_video_flow({"iterations": 4}).model == parse_video_flow("raft").model == "raft_large"
    )


def test_a_still_video_with_noise_has_almost_no_motion(rng):
    frames = (TEXTURE + rng.normal(0, 2, (2, *TEXTURE.shape))).clip(0, 255).astype(np.uint8)
    assert norm(flowpose.video_flow(frames, fps=24)[0]).mean() < 0.05


def test_the_noise_on_a_plain_wall_is_no_cut(rng):
    frames = rng.normal(128, 10, (2, 240, 320, 3)).astype(np.uint8)
    assert not flowpose.video_flow(frames, fps=24, people=0).is_cut.any()


@pytest.mark.slow
def test_a_model_that_finds_nobody_gives_no_people():
    keypoints = {"model": lambda frames: (None for _ in frames), "skeleton": "coco17"}
    assert not flowpose.video_poses(pan(3), fps=24, estimator={"keypoints": keypoints})


def test_a_cut_is_found_but_a_change_of_the_light_is_none():
    frames = pan(4)
    frames[1:] //= 2
    frames[3] = frames[3, ::-1]
    assert flowpose.video_flow(frames, fps=24, people=0).is_cut.tolist() == [False, False, True]


def test_without_a_pose_the_error_is_lower_than_that_of_dis():
    scene = make_scene(2, (384, 384), (5, -3))
    own, dis = flowpose.video_flow(scene.frames, fps=24)[0], search_flow(*scene.frames)
    assert norm(own - scene.true_flows[0]).mean() < norm(dis - scene.true_flows[0]).mean()


@pytest.mark.slow
def test_two_people_with_overlapping_crops_keep_their_motions_in_both_directions():
    """They are too fast to be followed without a pose. The second has one only from frame 1 on."""
    left, right = (make_scene(3, (256, 320), (0, speed)) for speed in (20, -20))
    masks = np.roll(right.masks, 75, axis=2)
    frames = np.where(masks[..., None], 255 - np.roll(right.frames, 75, axis=2), left.frames)
    pose = right.pose
    late = flowpose.Pose(
        pose.joints_3d[1:], pose.root_translation[1:], pose.joints_2d[1:] + [75, 0]
    )
    header = replace(right.header, index=np.array([1, 2]), time=right.header.time[1:])
    people = [(left.header, left.pose), (header, late)]
    _, (_, (forward, backward)) = run_stage(frames, people)
    for mask, motion in (left.masks, left.motion), (masks, right.motion):
        assert np.quantile(norm(forward[mask[1]] - motion), 0.75) < 2
        assert np.quantile(norm(backward[mask[2]] + motion), 0.75) < 2
    occluded, bodies = FlowPair(forward, backward).occluded, masks | left.masks
    assert occluded[bodies[2] & ~bodies[1]].mean() > 0.8 and occluded[:, :60].mean() < 0.01
    assert run_stage(frames, people[1:])[0].has_pose.tolist() == [False, True]


@pytest.mark.slow
def test_a_single_pair_has_the_pose_of_its_own_frames():
    scene = make_scene(4, (192, 256), (22, -6))
    people = [(scene.header, scene.pose)]
    _, whole = run_stage(scene.frames, people)
    np.testing.assert_array_equal(run_stage(scene.frames, people, range(2, 3))[1], whole[2:])


@pytest.mark.slow
@pytest.mark.parametrize("order", [1, -1])
def test_where_two_people_overlap_the_flow_is_that_of_the_nearer_one(order, monkeypatch):
    # Each crop then gets only its person's motion. The real fusion would mend a wrong order.
    monkeypatch.setattr(PersonFusion, "fuse", lambda _, flow, **_k: np.zeros_like(flow))
    near, far = (make_scene(2, (256, 256), (speed, 0)) for speed in (22, -22))
    frames = np.where((far.masks & ~near.masks)[..., None], 255 - far.frames, near.frames)
    behind = replace(far.pose, root_translation=2 * far.pose.root_translation)
    _, flows = run_stage(frames, [(near.header, near.pose), (far.header, behind)][::order])
    assert np.quantile(norm(flows[0, 0][near.masks[0]] - near.motion), 0.75) < 2


@pytest.mark.slow
def test_a_study_has_the_same_flow_at_the_same_size():
    scene = make_scene(2, (192, 256), (22, -6))
    (in_study,) = scene.make_guide()(DenseInverseSearch(), is_dis=True)
    _, flows = run_stage(scene.frames, [(scene.header, scene.pose)])
    np.testing.assert_array_equal(in_study.flow, flows[0, 0])


@pytest.mark.slow
def test_a_pose_of_every_second_frame_guides_every_pair():
    scene = make_scene(3, (256, 256), (22, -6))
    pose = flowpose.Pose(*(values[::2] for values in list(vars(scene.pose).values())[:3]))
    header = replace(scene.header, index=np.array([0, 2]), time=scene.header.time[::2])
    _, flows = run_stage(scene.frames, [(header, pose)])
    assert np.median(norm(flows[:, 0][scene.masks[:2]] - scene.motion)) < 1


@pytest.mark.slow
def test_a_pose_that_fails_is_a_warning_and_spares_the_other_person(caplog):
    """The model's second person is five times too large."""
    frames = draw_frames()[:8]
    keypoints = project(JOINTS[:8])[:, None] + [[[frames.shape[2], 0]], [[0, 0]]]
    poses = np.stack([JOINTS[:8], 5 * JOINTS[:8]], 1)
    estimator = {"model": lambda _: zip(poses, keypoints, strict=True), "skeleton": "metro14"}
    keys = {"video": np.tile(frames, (1, 1, 3, 1)), "fps": 25, "estimator": estimator}
    people = flowpose.video_poses(**keys)
    assert list(people) == [1] and re.search(r"person 2: .*failed", caplog.text)
    assert norm(people[1].joints_2d - keypoints[:, 0]).mean() < 3
    flows = flowpose.video_flow(keys["video"], people=people)
    assert flows.has_pose.all() and np.isfinite(flows[0]).all()


@pytest.mark.slow
def test_the_page_carries_a_mask_and_saves_all_formats(tmp_path, monkeypatch):
    page = (Path(__file__).parents[3] / "docs/how-to/flow.md").read_text()
    monkeypatch.chdir(tmp_path)
    write_video(tmp_path / "my.mp4", pan(4, 200, 272), "libx264")
    exec("\n".join(re.findall(r"```python\n(.*?)```", page, re.S)), names := {})
    np.testing.assert_allclose(np.argwhere(names["mask"] > 0.5).mean(0), [116.5, 120.5], atol=0.5)
    with h5py.File("flow.h5") as h5:
        np.testing.assert_array_equal(cv2.readOpticalFlow("flo/000002_000003.flo"), h5["flow"][2])
        assert h5["occluded"][:, :, :2].all() and h5["backward"][..., 0].mean() > 2.8
    assert probe_video("flow.mp4").video.size == (272, 200)

    part = flowpose.video_flow("my.mp4", frames={"first": 1, "step": 2}, max_side=136)
    part.save("kitti", "kitti")
    image = cv2.imread("kitti/000001_000003.png", cv2.IMREAD_UNCHANGED)
    assert image.shape == (200, 272, 3)
    assert (np.median(image[..., 2]) - 2**15) / 64 == pytest.approx(-6, abs=0.2)


@pytest.mark.slow
def test_a_network_gives_the_initial_flow():
    import torch

    class Constant(torch.nn.Module):
        def forward(self, image, next_image):
            return torch.ones_like(image[:, :2])

    flows = flowpose.video_flow(pan(2, 128, 256), fps=24, network=Constant(), max_side=128)
    np.testing.assert_allclose(flows[0], 2)


@pytest.mark.parametrize(
    ("call", "message"),
    [
        (
            lambda: flowpose.video_flow([TEXTURE, TEXTURE[1:]], fps=9),
            r"frames: .*\(299, 400, 3\).*\(300, 400, 3\).*scale",
        ),
        (lambda: unwrap(parse_frames)(iter(pan(2)), fps=9), "frames: .*iterator"),
        (lambda: flowpose.video_flow(pan(1), fps=9), r"frames: .*\b1\b"),
        (lambda: flowpose.video_flow(pan(2)), "fps=30"),
        (lambda: flowpose.video_flow(pan(2) / 127.5 - 1, fps=9), r"frames: .*\b255\b.* -\d"),
        (lambda: flowpose.video_flow(pan(2) * np.nan, fps=9), r"frames: .*\bnan\b"),
        (lambda: flowpose.video_flow(TEXTURE, fps=9), r"frames: .*\(T, H, W, 3\).*\(300, 400, 3\)"),
        (lambda: flowpose.video_flow(pan(2), fps=9, device="cuda"), "device: .*CPU"),
        (lambda: flowpose.video_flow(pan(2), fps=9, people=-1), "people: "),
        (
            lambda: flowpose.video_flow(pan(2), fps=9, frames={"width": 99}),
            "frames.width: .*max_side",
        ),
        (lambda: flowpose.video_flow(pan(2), fps=9).save("a.flo"), 'format="flo"'),
        (lambda: flowpose.video_flow(pan(2), fps=9).save("mine", "flo"), "mine: "),
        (lambda: unwrap(flowpose.steps.estimate_flow)(pan(2)), "clip: .*video_flow"),
    ],
)
def test_wrong_input_gets_advice(call, message, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "mine/work").mkdir(parents=True)
    with pytest.raises(flowpose.InputError, match=message):
        call()


def test_every_third_pair_is_computed_in_one_pass_and_stays_the_same(monkeypatch):
    flows, run, passes = flowpose.video_flow(pan(8, 64, 80), fps=24), GuidedFlow.run, []
    expected = np.asarray(flows)
    monkeypatch.setattr(GuidedFlow, "run", lambda *a, **k: passes.append(1) or run(*a, **k))
    for part in np.s_[::3], np.s_[1::2], np.s_[2:6:3]:
        np.testing.assert_array_equal(list(flows[part]), expected[part])
    assert len(passes) == 3


def test_a_preview_keeps_a_noisy_wall_still_and_finds_a_thing_that_moves(rng):
    frames = rng.normal(200, 1.5, (2, 200, 280, 3)).astype(np.uint8)
    frames[:, 120:] = TEXTURE[:80, :280]
    for t in 0, 1:
        frames[t, 130:180, 110 + 4 * t : 160 + 4 * t] = TEXTURE[200:250, 200:250]
    plain, preview = search_flow(*frames), preview_image(tuple(frames), FusionNetwork())
    assert norm(preview[:90]).mean() < 0.1 and norm(plain[:90]).mean() > 1
    assert norm(preview[140:170, 120:150] - [4, 0]).mean() < 0.3
    # If the camera moves, the whole image is fused.
    moving = tuple(pan(2)), FusionNetwork()
    np.testing.assert_array_equal(preview_image(*moving), fuse_image(*moving))


def test_a_worker_shares_one_estimator_between_the_flow_and_its_preview():
    preview = DIS.model_copy(update={"crop_area_px": 20_000, "fusion": "preview"})
    keep_networks("a worker")
    with load_estimator(DIS, None, "cpu") as one, load_estimator(preview, None, "cpu") as other:
        assert one is other
