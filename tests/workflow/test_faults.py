"""Interrupted runs, full disks, and two runs at the same time.

The environment variable FAULTS is the number of runs that are killed. `make faults` sets it to 20.
"""

import contextlib
import os
import random
import re
import shutil
import signal
import subprocess
import sys
import time

import psutil
import pytest
from toy import ONE_THREAD, TABLE

pytestmark = pytest.mark.slow

PAPER, GUIDED = "paper/toy.small.fast", "guided/toy.small.guided"
# The script of each stage, and an output. Tests delete the output, so that the stage runs again.
STAGES = {
    "adapt_flow": f"{GUIDED}/small/flow_1.h5",
    "finetune": f"{PAPER}/paper/weights_2.pt",
    "refine_pose": f"{GUIDED}/pose_1.h5",
    "score": "scores/initial.toy.small.h5",
    "refine_pose_paper": f"{PAPER}/paper/pose_1.h5",
    "estimate_finetuned_flow": f"{PAPER}/flow_1.h5",
    "estimate_flow": "flows/small/flow_0.h5",
    "assemble_estimates": "estimators/toy/pose_0.h5",
    "assemble_truth": "truth.h5",
    "extract_frames": "frames.h5",
    "make_tables": "../table.csv",
}
MADE_WITH = {
    "finetune": ["weights_2.h5", "weights_2.loss.csv"],
    "assemble_estimates": ["keypoints.h5"],
}
ROUNDS = int(os.environ.get("FAULTS", "2"))
# Jobs are killed within this time after their start, s.
LONGEST_WAIT = 3.0


@contextlib.contextmanager
def started(project, *targets):
    """Run the workflow in the background. At the end of the `with`, it is killed if necessary."""
    with (project.folder / "run.log").open("w") as log:
        run = subprocess.Popen(
            [sys.executable, "-m", "snakemake", "--cores", "2", "--configfile", "config/toy.yaml"]
            + [*ONE_THREAD, "--", *targets],
            cwd=project.folder,
            stdout=log,
            stderr=log,
        )
        try:
            yield run
        finally:
            run.kill()
            run.wait()


def jobs(script: str, folder) -> list[psutil.Process]:
    """The running processes of a script in a project."""
    return [
        process
        for process in psutil.process_iter(["cmdline"])
        if any(
            word.startswith(f"{folder}/.snakemake/scripts/") and word.endswith(f".{script}.py")
            for word in process.info["cmdline"] or []
        )
    ]


def wait_for(condition, run, seconds: float = 120.0):
    """Wait until `condition()` is true, and return its value. This must happen during the run."""
    end = time.monotonic() + seconds
    while not (found := condition()):
        assert run.poll() is None and time.monotonic() < end
        time.sleep(0.02)
    return found


def kill(victim: psutil.Process) -> None:
    # The job may have ended already, which is a moment to test, too.
    with contextlib.suppress(psutil.NoSuchProcess):
        victim.kill()


@pytest.fixture(scope="module")
def broken(finished, tmp_path_factory):
    """A project whose runs are killed and repeated several times."""
    return finished.copy(tmp_path_factory.mktemp("broken") / "project")


@pytest.mark.release
@pytest.mark.parametrize("number", range(ROUNDS))
def test_kill(broken, number):
    """After kill -9 of Snakemake or of a job at a random moment, the same command completes it."""
    rng = random.Random(number)
    results = broken.folder / "results"
    table = (results / "sequences.csv").read_bytes()
    script, file = list(STAGES.items())[number % len(STAGES)]
    whole_run = number % 2 == 0
    target = os.path.normpath(f"results/toy/right/{file}")
    (broken.folder / target).unlink()
    with started(broken, target, TABLE) as run:
        job = wait_for(lambda: jobs(script, broken.folder), run)[0]
        time.sleep(rng.uniform(0, LONGEST_WAIT))
        kill(psutil.Process(run.pid) if whole_run else job)
        run.wait(timeout=120)
    if whole_run:
        unlocked = broken.snakemake("--unlock")
        assert unlocked.ok, unlocked.text
    again = broken.snakemake(target=[target, TABLE])
    assert again.ok, again.text
    # The job of a killed Snakemake goes on, and may even end after the second run.
    assert psutil.wait_procs([job], timeout=120)[0]
    assert (results / "sequences.csv").read_bytes() == table
    assert not list(results.rglob("*.part"))
    assert broken.planned(target=[target, TABLE]) == {}


