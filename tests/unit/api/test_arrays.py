"""The API with arrays and tensors in place of files."""

import re
import tempfile
from dataclasses import replace
from typing import ClassVar

import cv2
import numpy as np
import pandas as pd
import pytest
import torch
from doll_body import METRO_14 as IN_HUMAN36M
from scipy.spatial.transform import Rotation
from textured_man import ALL_JOINTS, FOCAL_PX, JOINTS, SIZE, draw_frames, project

import flowpose
from flowpose.geometry.camera import look_at_rotation
from flowpose.geometry.skeletons import COCO_17, HIPS, HUMAN36M_17, METRO_14, convert_joints
from flowpose.geometry.vectors import norm, root_relative

T = 20
FRAMES = draw_frames()[:T]
# The 17 usual joints among the 32 of Human3.6M.
TRUE = ALL_JOINTS[:T, [0, 1, 2, 3, 6, 7, 8, 12, 13, 14, 15, 17, 18, 19, 25, 26, 27]]
NOISY = TRUE - TRUE[:, :1] + np.random.default_rng(0).normal(0, 0.02, TRUE.shape)
KEYPOINTS = np.insert(project(TRUE), 2, 0.9, axis=-1)
CAMERA = {"focal_length": f"{FOCAL_PX} px"}
MAIN = [HUMAN36M_17.index[name] for name in METRO_14.joints]


def make_clip(frames=FRAMES, joints=NOISY, keypoints=KEYPOINTS, **keys):
    keys = {"skeleton": "h36m17", "fps": 25, **CAMERA, **keys}
    return flowpose.Clip.from_arrays(frames, joints_3d=joints, keypoints=keypoints, **keys)


@pytest.fixture(scope="module")
def clip():
    return make_clip()


@pytest.fixture(scope="module")
def pose(clip):
    return flowpose.refine_pose(clip)


@pytest.fixture(scope="module")
def flows(clip):
    return np.asarray(flowpose.steps.estimate_flow(clip))


