"""Which tracks are of the same person, and where a track goes over to somebody else."""

from dataclasses import replace

import cv2
import numpy as np
import pytest
from first_stages import assemble_tracks
from video_files import write_video

from flowpose.estimates.tracking.find_people import find_people
from flowpose.estimates.tracking.identity import ColouredTracklet, identify_people, measure_slip
from flowpose.estimates.tracking.mediapipe_pose import MediaPipe
from flowpose.geometry.skeletons import HIPS, METRO_14, convert_joints
from flowpose.io.storage.people_file import read_people, write_people
from flowpose.io.storage.pose_file import read_track, write_initial_estimate
from flowpose.settings import DETECTOR, LANDMARKS, VideoSettings
from flowpose.settings.parts import OWN_VIDEO
from flowpose.types.initial_estimate import TrackInfo

GREY, DARK, RED = (25.0, 0, 0), (17.0, 0, 0), (25.0, 50, 30)
DEMO = "resources/downloads/pose2sim/Pose2Sim/Demo_SinglePerson/videos/cam01.mp4"


def track(start, end, *, x=50.0, colour=GREY, radius=20.0):
    """A track at 10 Hz of somebody who moves with the flow. Lengths are in px."""
    time = np.arange(round(10 * start), round(10 * end) + 1) / 10
    n = len(time)
    hips = np.column_stack([np.broadcast_to(x, n), np.zeros(n)])
    colours = np.tile(colour, (n, 4, 1))
    sizes, zeros = np.full(n, 1.8 * radius), np.zeros(n)
    features = time, hips, sizes, zeros, zeros > 0, sizes, zeros + 0.7
    return ColouredTracklet(0, range(n), *features, colours=colours, slip=zeros.copy())


def identify(*tracks):
    return identify_people([replace(track, track_id=n) for n, track in enumerate(tracks)])


def describe(people):
    """For each person: the track, the start and the end of each piece."""
    return [[(t.track_id, *t.time[[0, -1]].tolist()) for t in p.tracklets] for p in people]


@pytest.mark.parametrize(
    ("tracks", "people"),
    [
        pytest.param([track(0, 5), track(8, 12), track(15, 20)], [[0, 1, 2]], id="to and fro"),
        pytest.param([track(0, 5), track(4, 9)], [[0], [1]], id="at the same time"),
        pytest.param([track(0, 5), track(5.1, 9, x=150.0)], [[0], [1]], id="too far away"),
        pytest.param([track(0, 5), track(8, 9, colour=RED)], [[0], [1]], id="other clothes"),
        pytest.param([track(0, 5), track(1, 5), track(8, 9)], [[0], [1], [2]], id="twins"),
        pytest.param([track(0, 5), track(1, 1.6), track(8, 9)], [[0, 2], [1]], id="a reflection"),
        pytest.param([track(0, 5), track(4, 5), track(7, 9)], [[0], [1], [2]], id="a twin passes"),
        pytest.param(
            [track(0, 5), track(1, 5, colour=DARK), track(8, 9)], [[0, 2], [1]], id="a darker grey"
        ),
    ],
)
def test_tracks_in_the_same_colours_are_linked_if_that_is_possible_and_clear(tracks, people):
    assert [[t.track_id for t in person.tracklets] for person in identify(*tracks)] == people


@pytest.mark.parametrize(("n_between", "n_pieces"), [(30, 2), (50, 1)])
def test_somebody_is_forgotten_after_many_others_have_passed(n_between, n_pieces):
    others = [track(2 * n, 2 * n + 1, colour=(25.0, 20 * n, 0)) for n in range(1, n_between + 1)]
    assert len(identify(track(0, 1), *others, track(200, 201))[0].tracklets) == n_pieces


def cross(colour, slip_px=10.0):
    """Somebody passes a person in grey who stands still. After 3 s, their tracks change places."""
    stays, passes = track(0, 6), track(0, 6, x=np.linspace(-10, 110, 61), colour=colour)
    for name in ("centre", "colours"):
        first, second = getattr(stays, name), getattr(passes, name)
        first[31:], second[31:] = second[31:].copy(), first[31:].copy()
    stays.slip[31], passes.slip[31] = slip_px, -slip_px
    return stays, passes


@pytest.mark.parametrize("slip_px", [10.0, 0.0], ids=["against the flow", "with the flow"])
def test_people_who_exchange_their_tracks_get_them_back_by_their_colours(slip_px):
    stays, passes = people = identify(*cross(RED, slip_px))
    assert [[t.track_id for t in person.tracklets] for person in people] == [[0, 1], [1, 0]]
    assert all((piece.centre[:, 0] == 50).all() for piece in stays.tracklets)
    assert not stays.ends_at_crossing and not passes.ends_at_crossing


def test_twins_who_cross_end_there():
    people = identify(*cross(GREY))
    assert describe(people) == [[(0, 0, 2.8)], [(1, 0, 2.8)], [(0, 3.3, 6)], [(1, 3.3, 6)]]
    assert [person.ends_at_crossing for person in people] == [True, True, False, False]


