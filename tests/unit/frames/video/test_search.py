"""Which clips a tree has. No video is left out in silence."""

import re
from pathlib import Path

import pytest

from flowpose import InputError
from flowpose.io.storage.atomic import write_text
from flowpose.io.storage.result_folder import ResultFolder
from flowpose.steps import list_videos


@pytest.fixture(autouse=True)
def folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def touch(files):
    for name in files.split():
        Path("set", name).parent.mkdir(parents=True, exist_ok=True)
        Path("set", name).touch()


def test_a_tree_has_videos_and_folders_of_images(caplog):
    touch("cover.png a/v.1.AVI a/.b.avi a/b/0.png a/b/1.png a/b/2.png d/logo.png c/v.1.mp4 c/v.dv")
    Path("set/a/loop").symlink_to("..")
    expected = {"a/b": "set/a/b", "a/v.1": "set/a/v.1.AVI", "c/v.1": "set/c/v.1.mp4"}
    assert list_videos("set") == expected
    Path("set/a/loop").unlink()
    assert list_videos("set/a", "set/c/") == expected
    assert re.search(r"set: .*\b3\b.*set/c/v.dv", caplog.text)


def test_our_results_are_skipped_but_not_the_video_beside_them(caplog):
    touch("s1/s1.mp4")
    for name in "overlay.mp4", "people.png", "kitti/0.png", "kitti/1.png", "kitti/2.png":

        def write(path, name=name):
            write_text(path.parent / name, "")

        ResultFolder(Path("set/s1")).write(Path(name).name, {}, write)
    assert list(list_videos("set")) == ["s1/s1"] and list(list_videos("set/s1")) == ["s1"]
    assert not caplog.text


@pytest.mark.parametrize(
    ("files", "names", "warning"),
    [
        ("a.mp4 1.jpg 2.jpg", "a", r"set: .*\b2\b.*set/2.jpg"),
        ("x/a.mp4 x/1.jpg x/2.jpg x/3.jpg", "x/a", "set/x[ :].*videos"),
        ("1.mp4 2.mp4 3.mp4 1.jpg 2.jpg 3.jpg", "1 2 3", r"set: .*\b3\b.*set/3.jpg"),
        ("1.png 2.png 3.png a/1.png a/2.png a/3.png", "a", "set[ :].*videos"),
        ("a.mp4 x/1.png x/2.png x/4.png", "a", "set/x[ :].*4.png.*2.png"),
        ("a.mp4 x/1.png x/2.png x/2.jpg x/3.png", "a", "set/x[ :].*2.png.*2.jpg"),
        ("a.mp4 x/c1_1.png x/c1_2.png x/c2_3.png", "a", "c2_3.png.*c1_2.png"),
        ("a.mp4 x/flow_0.jpg x/flow_1.jpg x/img_2.jpg", "a", "img_2.jpg.*flow_1.jpg"),
        ("1.png 2.png 3.png x/a.f4v", "set", r"set: .*\b1\b.*set/x/a.f4v"),
        ("a.mp4 x/S9_5.png x/S9_10.png x/S9_15.JPG", "a x", "^$"),
        ("a.mp4 x/0_0ms.png x/1_33ms.png x/2_67ms.png", "a x", "^$"),
    ],
)
def test_images_are_a_clip_only_as_one_even_sequence_without_videos(caplog, files, names, warning):
    touch(files)
    assert list(list_videos("set")) == names.split()
    assert re.search(warning, caplog.text)


def test_a_folder_that_is_named_itself_is_refused_instead():
    touch("1.png 2.png 4.png")
    with pytest.raises(InputError, match=r"set: .*4\.png.*2\.png"):
        list_videos("set")


def test_a_rate_that_may_be_meant_for_skipped_images_is_refused():
    touch("a.mp4 b/1.png b/2.png b/4.png")
    with pytest.raises(InputError, match=r"fps: .*set/b"):
        list_videos("set", fps=10)
    touch("c/1.png c/2.png c/3.png")
    assert list(list_videos("set", fps=10)) == ["a", "c"]


def test_a_broken_link_and_a_second_name_of_a_folder_are_named(caplog):
    touch("golf/a.mp4 README")
    Path("set/jump").symlink_to("gone")
    Path("set/latest").symlink_to("golf")
    assert list(list_videos("set")) == ["golf/a"]
    assert "set/jump" in caplog.text and "set/latest" in caplog.text


@pytest.mark.parametrize(
    "files", ["A.mp4 a.mov", "X/a.mp4 x/a.mp4", "\xe9.mp4 e\u0301.avi", "a..mp4 a.avi"]
)
def test_names_that_are_one_folder_on_windows_or_macos_are_refused(files):
    touch(files)
    with pytest.raises(InputError, match=r"set/.* and set/.*: "):
        list_videos("set")


def test_no_folder_of_results_ends_with_a_space():
    touch("x/a.mp4")
    Path("set/x/b .mp4").touch()
    assert list(list_videos("set")) == ["x/a", "x/b"] and list(list_videos("set/x/b .mp4")) == ["b"]