@pytest.mark.slow
def test_three_calls_give_a_better_pose_and_its_errors_without_any_file(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    clip = make_clip()
    pose = flowpose.refine_pose(clip, flowpose.steps.estimate_flow(clip))
    errors = flowpose.evaluate(clip, pose, truth=TRUE)["mpjpe_mm"]
    expected = norm(root_relative(NOISY[:, MAIN]) - root_relative(JOINTS[:T])).mean()
    assert errors["initial estimate"] == pytest.approx(1000 * expected)
    assert errors["refined"] < 0.7 * errors["initial estimate"]
    assert not list(tmp_path.iterdir())


@pytest.mark.slow
def test_arrays_and_files_give_the_same(clip, flows, tmp_path):
    for name in ("images", "flows"):
        (tmp_path / name).mkdir()
    for t, frame in enumerate(FRAMES):
        cv2.imwrite(f"{tmp_path}/images/{t}.png", frame[..., ::-1])
    for t, flow in enumerate(flows):
        cv2.writeOpticalFlow(f"{tmp_path}/flows/{t}.flo", flow)
    np.savez(tmp_path / "pose.npz", joints="h36m17", joints_3d=NOISY)
    points, confidence = KEYPOINTS[..., :2], KEYPOINTS[..., 2]
    np.savez(tmp_path / "keypoints.npz", joints="h36m17", joints_2d=points, confidence=confidence)
    files = {
        kind: {"format": "npz", "file": f"{tmp_path}/{kind}.npz"} for kind in ("pose", "keypoints")
    }
    for crop, max_side in ((None, None), ("person", 128)):
        from_files = flowpose.Clip.from_video(
            tmp_path / "images",
            fps=25,
            crop=crop,
            frames={"step": 1, "max_side": max_side},
            estimator=files,
            **CAMERA,
        )
        clip = make_clip(crop=crop, max_side=max_side)
        imported = flowpose.steps.estimate_flow(
            from_files, flow={"model": f"folder:{tmp_path}/flows"}
        )
        for given, read in ((None, None), (flows, imported)):
            poses = flowpose.refine_pose(clip, given), flowpose.refine_pose(from_files, read)
            np.testing.assert_array_equal(*(pose.joints_camera for pose in poses))
            np.testing.assert_array_equal(
                clip.to_skeleton(poses[0]), from_files.to_skeleton(poses[1])
            )


@pytest.mark.slow
def test_tensors_give_the_same_as_arrays(clip, flows):
    joints = torch.tensor(NOISY, requires_grad=True)
    other = make_clip(list(torch.tensor(FRAMES)), joints, torch.tensor(KEYPOINTS))
    poses = flowpose.refine_pose(clip, flows), flowpose.refine_pose(other, torch.tensor(flows))
    tables = (
        flowpose.evaluate(clip, poses[0], TRUE),
        flowpose.evaluate(other, poses[1], torch.tensor(TRUE)),
    )
    pd.testing.assert_frame_equal(*tables)
    assert make_clip(joints=joints.bfloat16()).pose.joints_3d.shape == (T, 14, 3)


@pytest.mark.slow
def test_keypoints_may_have_their_own_skeleton(pose):
    in_coco = convert_joints(project(TRUE), HUMAN36M_17, COCO_17)
    names = [name.replace("l_", "left ").replace("r_", "right ") for name in COCO_17.joints]
    for skeleton in ("coco17", names):
        other = flowpose.refine_pose(make_clip(keypoints=in_coco, keypoint_skeleton=skeleton))
        assert norm(other.joints_3d - pose.joints_3d).mean() < 0.015


def test_the_refined_joints_come_back_in_the_given_skeleton(clip, pose):
    joints = clip.to_skeleton(pose)
    assert joints.shape == NOISY.shape
    np.testing.assert_allclose(
        root_relative(joints[:, MAIN]), root_relative(pose.joints_3d), atol=1e-5
    )
    np.testing.assert_allclose(joints[:, [1, 4]].mean(1), NOISY[:, [1, 4]].mean(1), atol=1e-6)
    np.testing.assert_allclose(clip.to_skeleton(clip.pose), NOISY, atol=1e-6)


@pytest.mark.slow
def test_other_joints_follow_a_new_height_and_the_given_axes_stay():
    """The room has z up, and one frame has no estimate."""
    turn = Rotation.from_euler("x", -90, degrees=True).as_matrix()
    true = (TRUE - TRUE[:, :1]) @ turn.T
    given = 0.8 * true
    given[7] = np.nan
    heights = (make_clip(joints=joints, height=1.7, axes="world") for joints in (given, true))
    small, right = (clip.to_skeleton(flowpose.refine_pose(clip)) for clip in heights)
    assert norm(small - right).max() < 0.03 and norm(small - true).mean() < 0.03


def tilt(joints, degrees):
    return joints @ Rotation.from_euler("x", degrees, degrees=True).as_matrix().T


@pytest.mark.slow
@pytest.mark.parametrize("degrees", [4, 15, 29, 35, 90])
def test_an_exact_pose_in_the_axes_of_the_world_gains_nothing(degrees, caplog):
    given = tilt(TRUE, degrees)
    clip = make_clip(joints=given, axes="world", error_mm=20)
    pose = flowpose.refine_pose(clip)
    initial, refined = flowpose.evaluate(clip, pose, TRUE)["mpjpe_mm"]
    assert initial < 0.1 and refined < 10 and not caplog.text
    assert norm(clip.to_skeleton(pose) - given).mean() < 0.01


@pytest.mark.slow
@pytest.mark.parametrize("axes", ["camera", "crop"])
@pytest.mark.parametrize("degrees", [0, 5, 11, 35])
def test_a_large_rotation_against_the_stated_axes_gets_a_warning(axes, degrees, caplog):
    hips = JOINTS[:T, HIPS].mean(1)
    to_axes = look_at_rotation(hips).mT if axes == "crop" else np.eye(3)
    given = tilt(TRUE - hips[:, None], degrees) @ to_axes
    clip = make_clip(joints=given, axes=axes)
    np.testing.assert_allclose(
        (clip.pose.crop_axes or clip.pose).joints_3d, given[:, MAIN], atol=1e-6
    )
    warned = re.search(r"joints_3d: .*\b(\d+) degrees.*axes: world", caplog.text)
    assert int(warned[1]) == pytest.approx(degrees, abs=1) if degrees > 10 else not caplog.text


def test_a_lifted_pose_has_the_axes_of_the_camera():
    """The principal point is at the right edge, so the camera sees the man far to its left."""
    keys = {"estimator": {"pose": {"format": "none"}}, "intrinsics": [FOCAL_PX, FOCAL_PX, 399, 120]}
    clip = make_clip(joints=None, focal_length=None, **keys)
    initial, refined = (
        root_relative(pose.joints_3d).reshape(-1, 3)
        for pose in (clip.pose, flowpose.refine_pose(clip))
    )
    assert np.degrees(Rotation.align_vectors(refined, initial)[0].magnitude()) < 8
    assert (
        np.degrees(np.arctan2(*-clip.pose.root_translation[:, [0, 2]].T * [[1], [-1]])).min() > 35
    )


@pytest.mark.slow
def test_other_joints_are_repaired_with_a_mirrored_depth_and_an_impossible_frame():
    given = ALL_JOINTS[:30] - JOINTS[:30, HIPS].mean(1, keepdims=True)
    names, rows = [*METRO_14.joints, "r_toe", "l_toe"], [*IN_HUMAN36M, 4, 9]
    true, keypoints = given[:, rows], project(ALL_JOINTS[:30, rows])
    wrong = true.copy()
    wrong[10:20, :, 2] *= -1
    wrong[25] *= 3
    clip = make_clip(draw_frames()[:30], wrong, keypoints, skeleton=names)
    pose = flowpose.refine_pose(clip)
    assert np.flatnonzero(pose.repairs.depth_mirrored).tolist() == list(range(10, 20))
    feet = (joints[:, -2:] - joints[:, [0, 5]] for joints in (clip.to_skeleton(pose), true))
    assert norm(np.subtract(*feet)).max() < 0.02


@pytest.mark.slow
def test_the_table_has_the_errors_of_a_flow(clip, pose, flows):
    table = flowpose.evaluate(
        clip, pose, truth_2d=project(TRUE), flows=flows, true_flows=flows + [3, 4]
    )
    assert table.loc["refined", "epe_person_px"] == pytest.approx(5, abs=1e-4)
    assert table.loc["refined", "epe_px"] < 2 and "mpjpe_mm" not in table
    assert table["n_frames"].tolist() == [T, T]
    assert np.isnan(table.loc["initial estimate", "epe_px"])


@pytest.mark.slow
def test_the_table_has_the_flow_from_before_the_method(flows):
    """However often a flow is adapted, the first row has the one from which it has started."""
    clip = make_clip(FRAMES[:3], NOISY[:3], KEYPOINTS[:3])
    pose, true, wrong = clip.pose, flows[:2], flows[:2] + [3, 4]
    adapted = flowpose.steps.adapt_flow(clip, flowpose.steps.adapt_flow(clip, wrong, pose), pose)
    for keys in {"flows": adapted}, {"flows": true, "initial_flows": wrong}:
        before, after = flowpose.evaluate(clip, pose, true_flows=true, **keys)["epe_person_px"]
        assert before == pytest.approx(5, abs=1e-4) and after < 4


@pytest.mark.slow
def test_true_flows_that_point_backward_get_a_warning(clip, pose, flows, caplog):
    for sign in (1, -1):
        flowpose.evaluate(clip, pose, flows=flows, true_flows=sign * flows)
        assert bool(re.search("true_flows: .*does not fit the video", caplog.text)) == (sign < 0)


class Shift(torch.nn.Module):
    """It sees the same motion everywhere."""

    def __init__(self):
        super().__init__()
        self.motion = torch.nn.Parameter(torch.zeros(1, 2, 1, 1))

    def forward(self, images, next_images):
        return self.motion.expand(1, 2, images.shape[2], images.shape[3])


@pytest.mark.slow
def test_a_truth_is_in_the_axes_of_each_frame(clip, pose):
    """A refined pose is in those of the first frame."""
    rotation = Rotation.from_rotvec(np.outer(np.linspace(0, 0.4, T), [0, 1, 0])).as_matrix()
    camera = replace(pose.camera_estimate, rotation=rotation)
    turned = replace(pose._rotate(rotation), camera_estimate=camera)
    errors = [flowpose.evaluate(clip, item, TRUE)["mpjpe_mm"] for item in (pose, turned)]
    np.testing.assert_allclose(*errors, atol=0.01)


@pytest.mark.filterwarnings("ignore:`torch.jit")
@pytest.mark.parametrize("convert", [getattr(torch.jit, "script", None), torch.nn.Module.double])
def test_torchscript_and_float64_are_trained_even_without_gradients(convert):
    if convert is None:
        pytest.skip("only the PyTorch for older GPUs has TorchScript")
    clip, network = make_clip(FRAMES[:3], NOISY[:3], KEYPOINTS[:3]), convert(Shift())
    with torch.no_grad():
        finetuned = flowpose.steps.finetune(clip, clip.pose, network)
    assert finetuned.motion[0, 0] > 0 and not network.motion.any()


def test_bootstrap_announces_its_steps_and_has_the_losses(capsys, monkeypatch):
    monkeypatch.delenv("TQDM_DISABLE", raising=False)
    clip = make_clip(FRAMES[:4], NOISY[:4], KEYPOINTS[:4], max_side=160)
    keys = {"finetuning": {"learning_rate": 0.01, "epochs": 3}, "refinement": {"steps": 2}}
    result = flowpose.bootstrap(clip, Shift(), **keys)
    assert [loss.shape for loss in result.losses] == [(3, 3)] * 2
    assert 0 < result.losses[0][-1].mean() < result.losses[0][0].mean()
    printed = capsys.readouterr()
    assert re.findall(r"Cycle (\d) of 2", printed.err) == list("11122") and not printed.out


@pytest.mark.slow
@pytest.mark.parametrize("axes", ["camera", "crop", "world"])
def test_an_array_is_scored_like_the_estimate_of_a_clip(clip, axes):
    joints = TRUE + np.random.default_rng(1).normal(0, 0.01, TRUE.shape)
    joints[4] = np.nan
    if axes == "world":
        joints = joints @ Rotation.from_euler("xy", [180, 70], degrees=True).as_matrix()
    own = make_clip(joints=joints, axes=axes)
    expected = flowpose.evaluate(own, own.pose, TRUE).loc["initial estimate"]
    table = flowpose.evaluate(
        clip,
        torch.tensor(joints),
        JOINTS[:T],
        skeleton="metro14",
        pose_skeleton="h36m17",
        axes=axes,
    )
    names = ["mpjpe_mm", "pa_mpjpe_mm", "n_interpolated"]
    assert table.loc["refined", names].tolist() == pytest.approx(expected[names].tolist(), 1e-4)
    assert table["pa_mpjpe_mm"]["refined"] < 0.7 * table["pa_mpjpe_mm"]["initial estimate"]


@pytest.mark.parametrize(
    ("joints", "keys", "message"),
    [
        (1000 * TRUE, {}, "pose: .*mm"),
        (TRUE * [1, -1, -1], {}, "pose.*axes"),
        (TRUE[:7], {}, "pose: .*7 frames.*20"),
        (JOINTS[:T], {}, r"pose: .*14, 3.*17 joints.*pose_skeleton"),
        (np.nan * TRUE, {}, "pose: no joint"),
        ("mine.npz", {}, "pose: .*found str"),
    ],
)
def test_a_wrong_array_to_score_is_refused(clip, joints, keys, message):
    with pytest.raises(flowpose.InputError, match=message):
        flowpose.evaluate(clip, joints, TRUE, **keys)


def test_the_papers_cycles_take_any_module():
    clip, network = make_clip(FRAMES[:5], NOISY[:5], KEYPOINTS[:5]), Shift()
    flows, poses, finetuned = flowpose.bootstrap(
        clip, network, finetuning={"learning_rate": 0.01}, refinement={"steps": 30}
    )
    assert [flow.shape for flow in flows] == [(4, *SIZE[::-1], 2)] * 3
    # The man walks to the right.
    assert 0 == flows[0][..., 0].mean() < flows[1][..., 0].mean() < flows[2][..., 0].mean()
    assert isinstance(finetuned, Shift) and finetuned.motion[0, 0] > 0 and not network.motion.any()
    assert poses[0] is clip.pose and poses[1] is poses[2]
    assert not np.allclose(poses[1].joints_3d, poses[0].joints_3d)
    # The last flows serve as the truth, so the error before is their distance from the first.
    table = flowpose.evaluate(clip, poses[2], flows=flows[2], true_flows=flows[2])
    assert table["epe_everywhere_px"].tolist() == pytest.approx(
        [norm(np.asarray(flows[2])).mean(), 0]
    )


class Recorder(Shift):
    """It notes the area of its images, and its iterations."""

    stride = 8
    calls: ClassVar[set] = set()

    def forward(self, images, next_images, iterations=32):
        self.calls.add((images.shape[2] * images.shape[3], iterations))
        return super().forward(images, next_images)


@pytest.mark.slow
def test_an_own_module_gets_the_keys_of_the_flow():
    clip = make_clip(FRAMES[:3], NOISY[:3], KEYPOINTS[:3])
    pose, still = flowpose.refine_pose(clip), flowpose.steps.estimate_flow(clip, Shift())

    def record(function, *arguments, **keys):
        Recorder.calls.clear()
        function(clip, *arguments, Recorder(), **keys)
        return list(map(set, zip(*Recorder.calls, strict=True)))

    assert record(flowpose.steps.estimate_flow)[1] == {32}
    short = {"cycles": 1, "finetuning": {"epochs": 1}, "refinement": {"steps": 2}}
    for flow in ({"iterations": 2}, flowpose.settings.FlowSettings(iterations=2)):
        assert record(flowpose.bootstrap, flow=flow, **short)[1] == {2}
    (area,), _ = record(flowpose.steps.adapt_flow, still, pose)
    keys = {"crop_area_px": 2 * area, "iterations": 3}
    (larger,), iterations = record(flowpose.steps.adapt_flow, still, pose, crop_flow=keys)
    assert larger == pytest.approx(2 * area, rel=0.1) and iterations == {3}
    method, control = (
        flowpose.steps.adapt_flow(clip, still, pose, Shift(), crop_flow={"use_pose_motion": use})
        for use in (True, False)
    )
    assert np.abs(np.asarray(method) - np.asarray(control)).max() > 1


def test_flows_come_out_as_they_go_in():
    clip = make_clip(FRAMES[:3], NOISY[:3], KEYPOINTS[:3])
    flows, pose = flowpose.steps.estimate_flow(clip), flowpose.refine_pose(clip)
    assert flows.shape == np.asarray(flows).shape == (2, *SIZE[::-1], 2)
    assert len(flows.fb_error) == len(flows)
    for given in (flows, np.asarray(flows), torch.tensor(np.asarray(flows))):
        adapted = flowpose.steps.adapt_flow(clip, given, pose)
        assert type(adapted) is type(flows) and adapted.shape == flows.shape


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"frames": FRAMES * 257.0}, r"frames: .*\b255\b"),
        ({"frames": FRAMES.transpose(0, 3, 1, 2)}, r"frames: .*\(20, 3, 240, 400\)"),
        ({"frames": [FRAMES[0], FRAMES[1, :9]]}, r"frames: .*\(9, 400, 3\).*\(240, 400, 3\)"),
        ({"joints": NOISY[1:]}, r"joints_3d: .*\(20, 17, 3\).*\(19, 17, 3\)"),
        ({"joints": 1000 * NOISY}, r"joints_3d: .*\bmm\b"),
        ({"keypoints": KEYPOINTS[..., :2] / SIZE}, "joints_3d.* fractions"),
        ({"keypoints": KEYPOINTS * [1, 1, 100]}, r"keypoints: .*confidence.*\b90\b"),
        ({"skeleton": "h36m"}, "skeleton: .* coco17, h36m17, smpl24, metro14"),
        ({"skeleton": "smpl24"}, r"joints_3d: .*\(20, 24, 3\)"),
        ({"fps": 0}, r"fps: .*\b0\b"),
        ({"estimator": {"pose": NOISY}}, "estimator.pose: .*keys"),
    ],
)
def test_a_wrong_array_gets_a_short_message(change, message):
    with pytest.raises(flowpose.InputError, match=message) as error:
        make_clip(**change)
    assert len(str(error.value)) < 260 and "\n" not in str(error.value)


