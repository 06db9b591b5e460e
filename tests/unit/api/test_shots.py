"""Edited and long videos, with bright spots that stand in for people."""

import logging
import re
from pathlib import Path
from unittest.mock import Mock

import cv2
import numpy as np
import pandas as pd
import pytest
from fake_mediapipe import BODY, FakeMediaPipe
from page_content import read_data
from video_files import write_raw_video

import flowpose
from flowpose.__main__ import command
from flowpose._utils import resources
from flowpose._utils.messages import sum_up_warnings
from flowpose.api.video_flow import _count_jobs
from flowpose.estimates.tracking import find_people as tracker
from flowpose.geometry.frames import FramesHeader, VideoInfo
from flowpose.guided import adapt_flow
from flowpose.steps import extract_video


def film(seed, n_frames, *spots, speed=0):
    """Make a shot with a dim background. A spot has its x, its y, and a slice of the frames."""
    picture = np.random.default_rng(seed).integers(0, 100, (24, 32, 3), np.uint8)
    picture = cv2.resize(picture, (320, 240))
    images = np.array([np.roll(picture, speed * t, 1) for t in range(n_frames)])
    for x, y, frames in spots:
        for t in range(n_frames)[frames]:
            images[t, y : y + 12, x + t : x + t + 12] = 255
    return images


ALWAYS = slice(None)
# The second person begins where the first one ends. The last shot has black bars.
SHOTS = [film(0, 13, (100, 100, ALWAYS)), film(1, 16, (113, 104, ALWAYS), speed=2), film(2, 2)]
SHOTS.append(film(3, 14, (150, 130, ALWAYS)))
SHOTS[-1][:, :, :60] = SHOTS[-1][:, :, -60:] = 0
FILM, STARTS = np.concatenate(SHOTS), [0, 13, 29, 31]


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.setattr("flowpose.api.clip.MediaPipe", lambda *_: FakeMediaPipe())
    monkeypatch.setattr("flowpose.api.clip.locate_file", lambda _: __file__)


@pytest.fixture
def video():
    return write_raw_video(Path("film.mkv"), FILM, fps=25)


def run(*options):
    assert command.main(["film.mkv", "-o", ".", *options], standalone_mode=False) == 0
    return pd.read_csv("film/shots.csv").first_frame.tolist()


def list_spans(people):
    return sorted(person.frames[[0, -1]].tolist() for person in people.values())


@pytest.mark.slow
@pytest.mark.parametrize(("fps", "step"), [(25, 1), (60, 2)])
def test_a_shot_has_the_same_poses_in_a_film_as_the_same_frames_alone(fps, step):
    people = flowpose.video_poses(FILM, fps=fps, people=1)
    assert re.search(r"\b1\b.*\b4 shots", people.warnings[0])
    assert people.shots.first_frame.tolist() == STARTS
    assert sorted(person.shot for person in people.values()) == [1, 2, 4]
    for person in people.values():
        shot, start = SHOTS[person.shot - 1], STARTS[person.shot - 1]
        (alone,) = flowpose.video_poses(shot, fps=fps, frames={"first": -start % step}).values()
        np.testing.assert_array_equal(person.frames, alone.frames + start)
        np.testing.assert_allclose(person.joints_world, alone.joints_world, atol=1e-4)


def find_spots(frames):
    """Another tool's model, which gives the pose and the keypoints."""
    for frame in frames:
        spot = np.argwhere(frame[..., 0] == 255)[:, ::-1]
        yield (BODY, 60 * BODY[:, :2] + spot.mean(0)) if len(spot) else None


@pytest.mark.slow
@pytest.mark.parametrize(
    "estimator", ["mediapipe", {"model": find_spots, "skeleton": "mediapipe33"}]
)
def test_black_bars_shorten_only_the_focal_length_of_their_own_shot(estimator):
    for person in flowpose.video_poses(FILM, fps=25, estimator=estimator).values():
        person.save(f"{person.shot}.npz")
    plain, with_bars = (np.load(f"{shot}.npz")["focal_length_px"] for shot in (1, 4))
    assert with_bars / plain == pytest.approx(240 / 320)


