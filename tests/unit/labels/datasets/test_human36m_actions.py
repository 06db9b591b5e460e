import pytest
from human36m_files import GOLDEN

from flowpose.errors import InputError
from flowpose.labels.datasets.h36m_names import (
    ACTIVITIES,
    canonical_action,
    get_activity,
    split_video_name,
)


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("TakingPhoto 1", "Photo 1"),
        ("WalkingDog 1.60457274", "WalkDog 1.60457274"),
        ("Walking 1", "Walking 1"),
    ],
)
def test_an_action_gets_the_name_of_the_labels(name, expected):
    assert canonical_action(name) == expected


def test_the_data_set_has_two_actions_of_each_activity():
    activities = [get_activity(str(action)) for action in GOLDEN["actions"]]
    assert sorted(activities) == sorted(ACTIVITIES * 2)


def test_an_unknown_activity_is_named():
    with pytest.raises(InputError, match=r"Dancing 1: .*Directions"):
        get_activity("Dancing 1")


def test_the_name_of_a_video_has_action_and_camera():
    assert split_video_name("S9/Videos/TakingPhoto 1.60457274.mp4") == ("Photo 1", "60457274")
    assert split_video_name("Walking.54138969.mp4") == ("Walking", "54138969")


@pytest.mark.parametrize("name", ["Walking.mp4", ".60457274.mp4"])
def test_a_video_named_otherwise_is_refused(name):
    with pytest.raises(InputError, match=rf"{name}: .*Walking 1.60457274.mp4"):
        split_video_name(name)
