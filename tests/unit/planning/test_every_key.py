"""With any data set and either method, a key of the config outdates the results that depend on
it, and no others. If it would change nothing, it is refused."""

import re
from collections import defaultdict
from functools import cache, reduce
from itertools import product
from pathlib import Path
from typing import Literal, get_args, get_origin

import mini_3dpw
import pytest
from plans import plan
from pydantic import BaseModel
from test_settings import nested

from flowpose.errors import InputError
from flowpose.settings import merge
from planning import threedpw
from planning.configuration import Config, SequenceEntry, Variant
from planning.dataset import Dataset

GIVEN = {"format": "npz", "file": "walk.npz"}
CAMERAS = ["60457274", "54138969"]
DATA_SETS = {
    "sequences": {"sequences": {"walk": {"video": "a.mp4"}}},
    "a sequence with its own keys": {
        "sequences": {
            "walk": {"video": "a.mp4", "estimates": GIVEN, "fps": 50, "frames": {"rate": 5}}
        }
    },
    "video": {"video": "a.mp4"},
    "videos": {"videos": "videos"},
    "Human3.6M": {"human36m": {}},
    "Human3.6M from raw files": {"human36m": {"raw": {"S9": "raw"}}},
    "3DPW": {"threedpw": {}},
}
OTHER_MODEL = {"dis": "raft_large", "raft_large": "dis"}
# For each key whose type does not suggest a value. It differs from that of every data set above.
VALUES = {
    "ablation": {"row": {"cycles": 3}},
    "action": "Walking",
    "cache_folder": "other",
    "compared_with": "as estimated",
    "crop": [0, 0, 64, 64],
    "custom": {"threshold": 1},
    "dataset": "other",
    "downloads": {"other": {"url": "https://example.org/other.zip"}},
    "estimates.keypoints": {"format": "coco", "file": "{sequence}.json"},
    "estimates.pose": {"format": "npz", "file": "{sequence}.pose.npz"},
    "exports": ["pose.bvh"],
    "finetuning.limb_width": "9 px",
    "finetuning.max_steps": 7,
    "flow.crop_model": lambda config: OTHER_MODEL[config["flow"]["model"]],
    "flow.model": lambda config: OTHER_MODEL[config["flow"]["model"]],
    "flow.weights": "other.pth",
    "focal_length": "26 mm",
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
    "intrinsics": [500, 500, 100, 100],
    "mediapipe_model": "other.tflite",
    "metrics": ["epe_px"],
    "person": 2,
    "pose.smooth": "gaussian",
    "published.epe_px": [3, 2, 1],
    "published.mpjpe_mm": [2, 1],
    "results": "other",
    "sequences": {"run": {"video": "c.mp4"}},
    "subject": "S1",
    "threedpw.folder": "other",
    "threedpw.videos": ["walk"],
    "true_flow": {"folder": "flow"},
    "truth": {"format": "annotated", "file": "truth.npz"},
    "video": "c.mp4",
    "videos": "other",
}
# These decide what runs, and where. They must not outdate any result.
WITHOUT_EFFECT = (
    "allow_full_disk",
    "allow_long_run",
    "custom",
    "device",
    "downloads",
    "exports",
    "keep",
    "results",
    "skip_failed",
)
# The results of a sequence that a section may change. Other sections may change all of them.
SCORES = r"|.*scores.*|figure|flo"
AFTER = {
    "published": "",
    "metrics": "",
    "control": "",
    "subject": "",
    "action": "",
    "dataset": "",
    "compared_with": "",
    "truth": r"truth" + SCORES,
    "flow": r"(network_)?flow_\d|weights_.*|pose_[1-9]" + SCORES,
    # It decides the default of `frames.jpeg`.
    "finetuning.mode": ".*",
    "finetuning": r"flow_[1-9]|weights_[1-9]|pose_[1-9]" + SCORES,
    "pose": r"flow_[1-9]|pose_[1-9]" + SCORES,
    "height": r"flow_[1-9]|pose_[1-9]" + SCORES,
    "paper": r"flow_2|weights_2|pose_1" + SCORES,
}


