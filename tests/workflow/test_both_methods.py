"""`mode: both`, as in the demo: one table and one figure. Also profiles and devices."""

import re

import cv2
import numpy as np
import pandas as pd
import pytest
from toy import N_FRAMES, SIDE, STEP, TABLE, Project, copy_sources

from flowpose.metrics.flow import end_point_errors
from flowpose.storage.flow_file import open_flows
from flowpose.storage.pose_file import read_pose


def test_both_methods_are_in_one_table_and_one_figure(project):
    project.keep_only("right")
    ours = project.read_table().query("sequence == 'right'")
    project.write_config(project.config | {"mode": "both", "control": True, "paper": {"steps": 20}})
    run = project.snakemake(target=[TABLE, "results/toy/figure.png"])
    assert run.ok and run.jobs()["finetune"] == 2, run.text
    # The paper's method takes our frames and our first flow.
    assert not run.jobs().keys() & {"adapt_flow", "extract_frames"}
    assert run.jobs()["estimate_flow"] == 2
    assert (project.folder / "results/toy/figure.png").read_bytes().startswith(b"\x89PNG")

    table = pd.read_csv(project.folder / TABLE).query("sequence == 'right'")
    mpjpe = table.set_index(["method", "cycle"])["mpjpe_mm"]
    assert mpjpe.index.unique("method").tolist() == [
        f"{name} (fast){control}"
        for name in ("paper", "ours")
        for control in ("", ", without flow")
    ] + ["Gaussian filter"]
    epe = table.set_index(["method", "cycle"])["epe_px"]
    assert epe["paper (fast)", 0] == epe["ours (fast)", 0]
    for method in ("paper (fast)", "ours (fast)"):
        control = f"{method}, without flow"
        assert mpjpe[control].index.tolist() == [1] and epe[control].isna().all()
        assert mpjpe[control, 1] not in (mpjpe[method, 0], mpjpe[method, 1])
    page = (project.folder / "results/toy/table.md").read_text()
    assert page.startswith("# Main errors") and page.count("| first estimate") == 1
    assert page.count("EPE") == 1 and page in run.text
    assert (
        f"The frames are {SIDE} px wide" in (project.folder / "results/toy/summary.tex").read_text()
    )
    assert mpjpe["ours (fast)"].tolist() == ours["mpjpe_mm"].tolist()
    assert mpjpe["paper (fast)", 0] == pytest.approx(mpjpe["ours (fast)", 0], rel=1e-4)
    assert mpjpe["paper (fast)", 2] not in (mpjpe["paper (fast)", 0], mpjpe["ours (fast)", 2])
    for name in ("table.md", "summary.csv", "summary.md", "summary.tex"):
        text = (project.folder / "results/toy" / name).read_text()
        assert "paper (fast)" in text and "ours (fast)" in text

    assert project.planned() == {}

    # A row of an ablation shares the results of the paper's method, too.
    project.write_config(project.config | {"ablation": {"a": {"mode": "paper"}}})
    assert "estimate_flow" not in project.planned(target="ablation")


@pytest.mark.slow
@pytest.mark.parametrize("model", ["dis", "folder:flows/{sequence}"])
def test_the_papers_refinement_follows_any_flow_without_a_finetuning(project, model):
    project.keep_only("right")
    flows = project.folder / "flows/right"
    flows.mkdir(parents=True)
    for t in range(N_FRAMES // STEP):
        cv2.writeOpticalFlow(str(flows / f"{t:03}.flo"), np.full((SIDE, SIDE, 2), np.float32(3)))
    config = {name: project.config[name] for name in ("dataset", "frames", "sequences")}
    config |= {"mode": "both", "control": True, "flow": {"model": model}, "paper": {"steps": 50}}
    project.write_config(config)
    run = project.snakemake(target="all")
    assert run.ok and "finetune" not in run.jobs(), run.text
    table = project.read_table().set_index(["method", "cycle"])
    assert table.loc["paper"].index.tolist() == [0, 1]
    assert table.loc["paper", "epe_px"].nunique() == 1
    poses = (
        read_pose(project.folder / f"results/toy/{variant}/right/pose_1.h5").joints_2d
        for variant in ("paper", "paper-without-flow")
    )
    with open_flows(project.folder / "results/toy/right/flow_0.h5") as flow:
        with_flow, without = (end_point_errors(flow, joints).mean() for joints in poses)
    assert with_flow < 0.99 * without


@pytest.mark.slow
@pytest.mark.parametrize("option", ["--profile", "--workflow-profile"])
def test_the_profile_for_slurm_keeps_its_partition_and_time_limit(tmp_path, option):
    copy_sources(tmp_path)
    demo, pose = Project(tmp_path, configfile=None), "results/demo/paper/cam01/pose_1.h5"
    run = demo.snakemake("--dry-run", option, "profiles/slurm", target=pose)
    resources = dict(re.findall(r"rule (\w+):\n(?:    .*\n)*?    resources: (.*)", run.text))
    assert "slurm_partition=cpu" in resources["refine_pose"], run.text
    assert "runtime=30" in resources["refine_pose"]
