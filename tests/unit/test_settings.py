"""The settings of the method, as the API and the workflow share them."""

from pathlib import Path

import numpy as np
import pytest
from pydantic import ValidationError

from flowpose.errors import InputError
from flowpose.pipeline import make_plan
from flowpose.settings import EnergySettings, Settings, merge

RECORDING = {"file": "recording.npz", "camera": "cam01"}
MEDIAPIPE = RECORDING | {"format": "mediapipe"}
METRO, DCPOSE = {"format": "metro", "file": "m.npz"}, {"format": "dcpose", "file": "d.json"}

EXACT = {"mode": "paper", "finetuning": {"mode": "exact"}}


def problems(**values):
    with pytest.raises(InputError) as error:
        Settings.parse(values)
    return str(error.value).splitlines()


def nested(name, value):
    """The key `a.b` as `{a: {b: value}}`."""
    first, _, rest = name.partition(".")
    return {first: nested(rest, value) if rest else value}


def test_paper_mode_has_the_papers_settings():
    settings = Settings.parse(EXACT | {"paper": {"weights": {"flow": 3}}})
    weights = {"prior": 400, "temporal": 300, "bones": 10000, "camera": 0.1, "keypoints": 0.01}
    assert settings.paper.weights.model_dump() == weights | {"flow": 3}
    assert (settings.cycles, settings.finetuning.epochs, settings.flow.iterations) == (2, 8, 20)
    assert (settings.frames.first, settings.frames.step, settings.flow.precision) == (1, 5, "exact")


def test_the_preset_gives_defaults_that_any_key_replaces():
    video = Settings.parse({"preset": "video"})
    assert (video.crop, video.frames.rate, video.frames.step) == ("person", 30, None)
    assert (video.flow.model, video.flow.adaptation, video.pose.flow) == ("dis", "fuse", "sparse")
    changed = Settings.parse({"preset": "video", "crop": None, "frames": {"step": 2, "width": 99}})
    frames = changed.frames
    assert (changed.crop, frames.step, frames.rate, frames.max_side) == (None, 2, None, None)
    # The paper's method gets only the frames of the preset.
    paper = Settings.parse({"preset": "video", "mode": "paper"})
    assert (paper.frames, paper.flow.model) == (video.frames, "raft_large")


@pytest.mark.parametrize(
    ("method", "name", "value", "line"),
    [
        ({"mode": "paper"}, "height", 1.7, "height: no effect in mode: paper"),
        ({"mode": "paper"}, "pose.repair", True, "pose: no effect in mode: paper"),
        ({"mode": "paper"}, "flow.adaptation", "fuse", "flow.adaptation: mode: paper has only"),
        (EXACT, "flow.precision", "auto", "flow.precision: finetuning.mode: exact needs exact,"),
        (
            {"flow": {"adaptation": "finetune"}},
            "finetuning.limb_width",
            "2 %",
            "finetuning.limb_width: no effect without mode: paper",
        ),
        (
            {"mode": "paper", "flow": {"model": "dis"}},
            "flow.adaptation",
            "finetune",
            "flow.adaptation: finetune needs",
        ),
        (
            {"mode": "paper", "flow": {"adaptation": "none"}},
            "finetuning.epochs",
            2,
            "finetuning.epochs: no effect",
        ),
        (
            {"mode": "paper", "estimates": {"pose": {"format": "none"}}},
            "paper.weights.bones",
            1,
            "paper.weights.bones: no effect without a 3D pose",
        ),
        ({"estimates": {"format": "npz", "file": "a.npz"}}, "person", 2, "person: no effect with"),
        (
            {"estimates": {"format": "people", "file": "a.h5"}},
            "mediapipe_model",
            "a",
            "mediapipe_m",
        ),
        ({}, "paper.steps", 9, "paper: no effect without mode: paper"),
        ({"flow": {"adaptation": "fuse"}}, "finetuning.epochs", 9, "finetuning: no effect without"),
        ({"flow": {"model": "dis"}}, "finetuning.epochs", 9, "finetuning: no effect without"),
        ({"flow": {"model": "dis"}}, "flow.weights", "a.pth", "flow.weights: no effect with flow"),
        (
            {"flow": {"model": "dis"}},
            "flow.adaptation",
            "finetune",
            "flow.adaptation: finetune",
        ),
        ({"pose": {"smooth": "gaussian"}}, "pose.repair", False, "pose.repair: no effect with"),
        (
            {"pose": {"follow_flow": False}},
            "pose.energy.sigma_flow_m",
            1,
            "pose.energy.sigma_flow_m",
        ),
        ({}, "flow.model", "raft_small", "flow.weights: must be set for raft_small"),
        ({"preset": "video"}, "flow.crop_model", "raft_small", "flow.weights: must be set for"),
        ({}, "flow.crop_model", "raft_small", "flow.crop_model: must be dis or flow.model"),
        ({"mode": "paper"}, "flow.crop_model", "dis", "flow.crop_model: no effect in mode: paper"),
        ({"flow": {"adaptation": "none"}}, "flow.crop_model", "dis", "flow.crop_model: no effect"),
    ],
)
def test_a_key_without_effect_in_the_chosen_method_is_refused(method, name, value, line):
    Settings.parse(method)
    (found,) = problems(**merge(method, nested(name, value)))
    assert found.startswith(line)


