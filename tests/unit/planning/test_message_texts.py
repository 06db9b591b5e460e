"""The wording of a message is no part of a hash, and everything else is."""

import ast
import re
import textwrap

import pytest

from flowpose._utils.syntax import describe_tree
from flowpose.formats import FORMATS
from planning.code_digest import SCRIPTS, digest_code, digest_modules
from planning.message_texts import remove_messages

MODULE = """
from flowpose.errors import Message, check, wrap_parse_errors

_REMEDY = "private remedy"
_MODE = "private mode"
SHARED = "public text"
SHARED_REMEDY: Message = "public remedy"
_UNITS: dict[int, Message] = {1000: "in mm"}


def find_problem(x) -> Message | None:
    def name(x):
        return "inner result"

    part = f"{x} piece"
    if x < 0:
        return None
    return f"returned {part}" if name(x) in x else ""


class Reader:
    def read(self, path, x):
        check(x > 1, path, "direct problem", _REMEDY)
        check(x, path, SHARED, remedy="keyword remedy")
        where, unit = f"{path}: first of two", "second of two"
        template = "template {}"
        problem = template.format(x)
        problem += " continued"
        message = "%s: logged " + ("one way" if x else "other way")
        _log.warning(message, where, problem, _MODE)
        size = measure("argument")
        label = "read twice"
        _log.info("%s %s %s", size, label, (seen := "walrus"))
        with wrap_parse_errors(path, "expected format"):
            assert x, "asserted"
        if np.sum(x, where=x > 2):
            raise InputError(f"{path}: raised")
        if x == 5:
            raise Found("carried")
        return convert(unit, label, seen, _MODE)
"""


def digest(source):
    return describe_tree(remove_messages(ast.parse(textwrap.dedent(source)))).digest


def changes_hash(old, new):
    assert MODULE.count(old) == 1
    return digest(MODULE.replace(old, new)) != digest(MODULE)


@pytest.mark.parametrize(
    "text",
    [
        *("private remedy", "public remedy", "in mm", " piece", "returned", "direct problem"),
        *("keyword remedy", "first of two", "template {}", "continued", "logged", "other way"),
        *("expected format", "asserted", "raised"),
    ],
)
def test_the_words_of_a_message_do_not_count(text):
    assert not changes_hash(text, f"{text} in other words")


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ('"direct problem"', "f\"{format_count(x, 'frame')} in {path}\""),
        ("import Message,", "import Message, format_count,"),
        ('problem += " continued"', 'problem += " in"; problem += f" {x} lines"'),
        ('check(x > 1, path, "direct problem",', 'moved = "problem"; check(x > 1, path, moved,'),
    ],
)
def test_a_message_may_be_built_in_another_way(old, new):
    assert not changes_hash(old, new)


@pytest.mark.parametrize(
    "text",
    [
        *("private mode", "public text", "inner result", "second of two", "argument"),
        *("read twice", "walrus", "carried"),
    ],
)
def test_a_text_that_can_reach_a_result_counts(text):
    assert changes_hash(text, f"{text} in other words")


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("x > 1", "x > 0"),
        ("x > 2", "x > 3"),
        ("x < 0", "x < 1"),
        ("{1000:", "{100:"),
        ("return None", 'return "now a problem"'),
        ('else ""', 'else "now a problem"'),
        ("wrap_parse_errors(path,", "wrap_parse_errors(x,"),
        ("raise InputError", "raise ModelError"),
    ],
)
def test_the_condition_and_the_kind_of_an_error_count(old, new):
    assert changes_hash(old, new)


@pytest.mark.parametrize(
    "source",
    [
        "from mine import check\ncheck(x, 'TEXT')",
        "from flowpose.errors import check\ncheck(condition=x == 'TEXT', where='', problem='')",
        "def f():\n  global name\n  name = 'TEXT'\n  _log.info(name)",
        "def f():\n  name = 'TEXT'\n  _log.info(name)\n  return lambda: name",
    ],
    ids=["a user's check", "a named condition", "a global", "a closure"],
)
def test_what_only_looks_like_a_message_counts(source):
    assert digest(source) != digest(source.replace("TEXT", "other"))


# The jobs that extract frames, estimate a flow or train, and all jobs before them.
COSTLY = (
    *("extract_frames", "find_people", "run_pose_model", "assemble_estimates", "estimate_flow"),
    *("import_flow", "finetune", "estimate_finetuned_flow", "refine_pose_paper", "refine_pose"),
    *("adapt_flow", "draw_pose_flow", "assemble_truth", "assemble_true_flow"),
)
SENTENCE = re.compile(r"(?<!\S)(the|an?|is|are|has|not?|to|of|be|for|it|its|this|than)\s")
# The beginnings of the texts that are neither warnings nor errors.
OTHER_TEXTS = ("Keypoints by flowpose", "the network", "no truth", "a tensor", "Pose of ")
OTHER_TEXTS += ("  For joint angles", "ignored as an outlier", " is ", "T a b")


@pytest.mark.slow
def test_no_sentence_is_left_in_the_hashed_code_of_the_costly_jobs():
    """If this fails for a new message, give its variable or its function the type `Message`."""
    readers = (reader.module for formats in FORMATS.values() for reader in formats.values())
    names = set(digest_modules(*readers)).union(*(digest_code(f"stages/{s}.py") for s in COSTLY))
    paths = {SCRIPTS / name for name in names} | {*SCRIPTS.glob("flowpose/flow/networks/**/*.py")}
    left = []
    for path in paths:
        describe_tree(tree := remove_messages(ast.parse(path.read_text())))
        values = (node.value for node in ast.walk(tree) if isinstance(node, ast.Constant))
        sentences = (text for text in values if isinstance(text, str) and SENTENCE.search(text))
        left += [(path.name, text) for text in sentences if not text.startswith(OTHER_TEXTS)]
    assert len(paths) > 100 and not left
