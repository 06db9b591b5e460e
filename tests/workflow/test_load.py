"""`load` on a study of the current format: finished, still running, and with a sweep."""

import json
import re

import cv2
import numpy as np
import pandas as pd
import pytest
import torch
from toy import ROOT

import flowpose

METRICS = ["mpjpe_mm", "error_2d_px", "epe_px"]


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


def test_a_result_is_exported_and_improved_with_its_video(finished, tmp_path):
    result = flowpose.load(finished.folder / "results/toy")["right"]["paper"]
    result.flows.save(tmp_path / "flo", "flo")
    flow = cv2.readOpticalFlow(str(min(tmp_path.glob("flo/*.flo"))))
    np.testing.assert_array_equal(flow, result.flows[0])
    assert flowpose.steps.adapt_flow(result.clip, result.flows, result.pose).has_pose.all()


def test_a_running_study_offers_what_is_finished_and_current(project):
    folder = project.folder / "results/toy"
    next(folder.glob("right/scores/guided*.h5")).unlink()
    path = folder / ".settings/refinements/paper.json"
    path.write_text(json.dumps(json.loads(path.read_text()) | {"values": {"steps": 21}}))
    (folder / ".settings/sequences/added").mkdir()
    assert list(flowpose.load(folder)) == ["Walking 1", "right"]
    (folder / ".settings/tables.json").touch()
    assert not flowpose.load(folder)["added"] and "added" in list(flowpose.load(folder))
    results = flowpose.load(folder)["right"]
    assert "guided" not in results and results["filter"].scores["mpjpe_mm"] > 0
    with pytest.raises(KeyError, match=r"'guided' is not finished.*\"filter\""):
        results["guided"]
    with pytest.raises(flowpose.InputError, match=r"outdated.*paper\.json"):
        _ = results["paper"].flows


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
    assert {"result.png", "jump.bvh", "jump_flow", "jump.pth", "for_paper"} == {
        path.name for path in tmp_path.iterdir()
    }
