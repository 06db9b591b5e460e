"""A bad input or a failing job ends its sequence with an error. Other sequences go on."""

import re
import shlex
import shutil

import h5py
import numpy as np
import pytest
from code_edits import run_in_each_job
from toy import GUIDED, PAPER, TABLE, VIDEOS
from toy_jobs import TABLES, without_settings

pytestmark = pytest.mark.slow

INITIAL_FLOW, POSE = "flows/small/flow_0.h5", "guided/toy.small.guided/pose_1.h5"
FLOW, SCORES = (
    "guided/toy.small.guided/small/flow_1.h5",
    "scores/guided.toy.small.guided.small.h5",
)
# What the first job of these sequences does instead of its work.
FAULTS = {
    "unexpected": "raise OSError(5, 'Input/output error', 'frames.h5')",
    "killed": "os.kill(os.getpid(), 9)",
    "terminated": "os.kill(os.getpid(), 15)",
    "no_log": "os.remove(snakemake.log[0]); os._exit(1)",
}
# A pattern of the error of each bad sequence.
MESSAGES = {
    "no_video_file": "inputs/no_video_file.avi: ",
    "nobody_found": r"inputs/nobody_found.npz: .*\b1\b.*\b5\b",
    "damaged": f"results/toy/damaged/{INITIAL_FLOW}: .*damaged",
    "no_gpu": "estimate_flow no_gpu .*GPU",
    "unexpected": r"extract_frames unexpected: OSError: \[Errno 5\] Input/output error",
    "killed": "extract_frames.log: .*memory",
    "terminated": "extract_frames terminated: .*terminated",
}


def without_person(world):
    """The joints of both cameras. The second one finds somebody only in the first frame."""
    world = world.copy()
    world[1, 1:] = np.nan
    return world


