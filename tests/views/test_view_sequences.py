"""How a config with views becomes sequences."""

from pathlib import Path

import pytest

from flowpose.errors import InputError
from planning.graph import Graph
from planning.views.dataset import Dataset

TRUTH = {"file": "truth.npz", "camera": "a"}
ESTIMATES = {"format": "npz", "file": "{sequence}.npz"}
SINGLES = {"left": {"video": "l.mp4", "truth": TRUTH}, "right": {"video": "r.mp4", "person": 2}}


@pytest.fixture(autouse=True)
def in_empty_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def test_views_of_the_command_line_are_the_sequences_of_their_videos():
    dataset = Dataset({"views": ["in/a.mp4", "b.mp4"], "dataset": "mine", "height": 1.7})
    assert list(dataset.sequences) == ["a", "b"]
    assert dataset.reported == ["a+b"]
    alone = Dataset({"video": "b.mp4", "dataset": "mine", "height": 1.7})
    assert dataset.settings("b") == alone.settings("b")


def test_only_the_fused_pose_is_not_that_of_the_first_view():
    ablation = {"x": {"pose": {"follow_flow": False}}}
    dataset = Dataset({"views": ["a.mp4", "b.mp4"], "cycles": 2, "ablation": ablation})
    both, variant = dataset.sequence("a+b"), dataset.sequence("ablation/x/a+b")
    assert [both.file(name) for name in both.plan.poses] == [
        "results/video/a/cache/pose_0.h5",
        "results/video/a/cache/pose_1.h5",
        "results/video/a+b/cache/fused_pose.h5",
    ]
    assert [Graph(dataset).share(variant.file(name)) for name in variant.plan.poses] == [
        "results/video/a/cache/pose_0.h5",
        "results/video/ablation/x/a/cache/pose_1.h5",
        "results/video/ablation/x/a+b/cache/fused_pose.h5",
    ]


def test_what_selects_the_person_and_the_time_is_for_the_first_view():
    keys = {"person": 2, "crop": [0, 0, 99, 99], "intrinsics": [9, 9, 5, 5], "height": 1.6}
    keys |= {"frames": {"start": 2, "first": 3, "rate": 10}, "truth": TRUTH}
    dataset = Dataset({"sequences": {"squat": {"views": ["a.mp4", "b.mp4"], **keys}}})
    first, other = dataset.settings("squat a"), dataset.settings("squat b")
    assert dataset.settings("squat") == first
    assert (first.person, first.frames.start, first.crop) == (2, 2, (0, 0, 99, 99))
    assert (other.person, other.frames.start, other.frames.first) == ("largest", None, 0)
    assert (other.crop, other.intrinsics, other.height, other.frames.rate) == (
        "person",
        None,
        1.6,
        10,
    )
    entries = (dataset.sequences | dataset.fused).values()
    assert ["truth" in entry for entry in entries] == [True, False, True]


def test_views_may_be_other_sequences_which_keep_their_rows():
    both = {"views": ["left", "right"], "offset": -1}
    dataset = Dataset({"sequences": SINGLES | {"both": both}, "calibration": "c.toml"})
    assert dataset.reported == ["left", "right", "both"]
    entry = dataset.fused["both"]
    assert (entry["names"], entry["offset"], entry["calibration"]) == (["l", "r"], [-1], "c.toml")
    assert entry["truth"]["file"] == "truth.npz"


def test_two_phones_may_give_their_videos_the_same_name():
    dataset = Dataset({"views": ["anna/IMG_1.MOV", "ben/IMG_1.MOV"]})
    assert dataset.fused["anna IMG_1+ben IMG_1"]["views"] == ["anna IMG_1", "ben IMG_1"]


def test_estimates_are_those_of_the_first_view():
    dataset = Dataset({"views": ["a.mp4", "b.mp4"], "estimates": ESTIMATES})
    files = [dataset.source(name, "pose")["file"] for name in "ab"]
    assert files == ["a.npz", "results/video/b/cache/people.h5"]


def test_a_table_may_have_views():
    Path("s.tsv").write_text("views\toffset\n[a.mp4, b.mp4, c.mp4]\t[0.5, null]\n")
    dataset = Dataset({"sequences": "s.tsv"})
    assert dataset.reported == ["a+b+c"]
    assert dataset.fused["a+b+c"]["offset"] == [0.5, None]


def test_a_missing_view_leaves_out_its_sequence_and_the_other_views():
    for name in "abc":
        Path(f"{name}.mp4").touch()
    sequences = {"ok": {"views": ["a.mp4", "b.mp4"]}, "bad": {"views": ["c.mp4", "d.mp4"]}}
    dataset = Dataset({"sequences": sequences, "allow_missing": True})
    assert (list(dataset.sequences), dataset.reported) == (["ok a", "ok b"], ["ok"])
    assert dataset.missing == {"bad": "d.mp4: no such file or folder"}


@pytest.mark.parametrize(
    ("config", "message"),
    [
        ({"views": ["a.mp4"]}, "views: expected a list of two or more videos"),
        ({"views": "a.mp4"}, "views: expected a list of two or more videos"),
        ({"views": ["a.mp4", "a.mp4"]}, "another view has this name"),
        ({"views": ["a.mp4", "b.mp4"], "video": "c.mp4"}, "video and views: only one"),
        ({"views": ["a.mp4", "b.mp4"], "offset": [1, 2]}, "offset: expected a time for each view"),
        ({"views": ["a.mp4", "b.mp4"], "mode": "paper"}, "mode: the paper's method has only one"),
        ({"views": ["a.mp4", "b.mp4"], "cycles": 0}, "cycles: must be at least 1"),
        (
            {"views": ["a.mp4", "b.mp4"], "ablation": {"a": {"estimates": ESTIMATES}}},
            "ablation.a.estimates: not possible with views",
        ),
        ({"video": "a.mp4", "offset": 1}, "offset: no effect without views"),
        (
            {"sequences": {"s": {"video": "a.mp4", "offset": 1}}},
            "s.offset: no effect without views",
        ),
        (
            {"sequences": SINGLES | {"s": {"views": ["left", "right"], "person": 2}}},
            r"sequences.s.person: no effect.*set it in the sequence left",
        ),
        ({"sequences": {"s": {"views": ["s", "b.mp4"]}}}, "s has views itself"),
        ({"dataset": "h", "human36m": {"as_views": True}}, "needs two or more cameras"),
    ],
)
def test_errors_name_the_key(config, message):
    with pytest.raises(InputError, match=message):
        Dataset(config)
