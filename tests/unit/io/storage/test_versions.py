"""What older commits have stored opens whole, and what a newer flowpose has stored is refused."""

import json
import shutil
from pathlib import Path

import cv2
import h5py
import numpy as np
import pandas as pd
import pytest
import torch
from fake_mediapipe import BODY, FakeMediaPipe
from one_convolution import OneConvolution

import flowpose
from flowpose.command import videos
from flowpose.errors import FlowposeError, InputError
from flowpose.evaluation.metrics.sequence import read_scores
from flowpose.flow.networks.custom_network import CustomNetwork
from flowpose.io.storage import hdf5
from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.frames_file import open_frames, read_header
from flowpose.io.storage.loss_file import read_loss, write_loss
from flowpose.io.storage.people_file import read_people
from flowpose.io.storage.pose_file import read_initial_estimate, read_pose
from flowpose.io.storage.true_flow_file import open_true_flow
from flowpose.io.storage.truth_file import read_truth
from flowpose.io.storage.versions import FORMAT_VERSION
from flowpose.paper.training.checkpoints import Checkpoint, CheckpointFile, resumable_training
from flowpose.paper.training.objective import Objective
from flowpose.paper.training.step import Trainer
from flowpose.settings import FinetuningSettings
from running.records import Recorder, read_records

STORED = Path(__file__).parents[3] / "stored"
# The settings of write_results.py.
SETTINGS = {"exports": ["flo", "denseflow"], "flow": {"model": "network.py:build"}}
SETTINGS |= {"heights": [1.7]}
VIDEO, CLIP = "clips/spot.mkv", Path("command/spot")
INITIAL, PAPER = Path("study/estimators/mediapipe"), Path("study/paper/mediapipe.toy.fast")
NEWER = {"format_version": FORMAT_VERSION + 1}
REFUSAL = f"newer flowpose .* format {FORMAT_VERSION + 1}"


@pytest.fixture(params=[1, 2, 3, 4])
def version(request, tmp_path, monkeypatch):
    """Work in a folder with the inputs and the results of one format, and without workers."""
    monkeypatch.chdir(tmp_path)
    shutil.copytree(STORED / "inputs", tmp_path, dirs_exist_ok=True)
    shutil.unpack_archive(STORED / f"format_{request.param}.zip", tmp_path)
    monkeypatch.setattr("flowpose.api.clip.MediaPipe", FakeMediaPipe)
    monkeypatch.setattr("flowpose.api.clip.locate_file", lambda _: "mediapipe.txt")
    monkeypatch.setattr(videos.logging, "basicConfig", lambda **_: None)
    monkeypatch.setattr(videos, "map_in_workers", lambda do, tasks, *_: ((t, do(t)) for t in tasks))
    return request.param


def read_with_h5py(path):
    with h5py.File(path, locking=False) as h5:
        h5.visit((names := []).append)
        return {name: h5[name][()] for name in names if isinstance(h5[name], h5py.Dataset)}


def collect_arrays(value):
    """List all arrays in a reader's result, at any depth."""
    if isinstance(value, np.ndarray):
        return [value]
    if isinstance(value, dict | list | tuple):
        items = value.values() if isinstance(value, dict) else value
        return [array for item in items for array in collect_arrays(item)]
    return collect_arrays(vars(value)) if hasattr(value, "__dataclass_fields__") else []


def list_unread(path, result):
    """List the datasets of a file whose values are nowhere in a reader's result."""
    arrays = collect_arrays(result)
    stored = read_with_h5py(path).items()
    return {n for n, v in stored if not any(np.array_equal(v, a, equal_nan=True) for a in arrays)}


def read_files(*patterns):
    paths = (path for pattern in patterns for path in CLIP.glob(pattern))
    return {path: (path.read_bytes(), path.stat().st_mtime_ns) for path in paths if path.is_file()}


def read_flows():
    return read_files("flow.h5", "flo/*", "denseflow/*")


@pytest.mark.slow
def test_the_frames_and_the_ground_truth_open(version):
    header, stored = read_header("study/frames.h5"), read_with_h5py("study/frames.h5")
    assert header.video.size == (128, 144) and header.index.tolist() == [0, 1, 2, 3]
    with open_frames("study/frames.h5") as frames:
        assert not list_unread("study/frames.h5", [header, np.array(list(frames))])
        assert np.array_equal(frames[3], stored["frames"][3]) and frames[3].max() > 200

    truth, labels = read_truth("study/truth.h5"), np.load("truth.npz")
    assert list_unread("study/truth.h5", truth) == {"valid_joints_2d", "valid_joints_3d"}
    assert np.allclose(truth.joints_3d[:, 0], labels["joints_3d"][:, -1])
    with open_true_flow("study/true_flow.h5") as fields:
        flows = np.array([field.flow for field in fields])
    assert len(flows) == 3 and np.allclose(flows, [2 * header.crop.scale[0], 0])


