"""A rule's digest follows its own file of rules, without the comments."""

import pytest

from flowpose.errors import InputError
from planning import code_digest
from planning.code_digest import list_code

RULES = code_digest.RULES
RULE = '''OUTPUT = "pose.h5"

rule filter_pose:
    """Smooth the pose."""
    input:
        "a.h5",
    output:
        OUTPUT,
    message:
        announce("filtering")
    script:
        "filter_pose.py"
'''


@pytest.mark.parametrize(
    ("old", "new", "counts"),
    [
        ("a.h5", "b.h5", True),
        ("pose.h5", "pose.h5#2", True),
        ("filter_pose.py", "other.py", True),
        ("Smooth", "More.\n\n    Smooth", False),
        ("    output:\n", "# Why.\n\n    output:  # It's this.\n", False),
        ("filtering", "smoothing", False),
    ],
)
def test_an_edit_counts_for_its_own_file_even_beside_a_backup(
    tmp_path, monkeypatch, old, new, counts
):
    for name in "filter", "filter_old", "other":
        (tmp_path / f"{name}.smk").write_text(RULE)
    monkeypatch.setattr(code_digest, "RULES", tmp_path)
    names = "filter/filter_pose", "other/filter_pose"
    before = {name: code_digest.digest_rule(name) for name in names}
    (tmp_path / "filter.smk").write_text(RULE.replace(old, new))
    assert [code_digest.digest_rule(name) != before[name] for name in names] == [counts, False]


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
