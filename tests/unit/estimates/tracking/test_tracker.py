"""Tracking people in images, with networks that take bright spots for people."""

from unittest.mock import Mock

import numpy as np
import pytest
from fake_mediapipe import FakeMediaPipe

from flowpose.estimates.identities.association import BoxTrack, match_boxes
from flowpose.estimates.tracking.tracker import Tracker

SIZE = (480, 640)
NEAR, FAR = 255, 180


@pytest.fixture
def run_tracker():
    """Track frames with spots (x, y, brightness); return the centres by track ID for each."""

    def run_tracker(frames, background=lambda n: 0):
        tracker = Tracker(FakeMediaPipe(), rate=30)
        centres = []
        for n, spots in enumerate(frames):
            image = np.full((*SIZE, 3), background(n), np.uint8)
            for x, y, brightness in spots:
                image[y - 8 : y + 8, x - 8 : x + 8] = brightness
            observations = tracker.update(image)
            centres.append(
                {track_id: observation.roi[0] for track_id, observation in observations.items()}
            )
        return centres

    return run_tracker


def get_x(centres, track_id):
    return [None if track_id not in people else round(people[track_id][0]) for people in centres]


def test_a_person_is_where_the_spot_is_from_the_first_image_on(run_tracker):
    centres = run_tracker([[(200 + 5 * n, 240, NEAR)] for n in range(20)])
    assert all(list(people) == [0] for people in centres)
    for n, people in enumerate(centres):
        np.testing.assert_allclose(people[0], [200 + 5 * n, 240], atol=1)


def test_a_person_who_stands_still_does_not_zigzag():
    """Like the real network, this one gives another pose for the mirror image."""

    class Lopsided(FakeMediaPipe):
        def infer(self, image):
            if (result := super().infer(image)).score:
                result.joints_3d[15, 2] += 0.05  # the left wrist
            return result

    image = np.zeros((*SIZE, 3), np.uint8)
    image[232:248, 292:308] = NEAR
    tracker = Tracker(Lopsided(), rate=30)
    people = [tracker.update(image)[0] for _ in range(4)]
    people.append(tracker.observe(image, people[-1]))
    np.testing.assert_allclose([person.joints_3d[15:17, 2] for person in people], 0.025, atol=1e-3)


@pytest.mark.slow
@pytest.mark.parametrize("offset_px", [0, 30])
def test_people_who_cross_keep_their_track_ids(run_tracker, offset_px):
    """The one in front hides the other, whose landmarks would switch to the wrong person."""
    rightward, leftward = (range(120, 520, 8), range(519, 119, -8))
    frames = [
        [(a, 240 + offset_px, NEAR), (b, 240, FAR)]
        for a, b in zip(rightward, leftward, strict=True)
    ]
    centres = run_tracker(frames)
    assert {track_id for people in centres for track_id in people} == {0, 1}
    near, far = sorted(centres[0], key=lambda track_id: centres[0][track_id][0])
    assert np.allclose(get_x(centres, near), rightward, atol=8)
    pairs = [(x, b) for x, b in zip(get_x(centres, far), leftward, strict=True) if x is not None]
    assert np.abs(np.diff(pairs, axis=1)).max() <= 2
    assert 25 <= len(pairs) < 50 and centres[-1].keys() == {near, far}


@pytest.mark.slow
def test_a_lost_track_continues_after_a_short_gap_but_not_after_a_long_one(run_tracker):
    here, nobody = [(300, 240, NEAR)], []
    centres = run_tracker([here] * 10 + [nobody] * 20 + [here] * 10 + [nobody] * 40 + [here] * 10)
    assert [sorted(people) for people in centres[::5]] == [
        *([[0]] * 2 + [[]] * 4 + [[0]] * 2 + [[]] * 8 + [[1]] * 2)
    ]


def test_a_track_goes_on_if_the_light_changes(run_tracker):
    centres = run_tracker([[(300, 240, NEAR)]] * 20, background=lambda n: 90 * (n >= 10))
    assert [list(people) for people in centres] == [[0]] * 20


@pytest.mark.slow
@pytest.mark.parametrize(("n_frames", "track_id"), [(3, 0), (40, 1)])
def test_a_track_goes_on_after_a_flash_that_hides_everything(run_tracker, n_frames, track_id):
    here = [[(300, 240, NEAR)]] * 10
    centres = run_tracker(here + [[]] * n_frames + here, lambda n: 255 * (0 <= n - 10 < n_frames))
    assert [list(people) for people in centres[-10:]] == [[track_id]] * 10