@pytest.mark.slow
def test_the_people_and_their_poses_open(version):
    for path in "study/people.h5", CLIP / "tracks.h5":
        people = read_people(path)
        assert not list_unread(path, people)
        assert np.allclose(people.joints_3d[0, :, :2], BODY[:, :2], atol=0.01)

    initial = read_initial_estimate(INITIAL / "pose_0.h5", INITIAL / "keypoints.h5")
    # From format 4 on, the file also has the pose in the camera's axes.
    turned = initial.pose.in_camera_axes()
    assert not list_unread(INITIAL / "pose_0.h5", [initial, initial.pose.estimated, turned])
    assert not list_unread(INITIAL / "keypoints.h5", [initial, list(initial.joint_flow.tracks)])
    assert initial.doubts == () and initial.track.person == 1

    pose = read_pose(path := PAPER / "paper/pose_1.h5")
    crop = pose.paper.weak_camera.crop
    own, crops = pose.in_estimator_axes(), np.column_stack([crop.scale, crop.start])
    unread = list_unread(path, [pose, own, pose.estimated, crops])
    # `read_pose` leaves out the course of the optimisation.
    assert {name.partition("/")[0] for name in unread} == {"loss", "terms"}
    name = "crop_axes/joints_3d" if version >= 4 else "joints_3d"
    assert np.array_equal(pose.crop_axes.joints_3d, read_with_h5py(path)[name])
    assert not pose.has_given_height and not pose.has_doubtful_slope


@pytest.mark.slow
def test_the_flows_and_the_scores_open(version):
    for path in "study/flows/toy/flow_0.h5", PAPER / "flow_1.h5", CLIP / "flow.h5":
        stored = read_with_h5py(path)
        with open_flows(path) as flows:
            values = np.array([flows[t] for t in range(3)])
        assert values.any()
        assert np.array_equal(values, stored["flow"] * stored["flow_unit"][:, None, None, None])
    assert np.array_equal(values[0], cv2.readOpticalFlow(str(CLIP / "flo/000000_000001.flo")))

    for path in Path("study/scores").glob("*.mediapipe.*.h5"):
        scores, stored = read_scores(path), read_with_h5py(path)
        values = {name: item.values for name, item in scores.metrics.items()} | scores.flags
        removed = {"epe_height_percent", "pose_flow_height_percent"} if version == 1 else set()
        assert stored.keys() - values.keys() == removed and scores.doubts == ()
        np.testing.assert_equal(values, {name: stored[name] for name in values})
    assert "mpjpe_mm" in values


def test_the_weights_and_the_checkpoints_open(version):
    weights = torch.load(PAPER / "weights_1.pt", weights_only=True)
    finished = CheckpointFile("study/finished.checkpoint", {}).read()
    torch.testing.assert_close(list(finished.weights.values()), list(weights.values()))
    assert not torch.equal(weights["weight"], OneConvolution().weight) and not finished.optimizer
    assert np.allclose(sorted(read_loss(PAPER / "weights_1.h5")[0]), sorted(finished.losses))

    model = OneConvolution()
    forward = CustomNetwork(model).make_exact_pass(np.zeros((2, 8, 8, 3), np.uint8))
    first, trainer = (
        model.bias.detach().clone(),
        Trainer(forward, Objective(FinetuningSettings(loss="l1"))),
    )
    CheckpointFile("study/unfinished.checkpoint", {}).read().restore(model, trainer)
    # Each bias had the gradient 4, from its four pixels. Adam's first step is its learning rate.
    torch.testing.assert_close(model.bias.detach(), first - 0.001)
    torch.testing.assert_close(trainer.adam.state[model.bias]["exp_avg"], torch.full((2,), 0.4))


@pytest.mark.slow
def test_a_run_keeps_the_exported_flows_and_writes_every_array_of_pose_npz_again(version):
    old, flows = dict(np.load(CLIP / "people/1/pose.npz", allow_pickle=False)), read_flows()
    table = pd.read_csv(CLIP / "people/1/pose.csv")
    assert np.allclose(old["joints_world"][..., 1].ravel(), table["joints_world_y"], atol=1e-4)

    # A run without any flow cannot compare the flow's network, and must leave that to a later run.
    flowpose.steps.extract_video(VIDEO, CLIP, {"heights": [1.7], "page": False})
    flowpose.steps.extract_video(VIDEO, CLIP, SETTINGS | {"page": False})
    assert read_flows() == flows and len(flows) == 12
    new = np.load(CLIP / "people/1/pose.npz")
    assert new["format_version"] == FORMAT_VERSION and not Path("command/videos.csv").exists()
    for name, array in old.items():
        assert (new[name].shape, new[name].dtype.kind) == (array.shape, array.dtype.kind), name


