"""A whole run of the workflow: its table, files, pictures and report."""

import json
import os
import re
import subprocess
import sys
import zipfile

import h5py
import numpy as np
import pandas as pd
import pytest
from scipy.ndimage import gaussian_filter1d
from scoring import DENSE_METRICS
from toy import CONFIG, ROOT

from flowpose import __version__
from flowpose.flow.opening import open_estimator
from flowpose.metrics.pose import mpjpe
from flowpose.metrics.sequence import METRICS, SUBSTITUTE_FOR
from flowpose.settings import FlowSettings
from flowpose.stages.estimate_flow import estimate_flow
from flowpose.storage.flow_file import open_flows
from flowpose.storage.frames_file import open_frames
from flowpose.storage.hdf5 import read_text_attribute
from flowpose.storage.pose_file import read_pose
from flowpose.storage.provenance import locate_record, read_record
from flowpose.storage.truth_file import read_truth

STAGES = [
    "frames",
    "truth",
    "keypoints",
    "pose_0",
    "flow_0",
    "crops",
    "flow_1",
    "weights_1",
    "network_flow_1",
    "pose_1",
    "flow_2",
    "pose_scores",
    "flow_scores_0",
    "flow_scores_2",
]
# All sequences of the project have 3D ground truth, and none has a true flow.
LEFT_OUT = {*(metric.name for metric in DENSE_METRICS), *SUBSTITUTE_FOR}
LEFT_OUT |= {"network_epe_person_px", "network_epe_background_px"}
NAMES = [metric.name for metric in METRICS if metric.name not in LEFT_OUT]


def test_table(finished):
    table = pd.read_csv(finished.folder / "results" / "table.csv")
    assert list(table.columns) == [
        "dataset",
        "method",
        "sequence",
        "cycle",
        "n_frames",
        "n_scored",
        *NAMES,
    ]
    assert list(table["sequence"]) == ["Walking 1"] * 3 + ["right"] * 3 + ["Walking 1", "right"]
    assert list(table["method"]) == ["ours (fast)"] * 6 + ["Gaussian filter"] * 2
    assert list(table["cycle"]) == [0, 1, 2] * 2 + [1, 1]
    assert (table[["n_frames", "n_scored"]] == 5).all(axis=None)
    assert np.isfinite(table[NAMES][:6]).all(axis=None)
    summary = pd.read_csv(finished.folder / "results/toy/summary.csv")
    means = table.groupby(["method", "cycle"], sort=False)["mpjpe_mm"].mean()
    np.testing.assert_allclose(summary["mpjpe_mm"], means, rtol=1e-5)


def test_the_row_of_the_filter_is_the_smoothed_first_estimate(finished):
    folder = finished.folder / "results/toy/right"
    estimate, truth = read_pose(folder / "pose_0.h5"), read_truth(folder / "truth.h5")
    sigma_frames = 0.1 / np.diff(truth.time).mean()
    smoothed = gaussian_filter1d(estimate.joints_3d, sigma_frames, axis=0, mode="nearest")
    row = pd.read_csv(finished.folder / "results/table.csv").iloc[-1]
    assert row["mpjpe_mm"] == pytest.approx(mpjpe(smoothed, truth.joints_3d).mean(), rel=1e-4)
    assert np.isnan(row["epe_px"])


def test_a_run_prints_the_main_errors_also_if_nothing_is_to_be_done(finished):
    run = finished.snakemake()
    assert "Nothing to be done" in run.text
    assert (finished.folder / "results/table.md").read_text() in run.text


def test_snakemake_measures_the_long_jobs(finished):
    logs = finished.folder / "results" / "toy" / "right" / "logs"
    for job in ("frames", "flow_0", "pose_1", "weights_1"):
        assert "max_rss" in pd.read_csv(logs / f"{job}.benchmark.tsv", sep="\t")


