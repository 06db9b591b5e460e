"""`mode: both`, as in the demo: one table and one figure. Also profiles and devices."""

import re

import pandas as pd
import pytest
from toy import SIDE, TABLE, Project, copy_sources


def test_both_methods_are_in_one_table_and_one_figure(project):
    project.keep_only("right")
    ours = pd.read_csv(project.folder / TABLE).query("sequence == 'right'")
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
    ]
    epe = table.set_index(["method", "cycle"])["epe_px"]
    assert epe["paper (fast)", 0] == epe["ours (fast)", 0]
    for method in ("paper (fast)", "ours (fast)"):
        control = f"{method}, without flow"
        assert mpjpe[control].index.tolist() == [1] and epe[control].isna().all()
        assert mpjpe[control, 1] not in (mpjpe[method, 0], mpjpe[method, 1])
    assert (project.folder / "results/toy/table.md").read_text().count("| first estimate") == 1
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
@pytest.mark.parametrize("option", ["--profile", "--workflow-profile"])
def test_the_profile_for_slurm_keeps_its_partition_and_time_limit(tmp_path, option):
    copy_sources(tmp_path)
    demo, pose = Project(tmp_path, configfile=None), "results/demo/paper/cam01/pose_1.h5"
    run = demo.snakemake("--dry-run", option, "profiles/slurm", target=pose)
    resources = dict(re.findall(r"rule (\w+):\n(?:    .*\n)*?    resources: (.*)", run.text))
    assert "slurm_partition=cpu" in resources["refine_pose"], run.text
    assert "runtime=30" in resources["refine_pose"]
