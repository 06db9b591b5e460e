"""The measures of `make results-wild`, on inputs whose answers are known."""

import re
from pathlib import Path
from unittest.mock import Mock

import numpy as np
import pandas as pd
import pytest
import torch
from puppet import filmed, squats
from scipy.spatial.transform import Rotation
from textured_man import JOINTS, project

from benchmarks.wild import cuts, flows, own_network, parkour, people, prepare, run, tables, tap_vid
from benchmarks.wild.clips import NOBODY, TAP_VID, LabelledClip
from benchmarks.wild.joints import score_joints, smooth
from benchmarks.wild.outline import Outline
from benchmarks.wild.points import PAIRS, score_points
from benchmarks.wild.prepare import select_points
from benchmarks.wild.tables import tabulate_joints, tabulate_people
from flowpose.geometry.skeletons import MIRRORED
from tools import ROOT

T = 10
PIXELS = project(JOINTS[[0] * T])


def make_poses(*tracks):
    """Each track has its frames, and its joints in all frames."""
    rows = [(t, n, joints[t]) for n, (frames, joints) in enumerate(tracks, 1) for t in frames]
    return people.Poses(*map(np.array, zip(*sorted(rows), strict=True)))


def test_a_flow_that_bleeds_has_a_halo():
    """The outline is a vertical line, which moves by 3 px. The reference bleeds, too."""
    x = np.indices((20, 80))[1]
    mask, moving = x < 40, np.full((20, 80, 2), np.float32([3, 0]))
    outline = Outline(mask)
    background = outline.read_background(moving * (x < 50)[..., None])
    in_band = ((x > 40) & (x < 46))[..., None]
    assert outline.measure_halo(moving * ~in_band, background) == 0
    assert outline.measure_halo(moving * in_band, background) == 3
    assert outline.measure_halo(9 * moving, background) == 10


def test_the_flow_is_read_where_a_visible_step_starts():
    """The flow is (x, 2 y). The points are right, wrong, at the border, and hidden in one frame."""
    y, x = np.indices((10, 20), np.float32)
    start = [[1.5, 1], [9, 0.5], [-0.25, 2], [np.nan, np.nan], [1, 1]]
    end = [[3, 3], [21, 5.5], [-0.25, 6], [1, 1], [np.nan, np.nan]]
    steps = score_points(np.dstack([x, 2 * y]), np.array([start, end]))
    np.testing.assert_allclose(steps.error, [0, 5, 0])
    np.testing.assert_allclose(steps.motion, [2.5, 13, 4])


def test_each_flow_is_scored_with_the_labels_of_its_own_pair(monkeypatch):
    """A point at x = t² moves by 2 t + 1. The first nine frames must not count."""
    points = np.arange(32.0)[:, None, None] ** 2 * [1, 0]
    masks = np.broadcast_to(np.arange(40) < 5, (32, 4, 40))
    true = np.array([np.full((4, 40, 2), [2.0 * t + 1, 0]) for t in range(9, 31, 3)])
    results = {flows.RAFT: flows.TimedFlows(true, 1), "off": flows.TimedFlows(true + [3, 4], 2)}
    monkeypatch.setattr(flows, "estimate_all_flows", lambda *_: results)
    clip = Mock(folder=Path("judo"), read_points=lambda: points, read_masks=lambda: masks)
    rows = pd.DataFrame(tap_vid.score_baselines(clip).rows)
    columns = ["error", "halo", "seconds", "steps", "fast_steps"]
    np.testing.assert_allclose(rows[columns], [[0, 0, 1, 8, 7], [5, 5, 2, 8, 7]])


def test_a_track_counts_once_and_only_if_it_is_on_a_person_while_visible():
    on, off = [1.5, 6.5], [6.5, 1.5]
    labels = {
        "target_points": {0: [[on, off, off], [off, on, off]], 5: [[on, off, off]]},
        "occluded": {0: [[0, 1, 1], [0, 0, 0]], 5: [[0, 1, 1]]},
    }
    points = select_points(labels, np.broadcast_to(np.arange(8) < 4, (3, 8, 8)))
    np.testing.assert_array_equal(points, [[[1, 6]], [[np.nan] * 2], [[np.nan] * 2]])


