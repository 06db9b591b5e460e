"""The truth of one sequence of Human3.6M: which labels belong to it, and in which frames."""

import re
from pathlib import Path

import numpy as np
import pytest
from human36m_files import GOLDEN, POSITIONS, save
from hypothesis import given
from hypothesis import strategies as st

from flowpose.doubts import override_verdicts
from flowpose.errors import InputError
from flowpose.geometry.frames import CropTransform, FramesHeader, VideoInfo
from flowpose.geometry.skeletons import HUMAN36M_17, METRO_14
from flowpose.labels.assemble_truth import assemble_truth
from flowpose.labels.datasets.h36m_cameras import H36mCamera
from flowpose.labels.datasets.h36m_labels import H36M_32, read_h36m_labels
from flowpose.labels.datasets.h36m_names import CAMERAS
from flowpose.labels.datasets.h36m_raw import write_labels

F = 9
SIZE = (1000, 1002)
# docs/reference/authors-code.md, 10.
METRO_OF_32 = [3, 2, 1, 6, 7, 8, 27, 26, 25, 17, 18, 19, 13, 15]
JOINTS_CAMERA = GOLDEN["cam3d_32/S9/Walking/3"]
VIEWS = [GOLDEN[f"pos2d/S9/Walking/{i}"] for i in range(4)]
BY_CAMERA = {f"Walking.{CAMERAS[3]}": JOINTS_CAMERA}


@pytest.fixture(autouse=True)
def _trust_labels():
    """These labels are random numbers, which form no human body."""
    with override_verdicts(True):
        yield


@pytest.fixture
def files(tmp_path):
    """Both label files as VideoPose3D makes them."""
    write_labels(tmp_path / "3d.npz", tmp_path / "2d.npz", POSITIONS)
    return tmp_path / "3d.npz", tmp_path / "2d.npz"


def read(files, subject="S9", action="Walking", camera=CAMERAS[3]):
    return read_h36m_labels(*files, subject=subject, action=action, camera=camera)


def header(*index, size=SIZE, width=None, crop=None):
    index = np.array(index)
    return FramesHeader(
        index,
        index / 50,
        VideoInfo(size, 50.0, 99),
        CropTransform.from_video_size(size, crop, width),
    )


@pytest.mark.parametrize("camera", CAMERAS[::3])
def test_world_labels_are_transformed_to_camera_coordinates(files, camera):
    labels = read(files, camera=camera)
    index = CAMERAS.index(camera)
    golden = GOLDEN[f"cam3d_32/S9/Walking/{index}"]
    np.testing.assert_allclose(labels.joints_3d, golden, atol=3e-6)
    golden = GOLDEN[f"pos2d/S9/Walking/{index}"]
    np.testing.assert_allclose(labels.joints_2d, golden, atol=1e-3)
    assert labels.skeleton_2d == HUMAN36M_17 and labels.video_size == H36mCamera("S9", camera).size
    assert len(labels.remarks) == 1 and "world" in labels.remarks[0]


def test_labels_of_a_camera_stay_as_they_are(files):
    save(files[0], positions_3d={"S9": BY_CAMERA})
    labels = read(files)
    np.testing.assert_array_equal(labels.joints_3d, JOINTS_CAMERA)
    assert labels.video_size == SIZE
    assert len(labels.remarks) == 1 and "camera" in labels.remarks[0]


def test_truth_has_the_frames_that_are_used_under_their_joints_names(files):
    truth = assemble_truth(read(files), header(1, 6))
    np.testing.assert_allclose(truth.joints_3d, JOINTS_CAMERA[[1, 6]][:, METRO_OF_32], atol=3e-6)
    np.testing.assert_allclose(truth.joints_2d, VIEWS[3][[1, 6]], atol=1e-3)
    assert truth.names_2d == HUMAN36M_17.joints and truth.joints_3d.shape == (2, len(METRO_14), 3)


def test_all_32_joints_keep_their_names(files):
    views = [GOLDEN[f"pos2d_32/S9/Walking/{n}"] for n in range(4)]
    np.savez(files[1], positions_2d={"S9": {"Walking": views}})
    truth = assemble_truth(read(files), header(0, 1))
    assert truth.names_2d == H36M_32.joints
    golden = GOLDEN["pos2d_32/S9/Walking/3"][:2]
    np.testing.assert_allclose(truth.joints_2d, golden, atol=1e-3)


