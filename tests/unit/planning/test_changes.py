"""A dry run names what has changed by the keys of the config."""

from pathlib import Path

import pytest
from plans import read_dataset

from planning.changes import format_changes, list_changes
from planning.stage_settings import format_settings, locate_settings

WALK = {"video": "walk.mp4", "truth": {"file": "walk.npz", "camera": "a"}}
METHOD = {"name": "mine", "algorithm": "paper"}
CONFIG = {"sequences": {"walk": WALK}, "methods": [METHOD]}
KEYS = [
    *("flow_step", "finetunings/fast", "tables", "custom"),
    *(f"sequences/walk/{key}" for key in ("people", "frames", "truth")),
    *(f"sequences/walk/{key}/mediapipe" for key in ("estimators", "priors")),
]


def in_walk(**keys):
    return {"sequences": {"walk": WALK | keys}}


@pytest.mark.parametrize(
    ("change", "line"),
    [
        ({"finetunings": {"fast": {"epochs": 5}}}, "finetunings.fast.epochs: 3 -> 5"),
        ({"flow_step_px": "1/16"}, "flow_step_px: 1/128 -> 1/16"),
        ({"custom": {"limit": 2}}, "custom.limit: null -> 2"),
        ({"methods": [METHOD | {"cycles": 3}]}, "methods.mine.cycles: 2 -> 3"),
        ({"methods": [METHOD, METHOD | {"name": "b"}]}, 'methods: the row "b" is new'),
        ({"frames": {"count": 5}}, "frames.count: null -> 5"),
        (in_walk(height=1.7), "sequences.walk.height: null -> 1.7"),
        (in_walk(truth=WALK["truth"] | {"camera": "b"}), "sequences.walk.truth.camera: a -> b"),
        (in_walk(truth=WALK["truth"] | {"file": "b.npz"}), "b.npz: this input replaces walk.npz"),
    ],
)
def test_one_change_gives_one_line(tmp_path, monkeypatch, change, line):
    monkeypatch.chdir(tmp_path)
    for name in "walk.mp4", "walk.npz", "b.npz":
        Path(name).write_text(name)
    old, new, lines = read_dataset(CONFIG), read_dataset(CONFIG | change), set()
    for key in KEYS:
        path = Path(locate_settings(old.folder, key))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(format_settings(old, key, uses_conda=True))
        lines.update(list_changes(new, key, format_settings(new, key, uses_conda=True)))
    assert lines == {line}


def test_many_changed_files_hide_no_setting():
    files = [f"a{n}.py: this code has changed" for n in range(100)]
    lines = format_changes([*files, "height: 1.7 -> 1.8"]).splitlines()
    assert len(lines) == 22 and "height" in lines[1] and "81 more" in lines[-1]
