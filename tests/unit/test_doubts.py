"""What flowpose knows to be wrong is refused, or marked in the result's own data."""

from dataclasses import replace
from pathlib import Path
from typing import get_args

import numpy as np
import pandas as pd
import pytest
from bvh_reader import read_back
from coco_file import write_coco_results
from given_people import from_arrays, read, video
from textured_man import FOCAL_PX, JOINTS, draw_frames, project

import flowpose
from flowpose.doubts import Doubt, DoubtKind, VerdictError, collect_doubts, name_kinds, report_doubt
from flowpose.estimates.joint_order import check_joint_order
from flowpose.exports.trajectories import make_markers
from flowpose.geometry.skeletons import BODY_25, COCO_17, HUMAN36M_17, METRO_14, OPENPOSE_18
from flowpose.io.npz import read_joints_npz
from flowpose.io.storage import hdf5
from flowpose.io.storage.provenance import Provenance
from flowpose.types.pose import CameraEstimate
from flowpose.viz.summary import list_doubts

T = 12
FRAMES = draw_frames()
# A standing person from the front, in m: the distance from the middle, and the height.
BODY = {"eye": (0.03, 1.65), "ear": (0.08, 1.63), "shoulder": (0.2, 1.42), "elbow": (0.25, 1.12)}
BODY |= {"wrist": (0.27, 0.87), "hip": (0.1, 0.92), "knee": (0.1, 0.5), "ankle": (0.1, 0.08)}
MIDDLE = {"nose": 1.6, "neck": 1.45, "head": 1.72, "thorax": 1.4, "spine": 1.15}


def make_clip(start=0, **keys):
    rows, keys = slice(start, start + T), {"joints_3d": JOINTS[start : start + T]} | keys
    keypoints = project(JOINTS[rows])
    return flowpose.Clip.from_arrays(
        FRAMES[rows], 25, keypoints=keypoints, focal_length=f"{FOCAL_PX} px", **keys
    )


@pytest.fixture(scope="module")
def clip():
    return make_clip()


def test_the_docs_explain_every_kind():
    page = (Path(__file__).parents[2] / "docs/reference/doubts.md").read_text()
    assert all(f"| `{kind}` |" in page for kind in get_args(DoubtKind))


def test_a_doubt_is_a_warning_and_does_not_pass_from_one_person_to_the_next(caplog):
    with collect_doubts() as of_video:
        report_doubt("frames", "frame %d is damaged", 3)
        with collect_doubts(*of_video) as first:
            report_doubt("sideways", "100 % sideways")
        with collect_doubts(*of_video) as second:
            pass
    assert of_video == second == [Doubt("frames", "frame 3 is damaged")]
    assert [doubt.message for doubt in first] == caplog.messages and len(first) == 2


def test_a_file_has_the_doubts_that_arise_while_it_is_written(tmp_path):
    with collect_doubts() as doubts:
        provenance = Provenance("rule", {}, 1, "", {}, doubts=doubts)
        with hdf5.create(tmp_path / "a.h5", provenance):
            report_doubt("flow", "läuft rückwärts")
    assert hdf5.read_doubts(tmp_path / "a.h5") == (Doubt("flow", "läuft rückwärts"),)


def standing(names, skeleton):
    """The keypoints of the standing person in the order `names`, read as those of `skeleton`."""

    def locate(name):
        if name[:2] not in ("l_", "r_"):
            return 0, MIDDLE.get(name, 0.92)
        x, height = BODY.get(name[2:], (0.1, 0))
        return (x if name[0] == "l" else -x), height

    pixels = np.tile([320, 420] + np.array(list(map(locate, names))) * [200, -200], (T, 1, 1))
    return from_arrays("a", video(T), skeleton=skeleton, joints_2d=pixels)


@pytest.mark.parametrize(
    ("names", "skeleton"),
    [
        ((*COCO_17.joints, "neck", "head", *BODY_25.joints[19:]), BODY_25),
        ((*COCO_17.joints, "neck"), OPENPOSE_18),
        (HUMAN36M_17.joints, COCO_17),
        (np.delete(OPENPOSE_18.joints, 1), COCO_17),
    ],
    ids=["BODY_25B", "COCO with a neck", "Human3.6M", "OpenPose without its neck"],
)
def test_keypoints_in_another_order_are_refused(names, skeleton):
    check_joint_order(standing(skeleton.joints, skeleton))
    with pytest.raises(VerdictError, match="order"):
        check_joint_order(standing(names, skeleton))