def test_frames_after_the_last_label_are_nan_with_a_warning(files, caplog):
    """As in S9's "Waiting 1", whose video has more than twice as many frames as labels."""
    truth = assemble_truth(read(files), header(3, F - 1, F, 98))
    for points in (truth.joints_3d, truth.joints_2d):
        assert np.isfinite(points[:2]).all() and np.isnan(points[2:]).all()
    assert re.search(r"S9 Walking: .*\b9\b.*\b99\b", caplog.text)


def test_a_video_of_another_size_is_refused(files):
    with pytest.raises(InputError, match=r"S9 Walking: .*\(1000, 1002\).*\(500, 501"):
        assemble_truth(read(files), header(0, 1, size=(500, 501)))


@pytest.mark.parametrize(("form", "order"), [("world", (3, 1, 2, 0)), ("camera", (0, 2, 3, 1))])
def test_cameras_in_another_order_are_refused_by_name(files, form, order):
    if form == "camera":
        save(files[0], positions_3d={"S9": BY_CAMERA})
    save(files[1], positions_2d={"S9": {"Walking": [VIEWS[i] for i in order]}})
    actual = CAMERAS[order[3]]
    message = rf"2d.npz: S9 Walking: [^(]*60457274[^(]*{actual}"
    with pytest.raises(InputError, match=message):
        read(files)


def test_2d_labels_that_are_no_projection_of_the_world_labels_are_refused(files):
    other = [GOLDEN[f"pos2d/S11/Walking/{i}"] for i in range(4)]
    save(files[1], positions_2d={"S9": {"Walking": other}})
    with pytest.raises(InputError, match=r"2d.npz: S9 Walking: .*60457274.*subject"):
        read(files)


def test_2d_labels_that_do_not_fit_labels_of_a_camera_are_only_remarked_on(files):
    """Both are used as they are, and they may be of a video that was made smaller."""
    save(files[0], positions_3d={"S9": BY_CAMERA})
    half = [view / 2 for view in VIEWS]
    save(files[1], positions_2d={"S9": {"Walking": half}})
    labels = read(files)
    assert labels.video_size is None and "Human3.6M" in labels.remarks[1]
    truth = assemble_truth(labels, header(0, 1, size=(500, 501)))
    np.testing.assert_allclose(truth.joints_2d, half[3][:2])


def test_the_authors_form_of_labels_is_read():
    """The golden workspace's: synthetic, so Human3.6M's cameras do not see it."""
    data = Path(__file__).parents[3] / "golden" / "ws_s0" / "data"
    labels = read((data / "data_3d_h36m.npz", data / "h36m" / "data_2d_h36m_gt.npz"))
    assert labels.joints_3d.shape == (40, 32, 3) and labels.joints_2d.shape == (40, 32, 2)
    assert "camera" in labels.remarks[0]


@pytest.mark.slow
@given(st.integers(0, 3), st.floats(0, 2), st.randoms(use_true_random=False))
def test_labels_within_a_few_px_are_those_of_their_camera(tmp_path_factory, index, noise, random):
    rng = np.random.default_rng(random.randrange(2**32))
    folder = tmp_path_factory.mktemp("labels")
    save(folder / "3d.npz", positions_3d={"S9": {"Walking": POSITIONS["S9"]["Walking"]}})
    views = [view + rng.normal(0, noise, view.shape).astype(np.float32) for view in VIEWS]
    save(folder / "2d.npz", positions_2d={"S9": {"Walking": views}})
    labels = read((folder / "3d.npz", folder / "2d.npz"), camera=CAMERAS[index])
    np.testing.assert_array_equal(labels.joints_2d, views[index])


def test_3d_and_2d_labels_of_different_lengths_are_refused(files):
    save(files[1], positions_2d={"S9": {"Walking": [view[:5] for view in VIEWS]}})
    with pytest.raises(InputError, match=r"2d.npz: S9 Walking: .*\b9\b.*\b5\b"):
        read(files)


def test_shifted_recordings_get_a_remark(files):
    for path, name in zip(files, ("positions_3d", "positions_2d"), strict=True):
        labels = np.load(path, allow_pickle=True)[name].item()["S9"]
        save(path, **{name: {"S9": {"Waiting 1": labels["Walking"]}}})
    assert "200 mm" in read(files, action="Waiting 1").remarks[1]
