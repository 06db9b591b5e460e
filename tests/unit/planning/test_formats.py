"""The formats that are found in the source of the readers are those of the imported readers."""

import inspect
from importlib import import_module

from flowpose.formats import _find_readers, find_formats

FORMATS = [item for formats in find_formats().values() for item in formats.values()]


def test_a_reader_takes_the_keys_of_its_format():
    assert list(find_formats()) == ["keypoints", "pose", "true_flow", "truth"]
    for item in FORMATS:
        parameters = inspect.signature(
            getattr(import_module(item.module), item.function)
        ).parameters
        assert list(parameters) == list(item.keys), item
        optional = [key for key, value in parameters.items() if value.default is not value.empty]
        assert optional == list(item.optional), item
        assert set(item.keys.values()) <= {"File", "Folder", "str", "int", "Person"}, item
        assert item.summary.startswith("Read "), item


def test_a_decorated_function_is_all_that_a_format_needs():
    code = """
@reader("keypoints", "mine", needs_torch=True)
def read_mine(file: File, masks: Folder | None = None, *, camera: str):
    '''Read my
    format.

    More.'''
"""
    ((kind, name, item),) = _find_readers("module", code)
    assert (kind, name, item.function, item.summary) == (
        "keypoints",
        "mine",
        "read_mine",
        "Read my format.",
    )
    assert item.keys == {"file": "File", "masks": "Folder", "camera": "str"}
    assert item.optional == ("masks",) and item.needs_torch