def test_a_data_set_keeps_its_finished_clip(version, monkeypatch):
    files = read_files("[!.]*", "[!.]*/**/*")
    for _ in range(2):
        table = flowpose.steps.extract_videos({"spot": VIDEO}, "command", SETTINGS)
        assert table[["frames", "error"]].values.tolist() == [[4, ""]]
        assert "another flowpose version" in table["differs"][0]
        # The second run needs no worker.
        monkeypatch.setattr(videos, "map_in_workers", None)
    assert read_files("[!.]*", "[!.]*/**/*") == files and len(files) >= 18


@pytest.mark.slow
@pytest.mark.parametrize("name", ["detector", "fps", "flow"])
def test_a_changed_input_outdates_an_old_flow_until_it_is_changed_back(version, name):
    flows, settings = read_flows(), SETTINGS | {"exports": ["denseflow"], "page": False}
    file = Path("mediapipe.txt" if name == "detector" else "network.py")
    text = file.read_text()
    file.write_text(text if name == "fps" else f"{text}changed = 1\n")
    with pytest.raises(InputError, match=f"delete flo, flow.h5.* changed: {name} "):
        flowpose.steps.extract_video(VIDEO, CLIP, settings | ({"fps": 25} if name == "fps" else {}))
    file.write_text(text)
    flowpose.steps.extract_video(VIDEO, CLIP, settings)
    assert read_flows() == flows


@pytest.mark.slow
def test_an_export_that_flowpose_can_no_longer_make_is_never_deleted(version):
    (entry := CLIP / ".flowpose/flo.json").rename(entry.with_name("rgb.json"))
    files = read_files("flo/*")
    flowpose.steps.extract_video(VIDEO, CLIP, {"page": False}, overwrite=True)
    assert read_files("flo/*") == files and not (CLIP / "flow.h5").exists()


@pytest.mark.parametrize("record", ["spot/.flowpose/summary", ".flowpose/videos.csv.json"])
def test_a_data_set_of_a_newer_flowpose_is_refused(version, record):
    path = Path("command", record)
    path.write_text(json.dumps(json.loads(path.read_text()) | NEWER))
    files = read_files("../**/*.*", ".flowpose/summary")
    with pytest.raises(FlowposeError, match=f"{path.name}: .*{REFUSAL}"):
        flowpose.steps.extract_videos({"spot": VIDEO}, "command", SETTINGS, overwrite=True)
    assert read_files("../**/*.*", ".flowpose/summary") == files


def test_an_hdf5_file_states_its_format_and_a_newer_one_is_refused(tmp_path, provenance):
    write_loss(path := tmp_path / "weights_1.h5", np.ones((1, 2)), provenance, {})
    with h5py.File(path, "r+") as h5:
        assert h5.attrs["format_version"] == FORMAT_VERSION
        h5.attrs.update(NEWER)
    for read in read_loss, hdf5.read_doubts:
        with pytest.raises(FlowposeError, match=f"weights_1.h5: .*{REFUSAL}"):
            read(path)


def test_a_checkpoint_states_its_format_and_a_newer_one_is_never_replaced(tmp_path):
    file = CheckpointFile(tmp_path / "a.checkpoint", {})
    file.write(checkpoint := Checkpoint({}, [1.0], {"state": {}}))
    content = torch.load(file.path, weights_only=True)
    assert content["format_version"] == FORMAT_VERSION
    torch.save(content | NEWER | {"unknown": 1}, file.path)
    before = file.path.read_bytes()
    with pytest.raises(FlowposeError, match=REFUSAL), resumable_training(file):
        pass
    file.write(checkpoint)
    assert file.path.read_bytes() == before


def test_the_record_of_a_job_opens_in_format_2_and_a_newer_one_is_refused(tmp_path):
    Recorder(path := tmp_path / "job.jsonl").end("failed")
    start, end = map(json.loads, path.read_text().splitlines())
    assert start.pop("format_version") == FORMAT_VERSION
    path.write_text(f"{json.dumps(start)}\n{json.dumps(end | {'warnings': []})}\n")
    assert [record.error for record in read_records([tmp_path])] == ["failed"]
    path.write_text(json.dumps(start | NEWER))
    with pytest.raises(FlowposeError, match=REFUSAL):
        read_records([tmp_path])
