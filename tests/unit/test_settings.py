"""The settings of the method, as the API and the workflow share them."""

import inspect
import re
from pathlib import Path

import numpy as np
import pytest
from pydantic import ValidationError

import flowpose
from flowpose.api.settings import parse_flow, parse_part, parse_video
from flowpose.errors import InputError
from flowpose.settings import (
    EnergySettings,
    EstimateSettings,
    FinetuningSettings,
    FlowSettings,
    FrameSettings,
    PaperSettings,
    PoseSettings,
)

RECORDING = {"file": "recording.npz", "camera": "cam01"}
MEDIAPIPE = RECORDING | {"format": "mediapipe"}
METRO, DCPOSE = {"format": "metro", "file": "m.npz"}, {"format": "dcpose", "file": "d.json"}

PARTS = {
    "estimator": EstimateSettings,
    "flow": FlowSettings,
    "finetuning": FinetuningSettings,
    "refinement": PoseSettings,
}


def parse(**keyword):
    """Validate one keyword of the API."""
    ((name, value),) = keyword.items()
    if name in PARTS:
        return parse_part(name, value, PARTS[name])
    return getattr(parse_video(**{"frames": None, name: value}), name)


def problems(**keyword):
    with pytest.raises(InputError) as error:
        parse(**keyword)
    return str(error.value).splitlines()


def nested(name, value):
    """The key `a.b` as `{a: {b: value}}`."""
    first, _, rest = name.partition(".")
    return {first: nested(rest, value) if rest else value}


def test_the_exact_parts_have_the_papers_settings():
    refinement = parse_part("refinement", {"weights": {"flow": 3}}, PaperSettings)
    weights = {"prior": 400, "temporal": 300, "bones": 10000, "camera": 0.1, "keypoints": 0.01}
    assert refinement.weights.model_dump() == weights | {"flow": 3}
    flow = parse(flow="raft-exact")
    assert (parse(finetuning="exact").epochs, flow.iterations, flow.inference) == (8, 20, "exact")
    assert flow.precision == "float32"


def test_the_frames_have_the_defaults_of_an_own_video_and_any_key_replaces_them():
    default = parse(frames={})
    assert (default.rate, default.step, default.max_side) == (30, None, 320)
    for keys in ({"step": 2, "width": 99}, FrameSettings(step=2, width=99)):
        frames = parse(frames=keys)
        assert (frames.first, frames.step, frames.rate, frames.max_side) == (0, 2, None, None)


def test_a_part_is_a_name_or_its_settings_or_a_dictionary():
    keys = {"iterations": 6, "precision": "int8"}
    assert parse_flow("flow", "raft-int8") == parse(flow=keys) == parse(flow=FlowSettings(**keys))


def test_the_signatures_name_every_keyword():
    functions = [getattr(flowpose, name) for name in flowpose.__all__ if name.islower()]
    for function in (*functions, flowpose.Clip.from_arrays):
        for parameter in inspect.signature(function).parameters.values():
            assert parameter.kind not in (parameter.VAR_KEYWORD, parameter.VAR_POSITIONAL)
            assert parameter.annotation is not parameter.empty
    assert Path(flowpose.__file__).with_name("py.typed").exists()


@pytest.mark.parametrize(
    ("keys", "line"),
    [
        ({"refinement": "paper"}, "refinement: .*PoseSettings.*guided.*'paper'"),
        ({"refinement": {"steps": 3}}, "refinement.steps: "),
        ({"flow": "none"}, "flow: .*FlowSettings.*raft, .*'none'"),
        ({"flow": {"model": "dis", "weights": "a.pth"}}, "flow.weights: .*dis"),
        ({"flow": {"model": "raft_small"}}, "flow.weights: .*raft_small"),
        (
            {"flow": {"inference": "exact", "precision": "int8"}},
            "flow.precision: .*int8.*inference: fast",
        ),
        ({"flow": {"model": "folder:flows"}}, "flow: .*folder"),
    ],
)
def test_a_wrong_part_is_refused_before_the_video_is_read(keys, line):
    with pytest.raises(InputError, match=f"^{line}[^\n]*$"):
        flowpose.steps.extract_video("missing.mp4", "out", keys)