def test_keys_that_are_true_of_the_papers_method_are_accepted():
    Settings.parse({"mode": "paper", "height": None, "pose": {}, "flow": {"precision": "exact"}})


def test_one_key_gives_raft_on_the_person_of_an_own_video_and_keeps_the_first_flow():
    plain, mixed = (
        make_plan(Settings.parse({"preset": "video", "flow": flow})).steps
        for flow in ({}, {"crop_model": "raft_large", "iterations": 3})
    )
    assert [name for name in mixed if mixed[name] != plain.get(name)] == ["flow_1"]
    assert mixed["flow_1"].inputs["weights"] == "weights_0"
    assert mixed["flow_1"].settings["flow"]["model"] == "raft_large"


def test_a_variant_drops_the_keys_that_have_no_effect_in_it():
    raft = {"flow": {"weights": "raft.pth", "iterations": 3}}
    assert Settings.parse_changed(raft, {"flow": {"model": "dis"}}).flow.adaptation == "fuse"
    with pytest.raises(InputError, match=r"^flow.iterations: no effect with flow.model: dis$"):
        Settings.parse_changed(raft, {"flow": {"model": "dis", "iterations": 4}})


@pytest.mark.parametrize(
    ("name", "values", "allowed"),
    [
        ("frames.step", [0, 6.0, "three", True], "an integer of at least 1"),
        (
            "flow.model",
            ["raft"],
            "raft_large, raft_small, dis, ptlflow:MODEL, FILE.py:FUNCTION or folder:PATH",
        ),
        ("pose.energy.sigma_bone_m", [0, np.inf, np.nan, True], "a number above 0"),
        ("pose.network", [3], "true, false, or the path of weights"),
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
        ("pose.energy.sigma_bone_m", "1e-4", 1e-4),
        ("pose.network", "false", False),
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
    assert problems(cycles="-1", finetuning={"stpes": 1}) == [
        "cycles: expected an integer of at least 0, found -1",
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
    estimates = Settings.parse({"estimates": short}).estimates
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
    for line, expected in zip(problems(estimates=estimates), lines, strict=True):
        assert line.startswith(f"estimates.{expected}")


def test_settings_cannot_be_changed():
    with pytest.raises(ValidationError, match="frozen"):
        EnergySettings().sigma_flow_m = 1.0


@pytest.mark.parametrize("null", [None, "null"], ids=["in a file", "on the command line"])
def test_null_takes_back_only_its_own_key(null):
    def frames(preset, name):
        chosen = Settings.parse({"preset": preset, "frames": {name: null}}).frames
        return chosen.step, chosen.rate, chosen.max_side

    assert frames("video", "width") == frames("video", "step") == (None, 30, 320)
    assert frames("video", "rate") == (5, None, 320)
    assert frames("none", "step") == frames("none", "rate") == (5, None, None)