def test_a_close_up_of_the_face_is_not_refused():
    person = standing(COCO_17.joints, COCO_17)
    confidence = np.where(np.arange(17) < 7, person.confidence, 0)
    joints = person.joints_2d.copy()
    joints[:, 7:] = joints[:, 5:6]
    assert check_joint_order(replace(person, confidence=confidence, joints_2d=joints)) is None


@pytest.mark.slow
@pytest.mark.parametrize("keys", [{"start": 20}, {"crop": [0, 0, 300, 230]}, {"max_side": 300}])
def test_a_pose_of_another_clip_is_refused(clip, keys):
    other = flowpose.refine_pose(make_clip(**keys))
    for function in flowpose.evaluate, flowpose.Clip.to_skeleton, flowpose.Person:
        with pytest.raises(flowpose.InputError, match="another video"):
            function(clip, other)


@pytest.mark.slow
def test_another_estimate_of_the_same_frames_and_a_pose_of_arrays_are_accepted(clip):
    other = flowpose.refine_pose(make_clip(joints_3d=1.1 * JOINTS[:T]))
    built = flowpose.Pose(other.joints_3d, other.root_translation, other.joints_2d)
    errors = [flowpose.evaluate(clip, pose, JOINTS[:T])["mpjpe_mm"] for pose in (other, built)]
    assert errors[0]["refined"] == pytest.approx(errors[1]["refined"])


def test_the_exports_and_the_page_say_what_is_unknown(clip, tmp_path):
    travels = np.arange(T) >= 4
    lifted = replace(clip.pose, traits=replace(clip.pose.traits, needs_lifting=True))
    doubtful = replace(
        clip, pose=replace(lifted, doubts=(Doubt("reflection", ""), Doubt("sideways", "")))
    )
    pose = replace(flowpose.refine_pose(clip), camera_estimate=CameraEstimate(travels=travels))
    person = flowpose.Person(doubtful, pose)
    for name in "pose.npz", "pose.csv":
        person.save(tmp_path / name)
    table = pd.read_csv(tmp_path / "pose.csv").query("joint == 'neck'")
    for saved in np.load(tmp_path / "pose.npz"), table:
        np.testing.assert_array_equal(saved["path_unknown"], travels)
        assert np.all(saved["metres_guessed"]) and np.all(saved["doubts"] == "reflection sideways")
    text = " ".join(list_doubts(person))
    assert all(part in text for part in ("mirror", "its side", "0.2 to 0.5 s", "guessed"))
    assert flowpose.Person(clip, replace(pose, has_doubtful_slope=True)).path_unknown.all()


def test_a_sound_pose_with_a_known_size_has_no_mark(clip):
    tall = make_clip(height=1.8)
    tall = replace(
        tall, pose=replace(tall.pose, traits=replace(tall.pose.traits, needs_lifting=True))
    )
    for item in clip, tall:
        person = flowpose.Person(item, flowpose.refine_pose(item))
        assert not (person.metres_guessed or person.path_unknown.any() or list_doubts(person))


@pytest.mark.slow
def test_each_step_returns_the_doubts_of_a_wrong_flow_and_the_initial_estimate_has_none(clip):
    right = flowpose.steps.estimate_flow(clip)
    wrong = -3 * np.asarray(right)
    pose = flowpose.refine_pose(clip, wrong)
    results = [
        flowpose.Person(clip, pose),
        flowpose.steps.refine_pose_paper(clip, wrong, refinement={"steps": 1}),
        flowpose.steps.adapt_flow(clip, wrong, clip.pose),
        flowpose.steps.adapt_flow(clip, right, pose)[1:],
        flowpose.steps.filter_pose(replace(clip, pose=replace(clip.pose, doubts=pose.doubts))),
    ]
    assert [name_kinds(result.doubts) for result in results] == ["flow"] * 5
    assert flowpose.evaluate(clip, pose)["doubts"].tolist() == ["", "flow"]
    assert not (clip.doubts or right.doubts or flowpose.refine_pose(clip, right).doubts)