@pytest.fixture
def files(tmp_path, monkeypatch):
    """The files by which the data sets find their sequences."""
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
    monkeypatch.setattr(Dataset, "check_human36m", lambda _: None)
    monkeypatch.setattr(threedpw, "_read_outline", cache(threedpw._read_outline))


def list_keys(model, prefix=""):
    """Yield the name and the field of each key, also within sections."""
    for name, field in model.model_fields.items():
        # An optional section is annotated as `Section | None`.
        section = (*get_args(field.annotation), field.annotation)[0]
        if isinstance(section, type) and issubclass(section, BaseModel):
            yield from list_keys(section, f"{prefix}{name}.")
        else:
            yield prefix + name, field


def choose_value(key, field, dataset):
    """Choose a value that a key does not have yet."""
    if key in VALUES:
        return VALUES[key](dataset.config) if callable(VALUES[key]) else VALUES[key]
    *sections, last = key.split(".")
    section = reduce(lambda parent, name: parent[name] or {}, sections, dataset.config)
    value = section.get(last, field.default)
    if get_origin(field.annotation) is Literal:
        return next(item for item in get_args(field.annotation) if item not in (value, "auto"))
    assert isinstance(value, int | float), f"add a value for {key} to VALUES"
    return not value if isinstance(value, bool) else value + 1


def list_places(values):
    """Yield each place for keys, with a config that has it, and the field of each of its keys."""
    fields = dict(list_keys(Config))
    yield "", values, fields
    if "sequences" in values:
        yield "sequences.walk.", values, dict(list_keys(SequenceEntry))
    # A row passes its sections on as they are, so one key of each is enough.
    of_row = {"compared_with": None}
    for name in dict(list_keys(Variant)).keys() - of_row.keys():
        key = next(key for key in fields if f"{key}.".startswith(f"{name}."))
        of_row[key] = fields[key]
    row = {"ablation": {"row": {"compared_with": "as configured"}}}
    yield "ablation.row.", values | row, of_row


def list_keys_of_results(values):
    """Give `Job.key` of each result that leads to a table, a figure or an export of the flow."""
    dataset = Dataset(values)
    tables = ["table", "ablation"] if dataset.config["ablation"] else ["table"]
    paths = [f"{dataset.folder}/{name}.csv" for name in tables]
    for name in dataset.sequences:
        paths += [f"{dataset.folder}/{name}/{file}" for file in ("figure.png", "whole_flow/flo")]
    return {
        (job.wildcards.get("sequence"), Path(path).name.partition(".")[0]): job.key
        for path, job in plan(values, paths).items()
        if path.startswith(dataset.folder)
    }


def try_keys(values):
    """Yield each key, with the keys of the results before and after; None if it is refused."""
    for prefix, before, fields in list_places(values):
        dataset, keys = Dataset(before), list_keys_of_results(before)
        for key, field in fields.items():
            after = merge(before, nested(prefix + key, choose_value(key, field, dataset)))
            try:
                yield prefix, key, keys, list_keys_of_results(after)
            except InputError:
                yield prefix, key, keys, None


@pytest.mark.slow
def test_a_key_changes_the_results_that_depend_on_it_or_is_refused(files):
    wrong, is_accepted = defaultdict(list), defaultdict(bool)
    for (name, data_set), mode in product(DATA_SETS.items(), ("ours", "paper")):
        for prefix, key, old, new in try_keys({"dataset": "mine", "mode": mode} | data_set):
            is_accepted[prefix + key] |= new is not None
            # What `allow_missing` changes depends on the files.
            if new is None or key == "allow_missing":
                continue
            section = key.partition(".")[0]
            changed = {place for place in old.keys() & new.keys() if old[place] != new[place]}
            if (old == new) != (section in WITHOUT_EFFECT):
                wrong[prefix + key].append(f"{name}, {mode}: changes {changed}")
            allowed = AFTER.get(key, AFTER.get(section, ".*"))
            if others := [
                item for title, item in changed if title and not re.fullmatch(allowed, item)
            ]:
                wrong[prefix + key].append(f"{name}, {mode}: also changes {others}")
    assert not wrong, "\n".join(f"{key}: {cases}" for key, cases in wrong.items())
    # Otherwise, a wrong value would pass as a refused key.
    assert not [key for key in is_accepted if not is_accepted[key]]
