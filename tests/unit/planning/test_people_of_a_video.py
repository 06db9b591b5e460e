"""Who is in a scene, and which files it gets."""

from pathlib import Path

import pytest
from plans import read_dataset, touch

from flowpose.errors import InputError
from planning.end_of_run import describe_results


def find(notes, **keys):
    touch(table := "results/video/my/people.tsv")
    rows = "".join(f"{number}\t{note}\n" for number, note in enumerate(notes, 1))
    Path(table).write_text(f"person\tnote\n{rows}")
    return read_dataset({"video": "my.mp4", "people": 2} | keys)


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_the_first_certain_people_are_taken_and_the_others_are_named():
    dataset = find(["spectator", "", "spectator", "", ""], exports=["page.html", "pose.bvh"])
    files = "page.html", "my+2.bvh", "my+4.bvh"
    assert dataset.list_exports() == [f"results/video/my/scene/{name}" for name in files]
    text = describe_results(dataset, 0)
    assert "Left out (a spectator): person 1 of my, person 3 of my." in text
    assert "Left out (beyond the limit people=2): person 5 of my." in text


def test_the_only_person_is_kept_and_a_chosen_one_stays_alone():
    assert find([""]).scenes == find(["", ""], person=2).scenes == {"my": ["my"]}


def test_each_person_may_have_their_own_height():
    dataset = find(["", "", ""], people=3, height=1.7, heights=[1.5, 1.9])
    assert [item.settings.height for item in dataset.sequences.values()] == [1.5, 1.9, 1.7]
    with pytest.raises(InputError, match="heights: no effect with the key person"):
        find(["", ""], person=2, heights=[1.5, 1.9])
