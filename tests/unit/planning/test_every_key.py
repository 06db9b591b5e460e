"""With any dataset, a key of the config reaches the settings files that it concerns, and no
others. If it would change nothing, it is refused."""

import re
from collections import defaultdict
from functools import cache
from pathlib import Path
from typing import Literal, get_args, get_origin

import mini_3dpw
import pytest
from plans import make_settings, plan, read_dataset, touch
from test_settings import nested

from flowpose.errors import InputError
from flowpose.settings import EstimateSettings, FinetuningSettings, FlowSettings, merge
from planning import stage_settings, threedpw
from planning.configuration import Config, SequenceEntry
from planning.dataset import Dataset
from tools.generate import load_algorithms

GIVEN = {"format": "npz", "file": "walk.npz"}
CAMERAS = ["60457274", "54138969"]
DATA_SETS = {
    "sequences": {"sequences": {"walk": {"video": "a.mp4"}}},
    "a sequence with its own keys": {
        "sequences": {
            "walk": {
                "video": "a.mp4",
                "estimators": {"mediapipe": GIVEN},
                "fps": 50,
                "frames": {"rate": 5},
            }
        }
    },
    "video": {"videos": "a.mp4"},
    "videos": {"videos": "videos"},
    "Human3.6M": {"human36m": {}},
    "Human3.6M from raw files": {"human36m": {"raw": {"S9": "raw"}}},
    "3DPW": {"threedpw": {}},
}
METHODS = [{"algorithm": "filter"}, {"algorithm": ["paper", "guided"], "flow": "own"}]
STUDY = {
    "dataset": "mine",
    "methods": METHODS,
    "flows": {"own": {"model": "my.py:build"}},
    "estimators": {"earlier": {"keypoints": {"format": "people", "file": "{sequence}.h5"}}},
}
# The frames then depend on no estimator.
WHOLE = {"crop": None, "follow": None}
# For each key whose type does not suggest a value. It differs from that of every dataset above.
VALUES = {
    "action": "Walking",
    "crop": [0, 0, 64, 64],
    "cuts": [],
    "crop_area_px": 500_000,
    "custom": {"threshold": 1},
    "dataset": "other",
    "downloads": {"other": {"url": "https://example.org/other.zip"}},
    "error_mm": 40,
    "exports": ["pose.bvh"],
    "extract": {"videos": "ucf101", "out": "out"},
    "files": ["my.yaml"],
    "focal_length": "26 mm",
    "follow": "earlier",
    "fps": 24,
    "frames.count": 9,
    "frames.end": 2,
    "frames.max_side": 64,
    "frames.rate": 7,
    "frames.start": 1,
    "frames.step": 7,
    "frames.width": 64,
    "height": 1.7,
    "human36m.actions": ["Walking"],
    "human36m.cameras": CAMERAS[::-1],
    "human36m.folder": "other",
    "human36m.labels_2d": "other.npz",
    "human36m.labels_3d": "other.npz",
    "human36m.raw": {"S9": "other"},
    "human36m.subjects": ["S11"],
    "detector": "my.py:other",
    "intrinsics": [500, 500, 100, 100],
    "iterations": 3,
    "keypoints": {"format": "coco", "file": "{sequence}.json"},
    "landmarks": "other.pth",
    "learning_rate": 0.5,
    "limb_width": "9 px",
    "max_steps": 7,
    "methods": METHODS[::-1],
    "metrics": ["epe_px"],
    "model": "my.py:other",
    "note": "A trial.",
    "person": 2,
    "pose": {"format": "npz", "file": "{sequence}.pose.npz"},
    "precision": "tf32",
    "results": "other",
    "rotate": 90,
    "sequences": {"run": {"video": "c.mp4"}},
    "show": "paper",
    "subject": "S1",
    "target": "initial_flow",
    "terms": {"mine": {"function": "my.py:term", "weight": 1}},
    "threedpw.folder": "other",
    "threedpw.videos": ["walk"],
    "trained": ["*.bias"],
    "true_flow": {"folder": "flow"},
    "truth": {"format": "npz", "file": "truth.npz"},
    "video": "c.mp4",
    "videos": "other",
    "weights": "other.pth",
}
# These decide what runs, and where. They must not outdate any result.
WITHOUT_EFFECT = ("custom", "device", "downloads", "exports", "extract", "results")
# The settings files that a key may change, apart from that of the tables. Any other key may change
# those of the sequences.
CONCERNS = {
    "action": "",
    "dataset": "",
    "methods": "method",
    "flow_step_px": "flow_step",
    "metrics": "",
    "note": "",
    "show": "method",
    "subject": "",
    "height": ".*/(priors|estimators)/.*",
    "truth": ".*/truth",
    "focal_length": ".*/estimators/.*",
    "intrinsics": ".*/(estimators/.*|truth.*)",
}
# These sections have parts, whose own keys are tried instead.
PARTS = ("estimators", "flows", "finetunings", "refinements")


