"""Configs that name a video, a folder of videos or a table; what is wrong with them is said."""

import re

import pytest
from plans import read_dataset

from flowpose.errors import InputError
from planning.named_videos import name_sequence

REST = {"dataset": "mine"}
MADE = {"format": "people", "file": "results/mine/{}/people.h5"}


def made(name):
    return MADE | {"file": MADE["file"].format(name)}


@pytest.fixture
def table(tmp_path, monkeypatch):
    """Writes a table, rows of cells, to read in the folder it is in."""
    monkeypatch.chdir(tmp_path)

    def write(*rows, encoding="utf-8"):
        text = "\n".join("\t".join(row) for row in rows)
        (tmp_path / "clips.tsv").write_bytes(text.encode(encoding))
        return REST | {"sequences": "clips.tsv"}

    return write


def problems(config):
    with pytest.raises(InputError) as error:
        read_dataset(config)
    return str(error.value).splitlines()


NAMES = {
    "my.mp4": "my",
    "clips/Walking 1.60457274.MOV": "Walking 1.60457274",
    "../clips/a.b.mp4": "a.b",
    "pictures.v2/": "pictures.v2",
    "/": "video",
    "-take 1-.avi": "take 1-",
    ".hidden.mp4": "hidden",
    'it\'s "it" [take] #3: 50%.mp4': "it_s _it_ _take_ _3_ 50_",
    "Ola\u0308f.mp4": "Ol\u00e4f",
    "走る.mp4": "走る",
    "???.mp4": "___",
    "kick.gif": "kick",
}


def test_a_video_gives_its_sequence_a_name_that_a_folder_can_have():
    assert {video: name_sequence(video) for video in NAMES} == NAMES
    sequences = {name: {"video": video} for video, name in NAMES.items()}
    assert len(read_dataset(REST | {"sequences": sequences}).sequences) == len(NAMES)


def test_a_video_is_a_sequence_whose_estimates_are_made():
    dataset = read_dataset(REST | {"videos": "clips/-take 1.mp4"})
    assert list(dataset.sequences) == ["take 1"] and dataset["take 1"].video == "clips/-take 1.mp4"
    assert list(dataset["take 1"].locate_estimates("mediapipe").values()) == [made("take 1")] * 2


def test_the_home_folder_may_be_written_in_short(monkeypatch):
    monkeypatch.setenv("HOME", "/home/ada")
    assert read_dataset({"videos": "~/my.mp4"})["my"].video == "/home/ada/my.mp4"


@pytest.mark.parametrize(
    "config",
    # As YAML and Snakemake's command line read 2024_05 and no.
    [{"videos": 202405}, {"sequences": {False: {"video": "a.mp4"}}}],
)
def test_a_text_that_is_read_as_something_else_says_how_to_write_it(config):
    (line,) = problems(REST | {"videos": None} | config)
    assert "quotes" in line


def test_errors_name_the_key_that_was_typed(tmp_path, monkeypatch):
    # After the README, the repository may have a my.mp4.
    monkeypatch.chdir(tmp_path)
    lines = problems(REST | {"videos": ["take.mp4"]})
    assert any(line.startswith("videos: ") and "'take.mp4'" in line for line in lines)
    for config, key in (
        ({"videos": "my.mp4"}, "videos"),
        ({"sequences": {"walk": {"video": "my.mp4"}}}, "sequences.walk.video"),
    ):
        message = read_dataset(REST | config).describe_missing("my.mp4")
        assert message.startswith(f"{key}: my.mp4: ")


def test_every_video_in_a_folder_is_a_sequence(tmp_path):
    for name in ("b.MP4", "a 1.mov", ".c.mp4", "notes.txt", "e.mkv.part"):
        (tmp_path / name).touch()
    (tmp_path / "pictures").mkdir()
    full = read_dataset(REST | {"videos": str(tmp_path), "crop": "person"})
    videos = {name: item.video for name, item in full.sequences.items()}
    assert videos == {"a 1": f"{tmp_path}/a 1.mov", "b": f"{tmp_path}/b.MP4"}


def test_two_videos_of_one_name_are_refused(tmp_path):
    for name in ("take?.mp4", "take!.mp4"):
        (tmp_path / name).touch()
    (line,) = problems(REST | {"videos": str(tmp_path)})
    assert line.startswith(f"{tmp_path}/take!.mp4") and f"{tmp_path}/take?.mp4: " in line


def test_a_folder_without_videos_is_refused(tmp_path):
    (line,) = problems(REST | {"videos": str(tmp_path)})
    assert re.match(f"{re.escape(str(tmp_path))}: .*videos", line)


