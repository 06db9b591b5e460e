"""How many faults the repair finds in 400 sequences, and that it does nothing without any."""

from collections import Counter
from pathlib import Path

import numpy as np
import pytest
from estimate_noise import FPS, MEDIAPIPE_LIKE, METRO_LIKE, NoisySequence, Rates, noisy_sequence
from refining import detect_repairs

from benchmarks.check_repair import check_repair
from benchmarks.mocap import read_recordings
from flowpose.guided.refinement.flow_weights import sample_joint_flow
from flowpose.types.pose import Repairs

pytestmark = pytest.mark.release

SEEDS = range(200)
FAULTS = Rates(swap_all=0.03, swap_legs=0.03, swap_arms=0.03, outlier=0.02, missing=0.03)
NOISES = {"mediapipe": MEDIAPIPE_LIKE, "metro": METRO_LIKE}


def detect(sequence: NoisySequence) -> Repairs:
    keypoints = sequence.keypoints.detected_joints()
    tracks = sample_joint_flow(sequence.flow, keypoints).tracks
    time = np.arange(len(keypoints)) / FPS
    return detect_repairs(sequence.pose.joints_3d, keypoints, tracks, sequence.camera, time)


def count(seeds: range) -> tuple[Counter, list[int]]:
    """Count the true, the reported and the correctly reported faults, by noise and kind.

    Frames in which nobody was found have nothing to swap: they do not count.
    Also return the seeds whose sequences without faults are repaired.
    """
    counts: Counter = Counter()
    false_alarms = []
    for seed in seeds:
        for name, noise in NOISES.items():
            sequence = noisy_sequence(seed, noise, FAULTS)
            faults, repairs = sequence.faults, detect(sequence)
            for kind, true, reported in (
                ("keypoints", faults.detections_swapped, repairs.keypoints_swapped),
                ("pose", faults.pose_swapped, repairs.pose_swapped),
            ):
                true, reported = (mask[~faults.missed] for mask in (true, reported))
                counts[name, kind, "true"] += true.sum()
                counts[name, kind, "reported"] += reported.sum()
                counts[name, kind, "correct"] += (true & reported).sum()
            clean = detect(noisy_sequence(seed, noise, Rates()))
            if clean.repaired.any():
                false_alarms.append(seed)
    return counts, false_alarms


@pytest.fixture(scope="module")
def counted() -> tuple[Counter, list[int]]:
    return count(SEEDS)


def test_sequences_without_faults_are_never_repaired(counted):
    assert counted[1] == []


@pytest.mark.parametrize("name", NOISES)
@pytest.mark.parametrize("kind", ["keypoints", "pose"])
def test_the_repair_is_as_good_as_the_documents_say(counted, name, kind):
    """A wrong repair harms a good estimate, so the precision matters most
    (docs/explanations/method.md)."""
    true, reported, correct = (
        counted[0][name, kind, key] for key in ("true", "reported", "correct")
    )
    assert true > 400
    assert correct >= 0.98 * true
    assert correct >= 0.98 * reported


def test_few_right_frames_of_motion_capture_are_spoilt():
    recordings = read_recordings(Path(__file__).parents[4] / "resources/mocap/feet", "training")
    table = check_repair(list(recordings), 100)
    flips, others = table.filter(like="flip", axis=0).sum(), table.iloc[:4].sum()
    assert others["spoilt"] < 0.001 * others["right"]
    assert flips["spoilt"] < 0.02 * flips["right"]
    assert others["found"] > 0.97 * others["swapped"] > 1000
