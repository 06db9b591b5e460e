"""The keys `terms`, `weights`, `target` and `trained` of a finetuning."""

import logging
from copy import deepcopy
from pathlib import Path

import numpy as np
import pandas as pd
import pytest
import torch
from guided_scene import make_scene
from one_convolution import make_network
from plans import make_settings, read_dataset, touch
from scipy.ndimage import map_coordinates
from torchvision.models.optical_flow import raft_small

from flowpose.errors import InputError, ModelError
from flowpose.flow.networks.fast_weights import FITS_FRAMES, is_marked
from flowpose.flow.networks.raft.network import RaftNetwork
from flowpose.paper.finetune import finetune
from flowpose.paper.supervision import Supervision
from flowpose.paper.targets import draw_target
from flowpose.paper.training import photometric
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.paper.user_functions import load_functions
from flowpose.settings import FinetuningSettings

# RAFT pads the height by 14 px on each side. A fast step's window leaves out columns at the left.
SCENE = make_scene(3, (100, 236))
FLOWS = np.full(SCENE.true_flows.shape, 0.25, np.float32)
CONFIDENCE = np.linspace(0, 1, 3 * 14).reshape(3, 14)


def make_raft():
    torch.manual_seed(0)
    return RaftNetwork(raft_small().eval(), 1)


def run(network=None, options=None, **keys):
    network = network or make_network()
    settings = FinetuningSettings.parse({"epochs": 1, "batch_norm": "frozen", **keys})
    arguments = SCENE.frames, SCENE.pose, network, settings, options or TrainingOptions()
    return finetune(*arguments, FLOWS, SCENE.header, confidence=CONFIDENCE, sequence="walk")


def as_term(function, weight=1):
    return {"terms": {"mine": {"function": function, "weight": weight}}}


def list_changed(network, **keys):
    before = deepcopy(network.model.state_dict())
    run(network, **keys)
    return {name for name, new in network.model.state_dict().items() if not new.equal(before[name])}


@pytest.mark.parametrize(
    ("make", "mode"), [(make_raft, "fast"), (make_raft, "exact"), (make_network, "fast")]
)
def test_all_arguments_of_a_term_share_the_pixels_of_one_window(make, mode):
    def term(**arguments):
        calls.append({name: value.detach().clone() for name, value in arguments.items()})
        return arguments["flow"]

    calls, network = [], make()
    run(network, mode=mode, max_steps=1, limb_width="4 px", **as_term(term))
    given, joints = calls[-1], SCENE.pose.joints_2d
    assert {value.dtype for value in given.values()} == {torch.float32}
    (t,) = (t for t in (0, 1) if np.allclose(given["confidence"], CONFIDENCE[t]))
    x, y = origin = np.rint(joints[t, 0] - given["joints_2d"][0].numpy()).astype(int)
    height, width = given["flow"].shape[2:]
    is_window = (make, mode) == (make_raft, "fast")
    assert (height, y) == (100, 0) and (x > 0) == (width < 236) == is_window
    np.testing.assert_allclose(given["next_joints_2d"], joints[t + 1] - origin, atol=1e-4)

    def cut(image):
        return torch.tensor(image[y : y + height, x : x + width]).permute(2, 0, 1)[None].float()

    target = draw_target(FLOWS[t], SCENE.pose, t, "4 px", clips=mode == "fast")
    wholes = {"frame": SCENE.frames[t] / 255, "initial_flow": FLOWS[t], "target": target}
    for name, whole in wholes.items():
        torch.testing.assert_close(given[name], cut(whole))
    rows, columns = np.indices((height, width))
    ends = np.array([rows + y, columns + x]) + given["flow"][0].flip(0).numpy()
    channels = np.moveaxis(SCENE.frames[t + 1] / 255, -1, 0)
    warped = [map_coordinates(each, ends, order=1, mode="nearest") for each in channels]
    np.testing.assert_allclose(given["warped_frame"][0], warped, atol=1e-4)
    assert is_marked(network.model, FITS_FRAMES)


@pytest.mark.slow
@pytest.mark.parametrize("loss", ["smooth_l1", "l1", "l2"])
def test_a_term_can_take_the_place_of_the_built_in_one(loss):
    networks = make_network(), make_network()
    built_in = run(networks[0], loss=loss, weights={"target": 3})
    term = as_term(lambda flow, target: flow - target, 3)
    own = run(networks[1], loss=loss, weights={"target": 0}, **term)
    np.testing.assert_allclose(own, built_in, rtol=1e-5)
    torch.testing.assert_close(*(each.model.weight for each in networks))
    assert built_in[0, 1] == pytest.approx(3 * run(loss=loss)[0, 1], rel=0.01)
    assert not is_marked(networks[1].model, FITS_FRAMES)


def test_only_what_a_term_asks_for_is_computed(monkeypatch):
    monkeypatch.setattr(photometric, "warp", None)
    monkeypatch.setattr(Supervision, "read", None)
    np.testing.assert_array_equal(run(**as_term(lambda flow: flow[flow > 99])), run())