def test_each_clip_counts_once_in_the_errors_of_the_flow():
    """DIS is worse by 1 to 5 px in the five clips. The last two have one and three fast steps."""
    errors = np.array([0, 1, 2, 3, 24])
    clips = pd.DataFrame({"clip": list("abcde"), "steps": 5, "fast_steps": [0, 0, 0, 1, 3]})
    clips = clips.assign(capped=1, median=1, fast_error=[np.nan] * 3 + [4, 8], halo=1, seconds=2)
    losses = {flows.DIS: [1, 2, 3, 4, 5]}
    rows = pd.concat(
        clips.assign(method=method, error=errors + losses.get(method, 0))
        for method in pd.read_csv(tap_vid.BASELINES).method.unique()
    )
    table = tap_vid.tabulate_flow(rows)
    assert "| the guided method | 6.00 | 1.00 | 1.00 | 7.00 | 1.00 | 2.00 |" in table
    assert "| DIS | +3.00 [+1.04, +4.96] | +0.00 [+0.00, +0.00] |" in table


def test_the_documents_show_the_stored_baselines():
    rows = pd.read_csv(tap_vid.BASELINES)
    assert tap_vid.tabulate_flow(rows) in (ROOT / "docs/explanations/benchmarks.md").read_text()
    with np.load(tap_vid.BACKGROUNDS) as backgrounds:
        assert set(backgrounds) == {f"{clip}.{t}" for clip in TAP_VID for t in PAIRS}


CONSTANT_NETWORK = """
import torch

class Constant(torch.nn.Module):
    def forward(self, images, next_images):
        return torch.ones_like(images[:, :2]) * torch.tensor([5.0, 4.0])[:, None, None]

def build():
    return Constant()
"""


@pytest.mark.slow
def test_an_own_network_is_paired_with_the_stored_errors_of_each_clip(tmp_path, monkeypatch):
    """The points move by (2, 0) px, so the network errs by 5 px. RAFT errs by 4 to 0 px."""
    monkeypatch.chdir(tmp_path)
    Path("my.py").write_text(CONSTANT_NETWORK)
    mask, points = np.indices((8, 40))[1] < 5, np.arange(32.0)[:, None, None] * [2, 0]
    clips = [
        Mock(
            folder=Path(name),
            read_frames=lambda: np.zeros((32, 8, 40, 3), np.uint8),
            read_points=lambda: points,
            read_masks=lambda: [mask] * 32,
        )
        for name in "abcde"
    ]
    true, stored = np.full((len(PAIRS), 8, 40, 2), [2.0, 0]), []
    for error, clip in enumerate(clips):
        result = flows.TimedFlows(true + [0, error], 1)
        results = dict.fromkeys(pd.read_csv(tap_vid.BASELINES).method, result)
        monkeypatch.setattr(flows, "estimate_all_flows", Mock(return_value=results))
        stored.insert(0, tap_vid.score_baselines(clip))
    monkeypatch.setattr(tap_vid, "BASELINES", tmp_path / "errors.csv")
    monkeypatch.setattr(tap_vid, "BACKGROUNDS", tmp_path / "backgrounds.npz")
    tap_vid.store_baselines(stored)
    monkeypatch.setattr(own_network, "list_tap_vid", lambda: clips)
    monkeypatch.setattr(prepare, "DATA", tmp_path)
    Path("TAP-Vid").mkdir()
    table = own_network.score_network("my.py:build", None, tmp_path)
    halo = np.hypot(3, 4 - np.arange(5)).mean()
    assert f"| my.py:build | 5.00 | 5.00 | 5.00 | nan | {halo:.2f} |" in table
    assert "| RAFT | +3.00 [+1.04, +4.96] |" in table


def test_tap_vid_asks_only_for_its_own_two_repositories(tmp_path, monkeypatch):
    monkeypatch.setattr(prepare, "DATA", tmp_path / "wild")
    with pytest.raises(SystemExit) as error:
        prepare.lay_out(tmp_path, ["TAP-Vid"])
    commands = str(error.value).splitlines()[1:]
    assert [Path(line).name for line in commands] == ["KNN-project", "dif-fused-dino-tracker"]


def test_raft_runs_12_iterations(tmp_path, monkeypatch):
    def raft(first, second, num_flow_updates):
        """Each iteration adds the change from black to white, which is 2."""
        assert torch.all(first == -1)
        return [(n + 1) * (second - first)[:, :2] for n in range(num_flow_updates)]

    monkeypatch.setattr(flows, "RESULTS", tmp_path)
    monkeypatch.setattr(flows, "locate_file", str)
    monkeypatch.setattr("flowpose.steps.load_raft", lambda _: raft)
    video = np.array([np.full((20, 30, 3), grey, np.uint8) for grey in (0, 255)])
    result = flows.run_raft(video, range(1))
    np.testing.assert_array_equal(result.flows, np.full((1, 20, 30, 2), 24))


def test_a_clip_without_a_person_is_scored_with_the_flow_of_dis():
    dis = flows.TimedFlows(np.ones((1, 4, 4, 2)), 0.5)
    paper = flows.estimate_paper_flows(None, range(1), dis, tracking_s=1.0)[flows.PAPER]
    np.testing.assert_array_equal(paper.flows, dis.flows)
    assert paper.seconds == 1.5


