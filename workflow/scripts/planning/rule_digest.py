"""Hash the code of a Snakemake rule, so that the rule reruns when its code is edited.

The hashes cover the rule's script, the modules that the script imports, and the .smk file that
defines the rule. A rule depends on these hashes by listing `code(...)` among its inputs.
"""

import io
import re
import tokenize
from pathlib import Path

from flowpose.errors import check
from flowpose.io.storage.hashes import digest_value
from planning.code_digest import SCRIPTS, digest_code

RULES = SCRIPTS.parent / "rules"
_RULE_DOCSTRING = re.compile(r'^(rule \w+:\n) +""".*?"""\n', re.MULTILINE | re.DOTALL)


def digest_rule(name: str) -> dict[str, str]:
    """Hash the code of a rule: its script, the script's imports, and the rule's .smk file.

    Args:
        name: The rule's file and the rule, such as "paper/finetune" for `finetune` in paper.smk.

    Returns:
        The hash of each Python file by its path, and the hash of the .smk file by its name.
        Comments and the docstrings of rules and scripts do not affect the hashes.

    Raises:
        InputError: The script does not exist, or the .smk file does not.
    """
    rule_file, script = RULES / f"{Path(name).parent}.smk", f"stages/{Path(name).name}.py"
    for path in SCRIPTS / script, rule_file:
        remedy = '"paper/finetune" stands for paper.smk, and the script stages/finetune.py'
        check(path.is_file(), f'code("{name}")', f"{path}: no such file", remedy)
    digest = digest_value(remove_comments(rule_file.read_text("utf-8")))
    return digest_code(script) | {rule_file.name: digest}


def remove_comments(source: str) -> str:
    """Remove the comments, blank lines and rule docstrings from the text of a .smk file."""
    lines = source.split("\n")
    # Python's tokenizer knows whether a # is within a string.
    for token in tokenize.generate_tokens(io.StringIO(source).readline):
        if token.type == tokenize.COMMENT:
            row, column = token.start
            lines[row - 1] = lines[row - 1][:column].rstrip()
    return _RULE_DOCSTRING.sub(r"\1", "\n".join(filter(str.strip, lines)))