def test_twins_who_stay_with_their_flow_keep_their_tracks():
    assert describe(identify(*cross(GREY, slip_px=0.0))) == [[(0, 0, 6)], [(1, 0, 6)]]


def test_alone_a_person_may_outrun_the_flow_or_step_into_red_light_but_not_both():
    slips, _ = cross(GREY)
    changes, _ = cross(RED, slip_px=0.0)
    assert describe(identify(slips)) == describe(identify(changes)) == [[(0, 0, 6)]]
    before, _ = identify(cross(RED)[0])
    assert before.ends_at_crossing and before.tracklets[-1].time[-1] < 3


def test_somebody_who_stays_hidden_behind_another_ends_at_the_crossing():
    hidden, front = identify(track(0, 3), track(0, 6, x=np.linspace(-10, 110, 61), colour=RED))
    assert (hidden.ends_at_crossing, front.ends_at_crossing) == (True, False)


def test_a_lone_person_who_is_lost_for_a_moment_is_not_their_own_crowd():
    first, _ = identify(track(0, 5), track(5.3, 10, colour=RED))
    assert not first.ends_at_crossing


def test_the_slip_is_measured_across_short_gaps():
    """The trunk moves by 3 px in each frame, and the flow by 2. One joint has none."""
    frames = np.array([0, 1, 3, 9])
    trunk = np.tile(3.0 * frames[:, None, None], (1, 6, 2))
    flow = np.tile(2.0 * np.arange(1, 4)[:, None, None], (4, 1, 6, 2))
    flow[:, :, 0] = np.nan
    assert measure_slip(trunk, flow, np.diff(frames)).tolist() == [0, 1, 2, np.inf]


@pytest.mark.parametrize("frame", [4, 56])
def test_a_turn_at_an_end_of_a_track_loses_nothing(frame):
    dancer = track(0, 6)
    dancer.slip[frame] = 10
    people = identify(dancer, track(0, 6, x=58.0, colour=RED))
    assert sorted(describe(people)) == [[(0, 0, 6)], [(1, 0, 6)]]
    assert not any(person.ends_at_crossing for person in people)


def test_small_spectators_are_no_crowd():
    """The dancer's back has another colour, which shows for a moment as she turns."""
    dancer = track(0, 6)
    dancer.slip[31], dancer.colours[30:32] = 10, RED
    assert describe(identify(dancer, track(0, 6, x=58.0, radius=7.0)))[0] == [(0, 0, 6)]


def test_a_sprint_past_a_bystander_is_kept():
    """The flow misses a tenth of 5 m/s."""
    sprinter = track(0, 6, x=np.linspace(-310, 410, 61))
    sprinter.slip[:] = 1.2
    assert describe(identify(sprinter, track(0, 6))) == [[(0, 0, 6)], [(1, 0, 6)]]


@pytest.mark.slow
def test_mediapipe_slides_to_the_next_person_but_the_pose_ends(downloads, tmp_path, provenance):
    """The demo's man fades away, while a copy in other colours appears just beside him."""
    networks = MediaPipe(*(downloads(path) for path in (DETECTOR, LANDMARKS)))
    settings = VideoSettings.parse(OWN_VIDEO)
    image = cv2.resize(cv2.VideoCapture(downloads(DEMO)).read()[1], (360, 640))[:420, 60:240, ::-1]
    first, second = (
        cv2.copyMakeBorder(image, 0, 0, left, 120 - left, cv2.BORDER_REPLICATE) for left in (35, 85)
    )
    second = (second * [1.4, 0.8, 0.5]).clip(0, 255)
    shares = np.interp(np.arange(45), [20, 26], [0, 1])[:, None, None, None]
    images = ((1 - shares) * first + shares * second).astype(np.uint8)
    video = write_video(tmp_path / "a.mp4", images, "libx264", fps=15)
    found = find_people(video, networks, settings)
    write_people(tmp_path / "people.h5", {"tracks": found}, provenance)

    people = read_people(tmp_path / "people.h5")
    x = convert_joints(people.joints_2d, people.skeleton, METRO_14)[:, HIPS, 0].mean(1)
    man, copy = (people.numbers == people.numbers[row] for row in (0, -1))
    assert x[copy].min() - x[man].max() > 30 and min(man.sum(), copy.sum()) > 12
    number = int(people.numbers[0])
    estimate = assemble_tracks(people, settings.model_copy(update={"person": number}))
    assert 1 < estimate.header.time[-1] < 1.6
    assert estimate.track == TrackInfo(number, 1, ends_at_crossing=True)

    estimate = assemble_tracks(replace(people, unsure={1: "a doubt"}), settings)
    write_initial_estimate(tmp_path / "pose_0.h5", tmp_path / "keypoints.h5", estimate, provenance)
    assert (
        read_track(tmp_path / "pose_0.h5") == estimate.track and estimate.track.doubt == "a doubt"
    )
