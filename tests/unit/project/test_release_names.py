"""The names that the release tests take from the docs and the source exist.

Those tests run only once a week, and a renaming should not wait for them.
"""

import ast
import inspect
import pkgutil
import re
import subprocess
from collections import Counter
from pathlib import Path

import nbformat
import pytest
import yaml
from mini_sintel import SCENES
from plans import plan, touch
from snakemake.utils import update_config

import flowpose

ROOT = Path(__file__).parents[3]
NOTEBOOK = "docs/tutorials/example.ipynb"
PAGES = [page for page in (ROOT / "README.md", *ROOT.glob("docs/*/*.md")) if page.stem != "api"]


def list_programs():
    """Yield the name and the code of each example in Python."""
    notebook = nbformat.read(ROOT / NOTEBOOK, as_version=4)
    nbformat.validate(notebook)
    yield NOTEBOOK, "\n".join(cell.source for cell in notebook.cells if cell.cell_type == "code")
    for path in sorted(ROOT.glob("docs/examples/*/*.py")):
        yield path.name, path.read_text()
    for page in sorted(PAGES):
        for code in re.findall("(?s)```python\n(.*?)```", page.read_text()):
            yield page.name, code


def list_calls(code):
    """Yield each call of flowpose in a program, with the function that it calls."""
    tree, imported = ast.parse(code), {"flowpose": flowpose}
    for node in ast.walk(tree):
        if isinstance(node, ast.ImportFrom) and node.module.partition(".")[0] == "flowpose":
            for alias in node.names:
                name = alias.asname or alias.name
                imported[name] = pkgutil.resolve_name(f"{node.module}.{alias.name}")
    for call in (node for node in ast.walk(tree) if isinstance(node, ast.Call)):
        first, *attributes = ast.unparse(call.func).split(".")
        if first in imported and all(map(str.isidentifier, attributes)):
            function = imported[first]
            for attribute in attributes:
                function = getattr(function, attribute)
            yield call, function


def test_the_examples_call_functions_and_arguments_that_exist():
    n_calls = 0
    for name, code in list_programs():
        for call, function in list_calls(code):
            keywords = {item.arg: None for item in call.keywords if item.arg}
            try:
                inspect.signature(function).bind_partial(*call.args, **keywords)
            except TypeError as error:
                pytest.fail(f"{name}: {ast.unparse(call)}: {error}")
            n_calls += 1
    assert n_calls > 30


def test_the_lines_that_tests_replace_in_their_copy_of_flowpose_exist():
    edits = [
        [argument.value for argument in call.args[:2]]
        for path in ROOT.glob("tests/**/*.py")
        if ".edit(" in (text := path.read_text())
        for call in ast.walk(ast.parse(text))
        if isinstance(call, ast.Call) and ast.unparse(call.func).endswith(".edit")
        if [type(argument) for argument in call.args[:2]] == [ast.Constant] * 2
    ]
    edits = [(file, old) for file, old in edits if file.startswith(("workflow/", "profiles/"))]
    assert len(edits) > 5
    assert not [(file, old) for file, old in edits if old not in (ROOT / file).read_text()]


def test_the_documented_option_for_a_type_of_gpu_names_rules_that_exist():
    page = (ROOT / "docs/how-to/cluster.md").read_text()
    documented = re.search(r"`--set-resources (\S+:gpu_model=a100)`", page)[1]
    typed = subprocess.check_output(["bash", "-c", f"echo {documented}"], text=True).split()
    rules = "".join(path.read_text() for path in ROOT.glob("workflow/rules/*.smk"))
    assert {item.partition(":")[0] for item in typed} < set(
        re.findall(r"(\w+)(?: with)?:\n", rules)
    )


def test_the_comparison_of_two_networks_has_the_trainings_of_its_page(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    touch("my.mp4", "my_network.py", "raft.pth")
    page = (ROOT / "docs/how-to/own-network.md").read_text()
    config = yaml.safe_load(re.search("(?s)```yaml\n(.*?)```", page)[1]) | {"videos": "my.mp4"}
    rules = [job.rule for job in plan(config, ["results/compare/table.csv"]).values()]
    # Two estimators by two networks. The four controls get flows, but no finetuning.
    assert (rules.count("finetune"), rules.count("estimate_finetuned_flow")) == (4, 8)


def test_both_configs_of_sintel_are_planned_as_they_are(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for scene in SCENES:
        for kind, suffix in ("final", "png"), ("flow", "flo"), ("occlusions", "png"):
            touch(*(f"data/sintel/training/{kind}/{scene}/frame_{n}.{suffix}" for n in (1, 2, 3)))
    config, counts = {}, []
    for name in "sintel", "sintel_paper":
        update_config(config, yaml.safe_load((ROOT / f"config/{name}.yaml").read_text()))
        counts.append(Counter(job.rule for job in plan(config, ["all"]).values()))
    guided, paper = counts
    assert guided["find_people"] == guided["adapt_flow"] == guided["score_true_flow"] == 4
    assert paper["find_people"] == paper["finetune_again"] == 4 and "adapt_flow" not in paper