def test_the_log_has_each_term_also_after_resuming(tmp_path, caplog):
    caplog.set_level(logging.INFO)
    saved, keys = [], {"epochs": 2, "weights": {"photometric": 2}}
    keys |= as_term(lambda flow: 0 * flow + 3, 0.5)
    options = TrainingOptions(save=lambda x: saved.append(deepcopy(x)), loss_csv=tmp_path / "a.csv")
    run(options=options, **keys)
    run(options=TrainingOptions(saved[0], loss_csv=tmp_path / "b.csv"), **keys)
    steps = pd.read_csv(tmp_path / "a.csv")
    assert steps.equals(pd.read_csv(tmp_path / "b.csv")) and steps["mine"].tolist() == [1.25] * 4
    np.testing.assert_allclose(steps["loss"], steps.iloc[:, 4:].sum(axis=1), rtol=1e-5)
    assert list(steps)[4:] == ["target", "photometric", "mine"] and ", mine 1.25" in caplog.text


@pytest.mark.parametrize(
    ("keys", "error", "message"),
    [
        (as_term(lambda joints_3d: 0), InputError, "terms.mine: .*joints_3d.*warped_frame"),
        (as_term(lambda frame: frame), InputError, "terms.mine: .*no gradient.*flow or warped"),
        (as_term(lambda flow: (flow + 5).round()), InputError, "terms.mine: .*no gradient"),
        (as_term(lambda flow: flow / 0), InputError, "terms.mine: .*not finite"),
        (as_term(lambda flow: (0 * flow).sqrt()), InputError, "terms.mine: the gradient.*finite"),
        (as_term(lambda flow: flow.numpy()), InputError, "terms.mine: .*tensor, found ndarray"),
        (as_term(lambda flow: flow[3]), ModelError, "terms.mine: IndexError"),
        ({"terms": {"target": {"function": print, "weight": 1}}}, InputError, "terms.target"),
        ({"weights": {"target": 0}}, InputError, "weights: .*max_steps: 0"),
        ({"target": "mine.py"}, InputError, "target: .*FILE.py:FUNCTION"),
        ({"target": lambda flow: flow}, InputError, "target: .*flow.*frame_number"),
        ({"target": lambda target: None}, InputError, r"target: .*\(100, 236, 2\), found None"),
        ({"target": lambda target: target.T}, InputError, r"found .*\(2, 236, 100\)"),
        ({"target": lambda target: target + np.inf}, InputError, "target: .*infinite"),
        ({"trained": []}, InputError, "trained: .*weight, bias"),
    ],
)
def test_a_wrong_key_or_function_is_named(keys, error, message):
    with pytest.raises(error, match=message):
        run(**keys)


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["fast", "exact"])
def test_a_target_that_returns_the_built_in_one_changes_nothing(mode):
    expected = run(make_raft(), mode=mode)
    np.testing.assert_array_equal(
        run(make_raft(), mode=mode, target=lambda target: target), expected
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    "unknown",
    [
        lambda target: target * [np.nan, 1],
        lambda target: np.ma.masked_all(target.shape),
        lambda target: torch.full(target.shape, torch.nan),
    ],
)
def test_an_unknown_target_is_the_initial_flow(unknown):
    expected = run(weights={"target": 0}, **as_term(lambda flow: flow - 0.25))
    np.testing.assert_allclose(run(target=unknown), expected, rtol=1e-5)
    np.testing.assert_allclose(run(target="initial_flow"), expected, rtol=1e-5)


@pytest.mark.slow
def test_the_window_has_the_stick_figure_and_whatever_else_the_target_draws():
    def measure_window(target):
        def term(flow, joints_2d):
            windows.append((flow.shape[3], joints_2d[0, 0].item()))
            return flow

        windows = []
        run(make_raft(), max_steps=1, target=target, **as_term(term))
        return windows[-1]

    def mark_left_border(initial_flow):
        initial_flow[50, 0] = 1
        return initial_flow

    width, x = measure_window("pose")
    assert measure_window("initial_flow") == (width, x) and width < 200
    wider, farther = measure_window(mark_left_border)
    assert wider - width == pytest.approx(farther - x) and wider > width


def test_a_target_is_made_once_for_each_pair_from_its_own_seeded_arguments():
    def target(frame, next_frame, frame_number, next_frame_number, box, sequence, initial_flow):
        assert np.allclose(255 * frame, SCENE.frames[frame_number], atol=1e-3)
        assert np.allclose(255 * next_frame, SCENE.frames[next_frame_number], atol=1e-3)
        calls.append((sequence, frame_number, next_frame_number, box))
        initial_flow += np.random.normal(size=2)  # noqa: NPY002
        return initial_flow

    calls = []
    first = run(target=target, epochs=2)
    assert calls == [("walk", t, t + 1, (0, 0, 236, 100)) for t in (0, 1)] and (FLOWS == 0.25).all()
    np.testing.assert_array_equal(run(target=target, epochs=2), first)
    assert not np.allclose(run(target=target, epochs=2, seed=1), first, rtol=0.01)


