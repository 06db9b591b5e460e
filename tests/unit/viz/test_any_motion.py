"""No motion can fail a run: each one gives its results or an InputError, and no warning."""

import re
import tempfile
from pathlib import Path

import av
import numpy as np
import pandas as pd
import pytest
from hypothesis import HealthCheck, given, settings
from hypothesis import strategies as st
from puppet import SIZE, black_video, puppet
from stepper import on_treadmill, stepping

from flowpose.errors import InputError
from flowpose.frames.video.source import VideoSource
from flowpose.geometry.camera import PinholeCamera
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.geometry.interpolation import resample_linear
from flowpose.geometry.skeletons import ANKLE_OF, ANKLES, HIPS, METRO_14
from flowpose.people.person import Person
from flowpose.people.writers import POSE_WRITERS
from flowpose.types.initial_estimate import InitialEstimate
from flowpose.types.pose import Keypoints, Pose
from flowpose.viz import page
from flowpose.viz.summary import list_caveats, summarise_people

pytestmark = pytest.mark.filterwarnings("error")

FPS = 30
FRACTIONS = st.integers(0, 20).map(lambda n: n / 20)
JOINTS = st.sampled_from([[0], ANKLES, [0, 1, 4, 5], [6, 7, 10, 11], HIPS, [12, 13], range(18)])


def walk(steps, treadmill=False):
    """Joints with y up for steps that each have a length in m, a time in s and a lift in m."""
    lengths, times, lifts = np.transpose(steps + steps[-1:] * (len(steps) % 2))
    joints, time = stepping(lengths, times, n=len(times), lift=lifts)
    return on_treadmill(joints, time) if treadmill else joints


def exercise(postures):
    """Joints with y up for postures that each have two flexions in degrees, and a time in s."""
    *knees, durations = np.transpose(postures)
    time = np.arange(0, durations.sum(), 1 / FPS)
    knee = np.column_stack([np.interp(time, durations.cumsum(), side) for side in knees])
    joints = puppet(0.7 * knee, knee) * [1, -1, -1]
    return joints - joints[:, ANKLES, 1].min(1)[:, None, None] * [0, 1, 0]


STEPS = st.tuples(
    st.sampled_from([0.4, 0.25, 0.0, -0.25, 0.6]),
    st.sampled_from([0.6, 0.6, 0.3, 1.2]),
    st.sampled_from([0.08, 0.0, 0.3]),
)
KNEES = st.sampled_from([90, 0, 40])
POSTURES = st.tuples(KNEES, KNEES, st.sampled_from([1.0, 0.2, 0.5]))
MOTIONS = st.one_of(
    st.builds(walk, st.lists(STEPS, min_size=3, max_size=10), st.booleans()),
    st.builds(
        lambda postures, n: exercise([(0, 0, 0.8), *postures] * n),
        st.lists(POSTURES, max_size=3),
        st.sampled_from([3, 2, 4, 1]),
    ),
)


