"""Jobs request the memory that they need, and those that run together fit into the machine."""

import re

import pytest
from toy import NETWORK_RULES, VIDEOS

from flowpose.settings import FinetuningSettings, FlowSettings
from planning.memory import assume_size, finetuning_job_mb, flow_job_mb, fusion_mb

ADAPTED = [f"results/toy/{sequence}/guided/toy.small.guided/small/flow_1.h5" for sequence in VIDEOS]
FUSION_MB = fusion_mb((128, 128), threads=1)


def asked(project, finetuning=None):
    """The memory that a flow job of the toy project requests, MB."""
    shape = assume_size(str(project.folder / "results" / "toy" / "right" / "frames.h5")).shape
    flow = FlowSettings(**project.config["flows"]["small"])
    return finetuning_job_mb(shape, flow, finetuning) if finetuning else flow_job_mb(shape, flow)


def asked_by_rule(text):
    """The memory that each rule requests according to the output of a run, MB."""
    jobs = re.findall(r"^(?:local)?rule (\w+):\n((?:    .*\n)*)", text, re.MULTILINE)
    found = {rule: re.search(r"mem_mb=(\d+)", said) for rule, said in jobs}
    return {rule: int(memory[1]) for rule, memory in found.items() if memory}


@pytest.fixture
def machine(project):
    """A function that simulates a container with a limited memory, MB."""
    file = project.folder / "memory.max"
    project.edit("profiles/default/config.yaml", "/sys/fs/cgroup/memory.max", str(file))

    def has(mb):
        file.write_text(f"{mb * 1_000_000}\n")

    return has


def test_the_memory_follows_from_the_size_that_the_frames_job_has_noted(project):
    size = project.folder / "results" / "toy" / "right" / ".frames.size"
    assert size.read_text() == "128 128 5\n"
    small = asked(project)
    size.unlink()
    assert asked(project) > 2 * small


@pytest.mark.slow
def test_jobs_ask_for_what_they_may_hold(project):
    project.set("finetunings.fast.mode", "exact")
    project.set("flows.small.iterations", 20)
    training = asked(project, FinetuningSettings(mode="exact"))
    assert training > asked(project)
    run = project.snakemake("--dry-run")
    assert run.ok, run.text
    found = asked_by_rule(run.text)
    # The crops have another size than the frames.
    assert found.pop("adapt_flow") == pytest.approx(asked(project) + FUSION_MB, abs=10)
    assert found == {
        **dict.fromkeys(set(NETWORK_RULES) - {"adapt_flow"}, asked(project)),
        **dict.fromkeys(["finetune", "finetune_again"], training),
        # Half a MB for each of the five frames.
        "refine_pose": 602,
        "refine_pose_paper": 1102,
    }


@pytest.mark.parametrize(("jobs_that_fit", "side_by_side"), [(2, True), (1.5, False)])
@pytest.mark.release
def test_as_many_jobs_run_as_the_machine_holds(project, machine, jobs_that_fit, side_by_side):
    """This needs no options."""
    machine(int(jobs_that_fit * (asked(project) + FUSION_MB + 10)))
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
        "adapt_flow": pytest.approx(asked(project) + FUSION_MB, abs=10)
    }
