"""`load` on what earlier commits have stored, in a folder that is not where they stored it."""

import json
import os
import shutil
import subprocess
import sys
from pathlib import Path

import cv2
import numpy as np
import pandas as pd
import pytest
import torch
from plans import make_settings, read_dataset, touch

import flowpose

STORED = Path(__file__).parents[2] / "stored"
PAPER, INITIAL = "paper.mediapipe.toy.fast.paper.1", "initial.mediapipe.toy"
FLOW = "paper/mediapipe.toy.fast/flow_1.h5"


def unpack(version, folder):
    """Make a project of an archive, whose one sequence gets another name."""
    shutil.unpack_archive(STORED / f"format_{version}.zip", folder)
    shutil.move(folder / "study", folder / "results/moved/dot")
    return folder / "results/moved"


@pytest.fixture(params=[1, 2, 3])
def study(request, tmp_path):
    return unpack(request.param, tmp_path)


@pytest.mark.slow
def test_a_study_has_the_videos_pixels_and_its_own_scores(study, tmp_path):
    results = flowpose.load(study)["dot"]
    assert list(results) == [INITIAL, PAPER] == list(flowpose.load(study / "dot"))
    result = results[PAPER]
    # The spot is at x = 56 to 68, and the frames have only 28 x 32 px.
    assert result.clip.frames[0].shape == (144, 128, 3) and result.clip.frames[0][68, 62].all()
    truth = np.load(STORED / "inputs/truth.npz")["joints_2d"]
    assert np.abs(result.pose.joints_2d[:, 9] - truth[:, 0]).max() < 8
    error = np.linalg.norm(np.asarray(result.flows) - [2, 0], axis=-1).mean()
    assert error == pytest.approx(result.scores["epe_everywhere_px"], rel=0.02)
    table = flowpose.evaluate(result.clip, result.pose, flows=result.flows)
    names = ["epe_person_px", "epe_px"]
    expected = [item.scores[names].astype(float) for item in (results[INITIAL], result)]
    np.testing.assert_allclose(table[names], expected, rtol=1e-5)
    as_array = flowpose.evaluate(result.clip, result.pose, flows=np.asarray(result.flows))
    np.testing.assert_allclose(as_array.loc["refined", names], expected[1], atol=1e-4)
    assert np.nanmean(result.errors["epe_px"]) == pytest.approx(result.scores["epe_px"])
    assert [loss.shape for loss in result.losses] == [(1, 3)] and list(result.seeds) == [0]
    assert results[INITIAL].network is None and not results[INITIAL].losses

    with pytest.raises(flowpose.InputError, match=r"network\.py.*trust_code=True"):
        _ = result.network
    result = flowpose.load(study, trust_code=True)["dot"][PAPER]
    with pytest.raises(flowpose.InputError, match=r"network\.py.*no such file"):
        _ = result.network
    shutil.copytree(STORED / "inputs", tmp_path / "inputs")
    weights = torch.load(study / "dot/paper/mediapipe.toy.fast/weights_1.pt")
    torch.testing.assert_close(result.network.state_dict(), weights)


def test_the_commands_folder_gives_its_files_again(study, tmp_path):
    folder = tmp_path / "command/spot"
    (folder / ".flowpose/video").write_text(json.dumps(str(tmp_path / "gone.mkv")))
    people = flowpose.load(folder)
    people[1].save(tmp_path / "pose.npz")
    again = np.load(tmp_path / "pose.npz")
    for name in "joints_world", "joints_2d_before", "seen", "flexion_uncertain", "focal_length_px":
        np.testing.assert_array_equal(again[name], np.load(folder / "people/1/pose.npz")[name])
    flow = cv2.readOpticalFlow(f"{folder}/flo/000001_000002.flo")
    np.testing.assert_array_equal(people.flows[1], flow)
    with pytest.raises(flowpose.InputError, match="original video"):
        people.save(tmp_path / "overlay.mp4")


@pytest.mark.slow
def test_the_commands_folder_has_the_face_the_height_and_the_video(study, tmp_path):
    shutil.unpack_archive(STORED / "format_4.zip", tmp_path / "4")
    people, later = (flowpose.load(home / "command/spot") for home in (tmp_path, tmp_path / "4"))
    np.testing.assert_allclose(people[1].track.face, later[1].track.face, atol=0.1)
    assert people[1].is_lifted and not people[1].metres_guessed
    assert people.video.digest == later.video.digest and people.video.source.name == "spot.mkv"


