"""The tables say which of their numbers are doubtful, and score no labels that are wrong."""

import json

import h5py
import numpy as np
import pytest
from toy import TABLE

from flowpose.io.storage.hdf5 import write_text_attribute

pytestmark = pytest.mark.slow


def read(project):
    rows = project.read_table().fillna({"missing": "", "doubts": ""})
    return project.read_table(TABLE).fillna({"missing": "", "doubts": ""}), rows


def test_wrong_labels_are_scored_only_if_they_are_trusted(project):
    table, rows = read(project)
    assert table["doubts"].str.contains("overridden").all() and rows["mpjpe_mm"].notna().all()
    others = rows.query("sequence != 'right'")["mpjpe_mm"].tolist()

    project.set("methods", project.config["methods"][:1])
    project.set("trust_inputs", False)
    project.set("sequences.Walking 1.trust_inputs", True)
    # The random keypoints would be refused, too.
    order = "workflow/scripts/flowpose/estimates/joint_order.py"
    project.edit(order, "if not is_whole.any():", "if True:")
    run = project.snakemake()
    assert run.ok, run.text
    table, rows = read(project)
    wrong = rows.query("sequence == 'right'")
    assert len(wrong) == len(table) and wrong["mpjpe_mm"].isna().all()
    assert wrong["missing"].str.contains("truth.npz.*trust_inputs").all()
    assert (table["missing"] == "right").all() and table["mpjpe_mm"].tolist() == others[:2]
    assert "INCOMPLETE, without right" in (project.folder / "results/table.md").read_text()

    project.keep_only("right")
    assert project.snakemake().ok
    table, _ = read(project)
    assert "mpjpe_mm" not in table and (table["missing"] == "right").all()


def test_a_doubt_marks_only_the_rows_that_are_computed_from_its_file(project):
    folder = project.folder / "results/toy/right"
    (loss,) = folder.rglob("weights_1.h5")
    with h5py.File(loss, "r+") as h5:
        write_text_attribute(h5, "doubts", json.dumps([["flow", "it is wrong"]]))
    run = project.snakemake()
    assert run.ok, run.text
    table, rows = read(project)
    is_paper = (rows["algorithm"] == "paper") & (rows["sequence"] == "right")
    assert rows["doubts"].str.contains("flow").tolist() == is_paper.tolist()
    assert table["doubts"].str.contains("flow").sum() == is_paper.sum() > 0
    assert "Warning for right: it is wrong" in (project.folder / "results/table.md").read_text()


def test_scores_of_another_version_of_a_package_are_marked(project):
    with h5py.File(project.folder / "results/toy/right/scores/filter.toy.gaussian.h5", "r+") as h5:
        versions = json.loads(h5.attrs["software"]) | {"numpy": "1.0"}
        write_text_attribute(h5, "software", json.dumps(versions))
    assert project.snakemake().ok
    assert [item["doubts"].str.contains("versions").sum() for item in read(project)] == [1, 1]
    assert "numpy 1.0" in (project.folder / "results/table.md").read_text()


def test_the_frames_after_a_short_metro_file_are_neither_trained_on_nor_scored(project):
    file = project.folder / "inputs/metro.npz"
    with np.load(file, allow_pickle=True) as arrays:
        records = arrays["results"].item()
    np.savez(file, results=np.array({t: records[t] for t in range(4)}, object))
    run = project.snakemake()
    assert run.ok, run.text
    counts = project.read_table().groupby("sequence")["n_scored"].agg(set)
    assert counts.to_dict() == {"Walking 1": {4}, "right": {5}}
    losses = list((project.folder / "results/toy/Walking 1").rglob("weights_*.h5"))
    assert len(losses) == 2
    for loss in losses:
        with h5py.File(loss) as h5:
            assert np.isfinite(h5["loss"][0]).tolist() == [True, True, True, False]
