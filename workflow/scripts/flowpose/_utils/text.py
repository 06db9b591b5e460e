"""Lists within sentences."""

# A longer list would make its sentence hard to read.
_MAX_LISTED = 3


def abridge(items: list[str]) -> str:
    """Join items with commas. If there are many, dots replace those before the last.

    Example:
        >>> abridge(["1", "2", "3", "4", "5"])
        '1, 2, ..., 5'
    """
    if len(items) > _MAX_LISTED:
        items = [*items[: _MAX_LISTED - 1], "...", items[-1]]
    return ", ".join(items)
