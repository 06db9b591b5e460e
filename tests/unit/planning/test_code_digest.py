import ast
import shutil
import subprocess
import sys
import textwrap
from pathlib import Path

import pytest

from flowpose._utils.syntax import describe_tree
from planning import code_digest

FILES = {
    "rule.py": "import helper\nfrom library.method import solve\n\nsolve(helper.one)\n",
    "helper.py": "one = 1\n",
    "other.py": "two = 2\n",
    "library/__init__.py": '"""Library."""\n',
    "library/method.py": '''
        """Method."""
        import numpy
        from library import tools

        def solve(x):
            """Solve."""
            return tools.double(x)  # twice
        ''',
    "library/tools.py": "def double(x):\n    return 2 * x\n",
    "library/unused.py": "def triple(x):\n    return 3 * x\n",
}


@pytest.fixture
def scripts(tmp_path, monkeypatch):
    """A folder of scripts and a library."""
    monkeypatch.setattr(code_digest, "SCRIPTS", tmp_path)
    (tmp_path / "library").mkdir()
    for name, text in FILES.items():
        (tmp_path / name).write_text(textwrap.dedent(text))
    yield tmp_path
    code_digest.digest_modules.cache_clear()
    code_digest.digest_code.cache_clear()


def digest(script="rule.py", *modules):
    """The digest that a new process would come to."""
    code_digest.digest_code.cache_clear()
    code_digest.digest_modules.cache_clear()
    code_digest._parse.cache_clear()
    code_digest._read_code.cache_clear()
    code_digest._find_module.cache_clear()
    code_digest._digest_module.cache_clear()
    return code_digest.digest_code(script) | code_digest.digest_modules(*modules)


def edit(path, old, new):
    text = path.read_text()
    assert old in text
    path.write_text(text.replace(old, new))


def test_comments_docstrings_and_layout_do_not_count(scripts):
    before = digest()
    edit(scripts / "library/method.py", "  # twice", "")
    edit(scripts / "library/method.py", '    """Solve."""\n', "")
    edit(scripts / "library/method.py", '"""Method."""', '"""The method."""')
    edit(scripts / "library/__init__.py", '"""Library."""\n', "")
    edit(scripts / "library/tools.py", "2 * x", "(2  *  x)")
    assert digest() == before


@pytest.mark.parametrize(
    ("name", "old", "new"),
    [
        ("helper.py", "1", "2"),
        ("helper.py", "one = 1", 'one = 1\n"""not a docstring"""'),
        ("library/tools.py", "2 * x", "2 + x"),
        ("library/__init__.py", '"""Library."""', "import helper"),
    ],
)
def test_an_edit_of_anything_imported_counts_until_it_is_reverted(scripts, name, old, new):
    before = digest()
    edit(scripts / name, old, new)
    assert digest() != before
    edit(scripts / name, new, old)
    assert digest() == before


def test_a_page_or_script_beside_a_module_counts_where_the_module_does(scripts):
    before = digest()
    (scripts / "library" / "unused.js").write_text("draw();\n")
    assert digest() == before
    (scripts / "library" / "tools.js").write_text("draw();\n")
    there = digest()
    assert there != before
    edit(scripts / "library" / "tools.js", "draw()", "draw(2)")
    assert digest() not in (before, there)


@pytest.mark.parametrize(
    "line", ["import other as o", "from other import two", "def f():\n    import other\n"]
)
def test_every_way_to_import_is_followed(scripts, line):
    (scripts / "rule.py").write_text(line + "\n")
    before = digest()
    (scripts / "other.py").write_text("two = 3\n")
    assert digest() != before


def test_a_module_imported_as_a_name_of_its_package_is_followed(scripts):
    (scripts / "rule.py").write_text("import library.unused\n")
    before = digest()
    edit(scripts / "library" / "unused.py", "3 * x", "4 * x")
    assert digest() != before


def test_modules_may_import_each_other(scripts):
    edit(scripts / "helper.py", "one = 1", "import other\none = 1")
    edit(scripts / "other.py", "two = 2", "import helper\ntwo = 2")
    before = digest()
    edit(scripts / "other.py", "two = 2", "two = 3")
    assert digest() != before


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("problem = build(1)", "problem = other(2)"),
        ("model.error(x, 1)", "model.error(x, 2)"),
        ("raise Stop(x)", "raise Stop(-x)"),
        ('check(x, "xy")', 'check(x, "yx")'),
    ],
)
def test_code_that_looks_like_a_message_counts(scripts, old, new):
    (scripts / "library" / "tools.py").write_text(f"def double(x):\n    {old}\n")
    before = digest()
    edit(scripts / "library" / "tools.py", old, new)
    assert digest() != before