@pytest.mark.slow
def test_wrong_flows_labels_and_networks_get_a_message(clip, pose, flows):
    calls = {
        r"flows: .*\(19, H, W, 2\)": lambda: flowpose.refine_pose(
            clip, flows.transpose(0, 3, 1, 2)
        ),
        r"truth: .*\bmm\b": lambda: flowpose.evaluate(clip, pose, 1000 * TRUE),
        "truth: .*behind": lambda: flowpose.evaluate(clip, pose, NOISY - [0, 1, 0]),
        "truth: .*y down": lambda: flowpose.evaluate(clip, pose, TRUE * [1, -1, 1]),
        "network: .*torch.nn.Module": lambda: flowpose.bootstrap(clip, "raft"),
        r"flow: .*\bdis\b": lambda: flowpose.bootstrap(clip, flow="dis"),
    }
    for message, call in calls.items():
        with pytest.raises(flowpose.InputError, match=message):
            call()


@pytest.mark.slow
@pytest.mark.parametrize("scale", [1, [1, 1, 10]], ids=["true translation", "far camera"])
def test_a_pose_in_the_axes_of_a_crop_may_have_any_origin(caplog, scale):
    hips = JOINTS[:T, HIPS].mean(1, keepdims=True)
    in_crop = (TRUE - hips) @ look_at_rotation(hips[:, 0]).mT
    pose = flowpose.refine_pose(make_clip(joints=in_crop + hips * scale, axes="crop"))
    assert not caplog.messages
    assert norm(root_relative(pose.joints_camera) - root_relative(JOINTS[:T])).mean() < 0.015
