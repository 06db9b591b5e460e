"""A study whose results have other defaults than its config stops, and says how to keep them."""

from pathlib import Path

import pytest
import yaml
from plans import read_dataset, touch

from flowpose.errors import InputError
from planning.stage_settings import format_settings, is_current, locate_settings

KEY = "sequences/a/frames"
STUDY = {"dataset": "mine", "sequences": {"a": {"video": "a.mp4"}}}
EARLIER = {"frames": {"first": 1, "step": 5, "max_side": None}, "crop": None, "follow": None}
BOX = {"sequences": {"a": {"video": "a.mp4", "crop": [0, 0, 64, 64]}}}


@pytest.fixture(autouse=True)
def video(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    touch("a.mp4")


def store(keys):
    dataset = read_dataset(STUDY | keys)
    touch(path := locate_settings(dataset.folder, KEY))
    Path(path).write_text(format_settings(dataset, KEY, uses_conda=False))


def keeps_frames(keys):
    dataset = read_dataset(STUDY | keys)
    return is_current(dataset, KEY, format_settings(dataset, KEY, uses_conda=False))


@pytest.mark.parametrize(
    ("stored", "written"),
    [
        (EARLIER, {}),
        (EARLIER | {"crop": "person"}, {"crop": "person"}),
        (EARLIER | {"frames": EARLIER["frames"] | {"count": 4}}, {"frames": {"count": 4}}),
        (
            EARLIER | {"frames": {"first": 1, "rate": 10, "max_side": None}},
            {"frames": {"rate": 10}},
        ),
        ({"frames": EARLIER["frames"], "follow": None, **BOX}, BOX),
    ],
)
def test_the_printed_lines_keep_the_results(stored, written):
    store(stored)
    with pytest.raises(InputError, match=r"results/mine: .* other defaults") as error:
        keeps_frames(written)
    lines = [line for line in str(error.value).splitlines() if line.startswith(" ")]
    assert keeps_frames(written | yaml.safe_load("\n".join(lines)))


@pytest.mark.parametrize(
    ("stored", "written"),
    [
        (EARLIER, {"crop": "person"}),
        (EARLIER, {"frames": {"rate": 30}}),
        ({"frames": {"step": 5}}, {}),
        ({"crop": None}, {}),
        ({}, EARLIER),
    ],
)
def test_an_edit_of_the_config_replaces_the_results(stored, written):
    store(stored)
    assert keeps_frames(stored) and not keeps_frames(written)
