"""An ablation of the toy project, with its table."""

import h5py
import numpy as np
import pandas as pd
import pytest

from flowpose.metrics.sequence import METRICS_BY_NAME
from flowpose.pose.refinement.smoothing import filter_gaussian
from flowpose.storage.flow_file import open_flows
from flowpose.storage.pose_file import read_pose

ABLATION = {
    "fused": {"flow": {"adaptation": "fuse"}},
    "no finetuning": {"cycles": 1, "flow": {"adaptation": "none"}},
    "only smoothed": {
        "cycles": 1,
        "flow": {"adaptation": "none"},
        "pose": {"smooth": "gaussian"},
        "compared_with": "as estimated",
    },
}
# Frame rate of the frames that are used, Hz.
FPS = 25.0


@pytest.mark.slow
def test_the_rows_that_come_with_the_workflow(project):
    """config/ablation.yaml can be added to any config."""
    project.configfile = ["config/toy.yaml", "config/ablation.yaml"]
    project.edit("config/ablation.yaml", "model: raft_large, adaptation", "adaptation")
    planned = project.planned(target="ablation")
    # Only the variant in `mode: paper` needs its own estimates. All rows have the same frames.
    assert planned["assemble_estimates"] == 2 and "extract_frames" not in planned
    # It has another network, so its flow before the finetuning is scored, too.
    assert (planned["finetune"], planned["estimate_flow"]) == (4, 6)
    # One variant has the poses of the config itself, and so shares their scores.
    assert planned["score_poses"] == 16


def test_variants_are_compared(project):
    project.keep_only("right")
    config = project.config | {"ablation": ABLATION}
    project.write_config(config)
    run = project.snakemake(target="ablation")
    assert run.ok, run.text
    assert run.jobs() == {
        "adapt_flow": 1,
        "refine_pose": 1,
        "score_poses": 2,
        "score_flow": 4,
        "ablation": 1,
    }
    folder = project.folder / "results" / "toy"
    fused, smoothed = (folder / "ablation" / name / "right" for name in ("fused", "only-smoothed"))
    # The variant uses the file of the config itself.
    assert sorted(path.name for path in fused.glob("*.h5")) == [
        "flow_2.h5",
        # The config's own also has the scores of the network's flow.
        "flow_scores_0.h5",
        "flow_scores_2.h5",
    ]
    estimate = read_pose(folder / "right" / "pose_0.h5")
    np.testing.assert_allclose(
        read_pose(smoothed / "pose_1.h5").joints_3d,
        filter_gaussian(estimate.joints_3d, FPS),
        atol=1e-5,
    )
    with open_flows(folder / "right" / "flow_2.h5") as own, open_flows(fused / "flow_2.h5") as new:
        # The config's own second cycle has a finetuned RAFT.
        assert np.abs(new[0] - own[0]).max() > 0
    with h5py.File(smoothed / "pose_1.h5") as h5:
        assert "loss" not in h5

    table = pd.read_csv(folder / "ablation.csv").set_index("variant")
    own = project.read_table("results/toy/table.csv").set_index(["sequence", "cycle"]).loc["right"]
    assert list(table.index) == ["as estimated", "as configured", *ABLATION]
    assert table["method"].tolist() == ["ours (fast)"] * 2 + ["ours"] * 3
    assert "epe_reference" in own
    for metric in own.columns.intersection(list(METRICS_BY_NAME)):
        ours, before, after = (table[metric], own.loc[0, metric], own.loc[2, metric])
        np.testing.assert_allclose(ours["as estimated"], before, rtol=1e-5)
        np.testing.assert_allclose(ours["as configured"], after, rtol=1e-5)
        difference = table[f"{metric}_difference"]
        np.testing.assert_allclose(
            difference["as configured"], after - before, atol=2e-3, rtol=1e-3
        )
    # Without adaptation, the flow never changes.
    assert table.loc["no finetuning", "epe_px"] == table.loc["as estimated", "epe_px"]
    assert table.loc["only smoothed", "mpjpe_mm"] != table.loc["as estimated", "mpjpe_mm"]
    assert project.planned(target="ablation") == {}
    # The results of the config itself are still current, although variants share files with it.
    assert project.planned() == {"make_tables": 1, "all_runs": 1}
