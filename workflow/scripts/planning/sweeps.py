"""Presets with a list in place of a number, such as `fast: {learning_rate: [1.0e-4, 1.0e-3]}`.

Each combination of the values becomes an ordinary preset, a *variant*, so the rules know nothing of
lists. A variant's name follows from its own values alone, such as `fast--learning_rate-0p001`. So
adding a value to a list leaves the paths of the others as they are. A default is left out of the
name, so that it shares the results of the preset without a list.
"""

import math
import re
from collections.abc import Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from functools import reduce
from itertools import product
from typing import Any, Self

from pydantic import ValidationError

from flowpose._utils.validation import Model
from flowpose.errors import InputError, check
from flowpose.io.storage.hashes import digest_value
from flowpose.limits import MAX_COMBINATIONS
from flowpose.settings.merging import flatten, merge

# A path joins the names of three presets, and a file's name may have 255 bytes.
_MAX_SUFFIX_LENGTH = 50
_WIDTH = re.compile(r"([\d.]+) ?(px|%)")


@dataclass(frozen=True)
class Sweep:
    """A preset, divided into its single values and its lists. It need not have any list.

    Attributes:
        section: The config's section, such as "finetunings".
        name: The preset's name.
        model: The class that validates the preset.
        fixed: The keys without a list. In place of a list, a built-in preset has its own value.
        lists: The distinct, validated values of each list, by a key such as "weights.flow".
    """

    section: str
    name: str
    model: type[Model]
    fixed: Mapping[str, Any]
    lists: Mapping[str, list[Any]] = field(default_factory=dict)

    @classmethod
    def read(
        cls,
        section: str,
        name: str,
        model: type[Model],
        keys: Mapping[str, Any],
        built_in: Mapping[str, Any],
    ) -> Self:
        """Find the lists that stand in place of a number or a width, and validate their values.

        Args:
            section: The config's section.
            name: The preset's name.
            model: The class that validates the preset.
            keys: The preset's keys as the user wrote them, merged over `built_in`.
            built_in: The keys of the built-in preset of this name, if there is one.

        Raises:
            InputError: A list is empty, has a wrong value or anything but numbers and widths, or
                the lists have too many combinations.
        """
        where, written = f"{section}.{name}", dict(_find_lists(model, keys))
        if not written:
            return cls(section, name, model, keys)
        for path, items in written.items():
            key = ".".join(map(str, path))
            check(items, f"{where}.{key}", "the list is empty", "write a value, or remove the key")
        check_combinations(math.prod(map(len, written.values())), where)
        first = reduce(merge, (_nest(path, items[0]) for path, items in written.items()), keys)
        lists = {}
        for path, items in written.items():
            key = ".".join(map(str, path))
            presets = (model.parse(merge(first, _nest(path, item)), f"{where}.") for item in items)
            values = [read_values(preset)[key] for preset in presets]
            problem = f"only numbers and widths can be listed, found {items}"
            remedy = "define a preset for each value, and list their names in a method"
            check(all(map(_can_be_listed, values)), f"{where}.{key}", problem, remedy)
            lists[key] = list({_spell(value): value for value in values}.values())
        return cls(section, name, model, merge(built_in, reduce(_remove, written, keys)), lists)

    def list_combinations(self) -> Iterator[dict[str, Any]]:
        """Yield all combinations of the listed values. Without a list, there is one, empty."""
        for values in product(*self.lists.values()):
            yield dict(zip(self.lists, values, strict=True))

    def list_variants(self) -> dict[str, Model]:
        """Make every variant that a row may need, by name. A row omits keys without an effect."""
        choices = ([{}, *({key: value} for value in items)] for key, items in self.lists.items())
        variants: dict[str, Model] = {}
        for chosen in product(*choices):
            # A key may be needed, such as a term's weight. A row reports its own wrong combination.
            with suppress(InputError):
                variants.update([self.vary(reduce(merge, chosen, {}))])
        return variants

    def vary(self, values: Mapping[str, Any]) -> tuple[str, Model]:
        """Return the name and the settings of the variant with these values for some lists."""
        defaults = {}
        # A key may have no default, such as the weight of a user's term.
        with suppress(InputError):
            defaults = read_values(self.model.parse(self.fixed))
        changed = {
            key: values[key]
            for key in sorted(values)
            if key not in defaults or _spell(values[key]) != _spell(defaults[key])
        }
        suffix = "".join(f"--{key}-{_spell(value)}" for key, value in changed.items())
        if len(suffix) > _MAX_SUFFIX_LENGTH:
            suffix = f"--{digest_value(suffix)}"
        settings = self.model.parse(self.fill_in(changed), f"{self.section}.{self.name}.")
        return self.name + suffix.replace(".", "-"), settings

    def fill_in(self, values: Mapping[str, Any]) -> dict[str, Any]:
        """Return the preset's keys with these values for some lists."""
        nested = (_nest(tuple(key.split(".")), value) for key, value in values.items())
        return reduce(merge, nested, dict(self.fixed))

    def check_free(self, variant: str, presets: Mapping[str, Any]) -> None:
        """Raise an InputError if a variant would replace one of the config's own presets."""
        problem = f"a list in {self.name} needs this name for its results"
        is_free = variant == self.name or variant not in presets
        check(is_free, f"{self.section}.{variant}", problem, "rename this preset")


