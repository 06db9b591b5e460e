"""The checker of type annotations for tests. It accepts an int as float, like PEP 484."""

from beartype import BeartypeConf, beartype

checked = beartype(conf=BeartypeConf(is_pep484_tower=True))
