"""A bad input or a failing job ends its sequence with an error. Other sequences go on."""

import re
import shutil
from contextlib import chdir

import numpy as np
import pandas as pd
import pytest
from plans import plan
from test_verify import flip_bit
from toy import TABLE, VIDEOS
from toy_jobs import TABLES

from flowpose.metrics.dataset_tables import TableContents, make_tables

# What the first job of these sequences does instead of its work.
FAULTS = {
    "unexpected": "raise OSError(5, 'Input/output error', 'frames.h5')",
    "killed": "os.kill(os.getpid(), 9)",
    "terminated": "os.kill(os.getpid(), 15)",
    "no_log": "log.unlink(); os._exit(1)",
}
# What is wrong with each bad sequence.
MESSAGES = {
    "no_video_file": "inputs/no_video_file.avi: not a video that can be opened",
    "nobody_found": "inputs/nobody_found.npz: world_m: estimates in 1 of the 5 frames that are",
    "damaged": "results/toy/damaged/flow_1.h5: damaged: its content has changed since it was "
    "written (delete it, and run the workflow to make it again)",
    "no_gpu": "needs a GPU, but PyTorch finds no GPU",
    "unexpected": "extract_frames unexpected: OSError: [Errno 5] Input/output error",
    "killed": "killed, probably because the machine ran out of memory",
    "terminated": "extract_frames terminated: terminated by",
    "no_log": "extract_frames did not finish",
}


def without_person(world):
    """The joints of both cameras. The second one finds somebody only in the first frame."""
    world = world.copy()
    world[1, 1:] = np.nan
    return world


@pytest.fixture(scope="module")
def spoilt(finished, tmp_path_factory):
    """A project with a good sequence that is not complete and with the bad ones, after a run."""
    project = finished.copy(tmp_path_factory.mktemp("spoilt") / "project")
    inputs, results = (project.folder / name for name in ("inputs", "results/toy"))
    for name in MESSAGES:
        project.set(f"sequences.{name}", project.config["sequences"]["right"])
    project.keep_only(*MESSAGES, "right")
    for made in ("table.csv", "right/flow_2.h5", "right/flow_scores_2.h5"):
        (results / made).unlink()

    (inputs / "no_video_file.avi").write_text("This is not a video.")
    project.set("sequences.no_video_file.video", "inputs/no_video_file.avi")
    data = dict(np.load(inputs / "estimates.npz"))
    np.savez(inputs / "nobody_found.npz", **data | {"world_m": without_person(data["world_m"])})
    project.set("sequences.nobody_found.estimates.file", "inputs/nobody_found.npz")
    for name, deleted in (("damaged", "pose_2.h5"), ("no_gpu", "flow_0.h5")):
        shutil.copytree(results / "right", results / name)
        (results / name / deleted).unlink()
    flip_bit(results / "damaged/flow_1.h5")
    (results / "no_gpu/flow_scores_0.h5").unlink()
    fault = f"exec({FAULTS}.get(snakemake.wildcards.get('sequence'), ''))"
    project.edit("workflow/scripts/jobs.py", "yield provenance", f"{fault}; yield provenance")

    # A reserved GPU must never be replaced by the CPU.
    reserve = ["--set-resources", "estimate_flow:gpu=int('no_gpu' in wildcards.sequence)"]
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("CUDA_VISIBLE_DEVICES", "")
        return project, project.snakemake(*reserve, "--config", "device=auto")


def tabulate(project, **keys):
    """Make the tables of what is complete, as their job does. Returns table.csv."""
    with chdir(project.folder):
        job = plan(project.config | keys, ["results/toy/table.csv"])["results/toy/table.csv"]
        contents = TableContents(**job.params["contents"])
        make_tables(contents, job.inputs["poses"], job.inputs["flows"], job.outputs)
        return project.read_table(job.outputs[0]).set_index("sequence")


def test_messages_come_last_and_name_the_key_for_a_table_of_the_rest(spoilt):
    project, run = spoilt
    _, _, end = run.text.rpartition("Error in rule")
    assert "add skip_failed=true to --config" in end
    assert project.planned("--config", "skip_failed=true") == TABLES
    table = tabulate(project, skip_failed=True)
    assert table.loc["right", "mpjpe_mm"].notna().all()
    for name, message in MESSAGES.items():
        place = "frames.h5" if name == "no_log" else "logs/"
        assert re.search(f"^results/toy/{name}/{place}.*{re.escape(message)}", end, re.M), end
        assert message in table.loc[name, "missing"]


