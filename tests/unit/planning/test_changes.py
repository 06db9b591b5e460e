"""A change rewrites the settings files of the jobs that depend on it, and of no others.

tests/workflow/test_reruns.py shows that Snakemake then runs these jobs, and those that follow.
"""

import os
import shutil
from functools import partial
from pathlib import Path

import numpy as np
import pytest
from plans import count_new, plan
from test_settings import nested
from toy import CONFIG, NETWORK_RULES, PAPER_CONFIG, ROOT, TABLE, write_inputs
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
from planning import code_digest, networks
from planning.reasons import list_changes

NEW_VIDEO = OF_ONE_ESTIMATE | {"extract_frames": 1, "assemble_truth": 1, "estimate_flow": 3}


@pytest.fixture(scope="module")
def originals(tmp_path_factory):
    """A folder with the toy's inputs, and with a copy of the code."""
    folder = tmp_path_factory.mktemp("changes")
    write_inputs(folder / "inputs")
    shutil.copytree(ROOT / "workflow", folder / "workflow", symlinks=True)
    shutil.copy(ROOT / "Snakefile", folder)
    (folder / "envs").symlink_to(ROOT / "envs")
    return folder


@pytest.fixture(autouse=True)
def inputs(originals, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    return shutil.copytree(originals / "inputs", Path("inputs"))


@pytest.fixture
def edit(originals, monkeypatch):
    """A function that edits a file of the library, as far as the planning can see."""
    earlier = {}

    def forget():
        networks.digest_flow_code.cache_clear()
        for name in ("digest_code", "_digest_module", "_parse"):
            getattr(code_digest, name).cache_clear()

    def edit(file, old, new):
        path = originals / "workflow/scripts/flowpose" / file
        text = path.read_text()
        earlier.setdefault(path, text)
        assert old in text
        path.write_text(text.replace(old, new, 1))
        forget()

    for module in (code_digest, networks):
        monkeypatch.setattr(module, "SCRIPTS", originals / "workflow/scripts")
    monkeypatch.setitem(globals(), "plan", partial(plan, home=originals))
    forget()
    yield edit
    for path, text in earlier.items():
        path.write_text(text)
    forget()


def list_jobs(changes=None, targets=(TABLE,), config=CONFIG):
    return plan(merge(config, changes or {}), targets)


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
    assert count_new(list_jobs(), list_jobs(nested(key, value))) == jobs


@pytest.mark.parametrize(("file", "old", "new", "jobs"), EDITS, ids=[file for file, *_ in EDITS])
def test_edited_code(edit, file, old, new, jobs):
    before = list_jobs()
    edit(file, old, new)
    assert count_new(before, list_jobs()) == jobs


def test_edits_of_other_code_repeat_no_job_of_the_papers_network(edit, originals):
    # Pictures, exports, metrics, MediaPipe's tracker, and our own method with its networks.
    patterns = """viz/* exports/* metrics/* pose/estimation/* pose/refinement/* api/*
        pose/lifting pose/feet flow/guidance flow/dis stages/adapt_flow"""
    before = list_jobs(config=PAPER_CONFIG)
    for pattern in patterns.split():
        files = list(originals.glob(f"workflow/scripts/flowpose/{pattern}.py"))
        assert files, pattern
        for file in files:
            edit(file, "", "EDITED = True\n")
    jobs = count_new(before, list_jobs(config=PAPER_CONFIG))
    assert "score_poses" in jobs and not jobs.keys() & {*NETWORK_RULES, "refine_pose"}
    edit("paper/targets.py", "_POINTS_PER_BONE = 22", "_POINTS_PER_BONE = 23")
    assert count_new(before, list_jobs(config=PAPER_CONFIG))["finetune"] == 4


def test_another_pose_is_an_input_of_the_papers_second_finetuning_only():
    before, after = (list_jobs(keys, config=PAPER_CONFIG) for keys in ({}, {"paper": {"steps": 2}}))
    assert count_new(before, after)["finetune"] == len(CONFIG["sequences"])


def test_plot_style(edit):
    targets = [TABLE, *(f"results/toy/{name}/figure.png" for name in CONFIG["sequences"])]
    before = list_jobs(targets=targets)
    edit("viz/figures.py", "_MIN_RANGE_DEG = 30", "_MIN_RANGE_DEG = 40")
    assert count_new(before, list_jobs(targets=targets)) == {"draw_figures": 2}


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
    before = list_jobs()
    with (inputs / file).open("ab") as stream:
        stream.write(b"\0")
    os.utime(inputs / file, (1e9, 1e9))
    assert count_new(before, list_jobs()) == jobs


def test_replaced_estimates_of_one_sequence(inputs):
    arrays = dict(np.load(inputs / "estimates.npz"))
    np.savez(inputs / "new.npz", **arrays | {"world_m": arrays["world_m"] * 1.01})
    changes = nested("sequences.right.estimates", {"file": "inputs/new.npz", "camera": "right"})
    assert count_new(list_jobs(), list_jobs(changes)) == OF_ONE_ESTIMATE


def test_a_video_counts_by_its_content_and_not_by_its_name(inputs):
    shutil.copy(inputs / "right.avi", inputs / "other.avi")
    assert not count_new(
        list_jobs(), list_jobs(nested("sequences.right.video", "inputs/other.avi"))
    )
    changes = nested("sequences.right.video", "inputs/Walking 1.60457274.avi")
    assert count_new(list_jobs(), list_jobs(changes)) == NEW_VIDEO


def test_added_sequence():
    changes = nested("sequences.again", CONFIG["sequences"]["right"])
    assert count_new(list_jobs(), list_jobs(changes)) == NEW_VIDEO


def test_a_variant_goes_back_to_a_shared_file():
    """A variant uses the files of the config again if its settings no longer differ."""
    apart, alike = (
        nested("ablation.other", {"cycles": 1, "flow": {"adaptation": "none", "iterations": n}})
        for n in (1, CONFIG["flow"]["iterations"])
    )
    own, pose = list_jobs(), ["results/toy/ablation/other/right/pose_1.h5"]
    assert count_new(own, list_jobs(apart, pose)) == {"estimate_flow": 1, "refine_pose": 1}
    assert count_new(own | list_jobs(apart, pose), list_jobs(alike, pose)) == {"refine_pose": 1}
    # The page of the variant shows its one cycle, not the two cycles of the config.
    page = "results/toy/ablation/other/right/page.html"
    scores = list_jobs(alike, [page])[page].inputs["flow_scores"]
    assert [Path(path).name for path in scores] == ["flow_scores_0.h5", "flow_scores_1.h5"]


def test_a_removed_sequence_or_cycle_counts_although_no_input_is_newer():
    fewer = CONFIG | {"sequences": {"right": CONFIG["sequences"]["right"]}}
    assert count_new(list_jobs(), list_jobs(config=fewer)) == TABLES
    assert count_new(list_jobs(), list_jobs({"cycles": 1})) == {"score_poses": 2, **TABLES}


@pytest.mark.parametrize(
    ("changes", "output", "reasons"),
    [
        (
            {"pose": {"repair": False}, "height": 1.7},
            "pose_1.h5",
            ["pose.repair changed from true to false", "height changed from null to 1.7"],
        ),
        ({"cycles": 1}, "pose_scores.h5", ["cycles changed from 2 to 1"]),
        (
            nested("sequences.right.truth.camera", "left"),
            "truth.h5",
            ["truth.camera changed from right to left"],
        ),
        (
            nested("flow.weights", "other.pth"),
            "flow_0.h5",
            ["other.pth replaces inputs/raft.pth"],
        ),
        (PAPER_CONFIG, "flow_1.h5", ["mode changed from ours to paper"]),
    ],
)
def test_a_change_is_named_in_the_words_of_the_config(changes, output, reasons):
    after = list_jobs(config=changes) if changes is PAPER_CONFIG else list_jobs(changes)
    old, new = (jobs[f"results/toy/right/{output}"].settings for jobs in (list_jobs(), after))
    assert list_changes(old, new)[: len(reasons)] == reasons


def test_a_users_file_counts_by_its_content_also_in_the_folder_of_the_results(inputs):
    config, target = CONFIG | {"results": ".", "dataset": "inputs"}, ["inputs/right/frames.h5"]
    before = plan(config, target)
    (inputs / "right.avi").write_text("another video")
    assert count_new(before, plan(config, target)) == {"extract_frames": 1}
