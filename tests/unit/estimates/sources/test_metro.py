from pathlib import Path

import numpy as np
import pytest
import torch
from given_people import read, video
from pickled_npz import save

from flowpose.errors import InputError

CUDA_FILE = Path(__file__).parents[3] / "golden" / "metro_cuda_fixture_results.npz"


@pytest.fixture
def results(rng):
    """Three frames of one person, as METRO stores them."""
    return {
        t: {
            0: {
                "pred_3d_joints_from_smpl": rng.normal(size=(1, 14, 3)).astype(np.float32),
                "pred_camera": np.float32([0.8, 0.1 * t, 0]),
                "proc_param": {"scale": 0.5 + t, "start_pt": np.array([100, 90]), "img_size": 224},
            }
        }
        for t in range(3)
    }


def load(tmp_path, results):
    save(tmp_path / "walk_results.npz", results)
    return read("metro", video(3), "pose", file=tmp_path / "walk_results.npz")


def test_tensors_from_a_gpu_are_read_without_one():
    pose = read("metro", video(6), "pose", file=CUDA_FILE)
    assert pose.joints_3d.shape == (6, 14, 3)
    assert np.isfinite(pose.joints_3d).all() and np.isfinite(pose.weak_camera.parameters).all()


@pytest.mark.parametrize("kind", [dict, list])
def test_frames_come_in_order_from_a_dictionary_or_a_list(tmp_path, results, kind):
    stored = dict(reversed(results.items())) if kind is dict else list(results.values())
    pose = load(tmp_path, stored)
    assert pose.frames.tolist() == [0, 1, 2]
    for t in range(3):
        np.testing.assert_array_equal(
            pose.joints_3d[t], results[t][0]["pred_3d_joints_from_smpl"][0]
        )
    camera = pose.weak_camera
    np.testing.assert_allclose(camera.parameters[:, 1], [0, 0.1, 0.2])
    np.testing.assert_array_equal(camera.crop.scale, [0.5, 1.5, 2.5])
    np.testing.assert_array_equal(camera.crop.start, [[100, 90]] * 3)
    assert camera.crop.size == 224


def test_a_missing_frame_is_left_out(tmp_path, results):
    """Later frames keep their numbers."""
    del results[1]
    pose = load(tmp_path, results)
    assert pose.frames.tolist() == [0, 2]
    np.testing.assert_allclose(pose.weak_camera.parameters[:, 1], [0, 0.2])


@pytest.mark.parametrize("n_frames", [42, 60, 200])
def test_a_file_may_end_before_the_video(caplog, n_frames):
    frames = {"first": 2, "step": 5}
    pose = read("metro", video(n_frames), "pose", file=CUDA_FILE, frames=frames)
    assert pose.frames.tolist() == [2, 7, 12, 17, 22, 27] and not caplog.messages


def test_a_file_of_every_fifth_frame_is_not_taken_for_a_short_one():
    with pytest.raises(InputError, match=r"results: .*\b6 frames.* 30\b.*step"):
        read("metro", video(30), "pose", file=CUDA_FILE)


def test_the_first_of_several_people_is_used_with_a_warning(tmp_path, results, caplog):
    other = results[1][0] | {"pred_camera": np.float32([9, 9, 9])}
    results[1] = {0: results[1][0], 1: other}
    assert load(tmp_path, results).weak_camera.parameters.max() < 1
    assert len(caplog.messages) == 1 and "[1]" in caplog.text


def test_a_tensor_that_requires_gradients_is_read(tmp_path, results):
    camera = torch.tensor([0.8, 0.3, 0], requires_grad=True)
    results[1][0]["pred_camera"] = camera
    pose = load(tmp_path, results)
    np.testing.assert_array_equal(pose.weak_camera.parameters[1], camera.detach())


def test_the_error_of_a_small_file_that_describes_a_huge_list_is_short(tmp_path, results):
    """Written out, this list would fill the memory."""
    nested = []
    for _ in range(60):
        nested = [nested, nested]
    results[1][0]["pred_camera"] = nested
    with pytest.raises(InputError, match="pred_camera: ") as error:
        load(tmp_path, results)
    assert len(str(error.value)) < 10_000


@pytest.mark.parametrize(
    ("key", "value", "message"),
    [
        ("scale", None, r"proc_param: .*scale.*start_pt.*img_size"),
        ("scale", 0, r"proc_param: scale: .* 0\.0\b"),
        ("scale", np.nan, r"proc_param: scale: .*finite"),
        ("start_pt", [1, 2, 3], r"proc_param: start_pt: .*\(2,\).*\(3,\)"),
        ("scale", "half", r"proc_param: scale: .*'half'"),
        ("start_pt", {}, r"proc_param: start_pt: .*{}"),
        ("img_size", 256, r"proc_param: img_size: .*224.*256"),
    ],
)
def test_an_invalid_crop_is_named(tmp_path, results, key, value, message):
    crop = results[2][0]["proc_param"]
    if value is None:
        del crop[key]
    else:
        crop[key] = value
    with pytest.raises(InputError, match=rf"results\[2\]: {message}"):
        load(tmp_path, results)


def test_a_record_of_another_form_is_named(tmp_path, results):
    results[1][0]["proc_param"] = [0.5, 100, 90]
    with pytest.raises(InputError, match=r"results\[1\]: proc_param: .*scale.*start_pt.*img_size"):
        load(tmp_path, results)


def test_a_file_without_frames_is_named(tmp_path):
    with pytest.raises(InputError, match="results: "):
        load(tmp_path, {})


def test_records_that_are_not_by_frame_are_named(tmp_path, results):
    with pytest.raises(InputError, match=r"results: .*'walk'"):
        load(tmp_path, results | {"walk": results[0]})