@pytest.mark.slow
@pytest.mark.parametrize(("shift", "expected"), [(0, ""), (1, "later"), (-1, "earlier")])
def test_shifted_keypoints_are_a_doubt_with_labels_and_without(tmp_path, shift, expected):
    rows, file = slice(1, T + 1), tmp_path / "pose.npz"
    keypoints, true = project(JOINTS[1 + shift : T + 1 + shift]), project(JOINTS[rows])
    np.savez(file, joints=METRO_14.joints, joints_2d=true, joints_3d=JOINTS[rows])
    keys = {"keypoints": keypoints, "focal_length": f"{FOCAL_PX} px"}
    for source in {"format": "npz", "file": str(file)}, {"format": "none"}:
        clip = flowpose.Clip.from_arrays(FRAMES[rows], 25, estimator={"pose": source}, **keys)
        found = [doubt.message for doubt in clip.doubts if "pose.npz" in doubt.message]
        assert len(found) == bool(shift and "file" in source) and all(expected in x for x in found)
    clip = replace(clip, pose=replace(clip.pose, doubts=()))
    table = flowpose.evaluate(clip, clip.pose, truth_2d=true)
    assert list(table.get("doubts", [])) == ["estimate"] * 2 * abs(shift)


@pytest.mark.parametrize(
    ("n_frames", "keys", "kinds"),
    [(40, {}, ""), (23, {}, "estimate"), (23, {"frames": {"first": 0, "step": 1}}, "")],
)
def test_a_file_that_ends_early_is_a_doubt_until_its_step_is_stated(
    tmp_path, n_frames, keys, kinds
):
    file = write_coco_results(tmp_path / "a.json", [project(JOINTS[:n_frames])], METRO_14)
    assert name_kinds(read(header=video(40), **file, **keys).doubts) == kinds


@pytest.mark.parametrize(("n_missing", "kinds"), [(2, ""), (5, "estimate")])
def test_a_pose_in_barely_half_of_the_frames_is_a_doubt(n_missing, kinds):
    joints = JOINTS[:T].copy()
    joints[1::2][:n_missing] = np.nan
    assert name_kinds(make_clip(joints_3d=joints).doubts) == kinds


@pytest.mark.parametrize(
    ("name", "meant"),
    [
        *[(name, "joints_2d") for name in ("joints2d", "Joints_2D", "keypoints_2d", "2d_joints")],
        *[(name, "confidence") for name in ("confidences", "confidance", "conf")],
        *[
            (name, None)
            for name in ("fps", "config", "joints_3d_raw", "joint_names", "joints_valid")
        ],
    ],
)
def test_a_misspelt_array_is_refused_and_another_one_is_ignored(tmp_path, name, meant):
    np.savez(file := tmp_path / "a.npz", joints=["metro14"], joints_3d=JOINTS, **{name: 1})
    if meant:
        with pytest.raises(flowpose.InputError, match=rf"a\.npz: .*{name}.*{meant}"):
            read_joints_npz(file)
    else:
        np.testing.assert_array_equal(read_joints_npz(file)["joints_3d"], JOINTS)


@pytest.mark.parametrize("joints", [JOINTS, JOINTS.astype(int), JOINTS[0, :, :2]])
def test_coordinates_in_place_of_the_names_are_refused_in_one_short_line(tmp_path, joints):
    np.savez(file := tmp_path / "a.npz", joints=joints)
    with pytest.raises(flowpose.InputError, match=r"a\.npz: .{0,99}names.{0,99}joints_3d.{0,99}$"):
        read_joints_npz(file)


@pytest.mark.parametrize(
    "cause",
    [
        {},
        {"has_doubtful_slope": True},
        {"camera_estimate": CameraEstimate(travels=np.arange(T) > 8)},
    ],
    ids=["known", "slope", "travels"],
)
def test_motion_capture_files_leave_out_an_unknown_path(clip, tmp_path, cause):
    pose = replace(flowpose.refine_pose(clip), **cause)
    # The false path also rises.
    rising = pose.root_translation - np.outer(np.linspace(0, 0.5, T), [0, 1, 0])
    person = flowpose.Person(clip, replace(pose, root_translation=rising))
    person.save(tmp_path / "a.bvh")
    world, markers = person.joints_world, make_markers(person, "a.trc")
    true = world[:, 2:4].mean(1)
    assert np.ptp(true[:, 0]) > 0.3 and np.ptp(true[:, 1]) > 0.4
    for hips in markers[:, 2:4].mean(1), read_back(tmp_path / "a.bvh", T)["Hips"]:
        if cause:
            assert (np.ptp(hips, axis=0) < [0.01, 0.1, 0.01]).all() and 0.7 < hips[0, 1] < 1.1
        else:
            np.testing.assert_allclose(hips, true, atol=0.03)
    limbs = [joints[:, :14] - joints[:, 2:3] for joints in (markers, world)]
    np.testing.assert_allclose(*limbs, atol=1e-4)
