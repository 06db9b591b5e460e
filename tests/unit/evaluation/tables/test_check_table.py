"""The initial estimates beside METRO's published result, and tables that lack sequences."""

import re
from dataclasses import replace

import numpy as np
import pandas as pd
import pytest
from video_files import all_frames

from flowpose.errors import InputError
from flowpose.estimates.shift import describe_shift
from flowpose.evaluation.metrics.metric import MetricValues, Scores
from flowpose.evaluation.tables.check_table import show_check, write_check
from flowpose.settings import FrameSettings
from planning.configuration import Human36m
from planning.human36m import compare_with_test_set


def make_scores(n_frames, mpjpe_mm, pa_mpjpe_mm):
    errors = {"mpjpe_reference": mpjpe_mm, "pa_mpjpe_mm": pa_mpjpe_mm, "error_2d_px": 5.0}
    metrics = {name: MetricValues(np.full((n_frames, 14), value)) for name, value in errors.items()}
    return Scores(metrics, {"scored": np.ones(n_frames, bool)}, 10.0)


@pytest.fixture
def paths(tmp_path):
    return [tmp_path / "check.csv", tmp_path / "check.md"]


@pytest.mark.parametrize(
    ("off_mm", "difference", "warns"),
    [
        ((0.4, -0.4), "", False),
        ((0.6, 0), "", True),
        ((0, -0.6), "", True),
        ((9, 9), "it is a part", False),
    ],
)
def test_only_the_complete_test_set_is_warned_of(paths, caplog, off_mm, difference, warns):
    """The mean is over frames, in which the short sequence counts a third as much."""
    errors = np.add([54.04, 36.75], off_mm)
    scores = {"long": make_scores(30, *errors - 2), "short": make_scores(10, *errors + 6)}
    write_check(paths, scores, {}, difference)
    assert ("54.04 / 36.75" in caplog.text) == warns
    assert ("**" in paths[1].read_text()) == warns
    assert pd.read_csv(paths[0]).iloc[0, 1:4].tolist() == pytest.approx([40, *errors])
    assert ("0.5 mm" in paths[1].read_text()) == (not warns and not difference)


def test_other_poses_are_not_shown_beside_metros_result(paths, caplog):
    write_check(paths, {"walk": make_scores(5, 99.0, 88.0)}, {}, None)
    assert not caplog.text and pd.read_csv(paths[0])["mpjpe_reference"].tolist() == [99, 99]
    text = paths[1].read_text()
    assert "your files" in text and "| walk" in text and "METRO" not in text
    show_check(*paths)


@pytest.mark.parametrize(
    ("shift", "speed", "expected"),
    [(0, 1, ""), (1, 1, "5 frames later"), (-1, 1, "5 frames earlier"), (1, 0, "")],
)
def test_a_better_shift_of_the_keypoints_is_named(rng, paths, capsys, shift, speed, expected):
    """A detector's offsets and noise are as large as the motion. Without motion, nothing shows."""
    labels = 20 * np.sin(speed * np.arange(62)[:, None, None] / 4 + rng.uniform(0, 6, (14, 2)))
    keypoints = np.roll(labels, -shift, 0) + rng.normal(0, 5, (14, 2))
    keypoints += rng.normal(0, 3, labels.shape)
    keypoints[:, 2], keypoints[7] = np.nan, np.nan
    header = replace(all_frames(np.arange(60) / 10, (99, 99)), index=np.arange(1, 300, 5))
    text = describe_shift(keypoints[1:-1], labels[1:-1], header, "the labels")
    assert expected in text and bool(text) == bool(expected)
    write_check(paths, {"walk": make_scores(5, 9.0, 8.0)}, {}, None, {"walk": text} if text else {})
    show_check(*paths)
    assert (f"walk: {text}" in capsys.readouterr().out) == bool(expected)


def test_a_bad_sequence_is_named_and_fails_the_target(paths, caplog, capsys):
    write_check(paths, {"good": make_scores(5, 99.0, 99.0)}, {"S9 Walking 1": "a.npz: cut off"}, "")
    assert caplog.messages == ["S9 Walking 1: a.npz: cut off"]
    with pytest.raises(InputError, match=r"S9 Walking 1: .*check\.md"):
        show_check(*paths)
    assert "54.04" in capsys.readouterr().out
    assert pd.read_csv(paths[0]).iloc[-1, -1] == "a.npz: cut off"
    assert re.match(r"\*\*INCOMPLETE.* S9 Walking 1\*\*", paths[1].read_text())


@pytest.mark.parametrize(
    ("human36m", "frames", "n_sequences", "reason"),
    [
        ({"subjects": ["S11", "S9"]}, {"width": 200}, 59, "^$"),
        ({"raw": {"S9": "a", "S11": "b"}}, {}, 60, "^$"),
        ({"raw": {"S9": "a", "S11": "b"}}, {}, 59, r"\b60\b.*\b59\b"),
        ({}, {}, 56, r"\b60\b.*\b56\b"),
        ({}, {"count": 9}, 59, "frame"),
        ({"cameras": ["54138969"]}, {}, 59, "S9.*S11.*60457274"),
    ],
)
def test_what_the_complete_test_set_is(human36m, frames, n_sequences, reason):
    section, settings = Human36m(**human36m).model_dump(), FrameSettings(step=5, **frames)
    assert re.search(reason, compare_with_test_set(section, settings, n_sequences))