def flip_bit(path):
    """Change one bit of the first flow in a file."""
    with h5py.File(path) as h5:
        chunk = h5["flow"].id.get_chunk_info(0)
    content = bytearray(path.read_bytes())
    content[chunk.byte_offset + chunk.size // 2] ^= 0x10
    path.write_bytes(content)


@pytest.fixture(scope="module")
def spoilt(finished, tmp_path_factory):
    """A project with a good sequence that is not complete and with the bad ones, after a run."""
    project = finished.copy(tmp_path_factory.mktemp("spoilt") / "project")
    inputs, results = (project.folder / name for name in ("inputs", "results/toy"))
    project.set("methods", [GUIDED])
    for name in MESSAGES | FAULTS:
        project.set(f"sequences.{name}", project.config["sequences"]["right"])
    project.keep_only(*MESSAGES | FAULTS, "right")
    for made in ("table.csv", f"right/{FLOW}", f"right/{SCORES}"):
        (results / made).unlink()

    (inputs / "no_video_file.avi").write_text("This is not a video.")
    project.set("sequences.no_video_file.video", "inputs/no_video_file.avi")
    data = dict(np.load(inputs / "estimates.npz"))
    np.savez(inputs / "nobody_found.npz", **data | {"world_m": without_person(data["world_m"])})
    project.set("sequences.nobody_found.estimators.toy.file", "inputs/nobody_found.npz")
    for name, deleted in (("damaged", POSE), ("no_gpu", INITIAL_FLOW)):
        for folder in (results, results / ".settings/sequences"):
            shutil.copytree(folder / "right", folder / name)
        (results / name / deleted).unlink()
    flip_bit(results / "damaged" / INITIAL_FLOW)
    fault = f"exec({FAULTS}.get(snakemake.wildcards.get('sequence'), ''))"
    run_in_each_job(project.folder, fault)

    # A reserved GPU must never be replaced by the CPU.
    reserve = ["--set-resources", "estimate_flow:gpu=int('no_gpu' in wildcards.sequence)"]
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("CUDA_VISIBLE_DEVICES", "")
        return project, project.snakemake(*reserve, "--config", "device=auto")


def test_messages_come_last(spoilt):
    _, run = spoilt
    _, _, end = run.text.rpartition("Error in rule")
    for name, message in MESSAGES.items():
        assert re.search(f"^results/toy/{name}/logs/.*{message}", end, re.M), end
    # A job without a log has only Snakemake's own message.
    assert re.search(r"Error in rule extract_frames:\n(    .*\n)*.*no_log/frames.h5", run.text)


def test_the_last_message_has_the_option_for_a_table_of_the_rest(spoilt, tmp_path):
    project, run = spoilt
    project = project.copy(tmp_path / "project")
    project.keep_only(*MESSAGES, "right")
    (option,) = shlex.split(re.search(r"(\S*exclude=\[.*\]\S*).*--config", run.text)[1])
    assert option == f"exclude=[{', '.join(MESSAGES)}]"
    assert without_settings(project.planned("--config", option)) == TABLES


def test_only_good_sequences_continue_and_no_result_is_lost(spoilt):
    project, run = spoilt
    results = project.folder / "results" / "toy"
    assert not run.ok
    for made, names in (
        (SCORES, set(VIDEOS)),
        (POSE, {*VIDEOS, "no_gpu"}),
        (INITIAL_FLOW, {*VIDEOS, "damaged", "nobody_found"}),
        ("frames.h5", {*VIDEOS, "no_gpu", "damaged", "nobody_found"}),
    ):
        assert {folder.name for folder in results.iterdir() if (folder / made).exists()} == names
    assert (project.folder / TABLE).exists()


def test_the_traceback_of_an_error_that_nobody_expected_is_only_in_the_log(spoilt):
    project, run = spoilt
    log = project.folder / "results/toy/unexpected/logs/extract_frames.log"
    assert "Traceback" in log.read_text() and "Traceback (most recent call last)" not in run.text


def test_all_errors_of_the_config_are_reported_at_once(project):
    """The unit tests of the settings have the other messages."""
    config = project.config | {"mehtods": [], "methods": [PAPER | {"cycles": -1}]}
    del config["sequences"]["right"]["video"]
    project.write_config(config)
    run = project.snakemake("--dry-run")
    assert not run.ok and "Traceback" not in run.text
    assert re.search("mehtods: .*methods", run.text)
    assert re.search("methods.0.cycles: .*-1", run.text)
    assert "sequences.right.video: " in run.text


def test_sequences_whose_files_are_missing_are_left_out_by_a_key(project):
    right = project.config["sequences"]["right"]
    project.set("sequences.no video", right | {"video": "inputs/no.avi"})
    project.set("sequences.no truth", right | {"truth": right["truth"] | {"file": "inputs/no.npz"}})
    run = project.snakemake("--config", "allow_missing=true")
    assert run.ok and without_settings(run.jobs()) == TABLES, run.text
    table = project.read_table().set_index("sequence")
    assert table.loc["right", "mpjpe_mm"].notna().all()
    for name, file in (("no video", "no.avi"), ("no truth", "no.npz")):
        assert table.loc[name, "missing"].str.startswith(f"inputs/{file}: ").tolist() == [True] * 4
    text = (project.folder / "results/toy/table.md").read_text()
    assert re.match(r"\*\*INCOMPLETE.* no video, no truth", text)


def test_scores_of_earlier_inputs_are_not_in_the_table_of_what_is_complete(project):
    path = project.folder / "inputs" / "estimates.npz"
    data = dict(np.load(path))
    np.savez(path, **data | {"world_m": without_person(data["world_m"])})
    project.set("methods", [{"algorithm": "filter", "estimator": "toy"}])
    assert not project.snakemake(target=TABLE).ok
    assert project.snakemake("--config", "exclude=[right]", target=TABLE).ok
    table = project.read_table().set_index("sequence")
    assert table.loc["Walking 1", "mpjpe_mm"].notna().all()
    assert table.loc["right", "mpjpe_mm"].isna().all()
    summary = project.read_table("results/toy/table.csv")
    assert summary[["n_sequences", "missing"]].to_numpy().tolist() == [[1, "right"]] * 2
    names = ("table.md", "toy/table.md", "toy/main_table.md", "toy/table.tex")
    tables = [project.folder / "results" / name for name in names]
    for file in tables:
        assert "excludes right" in file.read_text().splitlines()[0], file
        assert "INCOMPLETE" not in file.read_text()
    # The incomplete table does not pass for a finished one.
    assert without_settings(project.planned()) == {
        "assemble_estimates": 1,
        "filter_pose": 1,
        "score": 2,
        **TABLES,
    }
    project.keep_only("Walking 1")
    assert project.snakemake(target=TABLE).ok
    assert not [file for file in tables if "excludes" in file.read_text()]
