"""The data, the training and the export of the fusion network. A flat doll replaces the body."""

import re
from pathlib import Path

import numpy as np
import pytest
import torch
from guided_scene import make_scene

from flowpose.flow.dis import DenseInverseSearch
from flowpose.geometry.vectors import norm
from flowpose.geometry.warping import photometric_error
from flowpose.guided.adaptation.fusion import N_CANDIDATES, N_FEATURES, WEIGHTS, FusionNetwork
from training.fusion import compositing, render_pairs, train_edges, train_fusion
from training.fusion.fusion_examples import load_pair, make_example
from training.fusion.fusion_model import FusionModel, export

DIS = DenseInverseSearch()


@pytest.fixture(scope="module")
def files(tmp_path_factory):
    scene = make_scene(2, compositing.SIZE_PX[::-1], (14, -5))
    opacity = scene.masks[..., None]
    rgba = np.concatenate([opacity * scene.frames / 255, opacity], -1, dtype=np.float32)
    flow = np.full_like(compositing.GRID, scene.motion)
    layer = compositing.Layer(rgba, np.array([flow, -flow]))
    person = render_pairs.RenderedPerson(layer, scene.pose.joints_3d, scene.pose.joints_2d)
    folder, rng = tmp_path_factory.mktemp("pairs"), np.random.default_rng(0)
    for n, moving in enumerate(4 * [person, person.reverse()]):
        np.savez(folder / f"{n}.npz", **render_pairs.make_pair(rng, moving, person))
    return sorted(folder.iterdir())


@pytest.fixture(scope="module")
def examples(files):
    rng = np.random.default_rng(0)
    pairs = (load_pair(rng, file) for file in files)
    return [
        make_example(rng, pair, DIS.estimate_forward(*pair["images"]), "none") for pair in pairs
    ]


@pytest.mark.slow
def test_the_true_flow_of_an_example_explains_its_images_best(examples):
    shifts = np.float32([(0, 0), (2, 0), (-2, 0), (0, 2), (0, -2)])
    for example in examples:
        errors = [photometric_error(*example.images, example.true_flow + s) for s in shifts]
        assert np.argmin([error[example.person].mean() for error in errors]) == 0
        assert example.person[::2, ::2][example.limbs.mask].mean() > 0.3


def test_training_validation_and_benchmarks_share_no_person():
    training, validation = (
        {clip.split("_")[0] for clip in render_pairs.load_motions(split)}
        for split in ("training", "validation")
    )
    page = (Path(render_pairs.MOCAP).parent / "README.md").read_text()
    benchmarks = {"prmd01", *re.findall(r"\| (\d+)_\d+ \|", page)}
    assert len(training) > 50 and len(validation) == 6 and len(benchmarks) == 8
    assert not training & validation and not (training | validation) & benchmarks


@pytest.mark.slow
def test_opencv_computes_what_pytorch_does_at_any_size(tmp_path, rng):
    torch.manual_seed(0)
    model = FusionModel()
    export(model, tmp_path / "random.onnx")
    network = FusionNetwork(tmp_path / "random.onnx")
    for shape in (16, 16), (46, 18), (16, 16):
        candidates = rng.standard_normal((2, N_CANDIDATES, *shape), np.float32)
        inputs = candidates, 3 * rng.random((N_FEATURES, *shape), np.float32)
        np.testing.assert_allclose(network(*inputs), model.choose(*inputs), atol=1e-4)


def test_the_shipped_network_is_small_and_invents_no_motion(rng):
    assert WEIGHTS.stat().st_size < 1e6
    candidates = np.full((2, N_CANDIDATES, 20, 30), 7, np.float32)
    flow = FusionNetwork()(candidates, rng.random((N_FEATURES, 20, 30), np.float32))
    np.testing.assert_allclose(flow, 7, rtol=1e-5)


@pytest.mark.release
def test_a_short_training_lowers_the_error_and_keeps_a_checkpoint(
    files, examples, tmp_path, monkeypatch
):
    for name, value in {"N_FIRST_PAIRS": 8, "WARM_UP_STEPS": 10, "CHECKPOINT_STEPS": 100}.items():
        monkeypatch.setattr(train_fusion, name, value)

    def train(steps):
        model = train_fusion.train(files, DIS, steps, tmp_path / "checkpoint")
        return np.mean([norm(item.adapt(model.choose, DIS) - item.true_flow) for item in examples])

    untrained, trained = train(0), train(100)
    assert trained < 0.7 * untrained
    assert train(0) == trained


@pytest.mark.release
def test_a_short_training_of_the_edges_beats_the_flow_that_they_had(files, tmp_path):
    pixels = train_edges.collect_pixels(files)
    export(train_edges.train(pixels, 400), tmp_path / "edges.onnx")
    candidates, features = (item.movedim(0, -1)[..., None].numpy().copy() for item in pixels[:2])
    after = FusionNetwork(tmp_path / "edges.onnx")(candidates, features)[:, 0]
    before, truth = candidates[:, 0, :, 0].T, pixels[2].numpy()
    assert norm(after - truth).mean() < 0.95 * norm(before - truth).mean()