def test_every_stage_explains_itself(finished):
    folder = finished.folder / "results" / "toy" / "Walking 1"
    for stage in STAGES:
        with h5py.File(folder / f"{stage}.h5") as h5:
            assert read_text_attribute(h5, "flowpose_version") == __version__
            assert len(read_text_attribute(h5, "code")) == 12
            record = read_record(locate_record(folder / f"{stage}.h5"))
            assert read_text_attribute(h5, "code") == record.code
            assert isinstance(json.loads(read_text_attribute(h5, "parameters")), dict), stage
            digests = json.loads(read_text_attribute(h5, "inputs")).values()
            assert digests and all(len(digest) == 64 for digest in digests), stage
            items = []
            h5.visititems(lambda _, item, items=items: items.append(item))
            datasets = [item for item in items if isinstance(item, h5py.Dataset)]
            assert datasets
            for item in datasets:
                assert len(read_text_attribute(item, "axes").split()) == item.ndim, item.name
                assert item.fletcher32 and item.shuffle and item.compression == "gzip", item.name
                assert item.name not in ("/frames", "/flow") or item.chunks[0] == 1, item.name
    with h5py.File(folder / "weights_1.h5") as h5:
        settings = json.loads(read_text_attribute(h5, "parameters"))
        assert [read_text_attribute(h5, name) for name in ("device", "precision")] == [
            "cpu",
            "exact",
        ]
    assert (settings["flow"]["iterations"], settings["finetuning"]["epochs"]) == (2, 1)


def test_figures_and_report(finished):
    picture = finished.folder / "results" / "toy" / "Walking 1" / "figure.png"
    names = ("figure", "angles")
    for name in names:
        assert picture.with_name(f"{name}.png").read_bytes().startswith(b"\x89PNG")
        assert picture.with_name(f"{name}.pdf").read_bytes().startswith(b"%PDF")
    with zipfile.ZipFile(finished.folder / "report.zip") as archive:
        inside = archive.namelist()
        page = archive.read("report/report.html").decode()
    assert sum(name.endswith(".png") for name in inside) == 2 * len(names)
    for words in ("flowpose on toy", "raft_small", "How to read it", "Walking 1", "joint angles"):
        assert words in page
    # The log must not contain messages about the fonts of the PDF.
    log = picture.parent / "logs" / "draw_figures.log"
    assert len(log.read_text().splitlines()) == 2
    tex = (finished.folder / "results" / "toy" / "summary.tex").read_text()
    assert r"\caption{Means on toy (2 sequences" in tex


def test_finetuned_weights_can_be_used_again(finished):
    """test_histories.py gives them to another data set."""
    folder = finished.folder / "results/toy/right"
    # The second cycle continues from the checkpoint of the first.
    assert "weights_1.pt" in (folder / ".records/weights_2.pt.json").read_text()
    flow = FlowSettings(**CONFIG["flow"])
    with (
        open_estimator(flow, folder / "weights_1.pt", None, "cpu", threads=1) as estimator,
        open_frames(folder / "frames.h5") as frames,
        open_flows(folder / "flow_0.h5") as first,
        open_flows(folder / "network_flow_1.h5") as finetuned,
    ):
        t = finetuned.pairs[0]
        (again,) = estimate_flow(frames, estimator, range(t, t + 1))
        np.testing.assert_allclose(again.flow, finetuned[0], atol=1 / 64)
        assert np.abs(again.flow - first[t]).max() > 4 / 64


def test_the_example_of_the_documents_runs(project):
    """The Python code in docs/results.md runs on the results of this project."""
    text = (ROOT / "docs" / "results.md").read_text()
    (code,) = re.findall(r"```python\n(.*?)```", text, re.DOTALL)
    (project.folder / "example.py").write_text(code.replace("demo/cam04", "toy/right"))
    environment = os.environ | {"MPLBACKEND": "agg"}
    subprocess.run([sys.executable, "example.py"], cwd=project.folder, env=environment, check=True)
    assert (project.folder / "mpjpe.png").read_bytes().startswith(b"\x89PNG")


def test_the_documents_name_what_the_files_hold(finished):
    """docs/results.md has a row for every dataset in the HDF5 files."""
    table = (ROOT / "docs" / "results.md").read_text()
    metrics = {metric.name for metric in METRICS}
    folder = finished.folder / "results" / "toy" / "right"
    paths = sorted(folder.glob("*.h5"))
    assert {path.stem for path in paths} >= set(STAGES)
    for path in paths:
        with h5py.File(path) as h5:
            names: list[str] = []
            h5.visit(names.append)
        named = {name.rpartition("/")[2] for name in names if not name.startswith("pose_")}
        for name in named - metrics - {f"valid_{metric}" for metric in metrics}:
            # The table gives a dataset in a group with the name of the group.
            assert re.search(f"[`/]{name}[`/]", table), f"{path.name}: {name}"
        stage = re.sub(r"\d+", "k", path.stem) + path.suffix
        assert f"`{stage}`" in table
