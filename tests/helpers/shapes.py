"""The checker of type annotations for tests. It accepts an int as float, like PEP 484."""

from beartype import BeartypeConf, beartype

_check = beartype(conf=BeartypeConf(is_pep484_tower=True))
# beartype understands `Self` only if it decorates a whole class, and it cannot test for
# pydantic's protocols.
_UNCHECKED = ("typing.Self", "pydantic")


def checked(function):
    annotations = str(function.__annotations__)
    return function if any(name in annotations for name in _UNCHECKED) else _check(function)
