"""The settings of the method, as the API and the workflow share them."""

from pathlib import Path

import numpy as np
import pytest
from pydantic import ValidationError

from flowpose import Settings
from flowpose.errors import InputError
from flowpose.settings import EnergySettings

RECORDING = {"file": "recording.npz", "camera": "cam01"}
MEDIAPIPE = RECORDING | {"format": "mediapipe"}
METRO, DCPOSE = {"format": "metro", "file": "m.npz"}, {"format": "dcpose", "file": "d.json"}

EXACT = {"algorithm": "paper", "flow": "raft-exact", "finetuning": "exact"}


def problems(**values):
    with pytest.raises(InputError) as error:
        Settings.parse(values)
    return str(error.value).splitlines()


def nested(name, value):
    """The key `a.b` as `{a: {b: value}}`."""
    first, _, rest = name.partition(".")
    return {first: nested(rest, value) if rest else value}


def test_the_exact_parts_have_the_papers_settings():
    settings = Settings.parse(EXACT | {"refinement": {"weights": {"flow": 3}}})
    weights = {"prior": 400, "temporal": 300, "bones": 10000, "camera": 0.1, "keypoints": 0.01}
    assert settings.refinement.weights.model_dump() == weights | {"flow": 3}
    assert (settings.cycles, settings.finetuning.epochs, settings.flow.iterations) == (2, 8, 20)
    assert (settings.flow.precision, settings.flow.inference) == ("float32", "exact")


def test_the_defaults_are_those_of_an_own_video_and_any_key_replaces_them():
    video = Settings.parse({})
    assert (video.crop, video.frames.rate, video.frames.step) == ("person", 30, None)
    assert (video.flow.model, video.refinement.flow, video.cycles) == ("dis", "sparse", 1)
    changed = Settings.parse({"crop": None, "frames": {"step": 2, "width": 99}})
    frames = changed.frames
    assert (changed.crop, frames.step, frames.rate, frames.max_side) == (None, 2, None, None)
    paper = Settings.parse({"algorithm": "paper"})
    assert (paper.frames, paper.flow.model, paper.crop_flow) == (video.frames, "raft_large", None)
    smoothed = Settings.parse({"algorithm": "filter"})
    assert (smoothed.refinement.filter, smoothed.flow) == ("gaussian", None)


@pytest.mark.parametrize(
    ("keys", "model", "crop_model"),
    [
        ({}, "dis", "dis"),
        ({"flow": "raft", "crop_flow": None}, "raft_large", "raft_large"),
        ({"crop_flow": "raft-int8"}, "dis", "raft_large"),
        ({"crop_flow": "none"}, "dis", None),
        ({"flow": {"model": "folder:flows"}}, "folder:flows", None),
    ],
)
def test_the_crops_get_the_estimator_of_the_first_flow_by_default(keys, model, crop_model):
    settings = Settings.parse(keys)
    assert settings.flow.model == model
    assert (settings.crop_flow and settings.crop_flow.model) == crop_model


@pytest.mark.parametrize(
    ("keys", "line"),
    [
        ({"algorithm": "both"}, "algorithm: expected one of filter, paper, guided, found 'both'"),
        ({"finetuning": "fast"}, "finetuning: guided has no such part"),
        ({"algorithm": "filter", "flow": "dis"}, "flow: filter has no such part"),
        ({"algorithm": "paper", "crop_flow": "dis"}, "crop_flow: paper has no such part"),
        ({"algorithm": "paper", "flow": "dis"}, "flow: dis is no network"),
        ({"algorithm": "paper", "refinement": {"repair": True}}, "refinement.repair: unknown key"),
        ({"refinement": "paper"}, "refinement: expected a dictionary or one of guided, "),
        ({"flow": "none"}, "flow: expected a dictionary or one of raft, "),
        ({"flow": {"model": "dis", "weights": "a.pth"}}, "flow.weights: no effect with dis"),
        ({"flow": {"model": "raft_small"}}, "flow.weights: must be set for raft_small"),
        ({"flow": {"inference": "exact", "precision": "int8"}}, "flow.precision: int8 needs"),
        ({"crop_flow": {"model": "raft_small"}}, "crop_flow.weights: must be set for"),
        ({"crop_flow": {"model": "folder:flows"}}, "crop_flow: cannot be a folder"),
    ],
)
def test_a_part_that_does_not_fit_the_method_is_refused(keys, line):
    (found,) = problems(**keys)
    assert found.startswith(line)