@pytest.mark.slow
def test_the_command_marks_the_cuts_in_all_its_results(video, caplog):
    caplog.set_level(logging.INFO, "flowpose.status")
    assert run("--export=flo", "--max-side=64", "--export=openpose") == STARTS
    assert any(
        "4 shots" in text for _, level, text in caplog.record_tuples if level == logging.INFO
    )
    pairs = pd.read_csv("film/flo/pixels.csv")
    assert pairs.index[pairs.is_cut == 1].tolist() == [12, 28, 30]
    moves = [cv2.readOpticalFlow(f"film/flo/{name}").any() for name in pairs.file[11:14]]
    assert moves == [True, False, True]
    page = read_data(Path("film/page.html"))
    assert [shot["first"] for shot in page["shots"]] == STARTS
    assert {"flo/", "shots.csv", "people/3/openpose/"} < set(page["links"])
    assert all(Path("film", link).exists() for link in page["links"])
    assert len(list(Path("film/people").glob("*/openpose/*"))) == len(FILM) - 2


@pytest.mark.slow
def test_the_user_can_give_the_cuts_or_switch_them_off(video):
    Path("my.csv").write_text("first_frame\n0\n20\n")
    for cuts, starts in {"none": [0], "15,7,40": [0, 7, 15], "my.csv": [0, 20]}.items():
        assert run("--no-page", "--end=1.1", "--cuts", cuts) == starts
        assert len(list(Path("film/people").iterdir())) == len(starts)
    with pytest.raises(flowpose.InputError, match=r"cuts: .*\b45\b"):
        flowpose.video_poses(video, cuts=[45])


def test_the_flow_has_the_cuts_of_its_people_also_beyond_their_frames():
    people = flowpose.video_poses(FILM, fps=25, cuts=(5, 20), frames={"end": 0.4})
    flows = flowpose.video_flow(FILM, people=people, frames={"step": 2})
    assert np.flatnonzero(flows.is_cut).tolist() == [2, 9]
    assert not np.any(next(flows[2:].with_backward()))


@pytest.mark.slow
def test_each_shot_has_its_own_scale_of_colours():
    frames = [*film(0, 4, speed=1), *film(1, 4, speed=9)]
    flowpose.video_flow(frames, fps=25, people=0).save("flow.mp4")
    capture = cv2.VideoCapture("flow.mp4")
    saturation = [np.median(np.ptp(capture.read()[1], axis=-1)) for _ in range(7)]
    assert saturation.pop(3) < 5 and min(saturation) > 150


def test_a_study_warns_of_a_cut(caplog):
    clip = flowpose.Clip.from_video(FILM, fps=25)
    assert not clip.header.is_cut.any() and re.search(r"\b4 shots.*frames\.start", caplog.text)
    caplog.clear()
    keypoints = np.tile(60 * BODY[:, :2] + 120, (len(FILM), 1, 1))
    flowpose.Clip.from_arrays(FILM, 25, [BODY] * len(FILM), keypoints, skeleton="mediapipe33")
    assert re.search(r"\b4 shots.*\b0\.52 s", caplog.text)


def test_a_clip_keeps_its_cuts_if_the_keypoints_are_of_a_model_in_boxes():
    keys = {"model": lambda frames, _: find_spots(frames), "skeleton": "mediapipe33", "boxes": True}
    clip = flowpose.Clip.from_video(FILM[:29], fps=25, estimator=keys)
    assert np.flatnonzero(clip.header.is_cut).tolist() == [12]


@pytest.mark.slow
def test_the_people_of_another_tool_end_at_the_cuts():
    def model(frames):
        return (60 * BODY[:, :2] + [100 + t, 106] if t < 29 else None for t in range(len(frames)))

    estimator = {"keypoints": {"model": model, "skeleton": "mediapipe33"}}
    assert list_spans(flowpose.video_poses(FILM, fps=25, estimator=estimator)) == [
        [0, 12],
        [13, 28],
    ]


@pytest.mark.slow
@pytest.mark.parametrize(("only_used", "counts"), [(False, [13, 14, 16]), (True, [7, 7, 8])])
def test_a_model_in_boxes_gets_only_the_shot_of_its_person(only_used, counts):
    lengths = []

    def model(frames, boxes):
        lengths.append(len(frames))
        return [BODY] * len(frames)

    pose = {"model": model, "skeleton": "mediapipe33", "boxes": True, "only_used_frames": only_used}
    people = flowpose.video_poses(FILM, fps=60, estimator={"pose": pose})
    assert list_spans(people) == [[0, 12], [14, 28], [32, 44]]
    assert sorted(lengths) == counts