def test_a_module_that_is_imported_by_name_counts_where_it_is_named(scripts):
    without, before = digest(), digest("rule.py", "library.unused")
    assert before != without
    edit(scripts / "library" / "unused.py", "3 * x", "4 * x")
    assert digest() == without and digest("rule.py", "library.unused") != before


# Syntax whose tree or text differs between versions of Python, or that a digest might overlook.
SAMPLE = r"""
from __future__ import annotations
import os.path as p, re
@decorated(1, *args, key=None, **options)
def f(a, /, b: int = 0, *c, d=..., **e) -> "x":
    global g
    x: float = 1e-5 if a else -0.0
    y = f"{x!r:>{b + 1}} {'nested'} {x=}" 'joined' f"{{}}" + r"\d" + u"u" + "\N{DEGREE SIGN}\n"
    z = [i async for i in a] + [(lambda *k: k)(j) for j in c if j not in (None, True, 1_000, b"")]
    2j
    with (open(p) as q, r): pass
    try: del z[1:2, ::3]
    except* (A, B) as error: raise error from None
    match x:
        case {"k": [1, *rest], **others} if rest: return
        case C(n=None) | -1: yield
    g.__name__ == "" or h("")
    return (w := y), {**e, 1: 2}, a if b else not c, a < b <= c, a @ b, *c
class C(B, metaclass=M):
    async def g(self): await self; nonlocal_ = 1
"""


@pytest.fixture
def sample(scripts):
    (scripts / "sample.py").write_text(SAMPLE)
    planning = Path(code_digest.__file__).parent
    shutil.copytree(planning, scripts / "planning", ignore=shutil.ignore_patterns("__pycache__"))
    (scripts / "flowpose").symlink_to(planning.with_name("flowpose"))
    return scripts


def runs(python) -> bool:
    return subprocess.run([python, "--version"], capture_output=True, check=False).returncode == 0


PYTHONS = [shutil.which(f"python3.{minor}") for minor in (11, 12, 13, 14)]


@pytest.mark.slow
@pytest.mark.parametrize(
    "python", [sys.executable, *(path for path in PYTHONS if path and runs(path))]
)
def test_the_digest_is_the_same_in_every_version_of_python(sample, python):
    """The number is part of the test: an update of Python must not repeat any job."""
    shutil.rmtree(sample / "stages/__pycache__", ignore_errors=True)
    script = (
        "from planning.code_digest import digest_code; print(*digest_code('sample.py').values())"
    )
    done = subprocess.run(
        [python, "-c", script], cwd=sample, capture_output=True, text=True, check=True
    )
    assert done.stdout == "cf9ae07005ca\n"


@pytest.mark.parametrize(
    ("old", "new"),
    [
        ("1e-5", "1e-6"),
        ("-0.0", "0.0"),
        ("key=None", "key=0"),
        ("d=...", "d=None"),
        ("{x!r", "{x!s"),
        ("joined", "Joined"),
        ("True, 1_000", "1_000, True"),
        ("2j", "2"),
        ('b""', '""'),
        ('g.__name__ == ""', "g.__name__ == 0"),
        ('h("")', "h()"),
        ("[1:2, ::3]", "[1:2, :3]"),
        ("except*", "except"),
        ("a < b <= c", "a <= b < c"),
        ("a, /, b", "a, b"),
        ("from None", "from a"),
        ("{**e, 1: 2}", "{1: 2, **e}"),
    ],
)
def test_no_change_of_syntax_is_overlooked(sample, old, new):
    before = digest("sample.py")
    edit(sample / "sample.py", old, new)
    assert digest("sample.py") != before


def test_a_file_is_parsed_once_for_all_scripts_that_import_it(scripts, monkeypatch):
    parsed, parse = [], code_digest.ast.parse
    monkeypatch.setattr(
        code_digest.ast, "parse", lambda text, *rest: parsed.append(text) or parse(text, *rest)
    )
    (scripts / "second.py").write_text((scripts / "rule.py").read_text() + "import other\n")
    assert digest() != code_digest.digest_code("second.py")
    assert len(parsed) == len(set(parsed)) == 7


def test_a_name_of_the_api_stands_for_all_its_modules(tmp_path):
    """The package imports them only when the name is used."""
    (script := tmp_path / "mine.py").write_text("from flowpose import refine_pose")
    assert "flowpose/guided/refinement/energy.py" in code_digest.digest_code(str(script))


def test_the_description_of_a_setting_is_no_code():
    def digest(default, description):
        code = f'class Keys:\n    epochs: int = {default}\n    """{description}"""'
        return describe_tree(ast.parse(code)).digest

    assert digest(8, "Passes.") == digest(8, "Epochs.") != digest(9, "Epochs.")
