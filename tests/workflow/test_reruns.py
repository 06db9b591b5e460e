"""After a change, the jobs that depend on it run again, and no others."""

import os
import re
import shutil
from pathlib import Path

import pytest
from toy import TABLE
from toy_jobs import EDITS, OF_ONE_ESTIMATE, TABLES

LIBRARY = "workflow/scripts/flowpose"


def test_the_jobs_with_new_settings_files_run(project):
    """Here the code, and an input with an old date. test_changes.py has all other changes."""
    project.edit(f"{LIBRARY}/metrics/pose.py", "_PCK_MM = 150", "_PCK_MM = 100")
    with (path := project.folder / "inputs/estimates.npz").open("ab") as stream:
        stream.write(b"\0")
    os.utime(path, (1e9, 1e9))
    assert project.planned() == OF_ONE_ESTIMATE | {"score_poses": 2}


def test_edits_that_change_no_result(project):
    """All edits are tested in one plan, which is empty only if none of them matters.

    It includes edits that were undone.
    """
    for file, old, new in (
        # Comments and docstrings.
        ("flow/guidance.py", "_FADE_M = 0.05", "_FADE_M = 0.05  # 5 cm"),
        # A new key, which no job has among its parameters.
        (
            "settings/method.py",
            "    mediapipe_model: File",
            "    new: int = 1\n    mediapipe_model: File",
        ),
        ("metrics/pose.py", '"""Metrics of', '"""The metrics of'),
        # Code of pictures, on which the table does not depend.
        ("viz/figures.py", "_MIN_RANGE_DEG = 30", "_MIN_RANGE_DEG = 40"),
        # Readers of estimates and ground truth that no sequence uses.
        ("readers/keypoints.py", "_KEYPOINTS_START = 5", "_KEYPOINTS_START = 4"),
        ("datasets/h36m_labels.py", "_FRAMES_COMPARED = 100", "_FRAMES_COMPARED = 99"),
        # Code that does not affect results.
        ("../planning/memory.py", "_GPU_JOB_MB = 8000", "_GPU_JOB_MB = 9000"),
        ("errors.py", ": {problem}", " has {problem}"),
        ("storage/atomic.py", "the disk is full", "no space is left"),
        ("geometry/sampling.py", "import numpy as np", "import numpy as np  # arrays"),
        ("__init__.py", '__version__ = "', '__version__ = "1'),
        ("../jobs.py", "_LOG_INTERVAL_S = 15", "_LOG_INTERVAL_S = 16"),
    ):
        project.edit(f"{LIBRARY}/{file}", old, new)
    for file, old, new, _ in EDITS:
        project.edit(f"{LIBRARY}/{file}", old, new)
        project.edit(f"{LIBRARY}/{file}", new, old)
    project.set("device", "cuda")
    project.set("allow_missing", True)
    # The order of keys in the config.
    truth = project.config["sequences"]["right"]["truth"]
    project.set("sequences.right.truth", dict(reversed(truth.items())))
    assert project.planned() == {}


def read_dates(project):
    paths = (project.folder / "results").rglob("*")
    return {path: path.stat().st_mtime_ns for path in paths if path.is_file()}


def test_the_date_of_a_users_file_does_not_count(project):
    for path in (project.folder / "inputs").iterdir():
        path.touch()
    shutil.rmtree(project.folder / ".snakemake")
    assert project.planned(target="all") == {}


def test_only_a_run_that_starts_outdates_anything(project):
    before, changed = (
        read_dates(project),
        ["--config", "finetuning={epochs: 1000000, max_steps: null}"],
    )
    assert project.planned(*changed)["finetune"] == 4
    summary = project.snakemake("--summary", *changed).text
    pending = re.findall(r"^results/toy/right/(\S+)\t.*\tupdate pending$", summary, re.MULTILINE)
    assert {"weights_1.pt", "flow_2.h5"} <= set(pending) and "flow_1.h5" not in pending
    listed = project.snakemake("--list-changes", "params", *changed).text
    assert set(re.findall(r"^results/toy/right/(\w+)", listed, re.M)) == {"weights_1", "weights_2"}
    stopped = project.snakemake(*changed)
    assert not stopped.ok and "allow_long_run" in stopped.text and "rsync -a" in stopped.text
    # Here the planning fails, after it has come by the finetunings.
    project.set("sequences.right.truth.file", "inputs/none.npz")
    assert not project.snakemake(*changed).ok
    assert read_dates(project) == before


def test_a_dry_run_of_several_targets_with_new_settings(project):
    """Snakemake lists the folder of a target's input once, and sees no later file in it."""
    targets = [f"results/toy/{name}/pose_1.h5" for name in project.config["sequences"]]
    assert project.planned("--config", "pose={repair: false}", target=targets) == {"refine_pose": 2}


def test_touch_waives_an_edit(project):
    project.edit(f"{LIBRARY}/metrics/pose.py", "_PCK_MM = 150", "_PCK_MM = 100")
    table = (project.folder / TABLE).read_text()
    assert project.snakemake("--touch").jobs() == {"score_poses": 2, **TABLES}
    assert project.planned() == {} and (project.folder / TABLE).read_text() == table


def test_an_outdated_result_from_the_future_is_an_error(project):
    """No settings file could be newer."""
    os.utime(project.folder / "results/toy/right/pose_1.h5", (4e9, 4e9))
    run = project.snakemake("--config", "pose={repair: false}")
    assert not run.ok and "pose_1.h5: it is out of date, but its modification time" in run.text


