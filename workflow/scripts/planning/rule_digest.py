"""The digest of a rule: that of its script, and of the whole file in which the rule is."""

import io
import re
import tokenize
from pathlib import Path

from flowpose.errors import check
from flowpose.run.inputs import digest_value
from planning.code_digest import SCRIPTS, digest_code

RULES = SCRIPTS.parent / "rules"
_RULE_DOCSTRING = re.compile(r'^(rule \w+:\n) +""".*?"""\n', re.MULTILINE | re.DOTALL)


def name_script(rule_file: Path, script: str) -> str:
    """Name a script after the file of its rule, such as "paper/finetune".

    Raises:
        InputError: The rule or the script is not in its folder.
    """
    where, name = f'{rule_file.name}: code("{script}")', f"{rule_file.stem}/{script}"
    check(rule_file.parent.samefile(RULES), where, f"the rule must be in a file in {RULES}")
    path = SCRIPTS / f"{name}.py"
    check(path.is_file(), where, f"the script was not found at {path}", "move it there")
    return name


def digest_rule(name: str) -> dict[str, str]:
    """Hash a script such as "paper/finetune", its imports, and its rule's file, by their paths."""
    rule_file = RULES / f"{Path(name).parent}.smk"
    digest = digest_value(remove_comments(rule_file.read_text("utf-8")))
    return digest_code(f"{name}.py") | {rule_file.name: digest}


def remove_comments(source: str) -> str:
    """Remove the comments, the empty lines and the rules' docstrings from a file of rules."""
    lines = source.split("\n")
    # Python's tokenizer knows whether a # is within a string.
    for token in tokenize.generate_tokens(io.StringIO(source).readline):
        if token.type == tokenize.COMMENT:
            row, column = token.start
            lines[row - 1] = lines[row - 1][:column].rstrip()
    return _RULE_DOCSTRING.sub(r"\1", "\n".join(filter(str.strip, lines)))
