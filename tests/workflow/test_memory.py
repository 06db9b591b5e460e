"""Jobs request the memory that they need, and those that run together fit into the machine."""

import re

import pytest

from flowpose.settings import Settings
from planning.memory import flow_job_mb

ADAPTED = [f"results/toy/{sequence}/flow_1.h5" for sequence in ("Walking 1", "right")]


def asked(project, finetuning=None):
    """The memory that a flow job of the toy project requests, MB."""
    frames = str(project.folder / "results" / "toy" / "right" / "frames.h5")
    return flow_job_mb(frames, finetuning, gpu=False)


def asked_by_rule(text):
    """The memory that each rule requests according to the output of a run, MB."""
    jobs = re.findall(r"^(?:local)?rule (\w+):\n((?:    .*\n)*)", text, re.MULTILINE)
    return {rule: int(re.search(r"mem_mb=(\d+)", said)[1]) for rule, said in jobs}


@pytest.fixture
def machine(project):
    """A function that simulates a container with a limited memory, MB."""
    file = project.folder / "memory.max"
    project.edit("profiles/default/config.yaml", "/sys/fs/cgroup/memory.max", str(file))

    def has(mb):
        file.write_text(f"{mb * 1_000_000}\n")

    return has


def test_the_memory_follows_from_the_size_that_the_frames_job_has_noted(project):
    size = project.folder / "results" / "toy" / "right" / "logs" / "extract_frames.size"
    assert size.read_text() == "128 128\n"
    small = asked(project)
    size.unlink()
    assert asked(project) > 2 * small


def test_jobs_ask_for_what_they_may_hold(project):
    expected = {
        "pose_1.h5": {"refine_pose": 1000},
        "weights_2.pt": {"finetune": asked(project, Settings.parse({}))},
        "flow_2.h5": {"adapt_flow": asked(project)},
        "flow_0.h5": {"estimate_flow": asked(project)},
    }
    for name, memory in expected.items():
        target = f"results/toy/right/{name}"
        (project.folder / target).unlink()
        run = project.snakemake("--dry-run", target=target)
        assert run.ok, run.text
        assert asked_by_rule(run.text) == memory


@pytest.mark.parametrize(("jobs_that_fit", "side_by_side"), [(2, True), (1.5, False)])
@pytest.mark.slow
def test_as_many_jobs_run_as_the_machine_holds(project, machine, jobs_that_fit, side_by_side):
    """This needs no options."""
    machine(int(jobs_that_fit * asked(project)) + 1)
    for target in ADAPTED:
        (project.folder / target).unlink()
    run = project.snakemake(target=ADAPTED)
    assert run.ok, run.text
    assert run.jobs() == {"adapt_flow": 2}
    log = max(project.folder.glob(".snakemake/log/*")).read_text()
    assert ("Execute 2 jobs..." in log) == side_by_side


def test_what_the_user_says_counts_for_more(project, machine):
    machine(2)
    (project.folder / ADAPTED[1]).unlink()
    run = project.snakemake("--dry-run", "--resources", "mem_mb=50000", target=ADAPTED[1])
    assert run.ok, run.text
    assert asked_by_rule(run.text) == {"adapt_flow": asked(project)}