@pytest.mark.parametrize(
    ("name", "values", "allowed"),
    [
        ("frames.step", [0, 6.0, "three", True], r"\b1\b"),
        (
            "flow.model",
            ["raft"],
            "raft_large, raft_small, dis, ptlflow:MODEL, FILE.py:FUNCTION.*folder:PATH",
        ),
        ("refinement.sigma_bone_m", [0, np.inf, np.nan, True], r"\b0\b"),
        ("refinement.network", [3], "true.*false.*weights"),
        ("height", [0.3, 172, "1.7 m", True], r"0\.4.*2\.6"),
        ("crop", [[1, 2, 3], [1, 2, 0, 4], "people"], r"\[x, y, width, height\].*person"),
        ("person", ["smallest", 0], r"largest.*\b1\b"),
        ("intrinsics", [[1500, 960, 540], [0, 1, 2, 3], "1500 px"], r"\[fx, fy, cx, cy\]"),
        ("focal_length", ["26 cm", "-3 mm", "0.0 mm", "1e3 px", "px"], "1500 px.*26 mm"),
    ],
)
def test_a_value_that_is_not_allowed_is_named_with_what_is(name, values, allowed):
    for value in values:
        (line,) = problems(**nested(name, value))
        assert re.fullmatch(f"{name}: .*{allowed}.*{re.escape(repr(value))}", line)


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
    value = parse(**nested(name, given))
    for part in name.split(".")[1:]:
        value = getattr(value, part)
    assert value == expected and type(value) is type(expected)


def test_all_errors_are_named_at_once_and_unknown_keys_with_those_allowed():
    wrong, unknown = problems(finetuning={"epochs": "-1", "stpes": 1})
    assert re.fullmatch(r"finetuning.epochs: .*\b1\b.*-1", wrong)
    allowed = "mode, epochs, max_steps, learning_rate, batch_norm, loss, weights"
    assert unknown.startswith("finetuning.stpes: ") and allowed in unknown


@pytest.mark.parametrize("frames", [{"step": 3, "rate": 10}, {"width": 224, "max_side": 320}])
def test_two_keys_that_say_the_same_otherwise_are_refused(frames):
    one, other = frames
    both = f"{{{one}: {frames[one]}, {other}: null}}"
    (line,) = problems(frames=frames)
    assert line.startswith(f"frames.{one}: ") and f"frames={both}" in line


@pytest.mark.parametrize(
    ("short", "pose", "keypoints"),
    [
        (RECORDING, MEDIAPIPE, MEDIAPIPE),
        (METRO | {"keypoints": "d.json"}, METRO, DCPOSE | {"metro": "m.npz"}),
        ({"pose": MEDIAPIPE, "keypoints": DCPOSE}, MEDIAPIPE, DCPOSE),
        ({"keypoints": DCPOSE}, None, DCPOSE),
    ],
)
def test_estimates_are_of_a_pose_and_of_keypoints(short, pose, keypoints):
    estimates = parse(estimator=short)
    assert (estimates.pose, estimates.keypoints, estimates.are_tracked) == (pose, keypoints, False)


@pytest.mark.parametrize(
    ("estimates", "lines"),
    [
        (METRO, ["keypoints.file: "]),
        (
            {"pose": {"file": "m.npz"}, "keypoints": {"format": "openpose", "file": "a.json"}},
            [
                "keypoints.file: .*format, folder",
                "keypoints.folder: ",
                "pose.format: .*mediapipe, metro, model, ",
            ],
        ),
        ({"pose": DCPOSE}, ["pose.format: .*mediapipe, metro, model, "]),
    ],
)
def test_a_format_wants_its_own_keys_and_no_others(estimates, lines):
    for line, expected in zip(problems(estimator=estimates), lines, strict=True):
        assert re.match(f"estimator.{expected}", line)


def test_settings_cannot_be_changed():
    with pytest.raises(ValidationError, match="frozen"):
        EnergySettings().sigma_flow_m = 1.0


@pytest.mark.parametrize("null", [None, "null"], ids=["in a file", "on the command line"])
def test_null_takes_back_only_its_own_key(null):
    def frames(name):
        chosen = parse(frames={name: null})
        return chosen.step, chosen.rate, chosen.max_side

    assert frames("width") == frames("step") == (None, 30, 320)
    assert frames("rate") == (5, None, 320)
