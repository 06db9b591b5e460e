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


def test_each_script_has_a_rule_and_each_stage_a_script():
    scripts = {path.stem for path in WORKFLOW.glob("scripts/*.py")} - {"jobs"}
    assert scripts == RULES.keys()
    stages = WORKFLOW.glob("scripts/flowpose/stages/[!_]*.py")
    assert {path.stem.removeprefix("paper_") for path in stages} < scripts


@pytest.mark.parametrize("rule", sorted(RULES))
def test_a_rule_names_its_own_script(rule):
    assert set(re.findall(r"(\w+)\.py\b", RULES[rule])) == {rule}


@pytest.mark.parametrize("rule", sorted(RULES))
def test_every_rule_that_computes_a_file_has_a_settings_file(rule):
    is_download = rule.startswith(("fetch_", "unpack_"))
    assert ("settings=settings_file(" in RULES[rule]) == (
        "output:" in RULES[rule] and not is_download
    )


def test_a_script_defines_no_functions():
    for script in set(WORKFLOW.glob("scripts/*.py")) - {WORKFLOW / "scripts/jobs.py"}:
        logic = ast.FunctionDef | ast.Lambda | ast.While | ast.Try
        assert not [
            node for node in ast.walk(ast.parse(script.read_text())) if isinstance(node, logic)
        ]
