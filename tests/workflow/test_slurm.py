"""The workflow runs on SLURM, with one node and the unchanged profiles for clusters."""

import os
import re
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest
import yaml
from installed import SHORT, Installed, prepare_folder
from spot_clips import make_project, take_events
from toy import (
    GUIDED,
    ONE_THREAD,
    PAPER,
    ROOT,
    SEQUENCES,
    TABLE,
    Project,
    Run,
)

SLURM = ROOT / "tests" / "slurm"
PROFILE = ROOT / "profiles" / "slurm"
STATUS = ["--slurm-status-command", "squeue", "--slurm-init-seconds-before-status-checks", "1"]
TOY = ["--configfile", "config/toy.yaml", *ONE_THREAD, "--"]
# The names of Human3.6M have spaces, too.
SEQUENCE = "Walking 1"
RESULTS = f"results/toy/{SEQUENCE}"
# Their wildcard `row` is empty, or has slashes. It must reach the node as it is.
EXPORTS = [f"{RESULTS}/pose.csv", f"{RESULTS}/methods/paper/pose.csv"]
GPUS = {"0", "1", "2", "3"}
JOB_ID = r"(?:SLURM|external) jobid '?(\d+)"


class Submitted:
    """Snakemake in the background. Its output is in a file next to its working directory."""

    def __init__(self, folder: Path, *arguments: str, profile: Path = PROFILE) -> None:
        self.folder = folder
        self.output = folder.with_suffix(".log")
        self.process = subprocess.Popen(
            [
                sys.executable,
                SLURM / "impatient.py",
                "--workflow-profile",
                profile,
                *STATUS,
                *arguments,
            ],
            cwd=folder,
            stdout=self.output.open("w"),
            stderr=subprocess.STDOUT,
        )

    def __enter__(self) -> "Submitted":
        return self

    def __exit__(self, *_: object) -> None:
        self.process.kill()
        self.process.wait()

    @property
    def text(self) -> str:
        return self.output.read_text()

    def end(self) -> Run:
        return Run(self.process.wait(900) == 0, self.text)


def jobs(comment: str) -> list[str]:
    """Ids of running jobs whose comment matches a pattern.

    Snakemake's executor sets the comment to `rule_NAME[_wildcards_VALUES]`.
    """
    command = ["squeue", "--noheader", "--states=running", "--format=%i %k"]
    done = subprocess.run(command, check=True, capture_output=True, text=True, timeout=10)
    running = (line.split(maxsplit=1) for line in done.stdout.splitlines())
    return [job for job, said in running if re.fullmatch(comment, said.strip())]


def wait(condition: Callable[[], object], what: str) -> None:
    end = time.monotonic() + 400
    while not condition():
        assert time.monotonic() < end, f"waited in vain for {what}"
        time.sleep(0.1)


def describe(job: str) -> dict[str, str]:
    description = subprocess.check_output(["scontrol", "show", "job", job], text=True)
    return dict(re.findall(r"(\w+)=(\S*)", description))


def profile_for_clusters() -> dict:
    return yaml.safe_load((PROFILE / "config.yaml").read_text())


@pytest.fixture(scope="module")
def slurm(tmp_path_factory, apt_lock):
    if "FLOWPOSE_SLURM" not in os.environ:
        pytest.skip("left out, as it installs SLURM and starts its daemons: make test-slurm")
    state = tmp_path_factory.mktemp("slurm")
    with apt_lock:
        up = subprocess.run([SLURM / "up.sh", state], capture_output=True, text=True, timeout=300)
    if up.returncode:
        pytest.fail(f"no SLURM to test with: {up.stderr}")
    yield
    subprocess.run([SLURM / "down.sh", state], check=True, timeout=60)


@pytest.fixture(scope="module")
def hungry(slurm, tmp_path_factory) -> Iterator[Submitted]:
    """Jobs that use more memory or time than they requested.

    They need no cores, so they run at the same time as the toy project.
    """
    folder = tmp_path_factory.mktemp("hungry") / "project"
    folder.mkdir()
    shutil.copy(SLURM / "Snakefile", folder)
    with Submitted(folder) as run:
        yield run


@pytest.fixture(scope="module")
def local(slurm, finished, tmp_path_factory) -> Project:
    """The toy project with one sequence, run without SLURM."""
    project = finished.copy(tmp_path_factory.mktemp("local") / "project")
    project.set("methods", [PAPER | {"cycles": 1}, GUIDED])
    project.keep_only(SEQUENCE)
    run = project.snakemake(target=[TABLE, EXPORTS[1]])
    assert run.ok, run.text
    return project


def copy_without_results(local: Project, folder: Path) -> Project:
    project = local.copy(folder / "project")
    shutil.rmtree(project.folder / "results")
    shutil.rmtree(project.folder / ".snakemake")
    return project


