"""Sure, unsure and dropped tracks, with networks whose score is the brightness of a spot."""

import json
import re
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from fake_mediapipe import BODY, FakeMediaPipe

import flowpose
from flowpose.estimates.tracking.find_people import find_people
from flowpose.estimates.tracking.pose_score import compute_pose_confidence, weigh_tilt
from flowpose.estimates.tracking.tracker import Tracker
from flowpose.frames.video.image_array import ImageArray
from flowpose.geometry.skeletons import METRO_14
from flowpose.io.storage.people_file import read_people, write_people
from flowpose.settings import VideoSettings

SURE, UNSURE, FALSE = 0.7, 0.5, 0.38
GREY_PER_SCORE = 350


class Scored(FakeMediaPipe):
    def infer(self, image):
        result = super().infer(image)
        return result._replace(score=result.score and float(image.max()) / GREY_PER_SCORE)


def draw(*spots):
    """Each spot has its x, half of its width in px, and its score in each frame."""
    images = np.zeros((len(spots[0][2]), 240, 480, 3), np.uint8)
    for x, half, scores in spots:
        grey = np.multiply(scores, GREY_PER_SCORE).round()
        images[:, 120 - half : 120 + half, x - half : x + half] = grey[:, None, None, None]
    return images


def track(*spots, **keys):
    settings = VideoSettings.parse({"frames": {"first": 0, "step": 1}} | keys)
    return find_people(ImageArray(list(draw(*spots)), 10.0), Scored(), settings, allow_nobody=True)


def test_hidden_legs_do_not_lower_the_score_but_flat_heatmaps_and_a_tilt_do():
    peaks = np.full(35, 0.7)
    peaks[23:33] = 0
    assert compute_pose_confidence(1.0, peaks) == pytest.approx(0.7)
    assert (
        compute_pose_confidence(1.0, peaks / 2)
        == compute_pose_confidence(0.5, peaks)
        == pytest.approx(0.35)
    )
    assert list(map(weigh_tilt, np.array([[1.0, -9], [9, 0], [0, 9]]))) == [1, 0.9, 0.9]


@pytest.mark.slow
def test_a_small_sure_person_outranks_a_large_unsure_one(tmp_path, provenance):
    found = track((420, 5, [SURE] * 20), (240, 9, [UNSURE] * 20), (70, 9, [FALSE] * 20))
    write_people(tmp_path / "people.h5", {"tracks": found}, provenance)
    people = read_people(tmp_path / "people.h5")
    assert people.count == 2 and list(people.unsure) == [2] and not people.spectators
    for number, score in (1, SURE), (2, UNSURE):
        np.testing.assert_allclose(people.select_person(number).scores, [score] * 20, atol=0.01)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("scores", "n_frames"),
    [
        pytest.param(([UNSURE] + [FALSE] * 9) * 4, 0, id="a few lucky frames make no person"),
        pytest.param([SURE] * 6 + [FALSE] * 19, 25, id="but half a second of sure ones does"),
        pytest.param([SURE] * 7 + [0] * 33, 7, id="a sure track may be short"),
        pytest.param([UNSURE] * 7 + [0] * 33, 0, id="an unsure one may not"),
        pytest.param([SURE] * 10 + [FALSE] * 30, 10, id="a track ends on a thing"),
        pytest.param([SURE] * 10 + [FALSE] * 15 + [SURE] * 15, 40, id="but survives bad frames"),
        pytest.param([SURE] * 10 + [0] * 4 + [FALSE] * 6, 10, id="a thing does not continue it"),
    ],
)
def test_the_score_starts_and_ends_a_track(scores, n_frames):
    assert track((240, 6, scores)).frames.tolist() == list(range(n_frames))


@pytest.mark.slow
@pytest.mark.parametrize(("score", "is_sure"), [(UNSURE, True), (FALSE, False)])
def test_whom_a_users_detector_finds_stays(score, is_sure):
    people = track((240, 6, [score] * 30), detector=lambda image: [[220, 70, 260, 175, 1]])
    assert people.numbers.tolist() == [1] * 30 and (not people.unsure) == is_sure


@pytest.mark.slow
def test_an_unsure_track_is_not_linked_to_a_sure_person_with_the_same_colours():
    people = track((240, 6, [SURE] * 20 + [0] * 15 + [UNSURE] * 20))
    assert people.numbers.tolist() == [1] * 20 + [2] * 20 and list(people.unsure) == [2]


@pytest.mark.slow
def test_an_unsure_track_does_not_displace_the_only_clear_person_who_is_brief():
    assert track((100, 6, [SURE] * 3 + [0] * 17), (300, 9, [UNSURE] * 20)).count == 2


