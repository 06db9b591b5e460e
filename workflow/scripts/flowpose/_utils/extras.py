"""Check that the optional packages of a feature are installed, and say how to install them."""

from importlib.util import find_spec

from flowpose.errors import Message, check
from flowpose.home import HOME


def advise_installing(extra: str) -> Message:
    """Return the remedy for a missing extra of flowpose, such as "torch" or "workflow"."""
    if extra == "ptlflow":
        # It cannot be an extra, because its requirements exclude our pandas, SciPy and OpenCV.
        return f'run pip install --no-deps -r "{HOME / "envs" / "requirements-ptlflow.txt"}"'
    return f'run pip install "flowpose[{extra}]"'


def require(package: str, extra: str, where: str) -> None:
    """Check that a package is installed, without importing it.

    Args:
        package: The name by which the package is imported, such as "torch".
        extra: The extra of flowpose that has the package.
        where: The function or the setting that needs the package.

    Raises:
        InputError: The package is missing. The message has the command that installs it.
    """
    check(find_spec(package), where, f"needs the package {package}", advise_installing(extra))
