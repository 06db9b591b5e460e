"""After a change, the jobs that depend on it run again, and no others."""

import os
import shutil

import pytest
from toy_jobs import ALL_POSES, EDITS, FINETUNING, OF_ONE_ESTIMATE

LIBRARY = "workflow/scripts/flowpose"


def test_the_jobs_with_new_keys_run(project):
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


def test_a_copy_with_other_dates_is_as_the_original(project):
    """The copy includes the folder .snakemake."""
    files = [path for name in ("inputs", "results") for path in (project.folder / name).rglob("*")]
    for n, path in enumerate(sorted(files)):
        os.utime(path, (2e9 - n, 2e9 - n))
    assert project.planned(target="all") == {}
    project.set("pose.repair", False)
    assert project.planned() == ALL_POSES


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
    assert project.planned(target=f"{folder}/weights_1.pt") == dict.fromkeys(FINETUNING[:2], 1)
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
