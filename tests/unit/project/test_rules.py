"""A rule, its script and its log have one name, and a script decides nothing."""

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


def test_each_script_and_each_stage_has_a_rule_of_its_name():
    assert {path.stem for path in WORKFLOW.glob("scripts/*.py")} == {*RULES, "jobs"}
    assert {path.stem for path in WORKFLOW.glob("scripts/flowpose/stages/[!_]*.py")} < set(RULES)


@pytest.mark.parametrize("rule", RULES)
def test_a_rule_names_its_own_script_log_and_code(rule):
    assert set(re.findall(r"(\w+)\.py\b", RULES[rule])) == {rule}
    assert re.findall(r"/(\w+)[^/]*\.log\"", RULES[rule]) == [rule]


@pytest.mark.parametrize("rule", RULES)
def test_a_script_has_no_functions_branches_or_loops(rule):
    tree = ast.parse((WORKFLOW / "scripts" / f"{rule}.py").read_text())
    logic = ast.FunctionDef | ast.Lambda | ast.If | ast.For | ast.While | ast.Try
    assert not [node for node in ast.walk(tree) if isinstance(node, logic)]
