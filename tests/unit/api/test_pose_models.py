"""A user's pose model: what it gets, what it may yield, and how its mistakes are reported."""

import re
import sys
from contextlib import nullcontext
from typing import get_args

import numpy as np
import pytest
import torch
from textured_man import FOCAL_PX, JOINTS, draw_frames, project

import flowpose
from flowpose.estimates.sources.model import run_pose_model
from flowpose.formats import SkeletonName
from flowpose.frames.video.image_array import ImageArray
from flowpose.geometry.skeletons import COCO_17, METRO_14, SKELETONS, convert_joints

T = 12
FRAMES = draw_frames()[:T]
POSES = JOINTS[:T] + np.random.default_rng(0).normal(0, 0.02, (T, 14, 3))
KEYPOINTS = project(JOINTS[:T])
BOTH = {"pose": "metro14", "keypoints": "metro14"}


def run(model, skeletons=BOTH, **keys):
    return run_pose_model(ImageArray(list(FRAMES), 25.0), model, skeletons, **keys)


def test_the_config_knows_all_skeletons():
    assert get_args(SkeletonName) == tuple(SKELETONS)


@pytest.mark.slow
def test_a_model_of_both_runs_once_and_gives_the_same_as_arrays():
    in_coco, seen = convert_joints(KEYPOINTS, METRO_14, COCO_17), []

    def model(frames):
        seen.extend(frames)
        return zip(torch.tensor(POSES, requires_grad=True), in_coco, strict=True)

    estimator = flowpose.settings.EstimateSettings(
        pose={"model": model, "skeleton": "metro14", "axes": "crop"},
        keypoints={"model": model, "skeleton": "coco17"},
        error_mm=35,
    )
    keys = {"fps": 25, "crop": None, "focal_length": f"{FOCAL_PX} px"}
    clip = flowpose.Clip.from_video(FRAMES, estimator=estimator, frames={"max_side": None}, **keys)
    np.testing.assert_array_equal(seen, FRAMES)
    keys |= {"joints_3d": POSES, "keypoints": in_coco, "keypoint_skeleton": "coco17"}
    same, other = (
        flowpose.refine_pose(flowpose.Clip.from_arrays(FRAMES, axes="crop", error_mm=error, **keys))
        for error in (35, None)
    )
    np.testing.assert_array_equal(flowpose.refine_pose(clip).joints_camera, same.joints_camera)
    assert np.abs(other.joints_camera - same.joints_camera).max() > 0.01


def test_a_model_may_leave_gaps_reuse_its_buffer_and_draw_on_the_frames():
    def model(frames):
        buffer = np.empty((14, 3))
        for t, frame in enumerate(frames):
            frame[:], buffer[:] = 0, POSES[t]
            yield {3: None, 5: (None, KEYPOINTS[t])}.get(t, (buffer, KEYPOINTS[t].tolist()))
        assert len(frames) == sum(frame.any() for frame in frames) == T

    outputs, expected = run(model), POSES.copy()
    expected[[3, 5]] = np.nan
    has_row = np.arange(T) != 3
    assert outputs["keypoints"].frames.tolist() == np.flatnonzero(has_row).tolist()
    np.testing.assert_array_equal(outputs["pose"].joints_3d, expected[has_row])
    assert (outputs["keypoints"].confidence == 1).all()


@pytest.mark.parametrize(
    ("result", "message"),
    [
        ((POSES[:2], None), r".*\b2\b.*keypoints.*\b0\b"),
        ((1000 * POSES[0], None), r"pose: .*\b[12]\d\d\d m\b"),
        ((POSES[0] / 1000, None), r"pose: .*\b0\.00"),
        (({"joints": POSES[0]}, None), "pose: .*dict"),
        ((None, KEYPOINTS[0, :13]), r"keypoints: .*\(14, 2\).*\(13, 2\)"),
        ((None, KEYPOINTS[0] / 500), r"keypoints: .*\b2\b.*\bpx\b"),
        ((None, np.insert(KEYPOINTS[0], 2, 90, 1)), r"keypoints: .*confidence.*\b90\b"),
        ((KEYPOINTS[0], np.ones(14)), r".*\(joints, keypoints\).*scores"),
        (POSES[0], r".*\(joints, keypoints\).*ndarray"),
    ],
)
def test_a_wrong_result_stops_the_model_at_its_frame(result, message):
    def mine(frames):
        yield from (None, None, result)
        pytest.fail("the model should have been stopped")

    with pytest.raises(flowpose.InputError, match=f"^mine, frame 2: {message}"):
        run(mine)


@pytest.mark.parametrize(
    ("results", "message"),
    [
        (POSES[:-1], r", frame 11: .*\b12\b"),
        (iter(POSES[0].tolist, None), r": .*\b12\b"),
        (None, ": .*NoneType.*yield"),
        ((POSES, KEYPOINTS), r": .*zip\(joints, keypoints\)"),
        (print, r': .*build\("cpu"\)'),
    ],
)
def test_each_frame_needs_one_result(results, message):
    with pytest.raises(flowpose.InputError, match=f"^<lambda>{message}"):
        run(lambda frames: results, {"pose": "metro14"})


