"""The examples of docs/tutorials/extend.md, on a real clip with the real networks."""

import re
import runpy
import shutil
from contextlib import chdir
from functools import reduce

import h5py
import pytest
import yaml
from toy import ROOT, new_project

import flowpose
from flowpose.settings import DETECTOR, LANDMARKS, FlowSettings, merge
from flowpose.settings.downloads import DEMO_VIDEO

PAGE = (ROOT / "docs/tutorials/extend.md").read_text()
FIRST, *PRESETS, NEW_ROWS = map(yaml.safe_load, re.findall("(?s)```yaml\n(.*?)```", PAGE))
TERM, FLOW_FUNCTIONS, READ_DIFFERENCES = re.findall("(?s)```python\n(.*?)```", PAGE)
# Few small frames and short trainings save time. Everything else is as on the page.
SHORT = {
    "frames": {"count": 4, "rate": 10, "max_side": 128},
    "finetunings": {"fast": {"epochs": 1}},
    "flows": {"raft-int8": {"precision": "float32", "iterations": 2}},
    "device": "cpu",
}


@pytest.mark.slow
def test_the_page_from_top_to_bottom(tmp_path, downloads):
    project = new_project(tmp_path / "project", merge(FIRST, SHORT))
    project.copy_downloads(downloads, DETECTOR, LANDMARKS, FlowSettings().weights)
    shutil.copy(downloads(DEMO_VIDEO), project.folder / "my.mp4")
    run = project.snakemake(target="all")
    assert run.ok, run.text
    assert (project.folder / "results/mine/my/page.html").is_file()

    (project.folder / "my_terms.py").write_text(TERM)
    (project.folder / "my_flow.py").write_text(FLOW_FUNCTIONS)
    config = reduce(merge, PRESETS, project.config)
    config["finetunings"]["mine"]["epochs"] = 1
    project.write_config(config | {"methods": FIRST["methods"] + NEW_ROWS["methods"]})
    run = project.snakemake()
    assert run.ok, run.text
    assert run.jobs()["refine_pose_paper"] == run.jobs()["finetune_again"] == 3
    assert run.jobs()["finetune"] == 1 and not run.jobs().keys() & {"find_people", "estimate_flow"}

    (log,) = project.folder.glob("results/mine/my/logs/finetune.*.mine.log")
    means = re.search(r"loss (.*), target (.*), photometric (.*), smooth (.*)", log.read_text())
    loss, *terms = map(float, means.groups())
    assert min(terms) > 0 and loss == pytest.approx(sum(terms), rel=0.01)
    mine = flowpose.load(project.folder / "results/mine")["my"]["my finetuning"]
    pretrained = flowpose.steps.load_raft(downloads(FlowSettings().weights)).state_dict()
    weights = mine.network.state_dict().items()
    changed = [name for name, value in weights if not value.equal(pretrained[name])]
    assert len(changed) == 10 and all(name.endswith(".bias") for name in changed)

    assert re.search(r"\| smooth +\| fast mode +\|", run.text)

    def read_terms(refinement):
        results = project.folder / "results/mine/my/paper/mediapipe.raft-int8.fast"
        with h5py.File(results / refinement / "pose_1.h5") as h5:
            return {name: values[()] for name, values in h5["terms"].items()}

    assert read_terms("more-flow")["flow"][0] == pytest.approx(10 * read_terms("paper")["flow"][0])
    first, last = read_terms("smooth")["acceleration"]
    assert last < first / 2
    (log,) = project.folder.glob("results/mine/my/logs/refine_pose_paper.*smooth*.log")
    assert re.search(rf"\nacceleration +{first:.5g} +{last:.5g}\n", log.read_text())

    (script := project.folder / "read.py").write_text(READ_DIFFERENCES)
    with chdir(project.folder):
        names = runpy.run_path(str(script))
    acceleration = names["table"]["pose_accel_m_s2"]
    difference = names["differences"]["pose_accel_m_s2_difference"]
    assert difference == pytest.approx(acceleration["smooth"] - acceleration["fast mode"], abs=0.01)
    assert difference < -0.1 * acceleration["fast mode"]
