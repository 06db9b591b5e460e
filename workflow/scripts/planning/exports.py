"""The format of a pose that a target asks for."""

from collections.abc import Mapping

from flowpose.errors import check
from flowpose.exports.writers import Writer
from planning.given_files import exit_on_input_error


def find_writer(writers: Mapping[str, Writer], name: str, uses_conda: bool) -> Writer:
    """Get the writer of a file such as `pose.csv`. End the run if it cannot be written.

    Args:
        writers: All that there are, by the names of their files.
        name: The name of the file.
        uses_conda: Whether jobs get their packages from conda, and not from this Python.
    """
    with exit_on_input_error():
        check(name in writers, name, "unknown format", f"ask for one of {', '.join(writers)}")
        if not uses_conda:
            writers[name].check_package(name)
    return writers[name]
