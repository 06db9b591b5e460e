"""The measures of `make results-wild`, on inputs whose answers are known."""

from pathlib import Path
from unittest.mock import Mock

import numpy as np
import pandas as pd
import pytest
from textured_man import JOINTS, make_texture, project

from benchmarks.wild import cuts, flows, people, run
from benchmarks.wild.clips import NOBODY, LabelledClip
from benchmarks.wild.joints import score_joints, smooth
from benchmarks.wild.outline import Outline
from benchmarks.wild.tables import tabulate_joints, tabulate_people
from flowpose.geometry.skeletons import MIRRORED

T = 10
PIXELS = project(JOINTS[[0] * T])


def make_poses(*tracks):
    """Each track has its frames, and its joints in all frames."""
    rows = [(t, n, joints[t]) for n, (frames, joints) in enumerate(tracks, 1) for t in frames]
    return people.Poses(*map(np.array, zip(*sorted(rows), strict=True)))


def test_a_flow_that_bleeds_has_a_halo_and_one_that_rests_errs_inside():
    """The outline is a vertical line, which moves by 3 px. Only the true flow has no error."""
    x = np.indices((20, 80))[1]
    masks, moving = np.array([x < 40, x < 43]), np.full((20, 80, 2), np.float32([3, 0]))
    outline = Outline(masks, reference=moving * (x < 50)[..., None])
    assert outline.inner_band[0].nonzero()[0].tolist() == [34, 35, 36, 37, 38]
    assert outline.score(moving * masks[0, ..., None]) == {"inside": 0, "halo": 0}
    assert outline.score(moving) == {"inside": 0, "halo": 3}
    assert outline.score(0 * moving) == {"inside": 3, "halo": 0}


def test_a_clip_without_a_person_is_scored_with_the_flow_of_dis(monkeypatch):
    video = np.array([np.roll(make_texture(0), 2 * t, axis=1) for t in range(4)])
    monkeypatch.setattr(flows, "run_raft", lambda *_: flows.TimedFlows(np.zeros(1), 0.0))
    monkeypatch.setattr(flows, "OWN_ROWS", {})
    results = flows.estimate_flows(video, 24, None, tracking_s=3.0)
    paper = results["the paper's method (fast)"]
    np.testing.assert_allclose(np.median(paper.flows, (0, 1, 2)), [2, 0], atol=0.05)
    assert paper.seconds == pytest.approx(results["DIS"].seconds + 1)


def test_a_cached_flow_is_reused_only_for_the_same_inputs(tmp_path, monkeypatch):
    monkeypatch.setattr(flows, "RESULTS", tmp_path)
    count = iter(range(9)).__next__
    inputs = [PIXELS, "a"], [PIXELS, "a"], [PIXELS + 1, "a"], [PIXELS, "b"]
    assert [flows._time_or_load(count, item).flows for item in inputs] == [0, 0, 1, 2]


def test_a_spectator_and_a_second_track_on_the_performer_are_counted():
    poses = make_poses(
        (range(5), PIXELS), (range(T), PIXELS + [90, 0]), (range(2, 8), PIXELS[:, MIRRORED])
    )
    masks = np.zeros((T, 240, 400), bool)
    masks[..., : int(PIXELS[..., 0].max())] = True
    expected = {"person_1": 50, "anybody": 80, "unmatched_tracks": 1}
    for is_on in people.is_on_joints(poses, PIXELS[:, :12]), people.is_on_mask(poses, masks):
        assert people.score_performer(poses, is_on, T) == expected
    assert people.count_doubled_tracks(poses) == 1


@pytest.mark.slow
def test_trackeval_sees_misses_a_false_track_and_a_change_of_identity(tmp_path):
    box = [*PIXELS[0].min(0) - 6, *np.ptp(PIXELS[0], axis=0) + 12]
    labels = [[t + 1, 1, *box, 1, -1, -1, -1] for t in range(T)]
    np.savetxt(tmp_path / "gt.txt", labels, "%g", delimiter=",")
    poses = make_poses((range(4), PIXELS), (range(4, 6), PIXELS), (range(2), PIXELS + [90, 0]))
    expected = {"recall": 60, "precision": 75, "idf1": 100 * 8 / 18, "unmatched_tracks": 1}
    assert people.score_pedestrians(poses, tmp_path, T) == pytest.approx(expected)
    assert (
        people.score_pedestrians(people.Poses(*(x[:0] for x in poses)), tmp_path, T)["recall"] == 0
    )


def test_an_offset_is_an_error_of_the_position_and_a_drift_one_of_the_motion():
    labels = PIXELS[:, :12]
    percent = np.array([people.measure_size(labels)[0] / 100, 0])
    shifted = PIXELS + 15 * percent
    shifted[4] = np.nan
    expected = {"pck_0.1": 0, "pck_0.2": 100, "position": 15, "motion": 0}
    for joints in shifted, smooth(shifted):
        assert score_joints(joints, labels) == pytest.approx(expected, abs=1e-4)
    drifting = PIXELS + np.arange(T)[:, None, None] * percent
    assert score_joints(drifting, labels)["motion"] == pytest.approx(3)


def test_frames_with_a_false_skeleton_are_missed_and_have_no_error(monkeypatch):
    labels = np.tile(PIXELS, (2, 1, 1))
    keypoints = labels + 500 * (np.arange(20) >= 12)[:, None, None]
    clip = Mock(header=Mock(index=np.arange(20)), keypoints=Mock(confidence=np.ones((20, 14))))
    monkeypatch.setattr(run, "_estimate_pose", lambda *_: clip)
    monkeypatch.setattr(run, "estimate_joints", lambda _: {"guided": keypoints})
    labelled, rows = Mock(source="film", read_joints=lambda: labels[:, :12]), []
    for name, joints in {"partly false": keypoints, "false": labels + 500}.items():
        poses = make_poses((range(20), joints))
        is_on = people.is_on_joints(poses, labels[:, :12])
        rows += [row | {"clip": name} for row in run._score_joints(labelled, poses, is_on)]
    assert rows[0]["position"] == rows[0]["motion"] == 0
    assert "1 of 2 clips (70 % of all frames are missed)" in tabulate_joints(pd.DataFrame(rows))


def test_clips_without_people_are_counted_if_they_have_a_track():
    counts = {"tracks": [0, 2, 3], "sure_tracks": [0, 0, 2], "unmatched_tracks": [0, 2, 3]}
    rows = pd.DataFrame(counts).assign(dataset=NOBODY, doubled_tracks=0, seconds=1)
    assert "(3 clips) | 2 / 1 |" in tabulate_people(rows)


def test_the_interval_is_over_source_videos_and_not_over_their_clips():
    """The videos differ by 1 to 5. Student's t gives 3 +- 1.96."""
    rows = []
    for n, (video, loss) in enumerate(zip("aaabcde", [0, 1, 2, 2, 3, 4, 5], strict=True)):
        source = LabelledClip("JHMDB", Path(f"golf/{video}_golf_f_{n}"), 30).source
        for method, error in (("other", 10 * n + loss), ("guided", 10 * n)):
            rows.append([n, source, method, error, error])
    table = pd.DataFrame(rows, columns=["clip", "source", "method", "position", "motion"])
    assert "+3.00 [+1.04, +4.96]" in tabulate_joints(table.assign(frames=T, scored_frames=T))


def test_a_cut_counts_only_at_its_frame_and_a_dissolve_only_once():
    scores = cuts.score_cuts([10, 21, 31, 33], [10, 20], [range(30, 35), range(50, 55)])
    assert scores == {"hits": 1, "cuts": 2, "gradual": 1, "dissolves": 2, "false": 2}
