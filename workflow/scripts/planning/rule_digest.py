"""Digests of what the rules compute, from the text of their files.

Snakemake's own view of a rule is internal. Its records of earlier runs are in `.snakemake/`, so a
copy of the results would lack them.
"""

import ast
import io
import re
import textwrap
import tokenize
from collections import defaultdict
from collections.abc import Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from flowpose.errors import check
from planning.code_digest import SCRIPTS, digest_tree, digest_value

RULES = SCRIPTS.parent / "rules"
# These say how a job runs, and not what it computes.
_IGNORED_DIRECTIVES = (
    *("benchmark", "conda", "container", "group", "localrule", "log", "message", "priority"),
    *("resources", "retries", "threads"),
)
_RULE_HEADER = re.compile(r"(?:rule|checkpoint|use rule (?P<base>\w+) as) (?P<name>\w+)( with)?:")


@dataclass
class _Block:
    """A statement of a file of rules, with the statements that are indented below it."""

    head: str
    text: str
    body: list["_Block"]


@dataclass
class _Rule:
    """A rule's name, the rule from which it inherits, and the directives that count."""

    name: str
    base: str | None
    directives: dict[str, ast.AST]


def digest_rules(key: str) -> str:
    """Hash the rules that have a `code(...)`, with the paths and functions that they use.

    Comments, docstrings, formatting and the names of the rules do not count.

    Args:
        key: The arguments of `code`, joined by dots, such as "finetune.again".

    Raises:
        InputError: No rule has this input.
    """
    rules, definitions = _read_rules(RULES)
    meanings = []
    for rule in rules.values():
        directives = _inherit(rule, rules)
        # A copy that changes only where its results go computes the same as its original.
        is_new = rule.directives.keys() - {"output", "wildcard_constraints"}
        if is_new and "input" in directives and key in _list_code_keys(directives["input"]):
            trees = [*directives.values(), *_list_used(list(directives.values()), definitions)]
            meanings.append(sorted(map(_digest_tree, trees)))
    remedy = 'write the name out in the inputs of the rule, as in code("filter_pose")'
    check(meanings, f"code/{key}", f"no rule in {RULES} has this input", remedy)
    return digest_value(sorted(meanings))


@cache
def _digest_tree(tree: ast.AST) -> str:
    return digest_tree(tree)[0]


@cache
def _list_code_keys(inputs: ast.AST) -> list[str]:
    """List the arguments of each `code(...)` among a rule's inputs, joined by dots."""
    return [
        ".".join(str(getattr(argument, "value", "")) for argument in node.args)
        for node in ast.walk(inputs)
        if isinstance(node, ast.Call) and ast.unparse(node.func) == "code"
    ]


def _inherit(rule: _Rule, rules: dict[str, _Rule]) -> dict[str, ast.AST]:
    """Join the directives of a rule with those that it inherits."""
    inherited = _inherit(rules[rule.base], rules) if rule.base in rules else {}
    return inherited | rule.directives


def _list_used(trees: list[ast.AST], definitions: dict[str, list[ast.AST]]) -> list[ast.AST]:
    """List the definitions of all names that some code uses, directly or not."""
    used, seen = [], set[str]()
    while trees:
        names = {node.id for tree in trees for node in ast.walk(tree) if isinstance(node, ast.Name)}
        trees = [tree for name in names - seen for tree in definitions.get(name, [])]
        used += trees
        seen |= names
    return used


@cache
def _read_rules(folder: Path) -> tuple[dict[str, _Rule], dict[str, list[ast.AST]]]:
    """Read all rules by their names, and the statements that define each global name."""
    rules, definitions = {}, defaultdict(list)
    # config.smk only reads the config, whose values are in the settings files.
    for path in sorted(set(folder.rglob("[!.]*.smk")) - {folder / "config.smk"}):
        # A file that cannot be read is not included, or else Snakemake would have stopped.
        with suppress(SyntaxError, tokenize.TokenError):
            for item in _parse_blocks(_split_blocks(path.read_text("utf-8"))):
                if isinstance(item, _Rule):
                    rules[item.name] = item
                else:
                    for name in _list_defined(item):
                        definitions[name].append(item)
    return rules, definitions


def _split_blocks(source: str) -> list[_Block]:
    """Split a file into its statements. Python's tokenizer also reads Snakemake's syntax."""
    lines, blocks, start = source.split("\n"), list[_Block](), None
    open_blocks: list[_Block] = []
    for token in tokenize.generate_tokens(io.StringIO(source).readline):
        if token.type == tokenize.INDENT:
            open_blocks.append((open_blocks[-1].body if open_blocks else blocks)[-1])
        elif token.type == tokenize.DEDENT:
            open_blocks.pop()
        elif token.type == tokenize.NEWLINE and start:
            text = "\n".join(lines[start - 1 : token.end[0]]) + "\n"
            for block in open_blocks:
                block.text += text
            (open_blocks[-1].body if open_blocks else blocks).append(_Block(text.strip(), text, []))
            start = None
        elif token.type not in (tokenize.NL, tokenize.COMMENT):
            start = start or token.start[0]
    return blocks


def _parse_blocks(blocks: list[_Block]) -> Iterator[_Rule | ast.AST]:
    """Yield the rules and the statements of Python. Snakemake's other statements are left out."""
    for block in blocks:
        if header := _RULE_HEADER.match(" ".join(block.head.split()).replace(" :", ":")):
            yield _Rule(header["name"], header["base"], dict(_parse_directives(block)))
        elif re.match(r"(if|elif|else|for)\b", block.head):
            # It may have rules in its body.
            yield from _parse_blocks(block.body)
        else:
            with suppress(SyntaxError):
                yield ast.parse(textwrap.dedent(block.text)).body[0]


def _parse_directives(rule: _Block) -> Iterator[tuple[str, ast.AST]]:
    """Yield the name and the syntax tree of each directive that says what a rule computes."""
    for block in rule.body:
        name, _, text = block.text.strip().partition(":")
        # A docstring is no identifier.
        if (name := name.strip()).isidentifier() and name not in _IGNORED_DIRECTIVES:
            yield name, ast.parse(f"def run():{text}" if name == "run" else f"{name}({text}\n)")


def _list_defined(statement: ast.AST) -> list[str]:
    """List the names that a function, a class or an assignment defines or changes.

    `study` and `dataset` are defined within a `with`, and so they do not count. Otherwise, each new
    algorithm would repeat all others.
    """
    if isinstance(statement, ast.FunctionDef | ast.ClassDef):
        return [statement.name]
    if not isinstance(statement, ast.Assign | ast.AugAssign | ast.AnnAssign) or not statement.value:
        return []
    targets = statement.targets if isinstance(statement, ast.Assign) else [statement.target]
    nodes = (node for target in targets for node in ast.walk(target))
    # In `ALGORITHMS[FIRST] = ...`, only the first name changes.
    keys = {item.slice for item in targets if isinstance(item, ast.Subscript)}
    return [node.id for node in nodes if isinstance(node, ast.Name) and node not in keys]