def test_a_cached_flow_is_reused_only_for_the_same_inputs(tmp_path, monkeypatch):
    monkeypatch.setattr(flows, "RESULTS", tmp_path)
    count = iter(np.arange(9)[:, None]).__next__
    inputs = [PIXELS, "a"], [PIXELS, "a"], [PIXELS + 1, "a"], [PIXELS, "b"]
    assert [flows._time_or_load(count, item).flows[0] for item in inputs] == [0, 0, 1, 2]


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


@pytest.mark.release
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
    monkeypatch.setattr(flows, "estimate_pose", lambda *_: clip)
    monkeypatch.setattr(run, "estimate_joints", lambda _: {flows.GUIDED: keypoints})
    labelled, rows = Mock(source="film", read_joints=lambda: labels[:, :12]), []
    for name, joints in {"partly false": keypoints, "false": labels + 500}.items():
        poses = make_poses((range(20), joints))
        is_on = people.is_on_joints(poses, labels[:, :12])
        rows += [row | {"clip": name} for row in run._score_joints(labelled, poses, is_on)]
    assert rows[0]["position"] == rows[0]["motion"] == 0
    assert re.search(r"\b1\b.*\b2 clips.*\b70 %", tabulate_joints(pd.DataFrame(rows)))


def test_clips_without_people_are_counted_if_they_have_a_track():
    counts = {"tracks": [0, 2, 3], "sure_tracks": [0, 0, 2], "unmatched_tracks": [0, 2, 3]}
    rows = pd.DataFrame(counts).assign(dataset=NOBODY, doubled_tracks=0, seconds=1)
    assert "(3 clips) | 2 / 1 |" in tabulate_people(rows)


def test_the_sentence_on_people_counts_the_missed_ones():
    rows = [
        {"dataset": "DAVIS", "anybody": 99, "tracks": 1},
        {"dataset": "JHMDB", "anybody": 90},
        {"dataset": "MOT15", "recall": 70},
    ]
    words = tables.summarise_people(pd.DataFrame(rows)).split()
    assert [int(word) for word in words if word.isdecimal()] == [1, 10, 30]


def test_the_interval_is_over_source_videos_and_not_over_their_clips():
    """The videos differ by 1 to 5. Student's t gives 3 +- 1.96."""
    rows = []
    for n, (video, loss) in enumerate(zip("aaabcde", [0, 1, 2, 2, 3, 4, 5], strict=True)):
        source = LabelledClip("JHMDB", Path(f"golf/{video}_golf_f_{n}"), 30).source
        for method, error in (("other", 10 * n + loss), (flows.GUIDED, 10 * n)):
            rows.append([n, source, method, error, error])
    table = pd.DataFrame(rows, columns=["clip", "source", "method", "position", "motion"])
    assert "+3.00 [+1.04, +4.96]" in tabulate_joints(table.assign(frames=T, scored_frames=T))


def test_a_cut_counts_only_at_its_frame_and_a_dissolve_only_once():
    scores = cuts.score_cuts([10, 21, 31, 33], [10, 20], [range(30, 35), range(50, 55)])
    assert scores == {"hits": 1, "cuts": 2, "gradual": 1, "dissolves": 2, "false": 2}


@pytest.mark.slow
def test_parkours_camera_and_delay_are_found_from_the_keypoints():
    """Only then does an exact pose have no error."""
    joints, time = squats(2, fps=25)
    person = filmed(joints[2:], time[:-2])
    camera = np.array([0.3, -2, 2, 0.8, 1.3, 6, 950, 950])
    truth = (joints[:, :12] + [0, 0, 4] - camera[3:6]) @ Rotation.from_rotvec(
        camera[:3]
    ).as_matrix()
    keypoints = np.dstack([parkour.project(truth[2:], camera), np.ones((len(time) - 2, 12))])
    clip = parkour.Result("a_PKLP", truth, keypoints, {flows.GUIDED: person})
    assert parkour.calibrate([clip])[1] == [2]
    rows = parkour.score_clips([clip])
    assert len(rows) == 2 * len(keypoints) and rows[["pa_mpjpe", "knee"]].max(axis=None) < 0.01


def test_the_marks_table_separates_unmarked_angles_from_uncertain_and_blank_ones():
    rows = pd.DataFrame({"knee": [2, 4, 30, 40, np.nan], "uncertain": np.arange(5) == 3})
    table = tables.tabulate_marks(rows.assign(method=flows.GUIDED, half="test"))
    assert table.splitlines()[-1] == "| all | 80 | 60 | 12.0 / 33.3 | 40.0 / 100.0 |"
