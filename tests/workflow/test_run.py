"""A whole run of the workflow: its table, files, pictures and report."""

import json
import re
import zipfile

import h5py
import numpy as np
import pandas as pd
import pytest
from scipy.ndimage import gaussian_filter1d
from scoring import DENSE_METRICS
from toy import CONFIG, ROOT

from flowpose import __version__
from flowpose.evaluation.metrics.flow import end_point_errors
from flowpose.evaluation.metrics.pose import mpjpe
from flowpose.evaluation.metrics.sequence import METRICS
from flowpose.flow.networks.network import open_network
from flowpose.io.storage.flow_file import open_flows
from flowpose.io.storage.frames_file import open_frames
from flowpose.io.storage.hdf5 import read_text_attribute
from flowpose.io.storage.pose_file import read_initial_estimate, read_pose
from flowpose.io.storage.truth_file import read_truth
from flowpose.paper.estimate_finetuned_flow import estimate_finetuned_flow
from flowpose.settings import FinetuningSettings, FlowSettings

PAPER = "paper/toy.small.fast"
STAGES = [
    "frames",
    "truth",
    "estimators/toy/keypoints",
    "estimators/toy/pose_0",
    "flows/small/flow_0",
    "filter/toy.gaussian/pose",
    f"{PAPER}/weights_1",
    f"{PAPER}/flow_1",
    f"{PAPER}/paper/pose_1",
    f"{PAPER}/paper/weights_2",
    f"{PAPER}/paper/flow_2",
    "guided/toy.small.guided/pose_1",
    "guided/toy.small.guided/small/flow_1",
    "scores/initial.toy.small",
    "scores/filter.toy.gaussian",
    "scores/paper.toy.small.fast.paper.1",
    "scores/paper.toy.small.fast.paper.2",
    "scores/guided.toy.small.guided.small",
]
NETWORK_JOBS = [
    "estimate_flow.small",
    "finetune.toy.small.fast",
    "estimate_finetuned_flow.toy.small.fast.paper.2",
    "adapt_flow.toy.small.guided.small",
]
# All sequences of the project have 3D ground truth, and none has a true flow.
NAMES = [metric.name for metric in METRICS if metric not in DENSE_METRICS]


def test_a_run_prints_few_lines_for_each_job(finished):
    """Without the messages and the profile's `quiet`, a job has about 16 lines."""
    log = min(finished.folder.glob(".snakemake/log/*")).read_text()
    jobs = re.findall(r"^Job \d+: (.*)", log, re.MULTILINE)
    assert "right: finetuning small (fast), cycle 2" in jobs
    assert len(jobs) == log.count("Finished jobid") and "Reason: " not in log
    assert len(log.splitlines()) < 8 * len(jobs)


def test_table(finished):
    table = finished.read_table()
    parts = ["algorithm", "estimator", "flow", "crop_flow", "finetuning", "refinement", "cycles"]
    counts = ["n_frames", "n_scored", "n_interpolated", "n_repaired", "n_masked"]
    results = [*counts, *NAMES, "partial", "missing", "doubts"]
    assert list(table) == ["dataset", "method", *parts, "sequence", "precision", *results]
    assert list(table["sequence"]) == ["Walking 1", "right"] * 4
    assert table[["method", *parts]][::2].astype(object).fillna("").to_numpy().tolist() == [
        ["initial estimate", "initial", "toy", "small", "", "", "", ""],
        ["filter", "filter", "toy", "", "", "", "gaussian", ""],
        ["paper", "paper", "toy", "small", "", "fast", "paper", 2],
        ["guided", "guided", "toy", "small", "small", "", "guided", ""],
    ]
    with open_flows(finished.folder / "results/toy/right/flows/small/flow_0.h5") as flows:
        expected = [flows.precision, "", flows.precision, flows.precision]
    assert (
        flows.precision and table["precision"][::2].astype(object).fillna("").tolist() == expected
    )
    assert (table[["n_frames", "n_scored"]] == 5).all(axis=None)
    is_blank = ~np.isfinite(table.set_index("method").drop("filter")[NAMES]).stack()
    assert list(is_blank.index[is_blank]) == [("guided", "mpjpe_reference")] * 2
    summary = pd.read_csv(finished.folder / "results/toy/table.csv")
    means = table.groupby("method", sort=False)["mpjpe_mm"].mean()
    np.testing.assert_allclose(summary["mpjpe_mm"], means, rtol=1e-5)


