"""An installed flowpose states its remedies itself."""

import ast
import re
import sys
from inspect import unwrap

import pytest

import flowpose
from flowpose._utils.syntax import describe_tree
from flowpose.home import SCRIPTS


@pytest.mark.slow
def test_no_message_needs_make_or_a_page_of_the_docs():
    needs_a_clone = re.compile(r"docs/|\.venv|(run |`)make \w|install \"\.|--configfile config/")
    texts = []
    for path in SCRIPTS.rglob("*.py"):
        # This removes the docstrings.
        describe_tree(tree := ast.parse(path.read_text()))
        texts += [node.value for node in ast.walk(tree) if isinstance(node, ast.Constant)]
    for path in SCRIPTS.parent.glob("rules/*.smk"):
        texts += re.findall(r"(?:exit|print|check)\((.*)", re.sub("#.*", "", path.read_text()))
    # The help prints the whole path of this page, which the wheel has.
    texts.remove("docs/reference/config.md")
    assert len(texts) > 5000 and not list(filter(needs_a_clone.search, map(str, texts)))


@pytest.mark.parametrize(
    "call",
    [
        lambda: unwrap(flowpose.bootstrap)(None),
        lambda: unwrap(flowpose.steps.finetune)(None, None),
        lambda: unwrap(flowpose.steps.refine_pose_paper)(None, None),
        lambda: flowpose.steps.load_raft("raft.pth"),
    ],
)
def test_without_pytorch_the_papers_method_names_the_extra(monkeypatch, call):
    assert flowpose.steps.finetune
    monkeypatch.setitem(sys.modules, "torch", None)
    with pytest.raises(flowpose.InputError, match=r'pip install "flowpose\[torch]"'):
        call()


def test_a_list_of_clips_is_refused():
    with pytest.raises(flowpose.InputError, match=r"clip: .*list.*finetune for each clip"):
        unwrap(flowpose.steps.finetune)([None, None], [None, None])