@pytest.mark.parametrize("kind", BOTH)
def test_a_model_that_finds_nobody_is_refused(kind):
    estimator = {
        name: {"model": lambda _, rows=rows: rows, "skeleton": "metro14"}
        for name, rows in ({"pose": POSES, "keypoints": KEYPOINTS} | {kind: [None] * T}).items()
    }
    with pytest.raises(flowpose.InputError, match=rf"^<lambda>: {kind}: .*\b(nobody|0)\b"):
        flowpose.Clip.from_video(FRAMES, fps=25, estimator=estimator)


@pytest.mark.parametrize(
    ("code", "message"),
    [
        ("import nothing", ": ModuleNotFoundError: .*\n    mine.py, line 1: import nothing$"),
        ("raise SystemExit(2)", ": SystemExit: 2\n    mine.py, line 1"),
        ("built = 1", ": .*mine.py.*build"),
        ("def build(): pass", r": TypeError: build\(\) takes 0 positional arguments [^\n]*$"),
        ("def build(device): pass", ": .*function.*NoneType"),
        (
            "import numpy\ndef run(frames):\n yield\n numpy.stack([])\nbuild = lambda _: run",
            r", frame 1: ValueError: .*\n    mine.py, line 4: numpy.stack\(\[\]\)$",
        ),
    ],
)
def test_an_exception_shows_the_users_own_line(code, message, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "mine.py").write_text(code)
    path = list(sys.path)
    with pytest.raises(flowpose.InputError, match=f"^mine.py:build{message}"):
        run("mine.py:build")
    assert sys.path == path


SCATTERED = np.random.default_rng(0).permuted(KEYPOINTS, axis=1)
NOISE = np.random.default_rng(1).normal(0, 1, KEYPOINTS.shape)
UNSURE = np.insert(KEYPOINTS[0] + NOISE / 2, 2, 0.3, axis=-1)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("frames", "poses", "keypoints", "message"),
    [
        (FRAMES, POSES, KEYPOINTS + NOISE, None),
        (FRAMES[[0] * T], POSES - JOINTS[:T] + JOINTS[0], KEYPOINTS[0] + NOISE / 2, None),
        (
            draw_frames()[:36:3],
            POSES[[5] * T],
            project(JOINTS[:36:3]),
            "pose: .*does not fit the video.*keypoints",
        ),
        (FRAMES, POSES[[0] * T], UNSURE, "keypoints: .*does not fit the video.*never"),
        (FRAMES, None, SCATTERED, "keypoints: .*does not fit the video.*jump"),
        (FRAMES, None, KEYPOINTS[[0] * T] + [200, 0], "<lambda>: .*same keypoints"),
    ],
    ids=["right", "still video", "frozen pose", "both frozen", "random", "constant"],
)
def test_a_result_that_does_not_follow_the_video_gets_a_warning(
    frames, poses, keypoints, message, caplog
):
    pose = (
        {"format": "none"} if poses is None else {"model": lambda _: poses, "skeleton": "metro14"}
    )
    estimator = {"pose": pose, "keypoints": {"model": lambda _: keypoints, "skeleton": "metro14"}}
    flowpose.Clip.from_video(frames, fps=25, focal_length=f"{FOCAL_PX} px", estimator=estimator)
    assert re.search(message, caplog.text) if message else not caplog.text


@pytest.mark.slow
@pytest.mark.parametrize("person", [1, 2])
def test_a_model_may_yield_a_row_for_each_person_in_any_order(person):
    width = FRAMES.shape[2]
    poses, keypoints = np.stack([POSES, 1.1 * POSES], 1), np.stack([KEYPOINTS, KEYPOINTS], 1)
    keypoints[:, 0, :, 0] += width

    def model(frames):
        for t in range(len(frames)):
            order = [] if t == 5 else [t % 2, 1 - t % 2]
            yield poses[t, order], keypoints[t, order]

    estimator = {"model": model, "skeleton": "metro14", "axes": "crop"}
    frames = np.tile(FRAMES, (1, 1, 3, 1))
    clip = flowpose.Clip.from_video(frames, fps=25, estimator=estimator, person=person)
    assert clip.pose.missing == (5,)
    is_seen = np.arange(T) != 5
    found = clip.header.crop.to_video(clip.keypoints.joints_2d)
    np.testing.assert_allclose(found[is_seen], keypoints[is_seen, person - 1], atol=0.05)
    for joints in clip.pose.crop_axes.joints_3d, clip.to_skeleton(clip.pose):
        offsets = (joints - poses[:, person - 1])[is_seen]
        assert np.ptp(offsets, axis=1).max() < 0.001


def test_a_model_may_ask_for_only_the_frames_that_are_used():
    def model(frames):
        np.testing.assert_array_equal(list(frames), FRAMES[1::4])
        return POSES[1::4]

    output = run(model, {"pose": "metro14"}, frames=flowpose.settings.FrameSettings(step=4))["pose"]
    assert output.frames.tolist() == [1, 5, 9]


def test_a_model_gets_the_number_of_its_gpu(tmp_path, monkeypatch):
    reserved = nullcontext(torch.device("cuda", 3))
    monkeypatch.setattr("flowpose._utils.devices.compute_device", lambda _: reserved)
    (tmp_path / "mine.py").write_text("def build(device): raise ValueError(device)")
    with pytest.raises(flowpose.InputError, match="ValueError: cuda:3"):
        run(f"{tmp_path}/mine.py:build", device="cuda")