def assert_same_results(project: Project, local: Project) -> None:
    for file in (TABLE, SEQUENCES, EXPORTS[1]):
        assert (project.folder / file).read_bytes() == (local.folder / file).read_bytes()
    assert project.planned(target=[TABLE, *EXPORTS]) == {}


def test_a_run_groups_its_short_jobs_and_gives_the_table_of_a_local_one(local, tmp_path):
    project = copy_without_results(local, tmp_path)
    with Submitted(project.folder, *TOY, TABLE, *EXPORTS) as run:
        done = run.end()
    assert done.ok, done.text
    assert_same_results(project, local)
    (prepare,) = map(describe, re.findall(r"jobid (\d+) .*/group_prepare_", done.text))
    # The frames, and then the estimates beside the labels, with three minutes each.
    assert prepare["TimeLimit"] == "00:06:00" and prepare["Requeue"] == "1"
    # All scores of the sequence.
    assert len(re.findall(r"submitted.*/group_measure_", done.text)) == 1
    # The settings and the tables are written on the login node.
    alone = set(re.findall(r"submitted.*/slurm_logs/rule_(\w+)/", done.text))
    networks = {"estimate_flow", "finetune", "estimate_finetuned_flow", "adapt_flow"}
    assert alone == {*networks, "refine_pose", "refine_pose_paper", "export_pose"}
    status = [sys.executable, "-m", "running.status", project.folder]
    assert b"1 finished, 0 running, 0 failed" in subprocess.check_output(status)
    # No job asks for a GPU.
    assert set(re.findall(r"Auto-selected partition '(\w+)'", done.text)) == {"cpu"}


@pytest.mark.release
def test_an_installed_package_runs_a_study_with_the_profile_that_it_writes(
    slurm, downloads, tmp_path
):
    installed, folder = (
        Installed.install(tmp_path, "git"),
        prepare_folder(tmp_path / "a", downloads),
    )
    paper = "methods=[{algorithm: paper, flow: raft-int8, cycles: 1}]"
    options = *SHORT, paper, "--profile", "profiles/slurm", *STATUS
    run = installed.run(folder, "flowpose", "study", "clips", *options)
    assert run.ok and "\npaper," in (folder / TABLE).read_text(), run.text
    assert (folder / "results/study/my/cycles.png").exists()
    logs = "".join(path.read_text() for path in folder.glob(".snakemake/log/*"))
    assert re.search("submitted.*/rule_finetune/", logs)


@pytest.fixture(scope="module")
def pipeline(hungry, local, tmp_path_factory) -> tuple[Project, Run, Run]:
    """The same project, run on SLURM, cancelled during a finetuning, and run again."""
    project = copy_without_results(local, tmp_path_factory.mktemp("pipeline"))
    with Submitted(project.folder, *TOY, TABLE, *EXPORTS) as run:
        wait((hungry.folder / "other_gpu").exists, "two jobs on GPUs")
        (job,) = jobs("rule_finetune")
        end_now = ["scontrol", "update", f"JobId={job}", "EndTime=now"]
        subprocess.run(end_now, check=True, timeout=10)
        wait(lambda: jobs("rule_finetune_.*"), "a finetuning to cancel")
        subprocess.run(["scancel", *jobs("rule_finetune_.*")[:1]], check=True, timeout=10)
        wait(lambda: "Trying to restart job" in run.text, "another try at it")
        run.process.send_signal(signal.SIGINT)
        cancelled = run.end()
    wait(lambda: not jobs(".*_wildcards_.*"), "the end of the other jobs")
    with Submitted(project.folder, *TOY, TABLE, *EXPORTS) as run:
        return project, cancelled, run.end()


@pytest.mark.release
def test_cancelled_run_resumes_to_the_table_of_a_local_one(pipeline, local):
    project, cancelled, resumed = pipeline
    assert not cancelled.ok
    assert resumed.ok, resumed.text
    assert "extract_frames" not in resumed.jobs()
    assert_same_results(project, local)


@pytest.mark.release
def test_gpu_jobs_of_one_time_hold_different_gpus(hungry, pipeline):
    held = [(hungry.folder / file).read_text().strip() for file in ("gpu", "other_gpu")]
    assert set(held) < GPUS and held[0] != held[1]


