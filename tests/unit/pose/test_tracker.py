"""Following people in pictures, with networks that take bright spots for people."""

from unittest.mock import Mock

import numpy as np
import pytest
from fake_mediapipe import FakeMediaPipe

from flowpose.pose.estimation.tracker import Followers

SIZE = (480, 640)
NEAR, FAR = 255, 180


@pytest.fixture
def follow():
    """Where each number is seen, by picture, in pictures with spots: x, y, brightness."""

    def follow(pictures, background=lambda n: 0):
        followers, seen = Followers(FakeMediaPipe(), rate=30), []
        for n, spots in enumerate(pictures):
            picture = np.full((*SIZE, 3), background(n), np.uint8)
            for x, y, brightness in spots:
                picture[y - 8 : y + 8, x - 8 : x + 8] = brightness
            bodies = followers(picture)
            seen.append({number: body.circle[0] for number, body in bodies.items()})
        return seen

    return follow


def track(seen, number):
    return [None if number not in people else round(people[number][0]) for people in seen]


def test_a_person_is_where_the_spot_is_from_the_first_picture_on(follow):
    seen = follow([[(200 + 5 * n, 240, NEAR)] for n in range(20)])
    assert all(list(people) == [0] for people in seen)
    for n, people in enumerate(seen):
        np.testing.assert_allclose(people[0], [200 + 5 * n, 240], atol=1)


@pytest.mark.parametrize("apart", [0, 30])
def test_people_who_cross_keep_their_numbers(follow, apart):
    """The one in front hides the other, whose landmarks would turn to the wrong person."""
    there, back = (range(120, 520, 8), range(519, 119, -8))
    pictures = [[(a, 240 + apart, NEAR), (b, 240, FAR)] for a, b in zip(there, back, strict=True)]
    seen = follow(pictures)
    assert {number for people in seen for number in people} == {0, 1}
    near, far = sorted(seen[0], key=lambda number: seen[0][number][0])
    assert np.allclose(track(seen, near), there, atol=8)
    found = [(x, b) for x, b in zip(track(seen, far), back, strict=True) if x is not None]
    assert np.abs(np.diff(found, axis=1)).max() <= 2
    assert 25 <= len(found) < 50 and seen[-1].keys() == {near, far}


def test_who_is_away_for_a_moment_is_the_same_and_who_stays_away_is_not(follow):
    here, nobody = [(300, 240, NEAR)], []
    seen = follow([here] * 10 + [nobody] * 20 + [here] * 10 + [nobody] * 40 + [here] * 10)
    assert [sorted(people) for people in seen[::5]] == [
        *([[0]] * 2 + [[]] * 4 + [[0]] * 2 + [[]] * 8 + [[1]] * 2)
    ]


def test_another_scene_has_other_people(follow):
    seen = follow([[(300, 240, NEAR)]] * 20, background=lambda n: 90 * (n >= 10))
    assert [list(people) for people in seen] == [[0]] * 10 + [[1]] * 10


def test_only_parts_in_which_something_new_moves_are_searched_again():
    networks = FakeMediaPipe()
    networks.people = Mock(wraps=networks.people)
    followers, searches = Followers(networks, rate=30), {}
    for n in range(41):
        picture = np.zeros((*SIZE, 3), np.uint8)
        picture[232:248, 192 + n : 208 + n] = NEAR
        picture[60:80, 560:580] = FAR * (n >= 25)
        networks.people.reset_mock()
        assert len(followers(picture)) == 1 + (n >= 30)
        searches[n] = sum(len(call.args[0]) == 224 for call in networks.people.call_args_list)
    # After each new person, all seven parts are searched once more.
    assert {n: count for n, count in searches.items() if count} == {0: 7, 10: 7, 30: 1, 40: 7}


def test_beside_the_image_the_network_sees_the_colours_of_its_border():
    """With a black surrounding, it squeezes limbs that are outside into the image."""
    darkest = []

    class Watched(FakeMediaPipe):
        def body(self, picture):
            darkest.append(picture.min())
            return super().body(picture)

    picture = np.full((*SIZE, 3), 90, np.uint8)
    picture[230:246, 10:26] = NEAR
    assert Followers(Watched(), rate=30)(picture)
    assert min(darkest) == 90


@pytest.mark.parametrize(("side", "n_people"), [(4, 0), (10, 1)])
def test_bodies_of_less_than_a_twentieth_of_the_image_are_nobody(side, n_people):
    """Their radius is five times the side of the spot; 32 px are needed."""
    picture = np.zeros((*SIZE, 3), np.uint8)
    picture[240 : 240 + side, 320 : 320 + side] = NEAR
    assert len(Followers(FakeMediaPipe(), rate=30)(picture)) == n_people
