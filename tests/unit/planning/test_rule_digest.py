"""A rule's digest follows its own file of rules, without the comments."""

import shutil

import pytest

from flowpose.errors import InputError
from planning import code_digest
from planning.code_digest import list_code

RULES = code_digest.RULES
PAPER = {"paper/finetune", "paper/refine_pose_paper"}
FILTER = {"filter/filter_pose"}


@pytest.mark.parametrize(
    ("file", "old", "new", "changed"),
    [
        ("paper.smk", "otherwise=PAPER_FLOW.current", "otherwise=INITIAL_FLOW", PAPER),
        ("paper.smk", "CyclePaths(INITIAL_POSE", "CyclePaths(None", PAPER),
        ("filter.smk", "/pose.h5", "/pose.h5#2", FILTER),
        ("filter.smk", 'filter_pose:\n    """', 'filter_pose:\n    """More.\n\n    ', set()),
        ("filter.smk", "    output:\n", "# Why.\n\n    output:  # It's this.\n", set()),
        ("paper.smk", "cycle {cycle}", "round {cycle}", set()),
        ("filter.smk", "stages/filter_pose.py", "stages/other.py", FILTER),
    ],
)
def test_an_edit_counts_for_its_own_file_even_beside_a_backup(
    tmp_path, monkeypatch, file, old, new, changed
):
    before = {name: code_digest.digest_rule(name) for name in PAPER | FILTER}
    path = shutil.copytree(RULES, tmp_path / "rules") / file
    shutil.copy(path, path.with_stem(f"{path.stem}_old"))
    assert old in path.read_text()
    path.write_text(path.read_text().replace(old, new))
    monkeypatch.setattr(code_digest, "RULES", path.parent)
    assert {name for name in before if code_digest.digest_rule(name) != before[name]} == changed


def test_a_command_is_neither_a_docstring_nor_a_comment():
    rule = 'rule a:\n    shell:\n        """echo $# > a"""\n    threads: 1'
    assert code_digest.remove_comments(rule) == rule


def test_a_rule_and_its_script_must_be_where_the_digest_looks(monkeypatch):
    monkeypatch.chdir(RULES.parents[1])
    with pytest.raises(InputError, match=r'"paper/mine".*scripts/stages/mine\.py'):
        code_digest.digest_rule("paper/mine")
    with pytest.raises(InputError, match=r'"mine/finetune".*/mine\.smk: '):
        code_digest.digest_rule("mine/finetune")


def test_a_module_beside_a_script_counts(tmp_path):
    (helper := tmp_path / "helper.py").touch()
    (script := tmp_path / "script.py").write_text("import helper")
    assert list_code(script) == [helper, script]