@pytest.fixture
def files(tmp_path, monkeypatch):
    """The files by which the datasets find their sequences."""
    monkeypatch.chdir(tmp_path)
    videos = ["videos/a.mp4", "other/b.mp4"]
    for recording in ("S9/Videos/Walking", "S9/Videos/Greeting"):
        videos += [f"data/h36m/{recording}.{camera}.mp4" for camera in CAMERAS]
    for video in map(Path, videos):
        video.parent.mkdir(parents=True, exist_ok=True)
        video.write_text(str(video))
    for folder in ("data/3dpw/sequenceFiles/test", "other/sequenceFiles/test"):
        for name in ("walk", "run"):
            labels = mini_3dpw.make_labels(folder + name, [mini_3dpw.make_joints(60, 12)])
            mini_3dpw.write_pickle(Path(folder, f"{name}.pkl"), labels)
    mini_3dpw.write_pickle(Path("data/3dpw/sequenceFiles/train/walk.pkl"), labels)
    touch("a.mp4", "walk.npz", "my.py", "my.yaml", "raw/Walking.cdf")
    Path("my.py").write_text("def term(joints_3d): ...")
    touch("data/h36m/data_3d_h36m.npz", "data/h36m/data_2d_h36m_gt.npz")
    touch("data/3dpw/imageFiles/walk/0.jpg", "data/3dpw/imageFiles/run/0.jpg")
    # Each path stands for another content.
    monkeypatch.setattr(stage_settings, "digest_file", str)
    monkeypatch.setattr(Dataset, "check_human36m", lambda _: None)
    monkeypatch.setattr(threedpw, "_read_outline", cache(threedpw._read_outline))


def list_keys(model, prefix=""):
    """Yield the name and the field of each key, also within sections."""
    for name, field in model.model_fields.items():
        # An optional section is annotated as `Section | None`.
        section = (*get_args(field.annotation), field.annotation)[0]
        if field.description is None:
            yield from list_keys(section, f"{prefix}{name}.")
        else:
            yield prefix + name, field


def choose_value(key, field, dataset):
    """Choose a value that a key does not have yet."""
    if key == "exclude":
        return list(dataset.sequences)[:1]
    if key in VALUES:
        return VALUES[key]
    if get_origin(field.annotation) is Literal:
        return next(item for item in get_args(field.annotation) if item != field.default)
    assert isinstance(field.default, int | float), f"add a value for {key} to VALUES"
    return not field.default if isinstance(field.default, bool) else field.default + 1


def list_settings_files(values):
    """List those that the real rules need for a table, a page and exports, except for code."""
    dataset = read_dataset(values)
    folder = next(iter(dataset.sequences.values())).folder
    jobs = plan(values, ["results/table.csv", f"{folder}/page.html", f"{folder}/flow/flo"])
    return re.findall(r"/\.settings/(?!code/)(.*)\.json", "\n".join(jobs))


def describe(dataset, file):
    """What counts of a settings file. None if its sequence is gone."""
    if file.startswith("sequences/") and file.split("/")[1] not in dataset.sequences:
        return None
    return make_settings(dataset, file) | {"paths": None}


def try_keys(values, places):
    """Yield each place and key, with the settings files that it changes; None if it is refused."""
    dataset = read_dataset(values)
    before = {file: describe(dataset, file) for file in list_settings_files(values)}
    for prefix, model in places.items():
        for key, field in list_keys(model):
            # What the last one changes depends on the files.
            if key in (*PARTS, "allow_missing"):
                continue
            change = nested(prefix + key, choose_value(key, field, dataset))
            try:
                after = read_dataset(merge(values, change))
            except InputError:
                yield prefix, key, None
            else:
                yield (
                    prefix,
                    key,
                    {file for file in before if describe(after, file) != before[file]},
                )


def test_a_key_of_a_part_changes_only_the_file_of_that_part(files):
    places = {"flows.own.": FlowSettings, "finetunings.fast.": FinetuningSettings}
    places["estimators.mediapipe."] = EstimateSettings
    for name in ("filter", "paper", "guided"):
        algorithm = load_algorithms()[name]
        places[f"refinements.{algorithm.parts['refinement']}."] = algorithm.refinement
    for prefix, key, changed in try_keys(STUDY | DATA_SETS["sequences"] | WHOLE, places):
        assert changed, prefix + key
        names = [file.removeprefix("sequences/walk/") for file in changed - {"tables"}]
        own = "priors/mediapipe" if key == "error_mm" else prefix.rstrip(".").replace(".", "/")
        assert names == [own], key


@pytest.mark.slow
def test_any_other_key_changes_the_files_that_it_concerns_or_is_refused(files):
    wrong, is_accepted = defaultdict(list), defaultdict(bool)
    for name, data_set in DATA_SETS.items():
        places = {"": Config} | (
            {"sequences.walk.": SequenceEntry} if "sequences" in data_set else {}
        )
        for prefix, key, changed in try_keys(STUDY | data_set, places):
            is_accepted[prefix + key] |= changed is not None
            if changed is None:
                continue
            # With files for all estimates, nobody is searched for.
            if key in ("detector", "landmarks") and name == "a sequence with its own keys":
                continue
            allowed = "tables|" + CONCERNS.get(key, "sequences/.*|labels")
            is_within = all(re.fullmatch(allowed, file) for file in changed)
            if not is_within or bool(changed) == (key in WITHOUT_EFFECT):
                wrong[prefix + key].append(f"{name}: changes {changed}")
    assert not wrong, "\n".join(f"{key}: {cases}" for key, cases in wrong.items())
    # Otherwise, a wrong value would pass as a refused key.
    assert not [key for key in is_accepted if not is_accepted[key]]
