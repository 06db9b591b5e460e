"""The model of the feet: its weights, its training, and its counts in motion capture."""

import subprocess
import sys
from dataclasses import replace
from pathlib import Path

import numpy as np
import pytest
from check_counts import GAITS, count, summarise
from stepper import stepping
from true_steps import find_true_bouts, read_recordings
from walks import to_legs

from flowpose.motion import phases
from flowpose.motion.phases import Phase, Phases, compute_features, estimate_phases, run_network

ROOT = Path(__file__).parents[2]
MOCAP = ROOT / "resources" / "mocap" / "feet"


def test_numpy_runs_the_network_of_the_training_also_in_blocks(monkeypatch):
    import torch
    from train_phases import Network

    features = compute_features(to_legs(*stepping(n=24)))
    network = Network(features.shape[1])
    with np.load(phases.WEIGHTS_FILE) as file:
        network.load_state_dict({name: torch.tensor(file[name]) for name in network.state_dict()})
    expected = network(torch.tensor(features)[None])[0].detach().numpy()
    monkeypatch.setattr(phases, "_BLOCK_FRAMES", 150)
    np.testing.assert_allclose(run_network(features), expected, atol=1e-3)


def test_the_phases_depend_neither_on_the_side_nor_on_the_size_of_a_person():
    legs = to_legs(*stepping((0.5, 0.3), (0.75, 0.5)))
    small = replace(legs, joints=legs.joints / 2, camera=legs.camera / 2)
    first, second = estimate_phases(legs), estimate_phases(small.mirror())
    np.testing.assert_allclose(first.probability, second.probability, atol=1e-4)
    np.testing.assert_allclose(first.is_left, 1 - second.is_left, atol=1e-4)


def test_the_flow_tells_small_steps_from_feet_that_rest():
    """The pose shows the same small steps. If the pixels of the feet rest, they are its errors."""
    joints, time = stepping((0.03, 0.03), lift=0.01)
    legs = to_legs(joints, time)
    speed = np.linalg.norm(np.gradient(legs.ankles, time, axis=0), axis=-1)
    moving, resting = (
        1 - estimate_phases(replace(legs, flow_speed=flow + 0.01)).probability[20:-20, 0].mean()
        for flow in (speed, 0 * speed)
    )
    assert moving > 0.8 and resting < moving - 0.2


def test_events_lie_between_frames_and_a_flicker_is_no_step():
    early, late, double = Phase.EARLY_SWING, Phase.LATE_SWING, Phase.DOUBLE_SUPPORT
    step = [early] * 6 + [late] * 6
    path = [0] * 9 + step + [double] * 3 + step + [Phase.FLIGHT] * 2 + step + [0] * 9
    probability = 0.999 * np.eye(5)[path] + 0.0002
    # The first foot lands a quarter into this frame. Later, one frame says that nobody walks.
    probability[21, [late, double]] = 0.25, 0.75
    probability[29, [0, early]] = 0.9, 0.1
    time = np.arange(len(path)) / 30
    (swings,) = Phases(time, probability, is_left=1.0 * (np.abs(time - 1) < 0.25)).find_bouts()
    events = [(30 * swing.toe_off + 0.5, 30 * swing.strike + 0.5) for swing in swings]
    np.testing.assert_allclose(events, [(9, 21.25), (24, 38), (36, 50)], atol=0.02)
    assert [swing.leg for swing in swings] == [0, 1, 0]


def test_the_labels_are_the_footprints_of_a_doll():
    joints, _ = stepping()
    (swings,) = find_true_bouts(joints)
    assert [swing.leg for swing in swings] == [0, 1] * 4
    # A foot gets slower than the hips a little before it has stopped.
    np.testing.assert_allclose([s.strike for s in swings], 0.85 + 0.6 * np.arange(8), atol=0.03)


@pytest.mark.slow
def test_counts_of_people_who_were_not_learned_are_right_or_marked():
    """This is benchmarks/check_counts.py, on the sample of the motion capture."""
    gaits = (r for r in read_recordings(MOCAP, "test") if set(r.activity.split(", ")) <= GAITS)
    counts = [view for recording in gaits for view in count(recording, n_views=2)]
    views, _, silent, false_alarms = summarise(counts).loc["all steps"]
    assert views > 30 and sum(view.true for view in counts) > 4 * views
    assert silent <= 2 and false_alarms <= 15


@pytest.mark.slow
def test_a_short_training_writes_a_model_that_finds_steps(tmp_path, monkeypatch):
    options = ["--batches=120", "--steps=500", "--dolls=100", f"--output={tmp_path / 'a.npz'}"]
    subprocess.run([sys.executable, ROOT / "training/train_phases.py", MOCAP, *options], check=True)
    weights = {
        name: array.astype(np.float32) for name, array in np.load(tmp_path / "a.npz").items()
    }
    monkeypatch.setattr(phases, "_load_weights", lambda: weights)
    (swings,) = estimate_phases(to_legs(*stepping())).find_bouts()
    assert len(swings) == pytest.approx(8, abs=1)
