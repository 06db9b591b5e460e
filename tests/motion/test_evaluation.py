"""The curves and data of comparison.html. test_page_in_browser.py tests its script."""

import json
import re
from dataclasses import replace
from html.parser import HTMLParser
from pathlib import Path
from tempfile import TemporaryDirectory

import numpy as np
import pytest
from page_content import EPE, TIME, N, make_page_content

from flowpose.geometry.frames import CropTransform, TrackingCrop
from flowpose.geometry.skeletons import METRO_14
from flowpose.motion.comparison_page import _compute_curves, write_comparison_page
from flowpose.types.ground_truth import GroundTruth

STILL = CropTransform((0, 0, 99, 99))
WRIST, HIP = METRO_14.index["l_wrist"], METRO_14.index["r_hip"]
AGREEMENT_AND_MOTION = ["Pose from flow", "Pose from detections", "Acceleration", "Motion"]


@pytest.fixture
def curves(tmp_path, provenance):
    """The curves of a pose and its truth, by title."""

    def run(joints, true, change=lambda content: content, view=STILL, **more):
        content = change(make_page_content(tmp_path, joints, true, provenance, **more))
        scene = replace(content["scene"], header=replace(content["scene"].header, crop=view))
        return {metric.title: lines for metric, lines in _compute_curves(scene, content["metrics"])}

    return run


def test_with_a_truth_there_are_errors_before_and_after(curves, walk):
    charts = curves(walk, walk)
    errors = ["MPJPE", "2D error", "Acceleration error", "Motion error", "EPE"]
    assert list(charts) == [*errors, *AGREEMENT_AND_MOTION]
    assert all(list(charts[title]) == ["before", "after"] for title in errors)
    # Before, joint j is j + 1 cm off, and the middle of hips 2 and 3 by 3.5 cm.
    expected = np.abs(10 * np.arange(1, 15) - 35.0)
    mpjpe = charts["MPJPE"]
    np.testing.assert_allclose(mpjpe["before"][:, :14], np.tile(expected, (N, 1)), atol=1e-4)
    np.testing.assert_allclose(mpjpe["before"][:, 14], expected.mean(), atol=1e-4)
    np.testing.assert_allclose(mpjpe["after"], 0, atol=1e-4)
    # 100 px a metre.
    error_2d = charts["2D error"]["before"]
    np.testing.assert_allclose(error_2d[:, :14], np.tile(np.arange(1.0, 15), (N, 1)), atol=1e-3)


def test_values_are_drawn_at_the_first_of_two_or_the_middle_of_three_frames(curves, walk):
    charts = curves(walk, walk)
    epe = charts["EPE"]
    np.testing.assert_allclose(epe["before"][:-1, :14], EPE)
    np.testing.assert_allclose(epe["after"][:-1, 14], EPE.mean(1) / 2)
    assert np.isnan(epe["before"][-1]).all()
    valid = np.isfinite(charts["Acceleration error"]["after"]).all(-1)
    assert valid.tolist() == [False, True, True, True, True, False]


def test_motion_and_acceleration_are_those_of_the_joints(curves, body):
    """One wrist flies off by t² / 2 times 2 m/s² beside a body that goes 0.1 m in a frame."""
    joints = np.tile(body, (N, 1, 1)) + np.arange(N)[:, None, None] * [0.1, 0, 0]
    true = joints.copy()
    true[:, WRIST, 1] += 2 * TIME**2 / 2
    charts = curves(joints, true)
    motion = charts["Motion"]
    assert list(motion) == ["truth", "before", "after"]
    np.testing.assert_allclose(motion["after"][:-1], 10, atol=1e-3)
    np.testing.assert_allclose(motion["truth"][:-1, HIP], 10, atol=1e-3)
    down = np.diff(2 * TIME**2 / 2) * 100
    np.testing.assert_allclose(motion["truth"][:-1, WRIST], np.hypot(10, down), atol=1e-3)
    acceleration = charts["Acceleration"]
    assert list(acceleration) == ["before", "after", "truth"]
    np.testing.assert_allclose(acceleration["truth"][1:-1, WRIST], 2, atol=1e-6)
    np.testing.assert_allclose(acceleration["truth"][1:-1, 14], 2 / 14, atol=1e-6)
    np.testing.assert_allclose(acceleration["after"][1:-1], 0, atol=1e-4)


def test_motion_does_not_contain_that_of_the_view(curves, walk):
    """Every frame shows a part of the video that lies 3 px to the right of the one before."""
    crops = np.array([[3 * t, 0, 99, 99] for t in range(N)])
    joints = walk[:1] + np.zeros((N, 1, 1))
    motion = curves(joints, joints, view=TrackingCrop(crops, (99, 99)))["Motion"]
    np.testing.assert_allclose(motion["after"][:-1], 3, atol=1e-4)


def test_without_ground_truth_there_are_no_errors(curves, walk):
    charts = curves(walk, np.full_like(walk, np.nan))
    assert list(charts) == AGREEMENT_AND_MOTION
    assert all(list(lines) == ["before", "after"] for lines in charts.values())