@pytest.mark.slow
def test_people_counts_those_who_are_seen_at_the_same_time():
    """The second one takes over from the first. The third is never alone."""
    frames = film(0, 40, (130, 60, slice(24)), (220, 170, slice(21, 40)), (30, 170, slice(10)))
    people = flowpose.video_poses(frames, fps=10, people=1)
    assert list_spans(people) == [[0, 23], [21, 39]]
    assert re.search(r"\b2\b.*\b3 people.*\b2\b", people.warnings[-1])


@pytest.mark.slow
def test_a_long_track_is_taken_if_it_is_alone_for_some_seconds():
    frames = film(0, 50, (130, 60, slice(38)), (220, 170, slice(20, 50)))
    assert list_spans(flowpose.video_poses(frames, fps=5, people=1)) == [[0, 37], [20, 49]]


def count_calls(monkeypatch, owner, name, interrupted):
    """List the calls of a function. That with the number `interrupted` gets a Ctrl-C."""
    calls, function = [], getattr(owner, name)

    def wrapper(*arguments, **keywords):
        calls.append(arguments)
        if len(calls) == interrupted:
            raise KeyboardInterrupt
        return function(*arguments, **keywords)

    monkeypatch.setattr(owner, name, wrapper)
    return calls


@pytest.mark.slow
def test_an_interrupted_run_continues_and_gives_the_same_with_any_jobs(video, monkeypatch):
    keys = {"page": False, "exports": ["flo"], "max_side": 64, "jobs": 1}
    extract_video(video, "clean", keys | {"jobs": 3})
    shots = count_calls(monkeypatch, tracker, "track_shot", 3)
    pairs = count_calls(monkeypatch, adapt_flow.GuidedFlow, "_start", 36)
    for _ in range(2):
        with pytest.raises(KeyboardInterrupt):
            extract_video(video, "again", keys)
    extract_video(video, "again", keys)
    assert [call[2].start for call in shots] == [0, 13, 31, 31] and len(pairs) == 36 + 44 - 32
    files = [path.relative_to("clean") for path in Path("clean").rglob("*.[cf][sl][vo]")]
    assert len(files) == 55 and not list(Path("again/.flowpose").rglob("*.h5"))
    assert all(("clean" / file).read_bytes() == ("again" / file).read_bytes() for file in files)


@pytest.mark.slow
@pytest.mark.parametrize(("keys", "overwrite"), [({"crop": [0, 0, 300, 240]}, False), ({}, True)])
def test_the_parts_of_other_settings_are_not_used(video, monkeypatch, keys, overwrite):
    shots = count_calls(monkeypatch, tracker, "track_shot", 2)
    with pytest.raises(KeyboardInterrupt):
        extract_video(video, "out", {"page": False})
    extract_video(video, "out", {"page": False} | keys, overwrite=overwrite)
    assert len(shots) == 2 + 3


def test_the_jobs_follow_the_cores_and_the_memory_of_a_container(tmp_path, monkeypatch):
    monkeypatch.delenv("OMP_NUM_THREADS", raising=False)
    monkeypatch.setattr("os.sched_getaffinity", lambda _: range(12))
    monkeypatch.setattr("psutil.virtual_memory", lambda: Mock(available=10**11))
    monkeypatch.setattr(resources, "_GROUPS", tmp_path)
    monkeypatch.setattr(resources, "_OWN_GROUP", Path("own"))
    Path("own").write_text("0::/job/step\n")
    Path("job").mkdir()
    header = FramesHeader.for_all_frames(VideoInfo((1280, 720), 25.0, 2), np.arange(2) / 25)
    limits = ("cpu", "max 100", 12), ("cpu", "550 100", 6), ("memory", "100000000", 1)
    for name, limit, jobs in limits:
        Path(f"job/{name}.max").write_text(limit)
        assert _count_jobs(header, False) == jobs


def test_warnings_of_one_kind_are_summed_up(caplog):
    log = logging.getLogger("flowpose.example")
    with sum_up_warnings():
        for n in range(1, 5):
            with sum_up_warnings(f"person {n}: "):
                log.warning("lost in the frames %s", list(range(n)))
        log.warning("something else")
    summary, other = caplog.messages
    assert re.fullmatch(r"person 1: lost in the frames \[0\]\D+3\D+2, 3, 4\D*", summary)
    assert other == "something else"
