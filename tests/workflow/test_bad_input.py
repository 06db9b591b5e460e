"""A bad input file ends its sequence with an error before the finetuning. Other sequences go on."""

import re

import numpy as np
import pandas as pd
import pytest
from toy import TABLE, VIDEOS

# What is wrong with each bad sequence.
MESSAGES = {
    "no_video_file": "inputs/no_video_file.avi: not a video that can be opened",
    "nobody_found": "inputs/nobody_found.npz: world_m: estimates in 1 of the 5 frames that are",
}


def without_person(world):
    """The joints of both cameras. The second one finds somebody only in the first frame."""
    world = world.copy()
    world[1, 1:] = np.nan
    return world


@pytest.fixture(scope="module")
def spoilt(finished, tmp_path_factory):
    """A project with a good sequence that is not complete and two bad ones, after a run."""
    project = finished.copy(tmp_path_factory.mktemp("spoilt") / "project")
    inputs, results = (project.folder / name for name in ("inputs", "results/toy"))
    (inputs / "no_video_file.avi").write_text("This is not a video.")
    data = dict(np.load(inputs / "estimates.npz"))
    np.savez(inputs / "nobody_found.npz", **data | {"world_m": without_person(data["world_m"])})
    config = project.config
    good = config["sequences"]["right"]
    config["sequences"] = {
        "no_video_file": good | {"video": "inputs/no_video_file.avi"},
        "nobody_found": good
        | {"estimates": good["estimates"] | {"file": "inputs/nobody_found.npz"}},
        "right": good,
    }
    project.write_config(config)
    for made in ("table.csv", "right/flow_2.h5", "right/flow_scores_2.h5"):
        (results / made).unlink()
    return project, project.snakemake()


def test_messages_come_last_and_name_the_key_for_a_table_of_the_rest(spoilt, tmp_path):
    project, run = spoilt[0].copy(tmp_path / "project"), spoilt[1]
    _, _, end = run.text.rpartition("Error in rule")
    for name, message in MESSAGES.items():
        assert any(message in line for line in end.splitlines() if f"/{name}/logs/" in line)
    assert "add skip_failed=true to --config" in end
    run = project.snakemake("--config", "skip_failed=true")
    assert run.ok and run.jobs() == {"make_tables": 1, "all_runs": 1}, run.text
    table = pd.read_csv(project.folder / TABLE)
    table = table.set_index("sequence")
    assert table.loc["right", "mpjpe_mm"].notna().all()
    for name, message in MESSAGES.items():
        assert message in table.loc[name, "missing"]


@pytest.mark.slow
def test_scores_of_earlier_inputs_are_not_in_the_table_of_what_is_complete(project):
    path = project.folder / "inputs" / "estimates.npz"
    data = dict(np.load(path))
    np.savez(path, **data | {"world_m": without_person(data["world_m"])})
    config = project.config | {"ablation": {"one cycle": {"cycles": 1}}}
    project.write_config(config)
    targets = [TABLE, "ablation", "all_runs", "results/toy/motion.csv"]
    assert not project.snakemake(target=targets).ok
    assert project.snakemake("--config", "skip_failed=true", target=targets).ok
    results = project.folder / "results"
    table = pd.read_csv(project.folder / TABLE).set_index("sequence")
    assert table.loc["Walking 1", "mpjpe_mm"].notna().all()
    assert "estimates in 1 of the 5 frames" in table.loc["right", "missing"]
    tables = [*results.glob("[!.]*.*"), *results.glob("toy/[!.]*.*")]
    tables.remove(results / "toy" / "failed.json")
    assert len(tables) == 16
    for file in tables:
        assert re.search("INCOMPLETE, without (toy/)?right", file.read_text().splitlines()[0]), file
    assert pd.read_csv(results / "toy" / "ablation.csv")["n_sequences"].tolist() == [1] * 3
    project.keep_only("Walking 1")
    assert project.snakemake(target=targets).ok
    assert not [file for file in tables if "INCOMPLETE" in file.read_text()]


@pytest.mark.slow
def test_a_sequence_whose_job_has_left_no_log_can_be_skipped(project):
    project.edit(
        "workflow/scripts/score_poses.py",
        "from jobs",
        "assert 'right' not in snakemake.log[0]\nfrom jobs",
    )
    run = project.snakemake()
    assert not run.ok and "right/pose_scores.h5: score_poses did not finish" in run.text
    assert project.snakemake("--config", "skip_failed=true").ok
    assert "INCOMPLETE, without right" in (project.folder / TABLE).read_text()


