"""The fast mode clips the limbs of a target at the image border. The authors do not."""

import numpy as np
import pytest
from guided_scene import make_scene
from one_convolution import make_network

from flowpose.paper import finetune as finetuning
from flowpose.paper.targets import draw_skeleton_target
from flowpose.paper.training.checkpoints import TrainingOptions
from flowpose.settings import FinetuningSettings


@pytest.mark.parametrize("shift", [(0, -40), (-40, 0), (-60, -60), (50, 50)])
def test_a_clipped_target_is_a_window_of_a_larger_one(rng, shift):
    joints = rng.integers(10, 70, (14, 2)) + 0.123 + shift
    small, large = np.zeros((80, 80, 2)), np.zeros((280, 280, 2))
    target = draw_skeleton_target(small, joints, joints + [2, 1], 3, clips=True)
    whole = draw_skeleton_target(large, joints + 100, joints + [102, 101], 3)
    np.testing.assert_allclose(target, whole[100:180, 100:180], atol=1e-9)


@pytest.mark.parametrize(("mode", "has_bug"), [("fast", False), ("exact", True)])
def test_only_the_exact_mode_draws_a_person_above_the_image_into_it(monkeypatch, mode, has_bug):
    scene, found = make_scene(), []
    scene.pose.joints_2d[..., 1] -= 135

    def record(_, __, targets, *___):
        found.append(targets[0])
        return np.zeros((1, 1))

    monkeypatch.setattr(finetuning, "train", record)
    settings, flows = FinetuningSettings(mode=mode, batch_norm="frozen"), 0 * scene.true_flows
    finetuning.finetune(
        scene.frames, scene.pose, make_network(), settings, TrainingOptions(), flows
    )
    assert found[0].any() == has_bug