@pytest.mark.slow
@pytest.mark.parametrize(("version", "expected"), [(1, True), (3, True), (4, False)])
def test_scores_in_the_axes_of_a_crop_have_a_doubt(tmp_path, version, expected):
    result = flowpose.load(unpack(version, tmp_path))["dot"][INITIAL]
    assert result.pose.in_estimator_axes().traits.in_crop_camera
    assert any("axes of its crop" in doubt.message for doubt in result.doubts) == expected
    assert ("versions" in result.scores.get("doubts", "")) == expected


def test_format_1_has_the_rows_names_only_in_its_table(tmp_path):
    study = unpack(1, tmp_path)
    row = {"algorithm": "paper", "estimator": "mediapipe", "flow": "toy", "crop_flow": None}
    row |= {"finetuning": "fast", "refinement": "paper", "cycles": 1, "method": "mine"}
    pd.DataFrame([row]).to_csv(study / "sequences.csv")
    assert len(flowpose.load(study)["dot"]["mine"].losses) == 1


@pytest.mark.slow
def test_nothing_is_written_and_neither_pytorch_nor_snakemake_is_imported(tmp_path):
    study = unpack(3, tmp_path)
    before = {path: path.stat().st_mtime_ns for path in tmp_path.rglob("*")}
    code = f"""import sys; sys.modules |= dict.fromkeys(["torch", "snakemake"]); import flowpose
result = flowpose.load("{study}")["dot"]["{PAPER}"]
result.clip.frames[0], result.pose, result.flows[1], result.losses, result.scores
flowpose.load("command/spot").flows[0]"""
    environment = os.environ | {"PYTHONPATH": flowpose.__path__[0].removesuffix("flowpose")}
    subprocess.run([sys.executable, "-c", code], cwd=tmp_path, env=environment, check=True)
    assert before == {path: path.stat().st_mtime_ns for path in tmp_path.rglob("*")}


def test_a_wrong_name_or_folder_gets_the_right_ones(tmp_path):
    study = flowpose.load(unpack(3, tmp_path))
    for name in "spot", "", "..":
        with pytest.raises(KeyError, match='"dot"'):
            study[name]
    with pytest.raises(KeyError, match=f'"{INITIAL}", "{PAPER}"'):
        study["dot"]["paper"]
    with pytest.raises(flowpose.InputError, match=r"command/spot, .*results/moved"):
        flowpose.load(tmp_path)
    with pytest.raises(flowpose.InputError, match="no table yet"):
        _ = study.table


def test_old_and_new_files_are_not_mixed_but_dates_alone_do_not_count(tmp_path):
    folder = unpack(3, tmp_path) / "dot"
    later = (folder / FLOW).stat().st_mtime + 100
    os.utime(folder / FLOW, (later, later))
    result = flowpose.load(folder)[PAPER]
    flows = result.flows
    assert result.scores["epe_px"] > 0 and len(flows) == 3
    shutil.copy(folder / "flows/toy/flow_0.h5", folder / FLOW)
    os.utime(folder / FLOW, (0, 0))
    with pytest.raises(flowpose.InputError, match=r"flow_1\.h5: .*changed"):
        flows[0]
    for name in "scores", "pose":
        with pytest.raises(flowpose.InputError, match=r"outdated.*flow_1\.h5"):
            getattr(flowpose.load(folder)[PAPER], name)
    assert flowpose.load(folder)[INITIAL].scores["epe_px"] > 0


def test_all_but_the_flows_opens_when_these_are_deleted(tmp_path):
    folder = unpack(3, tmp_path) / "dot"
    for path in folder.rglob("flow_?.h5"):
        path.unlink()
    result = flowpose.load(folder)[PAPER]
    assert len(result.pose.joints_3d) == 4 and len(result.losses) == 1 and result.scores["epe_px"]
    with pytest.raises(flowpose.InputError, match=r"flow_1\.h5: no such file"):
        _ = result.flows


@pytest.mark.slow
def test_the_clip_has_the_settings_of_the_latest_run(tmp_path, monkeypatch):
    study = unpack(3, tmp_path)
    monkeypatch.chdir(tmp_path)

    def write(key, content):
        touch(path := study / f".settings/sequences/dot/{key}.json")
        path.write_text(json.dumps(content))

    def read():
        clip = flowpose.load(study)["dot"][PAPER].clip
        labels = clip.read_labels()
        return clip.settings.height, clip.error_mm, bool(labels.flows), bool(labels.person)

    write("height", {"values": {"height": 1.5}})
    write("errors/mediapipe", {"values": {"error_mm": 30}})
    assert read() == (1.5, 30, True, False)
    touch("dot.mp4")
    keys = {"height": 1.9, "estimators": {"mediapipe": {"error_mm": 70}}}
    dataset = read_dataset({"videos": "dot.mp4", **keys})
    for key in "truth", "priors/mediapipe":
        write(key, make_settings(dataset, f"sequences/dot/{key}"))
    assert read() == (1.9, 70, False, True)