@pytest.mark.parametrize(
    ("method", "pose", "flow"),
    [
        ("initial estimate", "estimators/toy/pose_0", "flows/small/flow_0"),
        ("paper", f"{PAPER}/paper/pose_1", f"{PAPER}/paper/flow_2"),
        ("guided", "guided/toy.small.guided/pose_1", "guided/toy.small.guided/small/flow_1"),
    ],
)
def test_a_row_has_the_errors_of_its_final_pose_and_flow(finished, method, pose, flow):
    folder = finished.folder / "results/toy/right"
    row = finished.read_table().set_index(["method", "sequence"]).loc[method, "right"]
    joints, truth = read_pose(folder / f"{pose}.h5").joints_camera, read_truth(folder / "truth.h5")
    assert row["mpjpe_mm"] == pytest.approx(mpjpe(joints, truth.joints_3d).mean(), rel=1e-5)
    with open_flows(folder / f"{flow}.h5") as flows:
        error = end_point_errors(flows, truth.joints_2d).mean()
    assert row["epe_px"] == pytest.approx(error, rel=1e-4)


def test_the_row_of_the_filter_is_the_smoothed_initial_estimate(finished):
    folder = finished.folder / "results/toy/right"
    estimate = read_pose(folder / "estimators/toy/pose_0.h5")
    truth = read_truth(folder / "truth.h5")
    sigma_frames = 0.1 / np.diff(truth.time).mean()
    smoothed = gaussian_filter1d(estimate.crop_axes.joints_3d, sigma_frames, axis=0, mode="nearest")
    row = finished.read_table().query("method == 'filter'").iloc[-1]
    assert row["mpjpe_reference"] == pytest.approx(mpjpe(smoothed, truth.joints_3d).mean(), 1e-4)
    assert np.isnan(row["epe_px"])


@pytest.mark.slow
def test_a_second_run_has_nothing_to_do(project):
    run = project.snakemake(target="all")
    assert run.ok and "Nothing to be done" in run.text, run.text


def test_snakemake_measures_the_long_jobs(finished):
    logs = finished.folder / "results" / "toy" / "right" / "logs"
    for job in NETWORK_JOBS:
        assert "max_rss" in pd.read_csv(logs / f"{job}.tsv", sep="\t")


def test_every_stage_explains_itself(finished):
    folder = finished.folder / "results" / "toy" / "Walking 1"
    for stage in STAGES:
        with h5py.File(folder / f"{stage}.h5") as h5:
            assert read_text_attribute(h5, "flowpose_version") == __version__
            assert len(read_text_attribute(h5, "code")) == 16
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
    with h5py.File(folder / PAPER / "weights_1.h5") as h5:
        settings = json.loads(read_text_attribute(h5, "parameters"))
        assert [read_text_attribute(h5, name) for name in ("device", "precision")] == [
            "cpu",
            "float32",
        ]
    assert (settings["flows/small"]["iterations"], settings["finetunings/fast"]["epochs"]) == (2, 1)


def test_figure_and_report(finished):
    picture = finished.folder / "results" / "toy" / "figure.png"
    assert picture.read_bytes().startswith(b"\x89PNG")
    assert picture.with_suffix(".pdf").read_bytes().startswith(b"%PDF")
    with zipfile.ZipFile(finished.folder / "report.zip") as archive:
        inside = {name.rpartition("/")[2] for name in archive.namelist()}
        page = archive.read("report/report.html").decode()
    assert inside >= {"figure.png", "table.csv", "table.tex"}
    for words in ("flowpose on toy", "gaussian", "2210.15121", "Walking 1"):
        assert words in page
    # The log must not contain messages about the fonts of the PDF.
    log = finished.folder / "results/logs/toy/draw_methods.log"
    assert len(log.read_text().splitlines()) == 3
    tex = (finished.folder / "results" / "toy" / "table.tex").read_text()
    assert re.search(" 2 sequences.* toy", tex)


