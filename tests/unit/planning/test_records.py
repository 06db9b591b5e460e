"""The check before a table reads large results only if something is wrong with them."""

import shlex
import subprocess
from pathlib import Path

import pytest

from flowpose.errors import InputError
from planning import outdated_scores
from planning.given_files import digest_file
from planning.records import write_records

FOLDER = "my results/a"
FLOW, SCORES = (f"{FOLDER}/Bob's walk 1/{name}.h5" for name in ("flow", "scores"))
LARGE = b"a" * 2_000_000


def make(path: str, content: bytes, *inputs: str) -> None:
    """Do what a job does."""
    Path(path).parent.mkdir(parents=True, exist_ok=True)
    Path(path).write_bytes(content)
    write_records(FOLDER, [path], {name: digest_file(name) for name in inputs})


def check() -> None:
    outdated_scores.check_scores({"folder": FOLDER, "allow_outdated": False}, [SCORES])


def read_outdated() -> list[str]:
    return shlex.split(Path(FOLDER, "outdated.txt").read_text())


@pytest.fixture(autouse=True)
def results(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    make(FLOW, LARGE)
    make(SCORES, b"scores", FLOW)


def test_a_large_result_is_not_read(monkeypatch):
    read = []
    monkeypatch.setattr(
        outdated_scores, "digest_file", lambda path: read.append(path) or digest_file(path)
    )
    check()
    assert read == [SCORES]


def test_a_replaced_result_of_the_same_size_is_blamed_once_it_has_been_used():
    """Repeating only the scores would not cure it."""
    Path(FLOW).write_bytes(LARGE.upper())
    make(SCORES, b"other scores", FLOW)
    with pytest.raises(InputError, match=r"flow\.h5: ") as error:
        check()
    assert read_outdated() == [FLOW, SCORES]
    subprocess.run(str(error.value).splitlines()[-1], shell=True, check=True)
    assert not Path(FLOW).exists() and not Path(SCORES).exists()


def test_a_result_that_was_made_again_outdates_only_its_successors_even_if_it_is_deleted():
    make(FLOW, LARGE)
    check()
    make(FLOW, LARGE.upper())
    Path(FLOW).unlink()
    with pytest.raises(InputError, match=r"scores\.h5: .*flow\.h5"):
        check()
    assert read_outdated() == [SCORES]
    make(FLOW, LARGE.upper())
    make(SCORES, b"other scores", FLOW)
    check()


def test_the_tracks_of_a_former_sequence_are_not_followed():
    """No rule could make them again."""
    make(people := f"{FOLDER}/former/people.h5", b"people", f"{FOLDER}/.settings/gone.json")
    make(SCORES, b"scores", people)
    check()
