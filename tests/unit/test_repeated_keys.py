"""A key that is written twice in a config is an error."""

import re

import pytest

from flowpose.__main__ import _read_config
from flowpose.errors import InputError
from planning.given_files import check_config_files
from tools import ROOT


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("flows: {}\ndataset: a\n'flows': {}", r"flows: .*1.*3"),
        ("flows:\n  a:\n    model: dis\n    model: dis", r"flows.a.model: .*3.*4"),
        ("methods:\n- {}\n- {name: a, name: b}", r"methods.1.name: .*3.*3"),
        ("a: &a {x: 1}\nb:\n  <<: *a\n  x: 2\n  x: 3", r"b.x: .*4.*5"),
        ('{\n\t"fps": 1,\n\t"fps": 2\n}', r"fps: .*2.*3"),
    ],
)
def test_the_message_has_the_file_the_key_and_both_lines(tmp_path, text, message):
    (first := tmp_path / "first.yaml").write_text("fps: 1")
    (second := tmp_path / "second.yaml").write_text(text)
    with pytest.raises(InputError, match=f"^{re.escape(str(second))}: {message}"):
        check_config_files([first, second])


def test_merges_aliases_and_later_files_may_override_a_key(tmp_path):
    text = "a: &a {x: 1}\nb: &b {x: 2}\nc: {<<: *a, <<: *b, x: 3}\nd: {<<: [*a, *b]}"
    (path := tmp_path / "a.yaml").write_text(text)
    check_config_files([path, path, *ROOT.glob("config/*.yaml"), *ROOT.glob("benchmarks/*/*.yaml")])


def test_the_command_checks_its_config(tmp_path):
    (path := tmp_path / "my.yaml").write_text("page: true\npage: false")
    with path.open("rb") as file, pytest.raises(InputError, match=r"my.yaml: page: .*1.*2"):
        _read_config(file)
