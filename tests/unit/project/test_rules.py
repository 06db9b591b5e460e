"""A rule and its script have one name, and a script only reads, calls and writes."""

import ast
import re
from pathlib import Path

import pytest

from planning.dataset import Dataset
from planning.graph import Graph

WORKFLOW = Path(__file__).parents[3] / "workflow"
RULES = {
    rule: text
    for path in WORKFLOW.glob("rules/*.smk")
    for rule, text in re.findall(r"rule (\w+):\n((?: .*\n|\n)*)", path.read_text())
    if "script:" in text
}


def test_each_script_has_a_rule_and_each_stage_a_script():
    scripts = {path.stem for path in WORKFLOW.glob("scripts/*.py")} - {"jobs"}
    assert scripts == RULES.keys()
    stages = WORKFLOW.glob("scripts/flowpose/stages/[!_]*.py")
    assert {path.stem.removeprefix("paper_") for path in stages} < scripts


@pytest.mark.parametrize("rule", sorted(RULES))
def test_a_rule_names_its_own_script(rule):
    assert set(re.findall(r"(\w+)\.py\b", RULES[rule])) == {rule}


@pytest.mark.parametrize(
    ("rule", "result"),
    [
        ("estimate_flow", "flow_2.h5"),
        ("finetune", "weights_2.new.pt"),
        ("refine_pose", "pose_2.h5"),
    ],
)
@pytest.mark.parametrize("mode", ["paper", "ours"])
def test_a_rule_of_the_paper_says_what_it_reads(rule, result, mode):
    """These are its inputs in the second cycle, with either finetuning."""
    other = "Our method" if mode == "paper" else "(The paper's method|The exact mode)"
    text = re.sub(rf"{other} also reads.*", "", RULES[rule])
    sentences = " ".join(re.findall(r"[Rr]eads (.*)", text))
    names = re.findall(r"[\w{}-]+\.(?:h5|pt)", sentences)
    documented = {name.replace("_{k-1}", "_1").replace("_k.", "_2.") for name in names}
    config = {"dataset": "a", "sequences": {"b": {"video": "b.mp4"}}, "mode": mode, "cycles": 3}
    if mode == "ours":
        config["flow"] = {"adaptation": "finetune", "precision": "exact"}
        result = result.replace("flow", "network_flow")
    inputs = set()
    for finetuning in ("fast", "exact"):
        graph = Graph(Dataset(config | {"finetuning": {"mode": finetuning}}))
        inputs |= {Path(path).name for path in graph.job(f"results/a/b/{result}").files.values()}
    assert documented == inputs


@pytest.mark.parametrize("rule", sorted(RULES.keys() - {"check", "verify"}))
def test_every_rule_that_makes_a_file_has_its_key_as_a_parameter(rule):
    assert re.search(r"params:\n +(key=|\*\*key_and_settings\()", RULES[rule])


def test_a_script_defines_no_functions():
    for script in set(WORKFLOW.glob("scripts/*.py")) - {WORKFLOW / "scripts/jobs.py"}:
        logic = ast.FunctionDef | ast.Lambda | ast.While | ast.Try
        assert not [
            node for node in ast.walk(ast.parse(script.read_text())) if isinstance(node, logic)
        ]


def test_only_the_options_of_snakemake_are_used():
    """Its jobs, its scheduler and its records are not ours, and may change in any version."""
    files = [*WORKFLOW.rglob("*.smk"), *WORKFLOW.rglob("*.py"), WORKFLOW.parent / "Snakefile"]
    text = "".join(path.read_text() for path in files)
    used = set(re.findall(r"(?<![\w./])workflow\.(?!rst)(\w+)", text))
    settings = {name for name in used if name.endswith("_settings")}
    assert used - settings == {
        "basedir",
        "current_basedir",
        "dryrun",
        "local_exec",
        "rules",
        "touch",
    }
