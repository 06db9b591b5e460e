"""How the tables name the presets that a config has changed."""

import pytest
from plans import read_dataset

NPZ = {"format": "npz", "file": "{sequence}.npz"}


@pytest.mark.parametrize(
    ("keys", "method", "changes"),
    [
        ({}, {}, []),
        (
            {"finetunings": {"fast": {"max_steps": 120}}, "flows": {"dis": {"fusion": "preview"}}},
            {},
            [],
        ),
        ({}, {"finetuning": "exact", "flow": "raft-exact", "refinement": "paper-without-flow"}, []),
        (
            {"refinements": {"paper": {"weights": {"flow": 0.1}}}},
            {},
            ["refinement paper (weights.flow: 0.1)"],
        ),
        (
            {"finetunings": {"exact": {"epochs": 3, "max_steps": 120}}},
            {"finetuning": "exact"},
            ["finetuning exact (epochs: 3, max_steps: 120)"],
        ),
        (
            {
                "flows": {"raft-int8": {"iterations": 20}},
                "finetunings": {"long": {"max_steps": None}},
            },
            {"flow": "raft-int8", "finetuning": "long"},
            ["flow raft-int8 (iterations: 20)", "finetuning long (max_steps: null)"],
        ),
        (
            {"flows": {"raft-int8": {"use_pose_motion": False}}},
            {"algorithm": "guided", "flow": "dis", "crop_flow": "raft-int8"},
            ["flow raft-int8 (use_pose_motion: false)"],
        ),
        (
            {"estimators": {"mediapipe": {"pose": NPZ, "error_mm": 30}}},
            {"algorithm": "filter"},
            ["estimator mediapipe (pose: npz file, error_mm: 30)"],
        ),
        (
            {"estimators": {"mediapipe": {"pose": NPZ | {"axes": "crop"}}}},
            {"algorithm": "filter"},
            ["estimator mediapipe (pose: npz file, pose.axes: crop)"],
        ),
    ],
)
def test_a_row_lists_the_keys_that_differ_from_the_built_in_presets(keys, method, changes):
    config = {"videos": "a.mp4", "methods": [{"algorithm": "paper"} | method]} | keys
    assert read_dataset(config).describe_tables()["methods"][-1]["changes"] == changes


@pytest.mark.parametrize("repairs", [True, False])
def test_the_note_says_if_impossible_poses_are_kept(repairs):
    dataset = read_dataset({"videos": "a.mp4", "interpolate_bad_poses": repairs})
    assert ("interpolate_bad_poses" in dataset.describe_tables()["note"]) != repairs