@pytest.mark.release
@pytest.mark.parametrize(
    ("profile", "resources", "gpus"),
    [
        ("slurm", [], "[0-3]"),
        ("generic", [], "[0-3]"),
        # Only the last GPU has this type.
        (
            "slurm",
            ["gpu=0", "slurm_partition=gpu", "slurm_extra='--gpus-per-node=a100-80gb:1'"],
            "3",
        ),
        ("generic", ["gpu_model=a100-80gb"], "3"),
    ],
)
def test_device_cuda_asks_for_a_gpu_although_this_machine_has_none(
    local, tmp_path, profile, resources, gpus
):
    """The nodes have none either, so the job fails after SLURM has started it."""
    project = local.copy(tmp_path / "project")
    project.write_config(project.config | {"device": "cuda"})
    (project.folder / (flow := f"{RESULTS}/flows/small/flow_0.h5")).unlink()
    options = ["--set-resources", *(f"estimate_flow:{item}" for item in resources)]
    options = [*(options if resources else []), "--retries", "0", *TOY, flow]
    with Submitted(project.folder, *options, profile=PROFILE.with_name(profile)) as run:
        failed = run.end()
    job = describe(re.search(JOB_ID, failed.text)[1])
    assert job["MinMemoryNode"] == "4000M" and job["Partition"] == "gpu"
    log = (project.folder / RESULTS / "logs/estimate_flow.small.log").read_text()
    assert re.search(f"GPU {gpus}$", log, re.MULTILINE)
    assert not failed.ok and re.search(f"estimate_flow {SEQUENCE}.*GPU", failed.text)


@pytest.mark.release
def test_the_generic_profile_makes_the_same_table_and_scores_in_one_job(local, tmp_path):
    project = local.copy(tmp_path / "project")
    project.write_config(project.config | {"device": "auto"})
    options = "--forcerun", "score", "adapt_flow", *TOY, TABLE
    with Submitted(project.folder, *options, profile=PROFILE.with_name("generic")) as run:
        done = run.end()
    assert done.ok and done.jobs()["score"] == 3, done.text
    assert (project.folder / SEQUENCES).read_bytes() == (local.folder / SEQUENCES).read_bytes()
    assert sorted(re.findall(r"Submitted (job|group job) ", done.text)) == ["group job", "job"]
    assert re.search("device: auto: .*device=cuda", done.text)


@pytest.mark.release
def test_a_shard_that_is_cancelled_or_loses_a_worker_continues_in_a_new_job(slurm, tmp_path):
    project = make_project(tmp_path / "project")
    (project.folder / "clips/golf/2.waits").touch()
    (project.folder / "clips/golf/5.dies").touch()
    with Submitted(project.folder, "extract", "--configfile", project.configfile) as run:
        wait((project.folder / "waiting").exists, "the second clip of a shard")
        subprocess.run(["scancel", *jobs("rule_extract_shard_.*_0")], check=True, timeout=10)
        done = run.end()
    assert not done.ok and re.search(r"videos.csv: .*\b2\b.*\b7\b", done.text), done.text
    assert done.text.count("has been submitted") == 4, done.text
    clips = [f"golf/{name}" for name in (0, 1, 2, 2, 3, 4, 5, 5, "bad")]
    assert take_events(project.folder) == ["MediaPipe"] * 3 + clips
    assert project.read_table("out/videos.csv")["people"].fillna(0).tolist() == [1] * 5 + [0] * 2


@pytest.mark.release
def test_second_attempt_has_more_memory_and_time(hungry, pipeline):
    run = hungry.end()
    assert run.ok, run.text
    assert run.text.count("Trying to restart job") == 2
    assert "SLURM status is: 'TIMEOUT'" in run.text
    default = profile_for_clusters()["default-resources"]
    asked = [eval(default[key], {"attempt": 2}) for key in ("mem_mb", "runtime")]
    for file in ("memory", "time"):
        assert [int(n) for n in (hungry.folder / file).read_text().split()] == asked


# This test is the last, because it would also preempt the jobs of `hungry`.
@pytest.mark.release
@pytest.mark.parametrize(
    ("profile", "partition", "n_jobs"),
    [("slurm", "cpu", 1), ("generic", "cpu", 1), ("generic", "cancel", 2)],
)
def test_a_preempted_finetuning_runs_again(
    local, tmp_path, monkeypatch, profile, partition, n_jobs
):
    monkeypatch.setenv("SBATCH_PARTITION", partition)
    project = local.copy(tmp_path / "project")
    (weights,) = project.folder.glob(f"{RESULTS}/paper/*/weights_1.pt")
    (log,) = project.folder.glob(f"{RESULTS}/logs/finetune.*.log")
    weights.unlink()
    log.unlink()
    target = str(weights.relative_to(project.folder))
    with Submitted(project.folder, *TOY, target, profile=PROFILE.with_name(profile)) as run:
        wait(log.exists, "the finetuning")
        job = re.search(JOB_ID, run.text)[1]
        urgent = "--partition=urgent --cpus-per-task=32 --mem=10 --output=/dev/null --wrap=true"
        subprocess.run(["sbatch", *urgent.split()], check=True, timeout=10)
        state = "PENDING" if n_jobs == 1 else "PREEMPTED"
        wait(lambda: describe(job)["JobState"] == state, "the preemption")
        if n_jobs == 1:
            # SLURM would hold a requeued job for two minutes.
            subprocess.run(["scontrol", "update", f"JobId={job}", "StartTime=now"], check=True)
        done = run.end()
    assert done.ok and weights.exists(), done.text
    assert len(set(re.findall(JOB_ID, done.text))) == n_jobs