def test_a_job_that_failed_with_new_settings_is_tried_again(project):
    """Its old result was used by later jobs, whose files must not pass for current."""
    script = "workflow/scripts/jobs.py"
    failure = "assert 'right' not in snakemake.log[0]; yield provenance"
    project.edit(script, "yield provenance", failure)
    project.keep_only("right")
    new, folder = ["--config", "pose={repair: false}"], project.folder / "results/toy"
    run = project.snakemake(*new)
    assert not run.ok and "pose.repair changed from true to false: 2 finetunings and " in run.text
    project.edit(script, failure, "yield provenance")
    planned = project.planned(*new)
    assert (planned["refine_pose"], planned["make_tables"]) == (2, 1)
    # Neither earlier nor later results are lost, nor those of other sequences.
    for kept in ("right/flow_0.h5", "right/weights_1.pt", "table.csv", "Walking 1/flow_2.h5"):
        assert (folder / kept).exists()


@pytest.mark.slow
def test_an_incomplete_table_does_not_pass_for_a_finished_one(project):
    """The cause of the failure goes away, and no file or setting changes."""
    script = "workflow/scripts/jobs.py"
    failure = "assert 'right' not in snakemake.log[0]; yield provenance"
    project.edit(script, "yield provenance", failure)
    for made in ("toy/right/pose_scores.h5", "toy/table.csv", "table.csv"):
        (project.folder / "results" / made).unlink()
    assert not project.snakemake().ok and not (project.folder / TABLE).exists()
    assert project.snakemake("--config", "skip_failed=true").ok
    project.edit(script, failure, "yield provenance")
    run = project.snakemake()
    assert run.ok and run.jobs() == {"score_poses": 1, "make_tables": 1, "all_runs": 1}, run.text
    # The failure is forgotten.
    assert project.planned("--config", "skip_failed=true") == {}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("signal", "message"),
    [
        (9, "killed, probably because the machine ran out of memory"),
        (15, "assemble_truth right: terminated by"),
    ],
)
def test_a_killed_job_is_named(project, signal, message):
    project.edit(
        "workflow/scripts/flowpose/pose/ground_truth.py",
        "def assemble_truth(",
        f"def assemble_truth(*_):\n    import os\n    os.kill(os.getpid(), {signal})\n\n\n"
        "def _unused(",
    )
    run = project.snakemake(target="results/toy/right/truth.h5")
    assert f"right/logs/assemble_truth.log: {message}" in run.text


def test_only_good_sequences_continue(spoilt):
    project, run = spoilt
    assert not run.ok
    assert "Traceback (most recent call last)" not in run.text
    results = project.folder / "results" / "toy"
    for made in ("flow_1.h5", "flow_scores_2.h5"):
        assert {path.parent.name for path in results.glob(f"*/{made}")} == set(VIDEOS)


@pytest.mark.slow
def test_sequences_whose_files_are_missing_are_left_out_by_a_key(project):
    config = project.config
    right = config["sequences"]["right"]
    config["sequences"] |= {
        "no video": right | {"video": "inputs/no.avi"},
        "no truth": right | {"truth": {"file": "inputs/no.npz", "camera": "right"}},
    }
    project.write_config(config)
    run = project.snakemake("--dry-run", "--keep-going")
    assert not run.ok and "sequences.no video.video: inputs/no.avi: no such file" in run.text
    run = project.snakemake("--config", "allow_missing=true")
    assert run.ok and run.jobs() == {"make_tables": 1, "all_runs": 1}, run.text
    table = pd.read_csv(project.folder / "results" / "table.csv").set_index("sequence")
    assert table.loc["right", "mpjpe_mm"].notna().all()
    assert project.snakemake("--config", "allow_missing=true", target="results/toy/motion.csv").ok
    for name in ("table.md", "toy/motion.md"):
        first_line = (project.folder / "results" / name).read_text().splitlines()[0]
        assert first_line == "**INCOMPLETE, without no video, no truth**"
    for name, file in (("no video", "no.avi"), ("no truth", "no.npz")):
        assert table.loc[name, "missing"].startswith(f"inputs/{file}: no such file or folder")


def test_an_error_that_nobody_expected_is_named_and_explained_in_the_log(project):
    project.edit(
        "workflow/scripts/flowpose/pose/ground_truth.py",
        "def assemble_truth(",
        "def assemble_truth(*_):\n    raise OSError(5, 'Input/output error', 'frames.h5')\n\n\n"
        "def _unused(",
    )
    truth = project.folder / "results" / "toy" / "right" / "truth.h5"
    run = project.snakemake(target="results/toy/right/truth.h5")
    assert not run.ok
    assert "assemble_truth right: OSError: [Errno 5] Input/output error" in run.text
    assert "Traceback" in (truth.parent / "logs" / "assemble_truth.log").read_text()
    assert not truth.exists()
