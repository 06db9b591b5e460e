"""A user's term joins the paper's energy, and the pose reports the value of each term."""

import sys
from pathlib import Path
from types import SimpleNamespace

from running.job import check_terms

import numpy as np
import pytest
import torch
from guided_scene import make_scene
from plans import read_dataset
from refining import refine_as_authors, refine_pose

from flowpose.errors import InputError
from flowpose.geometry.camera import PinholeCamera
from flowpose.paper.user_terms import POSE_TERM, UserTerm
from flowpose.settings import PaperWeights
from flowpose.types.pose import Keypoints

T = 8
SCENE = make_scene(T)
KEYPOINTS = Keypoints(SCENE.pose.joints_2d + np.float32([2, -1]), np.ones((T, 14)))
GIVEN = SCENE.pose, KEYPOINTS, SCENE.true_flows
CAMERA, TIME = PinholeCamera.from_header(SCENE.header), SCENE.header.time


@pytest.fixture(autouse=True)
def _in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    # Python would miss an edit within the same second.
    monkeypatch.setattr("sys.dont_write_bytecode", True)


def refine(residual=None, weight=1.0, **settings):
    """Refine the scene's pose, with a term whose function returns this expression."""
    if residual:
        code = f"import torch\ndef term(joints_3d, joints_2d, flow):\n    return {residual}\n"
        Path("my_terms.py").write_text(code)
        settings["terms"] = {"mine": {"function": "my_terms.py:term", "weight": weight}}
    return refine_as_authors(*GIVEN, CAMERA, TIME, steps=20, **settings)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("name", "residual"),
    [("flow", "joints_2d.diff(dim=0) - flow"), ("temporal", "joints_3d.diff(dim=0)")],
)
def test_a_users_copy_of_a_term_does_what_that_term_does(name, residual):
    built_in, without = refine(weights={name: 50}), refine(weights={name: 0})
    own = refine(residual, 50, weights={name: 0})
    assert own.terms["mine"] == pytest.approx(built_in.terms[name], rel=1e-3)
    assert own.terms[name] == (0, 0)
    change = np.abs(built_in.joints_3d - without.joints_3d).mean()
    assert np.abs(built_in.joints_3d - own.joints_3d).mean() < 0.01 * change


@pytest.mark.slow
@pytest.mark.parametrize(
    "residual",
    [
        "joints_3d.diff(n=2, dim=0)",
        "(0 * joints_3d).sqrt()",
        "joints_3d / 0",
        "1 / 0",
    ],
    ids=["acceleration", "infinite gradient", "infinite", "exception"],
)
def test_the_weight_0_changes_no_bit(residual):
    before, after = refine(), refine(residual, 0)
    for name in ("joints_3d", "joints_2d", "root_translation"):
        assert getattr(after, name).tobytes() == getattr(before, name).tobytes()
    assert after.terms == before.terms | {"mine": (0, 0)}


def test_the_value_of_a_term_is_its_weighted_loss_per_frame():
    """The smooth L1 loss of 3 is 2.5, and that of 0.5 is 0.125."""
    pose = refine("joints_2d[1:, 0] - joints_2d[1:, 0].detach() + torch.tensor([3, 0.5])", 4)
    assert pose.terms["mine"] == pytest.approx([4 * 2.625 * (T - 1) / T] * 2)


def refine_with(function, weight=1.0):
    return refine(terms={"mine": {"function": function, "weight": weight}})


def test_a_term_may_change_its_arguments_in_place():
    def term(joints_2d, flow, keypoints, initial_joints_3d):
        keypoints.zero_(), initial_joints_3d.zero_()
        return 0 * (joints_2d.mul_(3)[1:] + flow.add_(1))

    assert refine_with(term).joints_3d.tobytes() == refine().joints_3d.tobytes()


@pytest.mark.parametrize("minimum", [0, 0.5])
def test_a_term_that_is_met_throughout_is_no_error(minimum):
    first, last = refine(f"(joints_3d.abs() - 10).relu() + {minimum}").terms["mine"]
    assert first == last == pytest.approx(42 * minimum**2 / 2)


def test_a_term_that_starts_at_its_minimum_holds_the_pose_there():
    """The distance has no gradient in the first step."""

    def distance(joints_3d, initial_joints_3d):
        return ((joints_3d - initial_joints_3d).pow(2).sum(-1) + 1e-8).sqrt()

    held, free = refine_with(distance, 1e5), refine()
    assert held.terms["prior"][1] < 0.1 * free.terms["prior"][1]


def test_a_term_gets_the_arguments_that_it_names():
    def keypoint_term(confidence, keypoints, joints_2d, scale=1):
        return scale * confidence[..., None] * (joints_2d - keypoints)

    class Prior(torch.nn.Module):
        def forward(self, **arguments):
            return arguments["joints_3d"] - arguments["initial_joints_3d"]

    built_in = refine()
    for name, function in ("keypoints", keypoint_term), ("prior", Prior()):
        term = {"function": function, "weight": getattr(PaperWeights(), name)}
        own = refine(weights={name: 0}, terms={"mine": term})
        assert own.terms["mine"] == pytest.approx(built_in.terms[name], rel=1e-3)


