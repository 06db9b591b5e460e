"""Check a user's energy term before the first job, without running the term's file.

The pose refinement imports the term only after the first finetuning, which may take hours.
"""

import ast
import symtable
from pathlib import Path

from flowpose.errors import check
from flowpose.io.storage.user_files import check_function, list_user_files
from flowpose.settings import TermSettings
from flowpose.settings.pose import check_term_arguments


def check_term(key: str, term: TermSettings) -> None:
    """Check that a term's files and function exist, and that its arguments have known names.

    The arguments of a function that the file imports, decorates or creates by a call are checked
    only when the pose refinement starts.

    Args:
        key: The term's config key, such as "refinements.smooth.terms.acceleration".
        term: The term's settings.

    Raises:
        InputError: A file or the function is missing, or the function has an unknown parameter.
    """
    function = str(term.function)
    check_function(f"{key}.function", function)
    list_user_files(f"{key}.files", "", term.files)

    file, _, name = function.rpartition(":")
    where, tree = f"{key}.function: {function}", ast.parse(Path(file).read_bytes())
    symbols = symtable.symtable(ast.unparse(tree), file, "exec").get_symbols()
    defined = [item.get_name() for item in symbols if item.is_assigned() or item.is_imported()]
    imports_all = any(isinstance(node, ast.alias) and node.name == "*" for node in ast.walk(tree))
    remedy = f"the file defines {', '.join(defined) or 'nothing'}"
    check(name in defined or imports_all, where, f"{file} has no function {name}", remedy)

    for node in tree.body:
        if isinstance(node, ast.FunctionDef) and node.name == name and not node.decorator_list:
            check_term_arguments(_list_required(node.args), where)


def _list_required(arguments: ast.arguments) -> list[str]:
    """List the names of a function's parameters that have no default."""
    positional = arguments.posonlyargs + arguments.args
    required = positional[: len(positional) - len(arguments.defaults)]
    keywords = zip(arguments.kwonlyargs, arguments.kw_defaults, strict=True)
    required += [keyword for keyword, default in keywords if default is None]
    return [parameter.arg for parameter in required]