@pytest.mark.slow
@pytest.mark.parametrize("mode", ["fast", "exact"])
def test_patterns_choose_among_the_weights_that_the_mode_trains(mode):
    all_trained, raft = list_changed(make_raft(), mode=mode), make_raft()
    assert all_trained <= set(raft.list_trainable(mode))
    assert mode == "exact" or all_trained == set(raft.list_trainable(mode))
    patterns = ["context_encoder.conv.weight", "update_block.*.bias"]
    expected = {name for name in all_trained if name.startswith("update") and "bias" in name}
    expected |= all_trained & {patterns[0]}
    assert list_changed(raft, mode=mode, trained=patterns) == expected
    assert all(weights.requires_grad for weights in raft.model.parameters())


def test_patterns_that_leave_nothing_are_refused_before_any_pass(caplog):
    (raft := make_raft()).model.feature_encoder.forward = None
    with pytest.raises(InputError, match=r"trained: .*feature_encoder.*fast.*update_block"):
        run(raft, trained=["feature_encoder.*"])
    assert list_changed(make_network(), trained=["bias", "wieght"]) == {"bias"}
    assert "wieght" in caplog.text


def test_a_network_that_freezes_nearly_everything_is_trained_but_a_detached_one_is_refused():
    (network := make_network()).model.unused = torch.nn.Parameter(torch.zeros(10_000))
    with pytest.raises(InputError, match="14 of 10,014"):
        run(network)
    network.model.unused.requires_grad_(False)
    assert list_changed(network) == {"weight", "bias"} and not network.model.unused.requires_grad


def compare_colours(flow):
    frame, next_frame = torch.tensor(SCENE.frames[:2] / 255).float().permute(0, 3, 1, 2).split(1)
    ends = photometric.follow_flow(torch.tensor(flow).float().permute(2, 0, 1)[None], (0, 0))
    warped = photometric.warp(next_frame, ends)
    residual = photometric.compute_residual(frame, warped, ends, flow.shape[:2])
    return residual[0].abs().mean(0).numpy(), (warped - frame)[0].abs().mean(0).numpy()


def test_the_photometric_term_is_least_for_the_true_flow_and_ignores_hidden_pixels():
    true = SCENE.true_flows[0]
    residual, difference = compare_colours(true)
    is_hidden = SCENE.masks[1] & ~SCENE.masks[0] & (difference > 0.04)
    assert is_hidden.sum() > 50 and np.mean(residual[is_hidden] == 0) > 0.8
    is_person = SCENE.masks[0]
    assert residual[is_person].mean() < 0.2 * compare_colours(true + 1)[0][is_person].mean()
    assert not compare_colours(true + [300, 0])[0].any()


def test_the_fingerprint_gets_the_files_and_what_only_the_functions_read():
    def list_inputs(**keys):
        settings = FinetuningSettings.parse(keys)
        video = Supervision(SCENE.frames, SCENE.pose, [], settings, SCENE.header, CONFIDENCE, "a")
        return load_functions(settings).list_inputs(video, {"my.py": "123"})

    assert list_inputs() == list_inputs(**as_term(lambda flow: flow, 0)) == {}
    inputs = list_inputs(target=lambda sequence, next_frame_number, frame: 0)
    assert inputs == {"files": {"my.py": "123"}, "next_frame_number": [1, 2], "sequence": ["a"] * 2}


def test_without_the_keys_a_finetuning_keeps_the_values_that_name_its_checkpoint():
    keys = {"weights": {"target": 1}, "target": "pose"} | as_term("my.py:term", 0)
    assert list(FinetuningSettings.parse(keys).dump_for_reruns()) == [
        *("mode", "epochs", "max_steps", "learning_rate", "batch_norm", "loss", "limb_width")
    ]


def test_weights_are_swept_and_a_missing_file_stops_the_planning(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    touch("a.mp4")
    preset = {"weights": {"target": 0, "photometric": [0, 1]}} | as_term("my.py:term", [1, 2])
    method = {"algorithm": "paper", "finetuning": "mine", "cycles": 1}
    config = {"videos": "a.mp4", "finetunings": {"mine": preset}, "methods": [method]}
    with pytest.raises(InputError, match=r"finetunings\.mine\.terms\.mine\.function: my\.py"):
        read_dataset(config)
    Path("my.py").write_text("def term(flow): ...")
    dataset, weights = read_dataset(config), []
    for name in dataset.comparison.list_names("finetuning"):
        content = make_settings(dataset, f"finetunings/{name}")
        values = content["values"]
        weights.append((values["weights"]["photometric"], values["terms"]["mine"]["weight"]))
        assert list(content["user_digests"]) == ["my.py"]
    assert sorted(weights) == [(0, 1), (0, 2), (1, 1), (1, 2)]
    preset["terms"]["mine"]["weight"] = [1, 0]
    with pytest.raises(InputError, match=r"finetunings\.mine\.weights: "):
        read_dataset(config)