@pytest.mark.parametrize(
    ("name", "values", "allowed"),
    [
        ("frames.step", [0, 6.0, "three", True], "an integer of at least 1"),
        (
            "flow.model",
            ["raft"],
            "raft_large, raft_small, dis, ptlflow:MODEL, FILE.py:FUNCTION or folder:PATH",
        ),
        ("refinement.sigma_bone_m", [0, np.inf, np.nan, True], "a number above 0"),
        ("refinement.network", [3], "true, false, or the path of weights"),
        ("height", [0.3, 172, "1.7 m", True], "a height in m, from 0.4 to 2.6"),
        (
            "crop",
            [[1, 2, 3], [1, 2, 0, 4], "people"],
            "[x, y, width, height] in whole px, or person",
        ),
        ("person", ["smallest", 0], "largest, or a number of at least 1"),
        ("intrinsics", [[1500, 960, 540], [0, 1, 2, 3], "1500 px"], "[fx, fy, cx, cy] in px"),
        (
            "focal_length",
            ["26 cm", "-3 mm", "0.0 mm", "1e3 px", "px"],
            "a length with its unit, such as 1500 px or 26 mm",
        ),
        ("frames", [None], "keys with values"),
    ],
)
def test_a_value_that_is_not_allowed_is_named_with_what_is(name, values, allowed):
    for value in values:
        assert problems(**nested(name, value)) == [f"{name}: expected {allowed}, found {value!r}"]


@pytest.mark.parametrize(
    ("name", "given", "expected"),
    [
        # As the command line and tables give them.
        ("crop", ["0", "0", "10", "20"], (0, 0, 10, 20)),
        ("crop", "[0, 0, 10, 20]", (0, 0, 10, 20)),
        ("crop", "null", None),
        ("refinement.sigma_bone_m", "1e-4", 1e-4),
        ("refinement.network", "false", False),
        ("person", "3", 3),
        ("focal_length", "0.5mm", "0.5mm"),
        ("flow.weights", "007", "007"),
        ("flow.weights", "~/raft.pth", str(Path.home() / "raft.pth")),
        # As Python gives them.
        ("crop", np.array([0, 0, 10, 20]), (0, 0, 10, 20)),
        ("height", np.float64(1.7), 1.7),
        ("flow.weights", Path("raft.pth"), "raft.pth"),
    ],
)
def test_texts_and_python_values_are_converted(name, given, expected):
    value = Settings.parse(nested(name, given))
    for part in name.split("."):
        value = getattr(value, part)
    assert value == expected and type(value) is type(expected)


def test_all_errors_are_named_at_once_and_unknown_keys_with_those_allowed():
    assert problems(algorithm="paper", cycles="-1", finetuning={"stpes": 1}) == [
        "cycles: expected an integer of at least 1, found -1",
        "finetuning.stpes: unknown key; allowed: mode, epochs, max_steps, learning_rate, "
        "batch_norm, loss, "
        "limb_width",
    ]


@pytest.mark.parametrize("frames", [{"step": 3, "rate": 10}, {"width": 224, "max_side": 320}])
def test_two_keys_that_say_the_same_otherwise_are_refused(frames):
    one, other = frames
    both = f"{{{one}: {frames[one]}, {other}: null}}"
    expected = f"frames.{one}: {other} is set, too; set one of them to null: frames={both}"
    assert problems(frames=frames) == [expected]


@pytest.mark.parametrize(
    ("short", "pose", "keypoints"),
    [
        (RECORDING, MEDIAPIPE, MEDIAPIPE),
        (METRO | {"keypoints": "d.json"}, METRO, DCPOSE),
        ({"pose": MEDIAPIPE, "keypoints": DCPOSE}, MEDIAPIPE, DCPOSE),
        ({"keypoints": DCPOSE}, None, DCPOSE),
    ],
)
def test_estimates_are_of_a_pose_and_of_keypoints(short, pose, keypoints):
    estimates = Settings.parse({"estimator": short}).estimator
    assert (estimates.pose, estimates.keypoints, estimates.are_tracked) == (pose, keypoints, False)


@pytest.mark.parametrize(
    ("estimates", "lines"),
    [
        (METRO, ["keypoints.file: this key must be set"]),
        (
            {"pose": {"file": "m.npz"}, "keypoints": {"format": "openpose", "file": "a.json"}},
            [
                "keypoints.file: unknown key; allowed: format, folder",
                "keypoints.folder: this key must be set",
                "pose.format: expected one of mediapipe, metro, mmpose_3d, ",
            ],
        ),
        ({"pose": DCPOSE}, ["pose.format: expected one of mediapipe, metro, mmpose_3d, "]),
    ],
)
def test_a_format_wants_its_own_keys_and_no_others(estimates, lines):
    for line, expected in zip(problems(estimator=estimates), lines, strict=True):
        assert line.startswith(f"estimator.{expected}")


def test_settings_cannot_be_changed():
    with pytest.raises(ValidationError, match="frozen"):
        EnergySettings().sigma_flow_m = 1.0


@pytest.mark.parametrize("null", [None, "null"], ids=["in a file", "on the command line"])
def test_null_takes_back_only_its_own_key(null):
    def frames(name):
        chosen = Settings.parse({"frames": {name: null}}).frames
        return chosen.step, chosen.rate, chosen.max_side

    assert frames("width") == frames("step") == (None, 30, 320)
    assert frames("rate") == (5, None, 320)