def run_with_a_stuck_pose(change):
    """After the first frame, the network keeps a changed pose. Return the poses after a search."""
    (image,), tracker = draw((240, 6, [SURE])), Tracker(Scored(), rate=3)
    stuck = change(tracker.update(image)[0])
    first = tracker._tracks[0]
    first._n_sure_poses = 0
    first.replace_pose(stuck)
    tracker._observe_expected = lambda track: stuck
    return tracker.update(image)


def test_a_fresh_detection_replaces_a_worse_pose_on_the_same_person():
    people = run_with_a_stuck_pose(lambda pose: replace(pose.shift(np.full(2, 4.0)), score=UNSURE))
    assert list(people) == [0] and people[0].score == pytest.approx(SURE, abs=0.01)
    np.testing.assert_allclose(people[0].roi[0], [239.5, 119.5], atol=1)


@pytest.mark.parametrize(("joint", "track_id"), [("l_hip", 1), ("head", 0)])
def test_a_large_false_skeleton_does_not_hide_the_person_within_it(joint, track_id):
    """They have one joint in common. If that is the head, they are the same person."""

    def enlarge(pose):
        common = pose.main_joints[METRO_14.index[joint]]
        arrays = {name: 2 * getattr(pose, name) - common for name in ("roi", "main_joints")}
        return replace(pose, box=2 * pose.box - np.tile(common, 2), score=UNSURE, **arrays)

    assert run_with_a_stuck_pose(enlarge)[track_id].score == pytest.approx(SURE, abs=0.01)


def test_a_low_peak_lowers_the_confidence_of_its_joint():
    class BlurredWrists(FakeMediaPipe):
        def infer(self, image):
            result = super().infer(image)
            result.peaks[15:17] = 0.13
            return result

    person = Tracker(BlurredWrists(), rate=10).update(draw((240, 6, [SURE]))[0])[0]
    np.testing.assert_allclose(person.confidence[13:17], [0.9, 0.9, 0.18, 0.18])


def model_in_boxes(frames, boxes):
    for _ in frames:
        yield BODY, 60 * BODY[:, :2] + [np.mean(boxes[0][::2]), 120]


IN_BOXES = {"model": model_in_boxes, "skeleton": "mediapipe33", "boxes": True}


@pytest.fixture
def video(monkeypatch):
    """A sure person, and an unsure one who is missing in frame 5."""
    monkeypatch.setattr("flowpose.api.clip.MediaPipe", Scored)
    monkeypatch.setattr("flowpose.api.clip.locate_file", str)
    return draw((360, 6, [SURE] * 12), (120, 6, [UNSURE] * 5 + [0] + [UNSURE] * 6))


def list_doubted(caplog):
    return re.findall(r"person \d+", "\n".join(m for m in caplog.messages if "unsure" in m))


@pytest.mark.slow
@pytest.mark.parametrize("estimator", ["mediapipe", IN_BOXES])
def test_a_warning_names_an_unsure_person_if_they_are_used(video, estimator, caplog):
    assert flowpose.video_poses(video, fps=10, people=1, estimator=estimator)[1].sure
    assert not list_doubted(caplog)
    assert not flowpose.video_poses(video, fps=10, estimator=estimator)[2].sure
    assert not flowpose.video_poses(video, fps=10, person=2, estimator=estimator)[2].sure
    assert list_doubted(caplog) == ["person 2"] * 2


def test_an_unsure_pose_is_named_although_another_tool_gives_the_keypoints(video, caplog):
    keypoints = np.tile(60 * BODY[:, :2] + 120, (12, 1, 1))
    flowpose.Clip.from_arrays(video, 10, keypoints=keypoints, skeleton="mediapipe33")
    # They are the tracker's person 2.
    assert list_doubted(caplog) == ["person 1"]


@pytest.mark.slow
def test_the_api_and_the_exports_have_the_score(video, tmp_path):
    person, expected = flowpose.video_poses(video, fps=10)[2], [UNSURE] * 5 + [0] + [UNSURE] * 6
    for name in "pose.npz", "pose.csv", "pose.coco.json":
        person.save(tmp_path / name)
    npz = np.load(tmp_path / "pose.npz")
    csv = pd.read_csv(tmp_path / "pose.csv").drop_duplicates("frame")
    coco = pd.DataFrame(json.loads((tmp_path / "pose.coco.json").read_text())["annotations"])
    np.testing.assert_allclose([person.score, npz["score"], csv.score], [expected] * 3, atol=0.01)
    np.testing.assert_allclose(coco.score, [UNSURE] * 11, atol=0.01)
    assert not any(export["sure"].any() for export in (npz, csv, coco))
