"""A change gives new keys to the jobs that depend on it, and to no others.

tests/workflow/test_reruns.py shows that Snakemake runs the jobs whose keys are new.
"""

import os
import shutil
from collections import Counter
from pathlib import Path

import numpy as np
import pytest
from test_settings import nested
from toy import CONFIG, ROOT, TABLE, write_inputs
from toy_jobs import (
    ALL_FLOWS,
    ALL_POSES,
    ALL_SCORES,
    EDITS,
    FINETUNING,
    LAST_CYCLE,
    OF_ONE_ESTIMATE,
    TABLES,
)

from flowpose.settings import merge
from planning import code_digest
from planning.dataset import Dataset
from planning.graph import Graph

NEW_VIDEO = OF_ONE_ESTIMATE | {"extract_frames": 1, "assemble_truth": 1, "estimate_flow": 3}


@pytest.fixture(scope="module")
def originals(tmp_path_factory):
    """A folder with the toy's inputs, and with a copy of the code."""
    folder = tmp_path_factory.mktemp("changes")
    write_inputs(folder / "inputs")
    shutil.copytree(ROOT / "workflow/scripts", folder / "scripts")
    return folder


@pytest.fixture(autouse=True)
def inputs(originals, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return shutil.copytree(originals / "inputs", Path("inputs"))


@pytest.fixture
def edit(originals, monkeypatch):
    """A function that edits a file of the library, as far as the keys can see."""
    earlier = {}

    def forget():
        for name in ("digest_code", "digest_tracked_code", "_digest_module", "_parse"):
            getattr(code_digest, name).cache_clear()

    def edit(file, old, new):
        path = originals / "scripts/flowpose" / file
        earlier[path] = text = path.read_text()
        assert old in text
        path.write_text(text.replace(old, new, 1))
        forget()

    monkeypatch.setattr(code_digest, "SCRIPTS", originals / "scripts")
    forget()
    yield edit
    for path, text in earlier.items():
        path.write_text(text)
    forget()


def list_keys(changes=None, targets=(TABLE,)):
    """Give the rule and the key of each job that leads to some targets, by its first output."""
    graph, paths, keys = Graph(Dataset(merge(CONFIG, changes or {}))), list(targets), {}
    while paths:
        if (job := graph.job(paths.pop())) and job.outputs[0] not in keys:
            keys[job.outputs[0]] = job.rule, graph.keys.key(job)
            paths += job.files.values()
    return keys


def count_new(before, after):
    """Count the jobs of each rule whose keys are new."""
    return Counter(rule for path, (rule, key) in after.items() if before.get(path) != (rule, key))


@pytest.mark.parametrize(
    ("key", "value", "jobs"),
    [
        ("pose.follow_flow", False, ALL_POSES),
        ("pose.energy.sigma_bone_m", 0.02, ALL_POSES),
        # The second pose is refined against the first adapted flow, which has the old weights.
        (
            "finetuning.epochs",
            3,
            dict.fromkeys(FINETUNING, 4) | {"adapt_flow": 2, "score_flow": 4, **TABLES},
        ),
        ("flow.iterations", 3, ALL_FLOWS),
        ("cycles", 3, LAST_CYCLE | {"score_poses": 2, "score_flow": 2, **TABLES}),
    ],
)
def test_changed_key(key, value, jobs):
    assert count_new(list_keys(), list_keys(nested(key, value))) == jobs


@pytest.mark.parametrize(("file", "old", "new", "jobs"), EDITS, ids=[file for file, *_ in EDITS])
def test_edited_code(edit, file, old, new, jobs):
    before = list_keys()
    edit(file, old, new)
    assert count_new(before, list_keys()) == jobs


def test_plot_style(edit):
    targets = [TABLE, *(f"results/toy/{name}/figure.png" for name in CONFIG["sequences"])]
    before = list_keys(targets=targets)
    edit("viz/figures.py", "_MIN_RANGE_DEG = 30", "_MIN_RANGE_DEG = 40")
    assert count_new(before, list_keys(targets=targets)) == {"draw_figures": 2}


@pytest.mark.parametrize(
    ("file", "jobs"),
    [
        ("right.avi", NEW_VIDEO),
        ("truth.npz", {"assemble_truth": 2, **ALL_SCORES}),
        ("estimates.npz", OF_ONE_ESTIMATE),
        ("raft.pth", ALL_FLOWS),
    ],
)
def test_an_input_replaced_by_an_older_file(inputs, file, jobs):
    """mv, cp -p, rsync -a and unzip keep the old date of a file."""
    before = list_keys()
    with (inputs / file).open("ab") as stream:
        stream.write(b"\0")
    os.utime(inputs / file, (1e9, 1e9))
    assert count_new(before, list_keys()) == jobs


def test_replaced_estimates_of_one_sequence(inputs):
    arrays = dict(np.load(inputs / "estimates.npz"))
    np.savez(inputs / "new.npz", **arrays | {"world_m": arrays["world_m"] * 1.01})
    changes = nested("sequences.right.estimates", {"file": "inputs/new.npz", "camera": "right"})
    assert count_new(list_keys(), list_keys(changes)) == OF_ONE_ESTIMATE


def test_a_video_counts_by_its_content_and_not_by_its_name(inputs):
    shutil.copy(inputs / "right.avi", inputs / "other.avi")
    assert list_keys(nested("sequences.right.video", "inputs/other.avi")) == list_keys()
    changes = nested("sequences.right.video", "inputs/Walking 1.60457274.avi")
    assert count_new(list_keys(), list_keys(changes)) == NEW_VIDEO


def test_added_sequence():
    changes = nested("sequences.again", CONFIG["sequences"]["right"])
    assert count_new(list_keys(), list_keys(changes)) == NEW_VIDEO


def test_two_results_of_one_job_are_different_inputs():
    files = (f"results/toy/Walking 1/{name}" for name in ("pose_0.h5", "keypoints.h5"))
    sources = ({"format": "npz", "file": file} for file in files)
    before, after = (list_keys(nested("sequences.right.estimates", item)) for item in sources)
    assert count_new(before, after) == OF_ONE_ESTIMATE