def read_values(settings: Model) -> dict[str, Any]:
    """List the values of validated settings by dotted keys, such as "weights.flow"."""
    return dict(flatten(settings.model_dump(mode="json")))


def is_same_value(first: Any, second: Any) -> bool:
    """Tell whether two values of a list are equal, such as "5%" and "5.0 %"."""
    return _spell(first) == _spell(second)


def check_combinations(count: int, where: str) -> None:
    """Raise an InputError if the lists of a preset or of an entry have too many combinations."""
    problem = f"the lists give {count} combinations, which is past the limit of {MAX_COMBINATIONS}"
    check(count <= MAX_COMBINATIONS, where, problem, "shorten a list")


def _find_lists(
    model: type[Model], keys: Mapping[str, Any]
) -> Iterator[tuple[tuple[str, ...], list[Any]]]:
    """Yield the path and the items of each list at a key that takes no list."""
    if not (lists := dict(_walk_lists(keys))):
        return
    # Only the model knows its keys' types, and it may be that of a user's algorithm.
    try:
        model.model_validate(keys)
    except ValidationError as error:
        places = [problem["loc"] for problem in error.errors()]
        for path, items in lists.items():
            rests = (place[len(path) :] for place in places if place[: len(path)] == path)
            # An index means that the key takes a list, in which an item is wrong.
            if any(not (rest and isinstance(rest[0], int)) for rest in rests):
                yield path, items


def _walk_lists(
    keys: Mapping[str, Any], path: tuple[str, ...] = ()
) -> Iterator[tuple[tuple[str, ...], list[Any]]]:
    for key, value in keys.items():
        if isinstance(value, Mapping):
            yield from _walk_lists(value, (*path, key))
        elif isinstance(value, list):
            yield (*path, key), value


def _nest(path: tuple[str, ...], value: Any) -> dict[str, Any]:
    return {path[0]: _nest(path[1:], value) if path[1:] else value}


def _remove(keys: Mapping[str, Any], path: tuple[str, ...]) -> dict[str, Any]:
    if path[1:]:
        return {**keys, path[0]: _remove(keys[path[0]], path[1:])}
    return {key: value for key, value in keys.items() if key != path[0]}


def _can_be_listed(value: Any) -> bool:
    is_width = isinstance(value, str) and bool(_WIDTH.fullmatch(value))
    return is_width or value is None or type(value) in (int, float)


def _spell(value: Any) -> str:
    """Write a value for a preset's name, such as 0p001 or 20px. Equal values are spelt alike."""
    unit = ""
    if width := _WIDTH.fullmatch(str(value)):
        value, unit = float(width[1]), width[2].replace("%", "percent")
    text = "null" if value is None else str(value).removesuffix(".0")
    return text.replace(".", "p").replace("+", "") + unit