def film(
    joints,
    fps=30,
    step=1,
    part=(0, 1),
    gaps=(),
    unknown=(),
    unsure=(),
    has_feet=True,
    lower=0.0,
    noise=0.0,
):
    """The pose of somebody 6 m from a camera.

    Args:
        fps, step: the rate of the video, of which every `step`-th frame is used.
        part: where the track starts and how long it is, in fractions of the video.
        gaps: the same for the stretches without an estimate, in fractions of the track.
        unknown, unsure: the joints that are never estimated, and those of a low confidence.
        lower: by how much the person is below the middle of the image, m.
        noise: the standard deviation of the joints in m, and of the times in frames.
    """
    rng = np.random.default_rng(0)
    n = max(len(joints) * fps // FPS // step, 3)
    first = min(round(part[0] * n), n - 3)
    rows = np.arange(first, min(first + max(round(part[1] * n), 3), n))
    time = (step * rows + np.abs(rng.normal(0, noise, len(rows)))) / fps
    video = VideoInfo(SIZE, float(fps), step * n, focal_length="400 px")
    header = FramesHeader(step * rows, time, video, CropTransform.from_video_size(SIZE, None, None))
    joints = resample_linear(joints, np.arange(len(joints)) / FPS, time)
    joints = (joints - [joints[..., 0].mean(), 0.9 + lower, 6]) * [1, -1, -1]
    joints += rng.normal(0, noise, joints.shape)
    root = joints[:, HIPS].mean(1)
    joints[:, list(unknown)] = np.nan
    confidence = np.ones(joints.shape[:2])
    confidence[:, list(unsure)] = 0.1
    missing = np.zeros(len(rows), bool)
    for start, length in gaps:
        missing[round(start * len(rows)) :][: round(length**2 * len(rows))] = True
    main = joints[:, : len(METRO_14)]
    pose = Pose(
        main - root[:, None],
        root,
        PinholeCamera.from_header(header).project(main),
        missing=tuple(np.flatnonzero(missing).tolist()),
        feet=joints[:, len(METRO_14) :] - joints[:, ANKLE_OF] if has_feet else None,
        confidence=confidence if has_feet else confidence[:, : len(METRO_14)],
    )
    keypoints = Keypoints(pose.joints_2d, confidence[:, : len(METRO_14)])
    return Person(InitialEstimate(header, pose, keypoints), pose)


FLAWS = {
    "fps": st.sampled_from([15, 60, 5, 1]),
    "step": st.integers(2, 6),
    "part": st.tuples(FRACTIONS, FRACTIONS),
    "gaps": st.lists(st.tuples(FRACTIONS, FRACTIONS), min_size=1, max_size=3),
    "unknown": JOINTS,
    "unsure": JOINTS,
    "has_feet": st.just(False),
    "lower": st.sampled_from([0.9, 1.5, -1.5, 5]),
    "noise": st.sampled_from([0.005, 0.02, 0.1]),
}
# With more flaws at once, hardly anything would be visible.
SOME_FLAWS = st.lists(
    st.one_of(st.tuples(st.just(name), FLAWS[name]) for name in FLAWS), max_size=3
).map(dict)


def skip_overlay(path, *_, **__):
    path.write_bytes(b"")
    return [(0, 0, 320, 240)]


def write_results(folder, pose, video):
    """Write the page, check its summary, and return the path of its video."""
    paths = folder / "page.html", folder / "overlay.mp4"
    page.draw_page(*paths, {1: pose}, pose.header, VideoSource(video), title="a")
    sentences = [summarise_people({1: pose}, pose.header), *list_caveats(pose)]
    assert len(sentences) <= 2 and not re.search(
        r"\b(nan|inf)\b", " ".join([*sentences, repr(pose)])
    )
    return paths[1]


@pytest.mark.slow
@settings(max_examples=10, suppress_health_check=list(HealthCheck))
@given(joints=MOTIONS, flaws=SOME_FLAWS)
def test_any_motion_has_a_summary_a_page_and_exports(tmp_path, monkeypatch, joints, flaws):
    pose = film(joints, **flaws)
    monkeypatch.setattr(page, "write_overlay", skip_overlay)
    monkeypatch.setattr(page, "read_as_jpeg", lambda *_: b"")
    write_results(tmp_path, pose, tmp_path / "unused.mp4")
    # All examples share `tmp_path`.
    folder = Path(tempfile.mkdtemp(dir=tmp_path))
    refused = set()
    for name in POSE_WRITERS:
        try:
            pose.save(folder / name)
        except InputError:
            refused.add(name)
    assert {path.name for path in folder.iterdir()} >= POSE_WRITERS.keys() - refused
    # Only the formats with a skeleton or with markers need all joints.
    assert refused <= (
        {"pose.trc", "pose.c3d", "pose.bvh", "pose.glb"} if "unknown" in flaws else set()
    )
    with np.load(folder / "pose.npz") as arrays:
        np.testing.assert_array_equal(arrays["estimated"], pose.estimated)
    assert len(pd.read_csv(folder / "angles.csv")) == len(pose.time)


@pytest.mark.slow
@settings(max_examples=5, suppress_health_check=list(HealthCheck))
@given(joints=MOTIONS, flaws=SOME_FLAWS)
def test_any_motion_has_an_overlay(tmp_path, joints, flaws):
    pose = film(joints[:20], **flaws)
    with av.open(write_results(tmp_path, pose, black_video(tmp_path, pose))) as overlay:
        images = [frame.to_ndarray(format="gray") for frame in overlay.decode(video=0)]
    assert len(images) == len(pose.time)
    # The page draws the skeletons itself, so its video stays black.
    assert not np.any(images)
