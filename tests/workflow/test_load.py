"""`load` on a study of the current format: finished, still running, and with a sweep."""

import json
import os
import re

import cv2
import numpy as np
import pandas as pd
import pytest
import torch
from toy import ROOT

import flowpose

METRICS = ["mpjpe_mm", "error_2d_px", "epe_px"]


def change_settings(study, key, **values):
    """Do what a run does first, but leave the date of the file."""
    content = json.loads((path := study / f".settings/{key}.json").read_text())
    path.write_text(json.dumps(content | {"values": content["values"] | values}))
    os.utime(path, (0, 0))


def test_every_row_gives_the_numbers_of_the_table(finished):
    study, lines = flowpose.load(finished.folder / "results/toy"), finished.read_table()
    assert list(study) == ["Walking 1", "right"] and list(study["right"]) == list(study.table.index)
    for name, result in study["right"].items():
        (line,) = lines[(lines.method == name) & (lines.sequence == "right")][METRICS].to_numpy()
        table = flowpose.evaluate(result.clip, result.pose, flows=result.flows)
        for scores in result.scores, table.loc["refined"]:
            np.testing.assert_allclose(scores.reindex(METRICS).astype(float), line, rtol=1e-4)
        assert {*result.pose.doubts} <= {*result.doubts} and result.pose.doubts
    assert study["right"]["filter"].flows is None
    paper, path = study["right"]["paper"], next(study.folder.glob("right/**/weights_2.pt"))
    assert len(paper.losses) == 2
    torch.testing.assert_close(paper.network.state_dict(), torch.load(path))


@pytest.mark.slow
def test_a_result_is_exported_and_improved_with_its_video(finished, tmp_path):
    result = flowpose.load(finished.folder / "results/toy")["right"]["paper"]
    result.flows.save(tmp_path / "flo", "flo")
    flow = cv2.readOpticalFlow(str(min(tmp_path.glob("flo/*.flo"))))
    np.testing.assert_array_equal(flow, result.flows[0])
    assert flowpose.steps.adapt_flow(result.clip, result.flows, result.pose).has_pose.all()


@pytest.mark.slow
def test_a_running_study_offers_what_is_finished_and_current(project):
    folder = project.folder / "results/toy"
    next(folder.glob("right/scores/guided*.h5")).unlink()
    change_settings(folder, "refinements/paper", steps=21)
    (folder / ".settings/sequences/added").mkdir()
    assert list(flowpose.load(folder)) == ["Walking 1", "right"]
    with pytest.raises(flowpose.InputError, match=r"outdated.*paper\.json"):
        _ = flowpose.load(folder).table
    change_settings(folder, "tables", digest="with the added sequence")
    assert not flowpose.load(folder)["added"] and "added" in list(flowpose.load(folder))
    results = flowpose.load(folder)["right"]
    assert "guided" not in results and results["filter"].scores["mpjpe_mm"] > 0
    with pytest.raises(KeyError, match=r"'guided' is not finished.*\"filter\""):
        results["guided"]
    with pytest.raises(flowpose.InputError, match=r"outdated.*paper\.json"):
        _ = results["paper"].flows


@pytest.mark.slow
def test_scores_outlive_their_flows_but_not_their_settings(project):
    folder = project.folder / "results/toy"
    table, before = flowpose.load(folder).table, flowpose.load(folder)["right"]["paper"]
    error = before.scores["epe_px"]
    for path in [*folder.rglob("flow_?.h5"), *folder.rglob("pose_0.h5")]:
        path.unlink()
    result = flowpose.load(folder)["right"]["paper"]
    assert result.scores["epe_px"] == error and len(result.losses) == 2
    pd.testing.assert_frame_equal(flowpose.load(folder).table, table)
    change_settings(folder, "sequences/right/frames", fps=7)
    for read in lambda: result.scores, lambda: result.errors, lambda: flowpose.load(folder).table:
        with pytest.raises(flowpose.InputError, match=r"outdated.*right/frames\.json"):
            read()
    assert flowpose.load(folder)["Walking 1"]["paper"].scores["epe_px"] > 0


@pytest.mark.slow
def test_a_held_result_does_not_mix_two_runs(project):
    folder = project.folder / "results/toy"
    held, unread = (flowpose.load(folder)["right"]["filter"] for _ in range(2))
    before = held.scores["mpjpe_mm"]
    joints = {"right": held.clip.pose.joints_3d}
    mine = flowpose.load(folder).with_method("mine", joints=joints, trust_inputs=True)
    assert project.snakemake("--config", "refinements={gaussian: {filter: savitzky_golay}}").ok
    with pytest.raises(flowpose.InputError, match="another part of the same result"):
        _ = held.pose
    with pytest.raises(flowpose.InputError, match="since a row was added"):
        _ = mine.table
    assert unread.scores["mpjpe_mm"] != before and len(unread.pose.joints_3d)


@pytest.mark.slow
def test_a_sweep_has_a_row_for_each_value_and_a_result_for_each_seed(project):
    project.keep_only("right")
    project.set("methods", [project.config["methods"][1] | {"cycles": 1}])
    project.set("finetunings.fast", {"epochs": 1, "learning_rate": [1e-3], "seed": [4, 1]})
    run = project.snakemake()
    assert run.ok, run.text
    study = flowpose.load(project.folder / "results/toy")
    name = study.table.index[-1]
    result = study["right"][name]
    errors = pd.Series({seed: item.scores["epe_px"] for seed, item in result.seeds.items()})
    assert list(errors.index) == [4, 1] and errors[4] == result.scores["epe_px"] != errors[1]
    assert errors.mean() == pytest.approx(study.table["epe_px"][name], rel=1e-5)
    assert not np.array_equal(result.flows[0], result.seeds[1].flows[0])


@pytest.mark.slow
def test_the_tutorial_runs(finished, tmp_path, monkeypatch):
    page = (ROOT / "docs/tutorials/experiments.md").read_text()
    code = "\n".join(re.findall("(?s)```python\n(.*?)```", page))
    code = re.sub('"the paper\'s method.*?"', '"paper"', code).replace('"jump"', '"right"')
    monkeypatch.chdir(tmp_path)
    exec(code.replace("results/study", f"{finished.folder}/results/toy"), names := {})
    errors = names["mine"].table["mpjpe_mm"]
    # The toy's joints hardly move, so the median filter changes little.
    assert errors["my method"] == pytest.approx(errors["initial estimate"], rel=0.02)
    assert errors["my method"] != errors["initial estimate"]
    made = {"result.png", "jump.bvh", "jump.bvh.doubts.txt", "jump_flow", "jump.pth", "for_paper"}
    assert made == {path.name for path in tmp_path.iterdir()}
