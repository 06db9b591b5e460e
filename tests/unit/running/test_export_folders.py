"""Which files in an exported folder count as the user's."""

import os
from pathlib import Path

import pytest
from plans import read_dataset, touch

from flowpose.errors import InputError
from running.export_folders import check_replaceable, is_complete, locate_list, write_list
from running.outdated import move_outdated

FOLDER, FLOW = Path("results/video/a/flow/flo"), "000000_000001.flo"


def export(content):
    FOLDER.mkdir(parents=True, exist_ok=True)
    for name in FLOW, "pixels.csv":
        (FOLDER / name).write_text(content)
    write_list(FOLDER)


@pytest.fixture(autouse=True)
def exported(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    export("first")


@pytest.mark.parametrize("name", ["notes.txt", "mine/a.flo", ".hidden", "000008_000009.flo", FLOW])
def test_an_added_or_edited_file_is_refused_by_its_name(name):
    touch(f"{FOLDER}/{name}")
    (FOLDER / name).write_text("edit!")
    os.utime(FOLDER / name, (1e9, 1e9))
    with pytest.raises(InputError, match=f"flo/{name.split('/')[0]}: "):
        check_replaceable(FOLDER)


def test_new_dates_and_a_file_managers_files_are_no_edit():
    os.utime(FOLDER / FLOW, (1e9, 1e9))
    touch(f"{FOLDER}/.DS_Store")
    check_replaceable(FOLDER)
    assert is_complete(FOLDER)
    (FOLDER / FLOW).unlink()
    assert not is_complete(FOLDER)


@pytest.mark.parametrize("is_outdated", [False, True])
def test_a_folder_without_a_list_is_kept_whole_for_good(is_outdated):
    touch("a.mp4")
    dataset = read_dataset({"videos": "a.mp4"})
    for content in "mine", "also mine":
        export(content)
        locate_list(FOLDER).unlink()
        move_outdated(dataset, {FOLDER: True}) if is_outdated else check_replaceable(FOLDER)
        assert not FOLDER.exists()
    export("listed")
    move_outdated(dataset, {FOLDER: True})
    kept = {path.read_text() for path in FOLDER.parent.glob(f"outdated/*/{FLOW}")}
    assert kept == {"mine", "also mine", "listed"}


def test_an_outdated_export_replaces_an_earlier_one_but_no_file_of_the_users():
    touch("a.mp4")
    dataset, aside = read_dataset({"videos": "a.mp4"}), FOLDER.parent / "outdated/flo"
    assert move_outdated(dataset, {FOLDER: True}) == {FOLDER: aside} and not FOLDER.exists()
    (aside / "pixels.csv").write_text("mine")
    export("second")
    touch(f"{FOLDER}/notes.txt")
    move_outdated(dataset, {FOLDER: True})
    found = {path.name: path.read_text() for path in aside.iterdir()}
    assert found == {FLOW: "second", "pixels.csv": "mine"}
    assert list(FOLDER.iterdir()) == [FOLDER / "notes.txt"] and not is_complete(FOLDER)
    assert move_outdated(dataset, {FOLDER: True}) == {}


def test_a_video_may_be_called_outdated():
    touch("outdated.mp4", "results/video/cycles.png", "results/video/outdated/cycles.png")
    moved = move_outdated(
        read_dataset({"videos": "outdated.mp4"}), {Path("results/video/cycles.png"): True}
    )
    assert list(moved.values()) == [Path("results/video/outdated_/cycles.png")]


def test_a_users_file_stays_in_a_folder_without_a_list():
    touch("a.mp4", f"{FOLDER}/notes.txt")
    locate_list(FOLDER).unlink()
    moved = move_outdated(read_dataset({"videos": "a.mp4"}), {FOLDER: False})
    assert {path.name for path in moved[FOLDER].iterdir()} == {FLOW, "pixels.csv"}
    assert list(FOLDER.iterdir()) == [FOLDER / "notes.txt"] and not is_complete(FOLDER)


def test_an_outdated_file_replaces_only_an_unchanged_file_of_flowposes():
    touch("a.mp4")
    dataset, path = read_dataset({"videos": "a.mp4"}), FOLDER.parents[1] / "pose.trc"
    aside = path.with_name("outdated")

    def move(text, is_proven=True):
        path.write_text(text)
        move_outdated(dataset, {path: is_proven})
        return {file.name: file.read_text() for file in aside.iterdir()}

    Path(f"{path}.doubts.txt").write_text("flow")
    assert move("first") == {"pose.trc": "first", "pose.trc.doubts.txt": "flow"}
    assert move("second") == {"pose.trc": "second"}
    assert move("perhaps edited", is_proven=False) == {"pose.trc": "perhaps edited"}
    assert move("third") == {"pose.trc": "perhaps edited", "pose.1.trc": "third"}