@pytest.mark.slow
def test_a_log_has_the_whole_processor_time(project):
    """The job's imports use two seconds of the processor."""
    script = project.folder / "workflow/scripts/stages/filter_pose.py"
    script.write_text("import time\nwhile time.process_time() < 2: pass\n" + script.read_text())
    target = "results/toy/right/filter/toy.gaussian/pose.h5"
    run = project.snakemake(target=target, fork_jobs=False)
    assert run.ok, run.text
    (log,) = (project.folder / "results/toy/right").rglob("filter_pose*.log")
    assert float(re.search(r"processor time: (\S+) s", log.read_text())[1]) >= 2


@pytest.mark.slow
def test_finetuned_weights_can_be_used_again(finished):
    folder = finished.folder / "results/toy/right"
    # The second cycle continues from the weights of the first.
    with h5py.File(folder / PAPER / "paper/weights_2.h5") as h5:
        assert "weights_1.pt" in read_text_attribute(h5, "inputs")
    flow = FlowSettings(**CONFIG["flows"]["small"])
    with (
        open_network(flow, folder / PAPER / "weights_1.pt", "cpu", threads=1) as network,
        open_frames(folder / "frames.h5") as frames,
        open_flows(folder / "flows/small/flow_0.h5") as initial,
        open_flows(folder / PAPER / "flow_1.h5") as finetuned,
    ):
        files = (folder / f"estimators/toy/{name}.h5" for name in ("pose_0", "keypoints"))
        inputs = frames, initial, read_initial_estimate(*files)
        again, *_ = estimate_finetuned_flow(*inputs, network, flow, FinetuningSettings())
        np.testing.assert_allclose(again.flow, finetuned[0], atol=1 / 64)
        assert np.abs(again.flow - initial[0]).max() > 4 / 64


def test_the_documents_name_what_the_files_hold(finished):
    """docs/reference/results.md has a row for every dataset in the HDF5 files."""
    table = (ROOT / "docs/reference/results.md").read_text()
    metrics = {metric.name for metric in METRICS}
    folder = finished.folder / "results" / "toy" / "right"
    paths = sorted(folder.rglob("*.h5"))
    assert set(paths) == {folder / f"{stage}.h5" for stage in STAGES}
    for path in paths:
        with h5py.File(path) as h5:
            names: list[str] = []
            h5.visit(names.append)
        named = {name.rpartition("/")[2] for name in names}
        for name in named - metrics:
            # The table gives a dataset in a group with the name of the group.
            assert re.search(f"[`/]{name}[`/]", table), f"{path.name}: {name}"
        stage = re.sub(r"\d+", "k", path.stem).replace("default", "<area>") + path.suffix
        assert ("scores/<method>.h5" if path.parent.name == "scores" else stage) in table


@pytest.mark.slow
def test_a_warning_about_the_truth_is_repeated_below_every_table(project, body):
    """The labelled person stands beside the picture."""
    project.keep_only("right")
    with np.load(file := project.folder / "inputs/truth.npz") as npz:
        arrays = dict(npz)
    arrays["joints_world_mm"][:] = 1000 * (body + [6, 0, 9])
    np.savez(file, **arrays)
    for name, n_checks in (("smooth", 1), ("renamed", 0)):
        project.write_config(project.config | {"methods": [CONFIG["methods"][0] | {"name": name}]})
        run = project.snakemake()
        assert run.ok and run.jobs().get("assemble_truth", 0) == n_checks, run.text
        for text in (run.text, (project.folder / "results/table.md").read_text()):
            assert re.search(r"right: inputs/truth\.npz.* outside", text)
