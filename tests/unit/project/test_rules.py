"""A rule and its script have one name, and a script only reads, calls and writes."""

import ast
import re
from pathlib import Path

import pytest

WORKFLOW = Path(__file__).parents[3] / "workflow"
RULES = {
    rule: text
    for path in WORKFLOW.glob("rules/*.smk")
    for rule, text in re.findall(r"rule (\w+):\n((?: .*\n|\n)*)", path.read_text())
    if "script:" in text
}


# The scripts of the rules that choose one by a parameter.
SCRIPTS = {
    "estimate_flow": {"estimate_flow", "paper_estimate_flow", "import_flow"},
    "finetune": {"finetune", "paper_finetune"},
    "refine_pose": {"refine_pose", "paper_refine_pose"},
    "assemble_truth": {"assemble_truth", "assemble_true_flow"},
    "export_folder": {"export_openpose", "export_flow", "export_whole_flow"},
}


def test_each_script_has_a_rule_and_each_stage_a_script():
    scripts = {path.stem for path in WORKFLOW.glob("scripts/*.py")} - {"jobs"}
    assert scripts == set().union(*(SCRIPTS.get(rule, {rule}) for rule in RULES))
    assert {path.stem for path in WORKFLOW.glob("scripts/flowpose/stages/[!_]*.py")} < scripts


@pytest.mark.parametrize("rule", sorted(RULES.keys() - SCRIPTS.keys()))
def test_a_rule_names_its_own_script(rule):
    assert set(re.findall(r"(\w+)\.py\b", RULES[rule])) == {rule}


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
    assert used - settings == {"basedir", "dryrun", "local_exec", "rules", "touch"}
