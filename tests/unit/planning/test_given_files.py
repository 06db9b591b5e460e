import os
import re
import time
from pathlib import Path
from types import SimpleNamespace

import pytest
from plans import read_dataset, touch

from flowpose.errors import InputError
from flowpose.io.storage import hashes
from flowpose.io.storage.hashes import sha256
from flowpose.io.storage.user_files import suggest_path
from planning.given_files import digest_file
from planning.stage_settings import format_settings, is_current, locate_settings
from planning.stand_ins import follow_link, link_if_needed


@pytest.fixture(autouse=True)
def folder(tmp_path_factory, monkeypatch):
    """The hashes are kept in the working directory."""
    monkeypatch.chdir(tmp_path_factory.mktemp("run"))


@pytest.mark.parametrize("size", [10, 1_000_000])
def test_the_digest_is_of_the_content_whatever_the_date(tmp_path, size):
    path = tmp_path / "video.mp4"
    digests = []
    corrected = [bytes(n) + b"1" + bytes(size - 1 - n) for n in (0, size // 2, size - 1)]
    for content in (bytes(size), *corrected, bytes(size + 1)):
        path.write_bytes(content)
        os.utime(path, (1e9, 1e9))
        digests.append(digest_file(path))
    assert len(set(digests)) == 5
    path.write_bytes(bytes(size))
    assert digest_file(path) == digests[0]


def test_the_digest_of_a_folder_is_of_all_files_in_it(tmp_path):
    (tmp_path / "deep").mkdir()
    (tmp_path / "deep" / "1.json").write_text("1")
    digests = [digest_file(tmp_path)]
    (tmp_path / "2.json").write_text("2")
    digests.append(digest_file(tmp_path))
    (tmp_path / "deep" / "1.json").write_text("3")
    digests.append(digest_file(tmp_path))
    assert len(set(digests)) == 3


@pytest.mark.slow
def test_a_file_is_read_again_only_if_it_has_changed_also_by_another_process(tmp_path, monkeypatch):
    read, digests = [], []
    monkeypatch.setattr(hashes, "sha256", lambda path: read.append(path) or sha256(path))
    for content in ("1", "2"):
        (file := tmp_path / "0.flo").write_text(content)
        os.utime(file, (1e9, 1e9))
        # The hash of a file that has only just been written is not kept.
        time.sleep(0.15)
        digests += [digest_file(tmp_path), digest_file(file)]
        hashes._keep_in_memory.cache_clear()
        assert [digest_file(tmp_path), digest_file(file)] == digests[-2:]
    assert len(read) == 2 and len(set(digests)) == 4 and digests[-1] == sha256(file)


def test_an_edit_within_the_resolution_of_the_timestamps_is_noticed(tmp_path, monkeypatch):
    monkeypatch.setattr(hashes, "read_state", lambda _: (1, 1, 0, 0))
    monkeypatch.setattr(hashes, "time", SimpleNamespace(time_ns=lambda: 10**6))
    for content in ("1", "2"):
        (file := tmp_path / "0.flo").write_text(content)
        assert digest_file(file) == sha256(file)


def test_a_path_that_does_not_exist_gets_a_similar_one(tmp_path, monkeypatch):
    def list_words(path):
        return re.findall(r"[^\s?]+", suggest_path(path))

    monkeypatch.chdir(tmp_path)
    (tmp_path / "clips").mkdir()
    (tmp_path / "clips" / "Walk.mp4").touch()
    assert "clips/Walk.mp4" in list_words("clips/wlak.mp4")
    assert "clips" in list_words("clip/walk.mov")
    assert f"{tmp_path}/clips/Walk.mp4" in list_words("clips/Walk.mp4/frames")
    assert str(tmp_path) in list_words("raft.pth")


def test_a_video_does_not_replace_the_results_of_another_of_its_name():
    key = "sequences/clip/frames"

    def describe(video, content):
        touch(video)
        Path(video).write_text(content)
        dataset = read_dataset({"videos": video})
        return dataset, key, format_settings(dataset, key, uses_conda=False)

    settings = locate_settings("results/video", key)
    touch(settings, "results/video/clip/frames.h5")
    Path(settings).write_text(describe("a/clip.mp4", "1")[2])
    assert is_current(*describe("moved/clip.mp4", "1"))
    assert not is_current(*describe("a/clip.mp4", "edited"))
    with pytest.raises(InputError, match=r"b/clip.mp4: .*a/clip.mp4.*results/video/clip"):
        is_current(*describe("b/clip.mp4", "2"))
    Path("results/video/clip/frames.h5").unlink()
    assert not is_current(*describe("b/clip.mp4", "2"))


@pytest.mark.parametrize("name", ["a <b>.mp4", "{a}/b.mp4", "it's $5.mp4", "a (1) [2].mp4"])
def test_only_a_name_with_syntax_gets_a_link(tmp_path, monkeypatch, name):
    monkeypatch.chdir(tmp_path)
    (tmp_path / name).parent.mkdir(exist_ok=True)
    (tmp_path / name).write_text("video")
    link = link_if_needed(name)
    assert (link == name) == name.endswith("[2].mp4") and not set(link) & set("<{$")
    assert (tmp_path / link).read_text() == "video" and follow_link(link) == name