COLUMNS = [
    "sequence",
    "video",
    "crop",
    "frames.start",
    "estimators.mediapipe.file",
    "estimators.mediapipe.camera",
]


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_a_row_of_a_table_is_a_sequence_and_an_empty_cell_no_key(table, encoding):
    config = table(
        COLUMNS,
        ["jump", "a.mp4", "[20, 290, 1040, 1040]", "2.5", "m.npz", "01"],
        [],
        ["", "clips/é.mov", "person"],
        ["whole", " b.mp4 ", "null", "", "", ""],
        ["corner", "c.mp4", ""],
        encoding=encoding,
    )
    dataset = read_dataset(config | {"frames": {"rate": 10}, "crop": [0, 0, 20, 20]})
    videos = {name: entry.video for name, entry in dataset.sequences.items()}
    assert videos == {"jump": "a.mp4", "é": "clips/é.mov", "whole": "b.mp4", "corner": "c.mp4"}
    jump, second, whole, corner = (dataset[name].settings for name in videos)
    assert (jump.crop, jump.frames.start, jump.frames.rate) == ((20, 290, 1040, 1040), 2.5, 10)
    mediapipe = {"format": "mediapipe", "file": "m.npz", "camera": "01"}
    assert list(dataset["jump"].locate_estimates("mediapipe").values()) == [mediapipe] * 2
    assert second.crop == "person"
    assert dataset["é"].locate_estimates("mediapipe")["pose"] == made("é")
    assert (whole.crop, whole.frames.start, corner.crop) == (None, None, (0, 0, 20, 20))


@pytest.mark.parametrize(
    ("rows", "expected"),
    [
        ([["video", "vidoe"], ["a.mp4", "b"]], "sequences.a.vidoe: .*video"),
        ([["video", "crop"], ["a.mp4", "[1, 2"]], r"sequences.a.crop: .*\[x, y, width, height\]"),
        ([["video"], ["x/a.mp4"], [], ["y/a.mov"]], "clips.tsv, line 4: .*'a'"),
        ([["video"], ["a.mp4", "x"]], "clips.tsv, line 2: "),
        ([["video|crop"], ["a.mp4|null"]], "clips.tsv: .*video.*commas"),
        ([["video", "frames", "frames.end"], ["a.mp4", "{}", "2"]], "clips.tsv, line 2: .*frames"),
        ([["video", "fps"], ["a.mp4", "1,200"]], "clips.tsv, line 2: .*1.200 or 1200"),
        ([["video", "", "fps"], ["a.mp4", "2", "3"]], "clips.tsv, line 2: .*'2'"),
        ([["sequence", "video"], ["a", ""]], "clips.tsv, line 2: .*video"),
        ([["video"]], "clips.tsv: .*sequences"),
    ],
)
def test_errors_in_a_table_are_named(table, rows, expected):
    (line,) = problems(table(*rows))
    assert re.match(expected, line)


def test_a_spreadsheets_spelling_changes_values_but_not_names(table):
    header = "Video;Action;Subject;Height;FPS;Trust Inputs;Frames.Step;Focal length;Note"
    header += ";ESTIMATORS.MY-TOOL.Pose.Format;estimators.my-tool.pose.file"
    config = table(
        ["My clips"], [header], ["a.mp4;FALSE;1,5;1,64;29,970;TRUE;02;26,5 mm;x;npz;1.0"]
    )
    config |= {"estimators": {"My-Tool": {}}, "methods": [{"algorithm": "filter"}]}
    sequence = read_dataset(config)["a"]
    keys = sequence.settings
    assert (sequence.entry["action"], sequence.entry["subject"]) == ("FALSE", "1,5")
    assert (keys.height, keys.fps, keys.trust_inputs, keys.frames.step) == (1.64, 29.97, True, 2)
    assert keys.focal_length == "26.5 mm"
    assert keys.estimators["My-Tool"].pose == {"format": "npz", "file": "1.0"}


def test_a_table_that_is_missing_is_refused(table):
    table(["video"], ["a.mp4"])
    (line,) = problems(REST | {"sequences": "clip.tsv"})
    assert re.match(r"sequences: clip.tsv: .*clips.tsv", line)


def test_a_missing_video_is_left_out_also_if_the_videos_are_beside_the_results(tmp_path):
    (tmp_path / "walks").mkdir()
    (tmp_path / "walks/a.mp4").touch()
    sequences = {name: {"video": f"{tmp_path}/walks/{name}.mp4"} for name in "ab"}
    config = {"results": str(tmp_path), "dataset": "walks", "allow_missing": True}
    assert list(read_dataset(config | {"sequences": sequences}).sequences) == ["a"]