def test_only_good_sequences_continue_and_no_result_is_lost(spoilt):
    project, run = spoilt
    results = project.folder / "results" / "toy"
    assert not run.ok
    for made, names in (
        ("flow_scores_2.h5", set(VIDEOS)),
        ("pose_2.h5", {*VIDEOS, "no_gpu"}),
        ("flow_1.h5", {*VIDEOS, "no_gpu", "damaged"}),
        ("weights_2.pt", {*VIDEOS, "no_gpu", "damaged"}),
        ("frames.h5", {*VIDEOS, "no_gpu", "damaged", "nobody_found"}),
    ):
        assert {path.parent.name for path in results.glob(f"*/{made}")} == names
    assert (project.folder / TABLE).exists()


def test_the_traceback_of_an_error_that_nobody_expected_is_only_in_the_log(spoilt):
    project, run = spoilt
    log = project.folder / "results/toy/unexpected/logs/extract_frames.log"
    assert "Traceback" in log.read_text() and "Traceback (most recent call last)" not in run.text


def test_all_errors_of_the_config_are_reported_at_once(project):
    """The unit tests of the settings have the other messages."""
    config = project.config | {"cycels": 2, "cycles": -1}
    del config["sequences"]["right"]["video"]
    project.write_config(config)
    run = project.snakemake("--dry-run")
    assert not run.ok and "Traceback" not in run.text
    assert "cycels: unknown key; did you mean cycles?" in run.text
    assert "cycles: expected an integer of at least 0, found -1" in run.text
    assert "sequences.right.video: this key must be set" in run.text


def test_sequences_whose_files_are_missing_are_left_out_by_a_key(project):
    right = project.config["sequences"]["right"]
    project.set("sequences.no video", right | {"video": "inputs/no.avi"})
    project.set("sequences.no truth", right | {"truth": right["truth"] | {"file": "inputs/no.npz"}})
    assert project.planned("--config", "allow_missing=true") == TABLES
    table = tabulate(project, allow_missing=True)
    assert table.loc["right", "mpjpe_mm"].notna().all()
    for name, file in (("no video", "no.avi"), ("no truth", "no.npz")):
        assert table.loc[name, "missing"].startswith(f"inputs/{file}: no such file or folder")
    text = (project.folder / "results/toy/table.md").read_text()
    assert text.startswith("**INCOMPLETE, without no video, no truth**\n")


@pytest.mark.slow
def test_scores_of_earlier_inputs_are_not_in_the_table_of_what_is_complete(project):
    path = project.folder / "inputs" / "estimates.npz"
    data = dict(np.load(path))
    np.savez(path, **data | {"world_m": without_person(data["world_m"])})
    project.set("ablation", {"one cycle": {"cycles": 1}})
    targets = [TABLE, "ablation", "all_runs"]
    assert not project.snakemake(target=targets).ok
    assert project.snakemake("--config", "skip_failed=true", target=targets).ok
    results = project.folder / "results"
    table = project.read_table().set_index("sequence")
    assert table.loc["Walking 1", "mpjpe_mm"].notna().all()
    assert "estimates in 1 of the 5 frames" in table.loc["right", "missing"]
    tables = [*results.glob("[!.]*.*"), *results.glob("toy/[!.]*.*")]
    tables.remove(results / "toy" / "failed.json")
    assert len(tables) == 12
    for file in tables:
        assert re.search("INCOMPLETE, without (toy/)?right", file.read_text().splitlines()[0]), file
    assert pd.read_csv(results / "toy" / "ablation.csv")["n_sequences"].tolist() == [1] * 3
    project.keep_only("Walking 1")
    assert project.snakemake(target=targets).ok
    assert not [file for file in tables if "INCOMPLETE" in file.read_text()]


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
    assert run.ok and run.jobs() == {"score_poses": 1, **TABLES}, run.text
    # The failure is forgotten.
    assert project.planned("--config", "skip_failed=true") == {}
