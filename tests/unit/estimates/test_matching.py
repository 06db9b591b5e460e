"""Finding the poses that belong to a person's keypoints."""

import numpy as np
import pytest
from given_people import from_arrays, video

from flowpose.errors import InputError
from flowpose.estimates.matching import match_poses
from flowpose.estimates.sources.conversion import make_rows
from flowpose.geometry.skeletons import METRO_14

ALL, HEADER = range(60), video(60, (1600, 900))


@pytest.fixture
def place(body):
    """Makes people of 300 x 370 px, from the frames and the x of each. They count from 1."""

    def run(source, *tracks):
        rows = sorted(
            (frame, number, x)
            for number, (frames, path) in enumerate(tracks, 1)
            for frame, x in np.broadcast(frames, path)
        )
        frames, numbers, x = np.array(rows, int).T
        points = 200 * body[:, :2] + np.stack([x, 0 * x + 450], -1)[:, None]
        people = make_rows(source, HEADER, frames, METRO_14, joints_2d=points)
        people.numbers[:] = numbers
        return people

    return run


@pytest.fixture
def match(place):
    """Returns the track that gives a person's pose in each frame; 0 if none does."""

    def run(poses, keypoints, number=1):
        matched = match_poses(place("p.pkl", *poses), place("k.json", *keypoints), number)
        assert np.diff(matched.frames).min() > 0
        tracks = dict(zip(matched.frames, matched.numbers, strict=True))
        return [tracks.get(frame, 0) for frame in ALL]

    return run


def test_the_sources_may_number_the_people_in_opposite_orders(match):
    """Their boxes overlap by half."""
    poses, keypoints = [(ALL, 510), (ALL, 390)], [(ALL, 400), (ALL, 500)]
    assert match(poses, keypoints, 1) == [2] * 60
    assert match(poses, keypoints, 2) == [1] * 60


def test_a_pose_may_be_split_over_several_tracks(match):
    """Where two have the same frame, the one that matches more often is taken."""
    poses = [(range(25), 410), (range(20, 50), 400), (range(55, 60), 400)]
    assert match(poses, [(ALL, 400)]) == [1] * 20 + [2] * 30 + [0] * 5 + [3] * 5


def test_a_passer_by_is_not_taken_while_they_hide_the_person(match):
    """Only the poses have the passer-by, who overlaps the person from frame 20 to 40."""
    hidden = [*range(20), *range(40, 60)]
    poses = [(ALL, 200 + 20 * np.arange(60)), (hidden, 800)]
    assert match(poses, [(ALL, 800)]) == [2] * 20 + [0] * 20 + [2] * 20


def test_a_pose_goes_on_where_the_keypoints_are_missing(match):
    assert match([(ALL, 400)], [(range(20), 400)]) == [1] * 60


def test_the_keypoints_may_have_only_a_small_part_of_the_body(place, body):
    """But a pose that is as small is of somebody in the background."""
    points = np.tile(200 * body[:, :2] + [400, 450], (60, 1, 1))
    points[:, [*range(6), *range(9, 14)]] = np.nan
    arm, whole = from_arrays("k.json", HEADER, joints_2d=points), place("p.pkl", (ALL, 400))
    assert match_poses(whole, arm, 1).frames.tolist() == list(ALL)
    with pytest.raises(InputError, match=r"k\.json: .*person 1\b.*p\.pkl"):
        match_poses(arm, whole, 1)


def test_a_neighbour_without_a_pose_does_not_get_one(match):
    poses, keypoints = [(ALL, 410)], [(ALL, 400), (ALL, 480)]
    assert match(poses, keypoints, 1) == [1] * 60
    with pytest.raises(InputError, match=r"p\.pkl: .*person 2\b.*k\.json"):
        match(poses, keypoints, 2)


@pytest.mark.parametrize("pose", [(ALL, 630), (range(30, 60), 400)], ids=["beside", "later"])
def test_poses_that_do_not_lie_on_the_person_are_refused(match, pose):
    with pytest.raises(InputError, match=r"p\.pkl: .*person 1\b.*k\.json"):
        match([pose], [(range(30), 400)])


def test_a_pose_without_a_place_in_the_image_is_taken_as_it_is(place, body):
    poses = from_arrays("a.trc", HEADER, joints_3d=np.tile(body, (60, 1, 1)))
    assert match_poses(poses, place("k.json", (ALL, 400), (ALL, 900)), 2) is poses