def test_a_wrong_argument_is_named():
    with pytest.raises(InputError, match=r"terms.mine: .*named keypoint \(.*keypoints"):
        refine_with(lambda joints_2d, keypoint: joints_2d - keypoint)


@pytest.mark.slow
@pytest.mark.parametrize(
    "line", ["torch.set_grad_enabled(False)", "torch.set_default_dtype(torch.float16)"]
)
def test_a_file_may_change_pytorchs_settings_on_import(line):
    expected = refine("joints_3d.diff(n=2, dim=0)", 100)
    Path("my_terms.py").write_text(f"{Path('my_terms.py').read_text()}{line}\n")
    assert refine_with("my_terms.py:term", 100).terms == expected.terms


def test_the_terms_of_both_methods_add_up_to_the_first_and_the_last_loss():
    paper, guided = refine("joints_3d.diff(n=2, dim=0)", 100), refine_pose(*GIVEN, CAMERA, TIME)
    assert set(paper.terms) == {*PaperWeights.model_fields, "mine"}
    assert set(guided.terms) >= {"prior", "keypoints", "flow", "bones", "acceleration"}
    for pose in paper, guided:
        assert pose.loss[0] != pose.loss[-1]
        np.testing.assert_allclose(np.sum(list(pose.terms.values()), 0), pose.loss[[0, -1]], 1e-9)
        # Both begin at the estimate.
        assert pose.terms["prior"][0] == pytest.approx(0, abs=1e-9) != pose.terms["prior"][1]


@pytest.mark.parametrize(
    ("residual", "named"),
    [
        ("joints_3d.square().mean()", r"shape \(\).*5 to 8"),
        ("joints_3d.mean(0)", r"shape \(14, 3\)"),
        ("joints_3d.flatten()", r"shape \(336,\)"),
        ("joints_3d[0, 0]", r"shape \(3,\)"),
        ("joints_3d.detach()", "no gradient"),
        ("flow", "no gradient"),
        ("joints_2d.round()", "no gradient"),
        ("torch.nn.Linear(3, 3)(joints_3d.detach())", "no gradient"),
        ("joints_3d.norm(dim=-1).sub_(0.3)", "RuntimeError.*inplace"),
        ("joints_3d.detach().numpy()", "ndarray"),
        ("None", "NoneType"),
        ("joints_3d / 0", "residual is not finite"),
        ("(0 * joints_3d).sqrt()", "gradient.*not finite"),
        ("joints_2d - flow", r"(?s)RuntimeError.*line 3: return joints_2d - flow"),
    ],
)
def test_a_bad_residual_is_an_error_that_names_the_file(residual, named):
    with pytest.raises(InputError, match=named) as error:
        refine(residual)
    assert str(error.value).startswith("terms.mine: my_terms.py:term: ")


@pytest.mark.parametrize(
    ("name", "term", "named"),
    [
        ("mine", {"function": "my_term.py:term"}, r"mine.function: my_term.py.*my_terms.py"),
        ("mine", {"function": "my_terms.py"}, "mine.function: .*FILE.py:FUNCTION"),
        ("mine", {"files": ["table.csv"]}, "mine.files: table.csv"),
        ("mine", {"weight": -1}, "mine.weight: .*-1"),
        ("flow", {}, "flow: .*name"),
    ],
)
def test_bad_keys_of_a_term_are_refused_before_the_first_job(name, term, named):
    Path("my_terms.py").write_text("def term(flow): ...")
    terms = {name: {"function": "my_terms.py:term", "weight": 1} | term}
    config = {"videos": "a.mp4", "methods": [{"algorithm": "paper"}]}
    with pytest.raises(InputError, match=f"refinements.paper.terms.{named}"):
        read_dataset(config | {"refinements": {"paper": {"terms": terms}}})


@pytest.mark.parametrize(
    ("name", "named"),
    [("trem", "no function trem"), ("np", "no function np"), ("other", "named joints .*joints_3d")],
)
def test_a_wrong_function_is_refused_when_it_is_loaded(name, named):
    code = "def term(flow, n=1): import numpy as np\ndef other(flow, *, joints): ..."
    Path("my_terms.py").write_text(code)
    with pytest.raises(InputError, match=f"terms.mine: my_terms.py:{name}: .*{named}"):
        UserTerm("mine", f"my_terms.py:{name}", POSE_TERM)


@pytest.mark.slow
def test_the_check_before_a_training_leaves_no_module_of_a_term_to_the_network():
    Path("library").mkdir()
    Path("library/shared_name.py").touch()
    code = "import sys\nsys.path.append('library')\nimport shared_name\ndef term(flow): ..."
    Path("my_terms.py").write_text(code)
    presets = [{"terms": {"mine": {"function": "my_terms.py:term", "weight": 1}}}]
    check_terms(SimpleNamespace(config={"terms": {"refinements": presets, "finetunings": presets}}))
    assert "shared_name" not in sys.modules and "library" not in sys.path
