"""Jobs request the memory that they need, and those that run together fit into the machine."""

import re

import pytest
from toy import NETWORK_RULES, VIDEOS

from flowpose.settings import FinetuningSettings, FlowSettings
from planning.configuration import Config
from planning.cost import estimate_finetuning_job, estimate_flow_job, read_extent
from planning.resources import JobResources

ADAPTED = [f"results/toy/{sequence}/guided/toy.small.guided/small/flow_1.h5" for sequence in VIDEOS]


def asked(project, finetuning=None, fuses=False):
    """The memory that a flow job of the toy project requests, MB."""
    extent = read_extent(str(project.folder / "results" / "toy" / "right" / "frames.h5"))
    flow = FlowSettings(**project.config["flows"]["small"])
    if finetuning:
        return estimate_finetuning_job(extent, flow, finetuning).mb
    return estimate_flow_job(extent, flow, fuses=fuses).mb


def asked_by_rule(text):
    """The memory that each rule requests according to the output of a run, MB."""
    jobs = re.findall(r"^(?:local)?rule (\w+):\n((?:    .*\n)*)", text, re.MULTILINE)
    found = {rule: re.search(r"mem_mb=(\d+)", said) for rule, said in jobs}
    return {rule: int(memory[1]) for rule, memory in found.items() if memory}


@pytest.fixture
def machine(project):
    """A function that simulates a container with a limited memory, MB."""
    file = project.folder / "memory.max"
    project.edit(
        "workflow/scripts/flowpose/_utils/resources.py", "/sys/fs/cgroup", str(file.parent)
    )

    def has(mb):
        file.write_text(f"{mb * 1_000_000}\n")

    return has


@pytest.mark.slow
def test_the_memory_follows_from_the_size_that_the_frames_job_has_noted(project):
    size = project.folder / "results" / "toy" / "right" / ".frames.size"
    assert size.read_text() == "128 128 5\n"
    resources = JobResources(Config.read(project.config), uses_conda=False)
    job = {"flow": "small"}, {"frames": str(size.with_name("frames.h5"))}
    assert resources.flow_mb(*job, threads=1, attempt=1) == asked(project) == 2019
    size.unlink()
    assert resources.flow_mb(*job, threads=1, attempt=1) > 2 * 2019


@pytest.mark.slow
def test_jobs_ask_for_what_they_may_hold(project):
    project.set("finetunings.fast.mode", "exact")
    project.set("flows.small.iterations", 20)
    training = asked(project, FinetuningSettings(mode="exact"))
    assert training != asked(project)
    run = project.snakemake("--dry-run")
    assert run.ok, run.text
    found = asked_by_rule(run.text)
    # The crops have another size than the frames.
    assert found.pop("adapt_flow") == pytest.approx(asked(project, fuses=True), abs=10)
    assert found == {
        **dict.fromkeys(set(NETWORK_RULES) - {"adapt_flow"}, asked(project)),
        **dict.fromkeys(["finetune", "finetune_again"], training),
        # About half a MB for each of the five frames, and 1 MB for a flow.
        "refine_pose": 604,
        "refine_pose_paper": 1104,
    }


@pytest.mark.parametrize(("jobs_that_fit", "side_by_side"), [(2, True), (1.5, False)])
@pytest.mark.release
def test_as_many_jobs_run_as_the_machine_holds(project, machine, jobs_that_fit, side_by_side):
    """This needs no options."""
    machine(int(jobs_that_fit * (asked(project, fuses=True) + 10)))
    for target in ADAPTED:
        (project.folder / target).unlink()
    run = project.snakemake(target=ADAPTED)
    assert run.ok, run.text
    assert run.jobs() == {"adapt_flow": 2}
    log = max(project.folder.glob(".snakemake/log/*")).read_text()
    assert ("Execute 2 jobs..." in log) == side_by_side


@pytest.mark.slow
def test_what_the_user_says_counts_for_more(project, machine):
    machine(2)
    (project.folder / ADAPTED[1]).unlink()
    run = project.snakemake("--dry-run", "--resources", "mem_mb=50000", target=ADAPTED[1])
    assert run.ok, run.text
    assert asked_by_rule(run.text) == {
        "adapt_flow": pytest.approx(asked(project, fuses=True), abs=10)
    }
