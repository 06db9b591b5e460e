"""The digest of the code of a training step and its network. Other code has to train again."""

import ast
from collections.abc import Mapping
from fnmatch import fnmatch

from flowpose._utils.syntax import digest_tree
from planning.code_digest import SCRIPTS, digest_modules

# Of the library's modules that the stage and the network import, these do not count.
_IGNORED_MODULES = (
    # The fingerprint hashes their results: the targets, the steps and the starting weights.
    *("geometry/*", "types/*", "paper/targets", "_utils/batches", "_utils/rounding"),
    *("paper/training/schedule", "flow/networks/weight_files"),
    # Hardware, files and logs.
    *("_utils/devices", "_utils/memory", "paper/training/checkpoints", "paper/training/loss_log"),
    *("flow/networks/disk_cache", "flow/networks/int8/cache", "flow/networks/int8/compiled"),
    # A training does not run them.
    *("flow/dis", "flow/estimator"),
)
# The variables for the parts of an error message.
_MESSAGE_NAMES = ("where", "problem", "remedy")


def digest_training(network_code: Mapping[str, str]) -> dict[str, str]:
    """Hash each module that decides the result of a training, without its messages.

    Args:
        network_code: The result of `digest_library_code`. Its package's version is passed on.
    """
    digests = {**digest_modules("flowpose.stages.finetune"), **network_code}
    return {
        name: _digest_without_messages(name) if name.endswith(".py") else digest
        for name, digest in digests.items()
        if not any(fnmatch(name, f"flowpose/{pattern}.py") for pattern in _IGNORED_MODULES)
    }


def _digest_without_messages(name: str) -> str:
    tree = ast.parse((SCRIPTS / name).read_bytes())
    return digest_tree(_MessageRemover().visit(tree))[0]


class _MessageRemover(ast.NodeTransformer):
    """Removes the texts of logs and errors from a syntax tree. Their conditions stay."""

    def visit_Call(self, node: ast.Call) -> ast.AST:
        function = ast.unparse(node.func)
        if function == "check":
            node.args = node.args[:1]
        elif function.startswith("_log.") or function.endswith("Error"):
            node.args = []
        return self.generic_visit(node)

    def visit_Assign(self, node: ast.Assign) -> ast.AST:
        is_text = isinstance(node.value, ast.Constant | ast.JoinedStr)
        if is_text and ast.unparse(node.targets[0]) in _MESSAGE_NAMES:
            node.value = ast.Constant("")
        return self.generic_visit(node)