def test_a_missing_joint_has_a_gap_in_its_curve(curves, walk):
    true = walk.copy()
    true[2, WRIST] = np.nan
    true[4] = np.nan
    charts = curves(walk, true)
    unknown = np.isnan(charts["MPJPE"]["before"])
    assert np.argwhere(unknown[:, WRIST]).ravel().tolist() == [2, 4]
    assert np.argwhere(unknown[:, -1]).ravel().tolist() == [4]
    gaps = np.isnan(charts["Motion"]["truth"][:, WRIST])
    assert np.argwhere(gaps).ravel().tolist() == [1, 2, 3, 4, 5]


def test_a_frame_that_was_interpolated_has_no_values(curves, walk):
    charts = curves(walk, walk, missing=(3,))
    for title, frames in (("MPJPE", [3]), ("Motion", [2, 3, 5]), ("Acceleration", [0, 2, 3, 4, 5])):
        unknown = np.isnan(charts[title]["after"]).all(-1)
        assert np.flatnonzero(unknown).tolist() == frames, title


def test_a_pose_that_was_not_refined_has_no_after(curves, walk):
    charts = curves(walk, walk, refined=False)
    assert list(charts["MPJPE"]) == ["before"]
    assert list(charts["Motion"]) == ["truth", "before"]
    assert list(charts["EPE"]) == ["before", "after"]


def test_joints_of_the_truth_are_found_by_name(curves, walk):
    """Of three, METRO_14 has two; the mean is over all three."""

    def keep_three_joints(content):
        joints_2d = content["scene"].truth.joints_2d[:, [WRIST, 0, HIP]]
        truth = GroundTruth(walk, joints_2d, ("l_wrist", "nose", "r_hip"), TIME)
        flows = [
            {
                name: replace(metric_values, values=metric_values.values[:, :3])
                if name == "epe_px"
                else metric_values
                for name, metric_values in flow.items()
            }
            for flow in content["metrics"].flows
        ]
        return {
            "scene": replace(content["scene"], truth=truth),
            "metrics": replace(content["metrics"], flows=flows),
        }

    epe = curves(walk, walk, keep_three_joints)["EPE"]["before"][:-1]
    np.testing.assert_allclose(epe[:, WRIST], EPE[:, 0])
    np.testing.assert_allclose(epe[:, HIP], EPE[:, 2])
    np.testing.assert_allclose(epe[:, -1], EPE[:, :3].mean(1))
    assert np.isnan(np.delete(epe[:, :14], [WRIST, HIP], axis=1)).all()


@pytest.fixture
def content(tmp_path, walk, provenance):
    return make_page_content(tmp_path, walk, walk + [0.5, 0, 1], provenance, missing=(5,))


class Elements(HTMLParser):
    """The title, and the content of every script."""

    def __init__(self, text):
        super().__init__()
        self.tag, self.texts, self.attributes = "", {}, []
        self.feed(text)

    def handle_starttag(self, tag, attributes):
        self.tag = tag
        self.attributes += attributes

    def handle_data(self, data):
        self.texts.setdefault(self.tag, []).append(data)


def page_data(content):
    with TemporaryDirectory() as folder:
        write_comparison_page(path := Path(folder, "page.html"), **content)
        return json.loads(Elements(path.read_text()).texts["script"][0])


def test_the_page_is_self_contained(tmp_path, content):
    write_comparison_page(tmp_path / "page.html", **content)
    text = (tmp_path / "page.html").read_text()
    page = Elements(text)
    assert page.texts["title"][0] == page.texts["h1"][0] == 'walk <b>&"1"</b>'
    scripts = [script for script in page.texts["script"] if script.strip()]
    assert len(scripts) == 3
    assert len(json.loads(scripts[0])["frames"]) == N
    links = [value for name, value in page.attributes if name in ("src", "href")]
    assert links == ["data:,"]
    assert not re.search("https?:", text)


def test_poses_are_root_relative_in_3d_and_in_px_in_2d(content, walk):
    truth, before, after = page_data(content)["poses"]
    hips = walk[:, [2, 3]].mean(1, keepdims=True)
    for shown in (truth, after):
        np.testing.assert_allclose(shown["joints3d"], walk - hips, atol=1e-6)
    for shown, series in ((before, "before"), (after, "after")):
        np.testing.assert_allclose(shown["joints2d"], content["scene"].joints_2d[series], atol=1e-4)


def test_frames_are_named_as_in_the_video_and_marked(content):
    data = page_data(content)
    assert data["captions"][3:] == [
        "0.30 s, frame 15, left and right keypoints repaired: legs",
        "0.40 s, frame 20",
        "0.50 s, frame 25, no estimate: pose interpolated",
    ]
    assert [time for time, _ in data["events"]] == [0.3, 0.5]


def test_a_missing_truth_and_refined_pose_are_not_named(tmp_path, walk, provenance):
    content = make_page_content(
        tmp_path, walk, np.full_like(walk, np.nan), provenance, refined=False
    )
    assert [pose["name"] for pose in page_data(content)["poses"]] == ["before"]


def test_a_2d_ground_truth_alone_is_shown(tmp_path, walk, provenance):
    content = make_page_content(
        tmp_path, walk, walk, provenance, true_3d=np.full_like(walk, np.nan)
    )
    shown = page_data(content)["poses"][0]
    assert set(np.ravel(shown["joints3d"])) == {None} and np.isfinite(shown["joints2d"]).all()