def test_a_flash_may_build_up_over_two_frames(run_tracker):
    backgrounds = [0] * 10 + [90, 255, 255] + [0] * 5
    centres = run_tracker([[(300, 240, NEAR)]] * 18, backgrounds.__getitem__)
    assert list(centres[-1]) == [0]


def test_a_person_whom_the_detector_misses_is_found_again_after_a_gap():
    """As somebody who is seen from behind, and passes a tree."""
    networks = FakeMediaPipe()
    tracker, image = Tracker(networks, rate=30), np.zeros((*SIZE, 3), np.uint8)
    image[232:248, 292:308] = NEAR
    for _ in range(20):
        tracker.update(image)
    tracker._tiles.detect = Mock(return_value=[])
    assert [list(tracker.update(frame)) for frame in (0 * image, 0 * image, image)] == [[], [], [0]]


@pytest.mark.slow
@pytest.mark.parametrize(("motion", "is_searched"), [(0.0, False), (0.001, True)])
def test_only_people_who_are_known_to_rest_are_an_audience(
    run_tracker, monkeypatch, motion, is_searched
):
    """Without an audience, a moving region is rather an animal, like the dragon in MPI-Sintel."""

    def follow_flow(track, *_):
        track.motion = 1.0 if track.box[0] < 150 else motion

    monkeypatch.setattr("flowpose.estimates.tracking.tracker.PersonTrack.follow_flow", follow_flow)
    search = Mock(return_value=None)
    monkeypatch.setattr("flowpose.estimates.tracking.tracker.find_moving_region", search)
    centres = run_tracker([[(x, 240, NEAR) for x in (100, 320, 540)]] * 20)
    # The first frame is always searched.
    assert len(centres[-1]) == 3 and (search.call_count > 1) == is_searched


@pytest.mark.slow
def test_only_tiles_in_which_something_new_moves_are_searched_again():
    networks = FakeMediaPipe()
    networks.detect = Mock(wraps=networks.detect)
    tracker = Tracker(networks, rate=30)
    searches = {}
    for n in range(41):
        image = np.zeros((*SIZE, 3), np.uint8)
        image[232:248, 192 + n : 208 + n] = NEAR
        image[60:80, 560:580] = FAR * (n >= 25)
        networks.detect.reset_mock()
        assert len(tracker.update(image)) == 1 + (n >= 30)
        searches[n] = sum(len(call.args[0]) == 224 for call in networks.detect.call_args_list)
    # After each new person, all seven tiles are searched once more.
    assert {n: count for n, count in searches.items() if count} == {0: 7, 10: 7, 30: 1, 40: 7}


def test_beside_the_image_the_network_sees_the_colours_of_its_border():
    """With black padding, it squeezes limbs that are outside into the image."""
    darkest = []

    class Spy(FakeMediaPipe):
        def infer(self, image):
            darkest.append(image.min())
            return super().infer(image)

    image = np.full((*SIZE, 3), 90, np.uint8)
    image[230:246, 10:26] = NEAR
    assert Tracker(Spy(), rate=30).update(image)
    assert min(darkest) == 90


@pytest.mark.parametrize(
    ("knees", "ankles", "are_seen"), [(0.7, 0.2, False), (0.9, 0.2, True), (0.7, 0.6, True)]
)
def test_without_the_ankles_only_clear_knees_count_as_seen(knees, ankles, are_seen):
    class HalfBody(FakeMediaPipe):
        def infer(self, image):
            if (result := super().infer(image)).score:
                result.values[25:27, 5], result.values[27:29, 5] = knees, ankles
            return result

    image = np.zeros((*SIZE, 3), np.uint8)
    image[232:248, 292:308] = NEAR
    person = Tracker(HalfBody(), rate=30).update(image)[0]
    assert ((person.confidence[25:27] >= 0.5) == are_seen).all()


def test_a_lost_track_does_not_take_the_box_of_the_person_in_front():
    box = np.array([100.0, 100, 140, 200])
    tracks = {7: BoxTrack(box + 1), 8: BoxTrack(box + 4)}
    assert match_boxes(tracks, [box]) == {0: 7}
    tracks[7].lost_s = 0.5
    assert match_boxes(tracks, [box]) == {0: 8}