@pytest.mark.parametrize(
    ("file", "rule"),
    [
        (f"{LIBRARY}/pose/ground_truth.py", "extract_frames"),
        ("inputs/truth.npz", "extract_frames"),
        ("inputs/truth.npz", "assemble_truth"),
        ("results/toy/right/.settings/truth_h5/settings.json", "assemble_truth"),
    ],
)
def test_a_job_fails_if_its_code_or_its_files_are_edited_during_the_run(project, file, rule):
    """Otherwise its result would count as current once the edit is undone."""
    edit = f"snakemake.rule == {rule!r} and Path({file!r}).open('a').write('EDITED = 1')"
    project.edit("workflow/scripts/jobs.py", "yield provenance", f"{edit}; yield provenance")
    target = "results/toy/right/truth.h5"
    run = project.snakemake("--forceall", target=target)
    message = f"{Path(file).name}: changed after this run was planned (run the same command again)"
    assert not run.ok and message in run.text and not (project.folder / target).exists()


def test_a_rule_of_ones_own_reruns_when_it_should(project):
    """It is the example in the README of the rules."""
    page = (project.folder / "workflow/rules/README.md").read_text()
    rule = re.search("```python\n(.*?)```", page, re.DOTALL)[1]
    project.edit("workflow/rules/exports.smk", "rule export_pose:", f"{rule}\n\nrule export_pose:")
    script = "from flowpose.storage.flow_file import open_flows\n"
    script += (
        "with open_flows(snakemake.input.flow) as flows, open(snakemake.output[0], 'w') as csv:\n"
    )
    script += "    share = (abs(flows[0]) > snakemake.params.threshold).mean()\n"
    script += "open(snakemake.output[0], 'w').write(str(share))\n"
    (project.folder / "workflow/scripts/measure_speed.py").write_text(script)
    project.set("custom.threshold", 1)
    target, own = "results/toy/right/speed.csv", {"measure_speed": 1}
    run = project.snakemake(target=target)
    assert run.ok and run.jobs() == own, run.text
    shutil.rmtree(project.folder / ".snakemake")
    assert project.planned("--config", "finetuning={epochs: 3}", target=target) == {}
    run = project.snakemake("--dry-run", "--config", "custom={threshold: 2}", target=target)
    assert run.jobs() == own and "threshold changed from 1 to 2: 1 job" in run.text
    planned = project.planned("--config", "pose={repair: false}", target=target)
    assert planned == own | {"refine_pose": 1, "adapt_flow": 1}
    project.edit("workflow/scripts/measure_speed.py", "mean()", "sum()")
    assert project.planned(target=target) == own


def test_planning_writes_no_records_of_snakemake(project):
    shutil.rmtree(project.folder / ".snakemake")
    assert project.planned(target="all") == {}
    assert not list(project.folder.glob(".snakemake/metadata/*"))


def test_a_job_that_failed_with_new_settings_is_tried_again(project):
    """Snakemake has deleted its old result. The files of later jobs must not pass for current."""
    project.keep_only("right")
    project.set("pose.repair", False)
    (project.folder / "results/toy/right/pose_1.h5").unlink()
    run = project.snakemake("--dry-run")
    assert "pose.repair changed from true to false: 2 finetunings and " in run.text
    assert (run.jobs()["refine_pose"], run.jobs()["make_tables"]) == (2, 1)


@pytest.mark.parametrize(
    ("key", "path", "deleted"),
    [
        ("sequences.right.video", "inputs/rihgt.avi", True),
        ("flow.weights", "inputs/weights_2.pth", False),
    ],
)
def test_a_mistyped_path_is_an_error_also_if_there_are_results(project, key, path, deleted):
    """This is so even with --keep-going, and if the correct file was deleted after its use."""
    if deleted:
        shutil.rmtree(project.folder / "inputs")
    project.set(key, path)
    run = project.snakemake("--dry-run", "--keep-going")
    assert not run.ok and "Traceback" not in run.text
    assert f": {path}: no such file or folder (" in run.text


def test_results_outlive_the_video_they_came_from(project):
    (project.folder / "inputs" / "right.avi").unlink()
    assert project.planned() == {}


def test_removed_files(project):
    """If the table exists, deleted files are made again only if they are targets."""
    folder = "results/toy/right"
    (project.folder / folder / "weights_1.pt").unlink()
    assert project.planned(target=f"{folder}/weights_1.pt") == {"finetune": 1}
    for file in ("frames.h5", "pose_1.h5", "pose_scores.h5", "flow_scores_0.h5"):
        (project.folder / folder / file).unlink()
    assert project.planned() == {}


def test_removed_file_that_is_needed_again(project):
    """A deleted file is made again if a job that must run needs it."""
    (project.folder / "results" / "toy" / "right" / "flow_0.h5").unlink()
    project.set("sequences.right.truth.camera", "left")
    project.set("finetuning.epochs", 3)
    planned = project.planned()
    # The first flow, and those of the four finetuned networks.
    assert (planned["assemble_truth"], planned["estimate_flow"]) == (1, 5)


def test_a_config_file_replaces_the_demo(project):
    """The name of the file may have spaces and braces."""
    project.configfile = "config/toy {2}.yaml"
    (project.folder / "config" / "toy.yaml").rename(project.folder / project.configfile)
    run = project.snakemake("--dry-run", "--forceall")
    assert run.ok and "sequence=right" in run.text and "cam01" not in run.text
