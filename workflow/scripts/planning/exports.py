"""The check that an export can be written, before the first job."""

from flowpose.exports.writers import Writer
from planning.given_files import exit_on_input_error


def require_package(writer: Writer, name: str, uses_conda: bool) -> list[str]:
    """End the run if the package for the export `name` is missing, and conda will not install it.

    Returns:
        No files. It is called as an input function, so only for the exports that a run wants.
    """
    if not uses_conda:
        with exit_on_input_error():
            writer.check_package(name)
    return []
