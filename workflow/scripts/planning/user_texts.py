"""A container for parameters of a rule that have a user's text, such as the name of a method."""

from typing import Any


class UserTexts(dict[str, Any]):
    """A dictionary whose printed form has no HTML.

    Snakemake's report prints a job's parameters into a script element, which `</script>` in a name
    would end.
    """

    def __repr__(self) -> str:
        return super().__repr__().replace("<", r"\x3c")
