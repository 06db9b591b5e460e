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
SCRIPTS = {script.stem: script for script in WORKFLOW.glob("scripts/stages/*.py")}


def test_each_script_has_a_rule():
    assert RULES.keys() == {*SCRIPTS, "fetch_metro", "fetch_dcpose"}


def test_a_rule_names_its_own_script():
    for rule, script in SCRIPTS.items():
        assert f'"../{script.relative_to(WORKFLOW)}"' in RULES[rule]


@pytest.mark.parametrize("rule", sorted(RULES))
def test_every_rule_that_computes_a_result_depends_on_its_code(rule):
    # These only download or copy files, or they run whenever they are asked for.
    is_exempt = rule.startswith(("fetch_", "unpack_", "copy_", "check"))
    # Like the command, these go by the version.
    is_exempt |= rule in ("extract", "extract_shard")
    (file,) = (path for path in WORKFLOW.glob("rules/*.smk") if RULES[rule] in path.read_text())
    assert is_exempt or f'code=code("{file.stem}/{rule}")' in RULES[rule]
    assert is_exempt != ("code=code(" in RULES[rule])


def test_every_rule_whose_result_is_read_again_makes_it_again_if_it_is_deleted():
    final = r'code\("(figures/|exports/|tables/make_tables)'
    rules = [text for text in RULES.values() if "code=code(" in text and not re.search(final, text)]
    assert RULES["finetune"] in rules
    for text in rules:
        output = re.search(r"output:\n *(?:\w+=|\*\*)?(.*),", text)[1]
        assert re.search(rf"run_if_missing\(\*?{re.escape(output)}", text), output


def test_a_rule_that_is_used_again_with_other_inputs_keeps_its_settings():
    text = "".join(path.read_text() for path in WORKFLOW.glob("rules/*.smk"))
    settings = re.compile(r"\w+=(?:code|settings)\(.*")
    copies = re.findall(r"use rule (\w+) as \w+ with:\n    input:\n((?: .*\n)*)", text)
    assert copies
    for rule, inputs in (copy for copy in copies if copy[0] in RULES):
        assert set(settings.findall(inputs)) >= set(settings.findall(RULES[rule])), rule


@pytest.mark.slow
def test_the_workflow_neither_reads_nor_patches_the_internals_of_snakemake():
    forbidden = [
        # The settings, such as dag_settings, are classes of Snakemake's public API.
        r"\bworkflow\.(?:dag\b|rules|get_rule|persistence|scheduler|globals|_)",
        # A class or a module can only be patched if it is imported.
        # The interface for plugins is public.
        r"\bimport snakemake",
        r"\bfrom snakemake(?!\.utils |_interface_logger_plugins|_logger_plugin_progress)",
        # The launcher checks that it is installed, and starts it as a program.
        r"(?<!require\()(?<!\"-m\", )['\"]snakemake[.'\"]",
        r"\b(?:workflow|snakemake|logger)\.[\w.]+ = ",
        r"\b(?:setattr|type)\((?:workflow|snakemake)",
    ]
    files = [*WORKFLOW.rglob("*.smk"), *WORKFLOW.rglob("*.py")]
    for path in [*files, WORKFLOW / "Snakefile", WORKFLOW.parent / "Snakefile"]:
        assert not re.findall("|".join(forbidden), path.read_text()), path
    # The one exception.
    uses = [path.name for path in files if "getattr(workflow" in path.read_text()]
    assert uses == ["messages.smk"]


def test_a_script_defines_no_functions():
    for script in SCRIPTS.values():
        logic = ast.FunctionDef | ast.Lambda | ast.While | ast.Try
        assert not [
            node for node in ast.walk(ast.parse(script.read_text())) if isinstance(node, logic)
        ]