def test_an_interrupted_finetuning_continues(project, tmp_path):
    """After a kill halfway, its files are identical to those of a run without a kill."""
    project.set("finetunings.fast.epochs", 8)
    made = ("weights_1.h5", "weights_1.pt")
    target = f"results/toy/right/{PAPER}/weights_1.pt"
    folder = (project.folder / target).parent
    checkpoints = project.folder / "results/checkpoints"
    earlier = set(checkpoints.glob("*/*.checkpoint"))
    whole = project.copy(tmp_path / "whole")
    run = whole.snakemake(target=target)
    assert run.ok, run.text
    with started(project, target) as run:
        wait_for(lambda: set(checkpoints.glob("*/*.checkpoint")) - earlier, run)
        kill(*jobs("finetune", project.folder))
        run.wait(timeout=120)
    again = project.snakemake(target=target)
    assert again.ok, again.text
    message = r"resuming .*\d"
    assert re.search(f"finetune right toy small fast: .*{message}", again.text)
    assert re.search(message, (folder / "../../logs/finetune.toy.small.fast.log").read_text())
    for name in (*made, "weights_1.loss.csv"):
        expected = whole.folder / "results" / "toy" / "right" / PAPER / name
        assert (folder / name).read_bytes() == expected.read_bytes()


@pytest.mark.release
def test_two_runs_at_once_and_an_interrupted_one(project):
    table = (project.folder / "results" / "sequences.csv").read_bytes()
    target = f"results/toy/right/{GUIDED}/pose_1.h5"
    (project.folder / target).unlink()
    with started(project, target, TABLE) as run:
        job = wait_for(lambda: jobs("refine_pose", project.folder), run)[0]
        job.suspend()
        # Its other settings must outdate nothing.
        second = project.snakemake("--config", "frames={step: 1}")
        job.resume()
        assert not second.ok
        assert "Directory cannot be locked" in second.text and "--unlock" in second.text
        run.send_signal(signal.SIGINT)
        run.wait(timeout=120)
    again = project.snakemake(target=[target, TABLE])
    assert again.ok, again.text
    assert (project.folder / "results" / "sequences.csv").read_bytes() == table
    assert "extract_frames" not in again.jobs()


@pytest.fixture
def small_disk(tmp_path):
    """A disk of 240 MB."""
    if os.geteuid() != 0:
        pytest.skip("only root may mount a disk")
    disk = tmp_path / "disk"
    disk.mkdir()
    subprocess.run(["mount", "-t", "tmpfs", "-o", "size=240m", "tmpfs", disk], check=True)
    yield disk
    subprocess.run(["umount", disk], check=True)


@pytest.mark.release
def test_full_disk(project, small_disk):
    """Every stage reports a full disk, leaves no partial files, and succeeds with more space."""
    config = project.config
    config["results"] = str(small_disk)
    # The same sequence for each stage, complete except for the output of that stage. There is none
    # for the table, which needs all sequences.
    stages = {stage: file for stage, file in STAGES.items() if stage != "make_tables"}
    config["sequences"] = dict.fromkeys(stages, config["sequences"]["right"])
    project.write_config(config)
    made = project.folder / "results" / "toy" / "right"
    settings = shutil.copytree(made.with_name(".settings"), small_disk / "toy/.settings")
    targets = []
    for stage, file in stages.items():
        shutil.copytree(settings / "sequences/right", settings / "sequences" / stage)
        # Replacing old logs would free some space.
        shutil.copytree(made, small_disk / "toy" / stage, ignore=shutil.ignore_patterns("logs"))
        target = small_disk / "toy" / stage / file
        # Snakemake deletes all outputs of a job before it starts, which would free some space.
        for output in (target.name, *MADE_WITH.get(stage, ())):
            target.with_name(output).unlink()
        targets.append(str(target))
    fill(small_disk)
    run = project.snakemake(target=targets)
    assert not run.ok
    assert "Traceback" not in run.text
    for target in targets:
        # The first file that a finetuning writes is weights_2.loss.csv.
        stem = re.escape(target.removesuffix(".pt"))
        assert re.search(rf"{stem}(\.loss\.csv)?: .*\bfull\b", run.text), target
    assert not [path for path in small_disk.rglob("*") if path.suffix == ".part"]
    (small_disk / "filler").unlink()
    again = project.snakemake(target=targets)
    assert again.ok, again.text


def fill(disk) -> None:
    """Fill a disk completely."""
    with (disk / "filler").open("wb", buffering=0) as filler, contextlib.suppress(OSError):
        while True:
            filler.write(bytes(4096))


@pytest.fixture
def read_only_inputs(project):
    """The inputs of the project, mounted read-only."""
    if os.geteuid() != 0:
        pytest.skip("only root may mount a folder")
    inputs = project.folder / "inputs"
    subprocess.run(["mount", "--bind", inputs, inputs], check=True)
    subprocess.run(["mount", "-o", "remount,bind,ro", inputs], check=True)
    yield inputs
    subprocess.run(["umount", inputs], check=True)


def test_inputs_may_be_read_only(project, read_only_inputs):
    with pytest.raises(OSError, match="Read-only"):
        (read_only_inputs / "new").touch()
    stages = ("extract_frames", "assemble_truth", "assemble_estimates", "estimate_flow")
    targets = [f"results/toy/right/{STAGES[stage]}" for stage in stages]
    for target in targets:
        (project.folder / target).unlink()
    run = project.snakemake(target=targets)
    assert run.ok, run.text
    assert run.jobs() == dict.fromkeys(stages, 1)
