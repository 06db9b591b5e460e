"""The plan for everybody in a video."""

import pytest
from plans import read_dataset

from flowpose.errors import InputError
from flowpose.estimates.assembly.sources import choose_people

KEYS = {"video": "my.mp4", "people": 2}


def test_the_files_do_not_depend_on_who_is_found():
    exports = ["page.html", "pose.bvh", "pose.npz", "whole_flow/flo"]
    files = "page.html", "people", "whole_flow/flo"
    expected = [f"results/video/my/scene/{name}" for name in files]
    assert read_dataset(KEYS | {"exports": exports}).list_exports() == expected


def test_spectators_are_left_out_unless_one_is_chosen():
    assert choose_people(5, (2,), "largest", 3) == [1, 3, 4]
    assert choose_people(5, (2,), 2, 3) == [2]


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"person": 2, "heights": [1.5, 1.9]}, "heights: no effect with the key person"),
        ({"height": 1.7, "heights": [1.5]}, "height: no effect with the key heights"),
        ({"methods": [{"algorithm": "filter"}]}, "people: it cannot run the method"),
    ],
)
def test_keys_without_an_effect_are_refused(keys, message):
    with pytest.raises(InputError, match=message):
        assert read_dataset(KEYS | keys).scene_parts
