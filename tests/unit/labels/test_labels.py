from dataclasses import replace

import numpy as np
import pytest

from flowpose.doubts import override_verdicts
from flowpose.errors import InputError
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.geometry.skeletons import METRO_14, Skeleton
from flowpose.labels.assemble_truth import assemble_truth
from flowpose.labels.datasets.joint_labels import read_no_labels
from flowpose.types.ground_truth import Labels

F = 6
OTHER = Skeleton((*reversed(METRO_14.joints), "tail"))
LIMBS = Skeleton(("l_wrist", "r_ankle"))


@pytest.fixture(autouse=True)
def _trust_labels():
    """These labels are random numbers, which form no human body."""
    with override_verdicts(True):
        yield


def header(*index, n_frames=F):
    view = CropTransform.from_video_size((1000, 800), (100, 200, 600, 400), 300)
    index = np.array(index)
    return FramesHeader(index, index / 30, VideoInfo((1000, 800), 30.0, n_frames), view)


@pytest.fixture
def labels(rng):
    return Labels(
        "m.npz", rng.normal(0, 0.2, (F, 15, 3)), OTHER, rng.normal(500, 100, (F, 2, 2)), LIMBS
    )


def test_truth_is_of_metros_joints_in_px_of_the_frames_used(labels):
    truth = assemble_truth(labels, header(0, 2, 5))
    np.testing.assert_array_equal(truth.joints_3d, labels.joints_3d[[0, 2, 5], 13::-1])
    expected = (labels.joints_2d[[0, 2, 5]] - [100, 200] + 0.5) / 2 - 0.5
    np.testing.assert_allclose(truth.joints_2d, expected)
    assert truth.names_2d == LIMBS.joints
    limbs = [METRO_14.index[name] for name in LIMBS.joints]
    np.testing.assert_array_equal(truth.metro_joints_2d()[:, limbs], truth.joints_2d)
    np.testing.assert_array_equal(truth.time, np.array([0, 2, 5]) / 30)


@pytest.mark.parametrize("n_frames", [3, 9])
def test_labels_of_more_or_fewer_frames_than_the_video_has_are_refused(labels, n_frames):
    with pytest.raises(InputError, match=rf"m.npz: \D*6\D+{n_frames}\b"):
        assemble_truth(labels, header(0, 1, 2, n_frames=n_frames))


def test_labels_may_differ_by_the_two_frames_by_which_decoders_do(labels):
    assemble_truth(labels, header(0, 1, 3, n_frames=4))
    truth = assemble_truth(labels, header(0, 5, 7, n_frames=8))
    assert np.isfinite(truth.joints_3d[:2]).all() and np.isnan(truth.joints_3d[2]).all()


def test_2d_joints_at_the_corner_are_not_known(labels):
    """Zeros are how many tools write a joint that nobody has marked."""
    labels.joints_2d[2, 0] = 0
    labels.joints_2d[5, 1] = -1
    truth = assemble_truth(labels, header(0, 2, 5))
    assert np.argwhere(np.isnan(truth.joints_2d).all(-1)).tolist() == [[1, 0], [2, 1]]


def test_labels_in_mm_are_refused(labels):
    with pytest.raises(InputError, match=r"m.npz: .*\bmm\b"):
        assemble_truth(replace(labels, joints_3d=1000 * labels.joints_3d), header(0, 2, 5))


def test_without_labels_nothing_is_known():
    truth = assemble_truth(read_no_labels(), header(0, 50, 98, n_frames=99))
    assert truth.joints_3d.shape == (3, 14, 3) and truth.joints_2d.shape == (3, 14, 2)
    assert np.isnan(truth.joints_3d).all() and np.isnan(truth.joints_2d).all()
